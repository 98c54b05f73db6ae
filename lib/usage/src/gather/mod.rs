//! What collectors have recorded of the containers that somebody asks for, read from the ledger.
//!
//! Lists of the events contract lead to the containers of a service, project, name or label. For all others the actors' logs of the period's days
//! are read. What was verified once is kept on a [`Shelf`].

mod attributes;
mod compared;
mod container;
mod dating;
mod day;
mod duplicates;
mod excluded;
mod fold;
mod histories;
mod key;
mod late_starts;
mod listed;
#[cfg(test)]
mod long_names;
mod lookup;
#[cfg(test)]
mod many_collectors;
mod period;
mod recorder;
mod refused;
mod reused_ids;
mod running;
mod search;
mod seen;
mod sparse;
mod told;
mod watch_builder;
mod watches;

pub use compared::{compared_life, continued_life};
pub use container::{Container, EventRef, SHORT_ID};
pub use day::{DAY, time_of};
pub use excluded::Excluded;
pub use key::{Filter, Key, label_days};
pub use lookup::{Lookup, Match, Meaning};
pub use recorder::Recorder;
pub use running::{Running, RunningNow};
pub use search::{Object, Objects};

use crate::runs::{HostGap, Interval, Life, Usage, Watch};
use e2l_ledger::LogEntry;
use e2l_ledger::proof::FinalHeader;
use e2l_reader::MemoryUse;
use e2l_reader::actor_of;
use e2l_reader::{Shelf, Source, Unproven, Verifier, actors_of};
use futures::lock::Mutex;
use std::collections::BTreeMap;
use std::sync::{Arc, PoisonError};

/// Version of the rules that turn events into usage and bills (docs/spec/billing.md). Statements and exports name it, and a release
/// refuses versions that it does not know. Raise it when the same ledger would give other rows, or another statement in any byte.
pub const RULES: u32 = 1;
/// The usual name of the contract that keeps events.
pub const EVENTS_CONTRACT: &str = "eventdb";

/// Bytes of memory that a run takes as a row of a table.
const ROW: u64 = 512;

/// What is asked.
#[derive(Debug, Clone, Copy)]
pub struct Question<'a> {
    /// When.
    pub period: Interval,
    /// Which containers; all without.
    pub of: Option<&'a Filter>,
    /// Whose recordings count, as `actor` or `actor/name`. Without it, all do: see [`Gathered::add_to`].
    pub recorded_by: Option<&'a str>,
    /// What to add them up by, where single containers are not wanted.
    pub sum_by: Option<&'a Key>,
}

impl Question<'_> {
    /// Whether this collector's recordings count.
    fn counts(self, recorder: &Recorder) -> bool {
        self.recorded_by.is_none_or(|wanted| recorder.is(wanted))
    }
}

/// The answer.
#[derive(Debug)]
pub struct Gathered {
    /// The containers that were not added up, each as the collector has recorded it that recorded it first.
    pub containers: Vec<Container>,
    /// What other collectors have recorded of them, by id.
    others: BTreeMap<String, Vec<Container>>,
    /// Totals of all other containers that ran within the period.
    pub sum: Usage,
    /// How many containers have several recordings.
    pub doubled: u64,
    /// The lowest height that an answer was given for: everything up to it is included.
    pub height: u64,
    /// Time of its block, nanoseconds since the Unix epoch.
    pub time_nano: i64,
    /// Whether whole lists led to them: then these are all that there ever were, and not only those of the period.
    pub is_listed: bool,
    /// The collectors that have no inventory near the period. Those of their containers that have no event in it may be missing.
    pub without_inventory: Vec<Recorder>,
    watches: BTreeMap<Recorder, Arc<Watch>>,
}

impl Gathered {
    /// What the collector of a container says of itself.
    pub fn watch(&self, container: &Container) -> &Watch {
        // `gather` reads that of every container's collector.
        let watch = self.watches.get(&container.recorder);
        watch.unwrap_or_else(|| unreachable!("the collector of every container is read"))
    }

    /// All collectors that have recorded anything, with what they say of themselves.
    pub fn watches(&self) -> impl Iterator<Item = (&Recorder, &Watch)> {
        self.watches.iter().map(|(recorder, watch)| (recorder, &**watch))
    }

    /// Whether all collectors watch Kubernetes nodes, and there is one.
    pub fn is_kubernetes(&self) -> bool {
        !self.watches.is_empty() && self.watches().all(|(_, watch)| watch.host().is_kubernetes)
    }

    /// The gaps that overlap a period, sorted by collector. Whole containers may be missing there.
    pub fn gaps(&self, period: Interval) -> impl Iterator<Item = (&Recorder, &HostGap)> {
        let all = self
            .watches()
            .flat_map(|(recorder, watch)| watch.gaps().iter().map(move |gap| (recorder, gap)));
        all.filter(move |(_, gap)| gap.time.common(period).is_some())
    }

    /// Every recording of the containers that were not added up, with what its collector says of itself.
    pub fn recordings(&self) -> impl Iterator<Item = (&Container, &Watch)> {
        let all = self.containers.iter().chain(self.others.values().flatten());
        all.map(|container| (container, self.watch(container)))
    }

    /// Adds a container to what it belongs to. Where several collectors have recorded it the first recording counts, and what others
    /// contradict becomes a range.
    pub fn add_to(&self, usage: &mut Usage, by: &Key, container: &Container) {
        let others = self.others.get(&container.id).into_iter().flatten();
        let recordings = std::iter::once(container).chain(others).map(|container| {
            let watch = self.watch(container);
            (container, container.life(watch), watch)
        });
        compared::add(usage, by, recordings.collect());
    }

    /// When a container ran. What other collectors contradict is marked as unknown.
    pub fn life(&self, container: &Container) -> Life {
        let others = self.others.get(&container.id).into_iter().flatten();
        let recordings = std::iter::once(container).chain(others);
        compared_life(&recordings.map(|one| (one, self.watch(one))).collect::<Vec<_>>())
    }

    /// Bytes of memory that its containers take, estimated.
    pub fn size(&self) -> u64 {
        self.recordings().map(|(container, _)| container.size).sum()
    }

    /// Whether there is nothing.
    pub fn is_empty(&self) -> bool {
        self.containers.is_empty() && self.sum.is_empty()
    }

    /// What all containers come to.
    pub fn usage(mut self, by: &Key) -> Usage {
        let mut usage = std::mem::replace(&mut self.sum, Usage::within(Interval::new(0, 0)));
        for container in &self.containers {
            self.add_to(&mut usage, by, container);
        }
        usage
    }
}

/// Reads from one chaincode. All its answers hold as of the oldest block that it has read: make a new one for newer answers.
pub struct Gatherer<'a, S> {
    verifier: &'a Verifier<S>,
    chaincode: &'a str,
    shelf: Option<&'a dyn Shelf>,
    /// What was recorded above this height is left out, and no older answer counts.
    up_to: Option<u64>,
    /// What was recorded in blocks after this time is left out, nanoseconds since the Unix epoch.
    closed_nano: i64,
    excluded: Vec<Excluded>,
    /// What the current question keeps.
    memory: MemoryUse,
    /// Is told the unit, how many are read, and how many there are.
    progress: &'a (dyn Fn(&'static str, u64, u64) + Sync),
    /// Height and time of the oldest block that an answer was given for.
    as_of: std::sync::Mutex<Option<(u64, i64)>>,
    /// These two are read once, however many questions are asked.
    lists: Mutex<BTreeMap<Vec<u8>, Arc<[LogEntry]>>>,
    watches: Mutex<BTreeMap<Recorder, Arc<Watch>>>,
}

impl<'a, S: Source> Gatherer<'a, S> {
    /// `shelf` keeps what was read: what is not proven belongs on none. `progress` is told what is read, how much of it is done, and how
    /// much there is.
    pub fn new(
        verifier: &'a Verifier<S>,
        chaincode: &'a str,
        shelf: Option<&'a dyn Shelf>,
        progress: &'a (dyn Fn(&'static str, u64, u64) + Sync),
    ) -> Self {
        Self {
            verifier,
            chaincode,
            shelf,
            up_to: None,
            closed_nano: i64::MAX,
            excluded: Vec::new(),
            memory: verifier.memory(),
            progress,
            as_of: std::sync::Mutex::default(),
            lists: Mutex::default(),
            watches: Mutex::default(),
        }
    }

    /// The same as of a height, for questions that lists answer: whoever asks later gets the same.
    pub fn up_to(self, height: u64) -> Self {
        Self {
            up_to: Some(height),
            ..self
        }
    }

    /// Leaves out the blocks after a time, in nanoseconds since the Unix epoch, for questions that lists answer.
    pub fn closed_at(self, closed_nano: i64) -> Self {
        Self { closed_nano, ..self }
    }

    /// Whether an entry is within the height and the time that are asked for.
    fn is_visible(&self, entry: &LogEntry) -> bool {
        let origin = &entry.provenance;
        self.up_to.is_none_or(|height| origin.height <= height) && origin.block_time_nano <= self.closed_nano
    }

    /// Leaves out these events, for questions that lists answer.
    pub fn excluding(self, excluded: Vec<Excluded>) -> Self {
        Self { excluded, ..self }
    }

    /// The verifier that it reads with.
    pub fn verifier(&self) -> &'a Verifier<S> {
        self.verifier
    }

    /// The actors whose logs are read: all that there ever were, or the one of `ACTOR` or `ACTOR/NAME`.
    fn actors(&self, recorded_by: Option<&str>) -> Vec<String> {
        let all = actors_of(self.verifier.anchor()).into_iter();
        all.filter(|actor| recorded_by.is_none_or(|wanted| actor_of(wanted) == actor))
            .collect()
    }

    /// Whether lists are the way to a filter's containers. Otherwise the days of the period are read.
    fn is_listed(&self, filter: &Filter, period: Interval) -> bool {
        match &filter.key {
            Key::Label(key) if self.up_to.is_none() => period
                .without(&label_days(self.verifier.anchor(), key, u64::MAX))
                .is_empty(),
            _ => true,
        }
    }

    /// Reads the containers that somebody asks for.
    ///
    /// # Errors
    /// There is no answer, it is not proven, or it exceeds the read limit.
    pub async fn gather(&self, question: Question<'_>) -> Result<Gathered, S::Error> {
        self.memory.reset();
        let lists = question
            .of
            .filter(|filter| self.is_listed(filter, question.period))
            .and_then(Filter::lists);
        let (mut without_inventory, mut is_listed) = (Vec::new(), false);
        let mut seen;
        match &lists {
            Some(lists) => (seen, is_listed) = self.listed(lists, question).await?,
            None => (seen, without_inventory) = self.of_period(question).await?,
        }
        seen.retain(|recorder| question.counts(recorder));
        let (mut containers, others) = seen.split(|one| one.is_whole() && !one.needs_history());
        self.memory.charge(seen.size())?;
        // Lists have only what was recorded. Inventories may name anything.
        let others = match &lists {
            Some(_) => others,
            None => self.recorded(others).await?,
        };
        containers.extend(self.histories(others).await?);
        let watches = self.watches(&seen.recorders, &containers).await?;
        if let Some(filter) = question.of {
            containers.retain(|container| {
                let watch = watches.get(&container.recorder);
                watch.is_some_and(|watch| filter.holds(container, watch))
            });
        }
        if question.sum_by.is_none() {
            self.memory
                .charge(containers.iter().map(|one| ROW * one.run_count()).sum())?;
        }
        let (containers, others) = compared::split(containers);
        let as_of = self.as_of();
        Ok(Gathered {
            doubled: seen.doubled + others.len() as u64,
            containers,
            others,
            sum: seen.sum,
            height: as_of.0,
            time_nano: as_of.1,
            is_listed,
            without_inventory,
            watches,
        })
    }

    /// Height and time of the oldest block that an answer was given for. All that was read is complete up to it.
    pub fn as_of(&self) -> (u64, i64) {
        self.as_of
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .unwrap_or_default()
    }

    fn saw(&self, block: &FinalHeader) {
        let mut as_of = self.as_of.lock().unwrap_or_else(PoisonError::into_inner);
        let shown = (block.header.height, block.header.time_nano);
        *as_of = Some(as_of.map_or(shown, |lowest| lowest.min(shown)));
    }

    /// The entries of a log.
    async fn log(&self, log: &[u8]) -> Result<Vec<LogEntry>, S::Error> {
        let mut read = self.verifier.cached_log(self.chaincode, log, self.shelf).await?;
        self.check_age(&read.block)?;
        read.entries.retain(|entry| self.is_visible(entry));
        Ok(read.entries)
    }

    /// Notes as of which block an answer was given, which must not be older than what is asked for.
    fn check_age(&self, block: &FinalHeader) -> Result<(), Unproven> {
        self.saw(block);
        match self.up_to {
            Some(newest) if block.header.height < newest => Err(Unproven::Older {
                shown: block.header.height,
                newest,
            }),
            _ => Ok(()),
        }
    }
}
