//! Authorization: which roles may make which calls.

use crate::chain::Chain;
use crate::sync::Peers;
use e2l_ledger::{Certificate, InForce, Member, Role};
use e2l_transport::wire::refusal::Reason;
use e2l_transport::{caller, refusal, refusal_status};
use tonic::{Request, Status};

/// The kind of a call, which decides the roles that may make it.
#[derive(Debug, Clone, Copy)]
pub enum Action {
    /// Submits envelopes.
    Submit,
    /// Reads the ledger.
    Read,
    /// Reads what every member may read, such as a sender's last batch or the peer's status.
    Ask,
    /// Takes part in ordering and endorsing.
    Peer,
    /// Manages enrolment tokens.
    Administer,
}

impl Action {
    fn allows(self, role: Role) -> bool {
        match self {
            Self::Submit => matches!(role, Role::Collector | Role::Admin | Role::Finance),
            Self::Read => role != Role::Collector,
            Self::Ask => true,
            Self::Administer => role == Role::Admin,
            Self::Peer => role == Role::Peer,
        }
    }

    fn who(self) -> &'static str {
        match self {
            Self::Submit => "collectors, admins and finance may submit",
            Self::Read => "clients, admins, finance, auditors and peers may read the ledger",
            Self::Ask => "members may ask",
            Self::Administer => "admins may manage tokens",
            Self::Peer => "the network's peers may call this",
        }
    }
}

/// Returns the caller's certificate if it is valid now and its role permits `action`.
///
/// # Errors
/// `UNAUTHENTICATED` or `PERMISSION_DENIED`, with a message that names the remedy.
pub fn authorize<T>(chain: &Chain, request: &Request<T>, action: Action) -> Result<Certificate, Status> {
    let certificate = caller(request)?;
    permit(chain, &certificate, action)?;
    Ok(certificate)
}

/// Checks that `certificate` is valid now and that its role permits `action`.
///
/// # Errors
/// The same as [`authorize`].
pub fn permit(chain: &Chain, certificate: &Certificate, action: Action) -> Result<(), Status> {
    // The certificate was valid at the TLS handshake, but may have expired or been revoked since.
    certificate
        .check(&chain.configs.trusted(), chain.process.now_nano())
        .map_err(|error| refusal_status(&refusal(Reason::Unauthentic, error.to_string())))?;
    let member = certificate.member();
    // The peer of an actor that is about to become a voter may submit too: it reports with a request that it
    // has caught up.
    let joins = matches!(action, Action::Submit) && chain.config().is_staging_peer(member);
    if action.allows(member.role) || joins {
        return Ok(());
    }
    let message = format!(
        "{member} has the role `{}`: only {}; use an identity with such a role",
        member.role,
        action.who()
    );
    Err(refusal_status(&refusal(Reason::Forbidden, message)))
}

/// Returns the Raft id of a calling peer, which must be its actor's peer in the configuration in force.
///
/// # Errors
/// Those of [`authorize`] and [`peer_in`].
pub fn current_peer(peers: &Peers, certificate: &Certificate) -> Result<u64, Status> {
    permit(&peers.chain, certificate, Action::Peer)?;
    peers.callers.note(&certificate.member().actor);
    peer_in(&peers.chain.config(), certificate.member())
}

/// Like [`current_peer`], but also accepts a peer that an executed configuration change adds, even if the
/// change is not final yet. The new peer may be the one that delivers the change's quorum certificate.
///
/// # Errors
/// The same as [`current_peer`].
pub fn announcing_peer(peers: &Peers, certificate: &Certificate) -> Result<u64, Status> {
    let chain = &peers.chain;
    permit(chain, certificate, Action::Peer)?;
    peers.callers.note(&certificate.member().actor);
    let peer_of = |config: &InForce| peer_in(config, certificate.member());
    peer_of(&chain.config()).or_else(|_| peer_of(&chain.agreement.executed_config()))
}

/// Returns the Raft id of `member` in `config`.
///
/// # Errors
/// `member` is not its actor's peer in `config`.
fn peer_in(config: &InForce, member: &Member) -> Result<u64, Status> {
    let (_, peer) = config.peer_of(member).ok_or_else(|| {
        let message = format!("{member} is not the peer that actor `{}` runs", member.actor);
        refusal_status(&refusal(Reason::Forbidden, message))
    })?;
    Ok(peer.raft_id)
}
