//! What a collector says of itself: until when it watched, what ran then, and when it may have missed something.

use super::capacity::{Capacity, elapsed};
use super::fast_clock::{FastClock, Report};
use super::gaps::{Gaps, NAMED_REASONS};
use super::interval::{Interval, held_at};
use super::life::Why;
use super::losses::{LedgerPlace, Loss};
use super::unconfirmed::Unconfirmed;
use crate::budget::ENTRY;
use crate::shortened::shortened;
use borsh::{BorshDeserialize, BorshSerialize};
use e2l_ledger::event::{Day, Event, EventKind, Observation};
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::OnceLock;

/// Action of an inventory.
const INVENTORY: &str = "inventory";
/// The reason of a gap in which all was read and waited in memory: only a crash would have lost it.
const NOTHING_LOST: &str = "disk was full";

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
}

/// Where nothing was told.
static UNKNOWN: Host = Host {
    name: None,
    swarm_node: None,
    cpus: None,
    memory: None,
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
    gaps: Vec<(Interval, String)>,
    /// In the order of the ledger.
    losses: Vec<Loss>,
    fast_clock: FastClock,
    /// From its last heartbeat or inventory.
    pub(super) unconfirmed: Unconfirmed,
    /// The collector, as its last gap names it.
    id: String,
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
        let gaps = Gaps::of(&watch.gaps, &watch.id);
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
        let attribute = |name: &str| event.attributes.get(name).map(String::as_str);
        if event.observation == Observation::Gap {
            let reason = attribute("reason").unwrap_or_default();
            let bounds = number(attribute("from")).zip(number(attribute("to")));
            if let Some((from, to)) = bounds.filter(|_| reason != NOTHING_LOST) {
                self.note_gap(event, Interval::new(from, to), reason, block_time_nano);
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
        if matches!(event.action.as_str(), "heartbeat" | INVENTORY) {
            self.unconfirmed = Unconfirmed::parse(attribute("unconfirmed").unwrap_or_default(), &wanted);
        }
        match event.action.as_str() {
            INVENTORY => {
                // An inventory also names unconfirmed runs, so that readers find them. That does not show that they ran.
                let wanted = |id: &str| wanted(id) && self.unconfirmed.since(id).is_none();
                for id in inventory(event).filter(|id| wanted(id)) {
                    self.size += 16;
                    self.alive
                        .entry(id.to_owned())
                        .or_default()
                        .insert(event.time_nano);
                }
                let paused = attribute("paused").unwrap_or_default().split(' ');
                for id in paused.filter(|id| !id.is_empty() && wanted(id)) {
                    self.size += 16;
                    self.paused
                        .entry(id.to_owned())
                        .or_default()
                        .insert(event.time_nano);
                }
            }
            "engine" => {
                let text = |name: &str| attribute(name).map(|text| shortened(text).into_owned());
                let host = Host {
                    name: text("host"),
                    swarm_node: text("swarm_node"),
                    cpus: number(attribute("cpus")).and_then(|cpus| u64::try_from(cpus).ok()),
                    memory: number(attribute("memory")).and_then(|memory| u64::try_from(memory).ok()),
                };
                if self
                    .hosts
                    .last_key_value()
                    .is_none_or(|(_, before)| *before != host)
                {
                    let texts = [&host.name, &host.swarm_node].into_iter().flatten();
                    self.size += 2 * (2 * ENTRY + texts.map(String::len).sum::<usize>() as u64);
                    self.hosts.insert((event.time_nano, self.hosts.len()), host);
                }
            }
            _ => {}
        }
    }

    fn note_gap(&mut self, event: &Event, time: Interval, reason: &str, block_time_nano: i64) {
        self.fast_clock
            .note(event, Some(Report::Gap(self.gaps.len())), block_time_nano);
        let reason = shortened(reason).into_owned();
        // The index has each gap again.
        self.size += 2 * (ENTRY + reason.len() as u64);
        self.gaps.push((time, reason));
        self.id.clone_from(&event.actor_id);
        self.index.take();
    }

    /// Adds the next event if it reports the loss of the collector's spool, and says whether it does.
    pub(crate) fn note_loss(&mut self, event: &Event, place: LedgerPlace, block_time_nano: i64) -> bool {
        let Some(loss) = Loss::of(event, place, self.last) else {
            return false;
        };
        self.note_gap(event, loss.time, loss.reason, block_time_nano);
        self.size += size_of::<Loss>() as u64;
        self.losses.push(loss);
        true
    }

    /// Moves the first report and the ends of gaps back, where the collector's clock was ahead. Call it after the last event.
    pub(crate) fn correct_fast_clock(&mut self) {
        self.index.take();
        for (report, latest) in std::mem::take(&mut self.fast_clock).corrections() {
            match report {
                Report::First => self.first = self.first.min(Some(latest)),
                Report::Gap(at) => {
                    if let Some((time, _)) = self.gaps.get_mut(at) {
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

    /// Most bytes that the reasons of its gaps add to one line of usage.
    pub(crate) fn reasons_size(&self) -> u64 {
        let reasons = BTreeSet::from_iter(self.gaps.iter().map(|(_, reason)| reason));
        let longest = reasons
            .iter()
            .map(|reason| reason.len())
            .max()
            .unwrap_or_default();
        (reasons.len().min(NAMED_REASONS) * (size_of::<Why>() + longest)) as u64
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

    /// When events may be missing, and why: of any container of its engine, also of one that came and went meanwhile.
    /// Reasons of more than 512 bytes are shortened.
    pub fn gaps(&self) -> &[(Interval, String)] {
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

/// Ids of the containers that an inventory says have a process; none for another event.
pub fn inventory(event: &Event) -> impl Iterator<Item = &str> {
    inventory_with_starts(event).map(|(id, _)| id)
}

/// The containers of an inventory, each with the start of its process if that is known, nanoseconds since the Unix epoch.
pub fn inventory_with_starts(event: &Event) -> impl Iterator<Item = (&str, Option<i64>)> {
    let is_inventory = event.kind == EventKind::Collector && event.action == INVENTORY;
    let named = event.attributes.get("containers").filter(|_| is_inventory);
    // Each as `ID@STARTED`.
    let ids = named.into_iter().flat_map(|named| named.split(' '));
    ids.map(|named| named.split_once('@').unwrap_or((named, "")))
        .filter(|(id, _)| !id.is_empty())
        .map(|(id, started)| (id, started.parse().ok()))
}

fn number(text: Option<&str>) -> Option<i64> {
    text?.parse().ok()
}
