//! Infers changes of a container's resource limits that the event stream has missed.

use super::known::Known;
use super::runs::seen_runs;
use super::{Inspected, inferred};
use crate::events::gap;
use e2l_ledger::event::{Event, Facts};

/// Returns a gap and an `update` event if a container's limits differ from the recorded ones. If no limits
/// were recorded, because inspection had failed, returns only the `update`. If the container is in a new run,
/// returns nothing: that run's `start` carries the limits.
pub fn changed(known: &Known, id: &str, seen: &Inspected, now_nano: i64) -> Vec<Event> {
    let (Some(entry), Some(now)) = (known.container(id), &seen.resources) else {
        return Vec::new();
    };
    let recorded = known.limits().get(id);
    let is_same_run = || {
        seen_runs(Some(entry), seen, i64::MIN)
            .last()
            .is_some_and(|run| run.is_recorded)
    };
    if recorded == Some(now) || !is_same_run() {
        return Vec::new();
    }
    let facts = Facts {
        image_digest: seen.image_digest.clone(),
        resources: Some(now.clone()),
        ..Facts::default()
    };
    // Begin the gap no later than the last comparison. Events since then, such as health checks, do not show
    // that the limits were unchanged.
    let compared = known.watched_nano().unwrap_or(entry.last_nano);
    let bounds = (compared.min(entry.last_nano), now_nano);
    let gap = recorded.map(|_| gap::unproven(id, "limits were changed while it was not read", bounds));
    let update = inferred::of_container(seen, ("update", now_nano), facts, now_nano);
    gap.into_iter().chain([update]).collect()
}
