//! The public endpoints: the page, its files, the provider's name and logo, and the health check.

use crate::settings::Settings;
use crate::state::Portal;
use crate::texts::{ENGLISH, GERMAN};
use axum::body::Bytes;
use axum::extract::State;
use axum::http::StatusCode;
use axum::http::header::{CACHE_CONTROL, CONTENT_TYPE};
use axum::response::Html;
use axum::routing::get;
use axum::{Json, Router};
use e2l_console::Assets;
use e2l_daemon::Monitored;
use serde_json::json;
use std::path::Path;

const MAX_LOGO_BYTES: usize = 200_000;

/// The paths start at `cli/`, so that the scripts' imports are the same here and in the source tree.
macro_rules! files {
    ($($path:literal)*) => {
        &[
            $(($path, include_bytes!(concat!("../../../", $path))),)*
            ("portal/texts/en.json", ENGLISH),
            ("portal/texts/de.json", GERMAN),
        ]
    };
}

const ASSETS: Assets = Assets(files! {
    "console/page/style.css" "console/page/abi.js" "console/page/actions.js" "console/page/chart.js" "console/page/draw.js"
    "portal/page/portal.css" "portal/page/app.js" "portal/page/bill.js" "portal/page/checking.js" "portal/page/memory.js"
    "portal/page/comparison.js" "portal/page/overview.js" "portal/page/readings.js"
    "portal/page/prices.js" "portal/page/server.js" "portal/page/texts.js" "portal/page/worker.js"
});

/// # Errors
/// The logo cannot be used.
pub fn routes(settings: &Settings) -> Result<Router<Portal>, String> {
    let page = Html(Bytes::from(
        include_str!("../../page/index.html").replace("files/", &ASSETS.directory()),
    ));
    let provider = Json(
        json!({ "name": settings.name, "has_logo": settings.logo.is_some(), "language": settings.language }),
    );
    let mut routes = ASSETS
        .routes()
        .route("/", get(page))
        .route("/provider.json", get(provider))
        .route("/healthz", get(health));
    if let Some(path) = &settings.logo {
        let (kind, image) =
            logo(path).map_err(|why| format!("`logo`: cannot use {}: {why}", path.display()))?;
        routes = routes.route(
            "/logo",
            get(([(CONTENT_TYPE, kind), (CACHE_CONTROL, "max-age=3600")], image)),
        );
    }
    Ok(routes)
}

fn logo(path: &Path) -> Result<(&'static str, Bytes), String> {
    let kind = match path.extension().unwrap_or_default().to_ascii_lowercase().to_str() {
        Some("svg") => "image/svg+xml",
        Some("png") => "image/png",
        Some("jpg" | "jpeg") => "image/jpeg",
        Some("webp") => "image/webp",
        _ => return Err("name a .svg, .png, .jpg or .webp file".to_owned()),
    };
    match e2l_input::read(path, e2l_input::SMALL).map_err(|error| error.to_string())? {
        image if image.len() > MAX_LOGO_BYTES => Err(format!("it has more than {MAX_LOGO_BYTES} bytes")),
        image => Ok((kind, image.into())),
    }
}

/// The reason is only for the provider, who has the log, the API and `metrics.listen`.
async fn health(State(portal): State<Portal>) -> (StatusCode, &'static str) {
    match portal.health() {
        Ok(()) => (StatusCode::OK, "ok\n"),
        Err(_) => (StatusCode::SERVICE_UNAVAILABLE, "not healthy\n"),
    }
}
