//! Metrics and health over HTTP, without authentication. They hold no secret, no event and no container's
//! name.

use crate::http_server::serve_http;
use axum::Router;
use axum::extract::State;
use axum::http::{StatusCode, header};
use axum::response::IntoResponse;
use axum::routing::get;
use serde::{Deserialize, Serialize};
use std::io::{Read, Write};
use std::net::{SocketAddr, TcpStream};
use std::sync::Arc;
use std::time::Duration;
use tokio::net::TcpListener;

const CONTENT_TYPE: &str = "text/plain; version=0.0.4; charset=utf-8";
/// Longest wait for a health check's connection, and for its answer.
const HEALTH_TIMEOUT: Duration = Duration::from_secs(4);

/// Settings of a program's metrics.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct MetricsOptions {
    /// `ADDRESS:PORT` for `/metrics` and `/healthz`.
    pub listen: Option<SocketAddr>,
}

/// The error for a metrics address that cannot be bound.
#[derive(Debug, thiserror::Error)]
#[error(
    "cannot listen on {address} for metrics: {source}; stop what listens there, or change `metrics.listen`"
)]
pub struct MetricsError {
    address: SocketAddr,
    source: std::io::Error,
}

/// A daemon that reports its metrics and health.
pub trait Monitored: Send + Sync + 'static {
    /// Returns the rendered [`Metrics`](crate::Metrics). May block on a database.
    ///
    /// # Errors
    /// A value cannot be read. The message is one sentence.
    fn metrics(&self) -> Result<String, String>;

    /// Checks that the daemon is doing its job.
    ///
    /// # Errors
    /// The reason why the daemon is unhealthy, in one sentence.
    fn health(&self) -> Result<(), String>;

    /// Returns further lines for the response of `/healthz`. There are none by default.
    fn notes(&self) -> Vec<String> {
        Vec::new()
    }
}

/// Serves `/metrics` and `/healthz` in the background, if an address is set. `/healthz` returns 200, or 503
/// with the reason. Either response ends with the lines of [`Monitored::notes`].
///
/// # Errors
/// The address cannot be used.
pub async fn serve_metrics(
    options: &MetricsOptions,
    monitored: Arc<dyn Monitored>,
) -> Result<(), MetricsError> {
    let Some(address) = options.listen else {
        return Ok(());
    };
    let listener = TcpListener::bind(address).await;
    let listener = listener.map_err(|source| MetricsError { address, source })?;
    let router = Router::new()
        .route("/metrics", get(metrics))
        .route("/healthz", get(health))
        .with_state(monitored);
    tokio::spawn(serve_http(listener, router));
    Ok(())
}

/// Requests `/healthz` from the daemon with these settings, and returns the response's body. Blocks the
/// thread.
///
/// # Errors
/// The daemon is unhealthy or does not answer, or `listen` is not set.
pub fn ask_health(options: &MetricsOptions) -> Result<String, String> {
    let address = options
        .listen
        .ok_or("health is not served: set `metrics.listen`, such as 127.0.0.1:9464")?;
    let ask = || {
        // On Linux, connecting to the unspecified address, such as 0.0.0.0, reaches loopback.
        let mut stream = TcpStream::connect_timeout(&address, HEALTH_TIMEOUT)?;
        stream.set_read_timeout(Some(HEALTH_TIMEOUT))?;
        stream.write_all(b"GET /healthz HTTP/1.0\r\n\r\n")?;
        std::io::read_to_string(stream.take(1 << 16))
    };
    let answer = ask().map_err(|error| {
        format!("no answer at {address} ({error}): it does not run, or still starts; see its log")
    })?;
    let (head, body) = answer.split_once("\r\n\r\n").unwrap_or_default();
    match head.split(' ').nth(1) {
        Some("200") => Ok(body.trim_end().to_owned()),
        _ => Err(body.trim_end().to_owned()),
    }
}

async fn health(State(monitored): State<Arc<dyn Monitored>>) -> (StatusCode, String) {
    let (status, first) = match monitored.health() {
        Ok(()) => (StatusCode::OK, "ok".to_owned()),
        Err(why) => (StatusCode::SERVICE_UNAVAILABLE, why),
    };
    let notes: String = monitored.notes().iter().map(|note| format!("{note}\n")).collect();
    (status, format!("{first}\n{notes}"))
}

async fn metrics(State(monitored): State<Arc<dyn Monitored>>) -> impl IntoResponse {
    let plain = [(header::CONTENT_TYPE, "text/plain")];
    match tokio::task::spawn_blocking(move || monitored.metrics()).await {
        Ok(Ok(text)) => (StatusCode::OK, [(header::CONTENT_TYPE, CONTENT_TYPE)], text),
        Ok(Err(why)) => (StatusCode::INTERNAL_SERVER_ERROR, plain, why),
        Err(_) => (
            StatusCode::SERVICE_UNAVAILABLE,
            plain,
            "this program is stopping\n".to_owned(),
        ),
    }
}
