//! Compact storage for one collector's events of one container on one day.

use crate::collector::recorder::Recorder;
use crate::recording::container::Container;
use borsh::{BorshDeserialize, BorshSerialize};
use e2l_ledger::Action;
use e2l_ledger::attributes::{
    ALIVE, CREATED, LABELS_FROM, PAUSED, POD_SHARE, REFUSED_AT, RESTART_COUNT, RESTATED, RUN, STEPPED,
};
use e2l_ledger::event::{Event, EventKind, Observation, is_probe};

/// The attributes that can change, and so are stored for a container's later events too. All other attributes
/// only repeat those of its first event.
pub(super) const CHANGING: [&str; 11] = [
    "name",
    "exitCode",
    ALIVE,
    CREATED,
    PAUSED,
    POD_SHARE,
    REFUSED_AT,
    RESTART_COUNT,
    RESTATED,
    RUN,
    STEPPED,
];
/// The actions that do not affect a container's runs.
const IGNORED_ACTIONS: [Action; 2] = [Action::Kill, Action::Stop];

/// One collector's events of one container on one day, reduced to what usage needs.
#[derive(Debug, Clone, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct DayEvents {
    /// Index of the collector in the day's `recorders`.
    pub recorder: u32,
    /// The container's id.
    pub id: String,
    /// Height and index of the first event.
    pub begun: (u64, u32),
    /// The encoded events, concatenated in ledger order. Decoded, they would take several times the memory.
    events: Vec<u8>,
    /// Whether an event with the container's image and labels is stored.
    is_described: bool,
    /// Whether the last event is a gap.
    is_after_gap: bool,
    /// The series of health check and `exec` events at the end of `events`, if there is one.
    probes: Option<Probes>,
    /// How many health check and `exec` events were not stored.
    skipped: u64,
}

/// A series of consecutive *probes* (events of health checks and `exec` commands) whose times do not
/// decrease. Only the first and the last event of the series are stored.
#[derive(Debug, Clone, Copy, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
struct Probes {
    /// The offset in the encoded events at which the first probe ends.
    first_end: usize,
    /// Time of the last probe, in nanoseconds since the Unix epoch.
    last_nano: i64,
}

impl DayEvents {
    /// Creates an empty list. `begun` is the height and index of the first event.
    pub fn new(recorder: u32, id: String, begun: (u64, u32)) -> Self {
        Self {
            recorder,
            id,
            begun,
            ..Self::default()
        }
    }

    /// Decodes the events, in ledger order.
    pub fn events(&self) -> impl Iterator<Item = Event> {
        let mut rest = self.events.as_slice();
        std::iter::from_fn(move || (!rest.is_empty()).then(|| Event::deserialize(&mut rest).ok())?)
    }

    /// Builds a container from this day's events alone; `None` if there are none.
    pub fn container(&self, recorder: Recorder) -> Option<Container> {
        let mut events = self.events().peekable();
        let mut container = Container::new(recorder, self.id.clone(), events.peek()?, self.begun);
        events.for_each(|event| container.note(&event));
        container.skipped = self.skipped;
        Some(container)
    }

    /// Adds this day's events to a container that was built from earlier days.
    pub fn add_to(&self, container: &mut Container) {
        self.events().for_each(|event| container.note(&event));
        container.skipped += self.skipped;
    }

    /// Returns whether an event only repeats the stored description, but for its [`CHANGING`] attributes.
    pub(super) fn is_repeated_by(&self, kind: EventKind, action: &str, has_new_labels: bool) -> bool {
        self.is_described
            && kind == EventKind::Container
            && Action::of(action) != Action::Relabel
            && !has_new_labels
    }

    /// Adds an event if usage needs it. Returns the growth of the stored events, in bytes.
    pub fn push(&mut self, mut event: Event) -> u64 {
        let (before, is_of_container) = (self.events.len(), event.kind == EventKind::Container);
        let is_probe = is_of_container && is_probe(&event.action);
        if self.is_repeated_by(
            event.kind,
            &event.action,
            event.attributes.contains_key(LABELS_FROM),
        ) {
            event
                .attributes
                .retain(|name, _| CHANGING.contains(&name.as_str()));
        }
        // As in `Container::note`, health check and `exec` events do not supply the container's image and
        // labels.
        self.is_described |= is_of_container && !is_probe && event.attributes.contains_key("image");
        // `die` says when the run ended: `kill` and `stop` add nothing to that.
        if before > 0 && !self.is_after_gap && IGNORED_ACTIONS.contains(&Action::of(&event.action)) {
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
