//! Envelopes that another peer forwards to the leader.

use crate::evidence::check_ledger_batch;
use crate::intake::{Admission, Intake, Pooled, RawEnvelope, add_to_pool, check_submission};
use e2l_ledger::{Certificate, Envelope, SignedBatch};
use e2l_store::StoreError;
use e2l_transport::refusal;
use e2l_transport::wire::refusal::Reason;
use e2l_transport::wire::{ForwardedEnvelope, Refusal};
use std::sync::Arc;

/// Most unpacked bytes that are accepted from one message: several times what an honest peer sends.
const MAX_FORWARDED_BYTES: usize = 16 << 20;

/// Admits the envelopes of one `Forward` message to the leader's pool.
pub struct ForwardHandler {
    intake: Arc<Intake>,
    /// How many more unpacked bytes of this message may be checked. Refused envelopes count too.
    room: usize,
    /// Whether a block was already read to build evidence. Reading a block is costly, so only a message's
    /// first conflicting batch becomes evidence.
    has_read_block: bool,
}

impl ForwardHandler {
    pub fn new(intake: Arc<Intake>) -> Self {
        Self {
            intake,
            room: MAX_FORWARDED_BYTES,
            has_read_block: false,
        }
    }

    /// Admits one envelope. Returns `Refusal::default()` if it is accepted.
    pub fn take(&mut self, forwarded: ForwardedEnvelope) -> Refusal {
        if self.room == 0 {
            return refusal(Reason::Busy, "too much in one message: send the rest again");
        }
        let certificate = match Certificate::parse(&forwarded.certificate) {
            Ok(certificate) => certificate,
            Err(error) => return refusal(Reason::Unauthentic, error.to_string()),
        };
        let raw = RawEnvelope::of(forwarded.envelope, forwarded.packed);
        let pooled = match check_submission(&self.intake.chain, &raw, certificate) {
            Ok(pooled) => pooled,
            Err(refused) => {
                self.room = self.room.saturating_sub(raw.unpacked_len());
                return refused;
            }
        };
        self.room = self.room.saturating_sub(pooled.envelope.size());
        let taken = add_to_pool(&self.intake, pooled.clone());
        match taken {
            Ok(Admission::Waiting) => Refusal::default(),
            Ok(Admission::OnLedger) => self.compare_with_ledger(&pooled),
            Err(refused) => refused,
        }
    }

    /// Returns the height at which the ledger has a different batch with `batch`'s number, if any.
    fn conflict(
        &mut self,
        batch: &SignedBatch,
        certificate: &Certificate,
    ) -> Result<Option<u64>, StoreError> {
        let (view, header) = (self.intake.chain.newest().view, &batch.header);
        let place = view.batch(&header.sender, header.incarnation, header.sequence)?;
        let Some(place) = place.filter(|place| place.digest != header.digest()) else {
            return Ok(None);
        };
        if !std::mem::replace(&mut self.has_read_block, true)
            && let Some(block) = view.block(place.height)?
        {
            check_ledger_batch(&self.intake.evidence_pool, &block, batch, certificate)?;
        }
        Ok(Some(place.height))
    }

    /// Checks a batch whose number is already on the ledger: it is either a duplicate or a conflict.
    fn compare_with_ledger(&mut self, pooled: &Pooled) -> Refusal {
        let Envelope::Batch(batch) = &*pooled.envelope else {
            return Refusal::default();
        };
        match self.conflict(batch, &pooled.certificate) {
            Ok(None) => Refusal::default(),
            Ok(Some(height)) => refusal(
                Reason::Conflict,
                format!(
                    "batch {} of incarnation {} is on the ledger at height {height} with another content: two batches \
                     may never have one number",
                    batch.header.sequence, batch.header.incarnation
                ),
            ),
            Err(error) => {
                tracing::error!(%error, "a forwarded batch cannot be compared with the ledger");
                refusal(
                    Reason::Unavailable,
                    "this peer cannot read its ledger: try another peer",
                )
            }
        }
    }
}
