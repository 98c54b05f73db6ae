//! Helpers for asking several peers, since any single one may be behind or lie.

use e2l_client::LedgerClient;
use e2l_ledger::Header;
use e2l_ledger::proof::Anchor;
use std::time::Duration;

/// How long to wait for the remaining peers once a majority has answered. They are worth waiting for, because
/// only one peer may know of a batch that is not ordered yet.
pub const STRAGGLER_TIMEOUT: Duration = Duration::from_secs(2);

/// Cycles endlessly through the peers, yielding each one's actor and a client for that peer only. Rotating
/// matters because a single peer might serve an old state.
pub fn each_in_turn(client: &LedgerClient) -> impl Iterator<Item = (String, LedgerClient)> {
    let peers = std::iter::repeat_with(|| client.peers()).flatten();
    peers.filter_map(|peer| client.only(&peer.actor).map(|one| (peer.actor, one)))
}

/// Returns the current voters among the client's peers, or all of its peers if none of them votes.
pub fn voting_actors(client: &LedgerClient, anchor: &Anchor) -> Vec<String> {
    let config = anchor.newest();
    let votes = |actor: &str| config.voters().any(|(voter, _)| voter.name == actor);
    let all: Vec<String> = client.peers().map(|peer| peer.actor).collect();
    let knows_voters = all.iter().any(|actor| votes(actor));
    all.into_iter()
        .filter(|actor| !knows_voters || votes(actor))
        .collect()
}

/// Returns the epoch of the state that a verified header proves, or 0 if a resume has since dropped the
/// header's configuration.
pub fn epoch_of(anchor: &Anchor, header: &Header) -> u64 {
    // A block that begins a new epoch counts as part of the new epoch, because there may be no later block
    // until a collector sends again.
    let next = anchor.config_at(header.height.saturating_add(1));
    match next.root() == header.next_config_root {
        true => next.epoch,
        false => anchor.config_of(header).map_or(0, |config| config.epoch),
    }
}
