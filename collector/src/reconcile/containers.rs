//! Infers the missed events of a container, for container engines that report start times (Docker, Podman).

use super::known::{Container, LOGGED_WITHIN, Moment, RUN};
use super::{Context, Inspected, Phase, RunMark};
use super::{attempts, inferred, processes};
use crate::events::gap;
use e2l_ledger::event::{Event, Facts};
use std::ops::Range;

/// When the Docker daemon starts and finds a container dead, it gives the container this exit code. It then
/// reports its own start as the container's end time.
const FOUND_DEAD: i64 = 255;
/// The reason of a gap in which a container may have had further runs.
pub(super) const RUNS_NOT_READ: &str = "runs between were not read";
/// The reason of a gap in which a run has ended.
pub(super) const END_NOT_READ: &str = "the end of a run was not read";

/// Returns the events that bring a container's record in line with its inspection. `entry` is `None` if
/// nothing was recorded of it. `unread` is [`Known::unread`](super::Known::unread).
pub fn missed(
    entry: Option<&Container>,
    seen: &Inspected,
    unread: Option<Range<i64>>,
    context: &Context,
) -> Vec<Event> {
    let context = &context.after_gap(unread.clone());
    match &seen.mark {
        RunMark::Process(run) => return processes::missed(entry, seen, run.as_deref(), context),
        RunMark::Attempts(runs) => return attempts::missed(entry, seen, runs, context),
        RunMark::Start => {}
    }
    let mut missed = Missed {
        seen,
        now_nano: context.now_nano,
        events: Vec::new(),
    };
    match entry {
        None => missed.unknown(unread, context),
        Some(entry) => missed.known(entry),
    }
    missed.events
}

/// If `died` ends a run whose start was not recorded, returns the inferred `start` and any gap. They must be
/// recorded before `died`, or the `start` would look like a later run.
pub fn before_death(entry: &Container, died: &Event, now_nano: i64) -> Vec<Event> {
    // Runs that have a run id are told apart by that id, not by start times.
    let facts = died.facts.as_ref().filter(|_| !died.attributes.contains_key(RUN));
    let Some(started) = facts.and_then(|facts| facts.started_nano) else {
        return Vec::new();
    };
    let is_later = |moment: Moment| !moment.is(started) && moment.nano < started;
    if entry.started.is_some_and(|moment| !is_later(moment)) {
        return Vec::new();
    }
    let (reason, since) = match (entry.phase.is_alive(), entry.started) {
        (true, Some(moment)) => (Some(END_NOT_READ), moment.nano),
        (_, Some(_)) => (
            Some(RUNS_NOT_READ),
            entry.finished.map_or(entry.last_nano, |moment| moment.nano),
        ),
        (_, None) => (None, started),
    };
    let gap = reason.map(|reason| gap::unproven(&died.actor_id, reason, (since, started)));
    gap.into_iter()
        .chain([inferred::start_of(died, started, now_nano)])
        .collect()
}

/// Returns the gap and the `destroy` event for a container that no longer existed at `gone_nano`.
pub fn gone(id: &str, entry: &Container, gone_nano: i64, now_nano: i64) -> Vec<Event> {
    let mut events = Vec::new();
    if entry.phase.is_alive() {
        let bounds = (entry.last_nano, gone_nano);
        events.push(gap::unproven(
            id,
            "container is gone, its end was not read",
            bounds,
        ));
    }
    events.push(inferred::of_gone_container(id, gone_nano, now_nano));
    events
}

struct Missed<'a> {
    seen: &'a Inspected,
    now_nano: i64,
    events: Vec<Event>,
}

impl Missed<'_> {
    /// Infers the events of a container that was never recorded. A container that is older than the spool is
    /// ignored, unless it runs now or has run since the spool was created.
    fn unknown(&mut self, unread: Option<Range<i64>>, context: &Context) {
        let seen = self.seen;
        if seen.created_nano >= context.opened_nano {
            self.put("create", seen.created_nano, self.begun());
        } else if !seen.phase.is_alive() && seen.finished_nano.is_none_or(|nano| nano < context.opened_nano) {
            return;
        }
        let Some(started) = seen.started_nano else { return };
        let since = seen.created_nano.max(context.opened_nano);
        // Inspection shows only the last run. Once any run has ended, there may have been others before it.
        let from = unread.map_or(since, |gap| since.max(gap.start));
        if from < started && seen.finished_nano.is_some_and(|nano| nano >= context.opened_nano) {
            self.gap("earlier runs were not read", from, started);
        }
        self.last_run(started, since);
    }

    fn known(&mut self, entry: &Container) {
        match self.seen.started_nano {
            // The container never ran. Any event that was recorded after its creation came from a failed
            // start.
            None => {}
            Some(started) if entry.started.is_some_and(|moment| moment.is(started)) => self.same_run(entry),
            Some(started) => self.later_run(entry, started),
        }
    }

    /// Infers the end or the pause of the recorded run. The container was not started again, so the inspected
    /// end time belongs to that run.
    fn same_run(&mut self, entry: &Container) {
        let seen = self.seen;
        match (entry.phase.is_alive(), seen.phase.is_alive()) {
            (true, false) => self.death(entry.last_nano, entry.finished),
            (true, true) => self.pauses(entry.phase, entry.last_nano),
            (false, false) => {
                if entry.phase == Phase::Dead
                    && entry
                        .finished
                        .is_some_and(|moment| !moment.exact && !moment.inferred)
                {
                    self.facts_of_last_run();
                }
            }
            (false, true) => {}
        }
    }

    /// Infers the events of a container that was started again. A gap covers an unknown end, or further runs
    /// in between.
    fn later_run(&mut self, entry: &Container, started: i64) {
        let since = entry.started.map_or(entry.last_nano, |moment| moment.nano);
        let recorded = |nano: &i64| entry.finished.is_some_and(|moment: Moment| moment.is(*nano));
        let ended = self.seen.finished_nano.filter(|nano| !recorded(nano));
        match (entry.phase.is_alive(), self.seen.phase.is_alive(), ended) {
            (true, true, Some(finished)) => {
                self.gap(RUNS_NOT_READ, since, started);
                let facts = Facts {
                    finished_nano: Some(finished),
                    ..self.image_only()
                };
                self.put("die", finished, facts);
            }
            (true, _, _) => self.gap(END_NOT_READ, since, started),
            // If the container is stopped again, it may have run any number of times in between.
            (false, true, Some(_)) | (false, false, _) => {
                // Begin the gap at the last recorded end, not at the last event, which may already belong to
                // the new run.
                let stopped = entry
                    .finished
                    .map_or(self.seen.created_nano, |moment| moment.nano);
                self.gap(RUNS_NOT_READ, stopped, started);
            }
            (false, true, None) => {}
        }
        self.last_run(started, entry.last_nano);
    }

    fn last_run(&mut self, started: i64, since: i64) {
        let facts = Facts {
            started_nano: Some(started),
            ..self.begun()
        };
        self.put("start", started, facts);
        if self.seen.phase.is_alive() {
            self.pauses(Phase::Runs, started.max(since));
        } else {
            self.death(started, None);
        }
    }

    /// Records the end of a run that was still going on at `alive_nano`. `earlier` is the recorded end of the
    /// previous run.
    ///
    /// The inspected end time is not always true, and then gets a gap. After a power cut, Docker reports the
    /// time of its own restart, and Podman the end of the previous run. A failed restart erases the exit
    /// code, so an end without an exit code is not trusted either.
    fn death(&mut self, alive_nano: i64, earlier: Option<Moment>) {
        let started = self.seen.started_nano.unwrap_or_default();
        // An end before the start belongs to an earlier run. Allow some tolerance, because a short run can
        // seem to end just before its start.
        let is_earlier = |finished: i64| {
            finished < started.saturating_sub(LOGGED_WITHIN)
                || earlier.is_some_and(|moment| moment.is(finished))
        };
        let (found, facts) = match self
            .seen
            .finished_nano
            .filter(|nano| *nano >= started || !is_earlier(*nano))
        {
            Some(finished) if self.seen.exit_code.is_some_and(|code| code != FOUND_DEAD) => {
                return self.put("die", finished, self.run());
            }
            // Omit the start time. If the event had both times, readers would treat the whole run as certain.
            Some(found) => (
                found,
                Facts {
                    started_nano: None,
                    ..self.run()
                },
            ),
            None => (self.now_nano, self.image_only()),
        };
        self.gap(END_NOT_READ, alive_nano.min(found), found);
        self.put("die", found, facts);
    }

    /// Records the facts of the last run, whose `die` was recorded without them.
    fn facts_of_last_run(&mut self) {
        if let Some(finished) = self.seen.finished_nano {
            self.put("inspect", finished, self.run());
        }
    }

    /// Infers a `pause` or `unpause`. It gets a gap, because inspection does not report when that happened.
    fn pauses(&mut self, recorded: Phase, since: i64) {
        let action = match (recorded, self.seen.phase) {
            (Phase::Runs, Phase::Paused) => "pause",
            (Phase::Paused, Phase::Runs) => "unpause",
            _ => return,
        };
        self.gap("paused or unpaused while it was not read", since, self.now_nano);
        self.put(action, self.now_nano, self.image_only());
    }

    fn image_only(&self) -> Facts {
        Facts {
            image_digest: self.seen.image_digest.clone(),
            ..Facts::default()
        }
    }

    /// Returns the facts of a `create` or `start` event: image and resource limits.
    fn begun(&self) -> Facts {
        Facts {
            resources: self.seen.resources.clone(),
            ..self.image_only()
        }
    }

    fn run(&self) -> Facts {
        Facts {
            image_digest: self.seen.image_digest.clone(),
            started_nano: self.seen.started_nano,
            finished_nano: self.seen.finished_nano,
            exit_code: self.seen.exit_code,
            oom_killed: self.seen.oom_killed,
            resources: None,
        }
    }

    fn put(&mut self, action: &str, time_nano: i64, facts: Facts) {
        let event = inferred::of_container(self.seen, (action, time_nano), facts, self.now_nano);
        self.events.push(event);
    }

    fn gap(&mut self, reason: &str, from_nano: i64, to_nano: i64) {
        self.events
            .push(gap::unproven(&self.seen.id, reason, (from_nano, to_nano)));
    }
}
