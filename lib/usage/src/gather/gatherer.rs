//! The [`Gatherer`] type, its [`Question`], and the result, [`Gathered`].

use crate::collector::gaps::HostGap;
use crate::collector::recorder::Recorder;
use crate::collector::watch::Watch;
use crate::days::period::PeriodContainers;
use crate::interval::Interval;
use crate::metering::usage::Usage;
use crate::recording::combine;
use crate::recording::combine::compared_life;
use crate::recording::container::{Container, Identity};
use crate::recording::exclusions::Excluded;
use crate::recording::key::{Filter, Key, label_days};
use crate::runs::life::Life;
use e2l_ledger::LogEntry;
use e2l_ledger::event::logs::{Index, Owner};
use e2l_ledger::proof::FinalHeader;
use e2l_reader::{MemoryUse, Source, Unproven, VerifiedCache, Verifier, actor_of, actors_of};
use futures::lock::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::{Arc, PoisonError};

/// The default name of the events contract.
pub const EVENTS_CONTRACT: &str = "eventdb";

/// Estimated memory of one run as a table row, in bytes.
const ROW: u64 = 512;

/// A request for the containers of a period.
#[derive(Debug, Clone, Copy)]
pub struct Question<'a> {
    /// The period in which the containers ran.
    pub period: Interval,
    /// The filter on containers; `None` selects all.
    pub of: Option<&'a Filter>,
    /// Use only the events that this actor or collector has recorded, given as `ACTOR` or `ACTOR/NAME`. With
    /// `None`, the events of all collectors are used, and compared as in [`Gathered::add_to`].
    pub recorded_by: Option<&'a str>,
    /// The key to group by, if only totals are wanted. With `None` every container is returned separately.
    pub sum_by: Option<&'a Key>,
}

impl Question<'_> {
    /// Returns whether the question uses this collector's events.
    pub(super) fn counts(self, recorder: &Recorder) -> bool {
        self.recorded_by.is_none_or(|wanted| recorder.is(wanted))
    }
}

/// Where a [`Gatherer`] looks for the containers of a project.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Route {
    /// In the project's index, like all other containers.
    Indexes,
    /// In the owner's log, where that is complete. It says nothing about other customers. Runs before the question's
    /// period may be missing from the result.
    Owners {
        /// Whether it matters which run is a container's first.
        counts_containers: bool,
    },
    /// Only among those whose project label is doubtful, which are in no owner's log.
    Doubtful,
}

/// For each owner whose log several customers share, the ascending times that are not the reader's customer's.
pub type ForeignTimes = BTreeMap<Owner, Vec<Interval>>;

/// For each such owner, some of its containers' ids, each with its collector.
pub type SharedHistories = BTreeMap<Owner, BTreeSet<(Recorder, String)>>;

/// What was read for a [`Question`], before its filter is applied.
pub(super) struct Read {
    pub containers: Vec<Container>,
    pub watches: BTreeMap<Recorder, Arc<Watch>>,
    pub found: PeriodContainers,
    pub is_listed: bool,
    pub without_inventory: Vec<Recorder>,
    pub shared_histories: SharedHistories,
}

/// The containers that a [`Question`] selects, with their collectors' reports.
#[derive(Debug)]
pub struct Gathered {
    /// The containers that are not included in `sum`. If several collectors have recorded one, this is the
    /// earliest recording.
    pub containers: Vec<Container>,
    /// The other collectors' later recordings of `containers`.
    others: BTreeMap<Identity, Vec<Container>>,
    /// The containers that the filter would select if their labels that equal their image's counted.
    pub doubtful: Vec<Container>,
    /// The totals of the containers that were already added up, day by day.
    pub sum: Usage,
    /// How many containers were recorded by several collectors.
    pub doubled: u64,
    /// The lowest height that any answer was proven against. The result is complete up to this height.
    pub height: u64,
    /// Time of the block at `height`, in nanoseconds since the Unix epoch.
    pub time_nano: i64,
    /// Whether whole indexes were read. Then the result has all matching containers ever recorded, not only
    /// those of the period.
    pub is_listed: bool,
    /// The collectors for which no inventory near the period was found. If one of their containers ran
    /// without causing an event in the period, it may be missing from the result.
    pub without_inventory: Vec<Recorder>,
    /// If [`Route::Owners`] has read no collector's history: the start of the question's period.
    pub private_since: Option<i64>,
    /// The histories that were read because of an owner's log that several customers share.
    pub shared_histories: SharedHistories,
    watches: BTreeMap<Recorder, Arc<Watch>>,
}

impl Gathered {
    /// Returns the reports of a container's collector. The container must be part of this result.
    pub fn watch(&self, container: &Container) -> &Watch {
        // `gather` reads the reports of every container's collector.
        let watch = self.watches.get(&container.recorder);
        watch.unwrap_or_else(|| unreachable!("the collector of every container is read"))
    }

    /// Returns the collectors that were read, each with its reports.
    pub fn watches(&self) -> impl Iterator<Item = (&Recorder, &Watch)> {
        self.watches.iter().map(|(recorder, watch)| (recorder, &**watch))
    }

    /// Returns whether there is at least one collector, and all collectors watch Kubernetes nodes.
    pub fn is_kubernetes(&self) -> bool {
        !self.watches.is_empty() && self.watches().all(|(_, watch)| watch.host().is_kubernetes)
    }

    /// Returns the gaps that overlap a period, sorted by collector. A container that ran only within such a
    /// gap may be missing entirely.
    pub fn gaps(&self, period: Interval) -> impl Iterator<Item = (&Recorder, &HostGap)> {
        let all = self
            .watches()
            .flat_map(|(recorder, watch)| watch.gaps().iter().map(move |gap| (recorder, gap)));
        all.filter(move |(_, gap)| gap.time.common(period).is_some())
    }

    /// Returns the containers that are not included in `sum`, once for each collector that has recorded them.
    /// Each comes with that collector's reports.
    pub fn recordings(&self) -> impl Iterator<Item = (&Container, &Watch)> {
        let all = self.containers.iter().chain(self.others.values().flatten());
        all.map(|container| (container, self.watch(container)))
    }

    /// Adds a container to its group in `usage`. If several collectors have recorded the container, the
    /// earliest recording is used. Where the other recordings contradict it, the usage becomes a range.
    pub fn add_to(&self, usage: &mut Usage, by: &Key, container: &Container) {
        let others = self.others.get(&container.identity()).into_iter().flatten();
        let recordings = std::iter::once(container).chain(others).map(|container| {
            let watch = self.watch(container);
            (container, container.life(watch), watch)
        });
        combine::add(usage, by, recordings.collect());
    }

    /// Derives a container's [`Life`] from the events of all its collectors. Times in which the collectors
    /// contradict each other are marked as uncertain.
    pub fn life(&self, container: &Container) -> Life {
        let others = self.others.get(&container.identity()).into_iter().flatten();
        let recordings = std::iter::once(container).chain(others);
        compared_life(&recordings.map(|one| (one, self.watch(one))).collect::<Vec<_>>())
    }

    /// Returns the first and the last moment at which a container has run, or may have.
    pub fn span(&self, container: &Container) -> Option<RangeInclusive<i64>> {
        let life = self.life(container);
        let (runs, unknown) = (life.runs.iter(), life.unknown.iter());
        let times = runs.map(|run| run.time).chain(unknown.map(|one| one.time));
        let times = times.chain(life.repeated.iter().copied());
        let moments = times.flat_map(|time| [time.from, time.to]);
        Some(moments.clone().min()?..=moments.max()?)
    }

    /// Returns the estimated memory of the recordings, in bytes.
    pub fn size(&self) -> u64 {
        self.recordings().map(|(container, _)| container.size).sum()
    }

    /// Returns whether no container was found.
    pub fn is_empty(&self) -> bool {
        self.containers.is_empty() && self.sum.is_empty()
    }

    /// Adds up the usage of all containers, grouped by `by`. Use the question's `sum_by` if it had one.
    pub fn usage(mut self, by: &Key) -> Usage {
        let mut usage = std::mem::replace(&mut self.sum, Usage::within(Interval::new(0, 0)));
        for container in &self.containers {
            self.add_to(&mut usage, by, container);
        }
        usage
    }
}

/// Reads containers and collectors' reports from the events contract.
///
/// Its results are complete up to the oldest block that it has read. Create a new gatherer to see newer
/// blocks.
pub struct Gatherer<'a, S> {
    pub(super) verifier: &'a Verifier<S>,
    pub(super) chaincode: &'a str,
    pub(super) shelf: Option<&'a dyn VerifiedCache>,
    /// Entries above this height are ignored, and answers as of a lower height are refused.
    pub(super) up_to: Option<u64>,
    /// Entries in blocks after this time are ignored. In nanoseconds since the Unix epoch.
    pub(super) closed_nano: i64,
    /// Index entries in blocks after this time are ignored. In nanoseconds since the Unix epoch.
    pub(super) listed_nano: i64,
    pub(super) excluded: Vec<Excluded>,
    pub(super) route: Route,
    pub(super) foreign: ForeignTimes,
    pub(super) required: SharedHistories,
    /// See [`Self::looking_back`].
    pub(super) looks_back: bool,
    /// The memory that the current question holds, counted against the read limit.
    pub(super) memory: MemoryUse,
    /// Height and time of the oldest block that an answer was proven against.
    as_of: std::sync::Mutex<Option<(u64, i64)>>,
    /// Caches of the logs that list days and collectors, and of the collectors' reports. Each is read once
    /// for all questions.
    pub(super) lists: Mutex<BTreeMap<Vec<u8>, Arc<[LogEntry]>>>,
    pub(super) watches: Mutex<BTreeMap<Recorder, Arc<Watch>>>,
}

impl<'a, S: Source> Gatherer<'a, S> {
    /// Creates a gatherer that reads the events contract named `chaincode`.
    ///
    /// `shelf` is a cache of verified data, so pass `None` if the verifier skips proofs.
    pub fn new(verifier: &'a Verifier<S>, chaincode: &'a str, shelf: Option<&'a dyn VerifiedCache>) -> Self {
        Self {
            verifier,
            chaincode,
            shelf,
            up_to: None,
            closed_nano: i64::MAX,
            listed_nano: i64::MAX,
            excluded: Vec::new(),
            route: Route::Indexes,
            foreign: ForeignTimes::new(),
            required: SharedHistories::new(),
            looks_back: true,
            memory: verifier.memory(),
            as_of: std::sync::Mutex::default(),
            lists: Mutex::default(),
            watches: Mutex::default(),
        }
    }

    /// Reads the ledger as of `height`, so that a later reader gets the same result. This affects only
    /// questions whose filter has an index ([`Filter::lists`]).
    pub fn up_to(self, height: u64) -> Self {
        Self {
            up_to: Some(height),
            ..self.looking_back(false)
        }
    }

    /// Sets whether to search the days long before the period, for containers that a collector has been unable to confirm
    /// since, or that a retired one has created. Exports with rules 1 were computed without that.
    pub fn looking_back(self, looks_back: bool) -> Self {
        Self { looks_back, ..self }
    }

    /// Ignores the blocks after `closed_nano` (nanoseconds since the Unix epoch). This affects only questions
    /// whose filter has an index ([`Filter::lists`]).
    pub fn closed_at(self, closed_nano: i64) -> Self {
        Self { closed_nano, ..self }
    }

    /// Leaves out the containers that an index first lists after `listed_nano` (nanoseconds since the Unix
    /// epoch). The later events of the other containers are still read.
    pub fn listed_by(self, listed_nano: i64) -> Self {
        Self { listed_nano, ..self }
    }

    /// Returns whether an entry is within the limits set by `up_to` and `closed_at`.
    pub(super) fn is_visible(&self, entry: &LogEntry) -> bool {
        let origin = &entry.provenance;
        self.up_to.is_none_or(|height| origin.height <= height) && origin.block_time_nano <= self.closed_nano
    }

    /// Leaves out these events. This affects only questions whose filter has an index ([`Filter::lists`]).
    pub fn excluding(self, excluded: Vec<Excluded>) -> Self {
        Self { excluded, ..self }
    }

    /// Sets where the containers of a project are looked for. [`Route::Owners`] needs [`up_to`](Self::up_to), and
    /// questions with `recorded_by`.
    pub fn by(self, route: Route) -> Self {
        Self { route, ..self }
    }

    /// Makes [`Route::Owners`] pass over the events of other customers' times, and keep them out of a bill. The
    /// `required` histories are read, whatever the logs have.
    pub fn sharing(self, foreign: ForeignTimes, required: SharedHistories) -> Self {
        Self {
            foreign,
            required,
            ..self
        }
    }

    /// Returns the verifier through which the ledger is read.
    pub fn verifier(&self) -> &'a Verifier<S> {
        self.verifier
    }

    /// Returns the actors whose logs are read: the actor in `recorded_by`, or else all current and former
    /// actors.
    pub(super) fn actors(&self, recorded_by: Option<&str>) -> Vec<String> {
        let all = actors_of(self.verifier.anchor()).into_iter();
        all.filter(|actor| recorded_by.is_none_or(|wanted| actor_of(wanted) == actor))
            .collect()
    }

    /// Returns whether indexes may be used for a filter. A label's index is incomplete for days on which the
    /// actors had not agreed on the label. If the period has such a day, the daily logs are read instead.
    fn is_listed(&self, filter: &Filter, period: Interval) -> bool {
        match &filter.key {
            Key::Label(key) if self.up_to.is_none() => period
                .without(&label_days(self.verifier.anchor(), key, u64::MAX))
                .is_empty(),
            _ => true,
        }
    }

    /// Reads the containers that a question selects, with their collectors' reports.
    ///
    /// # Errors
    /// The source does not answer, its proof is invalid, or the read limit is exceeded.
    pub async fn gather(&self, question: Question<'_>) -> Result<Gathered, S::Error> {
        self.memory.reset();
        let of_owner = self.of_owner(question).await?;
        let is_of_owner = of_owner.is_some();
        let Read {
            mut containers,
            watches,
            found,
            is_listed,
            without_inventory,
            shared_histories,
        } = match of_owner {
            Some(read) => read,
            None => self.of_histories(question).await?,
        };
        let is_private = is_of_owner || matches!(self.route, Route::Owners { .. }) && watches.is_empty();
        let is_selected = |container: &Container| {
            let holds = |filter: &Filter| {
                watches
                    .get(&container.recorder)
                    .is_some_and(|watch| filter.holds(container, watch))
            };
            question.of.is_none_or(holds)
        };
        let unselected = containers.extract_if(.., |container| !is_selected(container));
        let doubtful = Vec::from_iter(
            unselected
                .filter_map(|one| one.with_doubtful_labels())
                .filter(is_selected),
        );
        if question.sum_by.is_none() {
            self.memory
                .charge(containers.iter().map(|one| ROW * one.run_count()).sum())?;
        }
        let (containers, others) = combine::split(containers);
        let as_of = self.as_of();
        Ok(Gathered {
            doubled: found.doubled + others.len() as u64,
            containers,
            others,
            doubtful,
            sum: found.sum,
            height: as_of.0,
            time_nano: as_of.1,
            is_listed,
            without_inventory,
            shared_histories,
            private_since: is_private.then_some(question.period.from),
            watches,
        })
    }

    /// Finds a question's containers in indexes or daily logs, and reads their histories and their collectors'.
    async fn of_histories(&self, question: Question<'_>) -> Result<Read, S::Error> {
        let mut lists = question
            .of
            .filter(|filter| self.is_listed(filter, question.period))
            .and_then(Filter::lists);
        for list in lists.iter_mut().flatten() {
            if let (Route::Doubtful, Index::Project(name)) = (self.route, *list) {
                *list = Index::Doubtful(name);
            }
        }
        let (mut without_inventory, mut is_listed) = (Vec::new(), false);
        let mut found;
        match &lists {
            Some(lists) => (found, is_listed) = self.listed(lists, question).await?,
            None => (found, without_inventory) = self.of_period(question).await?,
        }
        found.retain(|recorder| question.counts(recorder));
        if lists.is_some() && question.sum_by.is_some() && self.up_to.is_none() {
            match self.of_period_if_cheaper(question, &found).await {
                Some(of_days) => (found, is_listed) = (of_days, false),
                None => self.memory.reset(),
            }
        }
        let (mut containers, mut others) = found.split(|one| one.is_whole() && !one.needs_history());
        self.memory.charge(found.size())?;
        // Ids from an index belong to recorded containers. Ids from an inventory may be invented, so check
        // those.
        if lists.is_none() {
            others = self.recorded(others).await?;
        } else if self.up_to.is_none() {
            containers.extend(self.finished_of_owner(question, &mut others).await?);
        }
        containers.extend(self.histories(others).await?);
        Ok(Read {
            watches: self.watches(&found.recorders, &containers).await?,
            containers,
            found,
            is_listed,
            without_inventory,
            shared_histories: SharedHistories::new(),
        })
    }

    /// Returns the height and time of the oldest block that an answer was proven against. All results are
    /// complete up to that block.
    pub fn as_of(&self) -> (u64, i64) {
        self.as_of
            .lock()
            .unwrap_or_else(PoisonError::into_inner)
            .unwrap_or_default()
    }

    pub(super) fn note_block(&self, block: &FinalHeader) {
        let mut as_of = self.as_of.lock().unwrap_or_else(PoisonError::into_inner);
        let shown = (block.header.height, block.header.time_nano);
        *as_of = Some(as_of.map_or(shown, |lowest| lowest.min(shown)));
    }

    /// Reads a whole log through the cache, without the entries beyond the limits set by `up_to` and
    /// `closed_at`.
    pub(super) async fn log(&self, log: &[u8]) -> Result<Vec<LogEntry>, S::Error> {
        let mut read = self.verifier.cached_log(self.chaincode, log, self.shelf).await?;
        self.check_age(&read.block)?;
        read.entries.retain(|entry| self.is_visible(entry));
        Ok(read.entries)
    }

    /// Notes the block that an answer was proven against, and fails if it is below `up_to`.
    pub(super) fn check_age(&self, block: &FinalHeader) -> Result<(), Unproven> {
        self.note_block(block);
        match self.up_to {
            Some(newest) if block.header.height < newest => Err(Unproven::Older {
                shown: block.header.height,
                newest,
            }),
            _ => Ok(()),
        }
    }
}
