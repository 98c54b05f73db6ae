//! Names nerdctl's containers. Their ids are random, and their names are in a label.

use crate::events::labels::NERDCTL_NAME;
use crate::source::common::outflow::Stage;
use crate::source::interface::SourceItem;

/// The stage that replaces a container's name by nerdctl's. It must follow the one that drops an image's labels.
pub struct Names;

impl Stage for Names {
    async fn apply(&mut self, given: &mut SourceItem) {
        match given {
            SourceItem::Event(sourced) => {
                let attributes = &mut sourced.event.attributes;
                let name = attributes.remove(NERDCTL_NAME).filter(|name| !name.is_empty());
                attributes.extend(name.map(|name| ("name".to_owned(), name)));
            }
            SourceItem::Inventory(state) => {
                for seen in state
                    .inventory
                    .containers
                    .iter_mut()
                    .filter_map(|(_, seen)| seen.as_mut())
                {
                    if let Some(name) = seen.labels.remove(NERDCTL_NAME).filter(|name| !name.is_empty()) {
                        seen.name = name;
                    }
                }
            }
            SourceItem::LeftOut(_) => {}
        }
    }
}
