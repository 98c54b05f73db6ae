//! Applies the collector's [`Selector`](crate::events::selector::Selector). Unselected containers are removed
//! before the spool, so no later step can reveal them.

use super::Pipeline;
use crate::events::labels::Labels;
use crate::source::{LeftOut, SourceItem};
use e2l_ledger::event::EventKind;
use e2l_ledger::event::report::{EngineReport, Gap};

impl Pipeline {
    /// Removes from a source's output everything about containers that the selector does not select.
    pub(super) fn select(&self, mut given: SourceItem) -> SourceItem {
        if !self.options.selector.is_limited() {
            return given;
        }
        match &mut given {
            SourceItem::Event(sourced) => {
                let event = &mut sourced.event;
                let is_own_report =
                    event.kind == EventKind::Collector && event.actor_id == self.spool.sender().to_string();
                if is_own_report {
                    if let Some(gap) = Gap::of(event) {
                        // Remove the gap's count of events, because it includes those of unselected
                        // containers.
                        event.attributes = Gap { events: None, ..gap }.attributes();
                    } else if let Some(engine) = EngineReport::of(event) {
                        let selector = self.options.selector.description();
                        event.attributes = EngineReport { selector, ..engine }.attributes();
                    }
                // Events of Swarm services are dropped too: they have no labels that a selector could test.
                } else if event.kind != EventKind::Container
                    || !self.is_selected(&event.actor_id, Some(&event.attributes))
                {
                    // Keep only the fingerprint. After a restart, it shows that no event was missed.
                    return SourceItem::LeftOut(LeftOut::of(sourced.print));
                }
            }
            SourceItem::Inventory(asked) => {
                let inventory = &mut asked.inventory;
                (inventory.services, inventory.uninspected) = (None, Vec::new());
                inventory
                    .containers
                    .retain(|(id, seen)| self.is_selected(id, seen.as_ref().map(|seen| &seen.labels)));
            }
            SourceItem::LeftOut(_) => {}
        }
        given
    }

    /// Returns whether a container is recorded. A container that is already recorded stays selected until it
    /// is removed, because otherwise its run would never end.
    ///
    /// A label that may be the image's selects too. The event says so, and readers decide.
    fn is_selected(&self, id: &str, labels: Option<&Labels>) -> bool {
        self.spool.recorded().container(id).is_some()
            || labels.is_some_and(|labels| self.options.selector.selects(labels))
    }
}
