//! What a collector reports about its own observation: gaps, heartbeats, inventories and its container
//! engine.
//!
//! A report is an event of kind `collector`, with one attribute for each field (docs/spec/event.md,
//! "Reports"). Collectors write these types and readers read them. An attribute that is missing or malformed
//! reads as `None`, or as an empty list. Times are nanoseconds since the Unix epoch.

use crate::event::{Event, EventKind};
use borsh::{BorshDeserialize, BorshSerialize};
use std::collections::BTreeMap;
use std::fmt;
use std::ops::Range;
use std::str::FromStr;

/// Converts a report's field from and to the text of an attribute.
trait Field {
    fn read(text: Option<&str>) -> Self;
    /// Returns the attribute's text, or `None` to omit the attribute.
    fn write(&self) -> Option<String>;
}

impl<T: FromStr + ToString> Field for Option<T> {
    fn read(text: Option<&str>) -> Self {
        text.filter(|text| !text.is_empty())?.parse().ok()
    }

    fn write(&self) -> Option<String> {
        self.as_ref().map(T::to_string)
    }
}

/// The items of a list are separated by spaces.
impl<T: FromStr + ToString> Field for Vec<T> {
    fn read(text: Option<&str>) -> Self {
        let items = text.unwrap_or_default().split_ascii_whitespace();
        items.filter_map(|item| item.parse().ok()).collect()
    }

    fn write(&self) -> Option<String> {
        (!self.is_empty()).then(|| Vec::from_iter(self.iter().map(T::to_string)).join(" "))
    }
}

/// Defines a report struct and its conversions. Each field maps to the attribute of the same name.
macro_rules! report {
    ($(#[$doc:meta])* $name:ident = $action:literal { $($(#[$field_doc:meta])* $field:ident: $type:ty,)* }) => {
        $(#[$doc])*
        #[derive(Debug, Clone, Default, PartialEq, Eq)]
        pub struct $name {
            $($(#[$field_doc])* pub $field: $type,)*
        }

        impl $name {
            /// The `action` of events with this report.
            pub const ACTION: &str = $action;

            /// Reads the report from an event. Returns `None` if the event has another kind or action.
            pub fn of(event: &Event) -> Option<Self> {
                let is_report = event.kind == EventKind::Collector && event.action == Self::ACTION;
                is_report.then(|| Self::from_attributes(&event.attributes))
            }

            /// Reads the report from an event's attributes.
            pub fn from_attributes(attributes: &BTreeMap<String, String>) -> Self {
                Self {
                    $($field: Field::read(attributes.get(stringify!($field)).map(String::as_str)),)*
                }
            }

            /// Returns the report as an event's attributes.
            pub fn attributes(&self) -> BTreeMap<String, String> {
                let fields = [$((stringify!($field), self.$field.write())),*];
                fields.into_iter().filter_map(|(name, text)| Some((name.to_owned(), text?))).collect()
            }
        }
    };
}

report! {
    /// A report that events may be missing. It covers the container or service that the event names, or else
    /// everything that the collector watches.
    Gap = "gap" {
        /// The cause of the gap. Usage and bills depend on it.
        kind: Option<GapKind>,
        /// A human-readable explanation, which no computation uses.
        reason: Option<String>,
        /// Start of the interval, nanoseconds since the Unix epoch.
        from: Option<i64>,
        /// End of the interval, nanoseconds since the Unix epoch.
        to: Option<i64>,
        /// How many events are affected.
        events: Option<u64>,
        /// If the gap is recorded in place of a single event, that event's action.
        action: Option<String>,
    }
}

impl Gap {
    /// Returns the gap's kind. A missing or unknown kind counts as [`GapKind::Unread`].
    pub fn kind(&self) -> GapKind {
        self.kind.unwrap_or(GapKind::Unread)
    }

    /// Returns the gap's interval, if it has both ends.
    pub fn time(&self) -> Option<Range<i64>> {
        Some(self.from?..self.to?)
    }

    /// Returns the interval in which events may be lost. `None` if events were only delayed.
    pub fn lost_time(&self) -> Option<Range<i64>> {
        self.time().filter(|_| self.kind() != GapKind::Delayed)
    }
}

/// Why a collector records a [`Gap`].
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, BorshSerialize, BorshDeserialize)]
pub enum GapKind {
    /// The collector did not get events from its container engine.
    Unread,
    /// The collector read events, but had no room to spool them.
    Dropped,
    /// The collector has lost its spool, and no longer knows which containers ran.
    Reset,
    /// The ledger did not accept events.
    Rejected,
    /// Events were held up, and none was lost.
    Delayed,
}

impl GapKind {
    const ALL: [Self; 5] = [
        Self::Unread,
        Self::Dropped,
        Self::Reset,
        Self::Rejected,
        Self::Delayed,
    ];

    /// Returns the name that is used on the ledger and in statements.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Unread => "unread",
            Self::Dropped => "dropped",
            Self::Reset => "reset",
            Self::Rejected => "rejected",
            Self::Delayed => "delayed",
        }
    }
}

impl fmt::Display for GapKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

impl FromStr for GapKind {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        Self::ALL.into_iter().find(|kind| kind.as_str() == text).ok_or(())
    }
}

report! {
    /// A periodic report that the collector is running. Its counters start at 0 when the collector starts.
    Heartbeat = "heartbeat" {
        /// Seconds until the next heartbeat; 0 if none is promised.
        every_s: Option<u64>,
        /// When the collector was started, nanoseconds since the Unix epoch.
        started_nano: Option<i64>,
        /// The collector's software version.
        version: Option<String>,
        /// The source from which the collector reads events.
        source: Option<String>,
        /// The selector that limits which containers are recorded, such as `project=shop`.
        selector: Option<String>,
        /// Digest of the collector component in use, or `built in`.
        component: Option<String>,
        /// BLAKE3 hash of the collector's executable.
        executable: Option<String>,
        /// The alarms that currently keep the collector from recording everything, as a human-readable list.
        alarms: Option<String>,
        /// Number of spooled events that are not final yet.
        spooled: Option<u64>,
        /// Age of the oldest event that is not final yet, in milliseconds.
        lag_ms: Option<i64>,
        /// How far the container engine's clock is ahead of the collector's, in milliseconds.
        engine_ahead_ms: Option<i64>,
        /// How far the leader's clock is ahead of the collector's, in milliseconds.
        peers_ahead_ms: Option<i64>,
        /// Number of gaps that the collector has recorded.
        gaps: Option<u64>,
        /// Number of events that the collector has inferred.
        inferred: Option<u64>,
        /// The time up to which the collector has recorded all events of its known containers, except within
        /// reported gaps.
        watched_nano: Option<i64>,
        /// When the collector's certificate expires, in Unix seconds. Present only once renewal is due.
        certificate_expires: Option<i64>,
        /// Runs that are recorded as still going on, but whose end the collector may have missed.
        unconfirmed: Vec<UnconfirmedRun>,
    }
}

report! {
    /// One part of a collector's periodic list of running and paused containers.
    Inventory = "inventory" {
        /// The containers of this part.
        containers: Vec<RunningContainer>,
        /// Ids of the paused containers, in the first inventory after the collector's start.
        paused: Vec<String>,
        /// Ids of the paused containers, in all inventories but the first after the collector's start. Unlike
        /// `paused`, this field does not keep readers from skipping the inventory.
        still_paused: Vec<String>,
        /// Number of this part, from 1.
        part: Option<u64>,
        /// Total number of parts of the inventory.
        parts: Option<u64>,
        /// Total number of containers in all parts.
        alive: Option<u64>,
        /// Number of containers that changed while the collector was comparing its recorded state with the
        /// container engine's.
        unsettled: Option<u64>,
        /// Seconds until the next inventory.
        every_s: Option<u64>,
        /// Runs that are recorded as still going on, but whose end the collector may have missed.
        unconfirmed: Vec<UnconfirmedRun>,
    }
}

report! {
    /// The container engine that a collector reads, as that engine describes itself.
    EngineReport = "engine" {
        /// `Docker Engine`, `Podman Engine`, `containerd` or [`KUBERNETES`](Self::KUBERNETES).
        name: Option<String>,
        /// The container engine's version.
        version: Option<String>,
        /// The version of the container engine's API.
        api: Option<String>,
        /// The address at which the collector reaches the container engine.
        address: Option<String>,
        /// The id that the container engine reports for itself.
        engine_id: Option<String>,
        /// The host's name.
        host: Option<String>,
        /// The host's id as a Swarm node.
        swarm_node: Option<String>,
        /// Number of the host's CPUs.
        cpus: Option<u64>,
        /// The host's memory, in bytes.
        memory: Option<u64>,
        /// The selector that limits which containers are recorded, such as `project=shop`.
        selector: Option<String>,
    }
}

impl EngineReport {
    /// The value of `name` if the collector watches a Kubernetes node.
    pub const KUBERNETES: &str = "containerd with Kubernetes";
}

/// A container in an [`Inventory`]. In text: `ID@STARTED`, or `ID`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RunningContainer {
    /// The container's id.
    pub id: String,
    /// When the container's process started, if known, in nanoseconds since the Unix epoch.
    pub started_nano: Option<i64>,
}

impl fmt::Display for RunningContainer {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.id)?;
        self.started_nano.map_or(Ok(()), |nano| write!(f, "@{nano}"))
    }
}

impl FromStr for RunningContainer {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let (id, started) = text.split_once('@').unwrap_or((text, ""));
        Ok(Self {
            id: id.to_owned(),
            started_nano: started.parse().ok(),
        })
    }
}

/// A run that is recorded as still going on, but whose end the collector may have missed. In text:
/// `SINCE:ID`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnconfirmedRun {
    /// When the container was last known to run.
    pub since_nano: i64,
    /// The container's id, or [`OTHERS`](Self::OTHERS).
    pub id: String,
}

impl UnconfirmedRun {
    /// The id that stands for all containers which the list does not name.
    pub const OTHERS: &str = "*";
}

impl fmt::Display for UnconfirmedRun {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}:{}", self.since_nano, self.id)
    }
}

impl FromStr for UnconfirmedRun {
    type Err = ();

    fn from_str(text: &str) -> Result<Self, ()> {
        let (since, id) = text.split_once(':').ok_or(())?;
        Ok(Self {
            since_nano: since.parse().map_err(drop)?,
            id: id.to_owned(),
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn attributes(pairs: &[(&str, &str)]) -> BTreeMap<String, String> {
        pairs
            .iter()
            .map(|(name, text)| ((*name).to_owned(), (*text).to_owned()))
            .collect()
    }

    #[test]
    fn an_inventory_is_written_as_it_is_read() {
        let written = attributes(&[("containers", "a@5 b"), ("part", "1"), ("unconfirmed", "3:a 4:*")]);
        let inventory = Inventory::from_attributes(&written);
        assert_eq!(inventory.containers[0].started_nano, Some(5));
        assert_eq!(inventory.unconfirmed[1].id, UnconfirmedRun::OTHERS);
        assert_eq!(inventory.attributes(), written);
    }

    #[test]
    fn the_kind_of_a_gap_decides_and_not_its_reason() {
        let lost_time = |kind, reason| {
            let written = attributes(&[("kind", kind), ("reason", reason), ("from", "1"), ("to", "2")]);
            Gap::from_attributes(&written).lost_time()
        };
        assert_eq!(lost_time("delayed", "die Platte war voll"), None);
        assert_eq!(lost_time("dropped", "disk was full"), Some(1..2));
        assert_eq!(lost_time("of a later release", ""), Some(1..2));
    }
}
