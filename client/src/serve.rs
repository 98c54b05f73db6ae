//! The serving side's settings, the counterpart of those in `channel`.

use crate::bounded::bounded;
use crate::channel::{CONNECTION_WINDOW, STREAM_WINDOW};
use crate::connection::TlsConnection;
use crate::hearing::behind;
use crate::incoming::TlsIncoming;
use crate::share::{Quota, Share};
use crate::threads::Threads;
use crate::wire::ledger_server::{Ledger, LedgerServer};
use crate::wire::peering_server::{Peering, PeeringServer};
use axum::middleware::from_fn;
use futures::StreamExt;
use futures::future::join_all;
use std::collections::hash_map::{Entry, HashMap};
use std::io;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Semaphore, mpsc, watch};
use tokio::task::JoinSet;
use tokio::time::timeout;
use tokio_stream::wrappers::UnboundedReceiverStream;
use tonic::service::Routes;
use tonic::transport::Server;

/// Largest message in bytes, in both directions.
pub const MAX_MESSAGE_BYTES: usize = 64 << 20;

/// Streams one connection may have open.
const MAX_STREAMS: u32 = 128;
/// Bytes of a call's head, which waits with it: ours have some 200.
const MAX_HEAD: u32 = 4 << 10;

/// Bytes that may be under way to this side, and wait here, on a stream and on a connection.
type Windows = (u32, u32);
/// Peers send each other whole blocks over long lines.
const OF_PEERS: Windows = (STREAM_WINDOW, CONNECTION_WINDOW);
/// How many connections of one actor's peers have those windows at a time. A peer needs two, and two more when it renews them.
const LARGE_WINDOWS: usize = 16;
/// Anyone else may have many connections, and send more on each than is read.
const OF_OTHERS: Windows = (512 << 10, 1 << 20);

/// The `Ledger` service with the wire's message limits.
pub fn ledger_server<S: Ledger>(service: S) -> LedgerServer<S> {
    LedgerServer::new(service)
        .max_decoding_message_size(MAX_MESSAGE_BYTES)
        .max_encoding_message_size(MAX_MESSAGE_BYTES)
}

/// The `Peering` service with the wire's message limits.
pub fn peering_server<S: Peering>(service: S) -> PeeringServer<S> {
    PeeringServer::new(service)
        .max_decoding_message_size(MAX_MESSAGE_BYTES)
        .max_encoding_message_size(MAX_MESSAGE_BYTES)
}

/// How often a caller is asked whether it is still there, so that there is something to hear of it. The answer may come behind all
/// data that are under way: who is silent is noticed by [`TlsConnection`](crate::TlsConnection).
const KEEP_ALIVE: (Duration, Duration) = (Duration::from_secs(5), behind(CONNECTION_WINDOW));

/// A server with these windows and the wire's keep-alive.
fn server((stream, connection): Windows) -> Server {
    Server::builder()
        .initial_stream_window_size(stream)
        .initial_connection_window_size(connection)
        .max_concurrent_streams(MAX_STREAMS)
        .http2_max_header_list_size(MAX_HEAD)
        .max_frame_size(256 << 10)
        .http2_keepalive_interval(Some(KEEP_ALIVE.0))
        .http2_keepalive_timeout(Some(KEEP_ALIVE.1))
}

/// Serves until `stop` resolves, each call within what its caller may take. Then the port is closed and calls under way have `grace`
/// to end; streams without an end, such as followed events, are cut off.
///
/// Each actor's connections are served by threads of their own. However many an actor opens, and whatever it sends, the others' calls
/// do not wait in a queue with them. A peer that answered late would be taken for absent. The
/// [urgent calls](crate::Target::for_urgent_calls) of an actor's peer have another thread and another quota: its ordinary calls may
/// wait for a lock that a third actor's calls hold.
///
/// # Errors
/// The system gives no threads; accepting itself does not fail.
pub async fn serve(
    routes: Routes,
    mut incoming: TlsIncoming,
    stop: impl Future<Output = ()>,
    grace: Duration,
) -> io::Result<()> {
    let routes = Routes::from(routes.into_axum_router().layer(from_fn(bounded)));
    let mut actors: HashMap<(String, bool), ActorServer> = HashMap::new();
    let sorting = async {
        while let Some(Ok(connection)) = incoming.next().await {
            let is_urgent = connection.is_urgent();
            let server = match actors.entry((connection.caller().actor().to_owned(), is_urgent)) {
                Entry::Occupied(known) => known.into_mut(),
                Entry::Vacant(new) => new.insert(ActorServer::start(&routes, is_urgent)?),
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
    // What has not ended by then is cut off.
    let _ = timeout(grace, join_all(actors.values_mut().map(ActorServer::stop))).await;
    Ok(())
}

/// Serves one actor's ordinary connections, or its urgent ones, on threads of their own. Dropping it closes them.
struct ActorServer {
    _threads: Threads,
    /// What all its connections share if they are urgent.
    urgent_share: Option<Share>,
    /// One permit for each connection that may have the windows of peers.
    large_windows: Arc<Semaphore>,
    peers: mpsc::UnboundedSender<TlsConnection>,
    others: mpsc::UnboundedSender<TlsConnection>,
    stopping: watch::Sender<bool>,
    servers: JoinSet<()>,
}

impl ActorServer {
    fn start(routes: &Routes, is_urgent: bool) -> io::Result<Self> {
        let threads = match is_urgent {
            true => Threads::one("serve-urgent")?,
            false => Threads::per_core("serve-actor")?,
        };
        let (stopping, mut servers) = (watch::Sender::new(false), JoinSet::new());
        let [peers, others] = [OF_PEERS, OF_OTHERS].map(|windows| {
            // The number of connections is bounded where they are accepted.
            let (sender, connections) = mpsc::unbounded_channel();
            let served = serve_those(routes.clone(), windows, connections, stopping.subscribe());
            servers.spawn_on(served, threads.handle());
            sender
        });
        Ok(Self {
            _threads: threads,
            urgent_share: is_urgent.then(|| Share::new(Quota::of_urgent(), Quota::of_urgent())),
            large_windows: Arc::new(Semaphore::new(if is_urgent { 0 } else { LARGE_WINDOWS })),
            peers,
            others,
            stopping,
            servers,
        })
    }

    fn take(&self, mut connection: TlsConnection) {
        if let Some(share) = &self.urgent_share {
            connection.set_share(share.clone());
        }
        let to = if connection.caller().is_peer()
            && let Ok(permit) = self.large_windows.clone().try_acquire_owned()
        {
            connection.hold(permit);
            &self.peers
        } else {
            &self.others
        };
        // If the server has ended, the connection is closed.
        drop(to.send(connection));
    }

    /// Waits until the calls under way have ended.
    async fn stop(&mut self) {
        self.stopping.send_replace(true);
        while self.servers.join_next().await.is_some() {}
    }
}

async fn serve_those(
    routes: Routes,
    windows: Windows,
    connections: mpsc::UnboundedReceiver<TlsConnection>,
    mut stopping: watch::Receiver<bool>,
) {
    let connections = UnboundedReceiverStream::new(connections)
        .map(|connection| Ok::<_, io::Error>(connection.on_this_runtime()));
    // An error would say that the server was dropped.
    let stopped = async move { drop(stopping.wait_for(|stopping| *stopping).await) };
    let router = server(windows).add_routes(routes);
    if let Err(error) = router.serve_with_incoming_shutdown(connections, stopped).await {
        tracing::error!(%error, "an actor's connections are not served any more");
    }
}
