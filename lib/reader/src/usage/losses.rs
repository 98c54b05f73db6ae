//! A collector that loses its spool forgets which containers ran. It records those again that still run, but never the end of the others.

use super::interval::Interval;
use super::life::{Unknown, Why};
use e2l_ledger::event::{Event, Observation};
use std::ops::RangeInclusive;

/// Height and index of an event on the ledger.
pub type LedgerPlace = (u64, u32);

/// The reason of a gap after which a collector has begun with an empty spool. This gap names no times.
const LOST: &str = "spool lost";
/// The reason of a gap after which it has given up an older copy of its spool.
const OLDER_COPY: &str = "spool restored from an older copy";
/// The reason of a gap after which it has begun anew because the ledger had lost its batches. This gap names no times either.
const LEDGER_LOST: &str = "ledger lost batches";

/// One loss of a spool.
#[derive(Debug, Clone, Copy)]
pub struct Loss {
    /// Where its gap is recorded.
    pub place: LedgerPlace,
    /// When events may be missing.
    pub time: Interval,
    /// The gap's reason.
    pub reason: &'static str,
}

impl Loss {
    /// When a run has ended that this loss has cut off. Its certain part ends within `bounds`.
    pub fn end_of_run(&self, bounds: RangeInclusive<i64>) -> Unknown {
        let certain = self.time.from.max(*bounds.start()).min(*bounds.end());
        Unknown {
            time: Interval::new(certain, self.time.to),
            why: Why::Gap(self.reason.to_owned()),
        }
    }

    /// The loss that a collector's event reports, if any. `last_word` is when the collector had reported last before it.
    pub fn of(event: &Event, place: LedgerPlace, last_word: Option<i64>) -> Option<Self> {
        let said = event.attributes.get("reason");
        let said = said.filter(|_| event.observation == Observation::Gap)?;
        let reason = [LOST, OLDER_COPY, LEDGER_LOST]
            .into_iter()
            .find(|reason| reason == said)?;
        // An older copy names its own age, but the ledger is complete up to the last report.
        let from = event.attributes.get("from").and_then(|from| from.parse().ok());
        let from = from.max(last_word).unwrap_or(event.time_nano);
        Some(Self {
            place,
            time: Interval::new(from, event.time_nano),
            reason,
        })
    }
}
