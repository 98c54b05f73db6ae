//! Counts health probes instead of recording them. Each probe causes three events, and only a change of
//! health matters.
//!
//! Docker reports a probe as an `exec` of the health check's command line. Podman reports the container's
//! health after each probe.

use crate::base::stats::SharedStats;
use crate::reconcile::Inspected;
use crate::source::interface::{LeftOut, SourceItem};
use e2l_ledger::attributes::PROBES;
use e2l_ledger::event::{Event, EventKind, is_probe};
use std::collections::HashMap;

/// Most containers whose health checks are cached. A full cache is cleared, so the containers are inspected
/// again.
const MOST_TRACKED: usize = 16_384;

/// One container's health check.
#[derive(Debug, Default)]
struct HealthCheck {
    /// The check's command line, or `None` if the container has no health check.
    command: Option<String>,
    /// The `execID` of the probe that runs.
    probe: Option<String>,
    /// Other `exec`s that have started and not ended.
    execs: u64,
    /// The health status that was last recorded since the container started.
    health: Option<String>,
    /// Whether the last probe was counted by its `exec_die`, which Podman 5 does not report.
    has_ended: bool,
    /// Probes since the container's last recorded event.
    count: u64,
}

impl HealthCheck {
    /// Returns how many probes (0 or 1) to count in place of this event, or `None` if the event must be
    /// recorded.
    fn probes(&mut self, event: &Event) -> Option<u64> {
        let (verb, detail) = event.action.split_once(": ").unwrap_or((&event.action, ""));
        let (is_check, exec) = (
            self.command.as_deref() == Some(detail.trim()),
            event.attributes.get("execID"),
        );
        match (verb, exec) {
            ("exec_create" | "exec_start", _) if is_check => {
                self.probe = exec.cloned();
                return Some(0);
            }
            ("exec_die", Some(_)) if exec == self.probe.as_ref() => return Some(1),
            // Podman reports no start of a probe, and does not say which `exec` has ended. So if the
            // container has a health check and no other `exec` is running, this is the end of a probe.
            ("exec_die", None) if self.command.is_some() && self.execs == 0 => {
                self.has_ended = true;
                return Some(1);
            }
            ("health_status", _) => {
                let is_counted = std::mem::take(&mut self.has_ended);
                if self.health.replace(detail.to_owned()).as_deref() == Some(detail) {
                    return Some(u64::from(!is_counted));
                }
            }
            ("exec_start", _) => self.execs += 1,
            ("exec_die", _) => self.execs = self.execs.saturating_sub(1),
            ("start", _) => (self.health, self.execs) = (None, 0),
            _ => {}
        }
        None
    }
}

/// Counts the probes of all containers in place of recording them.
pub struct Probes {
    checks: HashMap<String, HealthCheck>,
    stats: SharedStats,
}

impl Probes {
    /// Creates a filter that adds its counts to `stats`.
    pub fn new(stats: SharedStats) -> Self {
        Self {
            checks: HashMap::new(),
            stats,
        }
    }

    /// Returns whether the event may belong to a probe of a container that was not inspected yet.
    pub fn needs_inspection(&self, event: &Event) -> bool {
        event.kind == EventKind::Container
            && is_probe(&event.action)
            && !self.checks.contains_key(&event.actor_id)
    }

    /// Stores a container's health check from an inspection. `seen` is `None` if the inspection failed.
    pub fn learn(&mut self, id: &str, seen: Option<&Inspected>) {
        if self.checks.len() >= MOST_TRACKED {
            self.checks.clear();
        }
        let check = self.checks.entry(id.to_owned()).or_default();
        if let Some(seen) = seen {
            check.command.clone_from(&seen.health_command);
        }
    }

    /// Replaces the event of a health probe with [`SourceItem::LeftOut`], and passes other items on. The
    /// container's next recorded event says how many probes were left out.
    pub fn filter(&mut self, mut given: SourceItem) -> SourceItem {
        match &mut given {
            SourceItem::Event(sourced) if sourced.event.kind == EventKind::Container => {
                let event = &mut sourced.event;
                let Some(check) = self.checks.get_mut(&event.actor_id) else {
                    return given;
                };
                if let Some(probes) = check.probes(event) {
                    check.count += probes;
                    self.stats.change(|stats| stats.probes += probes);
                    return SourceItem::LeftOut(LeftOut::of(sourced.print));
                }
                if let count @ 1.. = std::mem::take(&mut check.count) {
                    event.attributes.insert(PROBES.to_owned(), count.to_string());
                }
                if event.action == "destroy" {
                    self.checks.remove(&event.actor_id);
                }
            }
            SourceItem::Inventory(asked) => {
                for seen in asked
                    .inventory
                    .containers
                    .iter()
                    .filter_map(|(_, seen)| seen.as_ref())
                {
                    self.learn(&seen.id, Some(seen));
                }
            }
            _ => {}
        }
        given
    }
}
