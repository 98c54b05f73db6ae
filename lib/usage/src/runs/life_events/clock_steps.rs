//! Keeps a container's times apart when its container engine's clock is set (docs/spec/runs.md, "Clocks").
//!
//! The events between two such steps are an *era*. Each era's runs are derived on their own, and a run that goes on
//! has one part in each.

use super::{LifeEvents, Moment};
use crate::collector::watch::Watch;
use crate::interval::{Interval, merged};
use crate::runs::life::{ClockStep, End, Life};
use e2l_ledger::Action;
use e2l_ledger::attributes::STEPPED;
use e2l_ledger::event::{Event, EventKind};
use std::mem::take;
use std::ops::RangeInclusive;

/// If a container's event says that the clock was set, returns by how many nanoseconds it was set forward.
pub fn clock_step(event: &Event) -> Option<i64> {
    let is_step = event.kind == EventKind::Container && Action::of(&event.action) == Action::Clock;
    is_step.then(|| event.attributes.get(STEPPED)?.parse().ok())?
}

fn exact(nano: i64) -> Moment {
    Moment { nano, is_exact: true }
}

impl LifeEvents {
    /// Returns whether an event says that the clock was set.
    pub fn is_clock_set(&self) -> bool {
        !self.earlier.is_empty()
    }

    pub(super) fn eras(&self) -> impl Iterator<Item = &Self> {
        self.earlier.iter().chain([self])
    }

    /// Maps the start that an event reports to the start of that run's part in this era.
    pub(super) fn part_start(&self, started_nano: i64) -> i64 {
        let continued = self
            .continued
            .filter(|(start, _)| start.is_close_to(exact(started_nano)));
        continued.map_or(started_nano, |(_, since)| since)
    }

    /// Takes a reported run for the continued one if it went on during the last step. The container was then restarted
    /// before that step without a recorded event, and no later event would end the continuation.
    pub(super) fn notice_restart(&mut self, started_nano: Option<i64>, until: i64) {
        if let Some(started) = started_nano
            && let Some((first, since)) = self.continued
            && first.nano < started
            && Interval::new(started, until).contains(since)
            && let Some(run) = self.started_at(since).and_then(|at| self.runs.get_mut(at))
            && run.ended.is_none()
        {
            self.continued = Some((exact(started), since));
        }
    }

    /// Begins a new era at the time of a `clock` event.
    pub(super) fn set_clock(&mut self, event: &Event) {
        let Some(by) = clock_step(event) else { return };
        let now = event.time_nano;
        let mut ended = take(self);
        let step = ClockStep {
            old: now.saturating_sub(by),
            new: now,
        };
        let interrupted = ended.interrupt(step.old);
        ended.ending_step = Some(step);
        *self = Self {
            limits: take(&mut ended.limits),
            gpus: take(&mut ended.gpus),
            earlier: take(&mut ended.earlier),
            names_processes: ended.names_processes,
            restated_since: ended.restated_since.map(|_| i64::MIN),
            process: ended.process.take(),
            first: Some(now),
            is_from_creation: ended.is_from_creation,
            continued: interrupted.map(|(start, _)| (start, now)),
            ..Self::default()
        };
        self.limits.is_clock_set_back |= by < 0;
        if let Some((_, since)) = interrupted {
            let is_paused = ended.pauses.last().is_some_and(|(at, is_paused)| {
                *is_paused && *at >= since && ended.found_running.iter().all(|found| found <= at)
            });
            self.pauses.extend(is_paused.then_some((now, true)));
            self.begin(exact(now));
        }
        self.earlier.push(ended);
    }

    /// Ends the part of the run that goes on at `until`. Returns the starts of its first part and of this one;
    /// `None` if no run goes on.
    fn interrupt(&mut self, until: i64) -> Option<(Moment, i64)> {
        // Nothing else would end the run that starts last, even if an earlier one was reported after it.
        let at = self
            .current()
            .or_else(|| Some(self.runs.last_before(|_| true)?.0))?;
        let run = self.runs.get_mut(at).filter(|run| run.ended.is_none())?;
        run.ended = Some((exact(until), End::ClockSet));
        let continued = self.continued.filter(|(_, since)| *since == run.started.nano);
        Some(continued.unwrap_or((run.started, run.started.nano)))
    }

    /// Cuts `held` to the times that the clock has shown in this era alone. Inventories name no era, and count only then.
    pub(super) fn unambiguous(&self, held: &RangeInclusive<i64>) -> RangeInclusive<i64> {
        let steps = self.earlier.iter().filter_map(|era| era.ending_step);
        steps.map(ClockStep::after).fold(*held.start(), i64::max)..=*held.end()
    }

    /// Adds the runs of the earlier eras to `life`, which has those of this one.
    pub(super) fn add_earlier(
        &mut self,
        life: &mut Life,
        id: &str,
        watch: &Watch,
        held: &RangeInclusive<i64>,
    ) {
        if !self.is_clock_set() {
            return;
        }
        let mut possible = life.possible_times();
        life.clock_steps = self.earlier.iter().filter_map(|era| era.ending_step).collect();
        // An era's inventories are those before each later step, and after each earlier one.
        let mut ends = Vec::from_iter(life.clock_steps.iter().rev().scan(*held.end(), |end, step| {
            *end = step.old.min(step.new).min(*end);
            Some(*end)
        }));
        let mut begin = *held.start();
        for mut era in take(&mut self.earlier) {
            let mut part = era.runs_by_one_clock(id, watch, begin..=ends.pop().unwrap_or(i64::MIN));
            begin = era.ending_step.map_or(begin, |step| step.after().max(begin));
            possible.extend(part.possible_times());
            life.runs.append(&mut part.runs);
            life.unknown.append(&mut part.unknown);
            life.unknown_pauses.append(&mut part.unknown_pauses);
            life.unknown_limits.append(&mut part.unknown_limits);
        }
        life.runs.sort_by_key(|run| run.time.from);
        possible.sort_unstable();
        let mut reached = i64::MIN;
        for time in possible {
            life.repeated
                .extend(time.common(Interval::new(i64::MIN, reached)));
            reached = reached.max(time.to);
        }
    }
}

impl Life {
    /// Returns the times in which the container ran, or may have run.
    fn possible_times(&self) -> Vec<Interval> {
        merged(
            self.runs
                .iter()
                .map(|run| run.time)
                .chain(self.unknown_times())
                .collect(),
        )
    }
}
