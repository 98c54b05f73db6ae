//! Inventories: periodic signed lists of the running containers. They prove what ran at a moment, without a
//! replay of all events.

use crate::reconcile::{Container, Phase};
use e2l_ledger::event::report::{Inventory, RunningContainer};
use std::time::{Duration, Instant};

/// Most containers in one inventory event. Each takes about 90 bytes.
const PART: usize = 128;

/// The schedule of inventories.
#[derive(Debug, Clone, Copy)]
pub struct Inventories {
    own: Option<Duration>,
    agreed: Duration,
    last: Option<Instant>,
    /// Whether the current inventory is the first since the collector started.
    is_first: bool,
}

impl Inventories {
    /// Makes the first inventory due at once. Later ones follow at the shorter of two intervals: the
    /// collector's `own`, and the one that the actors have agreed on.
    pub fn new(own: Option<Duration>) -> Self {
        Self {
            own,
            agreed: Duration::MAX,
            last: None,
            is_first: true,
        }
    }

    /// Returns whether an inventory is due, and if so schedules the next. `agreed` is the network's current
    /// interval.
    pub fn is_due(&mut self, agreed: Duration, now: Instant) -> bool {
        self.agreed = agreed;
        let due = self
            .last
            .is_none_or(|last| now.saturating_duration_since(last) >= self.every());
        if due {
            self.is_first = self.last.replace(now).is_none();
        }
        due
    }

    fn every(&self) -> Duration {
        self.own.unwrap_or(self.agreed).min(self.agreed)
    }

    /// Builds an inventory of the `alive` containers, split into parts. `unsettled` counts the containers
    /// that changed during the comparison with the container engine, and will be compared again.
    pub fn state(&self, alive: &[(&String, &Container)], unsettled: usize) -> Vec<Inventory> {
        let running = |(id, container): &(&String, &Container)| RunningContainer {
            id: (*id).clone(),
            started_nano: container.started.map(|started| started.nano),
        };
        // An empty inventory says that nothing ran.
        let parts = alive.len().div_ceil(PART).max(1);
        let part = |number: usize| {
            let part = alive.chunks(PART).nth(number).unwrap_or_default();
            let paused = part
                .iter()
                .filter(|(_, container)| container.phase == Phase::Paused);
            let paused = Vec::from_iter(paused.map(|(id, _)| (*id).clone()));
            // Readers must read an inventory that has `paused`, but may skip one that has `still_paused`.
            // Each pause has its own event, so only the first inventory after a start uses `paused`.
            let (paused, still_paused) = if self.is_first {
                (paused, Vec::new())
            } else {
                (Vec::new(), paused)
            };
            Inventory {
                containers: part.iter().map(running).collect(),
                paused,
                still_paused,
                part: Some(number as u64 + 1),
                parts: Some(parts as u64),
                alive: Some(alive.len() as u64),
                unsettled: Some(unsettled as u64),
                every_s: Some(self.every().as_secs()),
                unconfirmed: Vec::new(),
            }
        };
        (0..parts).map(part).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::events::own_event;
    use crate::reconcile::Known;
    use e2l_ledger::event::{Event, EventKind, Facts, Observation};

    fn started(id: &str, nano: i64) -> Event {
        Event {
            kind: EventKind::Container,
            facts: Some(Facts {
                started_nano: Some(nano),
                ..Facts::default()
            }),
            observation: Observation::Observed,
            ..own_event(id, "start", crate::events::labels::Labels::new(), nano + 5)
        }
    }

    #[test]
    fn one_is_due_as_often_as_the_actors_agree_or_the_collector_wants_if_that_is_more() {
        let start = Instant::now();
        let seconds = Duration::from_secs;
        for (own, agreed, every) in [
            (None, 60, 60),
            (Some(seconds(10)), 60, 10),
            (Some(seconds(100)), 60, 60),
        ] {
            let mut inventories = Inventories::new(own);
            let mut due = |after| inventories.is_due(seconds(agreed), start + seconds(after));
            assert!(due(0), "the opening balance");
            assert!(!due(every - 1));
            assert!(due(every + 1));
            assert!(!due(2 * every));
            assert!(due(2 * every + 1));
        }
        // What is agreed on while one waits counts.
        let mut inventories = Inventories::new(None);
        assert!(inventories.is_due(seconds(3600), start));
        assert!(!inventories.is_due(seconds(3600), start + seconds(100)));
        assert!(inventories.is_due(seconds(60), start + seconds(101)));
    }

    #[test]
    fn every_container_that_runs_is_in_one_part() {
        let now = Instant::now();
        let mut inventories = Inventories::new(Some(Duration::from_secs(60)));
        assert!(inventories.is_due(Duration::from_secs(3600), now + Duration::from_secs(60)));

        let mut known = Known::default();
        let nothing = inventories.state(&Vec::from_iter(known.running()), 0);
        assert!(matches!(&nothing[..], [only] if only.alive == Some(0) && only.containers.is_empty()));

        let count = 2 * PART + 1;
        (0..count).for_each(|number| known.note(&started(&format!("c{number:04}"), 1000 + number as i64)));
        for (id, action) in [("c0000", "die"), ("c0007", "pause"), ("c0256", "pause")] {
            known.note(&Event {
                action: action.to_owned(),
                ..started(id, 1000)
            });
        }
        let parts = inventories.state(&Vec::from_iter(known.running()), 3);
        let of = |name: &str| {
            parts
                .iter()
                .map(|part| part.attributes()[name].clone())
                .collect::<Vec<_>>()
        };
        assert_eq!(of("part"), ["1", "2"]);
        assert_eq!(
            (of("parts"), of("alive"), of("unsettled")),
            (vec!["2".into(); 2], vec!["256".into(); 2], vec!["3".into(); 2])
        );
        assert_eq!(of("paused"), ["c0007", "c0256"], "each in its part");
        let named = of("containers").join(" ");
        let named: Vec<&str> = named.split(' ').collect();
        assert_eq!(named.len(), count - 1);
        assert_eq!((named[0], named[count - 2]), ("c0001@1001", "c0256@1256"));
    }
}
