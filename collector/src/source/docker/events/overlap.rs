//! Checks that no event was lost between reading the backlog of past events and starting a new subscription.

use super::backlog::fingerprint_of;
use crate::events::recent::Fingerprint;
use crate::source::docker::api::dialect::Dialect;
use crate::source::engine_event::EngineEvent;
use std::collections::HashSet;

/// How an event of a new subscription relates to the backlog.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Continuation {
    /// The stream continues without a gap.
    Continues,
    /// The event was already in the backlog.
    Repeats,
    /// Events between the backlog and this event may be lost.
    Broken,
}

/// Compares the first events of a new subscription with the past events that were read just before, to detect
/// a loss in between.
pub struct Overlap {
    dialect: Dialect,
    past_events: Option<HashSet<Fingerprint>>,
}

impl Overlap {
    /// Starts from the backlog's events.
    pub fn new(dialect: Dialect, past_events: &[EngineEvent]) -> Self {
        let prints = past_events.iter();
        let prints: HashSet<_> = prints.filter_map(|event| fingerprint_of(event.clone())).collect();
        Self {
            dialect,
            past_events: (!prints.is_empty()).then_some(prints),
        }
    }

    /// Classifies the next event of the stream.
    pub fn join(&mut self, event: &EngineEvent) -> Continuation {
        let Some(past_events) = &mut self.past_events else {
            return Continuation::Continues;
        };
        let print = fingerprint_of(event.clone());
        let known = print.is_none_or(|print| past_events.contains(&print));
        match (self.dialect, known) {
            // Podman replays its log, so known events are skipped until the first new one.
            (Dialect::Podman, true) => Continuation::Repeats,
            // Docker starts a stream by replaying all past events that it keeps. If even the first one is
            // unknown, Docker has discarded all events that we read before, and perhaps some that we did not.
            (Dialect::Docker, false) => {
                self.past_events = None;
                Continuation::Broken
            }
            (Dialect::Docker, true) | (Dialect::Podman, false) => {
                self.past_events = None;
                Continuation::Continues
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn event(number: u64) -> EngineEvent {
        let line = format!(
            r#"{{"Type":"container","Action":"start","Actor":{{"ID":"a"}},"timeNano":{}}}"#,
            number + 1
        );
        EngineEvent::parse(&line).unwrap()
    }

    #[test]
    fn an_engine_that_forgets_must_repeat_what_it_remembered_and_a_log_goes_on_behind_it() {
        let past_events: Vec<_> = (0..5).map(event).collect();
        let joints = |dialect: Dialect, numbers: &[u64]| {
            let mut overlap = Overlap::new(dialect, &past_events);
            let joints = numbers.iter().map(|number| overlap.join(&event(*number)));
            joints.collect::<Vec<_>>()
        };
        use Continuation::{Broken, Continues, Repeats};
        assert_eq!(
            joints(Dialect::Docker, &[1, 2, 7]),
            [Continues, Continues, Continues]
        );
        assert_eq!(joints(Dialect::Docker, &[7, 8]), [Broken, Continues]);
        assert_eq!(
            joints(Dialect::Podman, &[3, 4, 7, 4]),
            [Repeats, Repeats, Continues, Continues]
        );
        let mut nothing = Overlap::new(Dialect::Docker, &[]);
        assert_eq!(nothing.join(&event(1)), Continues);
    }
}
