//! Derives a container's CPU and memory limits over time (docs/spec/runs.md, "CPU and memory limits").

use super::share::Share;
use crate::interval::Interval;
use e2l_ledger::Action;
use e2l_ledger::attributes::POD_SHARE;
use e2l_ledger::event::{Event, Observation, Resources};
use std::collections::BTreeSet;

/// The longest time between the inspection of a container and the `received_nano` of the event that carries
/// the result, in nanoseconds.
const INSPECTED_WITHIN: i64 = 2_000_000_000;

/// Most earlier readings that new limits replace after a clock was set back. It bounds the time that a history takes.
const MAX_OUTDATED: usize = 256;

/// A time, and the container's own limits starting at that time. `None` stands for unknown limits.
pub type LimitsSince = (i64, Option<Share>);

/// The limits that one event reports.
#[derive(Debug, Clone)]
struct LimitReading {
    since: i64,
    limits: Option<Resources>,
    /// When the collector received the event. The collector inspected the container only after that, so the
    /// limits may be newer than the event.
    read: i64,
    /// Whether the limits may have been different before this event. A start does not change them.
    is_change: bool,
    /// Whether the event is an inferred start, whose limits may have been read long after the start.
    is_late: bool,
}

impl LimitReading {
    fn unknown(since: i64) -> Self {
        Self {
            since,
            limits: None,
            read: i64::MIN,
            is_change: true,
            is_late: false,
        }
    }

    /// Returns the interval between this reading and the next, if the limits changed in it without an event.
    fn unrecorded_change(&self, next: &Self) -> Option<Interval> {
        let is_unrecorded = !next.is_change && self.limits != next.limits;
        is_unrecorded.then(|| Interval::new(self.read.clamp(self.since, next.since), next.since))
    }
}

/// Accumulates the limits that a container's events report, in ledger order.
#[derive(Debug, Clone, Default)]
pub struct LimitHistory {
    readings: Vec<LimitReading>,
    /// Copies of the readings that came with inferred starts. Each copy applies from when the limits were
    /// read, not from the start.
    late: Vec<LimitReading>,
    /// Time of the last `update` event that arrived while no limits were known yet.
    unread_until: Option<i64>,
    /// Whether an `update` came without limits.
    pub has_unread_update: bool,
    /// Whether the clock was set back, so that newer limits can have an earlier time.
    pub is_clock_set_back: bool,
}

impl LimitHistory {
    /// Adds the limits that an event reports, which apply from `since` on.
    pub fn note(&mut self, event: &Event, limits: &Resources, since: i64) {
        let action = Action::of(&event.action);
        let is_update = action == Action::Update;
        // A share of a pod's limits is computed for the event's time, and not read afterwards.
        let is_share = event.attributes.contains_key(POD_SHARE);
        if is_update && !is_share {
            self.forget_read_after(event.time_nano, limits);
        }
        let reading = LimitReading {
            since,
            limits: Some(limits.clone()),
            read: event.received_nano,
            is_change: is_update || is_share || self.readings.is_empty(),
            is_late: action == Action::Start && event.observation == Observation::Inferred,
        };
        if self.is_clock_set_back && !reading.is_late {
            let outdated = self
                .readings
                .iter_mut()
                .rev()
                .take(MAX_OUTDATED)
                .filter(|older| older.since > since);
            outdated.for_each(|older| older.since = since);
        }
        self.late.extend(reading.is_late.then(|| LimitReading {
            since: since.max(reading.read),
            is_change: false,
            ..reading.clone()
        }));
        // Most containers have one, and a first push would make room for four.
        self.readings.reserve_exact(usize::from(self.readings.is_empty()));
        self.readings.push(reading);
    }

    /// Handles a change to the limits `new` at the time `change`. A reading that was taken after the change
    /// shows the new limits. If such a reading is dated before the change, it is wrong, and is dropped.
    fn forget_read_after(&mut self, change: i64, new: &Resources) {
        let is_after = |reading: &LimitReading| {
            // The inspection follows the event's arrival, so it can see a change that is reported later.
            let may_be_after = reading.read.saturating_add(INSPECTED_WITHIN) >= change;
            reading.read >= change || may_be_after && reading.limits.as_ref() == Some(new)
        };
        let mut unknown = None;
        while let Some(last) = self.readings.pop_if(|last| last.since < change && is_after(last)) {
            unknown = last.is_change.then_some(last.since).or(unknown);
        }
        self.readings.extend(unknown.map(LimitReading::unknown));
    }

    /// Notes an `update` event. Call it before [`Self::note`] for the same event.
    pub fn note_update(&mut self, event: &Event) {
        self.has_unread_update |= event.facts.as_ref().is_none_or(|facts| facts.resources.is_none());
        if self.readings.is_empty() && event.observation == Observation::Observed {
            self.unread_until = Some(event.time_nano);
        }
    }

    /// Moves the limits of each inferred start to the time when they were read, which may be long after the
    /// start. They are not certain for the time before that.
    pub fn redate_late_readings(&mut self) {
        self.readings.retain(|reading| !reading.is_late);
        let changes = self
            .readings
            .iter()
            .filter(|reading| reading.is_change && reading.limits.is_some());
        let changes: BTreeSet<i64> = changes.map(|reading| reading.since).collect();
        // If the limits changed just before the collector inferred the start, its inspection may have
        // preceded the change. So drop that reading.
        self.late.retain(|late| {
            changes
                .range(late.since.saturating_sub(INSPECTED_WITHIN)..=late.since)
                .next()
                .is_none()
        });
        self.readings.append(&mut self.late);
        self.readings.sort_by_key(|reading| reading.since);
        if let (Some(update), Some(first)) = (self.unread_until, self.readings.first_mut()) {
            first.since = update;
            self.readings.insert(0, LimitReading::unknown(0));
        }
    }

    /// Returns the limits over time, ascending, and the intervals in which they changed without an event.
    pub fn held(mut self) -> (Vec<LimitsSince>, Vec<Interval>) {
        self.readings.sort_by_key(|reading| reading.since);
        let pairs = self.readings.iter().zip(self.readings.iter().skip(1));
        let unrecorded = pairs
            .filter_map(|(reading, next)| reading.unrecorded_change(next))
            .collect();
        self.readings
            .dedup_by(|next, before| next.limits == before.limits);
        // A CPU set can be a long text, so it is parsed only after duplicates are removed.
        let held = |reading: &LimitReading| (reading.since, reading.limits.as_ref().map(Share::of));
        (self.readings.iter().map(held).collect(), unrecorded)
    }
}
