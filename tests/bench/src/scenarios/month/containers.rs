//! Generates a month of events: a steady series of short jobs, each with the events that Docker emits for a
//! container that is stopped.

use e2l_ledger::event::{Event, EventKind, Facts, Observation, Resources};
use rand::rngs::StdRng;
use rand::{Rng, SeedableRng};
use std::collections::BTreeMap;

/// The number of events per container.
pub const EVENTS: u64 = 6;
/// How long a container runs, seconds.
const SECONDS: i64 = 600;
/// Services besides [`SHOP`].
const SERVICES: u64 = 99;
const SECOND: i64 = 1_000_000_000;
/// Time between two heartbeats, nanoseconds.
const HEARTBEAT: i64 = 600 * SECOND;
/// Time between two inventories, nanoseconds.
pub const HOUR: i64 = 3600 * SECOND;

/// The service of a thousand containers.
pub const SHOP: &str = "shop";
const OF_SHOP: u64 = 1000;
/// A service with about a thousand containers, all on the first container engine, because a tariff names
/// whose recordings count.
pub const STORE: &str = "store";

/// The containers that one container engine runs in a period.
#[derive(Debug, Clone, Copy)]
pub struct Containers {
    /// Number of the engine.
    pub engine: u32,
    /// How many engines there are.
    pub engines: u32,
    /// Containers of this engine.
    pub count: u64,
    /// The start of the period, in nanoseconds since the Unix epoch.
    pub from: i64,
    /// The end of the period, by which the last container has ended.
    pub to: i64,
}

impl Containers {
    /// All events, in the order of their times.
    pub fn events(self) -> impl Iterator<Item = Event> {
        let length = self.to - self.from - SECONDS * SECOND;
        let step = length / i64::try_from(self.count.max(1)).unwrap_or(i64::MAX);
        // The number of containers that run at the same time.
        let at_once = u64::try_from(SECONDS * SECOND / step.max(1)).unwrap_or_default();
        (0..self.count.saturating_add(at_once)).flat_map(move |turn| {
            let begun = (turn < self.count).then(|| self.begin(turn, step));
            let ended = turn.checked_sub(at_once).map(|number| self.end(number, step));
            begun.into_iter().flatten().chain(ended.into_iter().flatten())
        })
    }

    /// All events, with the heartbeats and inventories that a collector of this id records by default.
    pub fn recorded_by(self, collector: String) -> impl Iterator<Item = Event> {
        let (mut events, mut due) = (self.events().peekable(), self.from);
        let mut alive: BTreeMap<String, i64> = BTreeMap::new();
        std::iter::from_fn(move || {
            if let Some(event) = events.next_if(|event| event.time_nano < due) {
                match event.action.as_str() {
                    "start" => alive.insert(event.actor_id.clone(), event.time_nano),
                    "die" => alive.remove(&event.actor_id),
                    _ => None,
                };
                return Some(event);
            }
            let now = Some(due).filter(|due| *due <= self.to)?;
            due += HEARTBEAT;
            // The month ends just before an inventory, where "what runs now" has the most to read.
            let is_inventory = now % HOUR == 0 && now < self.to;
            let named: Vec<String> = alive
                .iter()
                .map(|(id, started)| format!("{id}@{started}"))
                .collect();
            Some(Event {
                kind: EventKind::Collector,
                actor_id: collector.clone(),
                attributes: is_inventory
                    .then(|| ("containers".to_owned(), named.join(" ")))
                    .into_iter()
                    .collect(),
                ..self.event(0, if is_inventory { "inventory" } else { "heartbeat" }, now, None)
            })
        })
    }

    fn begin(self, number: u64, step: i64) -> [Event; 2] {
        let at = self.start(number, step);
        let resources = Resources {
            nano_cpus: Some(SECOND / 2),
            memory: Some(256 << 20),
            ..Resources::default()
        };
        let facts = Facts {
            started_nano: Some(at),
            resources: Some(resources),
            ..Facts::default()
        };
        [
            self.event(number, "create", at - SECOND / 10, None),
            self.event(number, "start", at, Some(facts)),
        ]
    }

    fn end(self, number: u64, step: i64) -> [Event; 4] {
        let at = self.start(number, step);
        let ended = at + SECONDS * SECOND;
        let facts = Facts {
            started_nano: Some(at),
            finished_nano: Some(ended),
            exit_code: Some(0),
            oom_killed: Some(false),
            ..Facts::default()
        };
        [
            self.event(number, "kill", ended - SECOND / 100, None),
            self.event(number, "die", ended, Some(facts)),
            self.event(number, "stop", ended + SECOND / 100, None),
            self.event(number, "destroy", ended + SECOND / 10, None),
        ]
    }

    fn start(self, number: u64, step: i64) -> i64 {
        self.from + SECOND + step * i64::try_from(number).unwrap_or(i64::MAX)
    }

    fn service(self, number: u64) -> String {
        // Even a small month has both services.
        let one_of = |count: u64| (count / OF_SHOP).max(2);
        if number.is_multiple_of(one_of(self.count * u64::from(self.engines))) {
            SHOP.to_owned()
        } else if self.engine == 0 && number % one_of(self.count) == 1 {
            STORE.to_owned()
        } else {
            format!("job-{}", number % SERVICES)
        }
    }

    fn event(self, number: u64, action: &str, time_nano: i64, facts: Option<Facts>) -> Event {
        let mut id = [0; 32];
        let seed = u64::from(self.engine) << 40 | number;
        StdRng::seed_from_u64(seed).fill_bytes(&mut id);
        let id = hex::encode(id);
        let service = self.service(number);
        let name = format!("{service}.1.{}", &id[..25]);
        let attributes = [
            ("com.docker.swarm.node.id", format!("node{:021}", self.engine)),
            ("com.docker.swarm.service.name", service),
            ("com.docker.swarm.task.id", id[..25].to_owned()),
            ("com.docker.swarm.task.name", name.clone()),
            ("image", "registry.example.org/shop/job:2.4.1".to_owned()),
            ("name", name),
        ];
        Event {
            kind: EventKind::Container,
            action: action.to_owned(),
            actor_id: id,
            attributes: attributes.map(|(key, value)| (key.to_owned(), value)).into(),
            scope: "local".to_owned(),
            time: time_nano / SECOND,
            time_nano,
            received_nano: time_nano,
            sequence: 0,
            observation: Observation::Observed,
            facts,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeSet;

    #[test]
    fn every_container_has_a_whole_life_in_the_order_of_time() {
        let world = Containers {
            engine: 1,
            engines: 3,
            count: 5000,
            from: 0,
            to: 30 * 86_400 * SECOND,
        };
        let mut lives: BTreeMap<String, Vec<String>> = BTreeMap::new();
        let (mut latest, mut shop) = (0, BTreeSet::new());
        for event in world.events() {
            assert!(event.time_nano + SECOND > latest && event.time_nano < world.to);
            latest = latest.max(event.time_nano);
            if event.attributes["com.docker.swarm.service.name"] == SHOP {
                shop.insert(event.actor_id.clone());
            }
            lives.entry(event.actor_id).or_default().push(event.action);
        }
        assert_eq!(lives.len(), 5000);
        assert!(
            lives
                .values()
                .all(|life| *life == ["create", "start", "kill", "die", "stop", "destroy"])
        );
        assert!(
            (300..=350).contains(&shop.len()),
            "a third of a thousand: {}",
            shop.len()
        );
    }
}
