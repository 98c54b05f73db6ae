//! Raises an alarm while a container engine delivers events but fails other requests.

use crate::base::stats::SharedStats;
use crate::source::interface::{NO_ANSWER, NOT_READ};
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::sleep;

/// The alarm that is raised while any kind of request fails.
const ALARM: &str =
    "the engine does not answer all that it is asked: what its events do not tell is not recorded";
/// The alarm is raised when reading the container engine's state fails this many times in a row. A single
/// failure may be a load spike.
const KEEPS_FAILING: u32 = 2;

/// A kind of request to a container engine.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum RequestKind {
    /// Reading the state of all containers, to compare it with the recorded events.
    State,
    /// Reading the state of a single container. The other containers may still be readable.
    Container,
    /// Inspecting the container that an event is about.
    Facts,
    /// What only Podman's own API says about a container.
    Libpod,
    /// The limits and labels of a Podman pod.
    Pods,
    /// The labels of an image.
    Images,
    /// The list of a Swarm's services.
    Services,
    /// The list of a Swarm's tasks.
    Tasks,
}

/// The kinds of request that currently fail, with their reasons. Clones share the state.
#[derive(Clone)]
pub struct EngineHealth {
    stats: SharedStats,
    why: Arc<Mutex<BTreeMap<RequestKind, String>>>,
}

impl EngineHealth {
    /// Starts with no failures. The alarm is raised in `stats`.
    pub fn new(stats: SharedStats) -> Self {
        Self {
            stats,
            why: Arc::default(),
        }
    }

    /// Marks a kind of request as failing, for the reason `why`.
    pub fn mark_failing(&self, kind: RequestKind, why: impl ToString) {
        let mut all = self.why.lock();
        all.insert(kind, why.to_string());
        self.update_alarm(&all);
    }

    /// Marks a kind of request as working, or as currently irrelevant.
    pub fn mark_working(&self, kind: RequestKind) {
        let mut all = self.why.lock();
        if all.remove(&kind).is_some() {
            self.update_alarm(&all);
        }
    }

    /// Updates the alarm. The caller holds the lock, so that updates cannot be reordered.
    fn update_alarm(&self, all: &BTreeMap<RequestKind, String>) {
        // Several kinds of request can fail for the same reason, which is shown once.
        let reasons: BTreeSet<&str> = all.values().map(String::as_str).collect();
        let reasons: Vec<&str> = reasons.into_iter().collect();
        let why = (!reasons.is_empty()).then(|| reasons.join("; "));
        self.stats.set_alarm_because(ALARM, why);
    }
}

/// Pings the container engine with `ask` at the interval `every`, before each heartbeat, and when `epoch` changes.
pub async fn monitor_liveness<E: ToString, A: Future<Output = Result<(), E>>>(
    stats: SharedStats,
    every: Duration,
    mut epoch: watch::Receiver<u64>,
    ask: impl Fn() -> A,
) {
    loop {
        // While disconnected, the task that reads events raises its own alarm.
        let is_disconnected = epoch.borrow_and_update().is_multiple_of(2) && stats.has_alarm(NOT_READ);
        let failure = if is_disconnected { None } else { ask().await.err() };
        stats.set_alarm_because(NO_ANSWER, failure.map(|why| why.to_string()));
        stats.pings.conclude();
        tokio::select! {
            () = sleep(every) => {}
            () = stats.pings.wanted() => {}
            changed = epoch.changed() => if changed.is_err() {
                return;
            }
        }
    }
}

/// Counts how many attempts in a row have failed to read the container engine's state.
#[derive(Debug, Default)]
pub struct Failures(u32);

impl Failures {
    /// Records the result of an attempt to read the state. A failure raises the alarm if it repeats, or at
    /// once if `is_certain` says that it will repeat.
    pub fn note<E: ToString>(&mut self, health: &EngineHealth, done: &Result<(), E>, is_certain: bool) {
        match done {
            Ok(()) => {
                self.0 = 0;
                health.mark_working(RequestKind::State);
            }
            Err(why) => {
                self.0 = self.0.saturating_add(1);
                if is_certain || self.0 >= KEEPS_FAILING {
                    health.mark_failing(RequestKind::State, why.to_string());
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn alarms(stats: &SharedStats) -> Vec<String> {
        stats.get().alarms.into_values().collect()
    }

    #[test]
    fn failing_requests_raise_one_alarm_that_lists_each_reason_once() {
        let stats = SharedStats::default();
        let health = EngineHealth::new(stats.clone());
        health.mark_failing(RequestKind::State, "GET /a: refused");
        health.mark_failing(RequestKind::Facts, "GET /b: refused");
        health.mark_failing(RequestKind::Tasks, "GET /a: refused");
        assert_eq!(alarms(&stats), ["GET /a: refused; GET /b: refused"]);
        health.mark_working(RequestKind::State);
        health.mark_working(RequestKind::Facts);
        assert_eq!(alarms(&stats), ["GET /a: refused"]);
        health.mark_working(RequestKind::Tasks);
        assert!(alarms(&stats).is_empty());
    }

    #[test]
    fn a_comparison_that_fails_once_is_none_and_one_that_keeps_failing_is() {
        let stats = SharedStats::default();
        let (health, mut failures) = (EngineHealth::new(stats.clone()), Failures::default());
        let slow = Err("GET /info: no answer");
        failures.note(&health, &slow, false);
        assert!(alarms(&stats).is_empty());
        failures.note(&health, &slow, false);
        assert_eq!(alarms(&stats), ["GET /info: no answer"]);
        failures.note::<&str>(&health, &Ok(()), false);
        assert!(alarms(&stats).is_empty());
        failures.note(&health, &Err("GET /info: refused"), true);
        assert_eq!(alarms(&stats), ["GET /info: refused"]);
    }
}
