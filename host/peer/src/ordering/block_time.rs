//! Checks of block times against the voters' clocks, and the alarms about clocks.

use crate::base::Cause;
use crate::chain::Chain;
use crate::sync::Peers;
use e2l_reader::rfc3339;
use tokio::time::Instant;

/// Why a block time is not accepted.
#[derive(Debug, thiserror::Error)]
pub enum TimeError {
    /// The time is too far ahead, or backdated. The text names the clocks.
    #[error("{0}")]
    Refused(String),
    /// This peer has just started, and cannot check its own clock yet.
    #[error("the other peers have not reported their clocks yet")]
    ClocksUnknown,
    /// The proposal may be backdated, and its signature cannot be verified. An earlier block may still bring
    /// the certificate.
    #[error("{0}")]
    SignerUnknown(String),
}

/// Checks that a block time from the leader with Raft id `leader` is not too far ahead. The leader may be
/// this peer. `reached_nano` is the latest time that was accepted before.
///
/// # Errors
/// See [`TimeError`].
pub fn check_time(peers: &Peers, leader: u64, time_nano: i64, reached_nano: i64) -> Result<(), TimeError> {
    // Always accept a time that was accepted before. If the clocks were set back, new blocks repeat the
    // ledger's time until the clocks have caught up.
    if time_nano <= reached_nano.max(peers.clocks.accepted_nano()) {
        return Ok(());
    }
    let config = peers.chain.config();
    let drift_ms = config.limits.clock_drift_ms;
    let earliest_clock = time_nano.saturating_sub(nano_of(drift_ms));
    if peers.process.now_nano() < earliest_clock {
        return Err(TimeError::Refused(format!(
            "its time {} is more than {drift_ms} ms ahead of this peer's clock: check both clocks, and see \"A clock was ahead\" in \
             docs/how-to/alarms.md",
            rfc3339(time_nano),
        )));
    }
    // This peer's own clock may be ahead too, so the clocks of a majority must accept the time. The leader
    // counts as accepting, whatever clock it reports.
    let leader = config
        .actor_of_raft_id(leader)
        .map(|(actor, _)| actor.name.as_str());
    let followers = || {
        peers
            .chain
            .other_voters(&config)
            .filter(|actor| Some(*actor) != leader)
    };
    let (now, voters) = (Instant::now(), config.voters().count());
    let refusing = peers.clocks.before(followers(), earliest_clock, now);
    let unknown = followers().filter(|actor| peers.clocks.of(actor, now).is_none());
    if 2 * (refusing.len() + unknown.count()) < voters {
        return Ok(());
    }
    if peers.clocks.has_just_started(now) && 2 * refusing.len() < voters {
        return Err(TimeError::ClocksUnknown);
    }
    // No known clock objects, but too few are known. Accept, because a follower that reaches only its leader
    // has to rely on its own clock.
    if refusing.is_empty() {
        return Ok(());
    }
    Err(TimeError::Refused(format!(
        "its time {} is ahead of the clocks of {}, and no majority is known to accept it: check this peer's clock",
        rfc3339(time_nano),
        refusing.join(", ")
    )))
}

/// Returns the slowest clock among this peer and the other voters, in nanoseconds since the Unix epoch.
pub fn slowest_clock_nano(peers: &Peers) -> i64 {
    let config = peers.chain.config();
    let others = peers
        .clocks
        .slowest_nano(peers.chain.other_voters(&config), Instant::now());
    others.min(peers.process.now_nano())
}

/// Raises or clears the alarm that another voter's clock differs from this peer's by more than
/// `clock_drift_ms`.
pub fn compare_clocks(peers: &Peers) {
    let (config, now, own_nano) = (peers.chain.config(), Instant::now(), peers.process.now_nano());
    let (others, drift) = (
        || peers.chain.other_voters(&config),
        nano_of(config.limits.clock_drift_ms),
    );
    let behind = peers.clocks.before(others(), own_nano.saturating_sub(drift), now);
    let ahead = peers.clocks.after(others(), own_nano.saturating_add(drift), now);
    let said = [("ahead of", behind), ("behind", ahead)].into_iter();
    let said: Vec<String> = said
        .filter(|(_, actors)| !actors.is_empty())
        .map(|(relation, actors)| format!("{relation} that of {}", actors.join(" and ")))
        .collect();
    if said.is_empty() {
        return peers.process.alarms.clear(&Cause::ClockDrift);
    }
    let alarm = format!(
        "this peer's clock is more than {} ms {}: synchronise the clocks, or a faulty peer can stop ordering",
        config.limits.clock_drift_ms,
        said.join(", and ")
    );
    peers.process.alarms.raise(Cause::ClockDrift, alarm);
}

/// Raises or clears the alarm that the newest block is dated in the future. Quotas refill by block time, so
/// they do not refill until the clocks reach that date.
pub fn check_ledger_time(chain: &Chain) {
    let newest = chain.newest().header;
    let drift = nano_of(chain.anchor.config_at(newest.height).limits.clock_drift_ms);
    if newest.time_nano <= chain.process.now_nano().saturating_add(drift) {
        return chain.process.alarms.clear(&Cause::LedgerAhead);
    }
    let alarm = format!(
        "the ledger's time {} is ahead of this peer's clock. If this clock is right, quotas do not refill until then",
        rfc3339(newest.time_nano)
    );
    chain.process.alarms.raise_once(Cause::LedgerAhead, alarm);
}

fn nano_of(milliseconds: u64) -> i64 {
    i64::try_from(milliseconds.saturating_mul(1_000_000)).unwrap_or(i64::MAX)
}
