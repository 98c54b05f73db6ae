//! Checks whether containers are the Swarm tasks that their labels claim.
//!
//! Any container can carry a service's labels. But the collectors of Swarm managers record *task reports*,
//! which list each service's real tasks. [`SwarmCheck`] compares what the labels in an event claim with the
//! task reports of the actor that recorded the event.

mod log;
mod read_cache;

pub use log::SwarmLog;

use e2l_ledger::event::Subject;
use e2l_ledger::event::logs::Recording;
use e2l_ledger::swarm::{Judgement, Life, ServiceTasks, SwarmClaim, SwarmVerdict};
use e2l_reader::{EventRecord, MemoryUse, Unproven};
use read_cache::ReadCache;
use std::collections::BTreeSet;
use std::ops::Range;
use std::time::Duration;

/// The number of events whose claims are looked up together.
const EVENTS_PER_LOOKUP: usize = 512;
/// Maximum number of containers whose lifetimes are cached.
const MAX_LIVES: usize = 100_000;

/// Reads histories for a [`SwarmCheck`].
pub trait Histories: Send {
    /// The error of a failed read.
    type Error: Send + From<Unproven>;

    /// Reads one log, as [`SwarmLog::read`] does.
    fn log(&mut self, log: &[u8]) -> impl Future<Output = Result<SwarmLog, Self::Error>> + Send;

    /// Reads those of `logs` that are short, with few requests. A log without a result is read separately
    /// later.
    fn short_logs(
        &mut self,
        _logs: &[Vec<u8>],
    ) -> impl Future<Output = Result<Vec<Option<SwarmLog>>, Self::Error>> + Send {
        std::future::ready(Ok(Vec::new()))
    }

    /// Returns the time on a monotonic clock with any fixed origin.
    fn now(&self) -> Duration;
}

/// Checks whether the containers of events are the Swarm tasks that their labels claim. It reads the Swarm
/// managers' lists of tasks on demand.
pub struct SwarmCheck<H> {
    histories: H,
    /// The memory that the cached task reports take.
    memory: MemoryUse,
    /// The managers' task reports of each service, keyed by the service's log.
    services: ReadCache<Vec<u8>, ServiceTasks>,
    /// The lifetime of each container, keyed by the container's log.
    lives: ReadCache<Vec<u8>, Option<Life>>,
}

/// A container's lifetime, or where to read it.
enum LifeOf {
    Known(Option<Life>),
    /// The lifetime is read from this log, if the verdict depends on it.
    Log(Vec<u8>),
}

impl<H: Histories> SwarmCheck<H> {
    /// Creates a check with empty caches. `memory` limits the size of the cached task reports.
    pub fn new(histories: H, memory: MemoryUse) -> Self {
        Self {
            histories,
            memory,
            services: ReadCache::default(),
            lives: ReadCache::default(),
        }
    }

    /// Sets `swarm` and `swarm_why` in each event whose container claims to be a Swarm task.
    ///
    /// # Errors
    /// A log cannot be read or proven, or the task reports exceed the read limit.
    pub async fn mark(&mut self, events: &mut [EventRecord]) -> Result<(), H::Error> {
        for events in events.chunks_mut(EVENTS_PER_LOOKUP) {
            let mut claims: Vec<_> = events
                .iter_mut()
                .filter_map(|event| Some((claim_of(event)?, own_log(event)?, event)))
                .collect();
            self.read_services(claims.iter().map(|(claim, ..)| claim)).await?;
            let undecided = claims.iter().filter(|(claim, ..)| self.needs_life(claim));
            let logs = undecided.map(|(_, log, _)| log.clone()).collect();
            self.read_lives(logs).await?;
            for (claim, log, event) in claims.drain(..) {
                let found = self.judge(&claim, &LifeOf::Log(log)).await?;
                event.swarm = Some(found.verdict.as_str());
                event.swarm_why = Some(found.why);
            }
        }
        Ok(())
    }

    /// Like [`mark`](Self::mark), for the events of one container's history. The container's lifetime is
    /// taken from these events.
    ///
    /// # Errors
    /// As for [`mark`](Self::mark).
    pub async fn mark_history(&mut self, events: &mut [EventRecord]) -> Result<(), H::Error> {
        let life = LifeOf::Known(life_of(events));
        // A container repeats the same claim in each event, so reuse the last verdict.
        let mut last: Option<(SwarmClaim, Judgement)> = None;
        for events in events.chunks_mut(EVENTS_PER_LOOKUP) {
            let claims: Vec<_> = events
                .iter_mut()
                .filter_map(|event| Some((claim_of(event)?, event)))
                .collect();
            self.read_services(claims.iter().map(|(claim, _)| claim)).await?;
            for (claim, event) in claims {
                let judgement = match last.take().filter(|(same, _)| *same == claim) {
                    Some((_, judgement)) => judgement,
                    None => self.judge(&claim, &life).await?,
                };
                event.swarm = Some(judgement.verdict.as_str());
                event.swarm_why = Some(judgement.why.clone());
                last = Some((claim, judgement));
            }
        }
        Ok(())
    }

    /// Reads the logs of the services that `claims` name, fetching the short logs together. Labels can name
    /// any number of services, and one request per service would take far longer than reading the events.
    async fn read_services(
        &mut self,
        claims: impl Iterator<Item = &SwarmClaim> + Send,
    ) -> Result<(), H::Error> {
        let logs = self.services.unread(claims.filter_map(service_log).collect());
        let began = self.histories.now();
        let read = self.histories.short_logs(&logs).await?;
        for (log, read) in logs.into_iter().zip(read) {
            if let Some(read) = read {
                self.keep_tasks(log, read, began..self.histories.now())?;
            }
        }
        Ok(())
    }

    /// Fetches those of the container `logs` that are short together, and caches the containers' lifetimes.
    async fn read_lives(&mut self, logs: BTreeSet<Vec<u8>>) -> Result<(), H::Error> {
        let (logs, began) = (self.lives.unread(logs), self.histories.now());
        let read = self.histories.short_logs(&logs).await?;
        for (log, read) in logs.into_iter().zip(read) {
            if let Some(read) = read {
                self.keep_life(log, &read, began..self.histories.now());
            }
        }
        Ok(())
    }

    /// Caches a service's task reports, replacing any that were cached before.
    fn keep_tasks(&mut self, log: Vec<u8>, read: SwarmLog, time: Range<Duration>) -> Result<(), Unproven> {
        let size = read.size();
        self.memory.refund(self.services.size(&log));
        let tasks = read.tasks(actor_of(&log));
        self.services.keep(log, tasks, size, time);
        self.memory.charge(size)
    }

    fn keep_life(&mut self, log: Vec<u8>, read: &SwarmLog, time: Range<Duration>) {
        self.lives.forget_all_above(MAX_LIVES);
        self.lives.keep(log, read.life(), read.size(), time);
    }

    /// Returns whether the verdict on a claim may depend on the container's lifetime.
    fn needs_life(&self, claim: &SwarmClaim) -> bool {
        service_log(claim).is_some_and(|log| match self.services.known(&log) {
            Some(tasks) => {
                tasks.has_statements() && tasks.judge(claim, None).verdict == SwarmVerdict::Unconfirmed
            }
            // The service's log was too long to be read with the short ones, so assume that it has task
            // reports.
            None => true,
        })
    }

    async fn judge(&mut self, claim: &SwarmClaim, life: &LifeOf) -> Result<Judgement, H::Error> {
        let known = match life {
            LifeOf::Known(life) => *life,
            LifeOf::Log(_) => None,
        };
        let found = self.tasks(claim, false).await?.judge(claim, known);
        if found.verdict != SwarmVerdict::Unconfirmed {
            return Ok(found);
        }
        let has_statements = self.tasks(claim, true).await?.has_statements();
        let life = match life {
            LifeOf::Known(life) => *life,
            // The lifetime matters only if a manager's report exists that could have omitted this task.
            LifeOf::Log(_) if !has_statements => None,
            LifeOf::Log(log) => self.life(log).await?,
        };
        Ok(self.tasks(claim, false).await?.judge(claim, life))
    }

    /// Returns a container's lifetime. The container's log is read again if the cached value is stale.
    async fn life(&mut self, log: &[u8]) -> Result<Option<Life>, H::Error> {
        let (key, began) = (log.to_vec(), self.histories.now());
        if self.lives.is_due(&key, true, began) {
            let read = self.histories.log(log).await?;
            self.keep_life(key.clone(), &read, began..self.histories.now());
        }
        Ok(*self.lives.get(&key))
    }

    /// Returns the task reports for the claimed service, from the actor that has recorded the claim. If
    /// `wants_fresh` is set and the cached reports are stale, reads them again.
    async fn tasks(&mut self, claim: &SwarmClaim, wants_fresh: bool) -> Result<&ServiceTasks, H::Error> {
        let (log, began) = (service_log(claim).unwrap_or_default(), self.histories.now());
        if !log.is_empty() && self.services.is_due(&log, wants_fresh, began) {
            let read = self.histories.log(&log).await?;
            self.keep_tasks(log.clone(), read, began..self.histories.now())?;
        }
        Ok(self.services.get(&log))
    }
}

/// Returns the log in which the claim's actor records the service; `None` if the label is not a service id.
fn service_log(claim: &SwarmClaim) -> Option<Vec<u8>> {
    let service = Subject::of(&claim.service).filter(|subject| matches!(subject, Subject::Service(_)))?;
    Some(Recording::by(&claim.actor, "", service).log())
}

/// Returns the name of the history that an event belongs to.
fn own_log(event: &EventRecord) -> Option<Vec<u8>> {
    Some(Recording::by(&event.actor, &event.sender, Subject::of(&event.actor_id)?).log())
}

/// Returns the actor that writes a history, from the log's name.
fn actor_of(log: &[u8]) -> &str {
    Recording::of_log(log).map_or("", Recording::actor)
}

fn attribute<'e>(event: &'e EventRecord, name: &str) -> Option<&'e str> {
    event.attributes.get(name).map(String::as_str)
}

fn claim_of(event: &EventRecord) -> Option<SwarmClaim> {
    (event.r#type == "container").then_some(())?;
    SwarmClaim::of(&event.actor_id, &event.actor, |name| attribute(event, name))
}

fn life_of(events: &[EventRecord]) -> Option<Life> {
    let of_container = events.iter().filter(|event| event.r#type == "container");
    Life::of(of_container.map(|event| (event.action.as_str(), event.time_nano, event.block_time_nano)))
}

#[cfg(test)]
mod tests {
    use super::*;
    use e2l_ledger::event::{Event, EventKind, Observation};
    use e2l_ledger::{Digest, Member, ValidationCode};
    use e2l_reader::{Endorsers, EventOrigin};
    use futures::FutureExt;
    use std::collections::BTreeMap;

    fn sample() -> EventRecord {
        let event = Event {
            kind: EventKind::Container,
            action: "start".to_owned(),
            actor_id: "c1".to_owned(),
            attributes: BTreeMap::new(),
            scope: "local".to_owned(),
            time: 0,
            time_nano: 1,
            received_nano: 1,
            sequence: 1,
            observation: Observation::Observed,
            facts: None,
        };
        let sender: Member = "provider/collector/collector-1".parse().unwrap();
        let place = EventOrigin {
            transaction: Digest::ZERO,
            code: ValidationCode::Valid,
            height: 1,
            index: 0,
            block_time_nano: 1,
            sender: &sender,
        };
        EventRecord::new(event, &place, (false, 0), Endorsers::default())
    }

    fn event(kind: &'static str, attributes: &[(&str, &str)]) -> EventRecord {
        let attributes = attributes.iter();
        EventRecord {
            r#type: kind,
            actor_id: "c1".to_owned(),
            attributes: attributes
                .map(|(name, value)| ((*name).to_owned(), (*value).to_owned()))
                .collect(),
            ..sample()
        }
    }

    /// Each reading takes three seconds.
    struct SlowLogs(u64);

    impl Histories for SlowLogs {
        type Error = Unproven;

        async fn log(&mut self, _: &[u8]) -> Result<SwarmLog, Unproven> {
            self.0 += 1;
            Ok(SwarmLog::default())
        }

        fn now(&self) -> Duration {
            Duration::from_secs(3 * self.0)
        }
    }

    #[test]
    fn a_slow_log_is_not_read_again_for_each_claim() {
        let service = "s".repeat(25);
        let claim = |task: u32| {
            let labels = [
                ("com.docker.swarm.task.id", &*format!("t{task}")),
                ("com.docker.swarm.service.id", &service),
            ];
            event("container", &labels)
        };
        let mut events: Vec<EventRecord> = (0..10).map(claim).collect();
        let mut check = SwarmCheck::new(SlowLogs(0), MemoryUse::within(u64::MAX));
        check.mark_history(&mut events).now_or_never().unwrap().unwrap();
        assert_eq!(check.histories.0, 1);
    }

    /// Every log is empty. Counts the requests.
    struct EmptyLogs(usize);

    impl Histories for EmptyLogs {
        type Error = Unproven;

        async fn log(&mut self, _: &[u8]) -> Result<SwarmLog, Unproven> {
            self.0 += 1;
            Ok(SwarmLog::default())
        }

        async fn short_logs(&mut self, logs: &[Vec<u8>]) -> Result<Vec<Option<SwarmLog>>, Unproven> {
            self.0 += logs.len().div_ceil(64);
            Ok(vec![Some(SwarmLog::default()); logs.len()])
        }

        fn now(&self) -> Duration {
            Duration::ZERO
        }
    }

    #[test]
    fn made_up_services_do_not_cost_a_request_each() {
        let claim = |number: u32| {
            let id = format!("{number:025}");
            let labels = [
                ("com.docker.swarm.task.id", &*id),
                ("com.docker.swarm.service.id", &id),
            ];
            EventRecord {
                actor_id: format!("{number:064}"),
                ..event("container", &labels)
            }
        };
        let mut events: Vec<EventRecord> = (0..160 * 64).map(claim).collect();
        let mut check = SwarmCheck::new(EmptyLogs(0), MemoryUse::within(u64::MAX));
        check.mark(&mut events).now_or_never().unwrap().unwrap();
        assert!(events.iter().all(|event| event.swarm == Some("unconfirmed")));
        assert_eq!(check.histories.0, 160);
    }

    #[test]
    fn a_container_claims_by_its_labels_and_nothing_else_does() {
        let labels = [
            ("com.docker.swarm.task.id", "t1"),
            ("com.docker.swarm.service.id", "s1"),
        ];
        let claim = claim_of(&event("container", &labels)).unwrap();
        assert_eq!((claim.task.as_str(), claim.service.as_str()), ("t1", "s1"));
        assert_eq!(claim_of(&event("service", &labels)), None);
        assert_eq!(claim_of(&event("container", &[("name", "web")])), None);
    }
}
