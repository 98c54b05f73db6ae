//! How much each actor may write. What is on the ledger stays there, on every peer's disk: without a bound one member could fill them all.

use crate::admission::Refused;
use crate::canonical::Canonical;
use crate::code::ValidationCode;
use crate::governance::{GOVERNANCE, function};
use crate::member::{Member, Role};
use crate::proposal::Envelope;
use borsh::{BorshDeserialize, BorshSerialize};

/// What a transaction, a certificate, and each entry that a call writes count besides the bytes that were sent: for its result, its indexes,
/// and its place in every peer's memory.
const EACH: u64 = 256;
/// Fuel of a call that counts as much as a byte.
const FUEL_OF_BYTE: u64 = 1000;
/// Time in which a whole quota comes back, nanoseconds of block time.
const DAY_NANO: u64 = 24 * 3600 * 1_000_000_000;

/// What an actor's members of one role have used of their quota, [`Limits::actor_daily_bytes`](crate::Limits).
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct QuotaUse {
    /// Bytes used as of `time_nano`.
    used: u64,
    /// The quota then.
    quota: u64,
    /// Time of the block that wrote it, nanoseconds since the Unix epoch.
    time_nano: i64,
}

impl Canonical for QuotaUse {
    const WHAT: &'static str = "use of a quota";
}

impl QuotaUse {
    /// Bytes that are used at a time: what was used comes back evenly, a whole quota in a day. When the quota is lowered, what was used goes
    /// down with it: nobody is to be locked out for what was allowed.
    pub fn at(&self, quota: u64, time_nano: i64) -> u64 {
        let used = match quota < self.quota {
            true => part(self.used, quota, self.quota),
            false => self.used,
        };
        // Blocks have ascending times; a peer's clock may be behind them.
        let elapsed = u64::try_from(time_nano.saturating_sub(self.time_nano)).unwrap_or(0);
        used.saturating_sub(part(quota, elapsed, DAY_NANO))
    }

    /// Whether a peer takes this envelope at its door.
    pub fn has_room(&self, envelope: &Envelope, quota: u64, time_nano: i64) -> bool {
        self.at(quota, time_nano) < quota.saturating_mul(1 + reserve(envelope))
    }

    /// Whether a block may hold this envelope. Blocks take up to twice the quota: what peers had taken before it was used up is not refused.
    pub fn may_be_executed(&self, envelope: &Envelope, quota: u64, time_nano: i64) -> bool {
        self.at(quota, time_nano) < quota.saturating_mul(2 + reserve(envelope))
    }

    /// Whether this member may add a certificate. The limit is the one for deciding on proposals, because a decision may need a new certificate.
    pub fn may_bring_certificate(&self, quota: u64, time_nano: i64) -> bool {
        self.at(quota, time_nano) < quota.saturating_mul(3)
    }

    /// Whether the peer that has used this may have a block ordered.
    pub fn may_propose(&self, quota: u64, time_nano: i64) -> bool {
        self.at(quota, time_nano) < quota.saturating_mul(2)
    }

    /// The use after an envelope whose calls have used so much fuel, and have written so many entries.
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

    /// The use after a certificate of so many bytes was put on the ledger.
    pub fn after_certificate(&self, bytes: u64, quota: u64, time_nano: i64) -> Self {
        self.after(bytes.saturating_add(EACH), quota, time_nano)
    }

    /// The use of a leader after a block of which so many bytes were refused. Nobody else can be held to them: the leader may have made them up,
    /// or have them ordered again and again.
    pub fn after_refused(&self, bytes: u64, quota: u64, time_nano: i64) -> Self {
        self.after(bytes, quota, time_nano)
    }

    /// The use after so many more bytes.
    pub fn after(&self, bytes: u64, quota: u64, time_nano: i64) -> Self {
        Self {
            used: self.at(quota, time_nano).saturating_add(bytes),
            quota,
            time_nano,
        }
    }
}

/// Bytes that count of an envelope that is refused.
pub fn refused_envelope(envelope: &Envelope) -> u64 {
    (envelope.size() as u64).saturating_add(EACH)
}

/// Bytes that count of a certificate that a proposal brings in vain.
pub fn refused_certificate(der: &[u8]) -> u64 {
    (der.len() as u64).saturating_add(EACH)
}

/// An amount times a fraction, rounded down.
fn part(amount: u64, over: u64, under: u64) -> u64 {
    let part = u128::from(amount) * u128::from(over) / u128::from(under.max(1));
    u64::try_from(part).unwrap_or(u64::MAX)
}

/// Quotas that are kept for what an envelope does. Whoever has stolen an admin's key must not keep the actor from deciding on its revocation.
fn reserve(envelope: &Envelope) -> u64 {
    let Envelope::Request(request) = envelope else {
        return 0;
    };
    let call = &request.call;
    let decides = [function::APPROVE, function::REJECT].contains(&call.function.as_str());
    u64::from(call.chaincode == GOVERNANCE && decides)
}

/// Says that a member's quota is used up.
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
