//! The recorded state of each container and service, computed as a fold over the recorded events.
//!
//! A *comparison* checks this state against a snapshot from the container engine. A *stream number* is an
//! event's position among those read from the engine since the collector started.

use super::{ClockStep, Inventory, Phase};
use borsh::{BorshDeserialize, BorshSerialize};
use e2l_ledger::Action;
use e2l_ledger::attributes::{CREATED, LABELS_FROM, RESTART_COUNT, RUN, is_image_unread, is_provisional};
use e2l_ledger::event::report::{Gap, Heartbeat};
use e2l_ledger::event::{Event, EventKind, Observation, Resources, Subject};
use e2l_usage::REPORT_DELAY;
use std::collections::{BTreeMap, VecDeque};
use std::ops::Range;

/// Most containers that are tracked. Each takes about 400 bytes, with its resource limits.
const MOST_CONTAINERS: usize = 16_384;
/// Most services that are tracked.
const MOST_SERVICES: usize = 4096;
/// Most removed containers and services that are remembered: twice [`MOST_BETWEEN`].
const REMOVED: usize = 2 * MOST_BETWEEN as usize;
/// Most events that may be read between inspecting a container and comparing the result. After more, the
/// result is discarded.
const MOST_BETWEEN: u64 = 1024;
/// Longest delay between the time that inspection reports and the time of the matching event, in nanoseconds.
pub(super) const LOGGED_WITHIN: i64 = 10_000_000_000;

/// Returns whether this is a containerd id, which a later container can reuse.
pub fn is_of_containerd(id: &str) -> bool {
    Subject::of(id).is_some_and(Subject::is_of_containerd)
}

/// The time of a run's start or end, and how precisely it is known.
#[derive(Debug, Clone, Copy, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Moment {
    /// Nanoseconds since the Unix epoch.
    pub nano: i64,
    /// Whether the time comes from inspection. Otherwise it is the event's time, which is a little later.
    pub exact: bool,
    /// Whether the event was inferred, not observed.
    pub inferred: bool,
}

impl Moment {
    /// Returns whether this is the same start or end as the one that inspection reports at `inspected_nano`.
    pub fn is(self, inspected_nano: i64) -> bool {
        if self.exact {
            return self.nano == inspected_nano;
        }
        (0..=LOGGED_WITHIN).contains(&self.nano.saturating_sub(inspected_nano))
    }
}

/// The recorded state of a container.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Container {
    /// Its life-cycle state after its last event.
    pub phase: Phase,
    /// When it was started last.
    pub started: Option<Moment>,
    /// When it died last.
    pub finished: Option<Moment>,
    /// The id of its last run, if the container engine has one: a process id, or Kubernetes's restart count.
    pub run: Option<String>,
    /// Time of its last event by the container engine's clock, in nanoseconds since the Unix epoch.
    pub last_nano: i64,
    /// Whether its creation was inferred.
    pub inferred: bool,
    /// The list of recorded labels that applied when its labels were last recorded, identified by a block
    /// height. See [`LABELS_FROM`].
    pub labels_from: u64,
    /// Whether it was recorded while its Kubernetes pod or its image could not be read.
    pub lacks_description: bool,
    /// When the collector last received or inferred its first event, a `start` or a restatement, in nanoseconds since
    /// the Unix epoch.
    pub stated_nano: i64,
    /// When it was last compared with the container engine's state, by the engine's clock. It is 0 if that
    /// has not happened since the collector started.
    #[borsh(skip)]
    compared_nano: i64,
    /// When containerd has created it, if an event has said so since the collector started.
    #[borsh(skip)]
    pub created_nano: Option<i64>,
    /// See [`Known::unread`].
    #[borsh(skip)]
    unread: Option<Range<i64>>,
    /// Whether the container engine has stopped answering since the container was last compared or started.
    #[borsh(skip)]
    is_unanswered: bool,
    /// Stream number of its last event since the collector started.
    #[borsh(skip)]
    read: u64,
}

/// The recorded state of a Swarm service.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Service {
    /// Time of its last event, nanoseconds since the Unix epoch.
    pub updated_nano: i64,
    /// Whether its last event was inferred.
    pub inferred: bool,
    /// Whether its creation was inferred.
    pub created_inferred: bool,
    /// Time of an observed event that arrived after a newer event had already been inferred.
    pub late_event_nano: Option<i64>,
    /// Stream number of its last event since the collector started.
    #[borsh(skip)]
    read: u64,
}

/// A container or service that was removed recently.
#[derive(Debug, Clone, PartialEq, Eq)]
struct Removed {
    id: String,
    inferred: bool,
    read: u64,
}

/// Resource limits by container id.
pub type Limits = BTreeMap<String, Resources>;

/// The recorded state of all containers and services.
#[derive(Debug, Clone, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Known {
    containers: BTreeMap<String, Container>,
    services: BTreeMap<String, Service>,
    /// Time of the last observed container event, by the container engine's clock.
    read_nano: Option<i64>,
    forgotten: bool,
    /// The latest update time among the services that were evicted for lack of room.
    services_forgotten_nano: Option<i64>,
    /// Each container's last recorded resource limits. The spool stores them in a separate record.
    #[borsh(skip)]
    limits: Limits,
    #[borsh(skip)]
    removed: VecDeque<Removed>,
    /// Stream number of the last event since the collector started.
    #[borsh(skip)]
    number: u64,
    /// See [`Self::watched_nano`].
    #[borsh(skip)]
    watched_nano: Option<i64>,
    /// [`Self::unread`] for the containers that are not known.
    #[borsh(skip)]
    unread: Option<Range<i64>>,
    /// The last step of the container engine's clock since the collector started.
    #[borsh(skip)]
    pub(super) last_step: Option<ClockStep>,
}

impl Known {
    /// Adds a recorded event.
    pub fn note(&mut self, event: &Event) {
        if event.kind == EventKind::Container && event.observation == Observation::Observed {
            self.read_nano = Some(event.time_nano);
        }
        match event.kind {
            EventKind::Container => self.note_container(event),
            EventKind::Service => self.note_service(event),
            EventKind::Collector => {
                let said = Heartbeat::of(event).and_then(|heartbeat| heartbeat.watched_nano);
                self.watched_nano = said.or(self.watched_nano);
                if let Some(time) = unread_time(event) {
                    self.note_unread(&time);
                }
                if let Some(step) = ClockStep::of(event) {
                    self.note_step(step);
                }
            }
        }
    }

    /// Converts the times from which gaps begin to the new clock. Those of runs identify them, and stay.
    fn note_step(&mut self, step: ClockStep) {
        self.last_step = Some(step.widened(self));
        let shift = |nano: &mut i64| *nano = nano.saturating_add(step.by_nano).max(1);
        let ends = |time: &mut Option<Range<i64>>| {
            time.iter_mut()
                .flat_map(|time| [&mut time.start, &mut time.end])
                .for_each(shift)
        };
        for container in self.containers.values_mut() {
            // A probe may have had the new clock already.
            container.last_nano = container.last_nano.min(step.from_nano);
            shift(&mut container.last_nano);
            ends(&mut container.unread);
            if container.compared_nano > 0 {
                shift(&mut container.compared_nano);
            }
        }
        ends(&mut self.unread);
        self.watched_nano.iter_mut().for_each(shift);
        // The last event may have had the new clock already.
        self.read_nano = self.read_nano.map(|nano| nano.min(step.from_nano));
        self.read_nano.iter_mut().for_each(shift);
    }

    /// Notes that the container engine does not answer. Its runs are unconfirmed until they are compared again.
    pub fn note_silence(&mut self) {
        self.containers
            .values_mut()
            .for_each(|container| container.is_unanswered = true);
    }

    fn note_unread(&mut self, time: &Range<i64>) {
        let widen = |unread: &mut Option<Range<i64>>, from: i64| {
            let earlier = unread.take().unwrap_or(from..time.end);
            *unread = Some(earlier.start.min(from)..earlier.end.max(time.end));
        };
        widen(&mut self.unread, time.start);
        for container in self.containers.values_mut() {
            widen(&mut container.unread, time.start.max(container.last_nano));
        }
    }

    /// Returns the interval in which this container's events may have been missed, in nanoseconds since the
    /// Unix epoch. It spans the collector-wide gaps since the container was last compared, started or ended.
    pub fn unread(&self, id: &str) -> Option<Range<i64>> {
        let unread = self
            .containers
            .get(id)
            .map_or(&self.unread, |container| &container.unread);
        // After a restart, old gaps are replayed from the spool, but the comparisons that followed them are
        // not. Heartbeats preserve `watched_nano`, so ignore a gap that ended before that time.
        unread.clone().filter(|time| self.watched_nano < Some(time.end))
    }

    /// Returns the running containers whose end may have been missed. Each comes with the last time at which
    /// it was known to run, in nanoseconds since the Unix epoch. `is_reading` says whether the collector is
    /// connected to the container engine's event stream.
    pub fn unconfirmed(&self, is_reading: bool) -> impl Iterator<Item = (i64, &str)> {
        self.running().filter_map(move |(id, container)| {
            // A restart can forget a gap. So a container is confirmed only if it was compared, or has had an
            // event, since the collector started.
            let is_followed =
                is_reading && !container.is_unanswered && (container.compared_nano > 0 || container.read > 0);
            let since = self
                .last_alive(id)
                .filter(|_| !is_followed || self.unread(id).is_some());
            Some((since?, id.as_str()))
        })
    }

    /// Returns when a container that is recorded as running was last known to run, in nanoseconds since the Unix epoch.
    pub(super) fn last_alive(&self, id: &str) -> Option<i64> {
        let container = self
            .containers
            .get(id)
            .filter(|container| container.phase.is_alive())?;
        let since = match self.unread(id) {
            Some(gap) => gap.start,
            None => container.last_nano.max(self.watched_nano.unwrap_or_default()),
        };
        let since = since.max(container.compared_nano);
        // The process may have ended before the engine reported its start.
        let started = container.started.map(|moment| moment.nano).filter(|started| {
            since == container.last_nano && (0..=REPORT_DELAY).contains(&since.saturating_sub(*started))
        });
        Some(started.unwrap_or(since))
    }

    /// Updates the state after a snapshot was compared and all differences were recorded.
    pub fn note_comparison(&mut self, inventory: &Inventory) {
        let Some(read_nano) = inventory
            .read_nano
            .filter(|_| !self.is_far_beyond(inventory.asked_at))
        else {
            return;
        };
        for (id, _) in &inventory.containers {
            let container = self.containers.get_mut(id);
            if let Some(container) = container.filter(|container| container.read <= inventory.asked_at) {
                container.compared_nano = read_nano;
                (container.unread, container.is_unanswered) = (None, false);
            }
        }
        if inventory.whole {
            self.unread = None;
            let before = self.watched_nano.unwrap_or_default();
            let each = self.containers.values();
            let each = each.map(|container| container.compared_nano.max(container.last_nano).max(before));
            self.watched_nano = each.chain([read_nano]).min();
        }
    }

    /// Returns the time up to which every known container's events are recorded or covered by gaps. It is by
    /// the container engine's clock, in nanoseconds since the Unix epoch, and `None` before the first
    /// complete comparison.
    pub fn watched_nano(&self) -> Option<i64> {
        self.watched_nano
    }

    /// Sets the stream number (see [`Inventory`]) of the last event about this container or service.
    pub fn touch(&mut self, id: &str, number: u64) {
        self.number = self.number.max(number);
        if let Some(container) = self.containers.get_mut(id) {
            container.read = container.read.max(number);
        } else if let Some(service) = self.services.get_mut(id) {
            service.read = service.read.max(number);
        } else if let Some(removed) = self.removed.iter_mut().rev().find(|removed| removed.id == id) {
            removed.read = removed.read.max(number);
        }
    }

    /// Returns whether this container or service has had an event after stream number `number`.
    pub fn changed_since(&self, id: &str, number: u64) -> bool {
        let read = match (self.containers.get(id), self.services.get(id)) {
            (Some(container), _) => container.read,
            (None, Some(service)) => service.read,
            (None, None) => self.removed_of(id).map_or(0, |removed| removed.read),
        };
        read > number
    }

    /// Returns whether so many events came after stream number `number` that [`Self::changed_since`] is
    /// unreliable.
    pub fn is_far_beyond(&self, number: u64) -> bool {
        self.number > number.saturating_add(MOST_BETWEEN)
    }

    /// Returns whether an observed event duplicates one that was already inferred.
    pub fn has_inferred(&self, event: &Event) -> bool {
        if event.kind == EventKind::Service {
            return self.has_inferred_of_service(event);
        }
        let id = &event.actor_id;
        let Some(container) = self.containers.get(id) else {
            return Action::of(&event.action) == Action::Destroy
                && self.removed_of(id).is_some_and(|removed| removed.inferred);
        };
        let facts = event.facts.as_ref();
        // If the event has no inspected time, it is a duplicate if the container is already in that phase. A
        // container cannot start twice in a row, or end twice in a row.
        let repeats = |moment: Option<Moment>, fact: Option<i64>, in_phase: bool| {
            moment.is_some_and(|moment| moment.inferred && fact.map_or(in_phase, |fact| moment.is(fact)))
        };
        match Action::of(&event.action) {
            // containerd ids can be reused, so a much later `create` belongs to a new container.
            Action::Create if is_of_containerd(id) => {
                container.inferred && event.time_nano <= container.last_nano.saturating_add(LOGGED_WITHIN)
            }
            Action::Create => container.inferred,
            Action::Start => {
                let fact = facts.and_then(|facts| facts.started_nano);
                repeats(container.started, fact, container.phase.is_alive())
            }
            Action::Die => {
                let fact = facts.and_then(|facts| facts.finished_nano);
                repeats(container.finished, fact, container.phase == Phase::Dead)
            }
            _ => false,
        }
    }

    fn has_inferred_of_service(&self, event: &Event) -> bool {
        match self.services.get(&event.actor_id) {
            Some(service) if Action::of(&event.action) == Action::Create => service.created_inferred,
            Some(service) => service.inferred && service.updated_nano == event.time_nano,
            None => {
                Action::of(&event.action) == Action::Remove
                    && self.removed_of(&event.actor_id).is_some_and(|gone| gone.inferred)
            }
        }
    }

    /// Returns each container's last recorded resource limits.
    pub fn limits(&self) -> &Limits {
        &self.limits
    }

    /// Restores the resource limits from the spool.
    pub fn set_limits(&mut self, limits: Limits) {
        self.limits = limits;
    }

    /// Returns a container's recorded state.
    pub fn container(&self, id: &str) -> Option<&Container> {
        self.containers.get(id)
    }

    /// Ids of the containers that were not removed.
    pub fn containers(&self) -> impl Iterator<Item = &String> {
        self.containers.keys()
    }

    /// Returns the running and paused containers, with their ids.
    pub fn running(&self) -> impl Iterator<Item = (&String, &Container)> {
        self.containers
            .iter()
            .filter(|(_, container)| container.phase.is_alive())
    }

    /// Like [`running`](Self::running), but omits containers that the container engine no longer lists. Those
    /// still count as running here until another inspection records their removal.
    pub fn still_running(&self, seen: &Inventory) -> Vec<(&String, &Container)> {
        let is_listed = |id: &String| seen.listed.as_ref().is_none_or(|listed| listed.contains(id));
        self.running()
            .filter(|(id, container)| is_listed(id) || container.read > seen.listed_at)
            .collect()
    }

    /// Returns the time of the newest event of any existing container or service, in nanoseconds since the
    /// Unix epoch; 0 for none.
    pub fn newest_nano(&self) -> i64 {
        let containers = self.containers.values().map(|container| container.last_nano);
        let services = self.services.values().map(|service| service.updated_nano);
        containers.chain(services).max().unwrap_or_default()
    }

    /// Returns the time of the last observed container event, in nanoseconds since the Unix epoch. Events of
    /// services do not count, because they have the Swarm leader's time.
    pub fn read_nano(&self) -> Option<i64> {
        self.read_nano
    }

    /// Returns a service's recorded state.
    pub fn service(&self, id: &str) -> Option<&Service> {
        self.services.get(id)
    }

    /// The services that were not removed.
    pub fn services(&self) -> impl Iterator<Item = (&String, &Service)> {
        self.services.iter()
    }

    /// Returns whether any container was evicted for lack of room.
    pub fn has_forgotten(&self) -> bool {
        self.forgotten
    }

    /// Returns the latest update time among the evicted services, in nanoseconds since the Unix epoch. An
    /// unknown service that has not changed since that time may be an evicted one.
    pub fn services_forgotten_nano(&self) -> Option<i64> {
        self.services_forgotten_nano
    }

    fn removed_of(&self, id: &str) -> Option<&Removed> {
        self.removed.iter().rev().find(|removed| removed.id == id)
    }

    fn note_container(&mut self, event: &Event) {
        let id = &event.actor_id;
        let inferred = event.observation == Observation::Inferred;
        if let Some(resources) = event.facts.as_ref().and_then(|facts| facts.resources.as_ref())
            && self.limits.get(id) != Some(resources)
        {
            self.limits.insert(id.clone(), resources.clone());
        }
        let action = Action::of(&event.action);
        match action {
            Action::Destroy => {
                self.limits.remove(id);
                if self.containers.remove(id).is_some() {
                    self.note_removed(id, inferred);
                }
                return;
            }
            Action::Create
            | Action::Start
            | Action::Die
            | Action::Pause
            | Action::Unpause
            | Action::Inspect => {}
            Action::Relabel => {
                if let Some(container) = self.containers.get_mut(id) {
                    container.labels_from = labels_from(event);
                    container.lacks_description &= is_image_unread(&event.attributes);
                }
                return;
            }
            Action::Clock => return,
            _ => {
                if let Some(container) = self.containers.get_mut(id) {
                    container.last_nano = event.time_nano;
                    if action == Action::Running {
                        container.stated_nano = event.received_nano;
                    }
                }
                return;
            }
        }
        if let Some(container) = self.containers.get_mut(id) {
            if action == Action::Start {
                container.stated_nano = event.received_nano;
            }
            return container.note(event, inferred);
        }
        self.make_room();
        let mut container = Container::new(inferred && action == Action::Create, labels_from(event));
        container.lacks_description = is_provisional(|name| event.attributes.get(name).map(String::as_str));
        container.stated_nano = event.received_nano;
        container.unread = self.unread.clone().filter(|_| action != Action::Create);
        container.note(event, inferred);
        self.containers.insert(id.clone(), container);
    }

    /// If the map is full, evicts a sixteenth of the containers at once, because finding the oldest is slow.
    /// Dead containers go first, then those with the oldest last event.
    fn make_room(&mut self) {
        if self.containers.len() < MOST_CONTAINERS {
            return;
        }
        let mut all: Vec<_> = self
            .containers
            .iter()
            .map(|(id, container)| (container.phase.is_alive(), container.last_nano, id.clone()))
            .collect();
        all.sort_unstable();
        for (_, _, id) in all.into_iter().take(MOST_CONTAINERS / 16) {
            self.containers.remove(&id);
            self.limits.remove(&id);
        }
        self.forgotten = true;
    }

    fn note_service(&mut self, event: &Event) {
        let id = &event.actor_id;
        let inferred = event.observation == Observation::Inferred;
        if Action::of(&event.action) == Action::Remove {
            if self.services.remove(id).is_some() {
                self.note_removed(id, inferred);
            }
            return;
        }
        if let Some(service) = self.services.get_mut(id) {
            return service.note(event, inferred);
        }
        self.make_room_for_service();
        self.services.insert(id.clone(), Service::new(event, inferred));
    }

    /// Evicts the least recently updated sixteenth of the services if the map is full.
    fn make_room_for_service(&mut self) {
        if self.services.len() < MOST_SERVICES {
            return;
        }
        let mut all: Vec<_> = self
            .services
            .iter()
            .map(|(id, service)| (service.updated_nano, id.clone()))
            .collect();
        all.sort_unstable();
        for (updated_nano, id) in all.into_iter().take(MOST_SERVICES / 16) {
            self.services.remove(&id);
            self.services_forgotten_nano = self.services_forgotten_nano.max(Some(updated_nano));
        }
    }

    fn note_removed(&mut self, id: &str, inferred: bool) {
        self.removed.push_back(Removed {
            id: id.to_owned(),
            inferred,
            read: 0,
        });
        if self.removed.len() > REMOVED {
            self.removed.pop_front();
        }
    }
}

/// Returns the interval of a gap in which events of any container may be lost, in nanoseconds since the Unix
/// epoch. Returns `None` for other events.
fn unread_time(event: &Event) -> Option<Range<i64>> {
    let is_of_all = matches!(Subject::of(&event.actor_id), Some(Subject::Collector { .. }));
    Gap::of(event).filter(|_| is_of_all)?.lost_time()
}

fn labels_from(event: &Event) -> u64 {
    let height = event.attributes.get(LABELS_FROM);
    height.and_then(|height| height.parse().ok()).unwrap_or(0)
}

impl Service {
    fn new(event: &Event, inferred: bool) -> Self {
        Self {
            updated_nano: event.time_nano,
            inferred,
            created_inferred: inferred && Action::of(&event.action) == Action::Create,
            late_event_nano: None,
            read: 0,
        }
    }

    fn note(&mut self, event: &Event, inferred: bool) {
        if !inferred && self.inferred && event.time_nano < self.updated_nano {
            self.late_event_nano = Some(event.time_nano);
            return;
        }
        if Action::of(&event.action) == Action::Create {
            self.created_inferred = inferred;
        }
        self.updated_nano = event.time_nano;
        self.inferred = inferred;
        self.late_event_nano = None;
    }
}

impl Container {
    fn new(inferred: bool, labels_from: u64) -> Self {
        Self {
            labels_from,
            lacks_description: false,
            is_unanswered: false,
            stated_nano: 0,
            phase: Phase::Created,
            started: None,
            finished: None,
            run: None,
            last_nano: 0,
            compared_nano: 0,
            created_nano: None,
            unread: None,
            inferred,
            read: 0,
        }
    }

    fn note(&mut self, event: &Event, inferred: bool) {
        let moment = |fact: Option<i64>| Moment {
            nano: fact.unwrap_or(event.time_nano),
            exact: fact.is_some(),
            inferred,
        };
        let facts = event.facts.clone().unwrap_or_default();
        let created = event.attributes.get(CREATED).and_then(|nano| nano.parse().ok());
        self.created_nano = created.or(self.created_nano);
        match Action::of(&event.action) {
            Action::Start => {
                self.phase = Phase::Runs;
                self.started = Some(moment(facts.started_nano));
                self.run = event
                    .attributes
                    .get(RUN)
                    .or(event.attributes.get(RESTART_COUNT))
                    .cloned();
            }
            // Ignore a late `die` of an earlier run.
            Action::Die
                if self.run.is_some()
                    && event
                        .attributes
                        .get(RUN)
                        .is_some_and(|run| self.run.as_ref() != Some(run))
                    && !self.is_before(event) => {}
            Action::Die => {
                self.phase = Phase::Dead;
                self.run = event.attributes.get(RESTART_COUNT).cloned().or(self.run.take());
                self.finished = Some(moment(facts.finished_nano));
                self.correct_start(facts.started_nano);
            }
            Action::Inspect => {
                self.finished = Some(moment(facts.finished_nano));
                self.correct_start(facts.started_nano);
            }
            Action::Pause => self.phase = Phase::Paused,
            Action::Unpause => self.phase = Phase::Runs,
            _ => {}
        }
        if matches!(Action::of(&event.action), Action::Start | Action::Die) {
            (self.unread, self.is_unanswered) = (None, false);
        }
        self.last_nano = event.time_nano;
    }

    /// Returns whether the last run began before the end that `died` reports.
    pub(super) fn is_before(&self, died: &Event) -> bool {
        let finished = died.facts.as_ref().and_then(|facts| facts.finished_nano);
        self.started
            .is_none_or(|started| started.nano.min(self.last_nano) < finished.unwrap_or(died.time_nano))
    }

    /// Returns whether the last run is the one whose start Docker or Podman reports at `started_nano`.
    pub(super) fn has_start(&self, started_nano: i64) -> bool {
        self.is_revived(started_nano) || self.started.is_some_and(|moment| moment.is(started_nano))
    }

    /// Returns whether the last run has the start time of an earlier one. That time is then its id.
    pub(super) fn is_revived(&self, started_nano: i64) -> bool {
        self.run
            .as_ref()
            .is_some_and(|run| run.parse() == Ok(started_nano))
    }

    /// Replaces an approximate start time with the exact one, because the `start` event may have had no
    /// facts.
    fn correct_start(&mut self, started_nano: Option<i64>) {
        if let Some(nano) = started_nano
            && self.started.is_none_or(|started| !started.exact)
        {
            self.started = Some(Moment {
                nano,
                exact: true,
                inferred: self.started.is_some_and(|started| started.inferred),
            });
        }
    }
}
