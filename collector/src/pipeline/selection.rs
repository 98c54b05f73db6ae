//! Applies the collector's [`Selector`](crate::events::selector::Selector). Nothing of another container
//! reaches the spool, so no later step can name it.

use super::Pipeline;
use crate::events::labels::Labels;
use crate::source::{LeftOut, SourceItem};
use e2l_ledger::attributes::IMAGE_LABELS;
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
                        // The source has counted the events of all containers.
                        event.attributes = Gap { events: None, ..gap }.attributes();
                    } else if let Some(engine) = EngineReport::of(event) {
                        let selector = self.options.selector.description();
                        event.attributes = EngineReport { selector, ..engine }.attributes();
                    }
                // A Swarm service's events have no labels that would say whose it is.
                } else if event.kind != EventKind::Container
                    || !self.is_selected(&event.actor_id, Some(&event.attributes))
                {
                    // The fingerprint proves after a restart that no event was missed.
                    return SourceItem::LeftOut(LeftOut::of(sourced.print));
                }
            }
            SourceItem::Inventory(asked) => {
                let inventory = &mut asked.inventory;
                inventory.services = None;
                inventory
                    .containers
                    .retain(|(id, seen)| self.is_selected(id, seen.as_ref().map(|seen| &seen.labels)));
            }
            SourceItem::LeftOut(_) => {}
        }
        given
    }

    /// Returns whether a container is recorded. One that is on the ledger stays selected until it is removed,
    /// or its run would never end. Labels that may be inherited from the image select nothing; a later
    /// comparison finds that container.
    fn is_selected(&self, id: &str, labels: Option<&Labels>) -> bool {
        self.spool.recorded().container(id).is_some()
            || labels.is_some_and(|labels| {
                !labels.contains_key(IMAGE_LABELS) && self.options.selector.selects(labels)
            })
    }
}
