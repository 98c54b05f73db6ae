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

/// The server's state, which all request handlers share. Cheap to clone.
#[derive(Clone)]
pub struct Console(Arc<Shared>);

struct Shared {
    session: Session,
    address: SocketAddr,
    /// Secret that every request for data must carry: the page sends it in the path, scripts in the header `Authorization`.
    key: String,
    has_page: bool,
    /// The actor or collector whose recordings count. `None` means all.
    recorded_by: Option<String>,
}

impl Console {
    /// Creates the state for a server on `listener`, with a new random key. Without `has_page`, only the API
    /// is served.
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

    /// Returns the base URL, such as `http://127.0.0.1:7700`.
    pub fn address(&self) -> String {
        match self.0.address.ip().is_unspecified() {
            true => format!("http://127.0.0.1:{}", self.0.address.port()),
            false => format!("http://{}", self.0.address),
        }
    }

    /// Returns the URL that gives a browser the key. The URLs of views do not contain the key.
    pub fn entrance(&self) -> String {
        format!("{}/enter/{}", self.address(), self.0.key)
    }

    /// Returns the key, which scripts send as a bearer token.
    pub fn key(&self) -> &str {
        &self.0.key
    }

    /// Returns the path prefix under which the page requests data. Event streams and downloads cannot send
    /// the key in a header.
    fn keyed_path(&self) -> String {
        format!("/key/{}", self.0.key)
    }

    fn session(&self) -> &Session {
        &self.0.session
    }
}

/// The default port.
const PORT: u16 = 7700;

/// Binds `address`. By default, binds port 7700 on loopback, or any free port if that is taken.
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

/// Serves requests until `stop` completes.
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
