//! The gRPC server: its HTTP/2 settings, and one runtime for each calling actor.

use crate::accept::call::serve_call;
use crate::accept::connection::TlsConnection;
use crate::accept::incoming::TlsIncoming;
use crate::grpc::framing::MAX_MESSAGE_BYTES;
use crate::http2::{LARGE_WINDOW, MAX_KEPT_STREAMS, MAX_STREAMS, keep_alive};
use crate::threads::Threads;
use crate::wire::ledger_server::{Ledger, LedgerServer};
use crate::wire::peering_server::{Peering, PeeringServer};
use bytes::Bytes;
use futures::StreamExt;
use futures::future::join_all;
use h2::RecvStream;
use h2::server::SendResponse;
use std::collections::hash_map::{Entry, HashMap};
use std::future::poll_fn;
use std::io;
use std::pin::pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite};
use tokio::sync::watch;
use tokio::time::timeout;
use tonic::service::Routes;

/// Largest request header list, in bytes. It stays in memory while a call waits. Normal calls need about 200.
const MAX_HEAD: u32 = 4 << 10;
/// The HTTP/2 stream window for callers other than peers: the bytes that they may send before the server
/// reads any.
const SMALL_WINDOW: u32 = 512 << 10;

/// Wraps a `Ledger` implementation as a server, with messages limited to [`MAX_MESSAGE_BYTES`].
pub fn ledger_server<S: Ledger>(service: S) -> LedgerServer<S> {
    LedgerServer::new(service)
        .max_decoding_message_size(MAX_MESSAGE_BYTES)
        .max_encoding_message_size(MAX_MESSAGE_BYTES)
}

/// Wraps a `Peering` implementation as a server, with messages limited to [`MAX_MESSAGE_BYTES`].
pub fn peering_server<S: Peering>(service: S) -> PeeringServer<S> {
    PeeringServer::new(service)
        .max_decoding_message_size(MAX_MESSAGE_BYTES)
        .max_encoding_message_size(MAX_MESSAGE_BYTES)
}

/// Serves calls, each within its caller's quota, until `stop` completes. Then closes the port and gives
/// running calls `grace` to finish. Endless streams, such as event subscriptions, are cut off.
///
/// Each actor's connections have their own threads, so that one actor's load cannot delay the other actors'
/// calls. If this peer answered late, the other peers would consider it absent.
///
/// # Errors
/// Threads cannot be started. Accepting itself never fails.
pub async fn serve(
    routes: Routes,
    mut incoming: TlsIncoming,
    stop: impl Future<Output = ()>,
    grace: Duration,
) -> io::Result<()> {
    let routes = routes.prepare();
    let mut actors: HashMap<String, ActorServer> = HashMap::new();
    let sorting = async {
        while let Some(Ok(connection)) = incoming.next().await {
            let server = match actors.entry(connection.caller().actor().to_owned()) {
                Entry::Occupied(known) => known.into_mut(),
                Entry::Vacant(new) => new.insert(ActorServer::start(&routes)?),
            };
            server.take(connection);
        }
        std::future::pending::<io::Result<()>>().await
    };
    tokio::select! {
        failed = sorting => failed?,
        () = stop => {}
    }
    drop(incoming);
    // Calls that outlast the grace period are cut off.
    let _ = timeout(grace, join_all(actors.values().map(ActorServer::stop))).await;
    Ok(())
}

/// Serves one actor's connections on dedicated threads. Dropping this value closes the connections.
struct ActorServer {
    threads: Threads,
    routes: Routes,
    /// Tells the connections to shut down. Each open connection holds a receiver, so the channel closes when
    /// the last connection ends.
    stopping: watch::Sender<bool>,
}

impl ActorServer {
    fn start(routes: &Routes) -> io::Result<Self> {
        Ok(Self {
            threads: Threads::per_core("serve-actor")?,
            routes: routes.clone(),
            stopping: watch::Sender::new(false),
        })
    }

    fn take(&self, mut connection: TlsConnection) {
        connection.linger_when(self.stopping.subscribe());
        let distrusted = connection.take_distrust();
        let served = serve_connection(self.routes.clone(), connection, self.stopping.subscribe());
        // The number of connections is bounded where they are accepted.
        self.threads.handle().spawn(async move {
            tokio::select! {
                biased;
                () = distrusted => {}
                end = served => tracing::trace!(?end, "a caller's connection has ended"),
            }
        });
    }

    /// Waits until the calls under way have ended.
    async fn stop(&self) {
        self.stopping.send_replace(true);
        self.stopping.closed().await;
    }
}

/// Serves one connection, with a task for each call. After `stopping` it accepts no new calls, and returns
/// when the last call ends.
async fn serve_connection(
    routes: Routes,
    connection: TlsConnection,
    mut stopping: watch::Receiver<bool>,
) -> Result<(), h2::Error> {
    let caller = connection.caller().clone();
    let window = if caller.is_peer() {
        LARGE_WINDOW
    } else {
        SMALL_WINDOW
    };
    let handshake = h2::server::Builder::new()
        .initial_window_size(window)
        // Make the connection's window cover all streams, so that waiting calls cannot block the calls being
        // served. The caller's quota bounds the memory of waiting calls.
        .initial_connection_window_size(window * MAX_STREAMS)
        // This budget bounds how many tiny frames `h2` queues at once. By default it would grow with the
        // window.
        .data_frame_budget(SMALL_WINDOW as usize)
        .max_concurrent_streams(MAX_STREAMS)
        .max_header_list_size(MAX_HEAD)
        .header_table_size(0)
        .handshake(connection.on_this_runtime());
    let mut connection = handshake.await?;
    let mut pings = pin!(keep_alive(connection.ping_pong()));
    let mut is_stopping = false;
    let start = |request, respond| {
        tokio::spawn(serve_call(routes.clone(), caller.clone(), request, respond));
    };
    loop {
        tokio::select! {
            end = poll_fn(|cx| poll_calls(&mut connection, cx, &start)) => return end,
            _ = stopping.wait_for(|stopping| *stopping), if !is_stopping => {
                is_stopping = true;
                connection.graceful_shutdown();
            }
            () = &mut pings => {}
        }
    }
}

/// Starts every call that has arrived. Returns `Ready` when the connection has ended.
///
/// This must not yield while calls wait to be accepted. Their frames would stay in `h2`'s buffers, which no
/// quota limits.
fn poll_calls(
    connection: &mut h2::server::Connection<impl AsyncRead + AsyncWrite + Unpin, Bytes>,
    cx: &mut Context<'_>,
    start: &impl Fn(http::Request<RecvStream>, SendResponse<Bytes>),
) -> Poll<Result<(), h2::Error>> {
    loop {
        let next = connection.poll_accept(cx)?;
        // Check this even when no call has arrived: `h2` refuses some streams itself, and still keeps them in
        // memory.
        if connection.num_wired_streams() > MAX_KEPT_STREAMS {
            return Poll::Ready(Err(h2::Reason::ENHANCE_YOUR_CALM.into()));
        }
        let Some((request, respond)) = ready!(next) else {
            return Poll::Ready(Ok(()));
        };
        start(request, respond);
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::cell::Cell;
    use tokio::io::AsyncWriteExt;

    #[tokio::test]
    async fn all_calls_that_have_arrived_are_started_before_the_task_yields() {
        let (mut caller, socket) = tokio::io::duplex(1 << 16);
        let mut bytes = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\x04\0\0\0\0\0".to_vec();
        for stream in (1..200).step_by(2) {
            // A HEADERS frame with `POST http /`.
            bytes.extend([0, 0, 3, 1, 4, 0, 0, 0, stream, 0x83, 0x86, 0x84]);
        }
        caller.write_all(&bytes).await.unwrap();
        let mut connection = h2::server::handshake(socket).await.unwrap();
        let started = Cell::new(0);
        let start = |_, _| started.set(started.get() + 1);
        let polled = poll_fn(|cx| Poll::Ready(poll_calls(&mut connection, cx, &start))).await;
        assert!(polled.is_pending(), "{polled:?}");
        assert_eq!(started.get(), 100);
    }
}
