//! The schedule of the sample shop, a Compose project with six services. This module never reads the clock.
//!
//! `db`, `cache` and `proxy` always run. `web` and `worker` scale up during the day, and get a rolling update
//! every week. `reports` runs every night. On the 9th day the collector is down for some hours, and on the
//! 17th the worker is in a crash loop.

mod hosting;

use crate::events::gap;
use crate::events::own_event;
use crate::source::spec::Sample;
use e2l_ledger::attributes::ALIVE;
use e2l_ledger::event::labels::{COMPOSE_PROJECT, COMPOSE_SERVICE};
use e2l_ledger::event::report::{EngineReport, Inventory, RunningContainer};
use e2l_ledger::event::{Day, Event, EventKind, Facts, Observation, Resources};
use e2l_ledger::{Action, Domain};
use e2l_usage::{DAY, time_of};
use std::collections::BTreeMap;

const PROJECT: &str = "sample-shop";
const SECOND: i64 = 1_000_000_000;
const MINUTE: i64 = 60 * SECOND;
const HOUR: i64 = 60 * MINUTE;

/// Days are counted from 0.
const FIRST_RELEASE_DAY: i64 = 2;
const OUTAGE_DAY: i64 = 8;
const CRASH_DAY: i64 = 16;
const CRASHES: i64 = 36;

/// A service and the limits of each of its containers.
#[derive(Clone, Copy)]
struct Service {
    project: &'static str,
    name: &'static str,
    milli_cpus: i64,
    mebibytes: i64,
}

const fn service(name: &'static str, milli_cpus: i64, mebibytes: i64) -> Service {
    Service {
        project: PROJECT,
        name,
        milli_cpus,
        mebibytes,
    }
}

const DB: Service = service("db", 1000, 2048);
const CACHE: Service = service("cache", 250, 512);
const PROXY: Service = service("proxy", 250, 128);
const WEB: Service = service("web", 500, 512);
const WORKER: Service = service("worker", 500, 1024);
const REPORTS: Service = service("reports", 2000, 4096);

/// One container of a service.
#[derive(Clone, Copy)]
struct Replica {
    service: Service,
    number: i64,
    release: i64,
    created_nano: i64,
}

impl Replica {
    fn name(self) -> String {
        format!("{}-{}-{}", self.service.project, self.service.name, self.number)
    }

    fn id(self) -> String {
        Domain::Value
            .hash(format!("{} {}", self.name(), self.created_nano).as_bytes())
            .to_string()
    }

    fn event(self, action: &str, time_nano: i64, facts: Facts) -> Event {
        let attributes = [
            ("name", self.name()),
            (
                "image",
                format!(
                    "{}/{}:1.{}",
                    self.service.project, self.service.name, self.release
                ),
            ),
            (COMPOSE_PROJECT, self.service.project.to_owned()),
            (COMPOSE_SERVICE, self.service.name.to_owned()),
        ];
        Event {
            kind: EventKind::Container,
            facts: Some(facts),
            ..own_event(&self.id(), action, attributes, time_nano)
        }
    }

    fn start(self, time_nano: i64) -> Event {
        let resources = Resources {
            nano_cpus: Some(self.service.milli_cpus * 1_000_000),
            memory: Some(self.service.mebibytes << 20),
            ..Resources::default()
        };
        let facts = Facts {
            started_nano: Some(time_nano),
            resources: Some(resources),
            ..Facts::default()
        };
        self.event("start", time_nano, facts)
    }

    fn die(self, (from, to): (i64, i64), exit_code: i64) -> Event {
        let facts = Facts {
            started_nano: Some(from),
            finished_nano: Some(to),
            exit_code: Some(exit_code),
            ..Facts::default()
        };
        self.event("die", to, facts)
    }

    /// Returns the events of a run that exits with code 0, followed by the container's removal.
    fn last_run(self, (from, to): (i64, i64)) -> [Event; 3] {
        [
            self.start(from),
            self.die((from, to), 0),
            self.event("destroy", to + SECOND, Facts::default()),
        ]
    }
}

/// An endless generator of the shop's events, in order of time.
pub struct Shop {
    sample: Sample,
    collector: String,
    opened_nano: i64,
    /// Days that are scheduled so far.
    days: i64,
    /// Scheduled events by time, and then in the order of scheduling. An inventory gets its content when it
    /// is due.
    agenda: BTreeMap<(i64, usize), Event>,
    scheduled: usize,
    /// The `start` of each running container, by id.
    running: BTreeMap<String, Event>,
}

impl Shop {
    /// Creates a shop that opens on `first_day` and is recorded by the collector with the id `collector`.
    pub fn new(sample: Sample, first_day: Day, collector: &str) -> Self {
        Self {
            sample,
            collector: collector.to_owned(),
            opened_nano: time_of(first_day).from,
            days: 0,
            agenda: BTreeMap::new(),
            scheduled: 0,
            running: BTreeMap::new(),
        }
    }

    /// Returns the next event, unless it is later than `moment_nano`.
    pub fn next_until(&mut self, moment_nano: i64) -> Option<Event> {
        while self.opened_nano + self.days * DAY <= moment_nano {
            match self.sample {
                Sample::Shop => self.schedule_day(self.days),
                Sample::Hosting => self.schedule_hosted_day(self.days),
            }
            self.days += 1;
        }
        let event = self
            .agenda
            .first_entry()
            .filter(|next| next.key().0 <= moment_nano)?
            .remove();
        match event.action.as_str() {
            "start" => drop(self.running.insert(event.actor_id.clone(), event.clone())),
            "die" | "destroy" => drop(self.running.remove(&event.actor_id)),
            Inventory::ACTION => return Some(self.inventory(event.time_nano)),
            _ => {}
        }
        Some(event)
    }

    /// Builds an inventory of the containers that run after the last event returned.
    pub fn inventory(&self, time_nano: i64) -> Event {
        let containers = self.running.iter().map(|(id, start)| RunningContainer {
            id: id.clone(),
            started_nano: Some(start.time_nano),
        });
        let inventory = Inventory {
            containers: containers.collect(),
            part: Some(1),
            parts: Some(1),
            alive: Some(self.running.len() as u64),
            ..Inventory::default()
        };
        own_event(
            &self.collector,
            Inventory::ACTION,
            inventory.attributes(),
            time_nano,
        )
    }

    fn schedule(&mut self, events: impl IntoIterator<Item = Event>) {
        for event in events {
            self.agenda.insert((event.time_nano, self.scheduled), event);
            self.scheduled += 1;
        }
    }

    /// Schedules the creation of a container. Returns the container and its start time, one second later.
    fn create(&mut self, service: Service, number: i64, created_nano: i64) -> (Replica, i64) {
        let replica = Replica {
            service,
            number,
            release: (created_nano - self.release_time(0)).div_euclid(7 * DAY) + 1,
            created_nano,
        };
        self.schedule([replica.event("create", created_nano, Facts::default())]);
        (replica, created_nano + SECOND)
    }

    /// When the rolling update of a week begins.
    fn release_time(&self, week: i64) -> i64 {
        self.opened_nano + (FIRST_RELEASE_DAY + 7 * week) * DAY + 10 * HOUR
    }

    fn schedule_day(&mut self, day: i64) {
        let midnight = self.opened_nano + day * DAY;
        if day == 0 {
            self.schedule_opening();
        }
        if day % 7 == FIRST_RELEASE_DAY {
            self.schedule_replicas(self.release_time(day / 7), self.release_time(day / 7 + 1));
        }
        self.schedule([midnight, midnight + 12 * HOUR].map(|time| self.inventory(time)));
        // 1970 began on a Thursday.
        let is_weekend = (midnight / DAY + 3) % 7 >= 5;
        let shifts: &[_] = match is_weekend {
            false => &[(WEB, 3, 7, 22), (WEB, 4, 17, 21), (WORKER, 2, 8, 18)],
            true => &[
                (WEB, 3, 7, 23),
                (WEB, 4, 9, 22),
                (WEB, 5, 11, 21),
                (WEB, 6, 14, 20),
            ],
        };
        // A few minutes that differ from day to day.
        let jitter = |salt: i64| (day * 37 + salt * 101) % 53 * 31 * SECOND;
        for (service, number, from, to) in shifts {
            let (replica, started) = self.create(*service, *number, midnight + from * HOUR + jitter(*from));
            self.schedule(replica.last_run((started, midnight + to * HOUR + jitter(*to))));
        }
        let (reports, started) = self.create(REPORTS, 1, midnight + 2 * HOUR);
        match day {
            OUTAGE_DAY => self.schedule_outage(reports, started),
            _ => self.schedule(reports.last_run((started, started + 25 * MINUTE + jitter(2)))),
        }
    }

    /// Returns what a collector restates every day: its host, and each running container.
    pub fn restatements(&self, time_nano: i64) -> Vec<Event> {
        let running = self.running.values().map(|start| Event {
            action: Action::RUNNING.to_owned(),
            time: time_nano / SECOND,
            time_nano,
            observation: Observation::Inferred,
            ..start.clone()
        });
        running.chain([self.engine(time_nano)]).collect()
    }

    fn engine(&self, time_nano: i64) -> Event {
        let (host, cpus) = match self.sample {
            Sample::Shop => ("sample-host", 8),
            Sample::Hosting => ("shared-host", 32),
        };
        let engine = EngineReport {
            name: Some("Sample".to_owned()),
            host: Some(host.to_owned()),
            cpus: Some(cpus),
            memory: Some((4 * cpus) << 30),
            ..EngineReport::default()
        };
        own_event(
            &self.collector,
            EngineReport::ACTION,
            engine.attributes(),
            time_nano,
        )
    }

    fn schedule_opening(&mut self) {
        self.schedule([self.engine(self.opened_nano)]);
        for service in [DB, CACHE, PROXY] {
            let (replica, started) = self.create(service, 1, self.opened_nano + MINUTE);
            self.schedule([replica.start(started)]);
        }
        self.schedule_replicas(self.opened_nano + 2 * MINUTE, self.release_time(0));
    }

    /// The containers of one release. They start one after another, and each stops half a minute after its
    /// successor has started.
    fn schedule_replicas(&mut self, from: i64, next_release: i64) {
        for (turn, (service, number)) in (0..).zip([(WEB, 1), (WEB, 2), (WORKER, 1)]) {
            let (replica, mut started) = self.create(service, number, from + turn * 2 * MINUTE);
            if service.name == WORKER.name && (from - self.opened_nano) / DAY == CRASH_DAY {
                for _ in 0..CRASHES {
                    self.schedule([
                        replica.start(started),
                        replica.die((started, started + 40 * SECOND), 1),
                    ]);
                    started += 5 * MINUTE;
                }
            }
            self.schedule(replica.last_run((started, next_release + turn * 2 * MINUTE + 30 * SECOND)));
        }
    }

    /// Schedules an outage: the collector goes down during the nightly job, and afterwards finds the job's
    /// container gone.
    fn schedule_outage(&mut self, reports: Replica, started: i64) {
        let (down, up) = (started + 10 * MINUTE, started + 220 * MINUTE);
        let mut gone = gap::unproven(
            &reports.id(),
            "container is gone, its end was not read",
            (down, up),
        );
        gone.attributes.insert(ALIVE.to_owned(), down.to_string());
        self.schedule([
            reports.start(started),
            self.inventory(down),
            gap::unproven(&self.collector, "the sample's collector was down", (down, up)),
            gone,
            Event {
                observation: Observation::Inferred,
                facts: None,
                ..reports.event("destroy", up, Facts::default())
            },
            self.inventory(up),
        ]);
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The events of 62 days, if the clock is read at such steps.
    fn events(sample: Sample, step: i64) -> Vec<Event> {
        let mut shop = Shop::new(
            sample,
            Day::parse("2026-12-01").unwrap(),
            "provider/collector/sample",
        );
        let (opened, mut events) = (shop.opened_nano, Vec::new());
        for steps in 1..=62 * DAY / step {
            events.extend(std::iter::from_fn(|| shop.next_until(opened + steps * step)));
        }
        events
    }

    #[test]
    fn the_order_of_events_does_not_depend_on_when_the_collector_runs() {
        for sample in [Sample::Shop, Sample::Hosting] {
            let at_once = events(sample, 62 * DAY);
            assert!(at_once == events(sample, HOUR));
            assert!(at_once.is_sorted_by_key(|event| event.time_nano));
            for event in at_once {
                Event { sequence: 1, ..event }.check().unwrap();
            }
        }
    }
}
