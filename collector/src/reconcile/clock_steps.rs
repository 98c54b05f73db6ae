//! Finds the moments at which a container engine's clock was set, and tells each container's history.
//!
//! The engine's clock is compared with the collector's monotonic clock, whose readings are called *steady*. An event
//! that arrives just after its time shows that the offset between the two is unchanged. Any other event calls for a
//! measurement before it is recorded. So a step is recorded before the first event that has the new clock.

use super::{ClockStep, Known, inferred};
use crate::base::clock::Ahead;
use crate::events::{gap, own_event};
use e2l_ledger::Action;
use e2l_ledger::attributes::STEPPED;
use e2l_ledger::event::{Event, EventKind};
use std::ops::RangeInclusive;

/// The reason of a gap in which it is unknown by which clock events are dated.
const CLOCK_SET: &str = "the engine's clock was set while it was not read";
/// The time from an event to its arrival that needs no explanation, in nanoseconds.
const USUAL_DELAY: RangeInclusive<i64> = -500_000_000..=1_000_000_000;

impl ClockStep {
    /// Returns the reports of this step: the step, and a gap if it fell into a time in which events were not read.
    /// `now_nano` is by the collector's clock.
    pub fn reports(self, collector: &str, now_nano: i64) -> Vec<Event> {
        let times = [
            ("stepped_nano", self.by_nano),
            ("from", self.from_nano),
            ("to", self.doubtful_until),
        ];
        let attributes = times.map(|(name, nano)| (name, nano.to_string()));
        let step = own_event(
            collector,
            Action::CLOCK,
            attributes.into_iter().chain([("whose", "engine".to_owned())]),
            now_nano,
        );
        let unread = (
            self.by_new_clock(self.from_nano),
            self.by_new_clock(self.doubtful_until),
        );
        let gap = (unread.0 < unread.1).then(|| gap::unproven(collector, CLOCK_SET, unread));
        [step].into_iter().chain(gap).collect()
    }

    fn by_new_clock(self, nano: i64) -> i64 {
        nano.saturating_add(self.by_nano).max(1)
    }

    /// Returns a `clock` event for each container that runs, or whose times the clock will show again.
    pub(super) fn of_containers(self, known: &Known, now_nano: i64) -> Vec<Event> {
        let from = self.widened(known).from_nano;
        let each = known.containers().filter_map(|id| {
            let container = known.container(id)?;
            let time_nano = self.by_new_clock(container.last_nano.clamp(from, self.from_nano));
            let mut event =
                inferred::inferred(EventKind::Container, id, (Action::CLOCK, time_nano), now_nano);
            event
                .attributes
                .insert(STEPPED.to_owned(), self.by_nano.to_string());
            (container.phase.is_alive() || container.last_nano > self.by_new_clock(from)).then_some(event)
        });
        each.collect()
    }

    /// If a container's event may be dated by the old clock, returns a gap from that time to the one that the new
    /// clock would have shown.
    pub(super) fn doubt(self, event: &Event) -> Option<Event> {
        let facts = event.facts.as_ref();
        let inspected = facts.and_then(|facts| facts.finished_nano.or(facts.started_nano));
        let old = inspected.unwrap_or(event.time_nano);
        (changes_usage(event) && (self.from_nano + 1..self.doubtful_until).contains(&old)).then(|| {
            let new = self.by_new_clock(old);
            let mut gap = gap::unproven(&event.actor_id, CLOCK_SET, (old.min(new), old.max(new)));
            gap.attributes
                .insert(STEPPED.to_owned(), self.by_nano.to_string());
            gap
        })
    }
}

/// Returns whether usage depends on the time of this event.
pub fn changes_usage(event: &Event) -> bool {
    use Action::{Destroy, Die, Pause, Start, Unpause, Update};
    event.kind == EventKind::Container
        && matches!(
            Action::of(&event.action),
            Start | Die | Pause | Unpause | Update | Destroy
        )
}

/// Follows how far a container engine's clock is ahead of the steady one. All times are nanoseconds.
#[derive(Debug, Default)]
pub struct StepFinder {
    /// `None` before the first measurement.
    offset: Option<Ahead>,
    /// The last time of the engine's clock at which that offset held.
    confirmed_nano: i64,
    /// Whether events may have happened since then that were not confirmed.
    has_doubts: bool,
}

impl StepFinder {
    /// Notes an event of `time_nano` that arrived at `steady`. Returns whether it shows that the clock was not set.
    pub fn confirms(&mut self, time_nano: i64, steady: i64) -> bool {
        let fits = self.offset.is_some_and(|offset| fits(offset, time_nano, steady));
        if fits {
            self.confirmed_nano = self.confirmed_nano.max(time_nano);
        }
        fits
    }

    /// Returns whether an offset may be the known one.
    pub fn agrees(&self, offset: Ahead) -> bool {
        self.offset.is_some_and(|known| !offset.differs_from(known))
    }

    /// Adopts an offset that [agrees](Self::agrees), so that a clock's slow drift never adds up to a step.
    pub fn follow_drift(&mut self, offset: Ahead) {
        self.offset = Some(offset).filter(|offset| offset.is_precise()).or(self.offset);
    }

    /// Notes a time up to which the clock was not set, and all events were read.
    pub fn confirm_until(&mut self, time_nano: Option<i64>) {
        self.confirmed_nano = time_nano.map_or(self.confirmed_nano, |nano| nano.max(self.confirmed_nano));
    }

    /// Notes that events may be missing, or that a measurement has failed.
    pub fn doubt(&mut self) {
        self.has_doubts = true;
    }

    /// Notes the offset at `steady`, and returns the step if there was one. `cause` has the time and the arrival of the
    /// event that has called for the measurement, if any.
    pub fn measured(&mut self, offset: Ahead, steady: i64, cause: Option<(i64, i64)>) -> Option<ClockStep> {
        let has_doubts = std::mem::take(&mut self.has_doubts)
            || cause.is_some_and(|(time, steady)| !fits(offset, time, steady));
        let step = self
            .offset
            .filter(|known| offset.differs_from(*known))
            .map(|known| ClockStep {
                by_nano: offset.middle_nano().saturating_sub(known.middle_nano()),
                from_nano: self.confirmed_nano,
                doubtful_until: if has_doubts {
                    steady.saturating_add(known.most_nano)
                } else {
                    self.confirmed_nano
                },
            });
        // A slow answer says less than an earlier quick one.
        if step.is_some() || self.offset.is_none() || offset.is_precise() {
            self.offset = Some(offset);
        }
        self.confirmed_nano = steady.saturating_add(offset.least_nano);
        step
    }
}

fn fits(offset: Ahead, time_nano: i64, steady: i64) -> bool {
    USUAL_DELAY.contains(
        &steady
            .saturating_add(offset.middle_nano())
            .saturating_sub(time_nano),
    )
}
