//! A collector's reports about itself: when it was recording, its inventories, its host, and its gaps.

use super::fast_clock::{FastClock, Report};
use super::gaps::{GapIndex, HostGap};
use super::host::{Capacity, Host, elapsed};
use crate::interval::{Interval, LedgerPlace, held_at, merged};
use crate::text::{beginning, shortened};
use e2l_ledger::Action;
use e2l_ledger::event::report::{
    EngineReport, Gap, GapKind, Heartbeat, Inventory, RunningContainer, UnconfirmedRun,
};
use e2l_ledger::event::{Day, Event, EventKind, Observation};
use e2l_reader::ENTRY_BYTES;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::RangeInclusive;
use std::sync::OnceLock;

/// The host of a collector that has not reported one.
static UNKNOWN: Host = Host {
    name: None,
    swarm_node: None,
    cpus: None,
    memory: None,
    is_kubernetes: false,
};

/// A collector's reports about itself: heartbeats, inventories, hosts and gaps. It is built from the
/// collector's own history, in ledger order.
#[derive(Debug, Clone, Default)]
pub struct Watch {
    first: Option<i64>,
    last: Option<i64>,
    /// The days on which the collector has reported. Each has the earliest day since which a report of that
    /// day could not confirm a run, or else itself.
    days: BTreeMap<Day, Day>,
    alive: BTreeMap<String, BTreeSet<i64>>,
    paused: BTreeMap<String, BTreeSet<i64>>,
    gaps: Vec<HostGap>,
    /// Each time the collector lost its spool, in ledger order.
    losses: Vec<Loss>,
    fast_clock: FastClock,
    /// The containers whose end the collector may have missed, each with the time when it was last known to
    /// run. Taken from the last heartbeat or inventory.
    unconfirmed: BTreeMap<String, i64>,
    /// The time and the containers of the collector's first inventory.
    opening: Option<(i64, Vec<RunningContainer>)>,
    /// The most recently reported selector that restricts which containers the collector records.
    selector: Option<String>,
    /// Each reported host, keyed by the time from which it applies. The key's second part keeps the ledger
    /// order for equal times.
    hosts: BTreeMap<(i64, usize), Host>,
    /// Estimated memory of the gaps, hosts and inventories, in bytes.
    size: u64,
    /// If only the later reports were read: the time of the first block that was.
    read_since: Option<i64>,
    /// Built on first use, and dropped when an event is added.
    index: OnceLock<WatchIndex>,
}

/// A collector's hosts and gaps, indexed once for all its containers.
#[derive(Debug, Clone)]
pub(crate) struct WatchIndex {
    hosts: Vec<(i64, Host)>,
    pub gaps: GapIndex,
    /// The host's CPUs and memory, for sums over all time.
    pub always: Capacity,
    /// The host's CPUs and memory, for sums over only the time within gaps.
    pub in_gaps: Capacity,
}

impl WatchIndex {
    fn of(watch: &Watch) -> Self {
        let hosts = watch
            .hosts
            .iter()
            .map(|((since, _), host)| (*since, host.clone()));
        let hosts: Vec<(i64, Host)> = hosts.collect();
        let gaps = GapIndex::of(&watch.gaps);
        Self {
            always: Capacity::of(&hosts, elapsed),
            in_gaps: Capacity::of(&hosts, |moment| gaps.length_before(moment)),
            hosts,
            gaps,
        }
    }
}

impl Watch {
    /// Creates a watch for the reports in the blocks from `since_nano` on. `has_earlier` says whether there are others.
    pub(crate) fn since(since_nano: i64, has_earlier: bool) -> Self {
        Self {
            read_since: Some(since_nano),
            first: has_earlier.then_some(0),
            ..Self::default()
        }
    }

    /// Returns the time before which reports may be missing from this watch, in nanoseconds since the Unix epoch.
    pub(crate) fn read_since(&self) -> i64 {
        self.read_since.unwrap_or(i64::MIN)
    }

    /// Adds the collector's next event about itself. Inventory entries are kept only for the container ids
    /// that `wanted` accepts.
    pub fn note(&mut self, event: &Event, wanted: impl Fn(&str) -> bool) {
        self.note_in_block(event, i64::MAX, wanted);
    }

    /// Like [`note`](Self::note), but caps the time of the collector's last report at `block_time_nano`, the
    /// time of the event's block. That guards against a collector clock that is ahead.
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
        // Reports from before a step of the clock may be dated after it.
        self.last
            .take_if(|_| Action::of(&event.action) == Action::Clock && event.attributes.contains_key("to"));
        self.last = self.last.max(Some(event.time_nano.min(block_time_nano)));
        let day = Day::of(event.time_nano);
        let confirmed = self.days.entry(day).or_insert_with(|| {
            self.size += 32;
            day
        });
        if let Some(heartbeat) = Heartbeat::of(event) {
            let doubts = heartbeat.unconfirmed.iter().map(|run| Day::of(run.since_nano));
            *confirmed = doubts.fold(*confirmed, Day::min);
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
            // An inventory also lists containers whose end the collector may have missed, so that readers
            // find them. Such an entry does not show that the container is running.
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
        // An inventory can be split into several events, which all have the same time.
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
        // The index stores each gap a second time.
        self.size += 2 * ENTRY_BYTES + reason.len() as u64;
        self.gaps.push(HostGap {
            time,
            kind: gap.kind(),
            reason,
        });
        self.index.take();
    }

    /// Adds the next event if it reports that the collector has lost its spool. Returns whether the event was
    /// added.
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

    /// If the collector may have missed the end of a container's run, returns when the container was last
    /// known to run, in nanoseconds since the Unix epoch. Otherwise returns `None`.
    pub(crate) fn unconfirmed_since(&self, id: &str) -> Option<i64> {
        let since = self.unconfirmed.get(id);
        since
            .or_else(|| self.unconfirmed.get(UnconfirmedRun::OTHERS))
            .copied()
    }

    /// Returns the time and the containers of the collector's first inventory.
    pub(crate) fn opening_inventory(&self) -> Option<&(i64, Vec<RunningContainer>)> {
        self.opening.as_ref()
    }

    /// Returns the selector that restricts which containers the collector records, such as `project=shop`;
    /// `None` if it records all.
    pub fn selector(&self) -> Option<&str> {
        self.selector.as_deref()
    }

    /// Corrects the times that the collector reported while its clock was ahead: the time of its first
    /// report, and the ends of gaps. Call it after adding the last event.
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

    /// Returns the first loss of the spool that was recorded after this ledger position.
    pub(crate) fn loss_after(&self, event: LedgerPlace) -> Option<&Loss> {
        self.losses
            .get(self.losses.partition_point(|loss| loss.place <= event))
    }

    /// Returns the first loss of the spool that was reported after the start of `time`, and no later than its
    /// end.
    pub(crate) fn loss_within(&self, time: Interval) -> Option<&Loss> {
        let next = self.losses.partition_point(|loss| loss.time.to <= time.from);
        self.losses.get(next).filter(|loss| loss.time.to <= time.to)
    }

    /// Returns the estimated memory, in bytes.
    pub(crate) fn size(&self) -> u64 {
        self.size
    }

    pub(crate) fn index(&self) -> &WatchIndex {
        self.index.get_or_init(|| WatchIndex::of(self))
    }

    /// Returns the time of the collector's first report; `None` if it has never reported. The collector
    /// cannot know of runs that ended before that time.
    pub fn first_report(&self) -> Option<i64> {
        self.first
    }

    /// Returns the time of the collector's last report; `None` if it has never reported.
    pub fn last_report(&self) -> Option<i64> {
        self.last
    }

    /// Returns the last day on which the collector reported, up to and including `until`.
    pub fn last_day(&self, until: Day) -> Option<Day> {
        self.days.range(..=until).next_back().map(|(day, _)| *day)
    }

    /// Like [`last_day`](Self::last_day), but if the collector could not confirm some runs on that day, returns
    /// the last day on which it could.
    pub(crate) fn last_confirmed_day(&self, until: Day) -> Option<Day> {
        self.days
            .range(..=until)
            .next_back()
            .map(|(_, confirmed)| *confirmed)
    }

    /// Returns the collector's host, as it was last reported.
    pub fn host(&self) -> &Host {
        self.hosts.last_key_value().map_or(&UNKNOWN, |(_, host)| host)
    }

    /// Returns the collector's host at a time. The first reported host also applies before its report.
    pub fn host_at(&self, nano: i64) -> &Host {
        held_at(self.hosts(), nano).unwrap_or(&UNKNOWN)
    }

    /// Returns each reported host with the time from which it applies, ascending.
    pub fn hosts(&self) -> &[(i64, Host)] {
        &self.index().hosts
    }

    /// Returns the times in which the host had this name, ascending.
    pub(crate) fn times_of_host(&self, name: &str) -> Vec<Interval> {
        let (name, hosts) = (shortened(name), self.hosts());
        let changes = || hosts.iter().skip(1).map(|(since, _)| *since);
        let times = [i64::MIN]
            .into_iter()
            .chain(changes())
            .zip(changes().chain([i64::MAX]));
        let named = hosts
            .iter()
            .zip(times)
            .filter(|((_, host), _)| host.name.as_deref() == Some(&name));
        merged(named.map(|(_, (from, to))| Interval::new(from, to)).collect())
    }

    /// Returns the changes of the host within `time`, ascending.
    pub fn hosts_within(&self, time: Interval) -> &[(i64, Host)] {
        let at = |nano: i64| self.hosts().partition_point(|(since, _)| *since < nano);
        self.hosts().get(at(time.from)..at(time.to)).unwrap_or_default()
    }

    /// Returns the gaps that overlap `time`, merged and ascending.
    pub fn gaps_within(&self, time: Interval) -> &[Interval] {
        self.index().gaps.overlapping(time)
    }

    /// Returns the collector's host-wide gaps, in ledger order.
    pub fn gaps(&self) -> &[HostGap] {
        &self.gaps
    }

    /// Returns the times of the inventories that list a container as paused, ascending.
    pub fn paused(&self, id: &str, within: RangeInclusive<i64>) -> impl Iterator<Item = i64> {
        moments(self.paused.get(id), within)
    }

    /// Returns the times of the inventories that list a container as running or paused, ascending.
    pub fn alive(&self, id: &str, within: RangeInclusive<i64>) -> impl Iterator<Item = i64> {
        moments(self.alive.get(id), within)
    }
}

fn moments(all: Option<&BTreeSet<i64>>, within: RangeInclusive<i64>) -> impl Iterator<Item = i64> {
    // `range` panics if the start lies after the end.
    let all = all.filter(|_| !within.is_empty());
    all.map(|all| all.range(within)).into_iter().flatten().copied()
}

/// The loss of a collector's spool, after which the collector no longer knows which containers were running.
/// It records those that still run again, but never records the end of those that stopped meanwhile.
#[derive(Debug, Clone, Copy)]
pub struct Loss {
    /// The ledger position of the gap event that reports the loss.
    pub place: LedgerPlace,
    /// The interval in which events may be missing.
    pub time: Interval,
}

impl Loss {
    /// Returns the loss that a gap event at `now_nano` reports; `None` for other kinds of gaps. `last_report`
    /// is the time of the collector's previous report.
    pub fn of(gap: &Gap, now_nano: i64, place: LedgerPlace, last_report: Option<i64>) -> Option<Self> {
        // If the spool was restored from a backup, the reported gap starts at the time of the backup. But the
        // ledger is complete up to the collector's last report, so start no earlier than that.
        let time = Interval::new(gap.from.max(last_report).unwrap_or(now_nano), now_nano);
        (gap.kind() == GapKind::Reset).then_some(Self { place, time })
    }
}
