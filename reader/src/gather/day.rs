//! What the log of one day tells of containers.

use super::container::Container;
use super::recorder::Recorder;
use crate::usage::{Interval, inventory};
use crate::verify::{Summary, Unproven};
use borsh::{BorshDeserialize, BorshSerialize};
use e2l_ledger::event::{Day, Event, EventError, EventKind, Observation, Subject, is_probe};
use e2l_ledger::proof::PageEntry;
use e2l_ledger::{LogHead, Member};
use std::collections::{BTreeSet, HashMap};
use time::Date;
use time::macros::format_description;

/// Nanoseconds of a day.
pub const DAY: i64 = 86_400_000_000_000;
/// What of a container's later events differs from what the first one of the day says.
const CHANGING: [&str; 2] = ["name", "exitCode"];

/// Actions that say nothing of when a container ran.
const NEEDLESS: [&str; 2] = ["kill", "stop"];

/// When a day is, in UTC. Beyond the year 2262, where nanoseconds have no room, it is at the end of all time.
pub fn time_of(day: Day) -> Interval {
    let date = Date::parse(&day.to_string(), format_description!("[year]-[month]-[day]"));
    // Every day is a date, and none lies before 1970.
    let from = date.map_or(0, |date| date.midnight().assume_utc().unix_timestamp_nanos());
    let from = i64::try_from(from).unwrap_or(i64::MAX);
    Interval::new(from, from.saturating_add(DAY))
}

/// Events of one container as one collector has recorded them, without what usage does not need.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Told {
    /// Who has recorded it, by number.
    pub recorder: u32,
    /// The container.
    pub id: String,
    /// Height and index of the first event.
    pub begun: (u64, u32),
    /// The events, in the order of the ledger.
    pub events: Vec<Event>,
    /// Whether one of them has the container's image and labels.
    is_described: bool,
}

impl Told {
    /// The container, as far as this day tells it.
    pub fn container(&self, recorder: Recorder) -> Option<Container> {
        let mut container = Container::new(recorder, self.id.clone(), self.events.first()?, self.begun);
        self.events.iter().for_each(|event| container.note(event));
        Some(container)
    }
}

/// See the module. It grows with the day's log.
#[derive(Debug, Clone, Default, BorshSerialize, BorshDeserialize)]
pub struct DayRecord {
    /// Head of the log after these events.
    pub head: LogHead,
    /// The collectors that recorded something.
    pub recorders: Vec<Recorder>,
    /// The containers, in the order of their first events.
    pub told: Vec<Told>,
    /// Containers that inventories name, each with the number of the collector.
    pub present: BTreeSet<(u32, String)>,
    /// Where each recording is in `told`, by the number of its collector and the id of its container.
    #[borsh(skip)]
    places: HashMap<(u32, String), usize>,
    /// Where each collector is in `recorders`.
    #[borsh(skip)]
    numbers: HashMap<Recorder, usize>,
    /// Number of the last event's collector: mostly the next one is of the same batch.
    #[borsh(skip)]
    latest: usize,
}

impl Summary for DayRecord {
    const NAME: &str = "day-1";

    fn push(&mut self, entries: Vec<PageEntry>) -> Result<(), Unproven> {
        Ok(entries.iter().try_for_each(|entry| self.push_one(entry))?)
    }

    fn read(bytes: &[u8]) -> Option<Self> {
        borsh::from_slice(bytes).ok()
    }

    fn write(&self, out: &mut Vec<u8>) -> std::io::Result<()> {
        borsh::to_writer(out, self)
    }
}

impl DayRecord {
    fn push_one(&mut self, entry: &PageEntry) -> Result<(), EventError> {
        let event = credible(Event::decode(&entry.value)?, entry.provenance.block_time_nano);
        let recorder = self.number_of(&entry.provenance.sender);
        for id in inventory(&event).filter(|id| is_container(id)) {
            self.present.insert((recorder, id.to_owned()));
        }
        if is_container(&event.actor_id) {
            let begun = (entry.provenance.height, entry.provenance.index);
            self.note(recorder, begun, event);
        }
        Ok(())
    }

    fn number_of(&mut self, sender: &Member) -> u32 {
        let is = |known: &Recorder| known.actor == sender.actor && known.name == sender.name;
        if !self.recorders.get(self.latest).is_some_and(is) {
            self.latest = self.place_of(Recorder::from(sender));
        }
        // Nobody has 2^32 collectors.
        u32::try_from(self.latest).unwrap_or(u32::MAX)
    }

    /// Where a collector is in `recorders`. A new collector is added.
    fn place_of(&mut self, recorder: Recorder) -> usize {
        // A record that comes from the shelf has no maps yet.
        if self.numbers.is_empty() {
            self.numbers.extend(self.recorders.iter().cloned().zip(0..));
        }
        *self.numbers.entry(recorder).or_insert_with_key(|recorder| {
            self.recorders.push(recorder.clone());
            self.recorders.len() - 1
        })
    }

    fn note(&mut self, recorder: u32, begun: (u64, u32), mut event: Event) {
        if self.places.is_empty() {
            let keys = self.told.iter().map(|told| (told.recorder, told.id.clone()));
            self.places.extend(keys.zip(0..));
        }
        let key = (recorder, std::mem::take(&mut event.actor_id));
        event.scope.clear();
        if let Some(facts) = &mut event.facts {
            facts.image_digest = None;
        }
        if let Some(told) = self.places.get(&key).and_then(|place| self.told.get_mut(*place)) {
            if told.is_described && event.kind == EventKind::Container {
                event
                    .attributes
                    .retain(|name, _| CHANGING.contains(&name.as_str()));
            }
            told.is_described |= describes(&event);
            let is_after_gap = told
                .events
                .last()
                .is_some_and(|last| last.observation == Observation::Gap);
            // `die` says when the run ended: `kill` and `stop` add nothing to that.
            if is_after_gap || !NEEDLESS.contains(&event.action.as_str()) {
                told.events.push(event);
            }
            return;
        }
        let id = key.1.clone();
        self.places.insert(key, self.told.len());
        self.told.push(Told {
            recorder,
            id,
            begun,
            is_described: describes(&event),
            events: vec![event],
        });
    }

    /// Who has recorded it.
    pub fn recorder(&self, number: u32) -> Option<&Recorder> {
        self.recorders.get(number as usize)
    }
}

/// Dates a probe no later than its block: it cannot show that a container is alive in the future.
pub fn credible(mut event: Event, block_time_nano: i64) -> Event {
    if is_probe(&event.action) {
        event.time_nano = event.time_nano.min(block_time_nano);
    }
    event
}

/// Whether this is the whole id of a container.
pub fn is_container(id: &str) -> bool {
    matches!(Subject::of(id), Some(Subject::Container(_)))
}

/// Whether an event has the container's image and labels: see [`Container::note`].
fn describes(event: &Event) -> bool {
    event.kind == EventKind::Container && !is_probe(&event.action) && event.attributes.contains_key("image")
}
