//! Finds the running containers from each collector's newest inventory and the events after it. The cost does
//! not grow with the ledger.

use super::gatherer::Gatherer;
use crate::collector::recorder::Recorder;
use crate::days::summary::is_container;
use crate::interval::LedgerPlace;
use crate::recording::event_order::{first_place, place};
use crate::text::shortened;
use e2l_ledger::event::logs::of_day;
use e2l_ledger::event::report::Inventory;
use e2l_ledger::event::{Event, EventKind, EventRef};
use e2l_ledger::{Action, LogEntry};
use e2l_reader::{ENTRY_BYTES, LogRead, Source, Unproven};
use futures::future::{try_join, try_join_all};
use futures::{StreamExt, TryStreamExt};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

/// The number of entries of a daily log per page.
const PAGE: u64 = 1024;
/// The number of pages that are requested concurrently.
const AT_ONCE: usize = 3;
/// How many of the newest daily logs are read: yesterday, today, and tomorrow for clocks that are ahead.
const NEWEST_DAYS: usize = 3;

/// A container that is running or paused.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Running {
    /// The container's id.
    pub id: String,
    /// The collector that has recorded the container.
    pub recorder: Recorder,
    /// When the container's process started, in nanoseconds since the Unix epoch; `None` if the collector
    /// does not know.
    pub started: Option<i64>,
    /// The container's name; `None` if it has none, or if it was not looked up.
    pub name: Option<String>,
}

/// All containers that are running or paused now.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct RunningNow {
    /// The containers, most recently started first, once for each collector that records them.
    pub containers: Vec<Running>,
    /// The collectors whose inventory is overdue. For these collectors, `containers` has only the recently
    /// started containers.
    pub overdue: BTreeSet<Recorder>,
}

impl RunningNow {
    /// Returns the number of distinct containers.
    pub fn count(&self) -> usize {
        // A containerd id is a name: the same id on two hosts means two containers.
        let each = self
            .containers
            .iter()
            .map(|one| (&one.id, one.id.contains('/').then_some(&one.recorder)));
        each.collect::<BTreeSet<_>>().len()
    }
}

impl<S: Source> Gatherer<'_, S> {
    /// Finds the running containers, and looks up the names of the `named` most recently started ones.
    /// `recorded_by` restricts the result to one actor.
    ///
    /// # Errors
    /// The source does not answer, its proof is invalid, or the read limit is exceeded.
    pub async fn running(&self, named: usize, recorded_by: Option<&str>) -> Result<RunningNow, S::Error> {
        self.memory.reset();
        let (actors, mut now) = (self.actors(recorded_by), RunningNow::default());
        for of_actor in try_join_all(actors.iter().map(|actor| self.running_of(actor))).await? {
            now.containers.extend(of_actor.containers);
            now.overdue.extend(of_actor.overdue);
        }
        now.containers.sort_by_key(|one| std::cmp::Reverse(one.started));
        let names: Vec<_> = now
            .containers
            .iter_mut()
            .take(named)
            .map(|one| self.name(one))
            .collect();
        try_join_all(names).await?;
        Ok(now)
    }

    async fn running_of(&self, actor: &str) -> Result<RunningNow, S::Error> {
        let (days, collectors) = try_join(self.days_of(actor), self.collectors(actor)).await?;
        let mut scan = Scan {
            overdue: collectors.into_iter().collect(),
            ..Scan::default()
        };
        let logs = Vec::from_iter(
            days.into_iter()
                .rev()
                .take(NEWEST_DAYS)
                .map(|day| of_day(actor, day)),
        );
        let ends = logs
            .iter()
            .map(|log| self.verifier.newest_of_log(self.chaincode, log, 1));
        for (log, end) in logs.iter().zip(try_join_all(ends).await?) {
            self.scan_backwards(log, &end, &mut scan).await?;
        }
        Ok(scan.finish())
    }

    /// Scans a daily log backwards until every collector's inventory is found or overdue. `end` holds the
    /// log's last entry.
    async fn scan_backwards(&self, log: &[u8], end: &LogRead, scan: &mut Scan) -> Result<(), S::Error> {
        // An inventory may be late by a quarter of the agreed interval.
        let interval_ms = self.verifier.anchor().newest().limits.inventory_interval_ms;
        let reach = interval_ms.saturating_mul(1_250_000);
        let horizon = end.block.header.time_nano.saturating_sub_unsigned(reach);
        let is_needed =
            |entry: &LogEntry, scan: &Scan| entry.provenance.block_time_nano >= horizon && scan.needs(entry);
        let last = end.entries.last().filter(|last| is_needed(last, scan));
        let length = last.map_or(0, |last| last.position + 1);
        let pages = futures::stream::iter((0..length.div_ceil(PAGE)).rev()).map(|page| {
            let positions = page * PAGE..length.min((page + 1) * PAGE);
            self.changes_at(log, positions)
        });
        let mut pages = std::pin::pin!(pages.buffered(AT_ONCE));
        while let Some(entries) = pages.try_next().await? {
            for entry in entries.iter().rev() {
                if !is_needed(entry, scan) {
                    return Ok(());
                }
                let before = scan.containers.len();
                scan.note(entry)?;
                self.memory
                    .charge(2 * ENTRY_BYTES * (scan.containers.len() - before) as u64)?;
            }
        }
        Ok(())
    }

    /// Reads the entries at these positions. To save memory, only starts, ends and inventories keep their
    /// value.
    async fn changes_at(&self, log: &[u8], mut positions: Range<u64>) -> Result<Vec<LogEntry>, S::Error> {
        let mut entries = Vec::new();
        while !positions.is_empty() {
            for mut entry in self
                .verifier
                .start_of_range(self.chaincode, log, positions.clone())
                .await?
            {
                positions.start += 1;
                match affects_running(&entry.value) {
                    true => self.memory.charge(2 * (ENTRY_BYTES + entry.value.len() as u64))?,
                    false => entry.value = Vec::new(),
                }
                entries.push(entry);
            }
        }
        Ok(entries)
    }

    /// Fills in a container's name from its last few events. The very last event may be a gap, which has no
    /// name.
    async fn name(&self, container: &mut Running) -> Result<(), S::Error> {
        let log = container.recorder.recording(&container.id).log();
        let read = self.verifier.newest_of_log(self.chaincode, &log, 4).await?;
        let mut entries = read.entries.iter().rev();
        let name = entries.find_map(|entry| Event::decode(&entry.value).ok()?.attributes.remove("name"));
        container.name = name.map(|name| shortened(&name).into_owned());
        Ok(())
    }
}

/// Returns whether [`Scan::note`] needs the content of an encoded event.
fn affects_running(encoded: &[u8]) -> bool {
    let event = EventRef::of(encoded).and_then(Result::ok);
    matches!(
        event.map(|event| (event.kind, Action::of(event.action))),
        Some(
            (
                EventKind::Container,
                Action::Start | Action::Die | Action::Destroy
            ) | (EventKind::Collector, Action::Inventory)
        )
    )
}

/// A container's state according to one event.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum State {
    Ended,
    Started(Option<i64>),
}

/// The state of a backward scan over an actor's daily logs. Events are compared by their ledger position,
/// because a collector with a wrong clock gets its events into the wrong day's log.
#[derive(Default)]
struct Scan {
    /// Collectors whose inventory was not reached yet.
    overdue: BTreeSet<Recorder>,
    /// Collectors whose inventory is split into several events, of which the scan has seen the last but not
    /// yet the first.
    in_inventory: BTreeSet<Recorder>,
    /// The ledger position at which each collector's newest complete inventory begins.
    inventories: BTreeMap<Recorder, LedgerPlace>,
    /// The newest state of each container, by id and collector.
    containers: BTreeMap<(String, Recorder), (LedgerPlace, State)>,
}

impl Scan {
    /// Returns whether an entry may be newer than some collector's inventory.
    fn needs(&self, entry: &LogEntry) -> bool {
        !self.overdue.is_empty() || self.inventories.values().min() < Some(&place(entry))
    }

    fn note(&mut self, entry: &LogEntry) -> Result<(), Unproven> {
        let recorder = Recorder::from(&*entry.provenance.sender);
        if !self.inventories.contains_key(&recorder) {
            self.overdue.insert(recorder.clone());
        }
        let Some(Ok(glance)) = EventRef::of(&entry.value) else {
            return Ok(());
        };
        match (glance.kind, Action::of(glance.action)) {
            (EventKind::Container, Action::Die | Action::Destroy) => {
                self.set(glance.actor_id, recorder, (first_place(entry), State::Ended))
            }
            (EventKind::Container, Action::Start) => {
                let started = Event::decode(&entry.value)?
                    .facts
                    .and_then(|facts| facts.started_nano);
                let state = State::Started(started.or(Some(glance.time_nano)));
                self.set(glance.actor_id, recorder, (first_place(entry), state));
            }
            (EventKind::Collector, Action::Inventory) => {
                let inventory = Inventory::from_attributes(&Event::decode(&entry.value)?.attributes);
                self.inventory(recorder, first_place(entry), &inventory);
            }
            _ => {}
        }
        Ok(())
    }

    fn inventory(&mut self, recorder: Recorder, place: LedgerPlace, inventory: &Inventory) {
        for one in inventory.containers.iter().filter(|one| is_container(&one.id)) {
            self.set(
                &one.id,
                recorder.clone(),
                (place, State::Started(one.started_nano)),
            );
        }
        if inventory.part == inventory.parts {
            self.in_inventory.insert(recorder.clone());
        }
        if inventory.part.is_none_or(|part| part == 1) && self.in_inventory.remove(&recorder) {
            self.overdue.remove(&recorder);
            let newest = self.inventories.entry(recorder).or_default();
            *newest = place.max(*newest);
        }
    }

    fn set(&mut self, id: &str, recorder: Recorder, state: (LedgerPlace, State)) {
        let newest = self.containers.entry((id.to_owned(), recorder)).or_insert(state);
        *newest = state.max(*newest);
    }

    fn finish(self) -> RunningNow {
        let running = self
            .containers
            .into_iter()
            .filter_map(|((id, recorder), (place, state))| {
                let State::Started(started) = state else {
                    return None;
                };
                (self.inventories.get(&recorder) <= Some(&place)).then_some(Running {
                    id,
                    recorder,
                    started,
                    name: None,
                })
            });
        RunningNow {
            containers: running.collect(),
            overdue: self.overdue,
        }
    }
}
