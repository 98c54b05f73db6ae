//! Access control.

use crate::files;
use crate::headers::{bearer, hardened};
use crate::state::Console;
use axum::extract::{Request, State};
use axum::http::header::{ALLOW, HOST};
use axum::http::{HeaderMap, Method, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};

/// Middleware that checks a request's host, method and access key, and adds the security headers.
pub async fn admit(State(console): State<Console>, request: Request, next: Next) -> Response {
    hardened(match refusal(&console, &request) {
        Some(refusal) => refusal,
        None => next.run(request).await,
    })
}

fn refusal(console: &Console, request: &Request) -> Option<Response> {
    if !is_host(console, request.headers()) {
        // A foreign host name means DNS rebinding: another site tries to read the ledger through the user's
        // browser.
        return Some(
            (
                StatusCode::MISDIRECTED_REQUEST,
                "this is not the console's address",
            )
                .into_response(),
        );
    }
    if ![Method::GET, Method::HEAD].contains(request.method()) {
        return Some(
            (
                StatusCode::METHOD_NOT_ALLOWED,
                [(ALLOW, "GET, HEAD")],
                "the console only reads",
            )
                .into_response(),
        );
    }
    let has_key = bearer(request.headers()).is_some_and(|text| is_key(console, text));
    if has_key || console.has_page() && files::is_public(request.uri().path()) {
        return None;
    }
    let why = "open the address that `e2l console` has printed: it gives this browser its key";
    Some((StatusCode::FORBIDDEN, why).into_response())
}

fn is_host(console: &Console, headers: &HeaderMap) -> bool {
    let address = console.socket_address();
    let host = headers
        .get(HOST)
        .and_then(|host| host.to_str().ok())
        .unwrap_or_default();
    !address.ip().is_loopback()
        || console.protection().is_https()
        || host == address.to_string()
        || host == format!("localhost:{}", address.port())
}

/// Compares `text` with the console's access key in constant time.
#[expect(clippy::disallowed_methods, reason = "the hashes are only compared")]
fn is_key(console: &Console, text: &str) -> bool {
    blake3::hash(text.as_bytes()) == blake3::hash(console.key().as_bytes())
}
