//! Gives up batches that name code which the actors no longer approve. The peers will never accept those.

use super::{Progress, Refusal, Submitter, Unfinal};
use crate::clock::now_nano;
use crate::spool::Prepared;
use crate::submit::peers::is_final;
use e2l_client::VerifyError;
use e2l_ledger::proof::FinalHeader;
use e2l_ledger::{InForce, SenderHead};
use e2l_reader::{SenderPlace, learn_changes};

impl Submitter {
    /// Handles a peer's refusal of a batch's component or executable. Either the peer's configuration is
    /// outdated, or this collector's is, or the batch must be given up.
    pub(super) async fn resolve_code(&mut self, peer: usize, why: &str) {
        let client = self.peers.client(peer).clone();
        tracing::warn!(peer = self.peers.actor(peer), %why, "asking what the actors have approved");
        // Errors are ignored: a background task keeps asking the other peers.
        let _ = learn_changes(&client, &self.anchor).await;
        let verifier = self.proving.verifier(&client);
        match verifier.sender_head_at(self.proving.sender()).await {
            Ok((_, Some(block))) if self.is_given_up(&block) => {
                // This peer may have proven an old head. The events above it would then be recorded twice.
                let Ok(Some((SenderPlace { head, .. }, _))) = self.ask_for_newest().await else {
                    return self.peers.is_behind(peer);
                };
                if self.compare_head(&head).await.is_some() {
                    return;
                }
                self.take_back();
                self.take_batches_past(&head);
                if self.may_still_come(&head, &block) {
                    return self.peers.is_behind(peer);
                }
                self.report_last_outcomes(&head).await;
                tracing::warn!(
                    incarnation = head.incarnation,
                    last_batch = head.sequence,
                    "peers take no more of what was signed: it is recorded anew"
                );
                self.forget(self.last_incarnation(), &head);
                // This fails only when the collector stops.
                let _ = self.progress.send(Progress::GivenUp(head));
            }
            Ok(_) => self.peers.is_behind(peer),
            Err(VerifyError::Client(error)) if is_final(&error) => {
                self.refused_by(peer, Refusal::of(&error));
            }
            Err(error) => {
                tracing::warn!(peer = self.peers.actor(peer), %error, "it does not prove where this collector stands");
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

    /// Returns whether no block after `block` can accept some waiting batch, while the collector's current
    /// code would be accepted. Block times never decrease, so an approval that has expired stays expired.
    fn is_given_up(&self, block: &FinalHeader) -> bool {
        let config = self.anchor.newest();
        let time_nano = self.time_after(block);
        let outdated = !self
            .unfinal
            .iter()
            .all(|unfinal| is_taken(&unfinal.batch, &config, time_nano));
        // Every later block is executed under this configuration, or one that has come after it.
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

    /// Takes waiting batches up to the one after `head`. After a restart, the ledger can be more than a window ahead of those that were sent.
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

    /// Whether the batch that follows `head` can still come onto the ledger, or is there already. Its events must then not be recorded anew.
    fn may_still_come(&self, head: &SenderHead, block: &FinalHeader) -> bool {
        let mut batches = self.unfinal.iter().map(|unfinal| &unfinal.batch);
        let place = (head.incarnation, head.sequence);
        batches
            .find(|batch| (batch.incarnation, batch.sequence) > place)
            .is_some_and(|next| {
                match next.previous == head.digest {
                    true => is_taken(next, &self.anchor.newest(), self.time_after(block)),
                    // The batch before it was proven, so this head is an old one.
                    false => next.sequence > 1,
                }
            })
    }

    /// Returns the earliest time that a block after `block` can have, in nanoseconds since the Unix epoch.
    fn time_after(&self, block: &FinalHeader) -> i64 {
        // While all batches are refused there may be no newer block, so use the clock too.
        // The peers' clocks are at most `clock_drift_ms` behind this one.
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

/// Whether a block of this time and configuration may contain the batch.
fn is_taken(batch: &Prepared, config: &InForce, time_nano: i64) -> bool {
    config.takes_component(batch.component, time_nano) && config.takes_executable(&batch.executable)
}
