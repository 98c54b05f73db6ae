//! The index of `runningContainers`: one key per start and end of a service's container.

use crate::event2ledger::ledger::{logs, state};
use crate::fields::Fields;
use crate::{CallContext, Rejection, reject};
use e2l_event::Day;
use e2l_event::logs::of_day;

/// Label with the name of a container's service. Whoever starts a container can write it.
const SERVICE: &str = "com.docker.swarm.service.name";
/// Maximum length of an indexed service name, in bytes. The length must fit one byte of the key. Swarm allows
/// 63.
pub const MAX_SERVICE: usize = 255;

/// The state value that marks a container's start.
pub const STARTED: u8 = 1;
/// The state value that marks a container's end.
const ENDED: u8 = 0;

/// The byte prefixes of encoded `start` and `die` events: version, type, and the length-prefixed action
/// (docs/spec/event.md). Most events match neither, and need not be decoded.
const KINDS: [(&[u8], u8); 2] = [
    (b"\x01\x00\x05\x00\x00\x00start", STARTED),
    (b"\x01\x00\x03\x00\x00\x00die", ENDED),
];

/// The start or end of a service's container, as recorded by one collector.
pub struct Transition {
    service: String,
    /// `ACTOR/COLLECTOR/ID`. The prefix keeps collectors from overwriting each other's entries.
    container: String,
    /// The container engine's time, nanoseconds since the Unix epoch.
    time_nano: u64,
    became: u8,
}

impl Transition {
    /// Extracts the transition from an encoded event. `None` if the event does not start or end a service's
    /// container.
    pub fn of((actor, collector): (&str, &str), event: &[u8]) -> Result<Option<Self>, Rejection> {
        let kind = KINDS
            .iter()
            .find_map(|(begin, became)| Some((event.strip_prefix(*begin)?, *became)));
        let Some((rest, became)) = kind else {
            return Ok(None);
        };
        let fields = Fields::read(rest, SERVICE).ok_or_else(|| reject("the event is malformed"))?;
        let service = fields.label.filter(|service| service.len() <= MAX_SERVICE);
        Ok(service.map(|service| Self {
            service: String::from_utf8_lossy(service).into_owned(),
            container: format!("{actor}/{collector}/{}", String::from_utf8_lossy(fields.id)),
            time_nano: fields.time_nano,
            became,
        }))
    }

    /// Adds this start or end to the index. Its event must be the one that was just appended to its day's
    /// log.
    pub fn keep_newest(&self, context: &CallContext) {
        let day = of_day(
            &context.actor,
            Day::filed(self.time_nano as i64, context.block_time_nano),
        );
        self.keep(logs::length(&day).saturating_sub(1));
    }

    /// Adds this start or end to the index. `position` is the event's position in the actor's log of that
    /// day. Idempotent.
    pub fn keep(&self, position: u64) {
        let mut key = key_at(&self.service, &self.container, self.time_nano);
        // If two events have the same time, the later one on the ledger must win. Inverting the position's
        // bits makes that one sort first.
        key.extend_from_slice(&(!position).to_be_bytes());
        state::put(&key, &[self.became]);
    }
}

/// Prefix of all state keys of this version. A preparation may write only under its version's name.
pub const OWN: &str = concat!(env!("CARGO_PKG_VERSION"), "/");

/// Returns the prefix of a service's keys. It includes the name's length, so that no service's prefix is a
/// prefix of another's.
pub fn prefix(service: &str) -> Vec<u8> {
    // The cast is safe: both events and queries are checked against `MAX_SERVICE`.
    let length = service.len() as u8;
    [OWN.as_bytes(), b"run/", &[length], service.as_bytes()].concat()
}

/// Returns the key at which to scan for a container's last start or end at or before a time. Times are stored
/// with inverted bits, so that the newest sorts first and one read finds it.
pub fn key_at(service: &str, container: &str, time_nano: u64) -> Vec<u8> {
    let time = (!time_nano).to_be_bytes();
    [prefix(service).as_slice(), container.as_bytes(), &[0], &time].concat()
}

/// Returns the first key after all keys of a container. Ids have no control characters, so a longer id that
/// begins with this one sorts after the returned key.
pub fn after(service: &str, container: &str) -> Vec<u8> {
    [prefix(service).as_slice(), container.as_bytes(), &[1]].concat()
}

/// Returns the first key after all keys of a service. No id contains the byte 0xff.
pub fn end(service: &str) -> Vec<u8> {
    [prefix(service).as_slice(), &[0xff]].concat()
}

/// Extracts the container from one of a service's keys.
pub fn container_of<'a>(service: &str, key: &'a [u8]) -> Result<&'a str, Rejection> {
    let rest = key.strip_prefix(prefix(service).as_slice()).unwrap_or_default();
    let id = rest.split(|byte| *byte == 0).next().unwrap_or_default();
    std::str::from_utf8(id).map_err(|error| reject(format!("the index holds an unreadable key: {error}")))
}
