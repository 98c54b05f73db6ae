//! When a container ran, as one collector has recorded it.

use super::compare::OtherLimits;
use super::interval::{Interval, merged};
use super::life_events::LifeEvents;
use super::limits::{Held, LimitsTold};
use super::watch::Watch;
use borsh::{BorshDeserialize, BorshSerialize};
use e2l_ledger::event::Event;
use e2l_ledger::event::report::GapKind;
use std::fmt;

/// A collector that reads its engine compares limits at least this often: ten minutes, in nanoseconds.
const COMPARED_WITHIN: i64 = 600_000_000_000;

/// How a run ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum End {
    /// It has not, as far as is known: it counts up to the collector's last word.
    Open,
    /// Nothing tells when it ended: it counts up to its last sign of life.
    Unknown,
    /// Its process ended.
    Ended {
        /// With this exit code, if it was told.
        exit_code: Option<i64>,
        /// For lack of memory.
        oom_killed: bool,
    },
}

/// From the start of a container's process to its end.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Run {
    /// When it was.
    pub time: Interval,
    /// How it ended.
    pub end: End,
    /// Whether inspection has said when it began and when it ended.
    pub is_exact: bool,
    /// When it was paused, ascending.
    pub pauses: Vec<Interval>,
    /// How many restarts its start stands for: 0 for a container's first run, else 1. It is more if Kubernetes has counted restarts
    /// that were not recorded.
    pub restarts: u32,
}

impl Run {
    /// Whether it was under way in a period, or began in it.
    pub fn is_within(&self, period: Interval) -> bool {
        self.time.common(period).is_some() || period.contains(self.time.from)
    }
}

/// Why something is not known.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, BorshSerialize, BorshDeserialize)]
pub enum Why {
    /// Inspection did not say when it was; the event's time is a little later.
    NotInspected,
    /// No event tells when the run began, or when it ended.
    NotTold,
    /// The collector had not begun.
    Before,
    /// What it might use was changed before it was read.
    ReadLate,
    /// The collector says that events may be missing.
    Gap(GapKind),
    /// This other collector has recorded it otherwise.
    Contradicted(String),
    /// No event has the container's limits.
    LimitsNotRead,
    /// The collector may have missed the end of the run, and cannot ask the engine.
    Unconfirmed,
}

impl Why {
    /// Reads a [code](Self::code).
    pub fn of_code(code: &str) -> Option<Self> {
        let gap = code
            .strip_prefix("gap: ")
            .and_then(|kind| kind.parse().ok())
            .map(Self::Gap);
        let contradicted = code
            .strip_prefix("contradicted by ")
            .map(|by| Self::Contradicted(by.to_owned()));
        let plain = [
            Self::NotInspected,
            Self::NotTold,
            Self::Before,
            Self::ReadLate,
            Self::LimitsNotRead,
            Self::Unconfirmed,
        ];
        plain
            .into_iter()
            .chain(gap)
            .chain(contradicted)
            .find(|why| why.code() == code)
    }

    /// Its name in statements. Statements are hashed, so these words never change.
    pub fn code(&self) -> String {
        match self {
            Self::NotInspected => "not inspected".to_owned(),
            Self::NotTold => "not told".to_owned(),
            Self::Before => "before the collector".to_owned(),
            Self::ReadLate => "limits read late".to_owned(),
            Self::LimitsNotRead => "limits not read".to_owned(),
            Self::Unconfirmed => "a collector cannot confirm a run".to_owned(),
            Self::Gap(kind) => format!("gap: {kind}"),
            Self::Contradicted(collector) => format!("contradicted by {collector}"),
        }
    }
}

impl fmt::Display for Why {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::NotInspected => f.write_str("a container was gone before its exact times could be read"),
            Self::NotTold => f.write_str("the start or end of a run was not recorded"),
            Self::Before => f.write_str("a container may have been paused before its collector was started"),
            Self::ReadLate => f.write_str("limits were changed before the collector could read them"),
            Self::LimitsNotRead => f.write_str("a container's limits could not be read"),
            Self::Unconfirmed => f.write_str("a collector cannot confirm that a container still runs"),
            Self::Gap(kind) => f.write_str(match kind {
                GapKind::Unread => "a collector has missed events",
                GapKind::Dropped => "a collector had no room for events",
                GapKind::Reset => "a collector has lost its spool",
                GapKind::Rejected => "the ledger has rejected an event",
                GapKind::Delayed => "events were delayed",
            }),
            Self::Contradicted(collector) => write!(f, "{collector} has recorded it otherwise"),
        }
    }
}

/// A stretch of time in which something is not known.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Unknown {
    /// When.
    pub time: Interval,
    /// Why.
    pub why: Why,
}

/// In which quantities a limit counts for no more than the host has.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum HostCap {
    /// In neither. Bills use it to tell whether the cap has changed a quantity.
    Neither,
    /// Only in the lowest, because the host may be larger than its collector says.
    Lowest,
    /// In the lowest and the highest.
    #[default]
    Both,
}

/// What one collector has recorded of a container's life.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Life {
    /// Its runs, ascending.
    pub runs: Vec<Run>,
    /// When it may have run, or not.
    pub unknown: Vec<Unknown>,
    /// When it may have been paused, or not. The gaps of its whole collector are not listed here: see `runs_with_gaps`.
    pub unknown_pauses: Vec<Unknown>,
    /// The times of its runs that one of [`Watch::gaps`] overlaps, ascending. Within such a gap it may have been paused, or not. All
    /// containers of a collector share these gaps, so no life has a copy of them.
    pub runs_with_gaps: Vec<Interval>,
    /// What it might use from a moment on, ascending.
    pub resources: Vec<Held>,
    /// Which quantities its host's size limits.
    pub cap: HostCap,
    /// When it is not known what it might use, or when that was changed.
    pub unknown_limits: Vec<Unknown>,
    /// What other collectors say that it might use, where that differs.
    pub other_limits: Vec<OtherLimits>,
    /// Whether the container is gone: then all that could happen has happened.
    pub is_removed: bool,
}

impl Life {
    /// When it may have run or not, ascending.
    pub(crate) fn unknown_times(&self) -> Vec<Interval> {
        merged(self.unknown.iter().map(|unknown| unknown.time).collect())
    }

    /// Since when its collector cannot confirm one of its runs, in nanoseconds since the Unix epoch. `None` for a run that is confirmed or has ended.
    pub fn unconfirmed_since(&self, run: &Run) -> Option<i64> {
        if run.end != End::Open {
            return None;
        }
        let doubt = self.unknown.iter().rfind(|doubt| doubt.why == Why::Unconfirmed)?;
        Some(doubt.time.from)
    }

    /// Puts the open run in doubt from a moment on, if there is such a run.
    pub(super) fn doubt_open_run(&mut self, since: i64) {
        let open = self.runs.last().filter(|run| run.end == End::Open);
        let time = open.and_then(|run| run.time.common(Interval::new(since, i64::MAX)));
        self.unknown.extend(time.map(|time| Unknown {
            time,
            why: Why::Unconfirmed,
        }));
    }

    /// While its collector did not read, a container may have been paused and gone on again.
    pub(super) fn doubt_pauses(&mut self, watch: &Watch) {
        let mut runs = merged(self.runs.iter().map(|run| run.time).collect());
        let before = watch.first_word().map(|first| Interval::new(i64::MIN, first));
        if let Some(time) = before.filter(|time| time.common_with(&runs).next().is_some()) {
            self.unknown_pauses.push(Unknown {
                time,
                why: Why::Before,
            });
        }
        runs.retain(|run| watch.index().gaps.around(*run).is_some());
        self.runs_with_gaps = runs;
    }

    /// Whether its limits were never read. They may then have been anything from nothing to the whole host.
    pub fn has_unread_limits(&self) -> bool {
        self.resources.is_empty()
    }

    /// Takes what its events say about limits.
    pub(super) fn set_limits(&mut self, mut told: LimitsTold, watch: &Watch) {
        told.doubt_late_readings();
        let has_unread_update = told.has_unread_update;
        let (held, mut untold) = told.held();
        for time in &mut untold {
            // The collector would have recorded an earlier change. Without a gap or an unread update, the start itself has made it.
            let lately = Interval::new(time.to.saturating_sub(COMPARED_WITHIN), time.to);
            let gap = watch.index().gaps.overlapping(lately).first();
            let earliest = if has_unread_update { lately.from } else { time.to };
            time.from = time.from.max(gap.map_or(earliest, |gap| gap.from.min(earliest)));
        }
        self.resources = held;
        self.doubt_limits(untold);
    }

    /// Notes when the limits are uncertain. `untold` are times within which they changed though no event says so.
    fn doubt_limits(&mut self, untold: Vec<Interval>) {
        let nexts = self.resources.iter().skip(1).map(|(since, _)| *since);
        let held = self.resources.iter().zip(nexts.chain([i64::MAX]));
        let unknown = held.filter(|((_, limits), _)| limits.is_none());
        let unknown = unknown.map(|((since, _), until)| Interval::new(*since, until));
        let unknown = unknown.chain(untold).map(|time| Unknown {
            time,
            why: Why::ReadLate,
        });
        self.unknown_limits.extend(unknown);
    }

    /// Reads a container's history, in the order of the ledger. `watch` is what its collector says of itself.
    pub fn of<'a>(id: &str, history: impl IntoIterator<Item = &'a Event>, watch: &Watch) -> Self {
        let mut told = LifeEvents::default();
        for event in history {
            told.note(event);
        }
        told.life(id, watch)
    }
}
