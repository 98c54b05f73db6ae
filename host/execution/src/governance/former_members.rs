//! Remembers the actors and peers that have left, so that nobody else takes their names or signing keys.

use crate::error::ExecutionError;
use crate::state::overlay::Overlay;
use e2l_ledger::governance::{GovernanceProposal, authorities_digest};
use e2l_ledger::{Member, NetworkConfig, PeerConfig, StateKey};

/// Returns the state records that mark the actors, peers and signing keys that `before` has and `next` lacks.
pub(crate) fn records(before: &NetworkConfig, next: &NetworkConfig) -> Vec<(StateKey, Vec<u8>)> {
    let mut records = Vec::new();
    for actor in before
        .actors
        .iter()
        .filter(|actor| next.actor(&actor.name).is_none())
    {
        let authorities = authorities_digest(&actor.authorities).as_bytes().to_vec();
        records.push((StateKey::former_actor(&actor.name), authorities));
    }
    for (member, peer) in peers_only_in(before, next) {
        let raft_id = peer.raft_id.to_be_bytes().to_vec();
        records.push((StateKey::former_peer(&member), raft_id.clone()));
        records.push((StateKey::former_signing_key(&peer.signing_key), raft_id));
    }
    records
}

/// Checks whether a governance proposal, which turns `before` into `next`, reuses a name or a signing key
/// that it must not. If so, returns the reason.
///
/// - A former actor's name may return only with the same authorities. Otherwise somebody else could continue
///   that actor's histories.
/// - A peer's name never returns, because the former peer's certificate would be valid for the new peer too.
/// - A signing key never returns. A new peer does not know what the key has signed, so it could sign a second
///   chain.
pub(crate) fn name_conflict(
    overlay: &Overlay,
    proposal: &GovernanceProposal,
    before: &NetworkConfig,
    next: &NetworkConfig,
) -> Result<Option<String>, ExecutionError> {
    for newcomer in proposal.newcomers() {
        let former = overlay.get(&StateKey::former_actor(&newcomer.name))?;
        if former.is_some_and(|former| former != authorities_digest(&newcomer.authorities).as_bytes()) {
            return Ok(Some(format!(
                "`{}` was an actor with other certificate authorities, and what is on the ledger under that name is its own: \
                 choose another name",
                newcomer.name
            )));
        }
    }
    // Check the current names too: a proposal that replaces a peer twice can end with the name that the peer
    // has now.
    for (member, _) in peers_only_in(next, before) {
        if before.peer_of(&member).is_some() || overlay.has(&StateKey::former_peer(&member))? {
            return Ok(Some(format!(
                "an earlier peer was named {member}: choose another name"
            )));
        }
    }
    for (member, PeerConfig { signing_key, .. }) in peers_only_in(next, before) {
        let mut peers = before.actors.iter().filter_map(|actor| actor.peer.as_ref());
        if peers.any(|peer| peer.signing_key == *signing_key)
            || overlay.has(&StateKey::former_signing_key(signing_key))?
        {
            return Ok(Some(format!(
                "an earlier peer had the signing key of {member}: create a new key"
            )));
        }
    }
    Ok(None)
}

/// The peers of `config` whose Raft ids `other` lacks.
fn peers_only_in<'a>(
    config: &'a NetworkConfig,
    other: &NetworkConfig,
) -> impl Iterator<Item = (Member, &'a PeerConfig)> {
    config.actors.iter().filter_map(|actor| {
        let peer = actor.peer.as_ref()?;
        let is_missing = other.actor_of_raft_id(peer.raft_id).is_none();
        is_missing.then(|| (Member::peer(&actor.name, &peer.name), peer))
    })
}
