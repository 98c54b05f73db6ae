//! Finds the reports that a collector dated too late, because its clock was ahead.
//!
//! Such a report could end a gap in the future, which would make all pauses uncertain until then. We correct
//! a report only if both its block and a later report of the same collector are dated before it. The block
//! alone is not enough, because a leader can backdate blocks. The later report alone is not enough, because
//! the clock may have been wrong only then.

use e2l_ledger::Action;
use e2l_ledger::event::Event;

/// A collector's report whose time may need correcting.
#[derive(Debug, Clone, Copy)]
pub enum Report {
    /// The collector's first event about itself that is not a gap.
    First,
    /// The gap with this index in the collector's list of gaps.
    Gap(usize),
}

/// A report that is dated later than its block, so its collector's clock may have been ahead. All times are
/// nanoseconds since the Unix epoch.
#[derive(Debug, Clone)]
struct Suspect {
    report: Report,
    received_nano: i64,
    block_time_nano: i64,
    /// The earliest receive time of the `clock` and `engine` events between this report and the next suspect
    /// one.
    later_nano: i64,
}

/// Detects reports that were dated by a fast clock, from a collector's own events in ledger order.
#[derive(Debug, Clone, Default)]
pub struct FastClock(Vec<Suspect>);

impl FastClock {
    /// Adds the next event. `report` is set if the event is the collector's first report, or a gap.
    pub fn note(&mut self, event: &Event, report: Option<Report>, block_time_nano: i64) {
        // A collector records `clock` when its clock jumps, and `engine` after each start. Heartbeats must
        // not serve as the later report, because readers may skip them.
        if let (Action::Clock | Action::Engine, Some(last)) = (Action::of(&event.action), self.0.last_mut()) {
            last.later_nano = last.later_nano.min(event.received_nano);
        }
        let ahead = report.filter(|_| event.received_nano > block_time_nano);
        self.0.extend(ahead.map(|report| Suspect {
            report,
            received_nano: event.received_nano,
            block_time_nano,
            later_nano: i64::MAX,
        }));
    }

    /// Returns the reports that were dated by a fast clock, each with the latest time at which it can really
    /// have been made.
    pub fn corrections(self) -> impl Iterator<Item = (Report, i64)> {
        let mut later_nano = i64::MAX;
        self.0.into_iter().rev().filter_map(move |suspect| {
            later_nano = later_nano.min(suspect.later_nano);
            (later_nano < suspect.received_nano)
                .then_some((suspect.report, later_nano.max(suspect.block_time_nano)))
        })
    }
}
