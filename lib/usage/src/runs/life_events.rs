//! Derives a container's [`Life`] from its events (docs/spec/runs.md).

mod clock_steps;

use super::chunked_list::{ChunkPosition, ChunkedList};
use super::life::{ClockStep, End, Life, Run, Uncertainty, Unknown};
use super::limits::LimitHistory;
use crate::collector::watch::{Loss, Watch};
use crate::interval::{Interval, LedgerPlace, merged};
use e2l_ledger::Action;
use e2l_ledger::attributes::{ALIVE, ANY_RUN, CREATED, GPUS, PAUSED, RESTART_COUNT, RESTATED, RUN, STEPPED};
use e2l_ledger::event::gpu::Gpu;
use e2l_ledger::event::report::GapKind;
use e2l_ledger::event::{Event, EventKind, Facts, Observation, is_probe, report};
use std::collections::BTreeMap;
use std::ops::RangeInclusive;

pub(crate) use clock_steps::clock_step;

/// The longest assumed delay between a start or end and the container engine's event, in nanoseconds. Delays
/// of 0.66 s were measured. The delay matters only if the collector could not get the exact time by
/// inspecting the container.
pub const REPORT_DELAY: i64 = 1_000_000_000;

/// If an inventory lists a container as paused within this many nanoseconds of a `pause` or `unpause` event,
/// the inventory is ignored. The event is more exact, and the two times come from different clocks.
const SAME_PAUSE: i64 = 10_000_000_000;

/// Maximum number of known runs that a reported start is compared with, to find out whether it is new. Only
/// runs that started within a second of it are compared, and no container engine starts a container that
/// often.
const NEAR_RUNS: usize = 256;

/// The time of a run's start or end.
#[derive(Debug, Clone, Copy)]
struct Moment {
    nano: i64,
    /// Whether the time comes from inspecting the container, rather than from the event's timestamp.
    is_exact: bool,
}

impl Moment {
    fn of(inspected: Option<i64>, event: &Event) -> Self {
        Self {
            nano: inspected.unwrap_or(event.time_nano),
            is_exact: inspected.is_some(),
        }
    }

    /// Returns whether both may be the same start or end. Container engines shift times by some tenths of a
    /// second, in either direction.
    fn is_close_to(self, other: Self) -> bool {
        let both_exact = self.is_exact && other.is_exact;
        self.nano == other.nano
            || !both_exact && self.nano.abs_diff(other.nano) <= REPORT_DELAY.unsigned_abs()
    }

    /// Replaces this time by another report of the same start or end, unless this time is already exact.
    fn correct(&mut self, other: Self) {
        if !self.is_exact {
            *self = other;
        }
    }
}

/// A run as its events report it, before missing ends and pauses are resolved.
#[derive(Debug, Clone)]
struct ReportedRun {
    started: Moment,
    ended: Option<(Moment, End)>,
}

/// What a gap in one container's history leaves uncertain.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum GapEffect {
    /// Whether the container ran.
    Run,
    /// Like `Run`, but signs of life within the gap do not shorten it.
    AnyRun,
    /// Whether the container was paused.
    Pause,
    /// The container's limits.
    Limits,
    /// Whether the container ran, even during an exact run: a time may be by the clock before it was set.
    Clock,
}

/// A gap in one container's history.
#[derive(Debug, Clone)]
struct Gap {
    time: Interval,
    why: Uncertainty,
    effect: GapEffect,
}

/// Accumulates the events of one container, from which [`life`](Self::life) derives its runs. It stores only
/// times and limits, not the events.
#[derive(Debug, Clone, Default)]
pub struct LifeEvents {
    /// The runs, sorted by start.
    runs: ChunkedList<ReportedRun>,
    /// The *signs of life*: the times at which the container is known to have had a process.
    alive: Vec<i64>,
    /// The times at which the container was paused (true) or unpaused (false).
    pauses: Vec<(i64, bool)>,
    gaps: Vec<Gap>,
    /// Whether the last event was a gap.
    after_gap: bool,
    limits: LimitHistory,
    /// The lists of GPUs that events have, each with its event's time.
    gpus: Vec<(i64, Box<str>)>,
    removed: Option<i64>,
    /// Whether the first event is the container's `create`.
    is_from_creation: bool,
    first: Option<i64>,
    /// Set if the history lacks the `create`, and begins with a run whose start is unknown: the index in
    /// `gaps` of the gap before that run.
    before_first: Option<usize>,
    /// The number of runs that have not ended.
    open: usize,
    /// Time of the last event's block, if it is known.
    recorded_until: Option<i64>,
    /// When the id belonged to this container, if other containers have had that id too.
    held_id: Option<RangeInclusive<i64>>,
    /// Ledger position and time of the last event which shows that the container had a process. Set only if
    /// the whole history was read.
    last_sign: Option<(LedgerPlace, i64)>,
    /// Time of the last `die` that was lost and replaced by a gap.
    lost_end: Option<i64>,
    /// The times at which the collector, having forgotten a run, found the container still running. If the
    /// container was paused then, a `pause` event with the same time follows.
    found_running: Vec<i64>,
    /// The times at which a collector that restates has inferred a `start` or restated the run.
    inspected: Vec<i64>,
    /// Kubernetes's restart count for each run, keyed by the run's start.
    restart_counts: BTreeMap<i64, u32>,
    /// The start of the run that the events have reported last.
    newest: Option<Moment>,
    /// Whether the events have containerd's time of creation. Its runs are told apart by their processes alone.
    names_processes: bool,
    /// The id of that run, while it goes on. Set only for containerd.
    process: Option<String>,
    /// The events before each time that the container engine's clock was set, oldest first. The other fields have only
    /// the later events, except for `limits` and `gpus`.
    earlier: Vec<LifeEvents>,
    /// In one of `earlier`: the step that has ended it.
    ending_step: Option<ClockStep>,
    /// If a run went on when the clock was last set: its start, and that moment by the new clock.
    continued: Option<(Moment, i64)>,
    /// The time of the first event of a collector that [restates](is_restated) the container. From then on probes and
    /// inventories are no signs of life, because owners' logs lack them.
    restated_since: Option<i64>,
    /// Whether the first run is known only from a restatement without an exact start, so that it may have begun earlier.
    lacks_first_start: bool,
    /// When the collector has last received a sign of life.
    heard_nano: i64,
}

impl LifeEvents {
    /// Adds the container's next event, in ledger order.
    pub fn note(&mut self, event: &Event) {
        self.alive.extend(
            event
                .attributes
                .get(ALIVE)
                .and_then(|nano| nano.parse::<i64>().ok()),
        );
        if event.kind != EventKind::Container {
            if event.observation == Observation::Gap {
                self.note_gap(event);
            }
            return;
        }
        let none = Facts::default();
        let facts = event.facts.as_ref().unwrap_or(&none);
        let action = Action::of(&event.action);
        self.names_processes |= event.attributes.contains_key(CREATED);
        if self.first.is_none() {
            self.first = Some(event.time_nano);
            self.is_from_creation = action == Action::Create;
        }
        match action {
            Action::Start => self.start(event, facts),
            Action::Die | Action::Inspect => self.end(event, facts),
            Action::Pause | Action::Unpause => self.pause(event),
            Action::Update => {
                self.explain_gap(GapEffect::Limits);
                self.limits.note_update(event);
            }
            Action::Destroy => self.removed = Some(event.time_nano),
            Action::Clock => self.set_clock(event),
            Action::Running if is_restated(event) => self.restate(event, facts),
            _ => {}
        }
        if is_restated(event) {
            self.restated_since.get_or_insert(event.time_nano);
            if action != Action::Relabel && event.observation == Observation::Inferred {
                self.inspected.push(event.received_nano);
            }
        }
        if is_sign_of_life(&event.action, self.restated_since.is_some()) {
            self.heard_nano = self.heard_nano.max(event.received_nano);
            // Prefer the inspected start: the process may have ended before the container engine reported the
            // start.
            let started = facts.started_nano.filter(|_| action == Action::Start);
            self.alive
                .push(started.map_or(event.time_nano, |nano| self.part_start(nano)));
        }
        if let Some(resources) = facts.resources.as_ref().filter(|_| !is_probe(&event.action)) {
            // Limits that were read during a run apply from the start of that run.
            let since = facts.started_nano.filter(|_| action != Action::Running);
            self.limits
                .note(event, resources, since.unwrap_or(event.time_nano));
        }
        if let Some(gpus) = event.attributes.get(GPUS).filter(|_| !is_probe(&event.action)) {
            self.gpus.push((event.time_nano, gpus.as_str().into()));
        }
        self.after_gap = false;
    }

    /// Skips an event that only repeats an earlier one.
    pub(crate) fn note_duplicate(&mut self) {
        self.after_gap = false;
    }

    /// Notes the time of the last event's block. Events do not prolong an open run beyond this time.
    /// Otherwise a collector whose clock is ahead would bill the future.
    pub(crate) fn recorded_until(&mut self, block_time_nano: i64) {
        self.recorded_until = Some(block_time_nano);
    }

    /// Notes when the id belonged to this container. If an inventory lists the id at any other time, it means
    /// another container.
    pub(crate) fn held_id(&mut self, time: RangeInclusive<i64>) {
        self.held_id = Some(time);
    }

    /// Notes the ledger position and time of the last event which [shows that the container had a
    /// process](is_sign_of_life).
    pub(crate) fn last_sign(&mut self, sign: Option<(LedgerPlace, i64)>) {
        self.last_sign = sign;
    }

    fn note_gap(&mut self, event: &Event) {
        let gap = report::Gap::from_attributes(&event.attributes);
        if let Some(time) = gap.time().filter(|_| event.attributes.contains_key(STEPPED)) {
            return self.gaps.push(Gap {
                time: Interval::new(time.start, time.end),
                why: Uncertainty::ClockSet,
                effect: GapEffect::Clock,
            });
        }
        match gap.action.as_deref().map(Action::of) {
            Some(Action::Die) => self.lost_end = Some(event.time_nano),
            Some(Action::Start) => self.lost_end = None,
            _ => {}
        }
        // A gap that replaces a single rejected event has no start and end, so it covers only that event's
        // time.
        self.gaps.push(Gap {
            time: Interval::new(
                gap.from.unwrap_or(event.time_nano),
                gap.to.unwrap_or(event.time_nano),
            ),
            why: Uncertainty::Gap(gap.kind()),
            effect: if event.attributes.contains_key(ANY_RUN) {
                GapEffect::AnyRun
            } else {
                GapEffect::Run
            },
        });
        self.after_gap = true;
    }

    /// Returns the number of recorded runs.
    pub(crate) fn run_count(&self) -> u64 {
        self.eras().map(|era| era.runs.iter().count() as u64).sum()
    }

    /// Returns whether every recorded run has ended, so that later events cannot change any of them.
    pub fn is_closed(&self) -> bool {
        !self.after_gap && self.open == 0
    }

    /// Returns the intervals in which readers must not skip events such as health checks, which show that the
    /// container was running. A run's end is unknown in these intervals, so the run counts up to the last
    /// such event.
    pub fn uncertain_times(&self) -> Vec<Interval> {
        let runs = self.sorted_runs();
        let nexts = runs
            .iter()
            .skip(1)
            .map(|next| next.started.nano)
            .chain(self.removed);
        let unended = runs.iter().zip(nexts).filter(|(run, _)| run.ended.is_none());
        let mut times: Vec<Interval> = unended
            .map(|(run, next)| Interval::new(run.started.nano, next))
            .collect();
        // Include the gaps too: an event which shows that the container ran within a gap shortens that gap.
        let gaps = self.gaps.iter().filter(|gap| gap.effect == GapEffect::Run);
        times.extend(gaps.map(|gap| gap.time));
        times.extend(self.earlier.iter().flat_map(Self::uncertain_times));
        times
    }

    /// Returns whether the container was removed.
    pub fn is_removed(&self) -> bool {
        self.removed.is_some()
    }

    fn sorted_runs(&self) -> Vec<&ReportedRun> {
        let mut runs: Vec<&ReportedRun> = self.runs.iter().collect();
        runs.sort_by_key(|run| run.started.nano);
        runs
    }

    fn start(&mut self, event: &Event, facts: &Facts) {
        self.notice_restart(facts.started_nano, i64::MAX);
        let open = self.open;
        let started = Moment::of(facts.started_nano.map(|nano| self.part_start(nano)), event);
        // containerd reports no start time, so a collector that has lost its spool names the run by its process.
        let process = event.attributes.get(RUN).filter(|_| self.names_processes);
        if process.is_none() || started.is_exact || self.process.as_ref() != process {
            self.begin(started);
        }
        self.process = process.cloned();
        let count = event
            .attributes
            .get(RESTART_COUNT)
            .and_then(|count| count.parse().ok());
        self.restart_counts
            .extend(count.map(|count| (started.nano, count)));
        if self.open == open && event.observation == Observation::Inferred {
            self.found_running.push(event.received_nano);
        }
    }

    /// Begins the run that a restatement describes, if the events so far have no run.
    fn restate(&mut self, event: &Event, facts: &Facts) {
        if self.eras().any(|era| era.newest.is_some()) {
            return;
        }
        self.begin(Moment::of(facts.started_nano, event));
        self.lacks_first_start = facts.started_nano.is_none();
        self.process = event
            .attributes
            .get(RUN)
            .filter(|_| self.names_processes)
            .cloned();
        self.pauses
            .push((event.time_nano, event.attributes.contains_key(PAUSED)));
    }

    fn begin(&mut self, started: Moment) {
        if std::mem::take(&mut self.lacks_first_start)
            && let Some(run) = self.current().and_then(|at| self.runs.get_mut(at))
            && started.nano < run.started.nano
        {
            (run.started, self.newest) = (started, Some(started));
        }
        let earliest = started.nano.saturating_sub(REPORT_DELAY);
        let first = self.runs.partition_point(|run| run.started.nano < earliest);
        let latest = started.nano.saturating_add(REPORT_DELAY);
        let near = self.runs.starting_at(first).take(NEAR_RUNS);
        let near = near.take_while(|run| run.started.nano <= latest);
        // If a known run had ended by the time of this start, this is a new run, however close the two starts
        // are.
        let had_ended = |run: &ReportedRun| run.ended.is_some_and(|(ended, _)| ended.nano <= started.nano);
        let same = near
            .into_iter()
            .find(|run| run.started.is_close_to(started) && !had_ended(run));
        match same {
            // The correction may disturb the order slightly. The runs are sorted again at the end.
            Some(known) => known.started.correct(started),
            None => {
                self.newest = Some(started);
                let at = self.runs.partition_point(|run| run.started.nano <= started.nano);
                self.runs.insert(at, ReportedRun { started, ended: None });
                self.open += 1;
            }
        }
    }

    fn end(&mut self, event: &Event, facts: &Facts) {
        let ended = Moment::of(facts.finished_nano, event);
        self.process = None;
        let end = End::Ended {
            // If the container was inspected too late to get the exit code, use the event's attribute,
            // although a container label named `exitCode` can forge that.
            exit_code: facts
                .exit_code
                .or_else(|| event.attributes.get("exitCode")?.parse().ok()),
            oom_killed: facts.oom_killed == Some(true),
        };
        self.notice_restart(facts.started_nano, ended.nano);
        let started = facts.started_nano.map(|nano| self.part_start(nano));
        if let Some(started) = started {
            // Inspection gives both the start and the end of the run.
            self.begin(Moment {
                nano: started,
                is_exact: true,
            });
        }
        let named = started.and_then(|started| self.started_at(started));
        let open = || match self.open {
            0 => None,
            _ if self.names_processes => self.current(),
            _ => self.runs.last_open(|run| run.ended.is_none()),
        };
        let Some(run) = named.or_else(open).and_then(|at| self.runs.get_mut(at)) else {
            return self.end_of_unknown(ended, end);
        };
        self.open -= usize::from(run.ended.is_none());
        // If a `die` follows a gap and lacks its run's start time, it may be the end of a later run. So its
        // time is not exact for this run.
        let ended = Moment {
            is_exact: ended.is_exact && (named.is_some() || !self.after_gap),
            ..ended
        };
        match &mut run.ended {
            Some((known, _)) if known.is_exact => {}
            known_end => *known_end = Some((ended, end)),
        }
    }

    /// Returns the position of the run that the events have reported last, if it has not ended.
    fn current(&mut self) -> Option<ChunkPosition> {
        let at = self.runs.last_open(|run| run.ended.is_none())?;
        let distance = self.runs.get_mut(at)?.started.nano.abs_diff(self.newest?.nano);
        (distance <= REPORT_DELAY.unsigned_abs()).then_some(at)
    }

    /// Returns the position of the run that started exactly at `nano`.
    fn started_at(&self, nano: i64) -> Option<ChunkPosition> {
        let (at, run) = self.runs.last_before(|run| run.started.nano <= nano)?;
        (run.started.nano == nano).then_some(at)
    }

    /// Records the end of a run whose start no event reports.
    fn end_of_unknown(&mut self, ended: Moment, end: End) {
        let after = self.runs.partition_point(|run| run.started.nano <= ended.nano);
        let before = self.runs.last_before(|run| run.started.nano <= ended.nano);
        let before = before.and_then(|(_, run)| run.ended).map(|(known, _)| known);
        if before.is_some_and(|known| known.is_close_to(ended)) {
            return;
        }
        let since = before.map(|known| known.nano).or(self.first);
        if before.is_none() && !self.is_from_creation {
            self.before_first = Some(self.gaps.len());
        }
        self.gaps.push(Gap {
            time: Interval::new(since.unwrap_or(ended.nano).min(ended.nano), ended.nano),
            why: Uncertainty::NotRecorded,
            effect: GapEffect::Run,
        });
        let run = ReportedRun {
            started: ended,
            ended: Some((ended, end)),
        };
        self.runs.insert(after, run);
    }

    fn pause(&mut self, event: &Event) {
        self.pauses
            .push((event.time_nano, Action::of(&event.action) == Action::Pause));
        self.explain_gap(GapEffect::Pause);
    }

    /// If the previous event was a gap, notes that only the pauses or only the limits are uncertain within
    /// it. The event right after a gap says what changed within the gap.
    fn explain_gap(&mut self, effect: GapEffect) {
        if self.after_gap
            && let Some(gap) = self.gaps.iter_mut().rfind(|gap| gap.effect != GapEffect::Clock)
        {
            gap.effect = effect;
        }
    }

    /// If the history begins within a host-wide gap, with a run whose start is unknown, the container may
    /// have run since that gap began. So this extends the uncertain time before the run back to the gap's
    /// start.
    fn extend_first_gap(&mut self, watch: &Watch) {
        let Some((gap, first)) = self
            .before_first
            .and_then(|at| self.gaps.get_mut(at))
            .zip(self.first)
        else {
            return;
        };
        gap.time.from = gap.time.from.min(watch.index().gaps.since(first));
    }

    /// Derives the life of the container `id` from the accumulated events. `watch` has the reports of its
    /// collector.
    pub fn life(mut self, id: &str, watch: &Watch) -> Life {
        let held = self.held_id.take().unwrap_or(i64::MIN..=i64::MAX);
        let mut life = self.runs_by_one_clock(id, watch, self.unambiguous(&held));
        if let Some(since) = watch.unconfirmed_since(id) {
            life.mark_unconfirmed(self.last_sign.map_or(since, |(_, alive)| alive.max(since)));
        }
        self.add_earlier(&mut life, id, watch, &held);
        life.mark_uncertain_pauses(watch);
        life.set_limits(self.limits, watch);
        self.gpus.sort_by_key(|(since, _)| *since);
        self.gpus.dedup_by(|next, before| next.1 == before.1);
        life.gpus = Vec::from_iter(
            self.gpus
                .iter()
                .map(|(since, gpus)| (*since, Gpu::parse_list(gpus))),
        );
        life
    }

    /// Derives the runs since the clock was last set. `held` is when the id belonged to this container.
    fn runs_by_one_clock(&mut self, id: &str, watch: &Watch, held: RangeInclusive<i64>) -> Life {
        self.extend_first_gap(watch);
        let held = *held.start()
            ..=self
                .restated_since
                .map_or(*held.end(), |since| since.min(*held.end()));
        // If the container was found running after its removal, ignore the removal. A collector that is
        // connected to the wrong container engine infers false removals.
        self.removed
            .take_if(|removed| self.found_running.iter().any(|found| found > removed));
        self.pauses
            .splice(..0, self.found_running.iter().map(|at| (*at, false)));
        self.pauses.sort_by_key(|(at, _)| *at);
        // A pause that began before the collector started has no event. Only an inventory shows it.
        let unrecorded = watch
            .paused(id, held.clone())
            .filter(|at| !self.has_pause_event_near(*at));
        let unrecorded: Vec<(i64, bool)> = unrecorded.map(|at| (at, true)).collect();
        self.pauses.extend(unrecorded);
        self.pauses.sort_by_key(|(at, _)| *at);
        self.alive.extend(watch.alive(id, held));
        self.alive.sort_unstable();
        let mut life = Life {
            is_removed: self.removed.is_some(),
            lacks_start_times: id.contains('/'),
            ..Life::default()
        };
        let mut after = i64::MIN;
        let runs = self.sorted_runs();
        life.runs.reserve_exact(runs.len());
        for (at, run) in runs.iter().enumerate() {
            let next = runs.get(at + 1).map(|next| next.started.nano);
            let is_continued = self.continued.is_some_and(|(_, since)| since == run.started.nano);
            let run = Run {
                restarts: if is_continued {
                    0
                } else {
                    self.restarts(run, life.runs.last())
                },
                is_continued,
                ..self.run(run, (after, next), watch, &mut life.unknown)
            };
            after = run.time.to;
            life.runs.push(run);
        }
        self.settle_gaps(&mut life);
        life
    }

    /// Computes [`Run::restarts`] for a run, given the previous run.
    fn restarts(&self, run: &ReportedRun, previous: Option<&Run>) -> u32 {
        let count = |started: i64| self.restart_counts.get(&started).copied();
        match (
            count(run.started.nano),
            previous.map(|previous| count(previous.time.from)),
        ) {
            (Some(count), Some(Some(before))) => count.saturating_sub(before).max(1),
            (_, Some(_)) => 1,
            (_, None) if self.earlier.iter().any(|era| era.newest.is_some()) => 1,
            (Some(count), None) if self.is_from_creation => count,
            // The history lacks the container's creation. Any further restarts happened before the collector
            // was recording, so count at most one.
            (count, None) => count.unwrap_or(0).min(1),
        }
    }

    /// Returns whether a `pause` or `unpause` event lies within [`SAME_PAUSE`] of `at`. `self.pauses` must be
    /// sorted.
    fn has_pause_event_near(&self, at: i64) -> bool {
        let first = self
            .pauses
            .partition_point(|(time, _)| *time < at.saturating_sub(SAME_PAUSE));
        let next = self.pauses.get(first);
        next.is_some_and(|(time, _)| *time <= at.saturating_add(SAME_PAUSE))
    }

    /// Resolves the end and the pauses of a run, and adds its uncertain intervals to `unknown`. `after` is
    /// the end of the previous run, and `next` the start of the next one.
    fn run(
        &self,
        run: &ReportedRun,
        (after, next): (i64, Option<i64>),
        watch: &Watch,
        unknown: &mut Vec<Unknown>,
    ) -> Run {
        let mut uncertain = |from: i64, to: i64, why: Uncertainty| {
            let time = Interval::new(from, to);
            unknown.extend((time.length() > 0).then_some(Unknown { time, why }));
        };
        let started = run.started.nano;
        if !run.started.is_exact {
            uncertain(
                started.saturating_sub(REPORT_DELAY).max(after),
                started,
                Uncertainty::NotInspected,
            );
        }
        // The run has ended by the next start, or else by the container's removal.
        let before = next.or(self.removed.filter(|removed| *removed >= started));
        let (ended, end) = match (run.ended, before) {
            // The recorded `die` comes after the next start or the removal. So it belongs to a later run,
            // whose start was missed.
            (Some((ended, _)), Some(before))
                if !ended.is_exact && ended.nano.saturating_sub(before) > REPORT_DELAY =>
            {
                (before, End::Unknown)
            }
            (Some((ended, end)), _) => {
                if !ended.is_exact {
                    uncertain(
                        ended.nano.saturating_sub(REPORT_DELAY).max(started),
                        ended.nano,
                        Uncertainty::NotInspected,
                    );
                }
                (ended.nano, end)
            }
            (None, before) => match self.missed_end((started, before), watch) {
                Some(Unknown { time, why }) => {
                    uncertain(time.from, time.to, why);
                    (time.from, End::Unknown)
                }
                None => (self.open_until(started, watch), End::Open),
            },
        };
        let time = Interval::new(started, ended);
        Run {
            time,
            end,
            is_exact: run.started.is_exact && run.ended.is_some_and(|(ended, _)| ended.is_exact),
            // No run outlasts the start of the next.
            pauses: self.pauses_within(Interval::new(time.from, next.unwrap_or(i64::MAX).min(time.to))),
            restarts: 0,
            is_continued: false,
        }
    }

    /// Returns the interval within which a run without a `die` has ended; `None` if the run is still open.
    /// `before` is the next start or the removal, if there is one.
    fn missed_end(&self, (started, before): (i64, Option<i64>), watch: &Watch) -> Option<Unknown> {
        let unrecorded = |from, to| Unknown {
            time: Interval::new(from, to),
            why: Uncertainty::NotRecorded,
        };
        let of_run = started..=before.unwrap_or(i64::MAX);
        if let Some(ended) = self.lost_end.filter(|ended| of_run.contains(ended)) {
            return Some(unrecorded(ended.saturating_sub(REPORT_DELAY).max(started), ended));
        }
        if let Some(before) = before {
            // After a lost spool, a sign of life may be of another run, until the collector has looked.
            let looks = self.found_running.iter().chain(&self.inspected);
            let found = looks
                .filter(|found| **found < before)
                .fold(started, |last, found| last.max(*found));
            let alive = match (
                self.restated_since,
                watch.loss_within(Interval::new(found, before)),
            ) {
                (None, _) => self.last_alive((started, before)),
                (Some(_), loss) => self.last_alive((found, loss.map_or(before, |loss| loss.time.to))),
            };
            if alive < watch.read_since() {
                return Some(unrecorded(alive, alive));
            }
            let loss = watch.loss_within(Interval::new(alive, before));
            return Some(loss.map_or_else(
                || unrecorded(alive, before),
                |loss| loss.end_of_run(alive..=before),
            ));
        }
        // Not all inventories during an open run are read, so use only the container's own events to find
        // when it last ran.
        let (place, alive) = self.last_sign?;
        // A run that went on would have been restated since, so an earlier report has ended it.
        if self.heard_nano < watch.read_since() {
            return Some(unrecorded(alive.max(started), alive.max(started)));
        }
        let loss = watch.loss_after(place)?;
        Some(loss.end_of_run(alive.max(started)..=self.open_until(started, watch)))
    }

    /// Returns the time up to which a run that has not ended counts: the collector's last report, or the last
    /// time the container is known to have run if that is later.
    fn open_until(&self, started: i64, watch: &Watch) -> i64 {
        let alive = self.last_alive((started, i64::MAX));
        let alive = alive.min(self.recorded_until.unwrap_or(i64::MAX));
        watch.last_report().unwrap_or(started).max(alive).max(started)
    }

    /// Returns the last time before `to` at which the container is known to have run, but at least `from`,
    /// the run's start.
    fn last_alive(&self, (from, to): (i64, i64)) -> i64 {
        // A sign of life exactly at `to` belongs to the next run.
        let until = self.alive.partition_point(|alive| *alive < to);
        let last = self.alive.get(..until).and_then(|alive| alive.last());
        last.map_or(from, |last| from.max(*last))
    }

    /// Returns the pauses within a run. A process that is killed while paused sends no `unpause`, so such a
    /// pause ends with the run.
    fn pauses_within(&self, time: Interval) -> Vec<Interval> {
        // Return early for an empty run. Any number of empty runs and pauses can share one time, and scanning
        // them would take quadratic time.
        if time.length() == 0 {
            return Vec::new();
        }
        let first = self.pauses.partition_point(|(at, _)| *at < time.from);
        let of_run = self.pauses.iter().skip(first);
        let of_run = of_run.take_while(|(at, _)| *at <= time.to);
        let (mut pauses, mut since) = (Vec::new(), None);
        for (at, is_paused) in of_run {
            match (is_paused, since) {
                (true, None) => since = Some(*at),
                (false, Some(from)) => {
                    pauses.push(Interval::new(from, *at));
                    since = None;
                }
                _ => {}
            }
        }
        pauses.extend(since.map(|from| Interval::new(from, time.to)));
        merged(pauses)
    }

    /// Adds the container's gaps to the uncertain intervals of `life`. Parts of a gap in which the container
    /// certainly ran are left out.
    fn settle_gaps(&self, life: &mut Life) {
        let times = |runs: &[Run], is_exact: bool| {
            let runs = runs.iter().filter(|run| run.is_exact || !is_exact);
            merged(runs.map(|run| run.time).collect())
        };
        let (certain, all) = (times(&life.runs, true), times(&life.runs, false));
        let inexact = life.runs.iter().filter(|run| !run.is_exact);
        let inexact: Vec<i64> = inexact.map(|run| run.time.from).collect();
        let mut gaps: Vec<&Gap> = self.gaps.iter().filter(|gap| gap.time.length() > 0).collect();
        gaps.sort_by_key(|gap| gap.time);
        let mut covered = i64::MIN;
        for gap in gaps {
            let uncertain = |time: Interval| Unknown {
                time,
                why: gap.why.clone(),
            };
            match gap.effect {
                GapEffect::Run => {}
                GapEffect::Pause => {
                    if gap.time.common_with(&all).next().is_some() {
                        life.unknown_pauses.push(uncertain(gap.time));
                    }
                    continue;
                }
                // Keep the whole gap: the limits after it may have applied at any time within it.
                GapEffect::Limits => {
                    life.unknown_limits.push(uncertain(gap.time));
                    continue;
                }
                GapEffect::AnyRun => {
                    life.unknown
                        .extend(gap.time.without(&certain).into_iter().map(uncertain));
                    continue;
                }
                GapEffect::Clock => {
                    life.unknown.push(uncertain(gap.time));
                    continue;
                }
            }
            // If a run was in progress when the gap began, it is certain up to the last time the container is
            // known to have run.
            let open = inexact.partition_point(|from| *from <= gap.time.from);
            let open = open.checked_sub(1).and_then(|at| inexact.get(at));
            let alive = open.map(|from| Interval::new(*from, self.last_alive((*from, gap.time.to))));
            // Gaps may overlap. Each time is attributed to the first gap that contains it.
            let own = Interval::new(gap.time.from.max(covered), gap.time.to);
            covered = covered.max(gap.time.to);
            let left = own.without(&certain);
            let left = left.iter().flat_map(|time| time.without(alive.as_slice()));
            life.unknown.extend(left.map(uncertain));
        }
    }
}

/// Returns whether an event says that its collector restates the container every day.
pub(crate) fn is_restated(event: &Event) -> bool {
    event.kind == EventKind::Container && event.attributes.contains_key(RESTATED)
}

/// Returns whether an event with this action counts as proof that the container had a process. A probe does not once
/// the container [`is_restated`].
pub(crate) fn is_sign_of_life(action: &str, is_restated: bool) -> bool {
    matches!(
        Action::of(action),
        Action::Start | Action::Pause | Action::Unpause | Action::Running | Action::Clock
    ) || is_probe(action) && !is_restated
}

impl Loss {
    /// For a run whose end was lost with the spool, returns the interval in which the run must have ended.
    /// The interval's start, up to which the run is certain, is clamped to `bounds`.
    fn end_of_run(&self, bounds: RangeInclusive<i64>) -> Unknown {
        let certain = self.time.from.max(*bounds.start()).min(*bounds.end());
        Unknown {
            time: Interval::new(certain, self.time.to),
            why: Uncertainty::Gap(GapKind::Reset),
        }
    }
}

impl Life {
    /// Derives a container's life from its history, given in ledger order. `watch` has the reports of its
    /// collector.
    pub fn of<'a>(id: &str, history: impl IntoIterator<Item = &'a Event>, watch: &Watch) -> Self {
        let mut events = LifeEvents::default();
        for event in history {
            events.note(event);
        }
        events.life(id, watch)
    }
}
