//! Fetches the collector's *head*, its last batch on the ledger, and has the pipeline compare the spool with
//! it.
//!
//! That happens before anything is signed. A spool that was restored from a snapshot would otherwise sign
//! different batches under numbers that are already used.

use super::error::SubmitError;
use super::peers::is_final;
use super::refusals::{PeerStates, Refusal};
use super::{Ended, Progress, Submitter, pause_after_refusals};
use crate::base::peers::{STRAGGLER_TIMEOUT, epoch_of, voting_actors};
use crate::spool::{LedgerView, Prepared};
use e2l_client::{LedgerClient, Verifier, VerifyError};
use e2l_ledger::proof::Anchor;
use e2l_ledger::{Member, SenderHead};
use e2l_reader::SenderPlace;
use e2l_transport::Backoff;
use futures::StreamExt;
use futures::stream::FuturesUnordered;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{mpsc, oneshot};
use tokio::time::{Instant, sleep, timeout};

/// How long a batch may wait at a peer beyond the block timeout, before the collector assumes that it will
/// never be ordered.
const ORDERING_GRACE: Duration = Duration::from_secs(60);
/// A batch that waits at a peer is ignored if it is more than this many incarnations ahead of the ledger. The
/// ledger accepts a jump of twice as many. Without the limit, somebody with a former key of this collector
/// could push it to an incarnation that the ledger never accepts.
const MAX_INCARNATIONS_AHEAD: u64 = 512;
/// Pause before the peers are asked again whether a waiting batch has been ordered.
pub const HEAD_POLL: Duration = Duration::from_secs(1);
/// How often an idle submitter checks the known configuration for a new epoch. It asks no peer for that.
const EPOCH_POLL: Duration = Duration::from_secs(3);

/// Whom the submitter must ask for the collector's head before it sends anything.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ask {
    /// No peer: the spool is known to agree with the ledger.
    Nobody,
    /// A majority of the peers. That is needed after a start or a resume, and if a batch that the collector
    /// has given up may have been ordered.
    Majority,
    /// The peer that is used next. A connection has broken, possibly because this machine and its spool were
    /// restored from a snapshot.
    NextPeer,
}

/// The pipeline's reply after it has compared the spool with the ledger.
#[derive(Debug)]
pub enum Reply {
    /// The spool agrees with the ledger.
    Continue,
    /// All batches up to this incarnation are given up.
    GivenUp(u64),
    /// Compare again later: the spool is not ready, or an unknown batch waits at a peer.
    Wait,
    /// The spool has entered the new epoch, and passes on all its unfinal batches again.
    NewEpoch {
        /// The new channel of batches. The former channel holds outdated ones.
        batches: mpsc::UnboundedReceiver<Prepared>,
        /// How many of the collector's events the ledger has refused before the first of those batches.
        failed: u64,
    },
}

/// Returns the time by which a batch that now waits at a peer should have reached the ledger.
pub fn ordering_deadline(anchor: &Anchor) -> Instant {
    let agreed = Duration::from_millis(anchor.newest().limits.block_timeout_ms);
    Instant::now() + agreed + ORDERING_GRACE
}

/// Like [`majority_head`], but does not fail if most peers refuse this collector. It keeps asking.
///
/// # Errors
/// All peers refuse permanently.
pub async fn await_head(
    client: &LedgerClient,
    anchor: &Arc<Anchor>,
    sender: &Member,
) -> Result<LedgerView, SubmitError> {
    loop {
        match majority_head(client, anchor, sender).await {
            Err(SubmitError::RefusedByMost { refusals }) => pause_after_refusals(&refusals).await,
            answer => return answer,
        }
        client.find_peers().await;
    }
}

/// Picks the newest of the peers' answers, and returns it with its epoch. Each answer comes with the epoch
/// and height of the block that proves it. The newest block wins, not the highest batch number, because
/// former signing keys could forge a proof at an old height.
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
    let is_near =
        |waiting: &SenderHead| waiting.incarnation <= head.incarnation.saturating_add(MAX_INCARNATIONS_AHEAD);
    let waiting = waiting.into_iter().flatten().filter(is_near).max_by_key(order);
    // A lagging peer may still hold a batch that is already on the ledger.
    let waiting = waiting.filter(|waiting| order(waiting) > order(&head));
    (SenderPlace { head, waiting }, epoch)
}

/// Returns the collector's last batch on the ledger, and the epoch of its proof. Waits without a timeout
/// until a majority of the voters has answered with a proof, because a single peer may be behind.
///
/// # Errors
/// Most peers refuse this collector, and no other can be reached.
pub async fn majority_head(
    client: &LedgerClient,
    anchor: &Arc<Anchor>,
    sender: &Member,
) -> Result<LedgerView, SubmitError> {
    let mut pauses = Backoff::new(Duration::from_millis(100), Duration::from_secs(5));
    loop {
        let (known, peers) = (anchor.newest().root(), voters(client, anchor));
        let mut states = PeerStates::new(peers.iter().map(|(actor, _)| actor.clone()));
        let (mut places, mut failures) = (Vec::new(), Vec::new());
        let mut answers = FuturesUnordered::new();
        for (index, (_, peer)) in peers.iter().enumerate() {
            answers.push(async move { (index, peer.sender_place_at(sender).await) });
        }
        let mut rest = None;
        loop {
            if places.len() * 2 > peers.len() {
                rest.get_or_insert_with(|| Instant::now() + STRAGGLER_TIMEOUT);
            }
            let answer = match rest {
                // Do not wait long for the slowest peer.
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
                            states.refuses(index, Refusal::of(&error));
                        }
                        _ => states.is_away(index),
                    }
                }
            }
        }
        // The proofs may have revealed a newer configuration, with other voters or without a key that signed
        // an earlier answer. If so, ask again.
        if anchor.newest().root() != known
            || !voting_actors(client, anchor)
                .iter()
                .eq(peers.iter().map(|(actor, _)| actor))
        {
            continue;
        }
        if places.len() * 2 > peers.len() {
            let (SenderPlace { head, waiting }, epoch) = newest(places);
            return Ok(LedgerView {
                head,
                waiting,
                epoch,
                is_majority: true,
                is_overdue: false,
            });
        }
        let why = failures.join("; ");
        if states.is_hopeless() {
            return Err(SubmitError::Refused { refusals: why });
        }
        if states.most_refuse().is_some() {
            return Err(SubmitError::RefusedByMost { refusals: why });
        }
        let pause = pauses.fail();
        tracing::warn!(
            %why, retry_ms = pause.as_millis(),
            "waiting for most peers to prove this collector's last batch: nothing is signed until then"
        );
        sleep(pause).await;
        // Peers may have moved, or have been replaced.
        client.find_peers().await;
    }
}

/// A verifier for each voting peer, by its actor.
fn voters(client: &LedgerClient, anchor: &Arc<Anchor>) -> Vec<(String, Verifier)> {
    let peers = voting_actors(client, anchor).into_iter().filter_map(|actor| {
        let peer = client.only(&actor)?;
        Some((actor, Verifier::new(peer, Arc::clone(anchor))))
    });
    peers.collect()
}

/// Waits until the newest known configuration is of another epoch.
pub(super) async fn end_of_epoch(anchor: &Anchor, epoch: u64) {
    while anchor.newest().epoch == epoch {
        sleep(EPOCH_POLL).await;
    }
}

impl Submitter {
    /// Returns whether the ledger is in another epoch than the spool. If so, proofs are ignored until the
    /// spool has been compared with the ledger again.
    pub(super) fn has_epoch_ended(&self) -> bool {
        self.anchor.newest().epoch != self.epoch
    }

    /// Compares the spool with the collector's last batch as a majority of the peers proves it. Does nothing
    /// unless that is due: before anything is signed, and after a resume.
    pub(super) async fn check_with_majority(&mut self) -> Result<(), SubmitError> {
        if self.has_epoch_ended() {
            self.asks = Ask::Majority;
        }
        while self.asks == Ask::Majority {
            let compared = match self.fetch_majority_head().await {
                Ok(Some(ledger)) => self.compare(ledger).await,
                Ok(None) => return Ok(()),
                Err(error) => Err(error),
            };
            match compared {
                Ok(_) => self.asks = Ask::Nobody,
                Err(error) => self.wait_out(error).await?,
            }
        }
        Ok(())
    }

    /// Fetches the collector's last batch from a majority of the peers, in the newest epoch. Returns `None`
    /// when the collector stops.
    pub(super) async fn fetch_majority_head(&mut self) -> Result<Option<LedgerView>, SubmitError> {
        loop {
            let ledger = tokio::select! {
                asked = majority_head(&self.client, &self.anchor, self.proving.sender()) => asked?,
                () = self.progress.closed() => return Ok(None),
            };
            // A liar and a lagging peer can form a majority, so the answer can be older than what is already
            // known. Ask again in that case.
            if ledger.epoch == self.anchor.newest().epoch && self.note_head(&ledger.head, ledger.epoch) {
                return Ok(Some(ledger));
            }
            sleep(HEAD_POLL).await;
        }
    }

    /// Remembers a batch that is proven to be the collector's last. Returns false if a later one was proven
    /// before.
    pub(super) fn note_head(&mut self, head: &SenderHead, epoch: u64) -> bool {
        let place = (epoch, head.incarnation, head.sequence);
        self.highest_head = self.highest_head.max(place);
        self.highest_head == place
    }

    /// Before a new stream, compares the spool with the collector's last batch at this peer, if that is due.
    /// Returns `Some` if the stream must not begin.
    pub(super) async fn check_with_peer(&mut self, peer: usize) -> Option<Ended> {
        if self.asks == Ask::Nobody {
            return None;
        }
        let verifier = self.proving.verifier(self.peers.client(peer));
        match verifier.sender_place(self.proving.sender()).await {
            Ok(place) => self.compare_with_one(place.head, place.waiting).await,
            Err(VerifyError::Client(error)) if is_final(&error) => Some(Ended::Refused(Refusal::of(&error))),
            Err(error) => Some(Ended::NextPeer(error.to_string(), None)),
        }
    }

    /// Compares the spool with `head`, the collector's last batch as one peer has proven it. Returns `Some`
    /// if the stream must end. Otherwise the pipeline has passed all batches up to `head` to the submitter.
    pub(super) async fn compare_with_one(
        &mut self,
        head: SenderHead,
        waiting: Option<SenderHead>,
    ) -> Option<Ended> {
        if self.has_epoch_ended() {
            return Some(Ended::NewEpoch);
        }
        let ledger = LedgerView {
            head,
            waiting,
            epoch: self.epoch,
            is_majority: false,
            is_overdue: false,
        };
        match self.compare(ledger).await {
            Ok(is_given_up) => {
                self.asks = Ask::Nobody;
                is_given_up.then_some(Ended::Renewed)
            }
            Err(error) => Some(Ended::NextPeer(error.to_string(), None)),
        }
    }

    /// Has the pipeline compare its spool with the ledger, repeatedly while the reply is to wait. Returns
    /// whether the pending batches were dropped.
    async fn compare(&mut self, mut ledger: LedgerView) -> Result<bool, SubmitError> {
        let (deadline, former_epoch) = (ordering_deadline(&self.anchor), self.epoch);
        loop {
            ledger.is_overdue = Instant::now() >= deadline;
            let (answer, reply) = oneshot::channel();
            let _ = self.progress.send(Progress::Compare(ledger.clone(), answer));
            // There is no reply when the collector stops.
            match reply.await.unwrap_or(Reply::Continue) {
                Reply::Continue => return Ok(self.epoch != former_epoch),
                Reply::GivenUp(incarnation) => {
                    self.forget(incarnation, &ledger.head);
                    return Ok(true);
                }
                Reply::Wait => sleep(HEAD_POLL).await,
                Reply::NewEpoch { batches, failed } => {
                    (self.epoch, self.batches) = (ledger.epoch, batches);
                    self.unfinal.clear();
                    self.proving.reset(failed);
                    self.peers.begin_anew();
                    continue;
                }
            }
            match self.fetch_majority_head().await? {
                Some(newest) => ledger = newest,
                None => return Ok(false),
            }
        }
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
