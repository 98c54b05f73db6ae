//! Access control and security headers.

use crate::files;
use crate::state::Console;
use axum::extract::{Request, State};
use axum::http::header::{
    ALLOW, AUTHORIZATION, CACHE_CONTROL, CONTENT_SECURITY_POLICY, HOST, HeaderName, HeaderValue,
    REFERRER_POLICY, X_CONTENT_TYPE_OPTIONS,
};
use axum::http::{HeaderMap, Method, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};

/// The content security policy: nothing is loaded from other origins, and no inline script runs. Compiling
/// the WebAssembly verifier is allowed.
const POLICY: &str = "default-src 'none'; script-src 'self' 'wasm-unsafe-eval'; style-src 'self'; img-src 'self' data:; \
                      connect-src 'self'; worker-src 'self'; frame-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";
/// Headers that are added to every response that does not set them itself.
const HEADERS: [(HeaderName, &str); 6] = [
    (CACHE_CONTROL, "no-store"),
    (CONTENT_SECURITY_POLICY, POLICY),
    (X_CONTENT_TYPE_OPTIONS, "nosniff"),
    (REFERRER_POLICY, "no-referrer"),
    (
        HeaderName::from_static("cross-origin-resource-policy"),
        "same-origin",
    ),
    (
        HeaderName::from_static("cross-origin-opener-policy"),
        "same-origin",
    ),
];

/// Middleware that checks a request's host, method and access key, and adds the security headers.
pub async fn admit(State(console): State<Console>, request: Request, next: Next) -> Response {
    let mut response = match refusal(&console, &request) {
        Some(refusal) => refusal,
        None => next.run(request).await,
    };
    for (name, value) in HEADERS {
        response
            .headers_mut()
            .entry(name)
            .or_insert(HeaderValue::from_static(value));
    }
    response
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
    if let Some(key) = request.uri().path().strip_prefix("/enter/") {
        return Some(enter(console, key));
    }
    if has_key(console, request) || console.has_page() && files::is_public(request.uri().path()) {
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
        || host == address.to_string()
        || host == format!("localhost:{}", address.port())
}

/// Compares `text` with the console's access key in constant time.
#[expect(clippy::disallowed_methods, reason = "the hashes are only compared")]
fn is_key(console: &Console, text: &str) -> bool {
    blake3::hash(text.as_bytes()) == blake3::hash(console.key().as_bytes())
}

/// Handles `/enter/KEY`. If the access key is right, serves the page, whose script saves the key and removes
/// it from the address bar.
fn enter(console: &Console, key: &str) -> Response {
    if !is_key(console, key) {
        let why = "this key is of an earlier console: open the address that `e2l console` or `e2l demo` has printed last";
        return (StatusCode::FORBIDDEN, why).into_response();
    }
    files::page()
}

/// Whether the request carries the access key, as a bearer token or in its path. The key is never a cookie,
/// because browsers send a cookie to every port of a host.
fn has_key(console: &Console, request: &Request) -> bool {
    let header = request
        .headers()
        .get(AUTHORIZATION)
        .and_then(|value| value.to_str().ok());
    let bearer = header.and_then(|value| value.strip_prefix("Bearer "));
    let in_path = request
        .uri()
        .path()
        .strip_prefix("/key/")
        .and_then(|rest| rest.split('/').next());
    bearer
        .into_iter()
        .chain(in_path)
        .any(|text| is_key(console, text))
}
