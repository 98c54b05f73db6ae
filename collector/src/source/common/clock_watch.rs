//! Measures a container engine's clock whenever the [`StepFinder`] calls for it.

use crate::base::clock::{Ahead, now_nano, suspended};
use crate::reconcile::{StepFinder, changes_usage};
use crate::source::interface::{SourceItem, Sourced};
use e2l_ledger::event::{EventKind, Observation};
use std::time::{Duration, Instant};
use tokio::time::timeout;

/// Longest wait for a measurement. All events wait meanwhile.
const TIMEOUT: Duration = Duration::from_secs(3);
/// After a measurement has timed out, none is tried for this long.
const PAUSE: Duration = Duration::from_secs(30);

/// A container engine's clock.
pub trait EngineClock: Send + Sync {
    /// Returns how far it is ahead of the collector's; `None` if the container engine does not say.
    fn ahead(&self) -> impl Future<Output = Option<Ahead>> + Send;

    /// Returns whether it is on another host, and so goes on while the collector's is suspended.
    fn is_remote(&self) -> bool {
        false
    }
}

/// The clock of a container engine that runs on the collector's host.
pub struct OwnClock;

impl EngineClock for OwnClock {
    async fn ahead(&self) -> Option<Ahead> {
        Some(Ahead::shown_between(0, 0, 0))
    }
}

/// Reports the steps of a container engine's clock.
pub struct ClockWatch<C> {
    clock: C,
    collector: String,
    finder: StepFinder,
    /// The zero of the steady clock.
    origin: Instant,
    /// What was read before this moment needs no further measurement.
    measured: Instant,
}

impl<C: EngineClock> ClockWatch<C> {
    /// Creates a watch whose reports name `collector`. Create it before any event is read.
    pub fn new(clock: C, collector: &str) -> Self {
        let origin = Instant::now();
        Self {
            clock,
            collector: collector.to_owned(),
            finder: StepFinder::default(),
            origin,
            measured: origin,
        }
    }

    /// Returns the reports that must precede an item.
    pub async fn check(&mut self, given: &SourceItem) -> Vec<SourceItem> {
        let (read, cause) = match given {
            SourceItem::Event(Sourced { event, read, .. }) if changes_usage(event) => {
                let cause = (event.time_nano, self.steady(*read));
                if self.finder.confirms(cause.0, cause.1) {
                    return Vec::new();
                }
                (*read, Some(cause))
            }
            SourceItem::Event(Sourced { event, read, .. }) if event.kind == EventKind::Collector => {
                if event.observation == Observation::Gap {
                    self.finder.doubt();
                }
                (*read, None)
            }
            SourceItem::Inventory(state) if self.finder.agrees(self.offset(state.ahead)) => {
                self.finder.follow_drift(self.offset(state.ahead));
                self.finder.confirm_until(state.inventory.read_nano);
                return Vec::new();
            }
            SourceItem::Inventory(_) => (Instant::now(), None),
            _ => return Vec::new(),
        };
        match read > self.measured {
            true => self.measure(cause).await,
            false => Vec::new(),
        }
    }

    async fn measure(&mut self, cause: Option<(i64, i64)>) -> Vec<SourceItem> {
        self.measured = Instant::now();
        let answer = timeout(TIMEOUT, self.clock.ahead()).await;
        let Ok(Some(ahead)) = answer else {
            self.measured += if answer.is_err() { PAUSE } else { Duration::ZERO };
            self.finder.doubt();
            return Vec::new();
        };
        let Some(step) = self
            .finder
            .measured(self.offset(ahead), self.steady(self.measured), cause)
        else {
            return Vec::new();
        };
        tracing::warn!(
            by_ms = step.by_nano / 1_000_000,
            "the container engine's clock was set: it is recorded"
        );
        let now = now_nano();
        step.reports(&self.collector, now)
            .into_iter()
            .map(|report| Sourced::once(report, now).into())
            .collect()
    }

    /// Converts an offset against the collector's wall clock to one against the steady clock.
    fn offset(&self, ahead: Ahead) -> Ahead {
        ahead.against(now_nano().saturating_sub(self.steady(Instant::now())))
    }

    fn steady(&self, moment: Instant) -> i64 {
        let suspended = if self.clock.is_remote() {
            suspended()
        } else {
            Duration::ZERO
        };
        i64::try_from((moment.saturating_duration_since(self.origin) + suspended).as_nanos())
            .unwrap_or(i64::MAX)
    }
}
