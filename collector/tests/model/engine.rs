//! A container engine in memory, which knows the truth.

use super::ledger::{BEGINNING, SECOND};
use e2l_collector::reconcile::{Attempt, Exit, Inspected, Phase, RunMark};
use e2l_ledger::attributes::{CREATED, RESTART_COUNT, RUN};
use e2l_ledger::event::labels::COMPOSE_PROJECT;
use e2l_ledger::event::{Event, EventKind, Facts, Observation, Resources, made_up_id};
use rand::RngExt;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use std::collections::BTreeMap;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    Docker,
    Containerd,
    Kubernetes,
}

pub struct Run {
    /// By the steady clock.
    pub from: i64,
    pub to: Option<i64>,
    /// By the engine's clock.
    started: i64,
    finished: Option<i64>,
}

pub struct Container {
    pub id: String,
    pub runs: Vec<Run>,
    pub is_removed: bool,
    created: i64,
    phase: Phase,
    /// Whether containerd has forgotten the last run.
    is_cleaned: bool,
    memory: i64,
}

pub struct Engine {
    pub kind: Kind,
    /// Whether the collector has a clock of its own.
    is_remote: bool,
    /// Whether limits are changed.
    pub has_updates: bool,
    pub steady: i64,
    /// How far the engine's clock is ahead of the steady one.
    pub ahead: i64,
    pub containers: Vec<Container>,
    /// The events that were not read yet.
    pub events: Vec<Event>,
}

impl Container {
    fn labels(&self, kind: Kind) -> BTreeMap<String, String> {
        let created = (kind == Kind::Containerd).then(|| (CREATED, self.created.to_string()));
        let all = [("image", "shop".to_owned()), (COMPOSE_PROJECT, "shop".to_owned())]
            .into_iter()
            .chain(created);
        all.map(|(name, value)| (name.to_owned(), value)).collect()
    }

    fn resources(&self) -> Option<Resources> {
        Some(Resources {
            memory: Some(self.memory),
            ..Resources::default()
        })
    }
}

impl Engine {
    pub fn new(kind: Kind, is_remote: bool) -> Self {
        Self {
            kind,
            is_remote,
            has_updates: false,
            steady: 0,
            ahead: BEGINNING,
            containers: Vec::new(),
            events: Vec::new(),
        }
    }

    pub fn now(&self) -> i64 {
        self.steady + self.ahead
    }

    /// The time by the collector's clock.
    pub fn host_now(&self) -> i64 {
        if self.is_remote {
            self.steady + BEGINNING
        } else {
            self.now()
        }
    }

    /// Lets one container do something.
    pub fn act(&mut self, random: &mut StdRng) {
        let number = random.random_range(0..=self.containers.len().min(2));
        let Some(container) = self.containers.get(number) else {
            let name = format!("c{number}");
            let id = if self.kind == Kind::Containerd {
                format!("default/{name}")
            } else {
                made_up_id(&name)
            };
            let (created, runs) = (self.now(), Vec::new());
            self.containers.push(Container {
                id,
                runs,
                is_removed: false,
                created,
                phase: Phase::Created,
                is_cleaned: false,
                memory: 1,
            });
            return self.perform(number, "create");
        };
        let possible: &[&str] = match container.phase {
            _ if container.is_removed => return,
            Phase::Created => &["start"],
            Phase::Dead => &["start", "start", "start", "cleanup", "destroy"],
            Phase::Runs if self.kind == Kind::Kubernetes => &["die", "exec_die"],
            Phase::Runs => &["die", "die", "pause", "exec_die"],
            Phase::Paused => &["unpause"],
        };
        match *possible.choose(random).unwrap() {
            "exec_die" if self.has_updates && random.random() => self.perform(number, "update"),
            action => self.perform(number, action),
        }
    }

    pub fn end_all(&mut self) {
        self.steady += 12 * SECOND;
        for number in 0..self.containers.len() {
            if self.containers[number].phase.is_alive() {
                self.perform(number, "die");
            }
        }
    }

    fn perform(&mut self, number: usize, action: &str) {
        let (steady, now) = (self.steady, self.now());
        let container = &mut self.containers[number];
        match (action, container.runs.last_mut()) {
            ("start", _) => {
                container.runs.push(Run {
                    from: steady,
                    to: None,
                    started: now,
                    finished: None,
                });
                (container.phase, container.is_cleaned) = (Phase::Runs, false);
            }
            ("die", Some(run)) => {
                (run.to, run.finished, container.phase) = (Some(steady), Some(now), Phase::Dead)
            }
            ("pause", _) => container.phase = Phase::Paused,
            ("unpause", _) => container.phase = Phase::Runs,
            ("update", _) => container.memory += 1,
            ("cleanup", _) => container.is_cleaned = true,
            ("destroy", _) => container.is_removed = true,
            _ => {}
        }
        let run = container
            .runs
            .last()
            .filter(|_| matches!(action, "start" | "die"));
        let mark = match self.kind {
            Kind::Docker => None,
            Kind::Containerd => run.map(|_| (RUN, container.runs.len())),
            Kind::Kubernetes => run.map(|_| (RESTART_COUNT, container.runs.len() - 1)),
        };
        self.events.push(Event {
            kind: EventKind::Container,
            action: action.to_owned(),
            actor_id: container.id.clone(),
            attributes: mark
                .into_iter()
                .map(|(name, number)| (name.to_owned(), number.to_string()))
                .chain(container.labels(self.kind))
                .collect(),
            scope: "local".to_owned(),
            time: now / SECOND,
            time_nano: now,
            received_nano: 0,
            sequence: 1,
            observation: Observation::Observed,
            facts: (run.is_some() || action == "update").then(|| Facts {
                started_nano: run.map(|run| run.started),
                finished_nano: run.and_then(|run| run.finished),
                exit_code: run.and_then(|run| run.finished).map(|_| 0),
                resources: container.resources().filter(|_| action != "die"),
                ..Facts::default()
            }),
        });
    }

    /// What the engine remembers of a container.
    pub fn inspect(&self, id: &str) -> Option<Inspected> {
        let container = self
            .containers
            .iter()
            .find(|one| one.id == id && !one.is_removed)?;
        let (runs, last) = (&container.runs, container.runs.last());
        let attempt = |(count, run): (u32, &Run)| Attempt {
            restart_count: count,
            started_nano: run.started,
            exit: run.finished.map(|finished_nano| Exit {
                finished_nano,
                code: Some(0),
                oom_killed: false,
            }),
            is_exact: true,
        };
        let mut seen = Inspected {
            id: id.to_owned(),
            name: "web".to_owned(),
            image: "shop".to_owned(),
            image_digest: None,
            labels: container.labels(self.kind),
            health_command: None,
            created_nano: container.created,
            phase: container.phase,
            mark: RunMark::Start,
            started_nano: last.map(|run| run.started),
            finished_nano: runs.iter().rev().find_map(|run| run.finished),
            exit_code: Some(0),
            oom_killed: None,
            resources: container.resources(),
            pod: None,
        };
        match self.kind {
            Kind::Docker => {}
            Kind::Containerd => {
                let process = last.filter(|_| !container.is_cleaned);
                seen.mark = RunMark::Process(process.map(|_| runs.len().to_string()));
                (seen.started_nano, seen.finished_nano) = (None, process.and_then(|run| run.finished));
                seen.phase = process.map_or(Phase::Created, |_| container.phase);
            }
            Kind::Kubernetes => {
                seen.mark = RunMark::Attempts(
                    (0..)
                        .zip(runs)
                        .skip(runs.len().saturating_sub(2))
                        .map(attempt)
                        .collect(),
                )
            }
        }
        Some(seen)
    }
}
