//! Checks that a new subscription continues the backlog that was read just before.

use super::super::EngineEvent;
use super::dialect::Dialect;
use super::memory::print_of;
use crate::recent::Fingerprint;
use std::collections::HashSet;

/// How an event of a new subscription relates to the backlog.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Joint {
    /// The stream continues without a gap.
    GoesOn,
    /// The event was already in the backlog.
    Repeats,
    /// Events between the backlog and this event may be lost.
    Broken,
}

/// Checks that a new subscription continues the backlog that was read just before.
pub struct Overlap {
    dialect: Dialect,
    remembered: Option<HashSet<Fingerprint>>,
}

impl Overlap {
    /// Starts from the backlog's events.
    pub fn new(dialect: Dialect, remembered: &[EngineEvent]) -> Self {
        let prints = remembered.iter();
        let prints: HashSet<_> = prints.filter_map(|event| print_of(event.clone())).collect();
        Self {
            dialect,
            remembered: (!prints.is_empty()).then_some(prints),
        }
    }

    /// Classifies the next event of the stream.
    pub fn join(&mut self, event: &EngineEvent) -> Joint {
        let Some(remembered) = &mut self.remembered else {
            return Joint::GoesOn;
        };
        let print = print_of(event.clone());
        let known = print.is_none_or(|print| remembered.contains(&print));
        match (self.dialect, known) {
            // Podman replays its log, so known events are skipped until the first new one.
            (Dialect::Podman, true) => Joint::Repeats,
            // Docker replays its whole backlog first. An unknown first event means that the old backlog was
            // overwritten.
            (Dialect::Docker, false) => {
                self.remembered = None;
                Joint::Broken
            }
            (Dialect::Docker, true) | (Dialect::Podman, false) => {
                self.remembered = None;
                Joint::GoesOn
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
        let remembered: Vec<_> = (0..5).map(event).collect();
        let joints = |dialect: Dialect, numbers: &[u64]| {
            let mut overlap = Overlap::new(dialect, &remembered);
            let joints = numbers.iter().map(|number| overlap.join(&event(*number)));
            joints.collect::<Vec<_>>()
        };
        use Joint::{Broken, GoesOn, Repeats};
        assert_eq!(joints(Dialect::Docker, &[1, 2, 7]), [GoesOn, GoesOn, GoesOn]);
        assert_eq!(joints(Dialect::Docker, &[7, 8]), [Broken, GoesOn]);
        assert_eq!(
            joints(Dialect::Podman, &[3, 4, 7, 4]),
            [Repeats, Repeats, GoesOn, GoesOn]
        );
        let mut nothing = Overlap::new(Dialect::Docker, &[]);
        assert_eq!(nothing.join(&event(1)), GoesOn);
    }
}
