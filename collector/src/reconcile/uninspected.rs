//! Records gaps for containers that the container engine lists, but cannot describe.

use super::{Context, Inventory, Known};
use crate::events::gap;
use e2l_ledger::event::Event;
use std::collections::HashMap;

/// The time between two gaps of one container: an hour, in nanoseconds.
const EVERY: i64 = 3_600_000_000_000;

/// The containers of which nothing but gaps is recorded, each with the end of its last gap.
#[derive(Debug, Default)]
pub struct Uninspected(HashMap<String, i64>);

impl Uninspected {
    /// Returns the gaps that are due after a snapshot.
    pub fn gaps(&mut self, known: &Known, inventory: &Inventory, context: &Context) -> Vec<Event> {
        if let Some(listed) = &inventory.listed {
            self.0.retain(|id, _| listed.contains(id));
        }
        let unknown = inventory
            .uninspected
            .iter()
            .filter(|id| known.container(id).is_none());
        let due = unknown.filter_map(|id| {
            let from = match self.0.get(id) {
                Some(last) => Some(*last).filter(|last| context.now_nano.saturating_sub(*last) >= EVERY)?,
                None => known.watched_nano().unwrap_or(context.opened_nano),
            };
            self.0.insert(id.clone(), context.now_nano);
            Some(gap::unproven(
                id,
                "it cannot be inspected",
                (from.min(context.now_nano), context.now_nano),
            ))
        });
        due.collect()
    }
}
