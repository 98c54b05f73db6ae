//! Infers the missed events of a container, from the [runs](super::runs) that its container engine remembers.
//!
//! A start or an end whose time is unknown gets the time at which it was discovered. A gap covers the interval in which
//! it really happened, and any time in which the container may have had further runs.

use super::inferred;
use super::known::{Container, LOGGED_WITHIN, Moment, is_of_containerd};
use super::runs::{SeenEnd, SeenRun, seen_runs};
use super::{Context, Inspected, Phase, RunMark};
use crate::events::gap;
use e2l_ledger::attributes::{RESTART_COUNT, RUN};
use e2l_ledger::event::{Day, Event, Facts, Observation};
use std::ops::Range;

/// The reason of a gap in which a container may have had further runs.
pub(super) const RUNS_NOT_READ: &str = "runs between were not read";
/// The reason of a gap in which a run has ended.
pub(super) const END_NOT_READ: &str = "the end of a run was not read";
/// The reason of a gap in which a run has begun.
const START_NOT_READ: &str = "when it was started was not read";

/// Returns the events that bring a container's record in line with its inspection. `entry` is `None` if
/// nothing was recorded of it. `unread` is [`Known::unread`](super::Known::unread).
pub fn missed(
    entry: Option<&Container>,
    seen: &Inspected,
    unread: Option<Range<i64>>,
    context: &Context,
) -> Vec<Event> {
    let Context {
        opened_nano,
        now_nano,
        ..
    } = context.after_gap(unread.clone());
    let mut missed = Missed {
        seen,
        now_nano,
        known_until: seen.created_nano.max(opened_nano),
        events: Vec::new(),
    };
    let replaced = entry.filter(|entry| is_replaced(entry, seen, now_nano));
    missed.events.extend(
        replaced
            .into_iter()
            .flat_map(|old| gone(&seen.id, old, seen.created_nano, now_nano)),
    );
    // An entry that only a pause has made says nothing about the runs.
    let entry =
        entry.filter(|entry| replaced.is_none() && (entry.started.is_some() || !entry.phase.is_alive()));
    let runs = seen_runs(entry, seen, opened_nano);
    match entry {
        Some(entry) => missed.after_record(entry, &runs, unread),
        None => missed.without_record(&runs, opened_nano, unread),
    }
    missed.events
}

/// Returns whether the recorded container was removed, and a new one has taken its id.
fn is_replaced(entry: &Container, seen: &Inspected, now_nano: i64) -> bool {
    // A container that was created after the last recorded event is normally a new one. But a clock that was set back
    // has the same effect.
    let is_same = entry.created_nano == Some(seen.created_nano)
        || entry.run.is_some() && seen.mark == RunMark::Process(entry.run.clone());
    is_of_containerd(&seen.id) && (entry.last_nano + 1..=now_nano).contains(&seen.created_nano) && !is_same
}

/// If `died` ends a run whose start was not recorded, returns the inferred `start` and any gap. They must be
/// recorded before `died`, or the `start` would look like a later run.
pub fn before_death(entry: &Container, died: &Event, now_nano: i64) -> Vec<Event> {
    // Runs that have a run id are told apart by that id, not by start times.
    let facts = died.facts.as_ref().filter(|_| !died.attributes.contains_key(RUN));
    let Some(started) = facts.and_then(|facts| facts.started_nano) else {
        return Vec::new();
    };
    // A recorded start after the last event is by a clock that has been set back since.
    let is_later =
        |moment: Moment| !moment.is(started) && !(started..=entry.last_nano).contains(&moment.nano);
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
    let gap =
        reason.map(|reason| gap::unproven(&died.actor_id, reason, (since.min(entry.last_nano), started)));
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
    /// Up to when the record is complete, or covered by gaps.
    known_until: i64,
    events: Vec<Event>,
}

impl Missed<'_> {
    /// Infers the events of a container that was never recorded. What it did before the spool was created is ignored.
    fn without_record(&mut self, runs: &[SeenRun], opened_nano: i64, unread: Option<Range<i64>>) {
        let is_new = self.seen.created_nano >= opened_nano;
        // Kubernetes records a container's creation with its first run.
        if is_new && !(runs.is_empty() && matches!(self.seen.mark, RunMark::Attempts(_))) {
            self.put(("create", self.seen.created_nano), None, self.begun());
        }
        // A creation after the gap would have been read, so such a time is by a clock that has been set back since.
        if let Some(gap) = unread.filter(|gap| !gap.contains(&self.known_until)) {
            self.known_until = gap.start;
        }
        // An end without a start would also end a run that the ledger has from before a lost spool.
        if runs
            .iter()
            .any(|run| run.started_nano.is_none() && run.end.is_some())
        {
            self.known_until = self.known_until.min(self.seen.created_nano);
        }
        runs.iter()
            .for_each(|run| self.new_run(run, "earlier runs were not read"));
    }

    fn after_record(&mut self, entry: &Container, runs: &[SeenRun], unread: Option<Range<i64>>) {
        let recorded = runs.iter().find(|run| run.is_recorded);
        let later = Vec::from_iter(runs.iter().filter(|run| !run.is_recorded));
        // The last event may already belong to a later run, so begin at the last recorded start or end.
        let last = if entry.phase.is_alive() {
            entry.started
        } else {
            entry.finished
        };
        let read_until = entry.last_nano.min(unread.map_or(i64::MAX, |gap| gap.start));
        self.known_until = last
            .map_or(self.seen.created_nano, |moment| moment.nano)
            .min(read_until);
        match (entry.phase.is_alive(), recorded) {
            (true, Some(run)) => {
                self.known_until = read_until;
                self.go_on(
                    run,
                    entry.phase,
                    entry
                        .started
                        .filter(|moment| moment.exact)
                        .map(|moment| moment.nano),
                );
            }
            (true, None) => self.end_unseen(entry, later.first().copied()),
            (false, Some(run)) => self.after_end(entry, run),
            (false, None) => {}
        }
        later.into_iter().for_each(|run| self.new_run(run, RUNS_NOT_READ));
    }

    /// Ends the recorded run, which the container engine has forgotten. `next` is the first run that it remembers.
    fn end_unseen(&mut self, entry: &Container, next: Option<&SeenRun>) {
        let until = next.and_then(|next| next.started_nano).unwrap_or(self.now_nano);
        match next.map(|next| next.previous_end) {
            Some(Some(finished)) => {
                self.gap(RUNS_NOT_READ, until);
                let facts = Facts {
                    finished_nano: Some(finished),
                    ..self.image_only()
                };
                self.put(("die", finished), None, facts);
            }
            Some(None) => self.gap(END_NOT_READ, until),
            None => {
                self.gap(END_NOT_READ, until);
                let count = entry
                    .run
                    .clone()
                    .filter(|_| matches!(self.seen.mark, RunMark::Attempts(_)));
                self.put(
                    ("die", until),
                    count.map(|count| (RESTART_COUNT, count)),
                    self.image_only(),
                );
            }
        }
    }

    /// Compares a run whose end is recorded.
    fn after_end(&mut self, entry: &Container, run: &SeenRun) {
        let Some(recorded) = entry.finished else { return };
        match run.end {
            // It was revived without an event. Just after an end, the state may only lag behind.
            None if recorded.nano.abs_diff(self.now_nano) > LOGGED_WITHIN.unsigned_abs() => {
                self.gap(START_NOT_READ, self.now_nano);
                self.put(("start", self.now_nano), run.id.clone(), self.begun());
                self.pauses(Phase::Runs);
            }
            // Its `die` was recorded without facts.
            Some(
                end @ SeenEnd {
                    nano: Some(finished), ..
                },
            ) if !recorded.exact && !recorded.inferred => {
                let started = run.started_nano.filter(|_| entry.run.is_none());
                self.put(
                    ("inspect", finished),
                    run.id.clone(),
                    self.ended(run, end, started),
                );
            }
            _ => {}
        }
    }

    /// Infers the events of a run that was not recorded. `reason` is that of a gap for runs before it.
    fn new_run(&mut self, run: &SeenRun, reason: &str) {
        match run.started_nano {
            Some(started) if run.may_follow_others => self.gap(reason, started),
            Some(_) => {}
            None => self.gap(START_NOT_READ, self.now_nano),
        }
        let exact = run.started_nano.filter(|_| run.is_exact);
        // A run that is over and has no known start is recorded by its end alone.
        if let Some(started) = run.started_nano.or(run.end.is_none().then_some(self.now_nano)) {
            let facts = Facts {
                started_nano: exact,
                ..self.begun()
            };
            self.put(("start", started), run.id.clone(), facts);
            self.known_until = started;
        }
        self.go_on(run, Phase::Runs, exact);
    }

    /// Infers the end, or else the pause, of a run that is recorded in `phase`. `started_nano` is its exact start, as
    /// recorded.
    fn go_on(&mut self, run: &SeenRun, phase: Phase, started_nano: Option<i64>) {
        let Some(end) = run.end else {
            return self.pauses(phase);
        };
        let finished = end.nano.unwrap_or(self.now_nano);
        if !end.is_true {
            self.gap(END_NOT_READ, finished);
        }
        // If the event had both times, readers would treat the whole run as certain.
        let facts = self.ended(run, end, started_nano.filter(|_| end.is_true));
        self.put(("die", finished), run.id.clone(), facts);
        self.known_until = finished;
    }

    /// Infers a `pause` or `unpause`. It gets a gap, because no container engine reports when that happened.
    fn pauses(&mut self, recorded: Phase) {
        let action = match (recorded, self.seen.phase) {
            (Phase::Runs, Phase::Paused) => "pause",
            (Phase::Paused, Phase::Runs) => "unpause",
            _ => return,
        };
        self.gap("paused or unpaused while it was not read", self.now_nano);
        self.put((action, self.now_nano), None, self.image_only());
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

    fn ended(&self, run: &SeenRun, end: SeenEnd, started_nano: Option<i64>) -> Facts {
        Facts {
            started_nano,
            finished_nano: end.nano.filter(|_| run.is_exact),
            exit_code: end.exit_code,
            oom_killed: end.oom_killed,
            ..self.image_only()
        }
    }

    fn put(&mut self, what: (&str, i64), run: Option<(&str, String)>, facts: Facts) {
        let mut event = inferred::of_container(self.seen, what, facts, self.now_nano);
        event
            .attributes
            .extend(run.map(|(name, id)| (name.to_owned(), id)));
        // Readers sort events by day, and take an end for exact unless a gap directly precedes it.
        let is_parted = |gap: &&Event| {
            gap.observation == Observation::Gap && Day::of(gap.time_nano) > Day::of(event.time_nano)
        };
        let repeated = self.events.last().filter(is_parted).map(|gap| Event {
            time: event.time,
            time_nano: event.time_nano,
            ..gap.clone()
        });
        self.events.extend(repeated);
        self.events.push(event);
    }

    /// Records a gap from the end of the known history to `until`.
    fn gap(&mut self, reason: &str, until: i64) {
        if self.known_until < until {
            self.events
                .push(gap::unproven(&self.seen.id, reason, (self.known_until, until)));
            self.known_until = until;
        }
    }
}
