//! Measures the pressure on quota and spool, and applies the [`Throttle`].

use super::Pipeline;
use crate::quota_watch::QuotaWatch;
use crate::throttle::{self, Pressure, Throttle, Verdict};
use e2l_ledger::event::Event;
use std::time::{Duration, Instant};

/// The trouble that is reported while containers are throttled.
const THROTTLING: &str = "containers are throttled: the quota or the spool is more than half full";
/// The trouble ends so long after the last throttled event.
const QUIET: Duration = Duration::from_secs(60);

/// The state of throttling. Only engines are throttled, because other sources can wait.
pub struct Throttling {
    throttle: Throttle,
    quota: QuotaWatch,
    last_throttled: Option<Instant>,
}

impl Throttling {
    /// No container is throttled yet.
    pub fn new(quota: QuotaWatch) -> Self {
        Self {
            throttle: Throttle::default(),
            quota,
            last_throttled: None,
        }
    }
}

impl Pipeline {
    /// Brings the pressure up to date. `quota` is the actor's quota in bytes.
    pub(super) fn watch_pressure(&mut self, quota: u64) {
        let Some(throttling) = &mut self.throttling else {
            return;
        };
        let (backlog, capacity) = self.spool.backlog(self.options.max_bytes);
        let used = throttling.quota.used(quota, backlog);
        throttling.throttle.pressure = Pressure::of(used, quota).max(Pressure::of(backlog, capacity));
        self.stats
            .change(|stats| stats.quota_used_percent = used.saturating_mul(100) / quota.max(1));
        if throttling
            .last_throttled
            .take_if(|last| last.elapsed() > QUIET)
            .is_some()
        {
            tracing::info!("no container is throttled any more");
            self.stats.trouble(THROTTLING, false);
        }
    }

    /// Returns whether the event is recorded. `is_known` says whether an earlier event has recorded its container.
    pub(super) fn passes_throttle(&mut self, event: &mut Event, is_known: bool) -> bool {
        let Some(throttling) = &mut self.throttling else {
            return true;
        };
        let now = Instant::now();
        let verdict = throttling.throttle.judge(event, now);
        if verdict != Verdict::Whole && throttling.last_throttled.replace(now).is_none() {
            tracing::error!(
                alarm = true, first = %event.actor_id,
                "{THROTTLING}; stop the containers that `e2l events` shows as throttled, or raise `actor_daily_bytes` or `spool_max_bytes`"
            );
            self.stats.trouble(THROTTLING, true);
        }
        match verdict {
            Verdict::Whole => {}
            Verdict::Throttled => throttle::shorten(event, &self.anchor.newest().labels, is_known),
            Verdict::Skipped => {
                self.stats.change(|stats| stats.skipped += 1);
                return false;
            }
        }
        throttling.quota.add(throttle::cost(event));
        true
    }
}
