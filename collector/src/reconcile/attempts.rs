//! Infers the missed runs of a Kubernetes container.
//!
//! Kubernetes numbers a container's runs, and remembers roughly the last two. A missed run that Kubernetes
//! still remembers is recorded with its times. An older one shows only as a skipped number, and a gap covers
//! the time in which it may have run.

use super::containers::{END_NOT_READ, RUNS_NOT_READ};
use super::known::Container;
use super::{Attempt, Context, Inspected, inferred};
use crate::events::gap;
use e2l_ledger::attributes::RESTART_COUNT;
use e2l_ledger::event::{Event, Facts};

/// Returns the missed events of a Kubernetes container, in order. `entry` is `None` if nothing was recorded
/// of it.
pub fn missed(
    entry: Option<&Container>,
    seen: &Inspected,
    attempts: &[Attempt],
    context: &Context,
) -> Vec<Event> {
    let mut missed = Missed {
        seen,
        now_nano: context.now_nano,
        next_count: 0,
        known_until: seen.created_nano.max(context.opened_nano),
        events: Vec::new(),
    };
    let new = match entry {
        Some(entry) => missed.after_record(entry, attempts),
        None => missed.without_record(attempts, context.opened_nano),
    };
    new.into_iter().for_each(|attempt| missed.run(attempt));
    missed.events
}

struct Missed<'a> {
    seen: &'a Inspected,
    now_nano: i64,
    /// The restart count that the next run should have. A higher count means that runs were missed.
    next_count: u32,
    /// Up to when the record is complete, nanoseconds since the Unix epoch.
    known_until: i64,
    events: Vec<Event>,
}

impl Missed<'_> {
    /// Records the creation, and returns the runs that had not ended when the spool was created.
    fn without_record(&mut self, attempts: &[Attempt], opened_nano: i64) -> Vec<Attempt> {
        let ended_before =
            |attempt: &Attempt| attempt.exit.is_some_and(|exit| exit.finished_nano < opened_nano);
        let (old, new): (Vec<Attempt>, _) = attempts.iter().copied().partition(ended_before);
        self.next_count = old.last().map_or(0, |last| last.restart_count.saturating_add(1));
        if !new.is_empty() && self.seen.created_nano >= opened_nano {
            self.put(("create", self.seen.created_nano), 0, self.begun());
        }
        new
    }

    /// Records the end of the last recorded run if that run is over, and returns the later runs.
    fn after_record(&mut self, entry: &Container, attempts: &[Attempt]) -> Vec<Attempt> {
        let count: Option<u32> = entry.run.as_ref().and_then(|run| run.parse().ok());
        let is_recorded = |attempt: &&Attempt| Some(attempt.restart_count) == count;
        let is_later = |attempt: &&Attempt| {
            entry
                .started
                .is_none_or(|started| started.nano < attempt.started_nano)
        };
        let later = Vec::from_iter(
            attempts
                .iter()
                .filter(|one| !is_recorded(one))
                .filter(is_later)
                .copied(),
        );
        (self.next_count, self.known_until) =
            (count.map_or(0, |count| count.saturating_add(1)), entry.last_nano);
        if !entry.phase.is_alive() {
            return later;
        }
        match (attempts.iter().find(is_recorded), later.first()) {
            (Some(same), _) => self.end(
                same,
                entry
                    .started
                    .filter(|started| started.exact)
                    .map(|started| started.nano),
            ),
            (None, Some(next)) => self.gap(END_NOT_READ, next.started_nano),
            (None, None) => {
                self.gap(END_NOT_READ, self.now_nano);
                self.put(("die", self.now_nano), count.unwrap_or(0), Facts::default());
            }
        }
        later
    }

    fn run(&mut self, attempt: Attempt) {
        if attempt.restart_count > self.next_count {
            self.gap(RUNS_NOT_READ, attempt.started_nano);
        }
        let started_nano = attempt.is_exact.then_some(attempt.started_nano);
        let facts = Facts {
            started_nano,
            ..self.begun()
        };
        self.put(("start", attempt.started_nano), attempt.restart_count, facts);
        self.next_count = attempt.restart_count.saturating_add(1);
        self.known_until = self.known_until.max(attempt.started_nano);
        self.end(&attempt, started_nano);
    }

    /// Records the end of a run, if it has one. `started_nano` is its exact start, as recorded.
    fn end(&mut self, attempt: &Attempt, started_nano: Option<i64>) {
        let Some(exit) = attempt.exit else { return };
        let facts = match exit.code {
            Some(code) => Facts {
                started_nano,
                finished_nano: attempt.is_exact.then_some(exit.finished_nano),
                exit_code: Some(code),
                oom_killed: exit.oom_killed.then_some(true),
                ..Facts::default()
            },
            None => {
                self.gap(END_NOT_READ, exit.finished_nano);
                Facts::default()
            }
        };
        self.put(("die", exit.finished_nano), attempt.restart_count, facts);
        self.known_until = exit.finished_nano;
    }

    /// Returns the facts of a `create` or `start` event: image and resource limits.
    fn begun(&self) -> Facts {
        Facts {
            image_digest: self.seen.image_digest.clone(),
            resources: self.seen.resources.clone(),
            ..Facts::default()
        }
    }

    fn put(&mut self, what: (&str, i64), restart_count: u32, facts: Facts) {
        let mut event = inferred::of_container(self.seen, what, facts, self.now_nano);
        event
            .attributes
            .insert(RESTART_COUNT.to_owned(), restart_count.to_string());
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
