//! Finds out why a peer refuses a batch. Either the batch does not follow the *head*, the collector's last
//! batch on the ledger, or it names a component or executable that the actors no longer approve.

use super::outcome::failures;
use super::peers::is_final;
use super::proving::Claimed;
use super::{Ask, Progress, Refusal, Submitter, Unfinal};
use crate::base::clock::now_nano;
use crate::spool::{Action, LedgerView, NextBatch, Prepared, Situation, decide};
use e2l_client::{LedgerClient, Outcome, VerifyError};
use e2l_ledger::proof::{Anchor, FinalHeader};
use e2l_ledger::{InForce, SenderHead};
use e2l_reader::learn_changes;
use std::collections::VecDeque;
use std::time::Duration;
use tokio::time::timeout;

/// How long one peer may take to report the results of all batches.
const OUTCOMES_TIMEOUT: Duration = Duration::from_secs(60);

impl Submitter {
    /// Finds out why a batch does not follow the head: this peer is behind, or the ledger has other batches.
    pub(super) async fn resolve_gap(&mut self, peer: usize, why: &str) {
        tracing::warn!(peer = self.peers.actor(peer), %why, "the batch does not follow: asking for this collector's last batch");
        let verifier = self.proving.verifier(self.peers.client(peer));
        let head = match verifier.sender_head(self.proving.sender()).await {
            Ok(head) => head,
            Err(VerifyError::Client(error)) if is_final(&error) => {
                return self.refused_by(peer, Refusal::of(&error));
            }
            Err(error) => {
                tracing::warn!(peer = self.peers.actor(peer), %error, "this peer does not prove the collector's last batch");
                return self.peers.failed(peer, None);
            }
        };
        let batches: Vec<&Prepared> = self.unfinal.iter().map(|unfinal| &unfinal.batch).collect();
        match fit(&head, &batches) {
            Fit::Conflict => {
                let why = format!(
                    "the ledger holds another batch {} of incarnation {}",
                    head.sequence, head.incarnation
                );
                return self.refused_by(peer, Refusal::Conflict(why));
            }
            // Either this peer is behind, or a leader has ordered a batch after this collector gave it up. A
            // majority of the peers can tell which.
            Fit::OtherOpening => self.asks = Ask::Majority,
            Fit::Above => self.asks = Ask::NextPeer,
            // The peer is behind, or has lost an earlier batch before it was ordered. Try another peer, and
            // this one again later.
            Fit::Fits => {}
        }
        self.peers.is_behind(peer);
    }

    /// Handles a peer's refusal of a batch's component or executable. Either the peer's configuration is
    /// outdated, or this collector's is, or the batch must be given up.
    pub(super) async fn resolve_code(&mut self, peer: usize, why: &str) {
        let client = self.peers.client(peer).clone();
        tracing::warn!(peer = self.peers.actor(peer), %why, "the batch's code is refused: fetching the newest configuration");
        // Errors are ignored: a background task keeps asking the other peers.
        let _ = learn_changes(&client, &self.anchor).await;
        let verifier = self.proving.verifier(&client);
        match verifier.sender_head_at(self.proving.sender()).await {
            Ok((_, Some(block))) if self.has_outdated_code(&block) => {
                // Ask a majority, because this peer may have proven an outdated last batch. Events after that
                // batch would then be copied although they are on the ledger, and be recorded twice.
                let Ok(Some(LedgerView { head, .. })) = self.fetch_majority_head().await else {
                    return self.peers.is_behind(peer);
                };
                if self.compare_with_one(head.clone(), None).await.is_some() {
                    return;
                }
                self.take_back();
                self.take_batches_past(&head);
                let Action::Renew(cause) = decide(Situation::OutdatedCode(self.next_batch(&head, &block)))
                else {
                    return self.peers.is_behind(peer);
                };
                self.report_last_outcomes(&head).await;
                tracing::warn!(
                    incarnation = head.incarnation,
                    last_batch = head.sequence,
                    "the peers no longer accept the signed batches: their events are recorded anew"
                );
                self.forget(self.last_incarnation(), &head);
                // This fails only when the collector stops.
                let _ = self.progress.send(Progress::GivenUp(head, cause));
            }
            Ok(_) => self.peers.is_behind(peer),
            Err(VerifyError::Client(error)) if is_final(&error) => {
                self.refused_by(peer, Refusal::of(&error));
            }
            Err(error) => {
                tracing::warn!(peer = self.peers.actor(peer), %error, "this peer does not prove the collector's last batch");
                self.peers.failed(peer, None);
            }
        }
    }

    /// Drops all batches up to `incarnation`. The next incarnation follows `head`.
    pub(super) fn forget(&mut self, incarnation: u64, head: &SenderHead) {
        self.given_up = self.given_up.max(incarnation);
        self.unfinal.clear();
        self.proving.reset(head.failed);
    }

    /// Returns whether a waiting batch names code that no block after `block` can accept, while the
    /// collector's current code would be accepted. Block times never decrease, so an approval that has
    /// expired stays expired.
    fn has_outdated_code(&self, block: &FinalHeader) -> bool {
        let config = self.anchor.newest();
        let time_nano = self.time_after(block);
        let outdated = !self
            .unfinal
            .iter()
            .all(|unfinal| is_taken(&unfinal.batch, &config, time_nano));
        // Judge by the newest configuration only if it already applies to the block after `block`.
        let knows_newest = block.header.height.saturating_add(1) >= self.anchor.newest_from();
        if outdated && knows_newest && !self.code.is_taken(&config, time_nano) {
            tracing::error!(
                alarm = true, executable = %self.code.executable(),
                "the actors have not approved what this collector runs now: nothing is submitted until they have, or it has what \
                 they approved"
            );
            return false;
        }
        outdated && knows_newest
    }

    /// Receives batches from the pipeline until `unfinal` reaches past `head`. After a restart, the ledger
    /// may already have more batches than the submitter has sent.
    fn take_batches_past(&mut self, head: &SenderHead) {
        let is_reached = |last: &Unfinal| {
            (last.batch.incarnation, last.batch.sequence) <= (head.incarnation, head.sequence)
        };
        while self.unfinal.back().is_some_and(is_reached)
            && let Ok(batch) = self.batches.try_recv()
        {
            self.unfinal.push_back(Unfinal::new(batch));
        }
    }

    /// Describes the first pending batch after `head`. Its code's approval is judged for the block after
    /// `block`.
    fn next_batch(&self, head: &SenderHead, block: &FinalHeader) -> NextBatch {
        let mut batches = self.unfinal.iter().map(|unfinal| &unfinal.batch);
        match batches.find(|batch| (batch.incarnation, batch.sequence) > (head.incarnation, head.sequence)) {
            None => NextBatch::Absent,
            Some(next) if next.previous == head.digest => NextBatch::Follows {
                is_approved: is_taken(next, &self.anchor.newest(), self.time_after(block)),
            },
            Some(next) => NextBatch::Detached {
                is_first: next.sequence == 1,
            },
        }
    }

    /// Before an incarnation is given up, finds out which events up to `head` the ledger has refused, and
    /// reports those batches as proven. Each peer is asked at most once, and none if nothing was refused.
    ///
    /// If no peer proves the results, the new incarnation sends all unproven events again. Executed events
    /// are then recorded twice, and refused ones lose their original position.
    async fn report_last_outcomes(&mut self, head: &SenderHead) {
        let last = self
            .unfinal
            .iter()
            .position(|unfinal| unfinal.batch.digest == head.digest);
        let Some(last) = last.filter(|_| self.proving.has_unknown_failures(head)) else {
            return;
        };
        let mut batches = Vec::from_iter(self.unfinal.range(..=last).map(|unfinal| unfinal.batch.clone()));
        batches
            .iter_mut()
            .for_each(|batch| Self::sign(batch, &self.shown));
        for peer in 0..self.peers.count() {
            let asked = timeout(
                OUTCOMES_TIMEOUT,
                outcomes(self.peers.client(peer), &batches, &self.anchor),
            );
            if let Ok(Some(answers)) = asked.await
                && let Some(proven) = self.proving.check(answers, head)
            {
                // This fails only when the collector stops.
                let _ = self.progress.send(Progress::Proven(proven));
                return;
            }
            tracing::warn!(
                peer = self.peers.actor(peer),
                "this peer does not prove which events the ledger has refused"
            );
        }
    }

    /// Returns the earliest time that a block after `block` can have, in nanoseconds since the Unix epoch.
    fn time_after(&self, block: &FinalHeader) -> i64 {
        // While all batches are refused, there may be no new blocks, and `block` may be old. So also use this
        // host's clock, which is at most `clock_drift_ms` ahead of the peers' clocks.
        let drift_nano = i64::try_from(
            self.anchor
                .newest()
                .limits
                .clock_drift_ms
                .saturating_mul(1_000_000),
        );
        let clock_nano = now_nano().saturating_sub(drift_nano.unwrap_or(i64::MAX));
        block.header.time_nano.max(clock_nano)
    }

    fn last_incarnation(&self) -> u64 {
        self.unfinal
            .back()
            .map_or(self.given_up, |unfinal| unfinal.batch.incarnation)
    }
}

/// Returns whether a block of this time and configuration may contain the batch.
fn is_taken(batch: &Prepared, config: &InForce, time_nano: i64) -> bool {
    config.takes_component(batch.component, time_nano) && config.takes_executable(&batch.executable)
}

/// Sends final batches again, to get their results. `None` if the peer fails, or does not prove a refusal.
async fn outcomes(peer: &LedgerClient, batches: &[Prepared], anchor: &Anchor) -> Option<VecDeque<Claimed>> {
    let mut stream = peer.submit_stream(1).await.ok()?;
    let mut answers = VecDeque::new();
    for batch in batches {
        stream
            .send_packed(batch.sequence, batch.packed.clone())
            .await
            .ok()?;
        let (_, Outcome::Final(done)) = stream.recv().await.ok()?? else {
            return None;
        };
        answers.push_back(Claimed {
            failures: failures(batch, &done, anchor).ok()?,
            batch: batch.clone(),
        });
    }
    Some(answers)
}

/// How the collector's last batch at a peer (the head) relates to the batches that are being sent. This only
/// decides which peer to ask next.
#[derive(Debug, PartialEq, Eq)]
enum Fit {
    /// The head is one of the batches, or lies before them.
    Fits,
    /// The head is later than all the batches. Only the spool knows whether this collector has signed the
    /// head.
    Above,
    /// The first batch begins an incarnation, and its predecessor is not the head.
    OtherOpening,
    /// The ledger has a different batch with the same number as one of these.
    Conflict,
}

/// Compares a head with the batches that are being sent.
fn fit(head: &SenderHead, unfinal: &[&Prepared]) -> Fit {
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
