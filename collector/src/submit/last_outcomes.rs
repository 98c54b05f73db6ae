//! Finds out which events the ledger has refused, before their incarnation is given up.
//!
//! If that fails, the new incarnation sends all unproven events again. Executed events are then recorded twice, and refused ones lose their place.

use super::outcome::failures;
use super::proving::Called;
use super::{Progress, Submitter};
use crate::spool::Prepared;
use e2l_client::{LedgerClient, Outcome};
use e2l_ledger::SenderHead;
use e2l_ledger::proof::Anchor;
use std::collections::VecDeque;
use std::time::Duration;
use tokio::time::timeout;

/// How long one peer may take for all batches together.
const TIMEOUT: Duration = Duration::from_secs(60);

impl Submitter {
    /// Reports the batches up to `head` as proven, with their refused events. It asks each peer at most once, and none if nothing was refused.
    pub(super) async fn report_last_outcomes(&mut self, head: &SenderHead) {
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
            let asked = timeout(TIMEOUT, outcomes(self.peers.client(peer), &batches, &self.anchor));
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
}

/// Sends final batches again, to get their results. `None` if the peer fails, or does not prove a refusal.
async fn outcomes(peer: &LedgerClient, batches: &[Prepared], anchor: &Anchor) -> Option<VecDeque<Called>> {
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
        answers.push_back(Called {
            failures: failures(batch, &done, anchor).ok()?,
            batch: batch.clone(),
        });
    }
    Some(answers)
}
