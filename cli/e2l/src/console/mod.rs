//! The console's local server: the page with its verifier, what peers send for it to verify, and an interface for scripts.
//!
//! It uses the caller's own certificate towards the peers. Any web page that the caller visits may send it requests, so it serves data only
//! for its own key. On loopback it also checks the host; behind a published port it cannot know its name.

mod api;
mod files;
mod guard;
mod proofs;

pub use files::verify_page;

use crate::error::{CliError, CliResult};
use crate::session::Session;
use axum::Router;
use axum::middleware::from_fn_with_state;
use e2l_daemon::serve_http;
use rand::Rng;
use std::net::{Ipv4Addr, SocketAddr};
use std::sync::Arc;
use tokio::net::TcpListener;

/// What every request is answered with. Cheap to clone.
#[derive(Clone)]
pub struct Console(Arc<Shared>);

struct Shared {
    session: Session,
    address: SocketAddr,
    /// Secret that every request for data must carry: the page sends it in the path, scripts in the header `Authorization`.
    key: String,
    has_page: bool,
    /// The actor or collector whose recordings count; all without.
    recorded_by: Option<String>,
}

impl Console {
    /// For one listener.
    ///
    /// # Errors
    /// The listener has no address.
    pub fn new(
        session: Session,
        listener: &TcpListener,
        has_page: bool,
        recorded_by: Option<String>,
    ) -> CliResult<Self> {
        let address = listener.local_addr();
        let address = address
            .map_err(|error| CliError::usage(format!("the listener has no address: {error}"), "try again"))?;
        let key: [u8; 16] = rand::rng().random();
        Ok(Self(Arc::new(Shared {
            session,
            address,
            key: hex::encode(key),
            has_page,
            recorded_by,
        })))
    }

    fn recorded_by(&self) -> Option<&str> {
        self.0.recorded_by.as_deref()
    }

    /// Where it is.
    pub fn address(&self) -> String {
        match self.0.address.ip().is_unspecified() {
            true => format!("http://127.0.0.1:{}", self.0.address.port()),
            false => format!("http://{}", self.0.address),
        }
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

/// A listener at this address, or else on loopback.
///
/// # Errors
/// The port is taken, or the address is not this machine's.
pub async fn listen(address: Option<SocketAddr>) -> CliResult<TcpListener> {
    let bound = match address {
        Some(address) => TcpListener::bind(address).await,
        None => {
            TcpListener::bind(&[PORT, 0].map(|port| SocketAddr::from((Ipv4Addr::LOCALHOST, port)))[..]).await
        }
    };
    bound.map_err(|error| {
        CliError::usage(
            format!("the console cannot listen: {error}"),
            "name another address with --listen",
        )
    })
}

/// Serves until `stop` is done.
pub async fn serve(listener: TcpListener, console: Console, stop: impl Future<Output = ()>) {
    let mut routes = Router::new().nest("/api/v1", api::routes().nest("/proofs", proofs::routes()));
    if console.0.has_page {
        let data = routes.merge(files::trust_routes());
        routes = files::routes()
            .nest(&console.keyed_path(), data.clone())
            .merge(data);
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
