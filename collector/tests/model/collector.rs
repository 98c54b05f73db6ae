//! A collector without spool, network and tasks, which passes what it reads through the real inference.

use super::contract::{Contract, State};
use super::engine::{Engine, Kind};
use super::ledger::{ACTOR, BEGINNING, SECOND};
use e2l_collector::reconcile::{self, Ahead, Context, Inventory, Known, StepFinder};
use e2l_ledger::event::report::{self, Gap, GapKind, Heartbeat, RunningContainer, UnconfirmedRun};
use e2l_ledger::event::{Event, EventKind, Observation};
use std::collections::BTreeMap;

pub struct Collector<'a> {
    contract: &'a mut Contract,
    pub state: State,
    recorded: Vec<Event>,
    known: Known,
    finder: StepFinder,
    opened_nano: i64,
    /// The number of events that were read.
    number: u64,
}

fn id() -> String {
    format!("{ACTOR}/collector/c")
}

fn report(action: &str, attributes: BTreeMap<String, String>, now_nano: i64) -> Event {
    Event {
        kind: EventKind::Collector,
        action: action.to_owned(),
        actor_id: id(),
        attributes,
        scope: "local".to_owned(),
        time: now_nano / SECOND,
        time_nano: now_nano,
        received_nano: now_nano,
        sequence: 1,
        observation: if action == Gap::ACTION {
            Observation::Gap
        } else {
            Observation::Observed
        },
        facts: None,
    }
}

fn offset(engine: &Engine) -> Ahead {
    Ahead {
        least_nano: engine.ahead,
        most_nano: engine.ahead,
    }
}

impl<'a> Collector<'a> {
    pub fn new(engine: &Engine, contract: &'a mut Contract) -> Self {
        let (state, known, finder) = Default::default();
        let mut collector = Self {
            contract,
            state,
            recorded: Vec::new(),
            known,
            finder,
            opened_nano: engine.host_now(),
            number: 0,
        };
        collector.measure(engine, None);
        collector.compare(engine);
        collector
    }

    fn take(&mut self, engine: &Engine, mut event: Event) {
        reconcile::drop_outdated_start(&self.known, &mut event);
        let is_read = event.observation == Observation::Observed && event.kind == EventKind::Container;
        if is_read && self.known.has_inferred(&event) {
            return;
        }
        let seen = engine
            .inspect(&event.actor_id)
            .filter(|_| engine.kind == Kind::Docker);
        for missed in reconcile::before(
            &self.known,
            &event,
            seen.map(|seen| seen.ended_runs()),
            engine.host_now(),
        ) {
            self.take(engine, missed);
        }
        if event.actor_id == id() {
            reconcile::narrow_gap(&self.known, &mut event, engine.host_now());
        }
        reconcile::annotate(&self.known, &mut event);
        self.known.note(&event);
        if is_read {
            self.number += 1;
            self.known.touch(&event.actor_id, self.number);
        }
        self.state = std::mem::take(&mut self.state).record(self.contract, &event, BEGINNING + engine.steady);
        self.recorded.push(event);
    }

    fn measure(&mut self, engine: &Engine, cause: Option<(i64, i64)>) {
        let step = self.finder.measured(offset(engine), engine.steady, cause);
        for report in step
            .into_iter()
            .flat_map(|step| step.reports(&id(), engine.host_now()))
        {
            self.take(engine, report);
        }
    }

    /// Records the events that wait.
    pub fn read(&mut self, engine: &mut Engine) {
        for mut event in std::mem::take(&mut engine.events) {
            event.received_nano = engine.host_now();
            if reconcile::changes_usage(&event) && !self.finder.confirms(event.time_nano, engine.steady) {
                self.measure(engine, Some((event.time_nano, engine.steady)));
            }
            // Docker's facts come from an inspection, which shows only the last run.
            let started = engine.inspect(&event.actor_id).and_then(|seen| seen.started_nano);
            event
                .facts
                .take_if(|facts| engine.kind == Kind::Docker && facts.started_nano != started);
            // containerd's `die` has a start only if the collector has read that.
            let recorded = self
                .known
                .container(&event.actor_id)
                .and_then(|known| known.started);
            if let Some(facts) = event
                .facts
                .as_mut()
                .filter(|_| engine.kind == Kind::Containerd && event.action == "die")
            {
                facts
                    .started_nano
                    .take_if(|nano| recorded.is_none_or(|start| start.nano != *nano));
            }
            self.take(engine, event);
        }
    }

    pub fn compare(&mut self, engine: &Engine) {
        match self.finder.agrees(offset(engine)) {
            true => self.finder.confirm_until(Some(engine.now())),
            false => self.measure(engine, None),
        }
        let containers = engine
            .containers
            .iter()
            .map(|one| (one.id.clone(), engine.inspect(&one.id)));
        let inventory = Inventory {
            asked_at: self.number,
            read_nano: Some(engine.now()),
            containers: containers.collect(),
            whole: true,
            ..Inventory::default()
        };
        let context = Context {
            opened_nano: self.opened_nano,
            now_nano: engine.now(),
            dequeued_nano: engine.host_now(),
            labels_from: 0,
        };
        for event in reconcile::plan(&self.known, &inventory, &context).events {
            self.take(engine, event);
        }
        self.known.note_comparison(&inventory);
        let running = self.known.running().map(|(id, container)| RunningContainer {
            id: id.clone(),
            started_nano: container.started.map(|start| start.nano),
        });
        let listed = report::Inventory {
            containers: running.collect(),
            ..Default::default()
        };
        self.take(
            engine,
            report(report::Inventory::ACTION, listed.attributes(), engine.host_now()),
        );
        self.beat(engine, true);
    }

    pub fn beat(&mut self, engine: &Engine, is_answered: bool) {
        if !is_answered {
            self.known.note_silence();
        }
        let runs = self
            .known
            .unconfirmed(true)
            .map(|(since_nano, id)| UnconfirmedRun {
                since_nano,
                id: id.to_owned(),
            });
        let heartbeat = Heartbeat {
            watched_nano: self.known.watched_nano(),
            unconfirmed: runs.collect(),
            ..Heartbeat::default()
        };
        self.take(
            engine,
            report(Heartbeat::ACTION, heartbeat.attributes(), engine.host_now()),
        );
    }

    /// Subscribes again, after events were lost.
    pub fn reconnect(&mut self, engine: &Engine, is_restarted: bool) {
        if is_restarted {
            (self.known, self.finder) = Default::default();
            let since = self
                .recorded
                .iter()
                .rposition(|event| Gap::of(event).is_some_and(|gap| gap.kind() == GapKind::Reset));
            self.recorded[since.unwrap_or(0)..]
                .iter()
                .for_each(|event| self.known.note(event));
        }
        let from = self
            .known
            .read_nano()
            .unwrap_or(self.opened_nano)
            .min(engine.now());
        self.finder.doubt();
        self.measure(engine, None);
        let gap = Gap {
            from: Some(from),
            to: Some(engine.now()),
            ..Gap::default()
        };
        self.take(engine, report(Gap::ACTION, gap.attributes(), engine.now()));
    }

    pub fn lose_spool(&mut self, engine: &Engine) {
        (self.known, self.finder, self.opened_nano) =
            (Known::default(), StepFinder::default(), engine.host_now());
        let gap = Gap {
            kind: Some(GapKind::Reset),
            ..Gap::default()
        };
        self.take(engine, report(Gap::ACTION, gap.attributes(), engine.host_now()));
        self.measure(engine, None);
        if engine.kind != Kind::Docker {
            self.reconnect(engine, false);
        }
    }

    /// The events about a container and about the collector, with times in seconds.
    pub fn told(&self, container: &str) -> String {
        let second = |nano: i64| (nano - BEGINNING) / SECOND;
        let events = self.recorded.iter().filter(|event| {
            event.actor_id == container || event.actor_id == id() && event.action != "inventory"
        });
        let line = |event: &Event| {
            let facts = event.facts.clone().unwrap_or_default();
            let times = [facts.started_nano, facts.finished_nano].map(|nano| nano.map(second));
            let gap = Gap::of(event)
                .and_then(|gap| gap.time())
                .map(|time| second(time.start)..second(time.end));
            let reason = event
                .attributes
                .get("reason")
                .or(event.attributes.get("stepped_nano"));
            let about = if event.actor_id == id() {
                "collector"
            } else {
                "container"
            };
            format!(
                "{} {about} {} {} {times:?} {gap:?} {reason:?}\n",
                second(event.time_nano),
                event.observation,
                event.action,
            )
        };
        events.map(line).collect()
    }
}
