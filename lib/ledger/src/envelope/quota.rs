//! Daily write quotas (docs/spec/README.md, "Quotas"). The ledger only grows, so without them one member
//! could fill every peer's disk.

use super::kinds::Envelope;
use super::validation_code::{Refused, ValidationCode};
use crate::config::{GOVERNANCE, function};
use crate::encoding::Canonical;
use crate::pki::{Member, Role};
use borsh::{BorshDeserialize, BorshSerialize};

/// Overhead in bytes that is charged for each transaction, certificate and written entry. It covers results,
/// indexes and memory on every peer.
const EACH: u64 = 256;
/// Units of fuel that are charged as one byte.
const FUEL_OF_BYTE: u64 = 1000;
/// Time in which a whole quota refills, in nanoseconds of block time.
const DAY_NANO: u64 = 24 * 3600 * 1_000_000_000;

/// A leaky bucket that tracks how much of a quota is used. An actor's members of the same role share one.
///
/// All methods take the quota, [`Limits::actor_daily_bytes`](crate::Limits), in bytes, and a time in
/// nanoseconds since the Unix epoch.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct QuotaUse {
    /// Bytes used as of `time_nano`.
    used: u64,
    /// The quota that applied at `time_nano`, in bytes.
    quota: u64,
    /// Block time of the last update, nanoseconds since the Unix epoch.
    time_nano: i64,
}

impl Canonical for QuotaUse {
    const WHAT: &'static str = "use of a quota";
}

impl QuotaUse {
    /// Returns how many bytes of the quota are used at `time_nano`. The amount falls at a constant rate, by
    /// one whole quota per day. If the quota was lowered, the amount is scaled down too, so that earlier,
    /// allowed writes lock nobody out.
    pub fn at(&self, quota: u64, time_nano: i64) -> u64 {
        let used = match quota < self.quota {
            true => part(self.used, quota, self.quota),
            false => self.used,
        };
        // `time_nano` can be earlier than the last update if it comes from a peer's clock instead of a block.
        let elapsed = u64::try_from(time_nano.saturating_sub(self.time_nano)).unwrap_or(0);
        used.saturating_sub(part(quota, elapsed, DAY_NANO))
    }

    /// Whether the quota allows a peer to admit this envelope.
    pub fn has_room(&self, envelope: &Envelope, quota: u64, time_nano: i64) -> bool {
        self.at(quota, time_nano) < quota.saturating_mul(1 + reserve(envelope))
    }

    /// Whether the quota allows a block to execute this envelope. The limit is one whole quota higher than in
    /// [`has_room`](Self::has_room), so that envelopes which a peer has already admitted are not refused.
    pub fn may_be_executed(&self, envelope: &Envelope, quota: u64, time_nano: i64) -> bool {
        self.at(quota, time_nano) < quota.saturating_mul(2 + reserve(envelope))
    }

    /// Whether the quota allows adding a certificate to the ledger. The limit is as high as for executing a
    /// governance vote, because a vote may need a new certificate.
    pub fn may_bring_certificate(&self, quota: u64, time_nano: i64) -> bool {
        self.at(quota, time_nano) < quota.saturating_mul(3)
    }

    /// Whether a leader that has used this much of its quota may propose a block.
    pub fn may_propose(&self, quota: u64, time_nano: i64) -> bool {
        self.at(quota, time_nano) < quota.saturating_mul(2)
    }

    /// Returns the usage after an envelope whose calls have used `fuel` and written `writes` entries.
    pub fn after_envelope(
        &self,
        envelope: &Envelope,
        (fuel, writes): (u64, u64),
        quota: u64,
        time_nano: i64,
    ) -> Self {
        let entries = (envelope.transactions() as u64).saturating_add(writes);
        let bytes = (envelope.size() as u64).saturating_add(fuel / FUEL_OF_BYTE);
        self.after(
            bytes.saturating_add(EACH.saturating_mul(entries)),
            quota,
            time_nano,
        )
    }

    /// Returns the usage after a certificate of this size was added to the ledger.
    pub fn after_certificate(&self, bytes: u64, quota: u64, time_nano: i64) -> Self {
        self.after(bytes.saturating_add(EACH), quota, time_nano)
    }

    /// Charges a leader for `bytes` of refused content in its block, and returns the new usage. The leader
    /// pays, not the sender, since the leader may have forged or replayed that content.
    pub fn after_refused(&self, bytes: u64, quota: u64, time_nano: i64) -> Self {
        self.after(bytes, quota, time_nano)
    }

    /// Returns the usage after charging `bytes` more.
    pub fn after(&self, bytes: u64, quota: u64, time_nano: i64) -> Self {
        Self {
            used: self.at(quota, time_nano).saturating_add(bytes),
            quota,
            time_nano,
        }
    }
}

/// Returns the bytes that are charged for a refused envelope.
pub fn refused_envelope(envelope: &Envelope) -> u64 {
    (envelope.size() as u64).saturating_add(EACH)
}

/// Returns the bytes that are charged for a certificate which a block proposal includes, but the ledger does
/// not add.
pub fn refused_certificate(der: &[u8]) -> u64 {
    (der.len() as u64).saturating_add(EACH)
}

/// Computes `amount * over / under` without overflow, rounded down.
fn part(amount: u64, over: u64, under: u64) -> u64 {
    let part = u128::from(amount) * u128::from(over) / u128::from(under.max(1));
    u64::try_from(part).unwrap_or(u64::MAX)
}

/// Returns the number of extra quotas that an envelope may use: one for a governance vote, otherwise none.
/// Without it, the thief of an administrator's key could use up the quota, and so block the vote to revoke
/// that key.
fn reserve(envelope: &Envelope) -> u64 {
    let Envelope::Request(request) = envelope else {
        return 0;
    };
    let call = &request.call;
    let decides = [function::APPROVE, function::REJECT].contains(&call.function.as_str());
    u64::from(call.chaincode == GOVERNANCE && decides)
}

/// Returns the refusal for a sender whose quota is used up.
pub fn over_quota(sender: &Member, quota: u64) -> Refused {
    let whose = match sender.role {
        Role::Collector => "collectors",
        Role::Admin => "admins",
        Role::Finance => "finance",
        _ => "peer",
    };
    Refused {
        code: ValidationCode::OverQuota,
        reason: format!(
            "the {whose} of `{}` have written more than the {quota} bytes that they may write in a day",
            sender.actor
        ),
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Algorithm, Call, Digest, RequestHeader, Signature, SignedRequest};

    const HOUR: i64 = DAY_NANO as i64 / 24;

    fn request(function: &str) -> Envelope {
        let sender = Member {
            actor: "a".to_owned(),
            role: Role::Admin,
            name: "x".to_owned(),
        };
        Envelope::Request(SignedRequest {
            header: RequestHeader {
                network: Digest::ZERO,
                epoch: 0,
                sender,
                nonce: [0; 16],
                expires_at: 1,
                call: Digest::ZERO,
            },
            call: Call {
                chaincode: GOVERNANCE.to_owned(),
                function: function.to_owned(),
                argument: Vec::new(),
            },
            signature: Signature {
                certificate: Digest::ZERO,
                algorithm: Algorithm::Ed25519,
                bytes: [0; 64],
            },
        })
    }

    #[test]
    fn what_is_used_comes_back_within_a_day() {
        let (proposal, quota) = (request(function::PROPOSE), 24_000);
        let full = QuotaUse::default().after(quota, quota, HOUR);
        assert!(!full.has_room(&proposal, quota, HOUR) && full.may_be_executed(&proposal, quota, HOUR));
        assert!(
            !full.has_room(&proposal, quota, 0),
            "a clock that is behind gives nothing back"
        );
        let at = |hours| full.at(quota, hours * HOUR);
        assert_eq!((at(1), at(7), at(25)), (24_000, 18_000, 0));
        assert_eq!(full.at(quota, i64::MAX), 0);
        assert!(QuotaUse::default().has_room(&proposal, quota, i64::MIN));
    }

    #[test]
    fn an_actor_that_has_used_its_quota_can_still_decide() {
        let full = QuotaUse::default().after(200, 100, 0);
        assert!(!full.may_be_executed(&request(function::PROPOSE), 100, 0));
        assert!(full.may_be_executed(&request(function::APPROVE), 100, 0));
        let at_the_door = QuotaUse::default().after(100, 100, 0);
        assert!(at_the_door.has_room(&request(function::REJECT), 100, 0));
    }

    #[test]
    fn a_higher_quota_gives_room_at_once_and_a_lower_one_locks_nobody_out() {
        let proposal = request(function::PROPOSE);
        let full = QuotaUse::default().after(1000, 1000, 0);
        assert!(full.has_room(&proposal, 2000, 0));
        let eighth = QuotaUse::default().after(1000, 8000, 0);
        assert_eq!(eighth.at(80, 0), 10, "an eighth, as before");
    }
}
