//! One collector's events of one container on one day, without what usage does not need.

use super::container::Container;
use super::recorder::Recorder;
use borsh::{BorshDeserialize, BorshSerialize};
use e2l_ledger::attributes::{LABELS_FROM, REFUSED_AT, RESTART_COUNT};
use e2l_ledger::event::labels::RELABEL_ACTION;
use e2l_ledger::event::{Event, EventKind, Observation, is_probe};

/// The attributes in which a container's later events differ from the one that describes it.
const CHANGING: [&str; 4] = ["name", "exitCode", REFUSED_AT, RESTART_COUNT];
/// Actions that say nothing of when a container ran.
const NEEDLESS: [&str; 2] = ["kill", "stop"];

/// See the module.
#[derive(Debug, Clone, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Told {
    /// Who has recorded it, by number.
    pub recorder: u32,
    /// The container.
    pub id: String,
    /// Height and index of the first event.
    pub begun: (u64, u32),
    /// The encoded events, one after the other, in the order of the ledger. Decoded, they would take several times the memory.
    events: Vec<u8>,
    /// Whether one of them has the container's image and labels.
    is_described: bool,
    /// Whether the last one is a gap.
    is_after_gap: bool,
    /// The probes at the end of `events`, if the last event is one.
    probes: Option<Probes>,
    /// How many probes were dropped.
    skipped: u64,
}

/// Health checks and steps of an `exec` that follow each other, and whose times do not decrease. Only the first and the last are kept.
#[derive(Debug, Clone, Copy, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
struct Probes {
    /// Where the first one ends in the encoded events.
    first_end: usize,
    /// Time of the last one, nanoseconds since the Unix epoch.
    last_nano: i64,
}

impl Told {
    /// Without events. `begun` is the height and index of the first one.
    pub fn new(recorder: u32, id: String, begun: (u64, u32)) -> Self {
        Self {
            recorder,
            id,
            begun,
            ..Self::default()
        }
    }

    /// The events, in the order of the ledger.
    pub fn events(&self) -> impl Iterator<Item = Event> {
        let mut rest = self.events.as_slice();
        std::iter::from_fn(move || (!rest.is_empty()).then(|| Event::deserialize(&mut rest).ok())?)
    }

    /// The container, as far as this day tells it.
    pub fn container(&self, recorder: Recorder) -> Option<Container> {
        let mut events = self.events().peekable();
        let mut container = Container::new(recorder, self.id.clone(), events.peek()?, self.begun);
        events.for_each(|event| container.note(&event));
        container.skipped = self.skipped;
        Some(container)
    }

    /// Adds the events to what earlier days have told of the container.
    pub fn add_to(&self, container: &mut Container) {
        self.events().for_each(|event| container.note(&event));
        container.skipped += self.skipped;
    }

    /// Adds an event if usage needs it. Returns by how many bytes the kept events have grown.
    pub fn push(&mut self, mut event: Event) -> u64 {
        let (before, is_of_container) = (self.events.len(), event.kind == EventKind::Container);
        let is_probe = is_of_container && is_probe(&event.action);
        let describes_again = event.action == RELABEL_ACTION || event.attributes.contains_key(LABELS_FROM);
        if self.is_described && is_of_container && !describes_again {
            event
                .attributes
                .retain(|name, _| CHANGING.contains(&name.as_str()));
        }
        // See `Container::note`.
        self.is_described |= is_of_container && !is_probe && event.attributes.contains_key("image");
        // `die` says when the run ended: `kill` and `stop` add nothing to that.
        if before > 0 && !self.is_after_gap && NEEDLESS.contains(&event.action.as_str()) {
            return 0;
        }
        self.is_after_gap = event.observation == Observation::Gap;
        let is_routine = is_probe && !self.is_after_gap;
        let earlier = self
            .probes
            .filter(|probes| is_routine && probes.last_nano <= event.time_nano);
        if let Some(Probes { first_end, .. }) = earlier {
            self.skipped += u64::from(first_end < before);
            self.events.truncate(first_end);
        }
        // Writing to memory cannot fail.
        let _ = event.serialize(&mut self.events);
        self.probes = is_routine.then(|| Probes {
            first_end: earlier.map_or(self.events.len(), |probes| probes.first_end),
            last_nano: event.time_nano,
        });
        self.events.len().saturating_sub(before) as u64
    }
}
