//! Who is answered, and what a browser may do with the answer.

use super::Console;
use axum::body::Body;
use axum::extract::{Request, State};
use axum::http::header::{
    ALLOW, AUTHORIZATION, CACHE_CONTROL, CONTENT_SECURITY_POLICY, CONTENT_TYPE, COOKIE, HOST, HeaderName,
    HeaderValue, REFERRER_POLICY, SET_COOKIE, X_CONTENT_TYPE_OPTIONS,
};
use axum::http::{HeaderMap, Method, StatusCode};
use axum::middleware::Next;
use axum::response::{IntoResponse, Response};

/// Name of the cookie. Browsers send a cookie to every port of a host, and several consoles may run.
fn cookie_name(console: &Console) -> String {
    format!("e2l_console_{}", console.0.port)
}

/// The page loads nothing from anywhere else, and nothing of a stranger's is ever a script. Compiling the verifier is allowed.
const POLICY: &str = "default-src 'none'; script-src 'self' 'wasm-unsafe-eval'; style-src 'self'; img-src 'self' data:; \
                      connect-src 'self'; worker-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";
/// Sent with every answer.
const HEADERS: [(HeaderName, &str); 5] = [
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

/// Answers a request if it comes from the caller's own browser or script.
pub async fn admit(State(console): State<Console>, request: Request, next: Next) -> Response {
    let mut response = match refusal(&console, &request) {
        Some(refusal) => refusal,
        None => next.run(request).await,
    };
    for (name, value) in HEADERS {
        response
            .headers_mut()
            .insert(name, HeaderValue::from_static(value));
    }
    response
        .headers_mut()
        .entry(CACHE_CONTROL)
        .or_insert(HeaderValue::from_static("no-store"));
    response
}

fn refusal(console: &Console, request: &Request) -> Option<Response> {
    if !is_host(console, request.headers()) {
        // A name that leads here is somebody's who wants to read the ledger through the visitor's browser.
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
    if has_key(console, request.headers()) {
        return None;
    }
    let why = "open the address that `e2l console` has printed: it gives this browser its key";
    Some((StatusCode::FORBIDDEN, why).into_response())
}

fn is_host(console: &Console, headers: &HeaderMap) -> bool {
    let port = console.0.port;
    let host = headers.get(HOST).and_then(|host| host.to_str().ok());
    host.is_some_and(|host| {
        ["127.0.0.1", "localhost"]
            .iter()
            .any(|name| host == format!("{name}:{port}"))
    })
}

/// Gives a browser its key, and leads it to an address that has none in it.
fn enter(console: &Console, key: &str) -> Response {
    if key != console.key() {
        let why = "this key is of an earlier console: open the address that `e2l console` has printed last";
        return (StatusCode::FORBIDDEN, why).into_response();
    }
    let cookie = format!(
        "{}={key}; Path=/; HttpOnly; SameSite=Strict",
        cookie_name(console)
    );
    // A page, and no redirection: browsers leave strict cookies out of a redirection that another page has begun.
    let page =
        "<!doctype html><meta http-equiv=\"refresh\" content=\"0;url=/\"><a href=\"/\">Open the console</a>";
    let headers = [
        (SET_COOKIE, cookie),
        (CONTENT_TYPE, "text/html; charset=utf-8".to_owned()),
    ];
    (headers, Body::from(page)).into_response()
}

fn has_key(console: &Console, headers: &HeaderMap) -> bool {
    let text = |name: HeaderName| headers.get(name).and_then(|value| value.to_str().ok());
    let cookies = text(COOKIE).unwrap_or_default().split(';');
    let mut cookies = cookies.filter_map(|cookie| cookie.trim().split_once('='));
    let bearer = text(AUTHORIZATION).and_then(|value| value.strip_prefix("Bearer "));
    let own = cookie_name(console);
    bearer == Some(console.key()) || cookies.any(|(name, key)| name == own && key == console.key())
}
