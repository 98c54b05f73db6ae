//! What an engine does not tell although its events come: said as a trouble for as long as it is so, with the reason.

use crate::stats::SharedStats;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::sleep;

/// Said while anything is not known.
const NOT_KNOWN: &str =
    "the engine does not answer all that it is asked: what its events do not tell is not recorded";
/// A comparison that fails so often, one after the other, keeps failing: once may be a moment of haste.
const KEEPS_FAILING: u32 = 2;

/// What an engine is asked.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Part {
    /// Whether it is there.
    Pulse,
    /// The state of all containers, to be compared with what was recorded.
    State,
    /// The state of one container, while the others are compared.
    Container,
    /// The facts of a container that an event is about.
    Facts,
    /// The labels of an image.
    Images,
    /// Which services there are.
    Services,
    /// Which tasks a Swarm has.
    Tasks,
}

/// See the module. Clones share it.
#[derive(Clone)]
pub struct Unknown {
    stats: SharedStats,
    why: Arc<Mutex<BTreeMap<Part, String>>>,
}

impl Unknown {
    /// Everything is known until somebody says otherwise, to `stats`.
    pub fn new(stats: SharedStats) -> Self {
        Self {
            stats,
            why: Arc::default(),
        }
    }

    /// This is not known, for this reason.
    pub fn is_missing(&self, part: Part, why: impl ToString) {
        let mut all = self.why.lock();
        all.insert(part, why.to_string());
        self.say(&all);
    }

    /// This is known, or does not matter now.
    pub fn is_known(&self, part: Part) {
        let mut all = self.why.lock();
        if all.remove(&part).is_some() {
            self.say(&all);
        }
    }

    /// Within the lock: what is said last is what is so.
    fn say(&self, all: &BTreeMap<Part, String>) {
        // One request that is refused is missed in several places.
        let reasons: BTreeSet<&str> = all.values().map(String::as_str).collect();
        let reasons: Vec<&str> = reasons.into_iter().collect();
        let why = (!reasons.is_empty()).then(|| reasons.join("; "));
        self.stats.trouble_because(NOT_KNOWN, why);
    }
}

/// Asks an engine again and again whether it is there, as long as its events are read.
pub async fn feel_pulse<E: ToString, A: Future<Output = Result<(), E>>>(
    unknown: Unknown,
    every: Duration,
    mut epoch: watch::Receiver<u64>,
    ask: impl Fn() -> A,
) {
    loop {
        if epoch.borrow_and_update().is_multiple_of(2) {
            // Whoever reads says that they are not.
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

/// Counts the comparisons that have failed one after the other.
#[derive(Debug, Default)]
pub struct Failures(u32);

impl Failures {
    /// One has come to its end, or failed for a reason; `is_certain`: it will fail again.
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
