//! Infers the missed events of a containerd container. containerd reports a container's process, but not its
//! start time.
//!
//! containerd reports an exit time only until the ended process is deleted. So a missed start, or the end of
//! a deleted process, gets the time at which it was discovered. A gap covers the interval in which it really
//! happened.

use super::containers::END_NOT_READ;
use super::known::{Container, RUN};
use super::{Context, Inspected, Phase};
use super::{containers, inferred};
use crate::events::gap;
use e2l_ledger::event::{Event, Facts};

/// Returns the events that bring a container's record in line with its inspection. `run` is its process id,
/// if it has a process.
pub fn missed(
    entry: Option<&Container>,
    seen: &Inspected,
    run: Option<&str>,
    context: &Context,
) -> Vec<Event> {
    let mut missed = Missed {
        seen,
        now_nano: context.now_nano,
        events: Vec::new(),
    };
    match (entry, run) {
        (None, run) => missed.unknown(run, context),
        (Some(entry), run) if missed.is_another_container(entry, run) => {
            missed.removal(entry);
            missed.unknown(run, context);
        }
        (Some(entry), None) => missed.without_process(entry),
        (Some(entry), Some(run)) if entry.run.as_deref() == Some(run) => missed.same_run(entry),
        (Some(entry), Some(run)) => missed.other_run(entry, run),
    }
    missed.events
}

struct Missed<'a> {
    seen: &'a Inspected,
    now_nano: i64,
    events: Vec<Event>,
}

impl Missed<'_> {
    /// Returns whether the recorded container was removed, and a new one has taken its id.
    fn is_another_container(&self, entry: &Container, run: Option<&str>) -> bool {
        // If the container was created after the last recorded event, it is normally a new one. But a clock
        // that was set back has the same effect, so the last two conditions exclude that case.
        entry.last_nano < self.seen.created_nano
            && self.seen.created_nano <= self.now_nano
            && (run.is_none() || run != entry.run.as_deref())
    }

    /// Records that the old container was gone when the new one was created.
    fn removal(&mut self, entry: &Container) {
        let (id, created) = (&self.seen.id, self.seen.created_nano);
        self.events
            .extend(containers::gone(id, entry, created, self.now_nano));
    }

    /// Infers the events of a container that was never recorded. A container that is older than the spool is
    /// ignored, unless it runs now or has run since the spool was created.
    fn unknown(&mut self, run: Option<&str>, context: &Context) {
        let seen = self.seen;
        let is_new = seen.created_nano >= context.opened_nano;
        let ended_before = seen.finished_nano.is_none_or(|nano| nano < context.opened_nano);
        if is_new {
            self.put("create", seen.created_nano, self.created());
        } else if !seen.phase.is_alive() && ended_before {
            return;
        }
        let Some(run) = run else { return };
        if is_new || !seen.phase.is_alive() {
            let from = seen.created_nano.max(context.opened_nano);
            self.gap("when it was started was not read", from);
        }
        self.last_run(run, seen.created_nano.max(context.opened_nano));
    }

    /// Handles a container without a process. If it is recorded as running, it has ended at an unknown time.
    fn without_process(&mut self, entry: &Container) {
        if entry.phase.is_alive() {
            self.gap(END_NOT_READ, entry.last_nano);
            self.put("die", self.now_nano, Facts::default());
        }
    }

    /// Infers the end or the pause of the recorded process.
    fn same_run(&mut self, entry: &Container) {
        match (entry.phase.is_alive(), self.seen.phase.is_alive()) {
            (true, false) => self.death(
                entry
                    .started
                    .filter(|started| started.exact)
                    .map(|started| started.nano),
            ),
            (true, true) => self.pauses(entry.phase, entry.last_nano),
            (false, _) => {}
        }
    }

    fn other_run(&mut self, entry: &Container, run: &str) {
        let recorded = |nano: i64| entry.finished.is_some_and(|finished| finished.is(nano));
        if !self.seen.phase.is_alive() && self.seen.finished_nano.is_some_and(recorded) {
            // The run's end is recorded already, although its start is not.
            return;
        }
        let reason = match entry.phase.is_alive() {
            true => END_NOT_READ,
            false => "when it was started was not read",
        };
        self.gap(reason, entry.last_nano);
        self.last_run(run, entry.last_nano);
    }

    fn last_run(&mut self, run: &str, since: i64) {
        if !self.seen.phase.is_alive() {
            return self.death(None);
        }
        self.put(
            "start",
            self.seen.started_nano.unwrap_or(self.now_nano),
            self.started(),
        );
        if let Some(start) = self.events.last_mut() {
            start.attributes.insert(RUN.to_owned(), run.to_owned());
        }
        self.pauses(Phase::Runs, since);
    }

    fn created(&self) -> Facts {
        Facts {
            resources: self.seen.resources.clone(),
            ..Facts::default()
        }
    }

    fn started(&self) -> Facts {
        Facts {
            started_nano: self.seen.started_nano,
            ..self.created()
        }
    }

    fn death(&mut self, started_nano: Option<i64>) {
        let Some(finished) = self.seen.finished_nano else {
            return;
        };
        let facts = Facts {
            started_nano,
            finished_nano: Some(finished),
            exit_code: self.seen.exit_code,
            ..Facts::default()
        };
        self.put("die", finished, facts);
    }

    /// Infers a `pause` or `unpause`. It gets a gap, because containerd does not report when that happened.
    fn pauses(&mut self, recorded: Phase, since: i64) {
        let action = match (recorded, self.seen.phase) {
            (Phase::Runs, Phase::Paused) => "pause",
            (Phase::Paused, Phase::Runs) => "unpause",
            _ => return,
        };
        self.gap("paused or unpaused while it was not read", since);
        self.put(action, self.now_nano, Facts::default());
    }

    fn put(&mut self, action: &str, time_nano: i64, facts: Facts) {
        let event = inferred::of_container(self.seen, (action, time_nano), facts, self.now_nano);
        self.events.push(event);
    }

    fn gap(&mut self, reason: &str, from_nano: i64) {
        let bounds = (from_nano, self.now_nano);
        self.events.push(gap::unproven(&self.seen.id, reason, bounds));
    }
}
