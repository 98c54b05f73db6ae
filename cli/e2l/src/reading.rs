//! Reads events, histories and components through a [`Session`](crate::session::Session), and prints events.

pub(crate) mod component_bytes;
pub(crate) mod event_sink;
pub(crate) mod event_view;
pub(crate) mod events_contract;
pub(crate) mod gaps;
pub(crate) mod history;
pub(crate) mod lookup;
#[cfg(test)]
pub(crate) mod sample_event;
pub(crate) mod swarm_check;
