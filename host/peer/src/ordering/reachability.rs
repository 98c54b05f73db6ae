//! Checks that the other voters can reach this peer.
//!
//! A peer that can call out but cannot be called could win elections. As the leader, it would then receive
//! none of the batches and votes that are sent to it. Typical causes are a firewall, or a port that differs
//! from the configured address.

use super::Ordering;
use crate::base::Cause;
use crate::chain::Chain;
use crate::sync::Peers;
use std::sync::Arc;
use std::time::Duration;

/// Time without a call after which a peer counts as unable to reach this one. Peers call each other every
/// second.
const SILENCE: Duration = Duration::from_secs(5);
/// Time without a call after which the alarm is raised.
const ALARM_DELAY: Duration = Duration::from_secs(10);

/// Returns whether this peer and `calling` others are a majority of `voters`.
fn is_majority(calling: usize, voters: usize) -> bool {
    2 * (calling + 1) > voters
}

/// Keeps this peer from leading while too few of the others reach it. Runs until the process ends.
pub async fn watch_reachability(ordering: Arc<Ordering>) {
    let chain = &ordering.peers.chain;
    loop {
        ordering.peers.process.tick().await;
        let config = chain.config();
        if !chain.me.votes_under(&config) {
            continue;
        }
        let me = &chain.me.member().actor;
        let others: Vec<&str> = config
            .voters()
            .map(|(actor, _)| actor.name.as_str())
            .filter(|actor| actor != me)
            .collect();
        let calling = others
            .iter()
            .filter(|actor| !ordering.peers.callers.silent_for(actor, SILENCE));
        let is_reached = is_majority(calling.count(), others.len() + 1);
        if let Some((_, raft)) = ordering.running() {
            raft.reached(is_reached).await;
        }
        // Count only peers that answer this peer's calls. A peer that neither calls nor answers is down, and
        // there is a separate alarm for that.
        let mut one_way = others;
        one_way.retain(|actor| does_not_call(&ordering.peers, actor));
        if one_way.is_empty() {
            ordering.peers.process.alarms.clear(&Cause::NotReached);
        } else {
            ordering
                .peers
                .process
                .alarms
                .raise(Cause::NotReached, unreached(chain, &one_way));
        }
    }
}

/// Returns whether `actor`'s peer answers this peer's calls, but has not called it for [`ALARM_DELAY`].
pub fn does_not_call(peers: &Peers, actor: &str) -> bool {
    peers.callers.silent_for(actor, ALARM_DELAY) && peers.contacts.is_linked(actor)
}

fn unreached(chain: &Chain, by: &[&str]) -> String {
    let config = chain.config();
    let address = config
        .peer_of(chain.me.member())
        .map_or("", |(_, peer)| peer.address.as_str());
    format!(
        "this peer is not reached at {address}, where the configuration says that it is: it hears nothing from the peers of {}, \
         which answer it. Compare `listen` in peer.toml, port forwarding and firewall with that address",
        by.join(", ")
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_majority_counts_this_peer() {
        assert!(is_majority(0, 1));
        assert!(!is_majority(0, 2) && is_majority(1, 2));
        assert!(!is_majority(0, 3) && is_majority(1, 3));
        assert!(!is_majority(1, 4) && is_majority(2, 4));
    }
}
