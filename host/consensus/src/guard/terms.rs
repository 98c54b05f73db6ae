//! Which terms a node accepts from others.
//!
//! After a term near `u64::MAX` no more elections could be held, so terms need a bound. All honest nodes need
//! the same bound, or a malicious node could raise one node's term to a value that the others refuse. The
//! bound is therefore the time on the slowest of the voters' clocks, in microseconds.

/// Terms up to this one are accepted whatever the clocks say. Honest elections never get further.
const HONEST_TERMS: u64 = 1 << 32;
/// A node always accepts terms up to this far above its own, so that elections continue when a clock is set
/// back. A malicious node gains only this many terms per disk write, and the bound from the clocks grows
/// faster than that.
const STEP: u64 = 16;

/// The highest term that a node in term `own` accepts. `clock_nano` is from
/// [`Application::slowest_clock_nano`](crate::Application::slowest_clock_nano).
pub(crate) fn highest_term(own: u64, clock_nano: i64) -> u64 {
    let by_clock = u64::try_from(clock_nano / 1000).unwrap_or(0);
    by_clock.max(HONEST_TERMS).max(own.saturating_add(STEP))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_slow_clock_forbids_jumps_and_no_ordinary_election() {
        let (now_nano, lifted) = (1_800_000_000_000_000_000, 1_800_000_000_000_000);
        assert_eq!(highest_term(7, now_nano), lifted);
        assert_eq!(highest_term(7, i64::MIN), HONEST_TERMS);
        assert_eq!(highest_term(lifted, 0), lifted + STEP);
    }
}
