//! The middleware of all requests, and the reading of their bodies.

use crate::problem::{Code, Problem, Result};
use crate::state::Portal;
use axum::Json;
use axum::body::{Body, Bytes, to_bytes};
use axum::extract::{FromRequest, Request, State};
use axum::http::header::{ALLOW, HeaderValue, RETRY_AFTER, STRICT_TRANSPORT_SECURITY, WWW_AUTHENTICATE};
use axum::http::{Method, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};
use e2l_console::hardened;
use serde::de::DeserializeOwned;
use std::time::Duration;

/// The longest wait for a request's body.
const BODY_TIMEOUT: Duration = Duration::from_secs(60);

/// Middleware that refuses the requests of other sites' pages, words all errors alike, and adds the security headers.
pub async fn admit(State(portal): State<Portal>, request: Request, next: Next) -> Response {
    let mut response = match is_from_another_site(&request) {
        true => Problem::new(
            Code::Forbidden,
            "the request is from another site's page",
            "send it from your server",
        )
        .into_response(),
        false => as_problem(next.run(request).await).await,
    };
    let header = match response.status() {
        StatusCode::UNAUTHORIZED => Some((WWW_AUTHENTICATE, "Bearer")),
        StatusCode::TOO_MANY_REQUESTS => Some((RETRY_AFTER, "5")),
        _ => None,
    };
    let https = portal
        .url
        .starts_with("https:")
        .then_some((STRICT_TRANSPORT_SECURITY, "max-age=31536000"));
    for (name, value) in header.into_iter().chain(https) {
        response
            .headers_mut()
            .insert(name, HeaderValue::from_static(value));
    }
    hardened(response)
}

/// Another site, such as a mail service, may only send the browser to the page.
fn is_from_another_site(request: &Request) -> bool {
    let site = request.headers().get("sec-fetch-site");
    let is_visit = request.method() == Method::GET && request.uri().path() == "/";
    site.is_some_and(|site| site != "same-origin" && site != "none") && !is_visit
}

/// Turns an error of the router or of an extractor, which is plain text, into a [`Problem`].
async fn as_problem(response: Response) -> Response {
    let status = response.status();
    if !status.is_client_error() || response.extensions().get::<Code>().is_some() {
        return response;
    }
    let (head, body) = response.into_parts();
    let text = to_bytes(body, 1 << 16).await.unwrap_or_default();
    let mut response = match status {
        StatusCode::NOT_FOUND => Problem::not_found("address").into_response(),
        StatusCode::METHOD_NOT_ALLOWED => {
            (status, Problem::malformed("this address has no such method")).into_response()
        }
        _ => Problem::malformed(String::from_utf8_lossy(&text)).into_response(),
    };
    response
        .headers_mut()
        .extend(head.headers.get(ALLOW).map(|methods| (ALLOW, methods.clone())));
    response
}

/// Reads a request's whole body, of at most `most` bytes. Call it only for a request that has shown its secret.
pub async fn buffered(request: Request, most: usize) -> Result<(Request, Bytes)> {
    let (head, body) = request.into_parts();
    let read = tokio::time::timeout(BODY_TIMEOUT, to_bytes(body, most)).await;
    let read = read.map_err(|_| Problem::malformed("the body has not arrived within a minute"))?;
    let body = read.map_err(|_| {
        Problem::new(
            Code::TooLarge,
            format!("a body has at most {most} bytes"),
            "send less at once",
        )
    })?;
    Ok((Request::from_parts(head, Body::from(body.clone())), body))
}

/// A body that is a JSON object, whatever its content type says.
pub struct Object<T>(pub T);

impl<T: DeserializeOwned, S: Send + Sync> FromRequest<S> for Object<T> {
    type Rejection = Problem;

    async fn from_request(request: Request, state: &S) -> Result<Self> {
        let body = Bytes::from_request(request, state)
            .await
            .map_err(Problem::malformed)?;
        // serde would also take a list of the fields' values.
        if !body.trim_ascii_start().starts_with(b"{") {
            return Err(Problem::malformed("the body must be a JSON object"));
        }
        let Json(value) = Json::from_bytes(&body).map_err(|error| Problem::malformed(error.body_text()))?;
        Ok(Self(value))
    }
}
