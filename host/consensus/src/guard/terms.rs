//! Which terms a node accepts from others.
//!
//! A huge term would end all elections, so terms need a bound. All honest nodes need the same bound, or a
//! liar could lift one of them to a term that the others refuse. The bound is therefore the slowest of the
//! voters' clocks, in microseconds.

/// Terms up to this one are accepted whatever the clocks say. Honest elections never get further.
const HONEST_TERMS: u64 = 1 << 32;
/// How far above its own term a node always accepts, so that elections continue when a clock is set back. A
/// liar can raise the term by this much per disk write, which is slower than the clock's bound grows.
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
