//! What a collector says of itself: until when it watched, what ran then, and when it may have missed something.

use super::capacity::{Capacity, elapsed};
use super::fast_clock::{FastClock, Report};
use super::gaps::Gaps;
use super::interval::{Interval, held_at};
use super::losses::{LedgerPlace, Loss};
use crate::shortened::{beginning, shortened};
use borsh::{BorshDeserialize, BorshSerialize};
use e2l_ledger::event::report::{
    EngineReport, Gap, GapKind, Heartbeat, Inventory, RunningContainer, UnconfirmedRun,
};
use e2l_ledger::event::{Day, Event, EventKind, Observation};
use e2l_reader::ENTRY_BYTES;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::OnceLock;

/// A time in which a collector may have missed events of any container, also of one that came and went meanwhile.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct HostGap {
    /// When.
    pub time: Interval,
    /// What happened.
    pub kind: GapKind,
    /// The collector's sentence for people, cut after 512 bytes.
    pub reason: String,
}

/// What an engine runs on, as far as it is told. Texts of more than 512 bytes are shortened.
#[derive(Debug, Clone, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Host {
    /// Its name.
    pub name: Option<String>,
    /// Its id as a node of a Swarm.
    pub swarm_node: Option<String>,
    /// Its CPUs.
    pub cpus: Option<u64>,
    /// Its memory, bytes.
    pub memory: Option<u64>,
    /// Whether it is watched as a Kubernetes node.
    pub is_kubernetes: bool,
}

/// Where nothing was told.
static UNKNOWN: Host = Host {
    name: None,
    swarm_node: None,
    cpus: None,
    memory: None,
    is_kubernetes: false,
};

/// See the module. Made from a collector's own history, in the order of the ledger.
#[derive(Debug, Clone, Default)]
pub struct Watch {
    first: Option<i64>,
    last: Option<i64>,
    /// On which days it spoke of itself.
    days: BTreeSet<Day>,
    alive: BTreeMap<String, BTreeSet<i64>>,
    paused: BTreeMap<String, BTreeSet<i64>>,
    gaps: Vec<HostGap>,
    /// In the order of the ledger.
    losses: Vec<Loss>,
    fast_clock: FastClock,
    /// Since when each run is unconfirmed, from its last heartbeat or inventory.
    unconfirmed: BTreeMap<String, i64>,
    /// The time and the containers of its first inventory.
    opening: Option<(i64, Vec<RunningContainer>)>,
    /// The containers to which it was last limited.
    selector: Option<String>,
    /// What the engine ran on from a moment on. The second part of the key keeps the order of the ledger within one moment.
    hosts: BTreeMap<(i64, usize), Host>,
    /// Bytes of memory that gaps, hosts and inventories take, estimated.
    size: u64,
    /// Made when it is first needed after the last event.
    index: OnceLock<Index>,
}

/// Hosts and gaps, arranged once for all containers of the collector.
#[derive(Debug, Clone)]
pub(super) struct Index {
    hosts: Vec<(i64, Host)>,
    pub gaps: Gaps,
    /// What the host had, on the clock of all time.
    pub always: Capacity,
    /// What the host had, on the clock that runs only within gaps.
    pub in_gaps: Capacity,
}

impl Index {
    fn of(watch: &Watch) -> Self {
        let hosts = watch
            .hosts
            .iter()
            .map(|((since, _), host)| (*since, host.clone()));
        let hosts: Vec<(i64, Host)> = hosts.collect();
        let gaps = Gaps::of(&watch.gaps);
        Self {
            always: Capacity::of(&hosts, elapsed),
            in_gaps: Capacity::of(&hosts, |moment| gaps.length_before(moment)),
            hosts,
            gaps,
        }
    }
}

impl Watch {
    /// Adds what the collector has said next of itself. Of its inventories only those containers are kept that are `wanted`.
    pub fn note(&mut self, event: &Event, wanted: impl Fn(&str) -> bool) {
        self.note_in_block(event, i64::MAX, wanted);
    }

    /// Like [`note`](Self::note), for an event whose block has this time. A collector with a fast clock has not watched beyond that time.
    pub(crate) fn note_in_block(
        &mut self,
        event: &Event,
        block_time_nano: i64,
        wanted: impl Fn(&str) -> bool,
    ) {
        if event.kind != EventKind::Collector {
            return;
        }
        self.index.take();
        if event.observation == Observation::Gap {
            let gap = Gap::from_attributes(&event.attributes);
            if let Some(time) = gap.lost_time() {
                self.note_gap(event, &gap, Interval::new(time.start, time.end), block_time_nano);
            }
            return;
        }
        self.fast_clock.note(
            event,
            self.first.is_none().then_some(Report::First),
            block_time_nano,
        );
        self.first.get_or_insert(event.time_nano);
        self.last = self.last.max(Some(event.time_nano.min(block_time_nano)));
        self.size += 32 * u64::from(self.days.insert(Day::of(event.time_nano)));
        if let Some(heartbeat) = Heartbeat::of(event) {
            self.note_unconfirmed(heartbeat.unconfirmed, wanted);
        } else if let Some(inventory) = Inventory::of(event) {
            self.note_inventory(inventory, event.time_nano, wanted);
        } else if let Some(engine) = EngineReport::of(event) {
            self.note_engine(engine, event.time_nano);
        }
    }

    fn note_unconfirmed(&mut self, runs: Vec<UnconfirmedRun>, wanted: impl Fn(&str) -> bool) {
        let runs = runs
            .into_iter()
            .filter(|run| run.id == UnconfirmedRun::OTHERS || wanted(&run.id));
        self.unconfirmed = runs.map(|run| (run.id, run.since_nano)).collect();
    }

    fn note_inventory(&mut self, inventory: Inventory, time_nano: i64, wanted: impl Fn(&str) -> bool) {
        self.note_unconfirmed(inventory.unconfirmed, &wanted);
        let alive = inventory.containers.iter().map(|one| (&one.id, false));
        for (id, is_paused) in alive.chain(inventory.paused.iter().map(|id| (id, true))) {
            // An inventory also names unconfirmed runs, so that readers find them. That does not show that they ran.
            if wanted(id) && self.unconfirmed_since(id).is_none() {
                let moments = if is_paused {
                    &mut self.paused
                } else {
                    &mut self.alive
                };
                moments.entry(id.clone()).or_default().insert(time_nano);
                self.size += 16;
            }
        }
        // The parts of one inventory have the same time.
        let (opened_nano, opening) = self.opening.get_or_insert((time_nano, Vec::new()));
        if *opened_nano == time_nano {
            self.size += ENTRY_BYTES * inventory.containers.len() as u64;
            opening.extend(inventory.containers);
        }
    }

    fn note_engine(&mut self, engine: EngineReport, time_nano: i64) {
        let short = |text: Option<String>| text.map(|text| shortened(&text).into_owned());
        self.selector = short(engine.selector);
        let host = Host {
            name: short(engine.host),
            swarm_node: short(engine.swarm_node),
            cpus: engine.cpus,
            memory: engine.memory,
            is_kubernetes: engine.name.as_deref() == Some(EngineReport::KUBERNETES),
        };
        if self
            .hosts
            .last_key_value()
            .is_none_or(|(_, before)| *before != host)
        {
            let texts = [&host.name, &host.swarm_node].into_iter().flatten();
            self.size += 2 * (2 * ENTRY_BYTES + texts.map(String::len).sum::<usize>() as u64);
            self.hosts.insert((time_nano, self.hosts.len()), host);
        }
    }

    fn note_gap(&mut self, event: &Event, gap: &Gap, time: Interval, block_time_nano: i64) {
        self.fast_clock
            .note(event, Some(Report::Gap(self.gaps.len())), block_time_nano);
        let reason = beginning(gap.reason.as_deref().unwrap_or(gap.kind().as_str())).into_owned();
        // The index has each gap again.
        self.size += 2 * ENTRY_BYTES + reason.len() as u64;
        self.gaps.push(HostGap {
            time,
            kind: gap.kind(),
            reason,
        });
        self.index.take();
    }

    /// Adds the next event if it reports the loss of the collector's spool, and says whether it does.
    pub(crate) fn note_loss(&mut self, event: &Event, place: LedgerPlace, block_time_nano: i64) -> bool {
        let Some(gap) = Gap::of(event) else { return false };
        let Some(loss) = Loss::of(&gap, event.time_nano, place, self.last) else {
            return false;
        };
        self.note_gap(event, &gap, loss.time, block_time_nano);
        self.size += size_of::<Loss>() as u64;
        self.losses.push(loss);
        true
    }

    /// Since when a container's open run is unconfirmed, in nanoseconds since the Unix epoch; `None` if it is confirmed.
    pub(super) fn unconfirmed_since(&self, id: &str) -> Option<i64> {
        let since = self.unconfirmed.get(id);
        since
            .or_else(|| self.unconfirmed.get(UnconfirmedRun::OTHERS))
            .copied()
    }

    /// The time and the containers of its first inventory.
    pub(crate) fn opening_inventory(&self) -> Option<&(i64, Vec<RunningContainer>)> {
        self.opening.as_ref()
    }

    /// The containers to which it says it is limited, such as `project=shop`; `None` if it records all.
    pub fn selector(&self) -> Option<&str> {
        self.selector.as_deref()
    }

    /// Moves the first report and the ends of gaps back, where the collector's clock was ahead. Call it after the last event.
    pub(crate) fn correct_fast_clock(&mut self) {
        self.index.take();
        for (report, latest) in std::mem::take(&mut self.fast_clock).corrections() {
            match report {
                Report::First => self.first = self.first.min(Some(latest)),
                Report::Gap(at) => {
                    if let Some(HostGap { time, .. }) = self.gaps.get_mut(at) {
                        *time = Interval::new(time.from, time.to.min(latest));
                    }
                }
            }
        }
    }

    /// The first loss of its spool that was recorded after an event.
    pub(super) fn loss_after(&self, event: LedgerPlace) -> Option<&Loss> {
        self.losses
            .get(self.losses.partition_point(|loss| loss.place <= event))
    }

    /// The first loss of its spool that was reported within a time, its end included.
    pub(super) fn loss_within(&self, time: Interval) -> Option<&Loss> {
        let next = self.losses.partition_point(|loss| loss.time.to <= time.from);
        self.losses.get(next).filter(|loss| loss.time.to <= time.to)
    }

    /// Bytes of memory, estimated.
    pub(crate) fn size(&self) -> u64 {
        self.size
    }

    pub(super) fn index(&self) -> &Index {
        self.index.get_or_init(|| Index::of(self))
    }

    /// When it spoke first of itself: what ended before it cannot know. `None` if it never did.
    pub fn first_word(&self) -> Option<i64> {
        self.first
    }

    /// When it spoke last of itself; `None` if it never did.
    pub fn last_word(&self) -> Option<i64> {
        self.last
    }

    /// The last day up to this one on which it spoke of itself.
    pub fn last_day(&self, until: Day) -> Option<Day> {
        self.days.range(..=until).next_back().copied()
    }

    /// What its engine runs on, as it was told last.
    pub fn host(&self) -> &Host {
        self.hosts.last_key_value().map_or(&UNKNOWN, |(_, host)| host)
    }

    /// What its engine ran on at a moment. What was told first holds for the time before, too.
    pub fn host_at(&self, nano: i64) -> &Host {
        held_at(self.hosts(), nano).unwrap_or(&UNKNOWN)
    }

    /// What its engine ran on from each moment on, ascending.
    pub fn hosts(&self) -> &[(i64, Host)] {
        &self.index().hosts
    }

    /// The changes of its host within a time, ascending.
    pub(crate) fn hosts_within(&self, time: Interval) -> &[(i64, Host)] {
        let at = |nano: i64| self.hosts().partition_point(|(since, _)| *since < nano);
        self.hosts().get(at(time.from)..at(time.to)).unwrap_or_default()
    }

    /// The gaps that overlap a time, merged and ascending.
    pub(crate) fn gaps_within(&self, time: Interval) -> &[Interval] {
        self.index().gaps.overlapping(time)
    }

    /// Its gaps, in the order of the ledger.
    pub fn gaps(&self) -> &[HostGap] {
        &self.gaps
    }

    /// When its inventories say that a container was paused, ascending.
    pub fn paused(&self, id: &str, within: RangeInclusive<i64>) -> impl Iterator<Item = i64> {
        moments(self.paused.get(id), within)
    }

    /// When its inventories say that a container had a process, ascending.
    pub fn alive(&self, id: &str, within: RangeInclusive<i64>) -> impl Iterator<Item = i64> {
        moments(self.alive.get(id), within)
    }
}

fn moments(all: Option<&BTreeSet<i64>>, within: RangeInclusive<i64>) -> impl Iterator<Item = i64> {
    // `range` panics if the start lies after the end.
    let all = all.filter(|_| !within.is_empty());
    all.map(|all| all.range(within)).into_iter().flatten().copied()
}
