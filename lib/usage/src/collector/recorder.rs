//! The name of a collector.

use borsh::{BorshDeserialize, BorshSerialize};
use e2l_ledger::Member;
use e2l_ledger::event::logs::Recording;
use e2l_reader::is_sender;
use std::fmt;

/// The identity of a collector, displayed as `ACTOR/NAME`.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, BorshSerialize, BorshDeserialize)]
pub struct Recorder {
    /// The actor that the collector belongs to.
    pub actor: String,
    /// The collector's name within its actor.
    pub name: String,
}

impl From<&Member> for Recorder {
    fn from(sender: &Member) -> Self {
        Self {
            actor: sender.actor.clone(),
            name: sender.name.clone(),
        }
    }
}

impl fmt::Display for Recorder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.actor, self.name)
    }
}

impl Recorder {
    /// Returns whether `wanted` is this collector's `ACTOR/NAME`, or its `ACTOR`.
    pub fn is(&self, wanted: &str) -> bool {
        is_sender(wanted, &self.actor, &self.name)
    }

    /// Identifies this collector's history of the container `id`.
    pub fn recording<'a>(&'a self, id: &'a str) -> Recording<'a> {
        Recording::Container {
            actor: &self.actor,
            collector: &self.name,
            id,
        }
    }

    /// Returns the name of the log with the collector's reports about itself, such as heartbeats and gaps.
    pub fn own_log(&self) -> Vec<u8> {
        let (actor, collector) = (self.actor.as_str(), self.name.as_str());
        Recording::Collector { actor, collector }.log()
    }
}
