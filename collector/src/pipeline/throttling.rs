//! Measures how full the quota and the spool are, and applies the [`Throttle`].

use super::Pipeline;
use super::quota::QuotaWatch;
use super::throttle::{self, Pressure, Throttle, Verdict};
use crate::base::stats::SharedStats;
use e2l_ledger::event::Event;
use std::time::{Duration, Instant};

/// The alarms while containers are throttled.
const QUOTA_LOW: &str = "containers are throttled to save the quota (actor_daily_bytes)";
const SPOOL_LOW: &str = "containers are throttled to save the spool (spool_max_bytes, or its disk)";
/// Pause between two log messages about throttling. Each names the container of the current event, which is
/// usually the noisiest container.
const REPORT_EVERY: Duration = Duration::from_secs(10);
/// The alarm ends this long after the last report.
const QUIET: Duration = Duration::from_secs(60);

/// The state of throttling. Only container engines are throttled, because other sources can be paused
/// instead.
pub struct Throttling {
    throttle: Throttle,
    quota: QuotaWatch,
    /// The alarm for the resource that is scarcer now: quota or spool.
    cause: &'static str,
    reported: Option<Instant>,
}

impl Throttling {
    /// No container is throttled yet.
    pub fn new(quota: QuotaWatch) -> Self {
        Self {
            throttle: Throttle::default(),
            quota,
            cause: QUOTA_LOW,
            reported: None,
        }
    }

    /// Tells the operator that this container is throttled, unless a report was made a moment ago.
    fn report(&mut self, container: &str, stats: &SharedStats, now: Instant) {
        if self.reported.is_some_and(|last| now < last + REPORT_EVERY) {
            return;
        }
        self.reported = Some(now);
        let advice = format!("stop noisy containers such as {container}, or raise that limit");
        tracing::error!(alarm = true, "{}: {advice}", self.cause);
        for alarm in [QUOTA_LOW, SPOOL_LOW] {
            stats.set_alarm_because(alarm, (alarm == self.cause).then(|| advice.clone()));
        }
    }
}

impl Pipeline {
    /// Updates the throttle's [`Pressure`]. `quota` is the actor's quota in bytes.
    pub(super) fn watch_pressure(&mut self, quota: u64) {
        let Some(throttling) = &mut self.throttling else {
            return;
        };
        let (backlog, capacity) = self.spool.backlog(self.options.max_bytes);
        let used = throttling.quota.used(quota, backlog);
        let (of_quota, of_spool) = (Pressure::of(used, quota), Pressure::of(backlog, capacity));
        throttling.throttle.pressure = of_quota.max(of_spool);
        throttling.cause = if of_spool > of_quota { SPOOL_LOW } else { QUOTA_LOW };
        self.stats
            .change(|stats| stats.quota_used_percent = used.saturating_mul(100) / quota.max(1));
        if throttling
            .reported
            .take_if(|last| last.elapsed() > QUIET)
            .is_some()
        {
            tracing::info!("no container is throttled any more");
            self.stats.set_alarm(QUOTA_LOW, false);
            self.stats.set_alarm(SPOOL_LOW, false);
        }
    }

    /// Returns whether the event is recorded.
    pub(super) fn passes_throttle(&mut self, event: &mut Event) -> bool {
        let Some(throttling) = &mut self.throttling else {
            return true;
        };
        let now = Instant::now();
        let verdict = throttling.throttle.judge(event, now);
        if verdict != Verdict::Whole {
            throttling.report(&event.actor_id, &self.stats, now);
        }
        if verdict == Verdict::Skipped {
            self.stats.change(|stats| stats.skipped += 1);
            return false;
        }
        throttling.quota.add(throttle::cost(event));
        true
    }
}
