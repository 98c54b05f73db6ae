//! The page's static files, which are embedded in the program.

use crate::response::failed;
use crate::state::Console;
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

/// Defines `FILES`: the name, content type and content of each file.
macro_rules! files {
    ($($name:literal: $kind:literal,)*) => {
        const FILES: &[(&str, &str, &[u8])] = &[
            $(($name, $kind, include_bytes!(concat!("../../page/", $name))),)*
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
    "customers.js": "text/javascript",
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

const PAGE: &str = include_str!("../../page/index.html");
/// The first path segments of the page's views.
const VIEWS: [&str; 7] = [
    "cost",
    "services",
    "container",
    "usage",
    "bills",
    "ledger",
    "find",
];

/// The URL prefix of the static files. It contains a digest of their content, so a browser can safely cache
/// the files and the code that it compiles from them.
static DIRECTORY: LazyLock<String> = LazyLock::new(|| {
    let mut digest = Domain::Value.hasher();
    for (_, _, content) in FILES {
        digest.bytes(content);
    }
    format!("/files/{}/", digest.finish().short())
});
const KEPT: &str = "private, max-age=2592000, immutable";

/// Returns `verify.html`, a single page with the verifier embedded, which checks bills offline.
pub fn verify_page() -> String {
    include_str!("../../verify.html").replace("VERIFIER_BASE64", &STANDARD.encode(VERIFIER))
}

/// Whether a path belongs to [`routes`]. Those routes need no access key, because they serve nothing from the
/// ledger.
pub fn is_public(path: &str) -> bool {
    let first = path.split('/').nth(1).unwrap_or_default();
    path == "/" || ["files", "favicon.ico"].contains(&first) || VIEWS.contains(&first)
}

/// Returns the routes of the page's trust anchors: the genesis, the checkpoint and the viewer.
pub fn trust_routes() -> Router<Console> {
    Router::new()
        .route("/genesis.json", get(genesis))
        .route("/trusted.json", get(trusted))
        .route("/viewer.json", get(viewer))
}

/// Returns the routes of the page and its static files.
pub fn routes() -> Router<Console> {
    Router::new()
        .route("/", get(async || page()))
        .route(&format!("{}{{name}}", *DIRECTORY), get(file))
        // The icon is embedded in the page, but browsers may request this path before they have parsed the
        // page.
        .route("/favicon.ico", get(async || StatusCode::NO_CONTENT))
        .fallback(view)
}

/// Returns `index.html`, which is the same for all views.
pub fn page() -> Response {
    (
        [(CONTENT_TYPE, "text/html; charset=utf-8")],
        PAGE.replace("/files/", &DIRECTORY),
    )
        .into_response()
}

/// Serves the page under a view's path. The page's script then chooses the view.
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
    axum::Json(console.backend().viewer().genesis).into_response()
}

/// Serves the user's actor, and the options that the page appends to the `e2l` commands that it shows.
async fn viewer(State(console): State<Console>) -> Response {
    let viewer = console.backend().viewer();
    axum::Json(serde_json::json!({ "actor": viewer.actor, "flags": viewer.flags })).into_response()
}

/// Serves everything that the page takes on trust: the genesis, the user's checkpoint as height and digest,
/// the read limit, the `--recorded-by` filter, and the user's actor.
async fn trusted(State(console): State<Console>) -> Result<Response, Response> {
    let viewer = console.backend().viewer();
    let checkpoint = console.backend().checkpoint().map_err(failed)?;
    let checkpoint = checkpoint.map(|known| (known.height, known.header));
    Ok(axum::Json((
        viewer.genesis,
        checkpoint,
        viewer.read_limit,
        console.recorded_by(),
        viewer.actor,
    ))
    .into_response())
}
