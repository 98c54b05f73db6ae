//! The console's local server: the page with its verifier, what peers send for it to verify, and an interface for scripts.
//!
//! It listens on loopback with the caller's own certificate towards the peers. Any web page that the caller visits may send it requests, so it
//! answers only those with the right host and with its own key.

mod api;
mod files;
mod guard;
mod proofs;
mod today;

use crate::error::{CliError, CliResult};
use crate::session::Session;
use axum::Router;
use axum::middleware::from_fn_with_state;
use e2l_client::serve_http;
use rand::Rng;
use std::sync::Arc;
use tokio::net::TcpListener;

/// What every request is answered with. Cheap to clone.
#[derive(Clone)]
pub struct Console(Arc<Shared>);

struct Shared {
    session: Session,
    port: u16,
    /// Secret that every request for data must carry: the page sends it in the path, scripts in the header `Authorization`.
    key: String,
    has_page: bool,
    today: today::TodayCache,
}

impl Console {
    /// For one listener.
    ///
    /// # Errors
    /// The listener has no address.
    pub fn new(session: Session, listener: &TcpListener, has_page: bool) -> CliResult<Self> {
        let address = listener.local_addr();
        let port = address
            .map_err(|error| CliError::usage(format!("the listener has no address: {error}"), "try again"))?
            .port();
        let key: [u8; 24] = rand::rng().random();
        Ok(Self(Arc::new(Shared {
            session,
            port,
            key: hex::encode(key),
            has_page,
            today: today::TodayCache::default(),
        })))
    }

    /// Where it is.
    pub fn address(&self) -> String {
        format!("http://127.0.0.1:{}", self.0.port)
    }

    /// Where a browser gets its key. The addresses of views do not have it.
    pub fn entrance(&self) -> String {
        format!("{}/enter/{}", self.address(), self.0.key)
    }

    /// The key itself, for scripts.
    pub fn key(&self) -> &str {
        &self.0.key
    }

    /// The page asks for data below this path. Event streams and downloads cannot send the key in a header.
    fn keyed_path(&self) -> String {
        format!("/key/{}", self.0.key)
    }

    fn session(&self) -> &Session {
        &self.0.session
    }
}

/// Where it listens if nothing else is named.
const PORT: u16 = 7700;

/// A listener on loopback: nobody else reaches it.
///
/// # Errors
/// The port is taken.
pub async fn listen(port: Option<u16>) -> CliResult<TcpListener> {
    let bind = |port: u16| TcpListener::bind(("127.0.0.1", port));
    let bound = match port {
        Some(port) => bind(port).await,
        None => match bind(PORT).await {
            Ok(listener) => Ok(listener),
            Err(_) => bind(0).await,
        },
    };
    bound.map_err(|error| {
        CliError::usage(
            format!("cannot listen on 127.0.0.1: {error}"),
            "name another port with --port",
        )
    })
}

/// Serves until `stop` is done.
pub async fn serve(listener: TcpListener, console: Console, stop: impl Future<Output = ()>) {
    // Dropping the set ends its tasks.
    let mut background = tokio::task::JoinSet::new();
    let mut routes = Router::new().nest("/api/v1", api::routes().nest("/proofs", proofs::routes()));
    if console.0.has_page {
        let data = routes.merge(files::trust_routes());
        routes = files::routes()
            .nest(&console.keyed_path(), data.clone())
            .merge(data);
        background.spawn(today::keep_fresh(console.clone()));
    }
    let routes = routes
        .layer(from_fn_with_state(console.clone(), guard::admit))
        .with_state(console);
    // No graceful shutdown: the live stream of an open page never ends.
    tokio::select! {
        _ = serve_http(listener, routes) => {}
        () = stop => {}
    }
}
