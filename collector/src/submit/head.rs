//! Where the collector stands on the ledger.

use super::error::SubmitError;
use super::peers::is_final;
use super::standing::{Refusal, Standings};
use crate::backoff::Backoff;
use crate::spool::Prepared;
use e2l_client::{LedgerClient, Verifier, VerifyError};
use e2l_ledger::proof::Anchor;
use e2l_ledger::{Member, SenderHead};
use e2l_reader::{SenderPlace, learn_changes};
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use std::sync::Arc;
use std::time::Duration;
use tokio::time::{Instant, sleep, timeout};

/// How long the other peers have to answer once most have: a batch may wait at one of them alone.
const THE_REST: Duration = Duration::from_secs(2);
/// How long a batch may wait at a peer beyond what the actors have agreed, before it is taken for one that never comes on the ledger.
const ON_ITS_WAY: Duration = Duration::from_secs(60);
/// Pause before it is looked whether it has come there.
pub(super) const LOOK: Duration = Duration::from_secs(1);

/// When what waits at peers now is waited for no more.
pub(super) fn on_its_way_until(anchor: &Anchor) -> Instant {
    let agreed = Duration::from_millis(anchor.newest().limits.block_timeout_ms);
    Instant::now() + agreed + ON_ITS_WAY
}

/// Where a collector stands that remembers nothing of what it has signed: what waits at the peers comes on the ledger first, if it does.
///
/// # Errors
/// As for [`newest_place`].
pub async fn settled_place(
    client: &LedgerClient,
    anchor: &Arc<Anchor>,
    sender: &Member,
) -> Result<SenderPlace, SubmitError> {
    let until = on_its_way_until(anchor);
    loop {
        let place = newest_place(client, anchor, sender).await?;
        if place.waiting.is_none() || Instant::now() >= until {
            return Ok(place);
        }
        tracing::warn!("a batch of this collector waits at the peers: its place on the ledger is waited for");
        sleep(LOOK).await;
    }
}

/// The newest of what peers say.
fn newest(places: Vec<SenderPlace>) -> SenderPlace {
    let order = |head: &SenderHead| (head.incarnation, head.sequence);
    let (heads, waiting): (Vec<_>, Vec<_>) = places
        .into_iter()
        .map(|place| (place.head, place.waiting))
        .unzip();
    let head = heads.into_iter().max_by_key(order).unwrap_or_default();
    let waiting = waiting.into_iter().flatten().max_by_key(order);
    // At a peer that is behind there may wait what is on the ledger already.
    let waiting = waiting.filter(|waiting| order(waiting) > order(&head));
    SenderPlace { head, waiting }
}

/// Asks the peers until a majority of those that vote has answered with proof: one alone may be behind. Waits for as long as it
/// takes.
///
/// # Errors
/// Most peers refuse this collector, and no other can be reached.
pub async fn newest_place(
    client: &LedgerClient,
    anchor: &Arc<Anchor>,
    sender: &Member,
) -> Result<SenderPlace, SubmitError> {
    let mut pauses = Backoff::new(Duration::from_millis(100), Duration::from_secs(5));
    loop {
        let peers = voters(client, anchor);
        let mut standings = Standings::new(peers.iter().map(|(actor, _)| (*actor).to_owned()));
        let (mut places, mut failures) = (Vec::new(), Vec::new());
        let mut answers = FuturesUnordered::new();
        for (index, (_, peer)) in peers.iter().enumerate() {
            answers.push(async move { (index, peer.sender_place(sender).await) });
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
                Ok(place) => places.push(place),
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
        if places.len() * 2 > peers.len() {
            return Ok(newest(places));
        }
        let why = failures.join("; ");
        if standings.all_refuse().is_some() {
            return Err(SubmitError::Refused { refusals: why });
        }
        let pause = pauses.fail();
        tracing::warn!(
            %why, retry_ms = pause.as_millis(),
            "waiting for most peers to say where this collector stands: nothing is signed before"
        );
        sleep(pause).await;
        // A peer may have been replaced since the configuration that is known here.
        let actors: Vec<String> = client.peers().map(|peer| peer.actor.clone()).collect();
        for peer in actors.iter().filter_map(|actor| client.only(actor)) {
            let _ = learn_changes(&peer, anchor).await;
        }
    }
}

/// The peers that vote by now, by their actors. Those that have left need not be there.
fn voters<'a>(client: &'a LedgerClient, anchor: &Arc<Anchor>) -> Vec<(&'a str, Verifier)> {
    let config = anchor.newest();
    let votes = |actor: &str| config.voters().any(|(voter, _)| voter.name == actor);
    let all: Vec<&str> = client.peers().map(|peer| peer.actor.as_str()).collect();
    let knows_voters = all.iter().any(|actor| votes(actor));
    let named = all.into_iter().filter(|actor| !knows_voters || votes(actor));
    let peers = named.filter_map(|actor| {
        let peer = client.only(actor)?;
        Some((actor, Verifier::new(peer, Arc::clone(anchor))))
    });
    peers.collect()
}

/// What the ledger says that this collector never signed; `None` if the head is one of its batches or lies
/// before them.
pub fn contradiction(head: &SenderHead, unfinal: &[&Prepared]) -> Option<String> {
    let (first, last) = (unfinal.first()?, unfinal.last()?);
    let place = format!("batch {} of incarnation {}", head.sequence, head.incarnation);
    if (head.incarnation, head.sequence) > (last.incarnation, last.sequence) {
        return Some(format!(
            "the ledger's last is {place}, which this spool never signed"
        ));
    }
    if is_before_opening(head, unfinal) {
        // Only now it is known which batch a new incarnation should have named.
        return (first.previous != head.digest)
            .then(|| format!("the ledger's last is {place}, this incarnation was opened after another one"));
    }
    let ours = unfinal
        .iter()
        .find(|batch| (batch.incarnation, batch.sequence) == (head.incarnation, head.sequence));
    ours.filter(|batch| batch.digest != head.digest)
        .map(|_| format!("the ledger holds another {place}"))
}

/// Whether the first waiting batch opens an incarnation that the ledger does not have yet.
pub fn is_before_opening(head: &SenderHead, unfinal: &[&Prepared]) -> bool {
    unfinal
        .first()
        .is_some_and(|first| head.incarnation < first.incarnation && first.sequence == 1)
}

#[cfg(test)]
mod tests {
    use super::*;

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
}
