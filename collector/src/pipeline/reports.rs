//! The collector's own reports: clock offsets, heartbeats and inventories.

use super::Pipeline;
use crate::base::clock::{Ahead, ReportedOffset, ReportedPeerOffset, StepDetector, now_nano};
use crate::events::own_event;
use crate::reconcile;
use crate::source::{NO_ANSWER, NOT_READ};
use e2l_ledger::Action;
use e2l_ledger::event::Event;
use e2l_ledger::event::report::{Heartbeat, Inventory, UnconfirmedRun};
use std::time::Duration;

/// Most unconfirmed runs that a report lists by container id. Each takes about 85 bytes.
const MOST_NAMED: usize = 32;
/// How often a heartbeat that is due looks whether its ping is answered.
const PING_POLL: Duration = Duration::from_millis(20);

/// The state of the host's clock, and the recorded offsets of the container engine's and the peers' clocks.
#[derive(Debug)]
pub struct Clocks {
    own: StepDetector,
    pub(super) engine: ReportedOffset,
    peers: ReportedPeerOffset,
}

impl Default for Clocks {
    fn default() -> Self {
        Self {
            own: StepDetector::new(now_nano(), std::time::Instant::now()),
            engine: ReportedOffset::default(),
            peers: ReportedPeerOffset::new(std::time::Instant::now()),
        }
    }
}

impl Pipeline {
    pub(super) fn peers_ahead(&mut self, ahead: Ahead) {
        let milliseconds = ahead.middle_nano() / 1_000_000;
        self.stats.change(|stats| stats.peers_ahead_ms = milliseconds);
        if self.has_room() && self.clocks.peers.needs_report(ahead, std::time::Instant::now()) {
            self.record_clock_offset("peers", ahead);
        }
    }

    pub(super) fn record_clock_offset(&mut self, whose: &str, ahead: Ahead) {
        let (now, milliseconds) = (now_nano(), ahead.middle_nano() / 1_000_000);
        tracing::warn!(
            whose,
            ahead_ms = milliseconds,
            "a clock differs from this host's: it is recorded"
        );
        let event = offset_event(&self.spool.sender().to_string(), whose, ahead, now);
        self.record_report(event);
    }

    /// Records an event if the host's clock has jumped. The event is only informational: sequence numbers,
    /// not times, decide the order of events.
    pub(super) fn watch_clock(&mut self) {
        let now = now_nano();
        if !self.has_room() {
            return;
        }
        let Some(step) = self.clocks.own.step(now, std::time::Instant::now()) else {
            return;
        };
        tracing::warn!(
            by_ms = step.0 / 1_000_000,
            "this host's clock was set: it is recorded"
        );
        let event = step_event(&self.spool.sender().to_string(), step, now);
        self.record_report(event);
    }

    /// Returns the time until the next heartbeat, or `None` if none is scheduled or the spool has no room.
    pub(super) fn heartbeat_left(&mut self) -> Option<Duration> {
        if !self.has_room() {
            return None;
        }
        let heartbeat = self.heartbeat.as_mut()?;
        let mut left = None;
        self.stats
            .change(|stats| left = heartbeat.left(stats, std::time::Instant::now()));
        let is_held = left == Some(Duration::ZERO)
            && ![NO_ANSWER, NOT_READ]
                .iter()
                .any(|alarm| self.stats.has_alarm(alarm))
            && self.stats.pings.is_awaited();
        if is_held { Some(PING_POLL) } else { left }
    }

    pub(super) fn beat(&mut self) {
        if self.heartbeat_left().is_none_or(|left| !left.is_zero()) {
            return;
        }
        let now = (std::time::Instant::now(), now_nano());
        let Some(heartbeats) = &mut self.heartbeat else {
            return;
        };
        self.stats.pings.finish_heartbeat();
        let heartbeat = heartbeats.beat(&self.stats.get(), now);
        let heartbeat = Heartbeat {
            selector: self.options.selector.description(),
            watched_nano: self.spool.recorded().watched_nano(),
            unconfirmed: self.report_unconfirmed(),
            ..heartbeat
        };
        self.record_report(own_event(
            &self.spool.sender().to_string(),
            Heartbeat::ACTION,
            heartbeat.attributes(),
            now.1,
        ));
    }

    /// Lists the runs whose end may have been missed, for a heartbeat or an inventory. Remembers their
    /// number.
    fn report_unconfirmed(&mut self) -> Vec<UnconfirmedRun> {
        if self.stats.has_alarm(NO_ANSWER) {
            self.spool.note_silence();
        }
        let runs = Vec::from_iter(self.unconfirmed_runs());
        let (count, list) = (runs.len(), list_unconfirmed(runs));
        self.reported_unconfirmed = count;
        list
    }

    fn unconfirmed_runs(&self) -> impl Iterator<Item = (i64, &str)> {
        let is_reading = !self.stats.has_alarm(NOT_READ);
        // If the source is not a container engine, nothing could confirm a run, so none is listed.
        let known = self.inventories.map(|_| self.spool.recorded());
        known
            .into_iter()
            .flat_map(move |known| known.unconfirmed(is_reading))
    }

    /// Makes a heartbeat due at once if the number of unconfirmed runs has halved since the last report. A
    /// heartbeat for each confirmed run would be too many.
    pub(super) fn report_confirmed_runs(&mut self) {
        let reported = self.reported_unconfirmed;
        if reported > 0
            && self.unconfirmed_runs().count() <= reported / 2
            && let Some(heartbeat) = &mut self.heartbeat
        {
            heartbeat.make_due(std::time::Instant::now());
        }
    }

    /// Records the report on the container engine again every day, so that a bill finds the host's size in its period.
    pub(super) fn restate_engine(&mut self, now_nano: i64) {
        let is_due = |last: &&Event| reconcile::is_restatement_due(last.received_nano, now_nano);
        if let Some(last) = self
            .engine_report
            .as_ref()
            .filter(is_due)
            .filter(|_| self.has_room())
        {
            let report = own_event(&last.actor_id, &last.action, last.attributes.clone(), now_nano);
            self.engine_report = Some(report.clone());
            self.record_report(report);
        }
    }

    pub(super) fn has_room(&self) -> bool {
        self.full.is_none() && self.full_disk.is_none()
    }

    /// Spools one of the collector's own reports, unless the spool or its disk is full.
    pub(super) fn record_report(&mut self, mut event: Event) {
        if !self.has_room() {
            return;
        }
        let now = event.received_nano;
        self.spool.take(&mut event, None, now);
        self.stats.change(|stats| stats.taken += 1);
    }

    /// Records an inventory if one is due. Call it after a complete comparison with the container engine.
    pub(super) fn take_inventory(
        &mut self,
        seen: &reconcile::Inventory,
        unsettled: usize,
        inspected_nano: i64,
    ) {
        let Some(inventories) = &mut self.inventories else {
            return;
        };
        let agreed = Duration::from_millis(self.anchor.newest().limits.inventory_interval_ms);
        if !inventories.is_due(agreed, std::time::Instant::now()) {
            return;
        }
        let collector = self.spool.sender().to_string();
        let alive = self.spool.recorded().still_running(seen);
        let parts = inventories.state(&alive, unsettled);
        let unconfirmed = self.report_unconfirmed();
        for mut part in parts {
            part.unconfirmed.clone_from(&unconfirmed);
            self.record_report(own_event(
                &collector,
                Inventory::ACTION,
                part.attributes(),
                inspected_nano,
            ));
        }
    }
}

/// Builds the event that reports another clock's offset. `whose` is `engine` or `peers`.
fn offset_event(collector: &str, whose: &str, ahead: Ahead, now_nano: i64) -> Event {
    let uncertain = ahead.most_nano.saturating_sub(ahead.least_nano) / 2;
    let attributes = [
        ("whose", whose.to_owned()),
        ("ahead_nano", ahead.middle_nano().to_string()),
        ("uncertain_nano", uncertain.to_string()),
    ];
    own_event(collector, Action::CLOCK, attributes, now_nano)
}

/// Builds the event that reports a jump of the host's clock. `from_nano` is the last reading before the jump.
fn step_event(collector: &str, (by_nano, from_nano): (i64, i64), now_nano: i64) -> Event {
    let attributes = [
        ("whose", "host".to_owned()),
        ("stepped_nano", by_nano.to_string()),
        ("from", from_nano.to_string()),
    ];
    own_event(collector, Action::CLOCK, attributes, now_nano)
}

/// Lists the runs whose end may have been missed, oldest first. Bills count such a run only up to the listed
/// time. If there are too many runs, the last entry stands for all remaining containers.
fn list_unconfirmed(mut runs: Vec<(i64, &str)>) -> Vec<UnconfirmedRun> {
    runs.sort_unstable();
    runs.truncate(MOST_NAMED + 1);
    if let Some((_, id)) = runs.get_mut(MOST_NAMED) {
        *id = UnconfirmedRun::OTHERS;
    }
    let runs = runs.into_iter().map(|(since_nano, id)| UnconfirmedRun {
        since_nano,
        id: id.to_owned(),
    });
    runs.collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn one_old_doubt_does_not_reach_the_containers_that_are_not_named() {
        let runs = std::iter::repeat_n((900, "web"), 1000).chain([(5, "hung")]);
        let listed = Vec::from_iter(list_unconfirmed(runs.collect()).iter().map(ToString::to_string));
        assert_eq!(listed.join(" "), format!("5:hung {}900:*", "900:web ".repeat(31)));
    }
}
