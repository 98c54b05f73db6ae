//! Who records what containers do.

use borsh::{BorshDeserialize, BorshSerialize};
use e2l_ledger::Member;
use e2l_ledger::event::logs::Recording;
use e2l_reader::is_sender;
use std::fmt;

/// A collector.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash, BorshSerialize, BorshDeserialize)]
pub struct Recorder {
    /// Its actor.
    pub actor: String,
    /// Its name.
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
    /// Whether it is the one that is wanted, as `actor/name`, or one of that actor's.
    pub fn is(&self, wanted: &str) -> bool {
        is_sender(wanted, &self.actor, &self.name)
    }

    /// Where it records a container.
    pub fn recording<'a>(&'a self, id: &'a str) -> Recording<'a> {
        Recording::Container {
            actor: &self.actor,
            collector: &self.name,
            id,
        }
    }

    /// Where it says something of itself.
    pub fn own_log(&self) -> Vec<u8> {
        let (actor, collector) = (self.actor.as_str(), self.name.as_str());
        Recording::Collector { actor, collector }.log()
    }
}
