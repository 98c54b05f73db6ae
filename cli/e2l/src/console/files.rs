//! The page's own files, which are part of the program.

use super::Console;
use axum::Router;
use axum::extract::{Path, State};
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::http::{StatusCode, Uri};
use axum::response::{IntoResponse, Response};
use axum::routing::get;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use e2l_ledger::Domain;
use std::sync::LazyLock;

const VERIFIER: &[u8] = include_bytes!(concat!(env!("OUT_DIR"), "/verifier.wasm"));

/// Files by name, each with its type.
macro_rules! files {
    ($($name:literal: $kind:literal,)*) => {
        const FILES: &[(&str, &str, &[u8])] = &[
            $(($name, $kind, include_bytes!(concat!("../../../console/page/", $name))),)*
            ("verifier.wasm", "application/wasm", VERIFIER),
        ];
    };
}

files! {
    "style.css": "text/css",
    "app.js": "text/javascript",
    "bills.js": "text/javascript",
    "container.js": "text/javascript",
    "chart.js": "text/javascript",
    "cost.js": "text/javascript",
    "draw.js": "text/javascript",
    "key.js": "text/javascript",
    "ledger.js": "text/javascript",
    "overview.js": "text/javascript",
    "panel.js": "text/javascript",
    "peers.js": "text/javascript",
    "storage.js": "text/javascript",
    "period.js": "text/javascript",
    "find.js": "text/javascript",
    "timeline.js": "text/javascript",
    "reader.js": "text/javascript",
    "reader-worker.js": "text/javascript",
    "services.js": "text/javascript",
    "time.js": "text/javascript",
    "usage.js": "text/javascript",
}

const PAGE: &str = include_str!("../../../console/page/index.html");
/// First parts of the addresses of views.
const VIEWS: [&str; 7] = [
    "cost",
    "services",
    "container",
    "usage",
    "bills",
    "ledger",
    "find",
];

/// Where the files are. It has their digest in it, so that a browser can keep them, and the code that it has compiled from them.
static DIRECTORY: LazyLock<String> = LazyLock::new(|| {
    let mut digest = Domain::Value.hasher();
    for (_, _, content) in FILES {
        digest.bytes(content);
    }
    format!("/files/{}/", digest.finish().short())
});
const KEPT: &str = "private, max-age=2592000, immutable";

/// `verify.html`: one page that checks bills without a network. It has the verifier in it.
pub fn verify_page() -> String {
    include_str!("../../../console/verify.html").replace("VERIFIER_BASE64", &STANDARD.encode(VERIFIER))
}

/// Whether a path belongs to [`routes`]. These need no key, because they are the same for every ledger.
pub fn is_public(path: &str) -> bool {
    let first = path.split('/').nth(1).unwrap_or_default();
    path == "/" || ["files", "favicon.ico"].contains(&first) || VIEWS.contains(&first)
}

/// The genesis, and all else that the page trusts.
pub fn trust_routes() -> Router<Console> {
    Router::new()
        .route("/genesis.json", get(genesis))
        .route("/trusted.json", get(trusted))
        .route("/viewer.json", get(viewer))
}

/// The page and its files.
pub fn routes() -> Router<Console> {
    Router::new()
        .route("/", get(async || page()))
        .route(&format!("{}{{name}}", *DIRECTORY), get(file))
        // The page has its icon in itself. Browsers may ask before they have read that.
        .route("/favicon.ico", get(async || StatusCode::NO_CONTENT))
        .fallback(view)
}

/// The page, which is the same for all views.
pub fn page() -> Response {
    (
        [(CONTENT_TYPE, "text/html; charset=utf-8")],
        PAGE.replace("/files/", &DIRECTORY),
    )
        .into_response()
}

/// Every view has an address; the page reads it and shows the view.
async fn view(uri: Uri) -> Response {
    let first = uri.path().split('/').nth(1).unwrap_or_default();
    match VIEWS.contains(&first) {
        true => page(),
        false => (StatusCode::NOT_FOUND, "there is no such page").into_response(),
    }
}

async fn file(Path(name): Path<String>) -> Response {
    match FILES.iter().find(|(known, ..)| *known == name) {
        Some((_, kind, content)) => {
            ([(CONTENT_TYPE, *kind), (CACHE_CONTROL, KEPT)], *content).into_response()
        }
        None => (StatusCode::NOT_FOUND, "there is no such file").into_response(),
    }
}

async fn genesis(State(console): State<Console>) -> Response {
    axum::Json(console.session().genesis_file()).into_response()
}

/// The user's actor, and the options that the commands on the page need.
async fn viewer(State(console): State<Console>) -> Response {
    let session = console.session();
    axum::Json(serde_json::json!({ "actor": session.actor(), "flags": session.flags() })).into_response()
}

/// All that the page trusts: the genesis, the user's checkpoint as height and digest, the read limit, whose recordings count, and the
/// user's actor.
async fn trusted(State(console): State<Console>) -> Result<Response, Response> {
    let session = console.session();
    let checkpoint = session.last_checkpoint().map_err(super::api::failed)?;
    let checkpoint = checkpoint.map(|known| (known.height, known.header));
    Ok(axum::Json((
        session.genesis_file(),
        checkpoint,
        session.read_limit(),
        console.recorded_by(),
        session.actor(),
    ))
    .into_response())
}
