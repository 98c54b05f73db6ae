//! A peer to connect to, and the TLS connection to it.

use crate::dial::watched_stream::{Diagnosis, WatchedStream};
use crate::grpc::error::{ClientError, tcp_reason};
use crate::grpc::status::status_error;
use crate::http2::PING_PAUSE;
use crate::threads::Threads;
use crate::tls::reason::{certificate_refusal, tls_kind, tls_reason};
use crate::tls::revocation::callee_distrusted;
use e2l_identity::Trust;
use e2l_ledger::{Certificate, Member};
use futures::FutureExt;
use http::Uri;
use http::uri::Authority;
use std::io;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::net::TcpStream;
use tokio::runtime::Handle;
use tokio::time::timeout;
use tokio_rustls::TlsConnector;
use tokio_rustls::client::TlsStream;
use tokio_rustls::rustls::ClientConfig;
use tokio_rustls::rustls::pki_types::ServerName;
use tonic::Status;

/// Longest wait for TCP, and again for TLS.
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
/// How long a peer may stay silent after a ping before its connection is closed.
const FROZEN: Duration = Duration::from_secs(5);
/// Replaces [`FROZEN`] on connections for large messages, where a ping may wait behind those messages on a
/// slow network.
const FROZEN_OR_BUSY: Duration = Duration::from_secs(60);

/// A peer's address with the TLS configuration for connecting to it. Clones share the record of the last
/// connection failure.
#[derive(Clone)]
pub struct Target {
    address: String,
    authority: Authority,
    server_name: ServerName<'static>,
    tls: Arc<ClientConfig>,
    expected: Option<Member>,
    trust: Option<Arc<dyn Trust>>,
    diagnosis: Diagnosis,
    received: Arc<AtomicU64>,
    /// Its weak count is the number of calls that wait for a large response. See [`Target::share_line`].
    sharers: Arc<()>,
    /// A connection that is silent for this long is closed.
    silence: Duration,
    /// The runtime for this target's connections, or `None` for the caller's runtime.
    runtime: Option<Handle>,
}

impl Target {
    /// A peer at `address` (`host:port`; IPv6 in brackets). `tls` decides which certificates are trusted.
    ///
    /// # Errors
    /// [`ClientError::Address`].
    pub fn new(address: &str, tls: Arc<ClientConfig>) -> Result<Self, ClientError> {
        let fail = |why: &str| ClientError::Address {
            address: address.to_owned(),
            why: why.to_owned(),
        };
        let (host, port) = address
            .rsplit_once(':')
            .ok_or_else(|| fail("the port is missing"))?;
        let _: u16 = port
            .parse()
            .map_err(|_| fail("the port is not a number up to 65535"))?;
        let host = host.trim_start_matches('[').trim_end_matches(']');
        let server_name = ServerName::try_from(host.to_owned())
            .map_err(|_| fail("the host is neither a name nor an IP"))?;
        Ok(Self {
            address: address.to_owned(),
            authority: address.parse().map_err(|error| fail(&format!("{error}")))?,
            server_name,
            tls,
            expected: None,
            trust: None,
            diagnosis: Diagnosis::default(),
            received: Arc::default(),
            sharers: Arc::default(),
            silence: PING_PAUSE + FROZEN,
            runtime: None,
        })
    }

    /// Requires the peer's certificate to name this member. Otherwise another actor's peer, whose certificate
    /// is equally valid, could answer in its place.
    pub fn expecting(mut self, member: Member) -> Self {
        self.expected = Some(member);
        self
    }

    /// Makes connections close soon after `trust` stops trusting the peer's certificate, for example after a
    /// revocation.
    pub fn following(mut self, trust: Arc<dyn Trust>) -> Self {
        self.trust = Some(trust);
        self
    }

    /// Allows a minute of silence, so that a large message on a slow line is not mistaken for a dead
    /// connection. The returned target has its own count of [`received`](Self::received) bytes.
    pub fn for_large_messages(mut self) -> Self {
        self.silence = PING_PAUSE + FROZEN_OR_BUSY;
        self.received = Arc::default();
        self
    }

    /// Runs the connections on `threads`, so that a flood from the peer occupies no other thread. Calls fail
    /// once `threads` is dropped.
    pub fn running_on(mut self, threads: &Threads) -> Self {
        self.runtime = Some(threads.handle().clone());
        self
    }

    /// Returns the bytes received on all connections to this target. It shows whether a large response is
    /// making progress.
    pub fn received(&self) -> u64 {
        self.received.load(Ordering::Relaxed)
    }

    /// Registers a call that waits for a large response, until the returned value is dropped.
    /// [`Weak::weak_count`] gives the number of such calls.
    pub fn share_line(&self) -> Weak<()> {
        Arc::downgrade(&self.sharers)
    }

    /// `host:port`.
    pub fn address(&self) -> &str {
        &self.address
    }

    /// A copy of this target that connects with another TLS configuration, and accepts a peer of any name.
    pub fn over(&self, tls: Arc<ClientConfig>) -> Self {
        Self {
            tls,
            expected: None,
            trust: None,
            diagnosis: Diagnosis::default(),
            ..self.clone()
        }
    }

    /// Returns whether this side rejected the peer's certificate in the last handshake.
    pub fn is_untrusted(&self) -> bool {
        self.diagnosis.is_untrusted()
    }

    /// Whether the last attempt to connect has failed, for whatever reason. A peer that refuses this side's
    /// certificate counts as reachable, because TLS 1.3 sends that refusal after the handshake.
    pub fn is_unreachable(&self) -> bool {
        self.diagnosis.is_unreachable()
    }

    /// Returns the reason that the peer gave for refusing the caller's certificate. It is cleared when the
    /// peer accepts a certificate or becomes unreachable.
    pub fn refusal(&self) -> Option<&'static str> {
        self.diagnosis.refusal()
    }

    /// Converts a failed call's status into an error, using the connection's last failure as the explanation.
    pub fn error(&self, status: &Status) -> ClientError {
        status_error(&self.address, status, self.diagnosis.get())
    }

    /// Returns the record of the last connection failure.
    pub(crate) fn diagnosis(&self) -> Diagnosis {
        self.diagnosis.clone()
    }

    /// Returns the runtime for this target's connections.
    pub(crate) fn runtime(&self) -> Handle {
        self.runtime.clone().unwrap_or_else(Handle::current)
    }

    /// The URI of a call with this path.
    pub(crate) fn uri(&self, path: &str) -> Result<Uri, Status> {
        let uri = Uri::builder().scheme("http").authority(self.authority.clone());
        let built = uri.path_and_query(path).build();
        built.map_err(|error| Status::internal(format!("{path} is not the path of a call: {error}")))
    }

    /// Connects, and stores the result in the [`diagnosis`](Self::diagnosis). The error is a message for the
    /// user.
    pub(crate) async fn open(&self) -> Result<WatchedStream, String> {
        let opened = self.handshake().await;
        match &opened {
            Ok(_) => self.diagnosis.clear(),
            Err(why) => self.diagnosis.set_unreachable(why.clone()),
        }
        opened
    }

    /// Runs a new handshake, and returns the peer's certificate. Returns `None` if the handshake fails.
    pub async fn certificate(&self) -> Option<Certificate> {
        self.connect_tls().await.ok()?.1
    }

    async fn connect_tls(&self) -> Result<(TlsStream<TcpStream>, Option<Certificate>), String> {
        let tcp = timeout(CONNECT_TIMEOUT, TcpStream::connect(&self.address))
            .await
            .unwrap_or_else(|_| Err(io::ErrorKind::TimedOut.into()))
            .and_then(|tcp| tcp.set_nodelay(true).map(|()| tcp));

        let tcp = tcp.map_err(|error| tcp_reason(&error))?;
        let connector = TlsConnector::from(Arc::clone(&self.tls));
        let tls = timeout(CONNECT_TIMEOUT, connector.connect(self.server_name.clone(), tcp))
            .await
            .map_err(|_| {
                format!(
                    "it accepts connections and is silent for {} s: see whether the peer hangs, or another program \
                     listens there",
                    CONNECT_TIMEOUT.as_secs()
                )
            })?
            .map_err(|error| {
                if tls_kind(&error) == "certificate" {
                    self.diagnosis.set_untrusted();
                }
                // We have not sent our certificate yet, so an alert that refuses it cannot be genuine.
                // Anybody could have sent the alert.
                match certificate_refusal(&error) {
                    Some(_) => "it ended TLS without showing who it is: check that the port is a peer's".to_owned(),
                    None => tls_reason(&error),
                }
            })?;
        let shown = tls.get_ref().1.peer_certificates().and_then(<[_]>::first);
        let certificate = shown
            .map(|der| Certificate::parse(der).map_err(|error| error.to_string()))
            .transpose()?;
        self.check_member(certificate.as_ref())?;
        Ok((tls, certificate))
    }

    async fn handshake(&self) -> Result<WatchedStream, String> {
        let (tls, certificate) = self.connect_tls().await?;
        // Reset the connection when it is closed. Otherwise the kernel would keep unsent bytes for as long as
        // the peer does not read them.
        let reset_on_close = tls.get_ref().0.set_zero_linger();
        reset_on_close.map_err(|error| tcp_reason(&error))?;
        let distrust = match (certificate, &self.trust) {
            (Some(certificate), Some(trust)) => callee_distrusted(certificate, trust.clone()).boxed(),
            _ => std::future::pending().boxed(),
        };
        Ok(WatchedStream::new(
            tls,
            self.diagnosis.clone(),
            self.received.clone(),
            self.silence,
            distrust,
        ))
    }

    fn check_member(&self, certificate: Option<&Certificate>) -> Result<(), String> {
        let Some(expected) = &self.expected else {
            return Ok(());
        };
        let certificate = certificate.ok_or("it shows no certificate: is it a peer?")?;
        if certificate.member() == expected || self.is_successor(certificate.member(), expected) {
            return Ok(());
        }
        // A certificate of the expected actor may belong to a replacement peer that this client does not know
        // yet. Marking the peer untrusted makes the client fetch configuration changes.
        if certificate.member().actor == expected.actor {
            self.diagnosis.set_untrusted();
        }
        Err(format!(
            "{} answers there, {expected} was expected: correct the address, or find out who took it",
            certificate.member()
        ))
    }

    /// Returns whether `member` has replaced the expected peer in the newest configuration. A replacement
    /// peer has another name.
    fn is_successor(&self, member: &Member, expected: &Member) -> bool {
        let config = self.trust.as_ref().map(|trust| trust.config());
        let actor = config.as_ref().and_then(|config| config.actor(&expected.actor));
        let peer = actor.and_then(|actor| actor.peer.as_ref());
        let is_of_actor = (&member.actor, member.role) == (&expected.actor, expected.role);
        is_of_actor && peer.is_some_and(|peer| peer.name == member.name)
    }
}
