//! The collector's own reports: clock offsets, heartbeats and inventories.

use super::Pipeline;
use crate::clock::{self, Ahead, Said, SaidOfPeers, Watch, now_nano};
use crate::reconcile;
use crate::source::NOT_READ;
use crate::statement::statement;
use crate::unconfirmed;
use e2l_ledger::event::Event;
use e2l_ledger::event::report::{Heartbeat, Inventory, UnconfirmedRun};
use std::time::Duration;

/// The state of the host's clock, and the recorded offsets of the container engine's and the peers' clocks.
#[derive(Debug)]
pub struct Clocks {
    own: Watch,
    pub(super) engine: Said,
    peers: SaidOfPeers,
}

impl Default for Clocks {
    fn default() -> Self {
        Self {
            own: Watch::new(now_nano(), std::time::Instant::now()),
            engine: Said::default(),
            peers: SaidOfPeers::new(std::time::Instant::now()),
        }
    }
}

impl Pipeline {
    pub(super) fn peers_ahead(&mut self, ahead: Ahead) {
        let milliseconds = ahead.middle_nano() / 1_000_000;
        self.stats.change(|stats| stats.peers_ahead_ms = milliseconds);
        if self.can_say() && self.clocks.peers.is_news(ahead, std::time::Instant::now()) {
            self.say_clock_differs("peers", ahead);
        }
    }

    pub(super) fn say_clock_differs(&mut self, whose: &str, ahead: Ahead) {
        let (now, milliseconds) = (now_nano(), ahead.middle_nano() / 1_000_000);
        tracing::warn!(
            whose,
            ahead_ms = milliseconds,
            "a clock differs from this host's: it is recorded"
        );
        let event = clock::differs(&self.spool.sender().to_string(), whose, ahead, now);
        self.say(event);
    }

    /// Records a step of the host's clock. This is only information: sequence numbers decide the order of
    /// events.
    pub(super) fn watch_clock(&mut self) {
        let now = now_nano();
        if !self.can_say() {
            return;
        }
        let Some(step) = self.clocks.own.step(now, std::time::Instant::now()) else {
            return;
        };
        tracing::warn!(
            by_ms = step.0 / 1_000_000,
            "this host's clock was set: it is recorded"
        );
        let event = clock::stepped(&self.spool.sender().to_string(), step, now);
        self.say(event);
    }

    /// Returns the time until the next heartbeat, or `None` if none is scheduled or the spool has no room.
    pub(super) fn heartbeat_left(&mut self) -> Option<Duration> {
        if !self.can_say() {
            return None;
        }
        let heartbeat = self.heartbeat.as_mut()?;
        let mut left = None;
        self.stats
            .change(|stats| left = heartbeat.left(stats, std::time::Instant::now()));
        left
    }

    pub(super) fn beat(&mut self) {
        if self.heartbeat_left().is_none_or(|left| !left.is_zero()) {
            return;
        }
        let now = (std::time::Instant::now(), now_nano());
        let Some(heartbeats) = &mut self.heartbeat else {
            return;
        };
        let heartbeat = heartbeats.beat(&self.stats.get(), now);
        let heartbeat = Heartbeat {
            selector: self.options.selector.statement(),
            watched_nano: self.spool.recorded().watched_nano(),
            unconfirmed: self.report_unconfirmed(),
            ..heartbeat
        };
        self.say(statement(
            &self.spool.sender().to_string(),
            Heartbeat::ACTION,
            heartbeat.attributes(),
            now.1,
        ));
    }

    /// Lists the unconfirmed runs for a heartbeat or an inventory, and remembers their number.
    fn report_unconfirmed(&mut self) -> Vec<UnconfirmedRun> {
        let runs = Vec::from_iter(self.unconfirmed_runs());
        let (count, list) = (runs.len(), unconfirmed::list(runs));
        self.reported_unconfirmed = count;
        list
    }

    fn unconfirmed_runs(&self) -> impl Iterator<Item = (i64, &str)> {
        let is_reading = !self.stats.get().troubles.contains_key(NOT_READ);
        // A source without an engine has nothing to compare with.
        let known = self.inventories.map(|_| self.spool.recorded());
        known
            .into_iter()
            .flat_map(move |known| known.unconfirmed(is_reading))
    }

    /// Sends a heartbeat at once when the number of unconfirmed runs has halved. One for each run would be too many.
    pub(super) fn report_confirmed_runs(&mut self) {
        let reported = self.reported_unconfirmed;
        if reported > 0
            && self.unconfirmed_runs().count() <= reported / 2
            && let Some(heartbeat) = &mut self.heartbeat
        {
            heartbeat.make_due(std::time::Instant::now());
        }
    }

    pub(super) fn can_say(&self) -> bool {
        self.full.is_none() && self.full_disk.is_none()
    }

    /// Spools one of the collector's own reports, unless the spool or its disk is full.
    pub(super) fn say(&mut self, mut event: Event) {
        if !self.can_say() {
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
            self.say(statement(
                &collector,
                Inventory::ACTION,
                part.attributes(),
                inspected_nano,
            ));
        }
    }
}
