//! Routine events: health checks and `exec` of a container, heartbeats and inventories of a collector.
//!
//! They make up most of a long history, and only show that their subject is still alive. The contract lists
//! their positions, so that a reader can skip them and still prove that it has missed no other event
//! (docs/decisions/0015-histories-per-collector.md).

use crate::event::{EventKind, Observation};
use crate::event_ref::EventRef;
use crate::report::{Heartbeat, Inventory};
use crate::subject::Subject;
use borsh::{BorshDeserialize, BorshSerialize};

/// Whether an action is a health check's result, or the creation, start or end of an `exec`.
pub fn is_probe(action: &str) -> bool {
    ["exec_create", "exec_start", "exec_die", "health_status"]
        .iter()
        .filter_map(|probe| action.strip_prefix(probe))
        .any(|rest| rest.is_empty() || rest.starts_with(':'))
}

impl EventRef<'_> {
    /// Whether the event only shows that its subject is alive, so that readers may skip it: a health check,
    /// `exec`, heartbeat or inventory. An inventory with a `paused` list is not routine, because it may be
    /// the only record of the pause.
    pub fn is_routine(&self) -> bool {
        let is_pause = |(name, value): (&str, &str)| name == "paused" && !value.is_empty();
        self.observation != Observation::Gap
            && match (self.kind, self.subject, self.action) {
                (EventKind::Container, _, action) => is_probe(action),
                (EventKind::Collector, Subject::Collector { .. }, Heartbeat::ACTION) => true,
                (EventKind::Collector, Subject::Collector { .. }, Inventory::ACTION) => {
                    !self.attributes().any(is_pause)
                }
                _ => false,
            }
    }
}

/// A series of consecutive routine events in one history, such as health checks or heartbeats, which readers
/// may skip. The events' times do not decrease.
#[derive(Debug, Clone, Copy, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Stretch {
    /// Position of the first event in the history.
    pub first: u64,
    /// Position of the last event.
    pub last: u64,
    /// Time of the first event, nanoseconds since the Unix epoch.
    pub first_nano: i64,
    /// Time of the last event.
    pub last_nano: i64,
}

/// First byte of an encoded [`Stretch`].
const VERSION: u8 = 1;

impl Stretch {
    /// Encodes the stretch: a version byte, then the four fields in little-endian order.
    pub fn encode(self) -> Vec<u8> {
        // Writing to memory cannot fail.
        borsh::to_vec(&(VERSION, self)).unwrap_or_default()
    }

    /// Decodes a stretch, or returns `None` for malformed bytes. A reader then skips nothing, which is always
    /// safe.
    pub fn decode(bytes: &[u8]) -> Option<Self> {
        let (version, stretch): (u8, Self) = borsh::from_slice(bytes).ok()?;
        (version == VERSION && stretch.first <= stretch.last).then_some(stretch)
    }
}
