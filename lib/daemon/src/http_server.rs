//! An HTTP/1 server for metrics, the console and the portal.
//!
//! Untrusted clients may be able to connect. So it limits the number of connections, and the size and time of
//! a request's header. `axum::serve` has no such limits.

use crate::https::Protection;
use axum::Router;
use axum::serve::Listener;
use hyper::server::conn::http1;
use hyper_util::rt::{TokioIo, TokioTimer};
use hyper_util::service::TowerToHyperService;
use std::convert::Infallible;
use std::time::Duration;
use tokio::net::TcpListener;
use tokio::task::JoinSet;

/// Most bytes of a request's header. The limit is generous, because a browser sends the cookies of all
/// servers on 127.0.0.1.
const MAX_HEADER_BYTES: usize = 64 << 10;
/// A connection is closed if the header of its next request is not complete after this time.
const HEADER_TIMEOUT: Duration = Duration::from_secs(10);
/// Most open connections; further ones wait. The limit leaves a peer enough file descriptors for its
/// database.
const MAX_CONNECTIONS: usize = 128;
/// The same for browsers, each of which opens up to six.
const MAX_BROWSER_CONNECTIONS: usize = 768;

/// Answers requests with these routes. It never returns. Dropping the future closes all its connections.
pub async fn serve_browsers(listener: TcpListener, routes: Router, protection: Protection) -> Infallible {
    serve(listener, routes, protection, MAX_BROWSER_CONNECTIONS).await
}

/// Like [`serve_browsers`], for a few programs and without TLS.
pub async fn serve_http(listener: TcpListener, routes: Router) -> Infallible {
    serve(listener, routes, Protection::NONE, MAX_CONNECTIONS).await
}

async fn serve(mut listener: TcpListener, routes: Router, protection: Protection, most: usize) -> Infallible {
    let mut connections = JoinSet::new();
    let mut http = http1::Builder::new();
    http.timer(TokioTimer::new())
        .header_read_timeout(HEADER_TIMEOUT)
        .max_buf_size(MAX_HEADER_BYTES);
    loop {
        while connections.try_join_next().is_some() {}
        if connections.len() >= most {
            connections.join_next().await;
        }
        // axum's `accept` logs an error, pauses, and tries again.
        let (stream, _) = Listener::accept(&mut listener).await;
        // Without `TCP_NODELAY`, the end of a response waits for the client's delayed ACK. An error is
        // ignored, because it only makes responses slower.
        drop(stream.set_nodelay(true));
        let service = TowerToHyperService::new(routes.clone());
        let (http, tls) = (http.clone(), protection.tls.clone());
        connections.spawn(async move {
            let Some(tls) = tls else {
                return http.serve_connection(TokioIo::new(stream), service).await.ok();
            };
            let stream = tokio::time::timeout(HEADER_TIMEOUT, tls.accept(stream))
                .await
                .ok()?
                .ok()?;
            http.serve_connection(TokioIo::new(stream), service).await.ok()
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use axum::routing::get;
    use tokio::io::{AsyncReadExt, AsyncWriteExt};
    use tokio::net::TcpStream;

    /// Sends bytes to a new server, and returns what it answers until it closes the connection.
    async fn answer_to(request: &str) -> String {
        let listener = TcpListener::bind("127.0.0.1:0").await.unwrap();
        let mut stream = TcpStream::connect(listener.local_addr().unwrap()).await.unwrap();
        tokio::spawn(serve_http(
            listener,
            Router::new().route("/", get(async || "hello")),
        ));
        // The server may close the connection before it has read everything.
        drop(stream.write_all(request.as_bytes()).await);
        let mut answer = Vec::new();
        let closed = tokio::time::timeout(6 * HEADER_TIMEOUT, stream.read_to_end(&mut answer)).await;
        assert!(closed.is_ok(), "the connection stays open");
        String::from_utf8(answer).unwrap()
    }

    #[tokio::test]
    async fn a_header_that_is_never_finished_or_too_long_closes_its_connection() {
        let unfinished = "GET / HTTP/1.1\r\nconnection: close\r\n";
        assert!(answer_to(&format!("{unfinished}\r\n")).await.ends_with("hello"));
        let long = format!("{unfinished}cookie: {}\r\n\r\n", "x".repeat(3 * MAX_HEADER_BYTES));
        assert!(!answer_to(&long).await.contains("hello"));
        assert_eq!(answer_to(unfinished).await, "");
    }
}
