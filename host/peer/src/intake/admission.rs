//! The checks that an envelope must pass to enter the pool.

use super::Intake;
use super::pool::{Admission, Pooled};
use super::waiters::reason_of;
use crate::chain::{Chain, HeadError};
use crate::evidence::check_batches;
use bytes::Bytes;
use e2l_ledger::governance::{decided_by, function};
use e2l_ledger::limits::{BATCH_MAX_BYTES, REQUEST_LIFETIME_BLOCKS, REQUEST_MAX_BYTES};
use e2l_ledger::{
    BatchHeader, Canonical, Certificate, Envelope, InspectedProposal, Inspection, Limits, NetworkConfig,
    PackedEnvelope, PackedProposal, PackedProposalError, Role, SignatureError, StateKey, check_code,
    check_envelope, over_quota,
};
use e2l_store::StoreError;
use e2l_transport::refusal;
use e2l_transport::wire::Refusal;
use e2l_transport::wire::refusal::Reason;
use std::sync::Arc;
use tokio::time::Instant;

/// Milliseconds after which a sender that is over its actor's quota may retry.
pub const QUOTA_RETRY_MS: u64 = 10_000;

/// An encoded envelope, as it was received.
pub enum RawEnvelope {
    /// The canonical encoding of the envelope.
    Plain(Bytes),
    /// The canonical encoding of the packed (compressed) envelope.
    Packed(Bytes),
}

impl RawEnvelope {
    /// Picks the encoding from a message's two fields. `packed` wins unless it is empty.
    pub fn of(plain: Bytes, packed: Bytes) -> Self {
        if packed.is_empty() {
            Self::Plain(plain)
        } else {
            Self::Packed(packed)
        }
    }

    fn len(&self) -> usize {
        match self {
            Self::Plain(bytes) | Self::Packed(bytes) => bytes.len(),
        }
    }

    /// Returns the most bytes that checking this envelope can unpack and hash.
    pub fn unpacked_len(&self) -> usize {
        let Self::Packed(bytes) = self else {
            return self.len();
        };
        let claimed = PackedEnvelope::decode(bytes).map_or(0, |packed| packed.unpacked_size());
        usize::try_from(claimed).unwrap_or(usize::MAX).max(bytes.len())
    }

    /// Returns the size limit for the role `sender`, in bytes. The limit for packed envelopes is slightly
    /// higher, because compression enlarges incompressible data.
    fn limit(&self, sender: Role) -> u64 {
        let limit = match sender {
            // A governance proposal carries WebAssembly components.
            Role::Admin => REQUEST_MAX_BYTES,
            _ => BATCH_MAX_BYTES,
        } + 4096;
        match self {
            Self::Plain(_) => limit,
            Self::Packed(_) => limit + limit / 64,
        }
    }

    /// Decodes the envelope and hashes its calls.
    fn read(&self) -> Result<(Envelope, Inspection), String> {
        match self {
            Self::Plain(bytes) => {
                let envelope = Envelope::decode(bytes).map_err(|error| error.to_string())?;
                let inspection = Inspection::of(&envelope);
                Ok((envelope, inspection))
            }
            Self::Packed(bytes) => {
                let packed = PackedEnvelope::decode(bytes).map_err(|error| error.to_string())?;
                let envelope = packed.unpack().map_err(|why| format!("packed envelope: {why}"))?;
                let inspection = Inspection::with_groups(&envelope, packed.groups);
                Ok((envelope, inspection))
            }
        }
    }
}

/// Checks the size, form and signature of an envelope from its sender or from a forwarding peer.
/// `certificate` is the sender's.
///
/// # Errors
/// The refusal to send to the caller.
pub fn check_submission(
    chain: &Chain,
    raw: &RawEnvelope,
    certificate: Certificate,
) -> Result<Pooled, Refusal> {
    if chain.agreement.is_halted() {
        return Err(refusal(
            Reason::Unavailable,
            "this peer has halted: try another peer",
        ));
    }
    let config = chain.config();
    let limit = raw.limit(certificate.member().role);
    if raw.len() as u64 > limit {
        let message = format!(
            "the envelope has {} bytes, at most {limit} are accepted",
            raw.len()
        );
        return Err(refusal(Reason::Malformed, message));
    }
    let read = raw.read();
    let (envelope, inspection) = read.map_err(|why| refusal(Reason::Malformed, why))?;
    let network = &chain.network;
    check_envelope(
        &envelope,
        &inspection,
        &certificate,
        network,
        &config,
        chain.process.now_nano(),
    )
    .map_err(|refused| refusal(reason_of(refused.code), refused.reason))?;
    chain
        .signatures
        .verify(&envelope.signed_digest(), envelope.signature(), &certificate)
        .map_err(|error: SignatureError| refusal(Reason::Unauthentic, error.to_string()))?;
    if let Envelope::Batch(batch) = &envelope {
        check_code_unless_recorded(chain, &batch.header, &config)?;
    }
    if let Envelope::Request(request) = &envelope {
        let height = chain.newest().header.height;
        let latest = height + REQUEST_LIFETIME_BLOCKS;
        if request.header.expires_at <= height || request.header.expires_at > latest {
            let message = format!(
                "the request expires at height {}, but the ledger is at height {height}, and a request may reach to {latest}: sign it again",
                request.header.expires_at
            );
            return Err(refusal(Reason::Malformed, message));
        }
    }
    Ok(Pooled {
        envelope: envelope.into(),
        inspection: Arc::new(inspection),
        certificate,
    })
}

/// Checks that the batch was recorded by an approved collector component. A batch that is already on the
/// ledger passes, because it was checked under the configuration of its time.
fn check_code_unless_recorded(
    chain: &Chain,
    header: &BatchHeader,
    config: &NetworkConfig,
) -> Result<(), Refusal> {
    // The leader checks against the block's time, which can be ahead of the wall clock. So use the later of
    // the two.
    let time_nano = chain.process.now_nano().max(chain.newest().header.time_nano);
    let Err(refused) = check_code(header, config, time_nano) else {
        return Ok(());
    };
    match chain.ledger_head(&header.sender) {
        Ok(head) if head.covers(header) => Ok(()),
        Ok(_) => Err(refusal(reason_of(refused.code), refused.reason)),
        Err(error) => Err(unreadable(&error)),
    }
}

/// Unpacks and inspects a block proposal. Reuses the inspections of envelopes that are in the pool.
///
/// # Errors
/// `bytes` is not a valid packed block proposal.
pub fn inspect(
    intake: &Intake,
    bytes: &[u8],
    limits: &Limits,
) -> Result<InspectedProposal, PackedProposalError> {
    PackedProposal::inspect(bytes, limits, |packed| intake.pool.known(packed))
}

/// Adds a checked envelope to the pool.
///
/// # Errors
/// The refusal to send to the caller.
pub fn add_to_pool(intake: &Intake, pooled: Pooled) -> Result<Admission, Refusal> {
    check_quota(intake, &pooled)?;
    let taken = intake.pool.take(
        pooled.clone(),
        |sender| intake.chain.ledger_head(sender),
        |request| is_request_on_ledger(&intake.chain, request),
    );
    if let Ok(Err(refused)) = &taken
        && refused.reason() == Reason::Conflict
        && let Err(error) = report_rival(intake, &pooled)
    {
        tracing::error!(%error, "cannot store evidence");
    }
    taken.unwrap_or_else(|error: HeadError| Err(unreadable(&error)))
}

/// Returns whether `envelope` is a request that was already ordered. If it were accepted again, anyone could
/// fill the ledger in its sender's name by replaying it.
pub fn is_request_on_ledger(chain: &Chain, envelope: &Envelope) -> bool {
    let Envelope::Request(request) = envelope else {
        return false;
    };
    let key = StateKey::request(&request.header.transaction_id());
    matches!(chain.newest().view.get(&key), Ok(Some(_)))
}

/// Checks the daily quota of the sender's actor. An envelope that is already on the ledger always passes.
fn check_quota(intake: &Intake, pooled: &Pooled) -> Result<(), Refusal> {
    let chain = &intake.chain;
    let envelope = &*pooled.envelope;
    let (sender, quota) = (envelope.sender(), chain.config().limits.actor_daily_bytes);
    let used = chain.quota_use(sender).map_err(|error| unreadable(&error))?;
    if used.has_room(envelope, quota, intake.process.now_nano()) || is_request_on_ledger(chain, envelope) {
        return Ok(());
    }
    if let Envelope::Batch(batch) = envelope
        && chain
            .ledger_head(sender)
            .is_ok_and(|head| head.covers(&batch.header))
    {
        return Ok(());
    }
    if is_decision(envelope)
        && used.may_be_executed(envelope, quota, intake.process.now_nano())
        && intake
            .decision_limit
            .admits(pooled.certificate.key_digest(), envelope.digest(), Instant::now())
    {
        return Ok(());
    }
    let refused = over_quota(sender, quota);
    let why = format!(
        "{}. That quota refills evenly over a day, and the actors can raise `actor_daily_bytes`",
        refused.reason
    );
    Err(Refusal {
        retry_after_ms: QUOTA_RETRY_MS,
        ..refusal(reason_of(refused.code), why)
    })
}

/// Returns whether `envelope` approves or rejects a governance proposal, and has no padding.
fn is_decision(envelope: &Envelope) -> bool {
    let Envelope::Request(request) = envelope else {
        return false;
    };
    request.call.function != function::PROPOSE && decided_by(&request.call).is_some()
}

fn unreadable(error: &HeadError) -> Refusal {
    tracing::error!(%error, "a sender's head cannot be read");
    refusal(
        Reason::Unavailable,
        "this peer cannot read its ledger: try another peer",
    )
}

/// Keeps two conflicting batches as evidence: `pooled`, and the batch with the same number in the pool.
fn report_rival(intake: &Intake, pooled: &Pooled) -> Result<(), StoreError> {
    let Envelope::Batch(batch) = &*pooled.envelope else {
        return Ok(());
    };
    let Some(rival) = intake.pool.rival(batch) else {
        return Ok(());
    };
    match &*rival.envelope {
        Envelope::Batch(other) => check_batches(
            &intake.evidence_pool,
            (other, &rival.certificate),
            (batch, &pooled.certificate),
        ),
        Envelope::Request(_) => Ok(()),
    }
}
