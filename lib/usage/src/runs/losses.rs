//! A collector that loses its spool forgets which containers ran. It records those again that still run, but never the end of the others.

use super::interval::Interval;
use super::life::{Unknown, Why};
use e2l_ledger::event::report::{Gap, GapKind};
use std::ops::RangeInclusive;

/// Height and index of an event on the ledger.
pub type LedgerPlace = (u64, u32);

/// One loss of a spool.
#[derive(Debug, Clone, Copy)]
pub struct Loss {
    /// Where its gap is recorded.
    pub place: LedgerPlace,
    /// When events may be missing.
    pub time: Interval,
}

impl Loss {
    /// When a run has ended that this loss has cut off. Its certain part ends within `bounds`.
    pub fn end_of_run(&self, bounds: RangeInclusive<i64>) -> Unknown {
        let certain = self.time.from.max(*bounds.start()).min(*bounds.end());
        Unknown {
            time: Interval::new(certain, self.time.to),
            why: Why::Gap(GapKind::Reset),
        }
    }

    /// The loss that a gap of the time `now_nano` reports, if any. `last_word` is when the collector had reported last before it.
    pub fn of(gap: &Gap, now_nano: i64, place: LedgerPlace, last_word: Option<i64>) -> Option<Self> {
        // An older copy names its own age, but the ledger is complete up to the last report.
        let time = Interval::new(gap.from.max(last_word).unwrap_or(now_nano), now_nano);
        (gap.kind() == GapKind::Reset).then_some(Self { place, time })
    }
}
