//! Derives a container's runs, pauses and limits from its events (docs/spec/runs.md).
//!
//! [`LifeEvents`](life_events::LifeEvents) accumulates one collector's events of one container. Together with
//! the collector's reports they yield a [`Life`](life::Life). Nothing is guessed: where the events leave
//! something unknown, the `Life` has an uncertain interval with its reason. [`compare`] marks where other
//! collectors contradict a `Life`.

pub mod chunked_list;
pub mod compare;
pub mod life;
pub mod life_events;
pub mod limits;
pub mod share;
