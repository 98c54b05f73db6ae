//! Admission rules: who may send which envelope, and in which order. They accept or refuse an envelope as a
//! whole.
//!
//! A peer applies them when it receives an envelope, and again against the ledger's state when it executes
//! the block.

use super::batch::BatchHeader;
use super::inspection::Inspection;
use super::kinds::Envelope;
use super::validation_code::{Refused, ValidationCode};
use crate::config::{GOVERNANCE, InForce, NetworkConfig};
use crate::encoding::{Canonical, Digest};
use crate::pki::{Certificate, CertificateError, Role};
use borsh::{BorshDeserialize, BorshSerialize};

/// Maximum increase from one of a collector's incarnation numbers to the next. Without it, a collector could
/// use up all numbers in one jump.
const MAX_LATER: u64 = 1024;

/// Checks an envelope's network, epoch, form, limits, certificate, sender and role at `time_nano`
/// (nanoseconds since the Unix epoch).
///
/// [`check_signature`] checks the signature, and [`SenderHead::check_next`] a batch's sequence number.
///
/// # Errors
/// The first rule that the envelope violates.
pub fn check_envelope(
    envelope: &Envelope,
    inspection: &Inspection,
    certificate: &Certificate,
    network: &Digest,
    config: &InForce,
    time_nano: i64,
) -> Result<(), Refused> {
    if envelope.network() != network {
        return Err(Refused::new(
            ValidationCode::WrongNetwork,
            format!(
                "it is signed for network {}, this is {network}",
                envelope.network()
            ),
        ));
    }
    if let Envelope::Request(request) = envelope
        && request.header.epoch != config.epoch
    {
        return Err(Refused::new(
            ValidationCode::Expired,
            format!(
                "it is signed for epoch {}, this is epoch {}",
                request.header.epoch, config.epoch
            ),
        ));
    }
    if !inspection.described || !envelope.is_within_limits() {
        return Err(Refused::new(
            ValidationCode::BadPayload,
            "its header does not describe its calls, or it is over the network's limits",
        ));
    }
    check_sender(envelope, certificate)?;
    certificate.check(config, time_nano).map_err(|error| {
        let code = match error {
            CertificateError::Revoked { .. } => ValidationCode::CreatorRevoked,
            _ => ValidationCode::BadCreatorSignature,
        };
        Refused::new(code, error.to_string())
    })
}

fn check_sender(envelope: &Envelope, certificate: &Certificate) -> Result<(), Refused> {
    let (claimed, holder) = (envelope.sender(), certificate.member());
    if claimed != holder {
        return Err(Refused::new(
            ValidationCode::BadCreatorSignature,
            format!("it names {claimed} as its sender, its certificate is that of {holder}"),
        ));
    }
    let (allowed, what) = match envelope {
        Envelope::Batch(_) => (holder.role == Role::Collector, "collectors submit batches"),
        // An administrator may not make calls on behalf of its actor's peer.
        Envelope::Request(request) if request.call.is_of_peers() => {
            (holder.role == Role::Peer, "a peer says what it can do")
        }
        Envelope::Request(request) if request.call.chaincode == GOVERNANCE => {
            (holder.role == Role::Admin, "admins change the network")
        }
        Envelope::Request(_) => (
            matches!(holder.role, Role::Admin | Role::Finance),
            "admins and finance submit requests",
        ),
    };
    if allowed {
        return Ok(());
    }
    Err(Refused::new(
        ValidationCode::RoleNotAllowed,
        format!("only {what}; {holder} may not"),
    ))
}

/// Verifies the sender's signature on an envelope.
///
/// # Errors
/// `BAD_CREATOR_SIGNATURE`.
pub fn check_signature(envelope: &Envelope, certificate: &Certificate) -> Result<(), Refused> {
    envelope
        .signature()
        .verify(&envelope.signed_digest(), certificate)
        .map_err(|error| Refused::new(ValidationCode::BadCreatorSignature, error.to_string()))
}

/// A collector's last accepted batch on the ledger, which its next batch must follow.
#[derive(Debug, Clone, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct SenderHead {
    /// Incarnation of the last batch; 0 before the first.
    pub incarnation: u64,
    /// Sequence number of the last batch; 0 before the first.
    pub sequence: u64,
    /// Header digest of the last batch; zero before the first.
    pub digest: Digest,
    /// Number of failed calls ([`ValidationCode::is_failure`]) in all of the collector's accepted batches.
    /// Batches that were refused as a whole do not count.
    pub failed: u64,
}

impl Canonical for SenderHead {
    const WHAT: &'static str = "sender head";
}

impl SenderHead {
    /// Returns the head after accepting this batch, with `failed` set to 0. Use it if the batch's results are
    /// unknown.
    pub fn after(header: &BatchHeader) -> Self {
        Self {
            incarnation: header.incarnation,
            sequence: header.sequence,
            digest: header.digest(),
            failed: 0,
        }
    }

    /// Returns the head after the next batch, in which `failed` calls have failed.
    pub fn next(&self, header: &BatchHeader, failed: u64) -> Self {
        Self {
            failed: self.failed.saturating_add(failed),
            ..Self::after(header)
        }
    }

    /// Whether a batch's incarnation and sequence number are at most those of the last accepted batch.
    pub fn covers(&self, header: &BatchHeader) -> bool {
        (header.incarnation, header.sequence) <= (self.incarnation, self.sequence)
    }

    /// Checks that a batch follows the last accepted one. It must be the next batch of the same incarnation
    /// or the first of a later incarnation, and must name the last accepted batch's digest.
    ///
    /// # Errors
    /// `DUPLICATE_TXID` if this head [covers](Self::covers) the batch, otherwise `SEQUENCE_GAP` with what is
    /// expected.
    pub fn check_next(&self, header: &BatchHeader) -> Result<(), Refused> {
        if self.covers(header) {
            return Err(Refused::new(
                ValidationCode::DuplicateTxid,
                format!(
                    "batch {} of incarnation {} is already on the ledger",
                    header.sequence, header.incarnation
                ),
            ));
        }
        let continues = header.incarnation == self.incarnation && header.sequence == self.sequence + 1;
        // Incarnations may be skipped: a collector can abandon one before any of its batches reaches the
        // ledger.
        let later = self.incarnation.saturating_add(1)..=self.incarnation.saturating_add(MAX_LATER);
        let begins = later.contains(&header.incarnation) && header.sequence == 1;
        // Before the first batch there is no incarnation to continue.
        let follows = begins || (continues && self.incarnation > 0);
        if !follows {
            return Err(Refused::new(
                ValidationCode::SequenceGap,
                format!(
                    "batch {} of incarnation {} does not follow: expected is batch {} of incarnation {}, or \
                     batch 1 of a later incarnation",
                    header.sequence,
                    header.incarnation,
                    self.sequence + 1,
                    self.incarnation.max(1)
                ),
            ));
        }
        if header.previous != self.digest {
            return Err(Refused::new(
                ValidationCode::SequenceGap,
                format!(
                    "batch {} names {} as its previous batch, the last on the ledger is {}",
                    header.sequence, header.previous, self.digest
                ),
            ));
        }
        Ok(())
    }
}

/// Checks that a block at `time_nano` accepts the collector component and the executable that a batch names.
///
/// # Errors
/// `OTHER_COMPONENT`, `OTHER_EXECUTABLE`.
pub fn check_code(header: &BatchHeader, config: &NetworkConfig, time_nano: i64) -> Result<(), Refused> {
    if !config.takes_component(header.component, time_nano) {
        return Err(Refused {
            code: ValidationCode::OtherComponent,
            reason: format!(
                "its collector recorded by {}, in force is {}",
                named(header.component),
                named(config.collector_component())
            ),
        });
    }
    if !config.takes_executable(&header.executable) {
        return Err(Refused {
            code: ValidationCode::OtherExecutable,
            reason: format!(
                "its collector's executable {} is not among those that the actors allow",
                header.executable
            ),
        });
    }
    Ok(())
}

fn named(component: Option<Digest>) -> String {
    component.map_or_else(
        || "the rules that collectors have built in".to_owned(),
        |digest| format!("component {digest}"),
    )
}
