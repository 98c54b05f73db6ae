//! What one collector has recorded of a container.

use super::attributes::Attributes;
use super::duplicates::Suspicion;
use super::recorder::Recorder;
use super::reused_ids::{Reuse, can_be_reused};
use crate::runs::{Interval, Life, LifeEvents, Watch};
use crate::shortened::shortened;
use e2l_ledger::Digest;
use e2l_ledger::attributes::{IMAGE_LABELS, LABELS_FROM, MISSING, REFUSED_AT};
use e2l_ledger::event::labels::{Placement, RELABEL_ACTION, RESERVED, is_always_recorded};
use e2l_ledger::event::logs::Recording;
use e2l_ledger::event::{Event, EventKind, Observation, is_probe};
use e2l_reader::ENTRY_BYTES;

/// Characters of an id that engines print.
pub const SHORT_ID: usize = 12;
/// Attributes that describe something else than labels do.
const NO_LABELS: [&str; 4] = ["name", "image", "exitCode", "execDuration"];

/// Bytes of memory that a container takes before its first event.
const EMPTY: u64 = 1024;

/// Where an event stands on the ledger.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct EventRef {
    /// What happened, such as `start`.
    pub action: String,
    /// The engine's time, nanoseconds since the Unix epoch.
    pub time_nano: i64,
    /// Its transaction: `e2l history --transaction` proves it.
    pub transaction: Digest,
    /// Height of its block.
    pub height: u64,
    /// Time of its block, nanoseconds since the Unix epoch.
    pub block_time_nano: i64,
}

/// One collector's recording of a container.
#[derive(Debug, Clone)]
pub struct Container {
    /// Its id.
    pub id: String,
    /// The collector.
    pub recorder: Recorder,
    pub(super) told: LifeEvents,
    /// Attributes of the first event that describes it, and the labels that the actors have agreed on since.
    described: Attributes,
    /// Its names, one after the other. Long names are shortened: a statement repeats the name for each run.
    names: Vec<String>,
    /// Height and index of the first event.
    begun: (u64, u32),
    /// Whether the first event is that of its creation.
    is_from_start: bool,
    reuse: Reuse,
    /// Whether the events are those of several containers with this id.
    has_reused_id: bool,
    pub(super) duplicates: Suspicion,
    /// Whether one of its events was refused at first, so that others may have overtaken it.
    pub(super) has_refused_event: bool,
    /// Replaces its own doubtful times. Of several containers with one id, the first has those of the whole history, and the others none.
    pub(super) doubts_of_history: Option<Vec<Interval>>,
    /// How many events tell of it.
    events: u64,
    /// How many of them are health checks or steps of an `exec`.
    probes: u64,
    /// Further such events, which were not read.
    pub(super) skipped: u64,
    /// The events that decide its usage, by time. Only filled where its history was read, not from the logs of days.
    pub(super) deciding: Vec<EventRef>,
    /// Bytes of memory, estimated.
    pub(super) size: u64,
}

impl Container {
    /// As its first event tells it, which is still to be noted. `begun` is that event's height and index.
    pub(super) fn new(recorder: Recorder, id: String, first: &Event, begun: (u64, u32)) -> Self {
        Self {
            id,
            recorder,
            told: LifeEvents::default(),
            described: Attributes::default(),
            size: EMPTY,
            names: Vec::new(),
            begun,
            reuse: Reuse::default(),
            has_reused_id: false,
            duplicates: Suspicion::default(),
            has_refused_event: false,
            doubts_of_history: None,
            events: 0,
            probes: 0,
            skipped: 0,
            deciding: Vec::new(),
            is_from_start: first.kind == EventKind::Container && first.action == "create",
        }
    }

    /// Takes the next event.
    pub(super) fn note(&mut self, event: &Event) {
        self.told.note(event);
        self.has_reused_id |= self.reuse.begins_another(event) && can_be_reused(&self.id);
        self.duplicates.note(event);
        self.has_refused_event |= event.attributes.contains_key(REFUSED_AT);
        self.events += 1;
        self.size += kept_size(event);
        if event.kind != EventKind::Container {
            return;
        }
        if is_probe(&event.action) {
            self.probes += 1;
            // Readers may skip later probes, so these must not name or describe the container.
            if self.events > 1 {
                return;
            }
        }
        let completes = event.action == RELABEL_ACTION && self.described.get(MISSING).is_some();
        if (self.described.is_empty() || completes) && event.attributes.contains_key("image") {
            self.described = Attributes::of(&event.attributes);
            self.size += self.described.size();
        } else if event.attributes.contains_key(LABELS_FROM) && !event.attributes.contains_key(IMAGE_LABELS) {
            // A label that is known keeps its value, also after the actors have dropped it: earlier days are billed by it.
            let mut all = event.attributes.clone();
            all.retain(|name, _| !is_always_recorded(name));
            all.extend(
                self.described
                    .iter()
                    .map(|(name, value)| (name.to_owned(), value.to_owned())),
            );
            let before = std::mem::replace(&mut self.described, Attributes::of(&all));
            self.size += self.described.size() - before.size();
        }
        if let Some(name) = event.attributes.get("name").map(|name| shortened(name))
            && self.names.last().is_none_or(|last| *last != name)
        {
            self.size += name.len() as u64;
            self.names.push(name.into_owned());
        }
    }

    /// Takes the next event if it only repeats an earlier one.
    pub(super) fn note_duplicate(&mut self) {
        self.told.note_duplicate();
        self.events += 1;
        self.size += ENTRY_BYTES;
    }

    /// Whether it must be metered from its whole history, and not event by event.
    pub(super) fn needs_history(&self) -> bool {
        self.has_reused_id || self.duplicates.is_raised || self.has_refused_event
    }

    /// Whether all is known from its creation on, and later events can change nothing of its runs.
    pub(super) fn is_whole(&self) -> bool {
        let lacks_probes = self.skipped > 0 && !self.doubtful_times().is_empty();
        self.is_from_start && self.told.is_closed() && !lacks_probes
    }

    /// Whether its whole life is known and it was removed.
    pub(super) fn is_over(&self) -> bool {
        self.is_whole() && self.told.is_removed()
    }

    /// Height and index of its first event.
    pub fn begun(&self) -> (u64, u32) {
        self.begun
    }

    /// How many events its history has.
    pub fn events(&self) -> u64 {
        self.events + self.skipped
    }

    /// How many of its events are health checks or steps of an `exec`.
    pub fn probes(&self) -> u64 {
        self.probes + self.skipped
    }

    /// The events within a time that decide its usage: starts, ends, pauses, changed limits and gaps. Empty unless a list led to the container.
    pub fn deciding_events(&self, time: Interval) -> &[EventRef] {
        let at = |nano: i64| self.deciding.partition_point(|event| event.time_nano < nano);
        self.deciding.get(at(time.from)..at(time.to)).unwrap_or_default()
    }

    /// How many runs its events tell.
    pub(super) fn run_count(&self) -> u64 {
        self.told.run_count()
    }

    /// See [`LifeEvents::doubtful_times`].
    pub(super) fn doubtful_times(&self) -> Vec<Interval> {
        self.doubts_of_history
            .clone()
            .unwrap_or_else(|| self.told.doubtful_times())
    }

    /// An attribute, as the first event has it that describes the container.
    pub fn attribute(&self, name: &str) -> Option<&str> {
        self.described.get(name)
    }

    /// The project and the service that it belongs to.
    pub fn placement(&self) -> Placement<'_> {
        Placement::of(|key| self.attribute(key))
    }

    /// Where its history is.
    pub fn recording(&self) -> Recording<'_> {
        self.recorder.recording(&self.id)
    }

    /// Its last name, or its short id. A name of more than 512 bytes is shortened.
    pub fn name(&self) -> &str {
        let short = self.id.get(..SHORT_ID).filter(|_| !self.id.contains('/'));
        self.names
            .last()
            .map_or_else(|| short.unwrap_or(&self.id), String::as_str)
    }

    /// Whether this is its id, in full or as engines print it, or a name that it has or had.
    pub fn is_called(&self, text: &str) -> bool {
        let is_id = self.id == text
            || text.len() >= SHORT_ID && !can_be_reused(&self.id) && self.id.starts_with(text);
        let name = shortened(text);
        is_id || self.names.iter().any(|known| *known == name)
    }

    /// What describes it besides its name and image: its labels.
    pub fn labels(&self) -> impl Iterator<Item = (&str, &str)> {
        self.described
            .iter()
            .filter(|(key, _)| !NO_LABELS.contains(key) && !key.starts_with(RESERVED))
    }

    /// Its life, without a copy of the events: afterwards nothing is left of them.
    pub(super) fn take_life(&mut self, watch: &Watch) -> Life {
        std::mem::take(&mut self.told).life(&self.id, watch)
    }

    /// Its life, as its collector tells it.
    pub fn life(&self, watch: &Watch) -> Life {
        self.told.clone().life(&self.id, watch)
    }
}

/// Most bytes that [`LifeEvents`] keeps of an event.
fn kept_size(event: &Event) -> u64 {
    let resources = event.facts.as_ref().and_then(|facts| facts.resources.as_ref());
    let cpus = resources.and_then(|resources| resources.cpuset_cpus.as_ref());
    match event.observation {
        Observation::Gap => 4 * ENTRY_BYTES,
        _ if is_probe(&event.action) => 16,
        // The limits of an inferred start are kept twice.
        Observation::Inferred => 2 * (ENTRY_BYTES + cpus.map_or(0, String::len) as u64),
        Observation::Observed => ENTRY_BYTES + cpus.map_or(0, String::len) as u64,
    }
}
