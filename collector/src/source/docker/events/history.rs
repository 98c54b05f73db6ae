//! Decides how far back a container engine's backlog of events is requested.

use super::backlog::BacklogRange;
use crate::base::clock::now_nano;
use crate::source::common::intake::{Intake, PUBLISHED_WITHIN};
use crate::source::docker::api::engine::Engine;

/// When a subscription begins, Podman's log is requested starting this long before the last event read, in
/// nanoseconds. The margin allows for a clock that was set back.
const MARGIN_ON_SUBSCRIBE: i64 = 25 * 3_600_000_000_000;
/// Like [`MARGIN_ON_SUBSCRIBE`], for requests during a subscription.
const MARGIN_WHILE_SUBSCRIBED: i64 = 60_000_000_000;

/// How far the collector had read before its last restart.
#[derive(Debug, Clone, Copy)]
pub struct History {
    /// Events before this time are older than the spool. Collector's clock, nanoseconds since the Unix epoch.
    pub floor_nano: i64,
    /// The latest event time recorded before the restart, among the containers and services that still exist,
    /// or 0. Container engine's clock, nanoseconds since the Unix epoch.
    pub newest_nano: i64,
}

impl History {
    /// Returns the field `floor_nano`, converted to the container engine's clock.
    pub fn floor_nano(&self, engine: &Engine) -> i64 {
        self.floor_nano.saturating_add(engine.ahead.surely_nano())
    }

    /// Returns the time up to which all events were read; later events may be missing. Container engine's
    /// clock, nanoseconds since the Unix epoch.
    pub fn read_nano(&self, intake: &Intake, engine: &Engine) -> i64 {
        // A time in the future is ignored: the clock has been set back since.
        let past = intake.read_nano().filter(|read| *read <= engine.nano(now_nano()));
        past.map_or_else(
            || self.floor_nano(engine),
            |read| read.saturating_sub(PUBLISHED_WITHIN),
        )
    }

    /// Returns the range of the backlog to request when a subscription begins.
    pub fn range_on_subscribe(&self, intake: &Intake, engine: &Engine) -> BacklogRange {
        self.reach(intake, engine, MARGIN_ON_SUBSCRIBE)
    }

    /// Returns the range of the backlog to request during a subscription.
    pub fn range_while_subscribed(&self, intake: &Intake, engine: &Engine) -> BacklogRange {
        self.reach(intake, engine, MARGIN_WHILE_SUBSCRIBED)
    }

    fn reach(&self, intake: &Intake, engine: &Engine, margin_nano: i64) -> BacklogRange {
        let now = engine.nano(now_nano());
        let since_nano = match intake.newest() {
            Some(_) => intake.read_nano().unwrap_or(self.newest_nano).min(now) - margin_nano,
            None => self.floor_nano(engine),
        };
        BacklogRange {
            // Include events from before the collector's restart, because the clock may have been set back
            // since.
            highest_nano: intake.highest_nano().max(self.newest_nano),
            since_nano: since_nano.max(1),
        }
    }
}
