//! The runs that have not ended when a recording does.
//!
//! A run without an end counts only up to its last sign of life, and a replay has no heartbeats. So each such
//! run gets one more event, which says that it still ran at the recording's last event.

use crate::source::interface::Alive;
use e2l_ledger::Action;
use e2l_ledger::event::{Event, EventKind, Observation};
use std::collections::BTreeMap;

/// The running containers of a recording, as far as it has been read.
#[derive(Default)]
pub struct OpenRuns {
    /// The `start` of each, with its current name, by container id.
    starts: BTreeMap<String, Event>,
    /// The time of the recording's last event, in nanoseconds since the Unix epoch.
    last_nano: i64,
}

impl OpenRuns {
    /// Adds the recording's next event.
    pub fn note(&mut self, event: &Event) {
        self.last_nano = self.last_nano.max(event.time_nano);
        if event.kind != EventKind::Container {
            return;
        }
        match Action::of(&event.action) {
            Action::Start => drop(self.starts.insert(event.actor_id.clone(), event.clone())),
            Action::Die | Action::Destroy => drop(self.starts.remove(&event.actor_id)),
            Action::Rename => {
                if let Some((start, name)) = self
                    .starts
                    .get_mut(&event.actor_id)
                    .zip(event.attributes.get("name"))
                {
                    start.attributes.insert("name".to_owned(), name.clone());
                }
            }
            _ => {}
        }
    }

    /// Returns a `running` event for each open run. `recorded` are the containers that were running when the
    /// collector started: an earlier replay may have recorded these events already.
    pub fn into_events(mut self, recorded: &[Alive]) -> impl Iterator<Item = Event> {
        let last_nano = self.last_nano;
        for alive in recorded.iter().filter(|alive| alive.last_nano >= last_nano) {
            self.starts.remove(&alive.id);
        }
        let earlier = self
            .starts
            .into_values()
            .filter(move |start| start.time_nano < last_nano);
        earlier.map(move |start| Event {
            action: Action::RUNNING.to_owned(),
            time: last_nano / 1_000_000_000,
            time_nano: last_nano,
            observation: Observation::Inferred,
            facts: None,
            ..start
        })
    }
}
