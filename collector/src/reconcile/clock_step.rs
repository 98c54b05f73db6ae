//! A step of a container engine's clock, as the spool's events report it.

use super::Known;
use e2l_ledger::Action;
use e2l_ledger::event::{Event, EventKind};

/// A step of a container engine's clock. Times are by the clock before it, in nanoseconds since the Unix epoch.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct ClockStep {
    /// By how much the clock was set forward.
    pub by_nano: i64,
    /// The last time at which it had not been set.
    pub from_nano: i64,
    /// Events from `from_nano` up to this time may have either clock. All later ones have the new clock.
    pub doubtful_until: i64,
}

impl ClockStep {
    /// Moves the step before the gaps that no comparison has covered: the events inferred from those may have either
    /// clock too.
    pub(super) fn widened(self, known: &Known) -> Self {
        let ids = known.containers().map(String::as_str).chain([""]);
        let gaps = ids.filter_map(|id| known.unread(id));
        Self {
            from_nano: gaps.map(|gap| gap.start).fold(self.from_nano, i64::min),
            ..self
        }
    }

    /// Reads a collector's report of a step.
    pub(super) fn of(event: &Event) -> Option<Self> {
        let number = |name: &str| event.attributes.get(name)?.parse().ok();
        let is_step = event.kind == EventKind::Collector && Action::of(&event.action) == Action::Clock;
        is_step.then(|| {
            Some(Self {
                by_nano: number("stepped_nano")?,
                from_nano: number("from")?,
                doubtful_until: number("to")?,
            })
        })?
    }
}
