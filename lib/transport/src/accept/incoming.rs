//! Accepting connections from a network that may be hostile.

use crate::accept::admission::{Admission, Admitted};
use crate::accept::caller::Caller;
use crate::accept::connection::TlsConnection;
use crate::accept::fair_queue::{FairQueues, Queue};
use crate::accept::handshakes::Handshakes;
use crate::accept::limits::IncomingLimits;
use crate::backoff::Backoff;
use crate::tls::reason::{tls_kind, tls_reason};
use crate::tls::revocation::caller_distrusted;
use e2l_identity::{LogLimit, Trust};
use e2l_ledger::{Certificate, InForce, Member};
use futures::{FutureExt, Stream};
use std::io;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::io::AsyncBufReadExt;
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::{mpsc, watch};
use tokio::task::JoinHandle;
use tokio::time::{sleep, timeout};
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::ServerConfig;

/// A stream of accepted TLS connections, for [`serve`](crate::serve). Dropping it closes the port.
///
/// The stream never ends or fails. Invalid handshakes, half-open connections and a lack of file descriptors
/// are logged, at most one line per second and reason.
#[derive(Debug)]
pub struct TlsIncoming {
    accepted: mpsc::Receiver<TlsConnection>,
    address: SocketAddr,
    accepting: JoinHandle<()>,
    admission: Admission,
}

/// The certificates that a server trusts, and a channel that reports each change of the configuration.
struct Followed {
    trust: Arc<dyn Trust>,
    config: watch::Receiver<Arc<InForce>>,
}

/// Counts established connections.
#[derive(Debug, Clone)]
pub struct OpenConnections(Admission);

impl OpenConnections {
    /// Returns the current number of established connections.
    pub fn count(&self) -> usize {
        self.0.count()
    }
}

impl TlsIncoming {
    /// Binds `address` and starts accepting. Must be called inside a Tokio runtime.
    ///
    /// # Errors
    /// The address cannot be bound. The message names the address.
    pub async fn bind(
        address: SocketAddr,
        tls: Arc<ServerConfig>,
        limits: IncomingLimits,
    ) -> io::Result<Self> {
        let named = |error: io::Error| {
            let why =
                format!("cannot listen on {address}: {error}; stop what listens there, or choose another");
            io::Error::new(error.kind(), why)
        };
        let listener = TcpListener::bind(address).await.map_err(named)?;
        Self::new(listener, tls, limits)
    }

    /// Accepts on a listener that is bound already.
    ///
    /// # Errors
    /// The listener does not know its address.
    pub fn new(listener: TcpListener, tls: Arc<ServerConfig>, limits: IncomingLimits) -> io::Result<Self> {
        Self::trusting(listener, tls, limits, None)
    }

    /// Like [`new`](Self::new), but closes a connection when its caller's certificate is no longer trusted.
    /// `config` must report each change of the network configuration that `trust` uses.
    ///
    /// # Errors
    /// As [`TlsIncoming::new`].
    pub fn following(
        listener: TcpListener,
        tls: Arc<ServerConfig>,
        limits: IncomingLimits,
        trust: Arc<dyn Trust>,
        config: watch::Receiver<Arc<InForce>>,
    ) -> io::Result<Self> {
        Self::trusting(listener, tls, limits, Some(Followed { trust, config }))
    }

    fn trusting(
        listener: TcpListener,
        tls: Arc<ServerConfig>,
        limits: IncomingLimits,
        followed: Option<Followed>,
    ) -> io::Result<Self> {
        let address = listener.local_addr()?;
        let (sender, accepted) = mpsc::channel(64);
        let admission = Admission::new(limits.clone());
        let handshaker = Arc::new(Handshaker {
            acceptor: TlsAcceptor::from(tls),
            admission: admission.clone(),
            handshake_timeout: limits.handshake_timeout,
            accepted: sender,
            followed,
            log: LogLimit::default(),
        });
        let handshakes = Handshakes::new(limits.handshakes, limits.handshakes_per_source);
        let accepting = tokio::spawn(accept(listener, handshaker, handshakes));
        Ok(Self {
            accepted,
            address,
            accepting,
            admission,
        })
    }

    /// Returns a counter of the established connections, which may outlive this listener.
    pub fn connections(&self) -> OpenConnections {
        OpenConnections(self.admission.clone())
    }

    /// Returns the listening address, with the actual port if port 0 was requested.
    pub fn local_addr(&self) -> SocketAddr {
        self.address
    }
}

impl Drop for TlsIncoming {
    fn drop(&mut self) {
        self.accepting.abort();
    }
}

impl Stream for TlsIncoming {
    type Item = io::Result<TlsConnection>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        self.accepted.poll_recv(cx).map(|accepted| accepted.map(Ok))
    }
}

/// Runs a listener's TLS handshakes, and admits the connections.
struct Handshaker {
    acceptor: TlsAcceptor,
    admission: Admission,
    handshake_timeout: Duration,
    accepted: mpsc::Sender<TlsConnection>,
    followed: Option<Followed>,
    log: LogLimit,
}

/// Why a connection is refused.
struct Refused {
    /// A keyword from a fixed set, by which log lines are rate-limited.
    reason: &'static str,
    why: String,
}

impl Refused {
    fn new(reason: &'static str, why: impl ToString) -> Self {
        Self {
            reason,
            why: why.to_string(),
        }
    }
}

async fn accept(listener: TcpListener, handshaker: Arc<Handshaker>, mut handshakes: Handshakes) {
    let mut pauses = Backoff::new(Duration::from_millis(10), Duration::from_secs(1));
    let mut turns = FairQueues::default();
    loop {
        handshakes.room().await;
        match listener.accept().await {
            Ok((tcp, address)) => {
                pauses.reset();
                let source = address.ip().into();
                if handshakes.start(
                    source,
                    Arc::clone(&handshaker).enter(tcp, address, turns.queue(source)),
                ) && let Some(suppressed) = handshaker.log.admit("handshakes")
                {
                    tracing::warn!(
                        suppressed,
                        "too many handshakes at once: the busiest source's oldest was dropped"
                    );
                }
            }
            Err(error) if is_the_callers(&error) => {}
            // Out of descriptors or memory. Retrying at once would only waste CPU time.
            Err(error) => {
                let pause = pauses.fail();
                tracing::error!(%error, ?pause, "cannot accept connections: raise the limit of open files");
                handshakes.drop_of_busiest();
                sleep(pause).await;
            }
        }
    }
}

/// Returns whether an error of `accept` concerns only that one connection.
fn is_the_callers(error: &io::Error) -> bool {
    use io::ErrorKind::{BrokenPipe, ConnectionAborted, ConnectionReset, Interrupted, TimedOut};
    matches!(
        error.kind(),
        ConnectionAborted | ConnectionReset | BrokenPipe | Interrupted | TimedOut
    )
}

impl Handshaker {
    async fn enter(self: Arc<Self>, tcp: TcpStream, address: SocketAddr, queue: Queue) {
        let shaken = timeout(self.handshake_timeout, self.handshake(tcp, queue)).await;
        let connection = shaken.unwrap_or_else(|_| {
            let limit = self.handshake_timeout.as_secs_f32();
            Err(Refused::new("timeout", format!("no handshake within {limit} s")))
        });
        match connection {
            // Sending fails only if the server has stopped.
            Ok(connection) => drop(self.accepted.send(connection).await),
            Err(Refused { reason, why }) => {
                if let Some(suppressed) = self.log.admit(reason) {
                    tracing::warn!(%address, reason, why, suppressed, "connection refused");
                }
            }
        }
    }

    async fn handshake(&self, tcp: TcpStream, queue: Queue) -> Result<TlsConnection, Refused> {
        tcp.set_nodelay(true)
            .map_err(|error| Refused::new("connection", error))?;
        // Wait for the first bytes, so that a silent connection takes no turn in the queue.
        tcp.readable()
            .await
            .map_err(|error| Refused::new("connection", error))?;
        let mut tls = queue
            .run(self.acceptor.accept(tcp))
            .await
            .map_err(|error| Refused::new(tls_kind(&error), tls_reason(&error)))?;
        // Wait for application data before counting the connection. A malicious peer can relay a member's
        // handshake to this server. The member then hangs up without sending data. If such connections
        // counted, that peer could use up the member's connection slots.
        match tls.fill_buf().await {
            Ok([_, ..]) => {}
            Ok([]) | Err(_) => return Err(Refused::new("connection", "it hung up after the handshake")),
        }
        let shown = tls.get_ref().1.peer_certificates().and_then(<[_]>::first);
        let certificate = shown
            .map(|der| Certificate::parse(der))
            .transpose()
            .map_err(|error| Refused::new("certificate", error))?;
        let member = certificate
            .as_ref()
            .map(|certificate| certificate.member().clone());
        let admitted = self
            .admit(member)
            .map_err(|why| Refused::new("connections", why))?;
        let distrust = match (&certificate, &self.followed) {
            // A caller with an enrolment token needs only one short call, so its connection is closed after a
            // timeout.
            (Some(certificate), Some(followed)) if followed.trust.is_token(certificate) => {
                sleep(self.handshake_timeout).boxed()
            }
            (Some(certificate), Some(followed)) => {
                caller_distrusted(certificate.clone(), followed.config.clone()).boxed()
            }
            _ => std::future::pending().boxed(),
        };
        let caller = Caller {
            certificate,
            share: admitted.share(),
        };
        Ok(TlsConnection::new(tls, caller, admitted, distrust))
    }

    fn admit(&self, member: Option<Member>) -> Result<Admitted, String> {
        let config = self.followed.as_ref().map(|followed| followed.trust.config());
        let actors = config.iter().flat_map(|config| &config.actors);
        self.admission
            .admit(member, actors.map(|actor| actor.name.as_str()))
    }
}
