//! Where the collector stands on the ledger.

use super::error::SubmitError;
use super::pause_after_refusals;
use super::peers::is_final;
use super::standing::{Refusal, Standings};
use crate::spool::Prepared;
use e2l_client::{LedgerClient, Verifier, VerifyError};
use e2l_ledger::proof::Anchor;
use e2l_ledger::{Header, Member, SenderHead};
use e2l_reader::SenderPlace;
use e2l_transport::Backoff;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

/// How long the other peers have to answer once most have: a batch may wait at one of them alone.
pub const THE_REST: Duration = Duration::from_secs(2);
/// How long a batch may wait at a peer beyond what the actors have agreed, before it is taken for one that never comes on the ledger.
const ON_ITS_WAY: Duration = Duration::from_secs(60);
/// Most incarnations that a waiting batch may be ahead of the ledger. The ledger accepts twice as many. Somebody with a former key of this
/// collector could otherwise name an incarnation that no batch can follow.
const FARTHEST: u64 = 512;
/// Pause before it is looked whether it has come there.
pub(super) const LOOK: Duration = Duration::from_secs(1);

/// When what waits at peers now is waited for no more.
pub(super) fn on_its_way_until(anchor: &Anchor) -> Instant {
    let agreed = Duration::from_millis(anchor.newest().limits.block_timeout_ms);
    Instant::now() + agreed + ON_ITS_WAY
}

/// The epoch of the state that a verified header proves. It is 0 if a resume has dropped the header's configuration since.
pub fn epoch_of(anchor: &Anchor, header: &Header) -> u64 {
    // A block that begins an epoch belongs to it. Until a collector sends again, there may be no later block.
    let next = anchor.config_at(header.height.saturating_add(1));
    match next.root() == header.next_config_root {
        true => next.epoch,
        false => anchor.config_of(header).map_or(0, |config| config.epoch),
    }
}

/// Like [`newest_place`], for a collector that does not remember what it has signed. It first waits for its batches that peers still hold.
///
/// # Errors
/// Waiting [is hopeless](Standings::is_hopeless).
pub async fn settled_place(
    client: &LedgerClient,
    anchor: &Arc<Anchor>,
    sender: &Member,
) -> Result<(SenderPlace, u64), SubmitError> {
    let mut until = None;
    loop {
        let (place, epoch) = match newest_place(client, anchor, sender).await {
            Err(SubmitError::RefusedByMost { refusals }) => {
                pause_after_refusals(&refusals).await;
                client.find_peers().await;
                continue;
            }
            place => place?,
        };
        let until = *until.get_or_insert_with(|| on_its_way_until(anchor));
        if place.waiting.is_none() || Instant::now() >= until {
            return Ok((place, epoch));
        }
        tracing::warn!("a batch of this collector waits at the peers: its place on the ledger is waited for");
        sleep(LOOK).await;
    }
}

/// The newest of what peers say, and its epoch. Each place comes with the epoch and height of its proof. The newest block decides,
/// because old keys can forge a head at an old height.
fn newest(places: Vec<((u64, u64), SenderPlace)>) -> (SenderPlace, u64) {
    let order = |head: &SenderHead| (head.incarnation, head.sequence);
    let (heads, waiting): (Vec<_>, Vec<_>) = places
        .into_iter()
        .map(|(block, place)| ((block, place.head), place.waiting))
        .unzip();
    let ((epoch, _), head) = heads
        .into_iter()
        .max_by_key(|(block, head)| (*block, order(head)))
        .unwrap_or_default();
    let is_near = |waiting: &SenderHead| waiting.incarnation <= head.incarnation.saturating_add(FARTHEST);
    let waiting = waiting.into_iter().flatten().filter(is_near).max_by_key(order);
    // At a peer that is behind there may wait what is on the ledger already.
    let waiting = waiting.filter(|waiting| order(waiting) > order(&head));
    (SenderPlace { head, waiting }, epoch)
}

/// Asks the peers until a majority of those that vote has answered with proof: one alone may be behind. Waits for as long as it
/// takes. Returns the place, and the epoch in which it is proven.
///
/// # Errors
/// Most peers refuse this collector, and no other can be reached.
pub async fn newest_place(
    client: &LedgerClient,
    anchor: &Arc<Anchor>,
    sender: &Member,
) -> Result<(SenderPlace, u64), SubmitError> {
    let mut pauses = Backoff::new(Duration::from_millis(100), Duration::from_secs(5));
    loop {
        let (known, peers) = (anchor.newest().root(), voters(client, anchor));
        let mut standings = Standings::new(peers.iter().map(|(actor, _)| actor.clone()));
        let (mut places, mut failures) = (Vec::new(), Vec::new());
        let mut answers = FuturesUnordered::new();
        for (index, (_, peer)) in peers.iter().enumerate() {
            answers.push(async move { (index, peer.sender_place_at(sender).await) });
        }
        let mut rest = None;
        loop {
            if places.len() * 2 > peers.len() {
                rest.get_or_insert_with(|| Instant::now() + THE_REST);
            }
            let answer = match rest {
                // Not for the slowest of them.
                Some(rest) => timeout(rest - Instant::now(), answers.next()).await,
                None => Ok(answers.next().await),
            };
            let Ok(Some((index, answer))) = answer else { break };
            match answer {
                Ok((place, block)) => {
                    let block = block.map(|block| (epoch_of(anchor, &block.header), block.header.height));
                    places.push((block.unwrap_or_default(), place));
                }
                Err(error) => {
                    failures.push(format!("{}: {error}", peers[index].0));
                    match error {
                        VerifyError::Client(error) if is_final(&error) => {
                            standings.refuses(index, Refusal::of(&error));
                        }
                        _ => standings.is_away(index),
                    }
                }
            }
        }
        // The answers' proofs may have shown that other actors vote now, or that a key of an earlier answer is revoked.
        if anchor.newest().root() != known
            || !voting_actors(client, anchor)
                .iter()
                .eq(peers.iter().map(|(actor, _)| actor))
        {
            continue;
        }
        if places.len() * 2 > peers.len() {
            return Ok(newest(places));
        }
        let why = failures.join("; ");
        if standings.is_hopeless() {
            return Err(SubmitError::Refused { refusals: why });
        }
        if standings.most_refuse().is_some() {
            return Err(SubmitError::RefusedByMost { refusals: why });
        }
        let pause = pauses.fail();
        tracing::warn!(
            %why, retry_ms = pause.as_millis(),
            "waiting for most peers to say where this collector stands: nothing is signed before"
        );
        sleep(pause).await;
        // Peers may have moved, or have been replaced.
        client.find_peers().await;
    }
}

/// The actors whose peers vote now, of those that the client knows. If it knows none of them, all that it knows.
pub fn voting_actors(client: &LedgerClient, anchor: &Anchor) -> Vec<String> {
    let config = anchor.newest();
    let votes = |actor: &str| config.voters().any(|(voter, _)| voter.name == actor);
    let all: Vec<String> = client.peers().map(|peer| peer.actor).collect();
    let knows_voters = all.iter().any(|actor| votes(actor));
    all.into_iter()
        .filter(|actor| !knows_voters || votes(actor))
        .collect()
}

/// A verifier for each voting peer, by its actor.
fn voters(client: &LedgerClient, anchor: &Arc<Anchor>) -> Vec<(String, Verifier)> {
    let peers = voting_actors(client, anchor).into_iter().filter_map(|actor| {
        let peer = client.only(&actor)?;
        Some((actor, Verifier::new(peer, Arc::clone(anchor))))
    });
    peers.collect()
}

/// What a proven head says about the batches that are being sent.
#[derive(Debug, PartialEq, Eq)]
pub enum Fit {
    /// It is one of them, or lies before them.
    Fits,
    /// It lies above them. Only the spool knows whether it has signed that batch.
    Above,
    /// The first of them opens an incarnation after another batch than this one.
    OtherOpening,
    /// The ledger has another batch under one of their numbers.
    Conflict,
}

/// Compares a head with the batches that are being sent.
pub fn fit(head: &SenderHead, unfinal: &[&Prepared]) -> Fit {
    let (Some(first), Some(last)) = (unfinal.first(), unfinal.last()) else {
        return Fit::Fits;
    };
    let place = (head.incarnation, head.sequence);
    let is_other =
        |batch: &&Prepared| (batch.incarnation, batch.sequence) == place && batch.digest != head.digest;
    if place > (last.incarnation, last.sequence) {
        Fit::Above
    } else if head.incarnation < first.incarnation && first.sequence == 1 && first.previous != head.digest {
        Fit::OtherOpening
    } else if unfinal.iter().any(is_other) {
        Fit::Conflict
    } else {
        Fit::Fits
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// All places are proven at one height.
    fn newest(places: Vec<SenderPlace>) -> SenderPlace {
        super::newest(places.into_iter().map(|place| ((0, 1), place)).collect()).0
    }

    fn head(incarnation: u64, sequence: u64) -> SenderHead {
        SenderHead {
            incarnation,
            sequence,
            ..SenderHead::default()
        }
    }

    #[test]
    fn what_waits_at_one_peer_counts_unless_it_is_on_the_ledger() {
        let place = |head, waiting| SenderPlace { head, waiting };
        let found = newest(vec![
            place(head(1, 1), None),
            place(head(1, 1), Some(head(1, 2))),
            place(SenderHead::default(), Some(head(1, 1))),
        ]);
        assert_eq!(found, place(head(1, 1), Some(head(1, 2))));
        let found = newest(vec![place(head(2, 1), None), place(head(1, 1), Some(head(1, 9)))]);
        assert_eq!(found, place(head(2, 1), None));
        assert_eq!(newest(Vec::new()), SenderPlace::default());
    }

    #[test]
    fn a_lower_block_of_a_higher_epoch_is_the_newer_one() {
        let place = |sequence| SenderPlace {
            head: head(1, sequence),
            waiting: None,
        };
        let places = vec![((0, 90), place(9)), ((1, 41), place(4)), ((1, 40), place(3))];
        assert_eq!(super::newest(places), (place(4), 1));
    }

    #[test]
    fn a_waiting_batch_that_no_incarnation_could_follow_is_ignored() {
        let place = |waiting| SenderPlace {
            head: head(1, 1),
            waiting: Some(waiting),
        };
        let found = newest(vec![place(head(u64::MAX, 1)), place(head(1, 2))]);
        assert_eq!(found, place(head(1, 2)));
    }
}
