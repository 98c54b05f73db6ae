//! Tells a peer that sends nothing from one that only has a small share of this peer's line.
//!
//! Several peers may send a large block at once. If each copy had to be fast by itself, all would be given up on a slow line.

use e2l_client::Target;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::time::Duration;

/// Bytes a second that must arrive from all peers together while an answer is awaited.
pub const HARDLY_ANYTHING: u64 = 8 << 10;
/// Periods for which a connection may pause once its answer has begun. On a full line, TCP can starve one connection for seconds.
const SILENT_PERIODS: u32 = 3;

/// The connections over which this peer gets large answers, by actor.
#[derive(Default)]
pub struct Downloads(Mutex<BTreeMap<String, Target>>);

impl Downloads {
    /// Counts what arrives from this target, in place of the actor's earlier one.
    pub fn add(&self, actor: &str, target: &Target) {
        self.0.lock().insert(actor.to_owned(), target.clone());
    }

    /// Bytes that have arrived from all of them.
    pub fn received(&self) -> u64 {
        self.0.lock().values().map(Target::received).sum()
    }
}

/// Follows the arrival of one answer.
#[derive(Default)]
pub struct Arrival {
    /// Periods for which its connection may still be silent.
    may_pause: u32,
}

impl Arrival {
    /// Whether to wait for another period. `own` bytes have come over its connection in the last one, and `all` over all connections.
    pub fn goes_on(&mut self, own: u64, all: u64, period: Duration) -> bool {
        self.may_pause = match own {
            0 => self.may_pause.saturating_sub(1),
            _ => SILENT_PERIODS,
        };
        self.may_pause > 0 && all.max(own) >= period.as_secs() * HARDLY_ANYTHING
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PERIOD: Duration = Duration::from_secs(5);

    #[test]
    fn a_small_share_of_a_busy_line_is_enough_and_silence_is_not() {
        let busy = 100_000;
        assert!(!Arrival::default().goes_on(0, busy, PERIOD));
        assert!(!Arrival::default().goes_on(1000, 1000, PERIOD));
        let mut arrival = Arrival::default();
        let waits = [1000, 0, 1000, 0, 0, 0].map(|own| arrival.goes_on(own, busy, PERIOD));
        assert_eq!(waits, [true, true, true, true, true, false]);
    }
}
