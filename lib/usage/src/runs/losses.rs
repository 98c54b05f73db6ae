//! A collector that loses its spool forgets which containers ran. It records those again that still run, but
//! never the end of the others.

use super::interval::Interval;
use super::life::{Unknown, Why};
use e2l_ledger::event::report::{Gap, GapKind};
use std::ops::RangeInclusive;

/// The position of an event on the ledger: its block's height, and its index in that block.
pub type LedgerPlace = (u64, u32);

/// The loss of a collector's spool. The collector forgets which containers ran. It records the running ones
/// again, but never the end of the others.
#[derive(Debug, Clone, Copy)]
pub struct Loss {
    /// The ledger position of the gap event that reports the loss.
    pub place: LedgerPlace,
    /// The interval in which events may be missing.
    pub time: Interval,
}

impl Loss {
    /// Returns the interval in which a run has ended that this loss has cut off. The run's certain part ends
    /// within `bounds`.
    pub fn end_of_run(&self, bounds: RangeInclusive<i64>) -> Unknown {
        let certain = self.time.from.max(*bounds.start()).min(*bounds.end());
        Unknown {
            time: Interval::new(certain, self.time.to),
            why: Why::Gap(GapKind::Reset),
        }
    }

    /// Returns the loss that a gap event at `now_nano` reports; `None` for other kinds of gaps. `last_word`
    /// is the time of the collector's previous report.
    pub fn of(gap: &Gap, now_nano: i64, place: LedgerPlace, last_word: Option<i64>) -> Option<Self> {
        // A spool restored from a backup dates the gap from the backup, but the ledger is complete up to the
        // last report.
        let time = Interval::new(gap.from.max(last_word).unwrap_or(now_nano), now_nano);
        (gap.kind() == GapKind::Reset).then_some(Self { place, time })
    }
}
