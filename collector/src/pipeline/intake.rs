//! Spools the source's events, and the events that are inferred from the container engine's state.

use super::Pipeline;
use crate::base::clock::now_nano;
use crate::base::stats::SharedStats;
use crate::events::gap;
use crate::events::oom;
use crate::events::recent::fingerprint;
use crate::reconcile::{self, Context};
use crate::recording::{self, Recorded, Recorder};
use crate::source::{EngineState, Sourced};
use e2l_ledger::Action;
use e2l_ledger::event::{Event, EventKind, Observation};

impl Pipeline {
    /// Compares a snapshot of the container engine's state with the recorded events, and spools the events
    /// that were missed.
    pub(super) fn reconcile(
        &mut self,
        EngineState {
            mut inventory,
            inspected_nano,
            ahead,
            again,
            ..
        }: EngineState,
    ) {
        let milliseconds = ahead.middle_nano() / 1_000_000;
        self.stats.change(|stats| stats.engine_ahead_ms = milliseconds);
        if self.has_room() && self.clocks.engine.needs_report(ahead) {
            self.record_clock_offset("engine", ahead);
        }
        let now_nano = now_nano();
        // The clock may have been set back since the inspection.
        let inspected_nano = inspected_nano.min(now_nano);
        let context = Context {
            opened_nano: self.spool.opened_nano(),
            now_nano: inspected_nano.saturating_add(ahead.surely_nano()),
            dequeued_nano: now_nano,
            labels_from: self.labels.from,
        };
        let early = self.pods.divide_snapshot(self.spool.recorded(), &mut inventory);
        let mut plan = reconcile::plan(self.spool.recorded(), &inventory, &context);
        plan.again.extend(early);
        plan.events
            .extend(self.uninspected.gaps(self.spool.recorded(), &inventory, &context));
        let mut last_id = String::new();
        for event in plan.events {
            // If the disk is nearly full, stop between two containers. The next comparison handles the
            // remaining ones.
            if event.actor_id != last_id && self.spool.fills_disk() {
                return;
            }
            last_id.clone_from(&event.actor_id);
            if !matches!(Action::of(&event.action), Action::Relabel | Action::Running) {
                tracing::warn!(
                    kind = %event.kind, action = %event.action, id = %event.actor_id, observed = %event.observation,
                    "the container engine's state shows a missed event: it is inferred"
                );
            }
            self.take(Sourced::once(event, now_nano));
        }
        self.spool.note_comparison(&inventory);
        self.restate_engine(now_nano);
        self.unsettled += plan.again.len();
        if inventory.listed.is_some() {
            let unsettled = std::mem::take(&mut self.unsettled);
            if inventory.whole && !self.spool.recorded().is_far_beyond(inventory.asked_at) {
                self.take_inventory(&inventory, unsettled, inspected_nano);
            }
        }
        self.report_confirmed_runs();
        if !plan.again.is_empty() {
            // This fails only when the collector stops.
            let _ = again.send(plan.again);
        }
        self.inspect_again = Some(again);
    }

    /// Adopts the newest list of recorded labels. If the list has changed, has all containers inspected
    /// again, so that their labels are recorded under the new list.
    pub(super) fn follow_labels(&mut self) {
        if self.labels.follow(&self.anchor)
            && let Some(again) = &self.inspect_again
        {
            // This fails only when the collector stops.
            let _ = again.send(self.spool.recorded().containers().cloned().collect());
        }
    }

    /// Spools an event, unless it is a duplicate, or the recording rules or the throttle drop it.
    pub(super) fn take(&mut self, sourced: Sourced) {
        let Sourced {
            mut event,
            print,
            number,
            since_nano,
            ended_runs,
            pod,
            ..
        } = sourced;
        // Only the container engine's own events can be repeats, not the collector's reports.
        let is_from_engine = event.observation == Observation::Observed && event.kind != EventKind::Collector;
        let repeats = self.options.repeats && is_from_engine;
        let print = repeats.then(|| print.unwrap_or_else(|| fingerprint(&event)));
        if print.is_some_and(|print| self.spool.knows(&print)) {
            self.stats.change(|stats| stats.repeats += 1);
            return;
        }
        reconcile::drop_outdated_start(self.spool.recorded(), &mut event);
        if let Some(print) = print
            && self.spool.recorded().has_inferred(&event)
        {
            self.spool.leave_out(print);
            self.stats.change(|stats| stats.repeats += 1);
            return;
        }
        // Missed events are inferred only for container engines. Other sources are recorded as they are.
        let missed = match self.options.repeats {
            true => reconcile::before(self.spool.recorded(), &event, ended_runs, now_nano()),
            false => Vec::new(),
        };
        for missed in missed {
            if Action::of(&missed.action) != Action::Clock {
                tracing::warn!(
                    action = %missed.action, id = %missed.actor_id, observed = %missed.observation,
                    "an event shows that an earlier one was missed: that one is inferred"
                );
            }
            self.take(Sourced::once(missed, since_nano));
        }
        for update in self
            .pods
            .divide(self.spool.recorded(), &mut event, pod.as_deref())
        {
            self.take(Sourced::once(update, since_nano));
        }
        if event.kind == EventKind::Collector && event.actor_id == self.spool.sender().to_string() {
            reconcile::narrow_gap(self.spool.recorded(), &mut event, now_nano());
            if Action::of(&event.action) == Action::Engine {
                self.engine_report = Some(event.clone());
            }
        }
        reconcile::annotate(self.spool.recorded(), &mut event);
        oom::judge(&mut event);
        self.labels.apply(&mut event, self.options.limits.event_bytes);
        if Action::of(&event.action) == Action::Relabel
            || self.spool.recorded().container(&event.actor_id).is_none()
        {
            self.labels.mark(&mut event);
        }
        if !is_recorded(&mut self.recorder, &self.stats, &mut event) {
            self.spool.pass_over(&event, print);
            self.spool.touch(&event.actor_id, number);
            return;
        }
        if !self.passes_throttle(&mut event) {
            // Remember the skipped event's fingerprint: after a restart, the container engine may send the
            // event again.
            print.into_iter().for_each(|print| self.spool.leave_out(print));
            return;
        }
        let mut event = self.acceptable(event);
        self.spool.take(&mut event, print, since_nano);
        self.spool.touch(&event.actor_id, number);
        self.stats.change(|stats| {
            stats.taken += 1;
            stats.inferred += u64::from(event.observation == Observation::Inferred);
            stats.gaps += u64::from(event.observation == Observation::Gap);
        });
    }

    /// Returns the event in a form that the ledger accepts, or a gap in its place.
    fn acceptable(&self, mut event: Event) -> Event {
        self.labels.fit(&mut event, self.options.limits.event_bytes);
        event.sequence = 1;
        if event.check().is_err() {
            // An action can contain a command line after its verb, possibly rewritten by the collector
            // component. That text may be the invalid part, so try without it.
            event.action = recording::verb(&event.action).to_owned();
        }
        if let Err(error) = event.check() {
            tracing::error!(
                alarm = true, %error, action = %event.action, id = %event.actor_id,
                "the contract would reject an event: a gap is recorded in its place"
            );
            event = gap::malformed(&self.spool.sender().to_string(), &event, &error);
        }
        event
    }
}

/// Applies the recording rules to an event, and returns whether the event is to be recorded. If not, the
/// event is stripped down to what the collector needs to track the container's state.
fn is_recorded(recorder: &mut Recorder, stats: &SharedStats, event: &mut Event) -> bool {
    match recorder.record(event) {
        Recorded::Taken => true,
        Recorded::LeftOut => {
            recording::strip(event);
            stats.change(|stats| stats.left_out += 1);
            false
        }
        Recorded::Bare { why } => {
            tracing::error!(
                alarm = true, %why, id = %event.actor_id,
                "the component in force does not say how an event is recorded: it is recorded without its attributes"
            );
            stats.change(|stats| stats.component_failures += 1);
            true
        }
    }
}
