//! Brings what each container engine says about a container's runs into one form.
//!
//! | engine | remembers | tells runs apart by |
//! |---|---|---|
//! | Docker, Podman | the last start, and the last end | the start time |
//! | containerd | the process, and its end until it is deleted; no start | the process id |
//! | Kubernetes | about two runs | the restart count |

use super::known::{Container, LOGGED_WITHIN};
use super::{Attempt, Inspected, RunMark};
use e2l_ledger::attributes::{RESTART_COUNT, RUN};

/// When the Docker daemon starts and finds a container dead, it gives the container this exit code. It then
/// reports its own start as the container's end time.
const FOUND_DEAD: i64 = 255;

/// A run that a container engine remembers. Times are nanoseconds since the Unix epoch.
#[derive(Debug, Default)]
pub struct SeenRun {
    /// Whether this is the run that was recorded last.
    pub is_recorded: bool,
    /// The attribute that identifies the run, if its start time does not.
    pub id: Option<(&'static str, String)>,
    /// Its start, if that is known.
    pub started_nano: Option<i64>,
    /// Whether its times are exact, and not just the end of a second.
    pub is_exact: bool,
    /// Its end; `None` while it goes on.
    pub end: Option<SeenEnd>,
    /// Whether runs that nobody remembers may lie between the run before and this one.
    pub may_follow_others: bool,
    /// The end of the run just before, if nothing else is known of that run.
    pub previous_end: Option<i64>,
}

/// The end of a [`SeenRun`].
#[derive(Debug, Clone, Copy, Default)]
pub struct SeenEnd {
    /// The time by which the run had ended, if that is known.
    pub nano: Option<i64>,
    /// Whether it ended at that time, and was not just found dead then, as after a power cut.
    pub is_true: bool,
    pub exit_code: Option<i64>,
    pub oom_killed: Option<bool>,
}

/// Returns the runs that a container engine remembers, from the one that was recorded last, oldest first. Runs that
/// ended before `since_nano` are left out if nothing was recorded.
pub fn seen_runs(entry: Option<&Container>, seen: &Inspected, since_nano: i64) -> Vec<SeenRun> {
    let mut runs = match &seen.mark {
        RunMark::Start => Vec::from_iter(by_start(entry, seen, since_nano)),
        RunMark::Process(process) => Vec::from_iter(process.as_deref().map(|id| by_process(entry, seen, id))),
        RunMark::Attempts(attempts) => by_restart_count(entry, attempts),
    };
    runs.retain(|run| {
        entry.is_some()
            || run
                .end
                .is_none_or(|end| end.nano.or(run.started_nano) >= Some(since_nano))
    });
    runs
}

fn by_start(entry: Option<&Container>, seen: &Inspected, since_nano: i64) -> Option<SeenRun> {
    let started = seen.started_nano?;
    let is_recorded_end = |nano: i64| {
        entry
            .and_then(|entry| entry.finished)
            .is_some_and(|end| end.is(nano))
    };
    let is_recorded = entry.is_some_and(|entry| entry.has_start(started));
    let last_end = seen.finished_nano.filter(|nano| match entry {
        Some(_) => !is_recorded_end(*nano),
        None => *nano >= since_nano,
    });
    // After a power cut, Podman reports the end of the previous run. A short run can seem to end just before its start.
    let is_own = |nano: &i64| !is_recorded_end(*nano) && *nano >= started.saturating_sub(LOGGED_WITHIN);
    let has_ended = entry.is_some_and(|entry| is_recorded && !entry.phase.is_alive());
    let nano = seen.finished_nano.filter(|nano| has_ended || is_own(nano));
    let end = SeenEnd {
        nano,
        // A failed restart erases the exit code, so an end without one is not trusted either.
        is_true: nano.is_some() && seen.exit_code.is_some_and(|code| code != FOUND_DEAD),
        exit_code: nano.and(seen.exit_code),
        oom_killed: nano.and(seen.oom_killed),
    };
    let is_alive = seen.phase.is_alive();
    Some(SeenRun {
        is_recorded,
        id: is_recorded
            .then(|| (RUN, started.to_string()))
            .filter(|_| is_alive),
        started_nano: Some(started),
        is_exact: true,
        end: (!is_alive).then_some(end),
        // Once a run has ended unseen, there may have been any number of others before it.
        may_follow_others: last_end.is_some() || !is_alive && entry.is_some(),
        previous_end: last_end.filter(|_| is_alive),
    })
}

fn by_process(entry: Option<&Container>, seen: &Inspected, process: &str) -> SeenRun {
    let end = (!seen.phase.is_alive()).then_some(SeenEnd {
        nano: seen.finished_nano,
        is_true: seen.finished_nano.is_some(),
        exit_code: seen.exit_code,
        oom_killed: None,
    });
    // A run's end can be recorded although its start is not.
    let is_recorded = |entry: &Container| {
        let ends = entry
            .finished
            .zip(seen.finished_nano)
            .filter(|_| !entry.phase.is_alive());
        entry.run.as_deref() == Some(process) || ends.is_some_and(|(end, nano)| end.is(nano))
    };
    SeenRun {
        is_recorded: entry.is_some_and(is_recorded),
        id: end.is_none().then(|| (RUN, process.to_owned())),
        started_nano: seen.started_nano,
        is_exact: true,
        end,
        may_follow_others: true,
        previous_end: None,
    }
}

fn by_restart_count(entry: Option<&Container>, attempts: &[Attempt]) -> Vec<SeenRun> {
    let recorded: Option<u32> = entry.and_then(|entry| entry.run.as_ref()?.parse().ok());
    // A node that has lost its containers may count from 0 again. Times are no better, because its clock can be set.
    let counts_on = attempts
        .iter()
        .any(|attempt| attempt.is_exact && recorded == Some(attempt.restart_count));
    let is_later = |attempt: &Attempt| {
        let has_higher_count = recorded < Some(attempt.restart_count);
        match entry.and_then(|entry| Some((entry.started?.nano, entry.last_nano))) {
            _ if counts_on => has_higher_count,
            Some((started, last)) => started < attempt.started_nano || last < started && has_higher_count,
            None => true,
        }
    };
    let mut next_count = recorded.map_or(0, |count| count.saturating_add(1));
    let runs = attempts.iter().filter_map(|attempt| {
        let is_recorded = recorded == Some(attempt.restart_count);
        (is_recorded || is_later(attempt)).then(|| SeenRun {
            is_recorded,
            id: Some((RESTART_COUNT, attempt.restart_count.to_string())),
            started_nano: Some(attempt.started_nano),
            is_exact: attempt.is_exact,
            end: attempt.exit.map(|exit| SeenEnd {
                nano: Some(exit.finished_nano),
                is_true: exit.code.is_some(),
                exit_code: exit.code,
                oom_killed: exit.oom_killed.then_some(true),
            }),
            may_follow_others: attempt.restart_count
                > std::mem::replace(&mut next_count, attempt.restart_count.saturating_add(1)),
            previous_end: None,
        })
    });
    runs.collect()
}
