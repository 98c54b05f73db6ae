//! Raises an alarm while a container engine delivers events but fails other requests.

use crate::stats::SharedStats;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::sleep;

/// The alarm that is raised while any kind of request fails.
const NOT_KNOWN: &str =
    "the engine does not answer all that it is asked: what its events do not tell is not recorded";
/// Consecutive failed comparisons that raise the alarm. A single failure may be a load spike.
const KEEPS_FAILING: u32 = 2;

/// A kind of request to a container engine.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Part {
    /// The ping.
    Pulse,
    /// The state of all containers, to be compared with what was recorded.
    State,
    /// The state of one container, while the others are compared.
    Container,
    /// The facts of a container that an event is about.
    Facts,
    /// The labels of an image.
    Images,
    /// The list of a Swarm's services.
    Services,
    /// The list of a Swarm's tasks.
    Tasks,
}

/// The kinds of request that currently fail, with their reasons. Clones share the state.
#[derive(Clone)]
pub struct Unknown {
    stats: SharedStats,
    why: Arc<Mutex<BTreeMap<Part, String>>>,
}

impl Unknown {
    /// Starts with no failures. The alarm is raised in `stats`.
    pub fn new(stats: SharedStats) -> Self {
        Self {
            stats,
            why: Arc::default(),
        }
    }

    /// Marks a kind of request as failing, for the reason `why`.
    pub fn is_missing(&self, part: Part, why: impl ToString) {
        let mut all = self.why.lock();
        all.insert(part, why.to_string());
        self.say(&all);
    }

    /// Marks a kind of request as working, or as currently irrelevant.
    pub fn is_known(&self, part: Part) {
        let mut all = self.why.lock();
        if all.remove(&part).is_some() {
            self.say(&all);
        }
    }

    /// Updates the alarm. The caller holds the lock, so that updates cannot be reordered.
    fn say(&self, all: &BTreeMap<Part, String>) {
        // Several kinds of request can fail for the same reason, which is shown once.
        let reasons: BTreeSet<&str> = all.values().map(String::as_str).collect();
        let reasons: Vec<&str> = reasons.into_iter().collect();
        let why = (!reasons.is_empty()).then(|| reasons.join("; "));
        self.stats.trouble_because(NOT_KNOWN, why);
    }
}

/// Pings the container engine with `ask` at the interval `every`, while there is a subscription.
pub async fn feel_pulse<E: ToString, A: Future<Output = Result<(), E>>>(
    unknown: Unknown,
    every: Duration,
    mut epoch: watch::Receiver<u64>,
    ask: impl Fn() -> A,
) {
    loop {
        if epoch.borrow_and_update().is_multiple_of(2) {
            // While disconnected, the reader raises its own alarm.
            unknown.is_known(Part::Pulse);
        } else {
            match ask().await {
                Ok(()) => unknown.is_known(Part::Pulse),
                Err(why) => unknown.is_missing(Part::Pulse, why.to_string()),
            }
        }
        tokio::select! {
            () = sleep(every) => {}
            changed = epoch.changed() => if changed.is_err() {
                return;
            }
        }
    }
}

/// Counts consecutive failed state comparisons.
#[derive(Debug, Default)]
pub struct Failures(u32);

impl Failures {
    /// Records a comparison's result. A failure raises the alarm if it repeats, or at once if it `is_certain`
    /// to repeat.
    pub fn note<E: ToString>(&mut self, unknown: &Unknown, done: &Result<(), E>, is_certain: bool) {
        match done {
            Ok(()) => {
                self.0 = 0;
                unknown.is_known(Part::State);
            }
            Err(why) => {
                self.0 = self.0.saturating_add(1);
                if is_certain || self.0 >= KEEPS_FAILING {
                    unknown.is_missing(Part::State, why.to_string());
                }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn troubles(stats: &SharedStats) -> Vec<String> {
        stats.get().troubles.into_values().collect()
    }

    #[test]
    fn it_is_one_trouble_with_every_reason_once() {
        let stats = SharedStats::default();
        let unknown = Unknown::new(stats.clone());
        unknown.is_missing(Part::State, "GET /a: refused");
        unknown.is_missing(Part::Facts, "GET /b: refused");
        unknown.is_missing(Part::Tasks, "GET /a: refused");
        assert_eq!(troubles(&stats), ["GET /a: refused; GET /b: refused"]);
        unknown.is_known(Part::State);
        unknown.is_known(Part::Facts);
        assert_eq!(troubles(&stats), ["GET /a: refused"]);
        unknown.is_known(Part::Tasks);
        assert!(troubles(&stats).is_empty());
    }

    #[test]
    fn a_comparison_that_fails_once_is_none_and_one_that_keeps_failing_is() {
        let stats = SharedStats::default();
        let (unknown, mut failures) = (Unknown::new(stats.clone()), Failures::default());
        let slow = Err("GET /info: no answer");
        failures.note(&unknown, &slow, false);
        assert!(troubles(&stats).is_empty());
        failures.note(&unknown, &slow, false);
        assert_eq!(troubles(&stats), ["GET /info: no answer"]);
        failures.note::<&str>(&unknown, &Ok(()), false);
        assert!(troubles(&stats).is_empty());
        failures.note(&unknown, &Err("GET /info: refused"), true);
        assert_eq!(troubles(&stats), ["GET /info: refused"]);
    }
}
