//! The event record, its encoding and its validation.

use crate::subject::{MAX_ID, Subject};
use borsh::{BorshDeserialize, BorshSerialize};
use serde::Serialize;
use std::collections::BTreeMap;
use std::fmt;

/// Version byte that starts every encoded event.
pub(crate) const VERSION: u8 = 1;

/// What kind of object an event is about.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, BorshSerialize, BorshDeserialize)]
pub enum EventKind {
    /// A container.
    Container,
    /// A Swarm service.
    Service,
    /// A collector's report on its own observation, such as a gap or a heartbeat.
    Collector,
}

impl EventKind {
    /// Returns the value of the container engine's `Type` field.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Container => "container",
            Self::Service => "service",
            Self::Collector => "collector",
        }
    }

    /// Parses the container engine's `Type` field. `None` for the types that the ledger does not record.
    pub fn parse(text: &str) -> Option<Self> {
        match text {
            "container" => Some(Self::Container),
            "service" => Some(Self::Service),
            "collector" => Some(Self::Collector),
            _ => None,
        }
    }
}

impl fmt::Display for EventKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// How the collector learned of an event. An inferred event is never marked as observed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash, BorshSerialize, BorshDeserialize)]
pub enum Observation {
    /// Read from the container engine's event stream.
    Observed,
    /// Derived from the container engine's state, because the stream did not carry the event.
    Inferred,
    /// A report that events may be missing.
    Gap,
}

impl Observation {
    /// Returns the lower-case name that all output uses.
    pub fn as_str(self) -> &'static str {
        match self {
            Self::Observed => "observed",
            Self::Inferred => "inferred",
            Self::Gap => "gap",
        }
    }

    /// Parses the name that [`as_str`](Self::as_str) returns.
    pub fn parse(text: &str) -> Option<Self> {
        match text {
            "observed" => Some(Self::Observed),
            "inferred" => Some(Self::Inferred),
            "gap" => Some(Self::Gap),
            _ => None,
        }
    }
}

impl fmt::Display for Observation {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.as_str())
    }
}

/// The results of inspecting a container. Unlike attributes, they cannot be forged by labels.
///
/// Times are nanoseconds since the Unix epoch. All JSON output uses these field names.
#[derive(Debug, Clone, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize)]
pub struct Facts {
    /// Digest of the image the container runs.
    pub image_digest: Option<String>,
    /// When the container's process started.
    pub started_nano: Option<i64>,
    /// When the container's process ended.
    pub finished_nano: Option<i64>,
    /// The exit code of the container's process.
    pub exit_code: Option<i64>,
    /// Whether the kernel killed the container for lack of memory.
    pub oom_killed: Option<bool>,
    /// The container's limits and reservations, which apply from the time of this event. `None` if they were
    /// not read.
    pub resources: Option<Resources>,
}

/// A container's CPU and memory limits and reservations, which bills are computed from.
///
/// `None` means the container engine's default: no limit, or the default `cpu_shares`.
#[derive(Debug, Clone, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize)]
pub struct Resources {
    /// CPU limit, in billionths of a CPU.
    pub nano_cpus: Option<i64>,
    /// CPU time that the container may use in each `cpu_period`, in microseconds.
    pub cpu_quota: Option<i64>,
    /// Length of the scheduling period of `cpu_quota`, in microseconds.
    pub cpu_period: Option<i64>,
    /// Relative CPU weight under contention. The default is 1024.
    pub cpu_shares: Option<i64>,
    /// The CPUs on which the container may run, such as `0-2,4`.
    pub cpuset_cpus: Option<String>,
    /// Memory limit, in bytes.
    pub memory: Option<i64>,
    /// Soft memory limit, which applies when the host is short of memory, in bytes.
    pub memory_reservation: Option<i64>,
    /// Kubernetes CPU request, in billionths of a CPU.
    pub requested_nano_cpus: Option<i64>,
    /// Kubernetes memory request, in bytes.
    pub requested_memory: Option<i64>,
}

/// One life-cycle event of a container or service, or one report of a collector.
///
/// `kind`, `action`, `actor_id`, `attributes`, `scope`, `time` and `time_nano` are the container engine's
/// fields `Type`, `Action`, `Actor.ID`, `Actor.Attributes`, `scope`, `time` and `timeNano`.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Event {
    /// The kind of the event's subject.
    pub kind: EventKind,
    /// What happened: `start`, `die`, `update`, ...
    pub action: String,
    /// Id of the event's [`Subject`]. The name is Docker's, and unrelated to the network's actors.
    pub actor_id: String,
    /// The labels, mixed with attributes that the container engine adds. A label can overwrite such an
    /// attribute, so bills must not rely on the container engine's attributes.
    pub attributes: BTreeMap<String, String>,
    /// Docker's scope of the event: `local` or `swarm`.
    pub scope: String,
    /// The container engine's time, in seconds since the Unix epoch.
    pub time: i64,
    /// The container engine's time, in nanoseconds since the Unix epoch.
    pub time_nano: i64,
    /// Collector's clock when it read the event, nanoseconds since the Unix epoch.
    pub received_nano: i64,
    /// Position among the events of this collector incarnation, counted from 1.
    pub sequence: u64,
    /// Whether the event was observed or inferred, or marks a gap.
    pub observation: Observation,
    /// The results of inspecting the container, if the collector inspected it.
    pub facts: Option<Facts>,
}

/// Why bytes are not an event, or an event is not acceptable.
#[derive(Debug, Clone, PartialEq, Eq)]
pub enum EventError {
    /// The bytes are not the canonical encoding.
    Encoding(String),
    /// The first byte names a version this code does not know.
    Version(u8),
    /// The named parameter is required, but empty or not positive.
    Missing(&'static str),
    /// The named parameter is malformed or out of range, for the given reason.
    Malformed(&'static str, String),
}

impl fmt::Display for EventError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Encoding(why) => write!(f, "the argument is not an encoded event: {why}"),
            Self::Version(found) => {
                write!(
                    f,
                    "event encoding version {found} is unknown; this contract reads version {VERSION}"
                )
            }
            Self::Missing(what) => write!(f, "event parameter `{what}` is missing or empty"),
            Self::Malformed(what, why) => write!(f, "event parameter `{what}` is malformed: {why}"),
        }
    }
}

impl std::error::Error for EventError {}

/// Maximum length of `Action`, in bytes. The action of a health check includes a command line, but collectors
/// redact that.
const MAX_ACTION: usize = 1024;

impl Event {
    /// Returns the canonical encoding: a version byte, then Borsh.
    pub fn encode(&self) -> Vec<u8> {
        let mut bytes = Vec::with_capacity(640);
        bytes.push(VERSION);
        // Writing to a Vec cannot fail; a length over u32::MAX could, and no event of that size exists.
        let encoded = borsh::to_writer(&mut bytes, self);
        debug_assert!(encoded.is_ok());
        bytes
    }

    /// Returns the length of the canonical encoding, in bytes.
    pub fn encoded_len(&self) -> usize {
        borsh::object_length(self).map_or(usize::MAX, |length| 1 + length)
    }

    /// Decodes the canonical encoding.
    ///
    /// # Errors
    /// Bytes of another version, truncated, with trailing bytes, or with attributes out of order.
    pub fn decode(bytes: &[u8]) -> Result<Self, EventError> {
        match bytes.split_first() {
            Some((&VERSION, rest)) => {
                borsh::from_slice(rest).map_err(|error| EventError::Encoding(error.to_string()))
            }
            Some((&version, _)) => Err(EventError::Version(version)),
            None => Err(EventError::Encoding("it is empty".to_owned())),
        }
    }

    /// Validates the parameters by the rules of the events contract's `createEvent`.
    ///
    /// # Errors
    /// Names the parameter that is missing or malformed.
    pub fn check(&self) -> Result<(), EventError> {
        let names = (self.actor_id.as_str(), self.action.as_str());
        check_parameters(
            self.kind,
            names,
            self.sequence,
            (self.time_nano, self.received_nano),
        )
        .map(|_| ())
    }
}

/// Validates an event's parameters, and returns its subject.
pub(crate) fn check_parameters<'a>(
    kind: EventKind,
    (actor_id, action): (&'a str, &str),
    sequence: u64,
    (time_nano, received_nano): (i64, i64),
) -> Result<Subject<'a>, EventError> {
    let subject = subject(kind, actor_id)?;
    required("Action", action, MAX_ACTION)?;
    if sequence == 0 {
        return Err(EventError::Malformed("sequence", "it counts from 1".to_owned()));
    }
    if time_nano <= 0 {
        return Err(EventError::Missing("timeNano"));
    }
    if received_nano <= 0 {
        return Err(EventError::Missing("received"));
    }
    Ok(subject)
}

/// Parses an event's subject, and checks that it fits the event's kind. A collector's report may be about any
/// subject.
fn subject(kind: EventKind, actor_id: &str) -> Result<Subject<'_>, EventError> {
    let malformed = |why: &str| EventError::Malformed("Actor.ID", why.to_owned());
    let Some(subject) = Subject::of(actor_id) else {
        required("Actor.ID", actor_id, MAX_ID)?;
        return Err(malformed(
            "it is no whole id: a container has 64 hexadecimal digits, or NAMESPACE/ID with containerd, a service 25 \
             lower-case letters and digits, a collector ACTOR/collector/NAME",
        ));
    };
    match (kind, subject) {
        (EventKind::Container, Subject::Container(_))
        | (EventKind::Service, Subject::Service(_))
        | (EventKind::Collector, _) => Ok(subject),
        _ => Err(malformed("it is the id of something else than `Type` says")),
    }
}

/// Whether a text contains a control character. The fast path for ASCII avoids decoding UTF-8.
fn holds_control(text: &str) -> bool {
    if text.is_ascii() {
        text.bytes().any(|byte| byte.is_ascii_control())
    } else {
        text.chars().any(char::is_control)
    }
}

fn required(what: &'static str, value: &str, max: usize) -> Result<(), EventError> {
    if value.is_empty() {
        return Err(EventError::Missing(what));
    }
    if value.len() > max {
        return Err(EventError::Malformed(
            what,
            format!("{} bytes, at most {max} are allowed", value.len()),
        ));
    }
    if holds_control(value) {
        return Err(EventError::Malformed(
            what,
            "it holds control characters".to_owned(),
        ));
    }
    Ok(())
}
