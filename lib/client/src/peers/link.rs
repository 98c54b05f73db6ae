//! A client's connection to one peer, with its failure history.

use e2l_identity::Trust;
use e2l_ledger::{ActorConfig, Member, NetworkConfig, PeerConfig};
use e2l_transport::wire::ledger_client::LedgerClient;
use e2l_transport::{Backoff, Channel, ClientError, MAX_MESSAGE_BYTES, Target, connect_lazy};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::Duration;
use tokio::time::Instant;
use tokio_rustls::rustls::ClientConfig;
use tonic::Status;

/// The generated client over one channel.
pub(crate) type LedgerStub = LedgerClient<Channel>;

/// A peer's identity and network address.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PeerAddress {
    /// The actor that runs the peer.
    pub actor: String,
    /// The peer's name in its certificate.
    pub name: String,
    /// `host:port`.
    pub address: String,
}

impl PeerAddress {
    /// Returns the voters' peers, with the `preferred` actor's peer first.
    pub fn voters(config: &NetworkConfig, preferred: Option<&str>) -> Vec<Self> {
        let mut peers = Vec::from_iter(config.voters().map(|(actor, peer)| Self::of(actor, peer)));
        peers.sort_by_key(|peer| Some(peer.actor.as_str()) != preferred);
        peers
    }

    /// Takes a peer's identity and address from the configuration.
    pub fn of(actor: &ActorConfig, peer: &PeerConfig) -> Self {
        Self {
            actor: actor.name.clone(),
            name: peer.name.clone(),
            address: peer.address.clone(),
        }
    }

    /// Returns the member whose certificate the peer must present.
    pub fn member(&self) -> Member {
        Member::peer(&self.actor, &self.name)
    }
}

/// The period after a failure during which a peer is tried last. It keeps a dead preferred peer from slowing
/// down every call.
#[derive(Debug)]
struct Cooldown {
    backoff: Backoff,
    until: Option<Instant>,
}

pub(crate) struct Link {
    pub(crate) peer: PeerAddress,
    target: Target,
    channel: Mutex<Option<Channel>>,
    cooldown: Mutex<Cooldown>,
    /// Whether the peer's last answer had configuration changes, so that more may follow.
    has_more_changes: AtomicBool,
}

impl Link {
    pub(crate) fn new(
        peer: PeerAddress,
        tls: Arc<ClientConfig>,
        trust: Option<Arc<dyn Trust>>,
    ) -> Result<Self, ClientError> {
        let mut target = Target::new(&peer.address, tls)?.expecting(peer.member());
        if let Some(trust) = trust {
            target = target.following(trust);
        }
        Ok(Self {
            peer,
            target,
            channel: Mutex::default(),
            has_more_changes: AtomicBool::new(false),
            cooldown: Mutex::new(Cooldown {
                backoff: Backoff::new(Duration::from_millis(250), Duration::from_secs(5)),
                until: None,
            }),
        })
    }

    /// Returns a gRPC stub that connects on first use. Must be called inside a Tokio runtime.
    pub(crate) fn stub(&self) -> LedgerStub {
        let mut channel = self.channel.lock().unwrap_or_else(PoisonError::into_inner);
        let channel = channel.get_or_insert_with(|| connect_lazy(&self.target));
        LedgerStub::new(channel.clone())
            .max_decoding_message_size(MAX_MESSAGE_BYTES)
            .max_encoding_message_size(MAX_MESSAGE_BYTES)
    }

    /// Makes later calls use a new connection. Calls in progress finish on the old one, which then closes.
    pub(crate) fn renew(&self) {
        *self.channel.lock().unwrap_or_else(PoisonError::into_inner) = None;
    }

    pub(crate) fn target(&self) -> &Target {
        &self.target
    }

    pub(crate) fn address(&self) -> &str {
        &self.peer.address
    }

    /// Converts a gRPC status from this peer into an error.
    pub(crate) fn error(&self, status: &Status) -> ClientError {
        self.target().error(status)
    }

    pub(crate) fn is_cooling_down(&self) -> bool {
        let cooldown = self.cooldown.lock().unwrap_or_else(PoisonError::into_inner);
        cooldown.until.is_some_and(|until| Instant::now() < until)
    }

    pub(crate) fn has_more_changes(&self) -> bool {
        self.has_more_changes.load(Ordering::Relaxed)
    }

    pub(crate) fn set_more_changes(&self, has_more: bool) {
        self.has_more_changes.store(has_more, Ordering::Relaxed);
    }

    pub(crate) fn failed(&self) {
        self.set_more_changes(false);
        let mut cooldown = self.cooldown.lock().unwrap_or_else(PoisonError::into_inner);
        let pause = cooldown.backoff.fail();
        cooldown.until = Some(Instant::now() + pause);
    }

    pub(crate) fn worked(&self) {
        let mut cooldown = self.cooldown.lock().unwrap_or_else(PoisonError::into_inner);
        cooldown.backoff.reset();
        cooldown.until = None;
    }
}
