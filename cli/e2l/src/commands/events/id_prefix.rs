//! Detects an ambiguous id prefix while events are streamed, for prefixes that no index could resolve.

use crate::error::{CliError, CliResult};
use crate::output::sanitise;
use e2l_ledger::event::labels::{SWARM_NODE_ID, SWARM_SERVICE, SWARM_SERVICE_ID};
use e2l_reader::EventRecord;

/// The kind of id that a filter may be a prefix of.
#[derive(Debug, Clone, Copy)]
pub enum IdKind {
    /// A container's id.
    Container,
    /// A Swarm service's id.
    Service,
    /// A Swarm node's id.
    Node,
}

/// Checks that all streamed events which match an id prefix belong to one container, service or node.
#[derive(Debug)]
pub struct UniquePrefix<'a> {
    text: &'a str,
    kind: IdKind,
    known: Option<String>,
}

impl<'a> UniquePrefix<'a> {
    /// Creates the check for the filter value `text`.
    pub fn new(text: &'a str, kind: IdKind) -> Self {
        Self {
            text,
            kind,
            known: None,
        }
    }

    /// Checks an event that has passed the filter.
    ///
    /// # Errors
    /// The event belongs to a different container, service or node than the earlier events.
    pub fn check(&mut self, event: &EventRecord) -> CliResult<()> {
        let attribute = |name: &str| event.attributes.get(name).map_or("", String::as_str);
        let (id, name) = match self.kind {
            IdKind::Node => (attribute(SWARM_NODE_ID), event.sender.as_str()),
            IdKind::Service if event.r#type != "service" => {
                (attribute(SWARM_SERVICE_ID), attribute(SWARM_SERVICE))
            }
            _ => (event.actor_id.as_str(), attribute("name")),
        };
        let is_prefix = name != self.text && id.starts_with(self.text);
        let found = if is_prefix { id } else { self.text };
        match &self.known {
            None => self.known = Some(found.to_owned()),
            Some(known) if known == found => {}
            Some(known) => {
                return Err(CliError::refused(
                    format!(
                        "`{}` stands for several objects: {} and {}",
                        self.text,
                        sanitise(known),
                        sanitise(found)
                    ),
                    "give the whole id of the one you mean, or add --collector ACTOR/NAME",
                ));
            }
        }
        Ok(())
    }
}
