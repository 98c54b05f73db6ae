//! Handles a peer's answer to a batch: that it is final, or why the peer refuses it.

use super::outcome::{Failure, Unproven, failures};
use super::proving::Claimed;
use super::refusals::Refusal;
use super::{Ended, Progress, Submitter};
use crate::base::clock::{Ahead, now_nano};
use crate::base::stats::SharedStats;
use crate::spool::Prepared;
use e2l_ledger::ValidationCode;
use e2l_transport::wire::refusal::Reason;
use e2l_transport::{refusal_remedy, wire};
use std::time::Duration;

/// Longest pause that a peer can ask for. An honest peer asks for no more.
const LONGEST_PAUSE: Duration = Duration::from_secs(10);

/// A batch that the submitter does not know to be final.
pub(super) struct Unfinal {
    pub(super) batch: Prepared,
    /// The batch's refused events, as the peer has proven them.
    pub(super) failures: Vec<Failure>,
    /// Whether the current peer has reported the batch as final.
    pub(super) settled: bool,
    /// Whether the batch is already counted in the statistics.
    pub(super) recorded: bool,
}

impl Unfinal {
    /// Wraps a batch that has no answer yet.
    pub(super) fn new(batch: Prepared) -> Self {
        Self {
            batch,
            failures: Vec::new(),
            settled: false,
            recorded: false,
        }
    }
}

impl Submitter {
    /// Handles a peer's answer that a batch is final. Tells the pipeline once all earlier batches have that
    /// answer too. Returns `Some` if the answer cannot be trusted.
    pub(super) fn settle(&mut self, sequence: u64, done: &wire::Final) -> Option<Ended> {
        let unfinal = self
            .unfinal
            .iter_mut()
            .find(|unfinal| unfinal.batch.sequence == sequence && !unfinal.settled)?;
        unfinal.failures = match failures(&unfinal.batch, done, &self.anchor) {
            Ok(failures) => failures,
            Err(ref error @ Unproven::Proof(ref proof)) if proof.may_be_outdated() => {
                return Some(Ended::Unknown(error.to_string()));
            }
            Err(error) => return Some(Ended::Unproven(error.to_string())),
        };
        unfinal.settled = true;
        if let Some(Failure { code, why, .. }) = unfinal.failures.first() {
            let _ = self
                .progress
                .send(Progress::NotExecuted(format!("{code}: {why}")));
        }
        if !std::mem::replace(&mut unfinal.recorded, true) {
            record(unfinal, done, &self.stats);
            // Measure the leader's clock: the block was made after the batch was signed, and before this
            // answer. The block's time is not proven, so only the peer of this collector's own actor is
            // believed.
            let actor = self.trusted_peer.map(|peer| self.peers.actor(peer));
            if done.block_time_nano > 0 && actor == Some(self.proving.sender().actor.as_str()) {
                let ahead =
                    Ahead::shown_between(done.block_time_nano, unfinal.batch.created_nano, now_nano());
                let _ = self.progress.send(Progress::Clock(ahead));
            }
        }
        while let Some(first) = self.unfinal.pop_front_if(|first| first.settled) {
            let _ = self.progress.send(Progress::Settled(first.batch.sequence));
            self.proving.push(Claimed {
                batch: first.batch,
                failures: first.failures,
            });
        }
        None
    }

    pub(super) fn refused(&self, sequence: u64, refusal: &wire::Refusal) -> Option<Ended> {
        let unfinal = self
            .unfinal
            .iter()
            .find(|unfinal| unfinal.batch.sequence == sequence)?;
        if unfinal.settled {
            return None;
        }
        let reason = refusal.reason();
        self.stats
            .change(|stats| *stats.refusals.entry(reason.as_str_name().to_owned()).or_default() += 1);
        // Cap the pause, or a peer could silence this collector by asking for a very long one.
        let pause = Duration::from_millis(refusal.retry_after_ms).min(LONGEST_PAUSE);
        let why = format!("batch {sequence}: {} ({})", refusal.message, reason.as_str_name());
        Some(match reason {
            Reason::Busy => {
                if pause >= Duration::from_secs(1) {
                    tracing::warn!(%why, "events wait here, and are sent again later");
                }
                Ended::SamePeer(pause.max(Duration::from_millis(20)))
            }
            Reason::SequenceGap | Reason::Duplicate => Ended::Gap(why),
            Reason::Unavailable | Reason::Unspecified => Ended::NextPeer(why, Some(pause)),
            Reason::OtherCode => Ended::OtherCode(why),
            Reason::Conflict => Ended::Refused(Refusal::Conflict(why)),
            // The connection and the batch may use different certificates, because the certificate has just
            // changed.
            Reason::Unauthentic if self.identity.has_changed().unwrap_or(false) => Ended::NewIdentity,
            Reason::Unauthentic | Reason::Forbidden | Reason::Malformed | Reason::WrongNetwork => {
                let remedy = refusal_remedy(reason);
                Ended::Refused(Refusal::Other(format!("{why}; {remedy}")))
            }
        })
    }
}

/// Adds a final batch to the statistics. Its refused events are proven, but the peer's `WITNESS` codes are
/// counted unverified.
fn record(unfinal: &Unfinal, done: &wire::Final, stats: &SharedStats) {
    let witnessed = done
        .codes
        .iter()
        .filter(|code| **code == ValidationCode::Witness as u8);
    let witnessed = witnessed.count() as u64;
    let now = now_nano();
    stats.change(|stats| {
        stats.witnessed += witnessed;
        for failure in &unfinal.failures {
            *stats.refused_codes.entry(failure.code.to_string()).or_default() += 1;
        }
        stats.batch_is_final(&unfinal.batch.since_nano, now);
    });
}
