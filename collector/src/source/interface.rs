//! The [`Source`] trait, and the items that a source emits.

use crate::base::clock::Ahead;
use crate::events::recent::Fingerprint;
use crate::reconcile::{Inventory, Known, PodLimits};
#[cfg(doc)]
use crate::source::common::identity::EngineIdentity;
use crate::source::engine_event::LineError;
#[cfg(doc)]
use crate::source::options::EngineOptions;
use e2l_ledger::event::Event;
#[cfg(doc)]
use e2l_ledger::event::Facts;
use futures::future::BoxFuture;
use std::collections::VecDeque;
use std::ops::Range;
use std::path::PathBuf;
use std::time::Instant;
use tokio::sync::{OwnedSemaphorePermit, mpsc};

/// The alarm that is raised while a source has no event stream from its container engine.
pub(crate) const NOT_READ: &str = "the engine's events are not read";
/// The alarm that is raised while a container engine keeps its event stream open, but answers no ping.
pub(crate) const NO_ANSWER: &str = "the engine does not answer";

/// An item that a source emits. Items must be processed in order.
#[derive(Debug)]
#[expect(
    clippy::large_enum_variant,
    reason = "nearly all are events: a box would be an allocation for each"
)]
pub enum SourceItem {
    /// An event.
    Event(Sourced),
    /// A snapshot of the container engine's state.
    Inventory(Box<EngineState>),
    /// Events that are not recorded, and must be treated as duplicates if they come again.
    LeftOut(LeftOut),
}

impl From<Sourced> for SourceItem {
    fn from(sourced: Sourced) -> Self {
        Self::Event(sourced)
    }
}

/// A snapshot of a container engine's state, with a channel to request further inspections.
#[derive(Debug)]
pub struct EngineState {
    /// The containers and services that were found.
    pub inventory: Inventory,
    /// When the last inspection ended, by the collector's clock, in nanoseconds since the Unix epoch. Earlier
    /// events are queued before this snapshot.
    pub inspected_nano: i64,
    /// How far the container engine's clock is ahead of the collector's.
    pub ahead: Ahead,
    /// Receives the ids of containers that must be inspected again.
    pub again: mpsc::UnboundedSender<Vec<String>>,
    /// A permit that limits how many snapshots are queued. Dropping the snapshot frees it.
    pub place: OwnedSemaphorePermit,
}

/// An event from a source, before it gets its sequence number.
#[derive(Debug, Clone)]
pub struct Sourced {
    /// The complete event. Which of its attributes are recorded is decided later.
    pub event: Event,
    /// The hash by which duplicates are detected, if the source computed it before changing the event.
    pub print: Option<Fingerprint>,
    /// The event's number among those read from the container engine since the collector started, from 1. It
    /// is 0 for events that do not come from a container engine.
    pub number: u64,
    /// The start of the event's latency measurement: when it was read or scheduled. Nanoseconds since the
    /// Unix epoch.
    pub since_nano: i64,
    /// The event's position in a replayed file, from 1. It is 0 for other sources.
    pub line: u64,
    /// The interval that contains all finished runs of the container, if it was inspected for this event.
    /// Nanoseconds since the Unix epoch.
    pub ended_runs: Option<Range<i64>>,
    /// The container's pod, if it has one.
    pub pod: Option<Box<PodLimits>>,
    /// When the event was read, by the monotonic clock.
    pub read: Instant,
}

impl Sourced {
    /// Wraps an event that was not read from a container engine and cannot come twice: a synthetic event, an
    /// inferred one, or one of the collector's reports.
    pub fn once(event: Event, since_nano: i64) -> Self {
        Self {
            event,
            print: None,
            number: 0,
            since_nano,
            line: 0,
            ended_runs: None,
            pod: None,
            read: Instant::now(),
        }
    }
}

/// The position from which a source continues after the collector's start.
#[derive(Debug, Clone, Default)]
pub struct Resume {
    /// Events before this time are older than the spool. Nanoseconds since the Unix epoch.
    pub floor_nano: i64,
    /// When a file is replayed, the number of its JSON objects that were already consumed.
    pub lines: u64,
    /// Fingerprints of the most recent events, oldest first.
    pub recent: Vec<Fingerprint>,
    /// Whether the spool already existed. Events may then have been missed, even if none was recorded.
    pub resumed: bool,
    /// This collector's id, as recorded in gaps.
    pub collector: String,
    /// The latest event time of the containers and services that still exist, or 0. Container engine's clock,
    /// nanoseconds since the Unix epoch.
    pub newest_nano: i64,
    /// The time of the last recorded container event. Container engine's clock, nanoseconds since the Unix
    /// epoch.
    pub read_nano: Option<i64>,
    /// The containers that are recorded as running.
    pub alive: Vec<Alive>,
    /// The directory in which the source may keep what it has learnt.
    pub directory: Option<PathBuf>,
}

/// A container that is recorded as running.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Alive {
    /// The container's id.
    pub id: String,
    /// The container engine's identifier of this run, if it has one.
    pub run: Option<String>,
    /// The run's start time, if it is known exactly, in nanoseconds since the Unix epoch.
    pub started_nano: Option<i64>,
    /// The time of the container's last recorded event, in nanoseconds since the Unix epoch.
    pub last_nano: i64,
}

impl Alive {
    /// Lists all containers that are recorded as running.
    pub fn all(known: &Known) -> Vec<Self> {
        let all = known.running().map(|(id, container)| Self {
            id: id.clone(),
            run: container.run.clone(),
            started_nano: container
                .started
                .filter(|moment| moment.exact)
                .map(|moment| moment.nano),
            last_nano: container.last_nano,
        });
        all.collect()
    }
}

/// A fatal error of a source. Sources retry after transient failures instead.
#[derive(Debug, thiserror::Error)]
pub enum SourceError {
    /// The container engine's address or TLS files are invalid.
    #[error(
        "cannot use the container engine at `{address}`: {why}; name a socket with --source docker:PATH, podman:PATH, containerd:PATH or kubernetes:PATH"
    )]
    Engine {
        /// The configured address.
        address: String,
        /// What is wrong.
        why: String,
    },
    /// The engine does not answer.
    #[error(
        "cannot reach the container engine at {address} ({source}): {}",
        remedy(source)
    )]
    Unreachable {
        /// The container engine's address.
        address: String,
        /// The I/O error.
        source: std::io::Error,
    },
    /// The source `kubernetes` cannot read its node. The text says why, and what to do.
    #[error("cannot watch this Kubernetes node: {0}")]
    Kubernetes(String),
    /// A recording cannot be read.
    #[error("cannot read the recording {path}: {source}")]
    Read {
        /// The file.
        path: PathBuf,
        /// The I/O error.
        source: std::io::Error,
    },
    /// The thread that generates synthetic events failed.
    #[error("the thread that generates events is not running: {0}; check `ulimit -u`")]
    Generator(String),
    /// A line of a recording is not an event.
    #[error("{path}, line {line}: {why}: `{excerpt}`; remove the line, or record with {RECORD}")]
    Line {
        /// The file.
        path: PathBuf,
        /// The line number, from 1.
        line: u64,
        /// The line's beginning.
        excerpt: String,
        /// What is wrong.
        why: LineError,
    },
    /// A recording has nothing to replay.
    #[error("{0} has no event of a container or service: record with {RECORD}")]
    NoEvents(PathBuf),
}

/// The commands that make a recording, for error messages.
const RECORD: &str = "`docker events --format '{{json .}}'` or `podman events --format json`";

fn remedy(error: &std::io::Error) -> &'static str {
    match error.kind() {
        std::io::ErrorKind::PermissionDenied => "add the collector's user to the socket's group",
        _ => "start the engine, mount its socket into the collector's container, or correct `source`",
    }
}

/// Emits events until it has none left or the receiver is closed.
///
/// A source that reads a container engine keeps these promises. `tests/network/collecting/sources.rs` checks them on
/// the real container engines.
///
/// 1. *Reading never blocks.* One task or thread reads into memory ([`EngineOptions::memory_max_bytes`]).
///    Events that do not fit are counted, and a gap precedes all later events.
///
/// 2. *Order.* Events keep the container engine's order, come once, and are numbered from 1
///    ([`Sourced::number`]). Duplicates are recognised by [`Sourced::print`], also against
///    [`Resume::recent`].
///
/// 3. *Docker's vocabulary.* An action gets Docker's name where the meaning is the same, and the attribute
///    `event2ledger.action` keeps the original. An id always names the same container. Labels cannot
///    impersonate [`Facts`] or reserved attributes.
///
/// 4. *Nothing is inferred.* A source emits observed events and state snapshots ([`EngineState`]). Only the
///    comparison with the record ([`crate::reconcile`]) infers events.
///
/// 5. *A snapshot follows the events that it reflects.* [`Inventory::asked_at`] says which events were read
///    before it. Snapshots are taken when a subscription begins, every [`EngineOptions::reconcile_every`],
///    and on request ([`EngineState::again`]). A removed container is reported as `None`; an unreadable one is
///    omitted.
///
/// 6. *No silent loss.* Each new subscription either proves that no event was missed since the previous one,
///    or begins with a gap that has bounds and a reason.
///
/// 7. *Identity and clock.* A change of the container engine or its version is recorded ([`EngineIdentity`]). So is a
///    step of its clock, before the first event that has the new time.
///
/// 8. *Outages are not errors.* The source reconnects with backoff, and raises an alarm through
///    [`crate::SharedStats`] meanwhile. [`SourceError`] is for failures that waiting cannot fix.
///
/// 9. *Clean shutdown.* All its tasks end when the receiver is closed or the future is dropped.
///
/// Replayed and synthetic sources keep only 3 and 9. They emit no snapshots, and wait for the ledger.
pub trait Source: Send + Sync {
    /// Returns the source's name. The position in a replayed file is stored under this name.
    fn name(&self) -> String;

    /// Returns whether the same event can be emitted twice.
    fn repeats(&self) -> bool;

    /// Returns whether the source can be slowed down by backpressure. If not, its events pile up in the
    /// spool.
    fn waits(&self) -> bool;

    /// Returns whether the source reads on a dedicated thread, which a busy async runtime cannot delay.
    fn is_read_apart(&self) -> bool {
        false
    }

    /// Checks that the source's container engine answers. Returns the name of the container engine's host, if
    /// reported.
    fn probe(&self) -> BoxFuture<'_, Result<Option<String>, SourceError>> {
        Box::pin(async { Ok(None) })
    }

    /// Sends items to `events`, starting at `resume`, until the source ends or the receiver is closed.
    fn run(
        self: Box<Self>,
        resume: Resume,
        events: mpsc::Sender<SourceItem>,
    ) -> BoxFuture<'static, Result<(), SourceError>>;
}

/// Most fingerprints in a [`LeftOut`]. Docker keeps this many past events, so older ones cannot be delivered
/// again.
const MOST_LEFT_OUT: usize = 256;

/// Fingerprints (hashes) of recent events that were dropped or filtered out, and must stay unrecorded.
///
/// A restarted collector reads the container engine's past events again. If it recorded these events then,
/// they would be out of order: a container could start after it has died.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct LeftOut(VecDeque<Fingerprint>);

impl LeftOut {
    /// Creates a set with at most one fingerprint.
    pub fn of(print: Option<Fingerprint>) -> Self {
        Self(print.into_iter().collect())
    }

    /// Adds a fingerprint, evicting the oldest if the set is full.
    pub fn add(&mut self, print: Fingerprint) {
        if self.0.len() == MOST_LEFT_OUT {
            self.0.pop_front();
        }
        self.0.push_back(print);
    }
}

impl IntoIterator for LeftOut {
    type Item = Fingerprint;
    type IntoIter = std::collections::vec_deque::IntoIter<Fingerprint>;

    fn into_iter(self) -> Self::IntoIter {
        self.0.into_iter()
    }
}
