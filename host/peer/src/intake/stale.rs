//! Drops envelopes that have become invalid in the pool, and forgets callers that have hung up.
//!
//! A block would refuse such envelopes, and charge their bytes to the leader's quota. If they were not
//! dropped, an actor could use up the leader's quota, for example by signing with certificates that expire
//! soon.

use super::Intake;
use super::forwarder::refuse;
use super::pool::Pooled;
use crate::chain::Chain;
use e2l_consensus::Leadership;
use e2l_ledger::{Certificate, Digest, Envelope, InForce, QuotaUse, StateKey, check_code, over_quota};
use e2l_transport::refusal;
use e2l_transport::wire::refusal::Reason;
use std::collections::{HashMap, HashSet};
use std::sync::Arc;
use tokio::sync::watch;

/// A leader stops proposing an actor's batches once the actor is 1/96 over its quota, an excess that refills
/// in 15 minutes. Blocks that are not executed yet do not count.
///
/// Execution itself allows twice the quota. If that were the only limit, one collector could overdraw so far
/// that the actor's other collectors are locked out for a day.
const OVERDRAFT_DIVISOR: u64 = 96;

/// Cleans up every second until the process ends. Every peer forgets callers that have hung up. Followers
/// also drop envelopes whose certificate is no longer valid, because they never learn what the leader has
/// dropped.
///
/// A leader instead checks envelopes when it selects them for a block. If it dropped a batch that it has
/// already proposed, the sender could submit another batch with the same number. That batch would be refused,
/// at the cost of the leader's quota.
pub async fn drop_expired(intake: Arc<Intake>, leadership: watch::Receiver<Leadership>) {
    loop {
        intake.process.tick().await;
        intake.waiters.forget_gone();

        if leadership.borrow().is_leader() || !intake.has_work() {
            continue;
        }
        let (owned, leadership) = (intake.clone(), leadership.clone());
        let swept = intake.process.blocking(move || {
            let time_nano = owned
                .process
                .now_nano()
                .max(owned.chain.newest().header.time_nano);
            let config = owned.chain.config();
            let ended = owned
                .pool
                .waiting(|pooled| has_ended(&pooled.certificate, &config, time_nano));
            for pooled in ended.iter().take_while(|_| !leadership.borrow().is_leader()) {
                send_back(
                    &owned,
                    pooled,
                    "its certificate has expired, or is no longer trusted",
                );
            }
        });
        // The sweep fails only when the process ends.
        let _ = swept.await;
    }
}

/// Filters `cut`, the envelopes selected for a block proposal. Drops those that a block at `time_nano` would
/// refuse, and their senders' later batches. They are also removed from the pool.
pub fn without_stale(intake: &Intake, mut cut: Vec<Pooled>, time_nano: i64) -> Vec<Pooled> {
    let (mut interrupted, mut quotas) = (HashSet::new(), Quotas::default());
    cut.retain(|pooled| {
        let sender = pooled.envelope.sender();
        let checked = check_again(&intake.chain, pooled, time_nano)
            .and_then(|()| quotas.charge(&intake.chain, pooled, time_nano));
        let Err(why) = checked else {
            return !interrupted.contains(sender);
        };
        if matches!(*pooled.envelope, Envelope::Batch(_)) {
            interrupted.insert(sender.clone());
        }
        send_back(intake, pooled, &why);
        false
    });
    cut
}

/// Repeats the checks whose result may have changed since admission: the certificate, and the approved
/// collector component.
fn check_again(chain: &Chain, pooled: &Pooled, time_nano: i64) -> Result<(), String> {
    let config = chain.config();
    pooled
        .certificate
        .check(&config, time_nano)
        .map_err(|error| error.to_string())?;
    if let Envelope::Batch(batch) = &*pooled.envelope {
        check_code(&batch.header, &config, time_nano).map_err(|refused| refused.reason)?;
    }
    Ok(())
}

/// Estimates how much quota the envelopes of one block proposal will use. Fuel and writes are left out: they
/// are not known before execution, and governance decisions are not charged for them.
#[derive(Default)]
struct Quotas {
    used: HashMap<StateKey, QuotaUse>,
    /// Digests of the certificates that are counted already.
    certificates: HashSet<Digest>,
}

impl Quotas {
    /// Charges the next envelope, unless the block would refuse it or it overdraws the quota too far.
    fn charge(&mut self, chain: &Chain, pooled: &Pooled, time_nano: i64) -> Result<(), String> {
        let (sender, quota) = (pooled.envelope.sender(), chain.config().limits.actor_daily_bytes);
        let key = StateKey::quota(sender);
        // If the quota cannot be read, keep the envelope and leave the check to execution.
        let Some(mut used) = self
            .used
            .get(&key)
            .copied()
            .or_else(|| chain.quota_use(sender).ok())
        else {
            return Ok(());
        };
        let certificate = pooled.certificate.digest();
        // Execution charges for a new certificate before it checks the envelope.
        if !self.certificates.contains(&certificate) && matches!(chain.certificate(&certificate), Ok(None)) {
            used = used.after_certificate(pooled.certificate.der().len() as u64, quota, time_nano);
        }
        let fits = match &*pooled.envelope {
            batch @ Envelope::Batch(_) => {
                used.has_room(batch, quota.saturating_add(quota / OVERDRAFT_DIVISOR), time_nano)
            }
            request @ Envelope::Request(_) => used.may_be_executed(request, quota, time_nano),
        };
        if !fits {
            return Err(over_quota(sender, quota).reason);
        }
        self.certificates.insert(certificate);
        self.used.insert(
            key,
            used.after_envelope(&pooled.envelope, (0, 0), quota, time_nano),
        );
        Ok(())
    }
}

/// Returns whether a certificate has expired, is revoked, or belongs to a removed actor. Runs under the
/// pool's lock, so it verifies no signature.
fn has_ended(certificate: &Certificate, config: &InForce, time_nano: i64) -> bool {
    time_nano.div_euclid(1_000_000_000) > certificate.not_after()
        || config.revokes(certificate)
        || config.actor(&certificate.member().actor).is_none()
}

/// Refuses an envelope with a reason that asks its sender to retry. The admission check of that retry then
/// reports the exact reason.
fn send_back(intake: &Intake, pooled: &Pooled, why: &str) {
    let why = format!("it has become invalid while it waited: {why}");
    refuse(intake, pooled, &refusal(Reason::Unavailable, why));
}
