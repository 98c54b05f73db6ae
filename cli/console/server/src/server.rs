//! Binds the port, and puts the routes together.

use crate::state::Console;
use crate::{api, files, guard, proofs};
use axum::Router;
use axum::middleware::from_fn_with_state;
use e2l_daemon::serve_browsers;
use std::io;
use std::net::{Ipv4Addr, SocketAddr};
use tokio::net::TcpListener;

/// The default port.
const PORT: u16 = 7700;

/// Binds `address`. By default, binds port 7700 on loopback, or any free port if that is taken.
///
/// # Errors
/// The port is taken, or the address is not this machine's.
pub async fn listen(address: Option<SocketAddr>) -> io::Result<TcpListener> {
    match address {
        Some(address) => TcpListener::bind(address).await,
        None => {
            TcpListener::bind(&[PORT, 0].map(|port| SocketAddr::from((Ipv4Addr::LOCALHOST, port)))[..]).await
        }
    }
}

/// Serves requests until `stop` completes.
pub async fn serve(listener: TcpListener, console: Console, stop: impl Future<Output = ()>) {
    let mut routes = Router::new().nest("/api/v1", api::routes().nest("/proofs", proofs::routes()));
    if console.has_page() {
        routes = files::routes().merge(routes).merge(files::trust_routes());
    }
    let protection = console.protection().clone();
    let routes = routes
        .layer(from_fn_with_state(console.clone(), guard::admit))
        .with_state(console);
    // No graceful shutdown: the live stream of an open page never ends.
    tokio::select! {
        _ = serve_browsers(listener, routes, protection) => {}
        () = stop => {}
    }
}
