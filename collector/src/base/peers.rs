//! Helpers for asking several peers, since any single one may be behind or lie.

use e2l_client::LedgerClient;
use e2l_ledger::Header;
use e2l_ledger::proof::Anchor;
use std::time::Duration;

/// How long the remaining peers may take to answer once a majority has. A batch may be waiting at only one of
/// them.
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

/// The epoch of the state that a verified header proves. It is 0 if a resume has dropped the header's
/// configuration since.
pub fn epoch_of(anchor: &Anchor, header: &Header) -> u64 {
    // A block that begins an epoch belongs to it. Until a collector sends again, there may be no later block.
    let next = anchor.config_at(header.height.saturating_add(1));
    match next.root() == header.next_config_root {
        true => next.epoch,
        false => anchor.config_of(header).map_or(0, |config| config.epoch),
    }
}
