//! Summarises the actors' event logs of one day, by container.

use super::events::{CHANGING, DayEvents};
use crate::collector::recorder::Recorder;
use crate::interval::limit_probe;
use borsh::{BorshDeserialize, BorshSerialize};
use e2l_ledger::attributes::LABELS_FROM;
use e2l_ledger::event::report::{Heartbeat, Inventory};
use e2l_ledger::event::{Event, EventRef, Subject};
use e2l_ledger::proof::PageEntry;
use e2l_ledger::{LogHead, Member};
use e2l_reader::{ENTRY_BYTES, Summary, Unproven};
use std::collections::{BTreeSet, HashMap};

/// The container events of one day's logs, grouped by collector and container. It is cached, and extended as
/// the logs grow.
#[derive(Debug, Clone, Default, BorshSerialize, BorshDeserialize)]
pub struct DaySummary {
    /// Each actor whose log was read, with the head of that log.
    pub heads: Vec<(String, LogHead)>,
    /// The collectors that have events on this day. Other fields refer to a collector by its index here.
    pub recorders: Vec<Recorder>,
    /// The events of each pair of collector and container, in the order of their first events.
    pub recordings: Vec<DayEvents>,
    /// The containers that inventories and heartbeats list, as pairs of collector index and container id.
    pub present: BTreeSet<(u32, String)>,
    /// The collectors that have recorded an inventory.
    pub inventoried: BTreeSet<Recorder>,
    /// The index in `recordings` of each pair of collector index and container id.
    #[borsh(skip)]
    places: HashMap<(u32, String), usize>,
    /// The index of each collector in `recorders`.
    #[borsh(skip)]
    numbers: HashMap<Recorder, usize>,
    /// Index of the last event's collector. It saves a lookup, because the next event is usually from the
    /// same batch, and so from the same collector.
    #[borsh(skip)]
    latest: usize,
}

impl Summary for DaySummary {
    const NAME: &str = "day-3";

    fn push(&mut self, entry: PageEntry) -> Result<u64, Unproven> {
        let collectors = self.recorders.len();
        let recorder = self.number_of(&entry.provenance.sender);
        let mut grown = 2 * ENTRY_BYTES * (self.recorders.len() - collectors) as u64;
        // Most events only repeat their container's labels, which then need not be decoded.
        let glance = EventRef::of(&entry.value).and_then(Result::ok);
        let event = match glance.filter(|event| self.repeats_description(recorder, event)) {
            Some(event) => event.to_event(|name| CHANGING.contains(&name))?,
            None => Event::decode(&entry.value)?,
        };
        let event = limit_probe(event, entry.provenance.block_time_nano);
        // A collector that cannot reach its container engine takes no inventory. Its heartbeats then list
        // what was running.
        let unconfirmed = Heartbeat::of(&event).unwrap_or_default().unconfirmed;
        let mut named = Vec::from_iter(unconfirmed.into_iter().map(|run| run.id));
        if let Some(inventory) = Inventory::of(&event) {
            self.inventoried.insert(Recorder::from(&*entry.provenance.sender));
            named.extend(inventory.containers.into_iter().map(|one| one.id));
        }
        for id in named.into_iter().filter(|id| is_container(id)) {
            let size = ENTRY_BYTES + id.len() as u64;
            grown += size * u64::from(self.present.insert((recorder, id)));
        }
        if is_container(&event.actor_id) {
            let begun = (entry.provenance.height, entry.provenance.index);
            grown += self.note(recorder, begun, event);
        }
        Ok(grown)
    }
}

impl DaySummary {
    /// Appends another actor's summary of the same day.
    pub fn append(&mut self, other: Self) {
        let offset = u32::try_from(self.recorders.len()).unwrap_or(u32::MAX);
        self.heads.extend(other.heads);
        self.recorders.extend(other.recorders);
        self.inventoried.extend(other.inventoried);
        self.present.extend(
            other
                .present
                .into_iter()
                .map(|(number, id)| (number + offset, id)),
        );
        self.recordings
            .extend(other.recordings.into_iter().map(|mut day_events| {
                day_events.recorder += offset;
                day_events
            }));
        (self.places, self.numbers) = Default::default();
    }

    /// Keeps only the collectors for which `counts` is true, and their recordings.
    pub fn retain(&mut self, counts: impl Fn(&Recorder) -> bool) {
        let mut unused = 0..;
        let numbers = self
            .recorders
            .iter()
            .map(|one| counts(one).then(|| unused.next())?);
        let numbers: Vec<Option<u32>> = numbers.collect();
        let new_number = |old: u32| *numbers.get(old as usize)?;
        self.recorders.retain(counts);
        self.recordings.retain_mut(|day_events| {
            new_number(day_events.recorder)
                .map(|new| day_events.recorder = new)
                .is_some()
        });
        let present = std::mem::take(&mut self.present).into_iter();
        self.present = present
            .filter_map(|(old, id)| Some((new_number(old)?, id)))
            .collect();
        (self.places, self.numbers) = Default::default();
    }

    fn number_of(&mut self, sender: &Member) -> u32 {
        let is = |known: &Recorder| known.actor == sender.actor && known.name == sender.name;
        if !self.recorders.get(self.latest).is_some_and(is) {
            self.latest = self.place_of(Recorder::from(sender));
        }
        // No actor has 2^32 collectors.
        u32::try_from(self.latest).unwrap_or(u32::MAX)
    }

    /// Returns the index of a collector in `recorders`, and adds the collector if it is new.
    fn place_of(&mut self, recorder: Recorder) -> usize {
        // The lookup maps are not serialised, so rebuild them after the summary is loaded from the cache.
        if self.numbers.is_empty() {
            self.numbers.extend(self.recorders.iter().cloned().zip(0..));
        }
        *self.numbers.entry(recorder).or_insert_with_key(|recorder| {
            self.recorders.push(recorder.clone());
            self.recorders.len() - 1
        })
    }

    fn repeats_description(&self, recorder: u32, event: &EventRef<'_>) -> bool {
        let place = self.places.get(&(recorder, event.actor_id.to_owned()));
        let known = place.and_then(|place| self.recordings.get(*place));
        known.is_some_and(|known| {
            known.is_repeated_by(event.kind, event.action, event.attribute(LABELS_FROM).is_some())
        })
    }

    /// Adds an event of a container. Returns the growth of the summary's memory, in bytes.
    fn note(&mut self, recorder: u32, begun: (u64, u32), mut event: Event) -> u64 {
        if self.places.is_empty() {
            let keys = self
                .recordings
                .iter()
                .map(|day_events| (day_events.recorder, day_events.id.clone()));
            self.places.extend(keys.zip(0..));
        }
        let key = (recorder, std::mem::take(&mut event.actor_id));
        event.scope.clear();
        if let Some(facts) = &mut event.facts {
            facts.image_digest = None;
        }
        if let Some(day_events) = self
            .places
            .get(&key)
            .and_then(|place| self.recordings.get_mut(*place))
        {
            return day_events.push(event);
        }
        let mut day_events = DayEvents::new(recorder, key.1.clone(), begun);
        // The id is stored twice: in `recordings` and in `places`.
        let grown = 2 * (ENTRY_BYTES + day_events.id.len() as u64) + day_events.push(event);
        self.places.insert(key, self.recordings.len());
        self.recordings.push(day_events);
        grown
    }

    /// Returns the collector with this index.
    pub fn recorder(&self, number: u32) -> Option<&Recorder> {
        self.recorders.get(number as usize)
    }
}

/// Returns whether `id` is the full id of a container.
pub fn is_container(id: &str) -> bool {
    matches!(Subject::of(id), Some(Subject::Container(_)))
}
