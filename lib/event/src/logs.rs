//! The logs of the events contract, by name (docs/spec/event.md). Contract, peers and readers make the names here.
//!
//! A name is text, its parts separated by slashes. Names of actors and collectors have none, and whatever may have one comes
//! last, so that no two logs have one name.

use crate::day::Day;
use crate::subject::{Subject, short};

/// The actors that have recorded anything: one entry with each name, in the order in which they began.
pub const ACTORS: &[u8] = b"actors";
/// Longest value in the name of an index, bytes. What is longer is cut there, and its containers are in one log with others.
pub const MAX_INDEXED: usize = 256;

const CONTAINER: &str = "container";
const SERVICE: &str = "service";
const COLLECTOR: &str = "collector";

/// A history: what was recorded of one container, service or collector, by those who speak for it alone.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum Recording<'a> {
    /// What one collector has recorded of a container.
    Container {
        /// The collector's actor.
        actor: &'a str,
        /// The collector's name.
        collector: &'a str,
        /// The container.
        id: &'a str,
    },
    /// What an actor's collectors have recorded of a Swarm service: each occurrence once, whoever reported it first.
    Service {
        /// Their actor.
        actor: &'a str,
        /// The service.
        id: &'a str,
    },
    /// What a collector says of itself.
    Collector {
        /// Its actor.
        actor: &'a str,
        /// Its name.
        collector: &'a str,
    },
}

impl<'a> Recording<'a> {
    /// Where this collector records what it says of a subject. What it says of a collector it says of itself.
    pub fn by(actor: &'a str, collector: &'a str, subject: Subject<'a>) -> Self {
        match subject {
            Subject::Container(id) => Self::Container { actor, collector, id },
            Subject::Service(id) => Self::Service { actor, id },
            Subject::Collector { .. } => Self::Collector { actor, collector },
        }
    }

    /// Name of its log.
    pub fn log(self) -> Vec<u8> {
        match self {
            Self::Container { actor, collector, id } => join(&[CONTAINER, actor, collector, id]),
            Self::Service { actor, id } => join(&[SERVICE, actor, id]),
            Self::Collector { actor, collector } => join(&[COLLECTOR, actor, collector]),
        }
    }

    /// Reads a log's name; `None` if it is no history's, or its id is not whole.
    pub fn of_log(log: &'a [u8]) -> Option<Self> {
        let (kind, rest) = std::str::from_utf8(log).ok()?.split_once('/')?;
        let (actor, rest) = rest.split_once('/')?;
        let found = match kind {
            CONTAINER => {
                let (collector, id) = rest.split_once('/')?;
                Self::Container { actor, collector, id }
            }
            SERVICE => Self::Service { actor, id: rest },
            COLLECTOR => Self::Collector {
                actor,
                collector: rest,
            },
            _ => return None,
        };
        found.is_sound().then_some(found)
    }

    /// Whether its names are names, and its id is a whole one of its kind.
    fn is_sound(self) -> bool {
        let is_collector = |actor: &str, name: &str| {
            matches!(
                Subject::of(&format!("{actor}/{COLLECTOR}/{name}")),
                Some(Subject::Collector { .. })
            )
        };
        match self {
            Self::Container { actor, collector, id } => {
                is_collector(actor, collector) && matches!(Subject::of(id), Some(Subject::Container(_)))
            }
            // An actor's name has the form of a collector's.
            Self::Service { actor, id } => {
                is_collector(actor, actor) && matches!(Subject::of(id), Some(Subject::Service(_)))
            }
            Self::Collector { actor, collector } => is_collector(actor, collector),
        }
    }

    /// The actor whose collectors have recorded it.
    pub fn actor(self) -> &'a str {
        match self {
            Self::Container { actor, .. } | Self::Service { actor, .. } | Self::Collector { actor, .. } => {
                actor
            }
        }
    }

    /// `container`, `service` or `collector`.
    pub fn kind(self) -> &'static str {
        match self {
            Self::Container { .. } => CONTAINER,
            Self::Service { .. } => SERVICE,
            Self::Collector { .. } => COLLECTOR,
        }
    }

    /// Id of whom it is about.
    pub fn id(self) -> String {
        match self {
            Self::Container { id, .. } | Self::Service { id, .. } => id.to_owned(),
            Self::Collector { actor, collector } => format!("{actor}/{COLLECTOR}/{collector}"),
        }
    }

    /// Who has recorded it: a collector, as `actor/name`; of a service, which all of an actor's managers report, the actor.
    pub fn recorder(self) -> String {
        match self {
            Self::Container { actor, collector, .. } | Self::Collector { actor, collector } => {
                format!("{actor}/{collector}")
            }
            Self::Service { actor, .. } => actor.to_owned(),
        }
    }
}

/// Most bytes under a [`heartbeat_key`]. An honest heartbeat has some 600, and peers read those of all collectors for one answer.
pub const MAX_HEARTBEAT: usize = 4096;

/// Key of the contract's state with a collector's newest heartbeat: the time of its block (i64, big-endian), then the event.
pub fn heartbeat_key(actor: &str, collector: &str) -> Vec<u8> {
    join(&["heartbeat", actor, collector])
}

/// The [`Stretch`](crate::Stretch)es of routine events in a history. `history` is the name of its log.
pub fn routine(history: &[u8]) -> Vec<u8> {
    [b"routine/", history].concat()
}

/// The days on which an actor has events: one entry with the text of each, in the order in which they came.
pub fn days(actor: &str) -> Vec<u8> {
    join(&["days", actor])
}

/// An actor's events of a day. Each actor has its own, so that no reader has to read another's.
pub fn of_day(actor: &str, day: Day) -> Vec<u8> {
    [b"day/", actor.as_bytes(), b"/", &day.text()].concat()
}

/// Who has recorded something of a container or service: an entry for each history that there is, made with its first entry
/// by the same transaction.
pub fn recorded(id: &str) -> Vec<u8> {
    join(&["recorded", id])
}

/// The collectors of an actor: an entry with the id of each that has recorded a container, or reported on itself.
pub fn collectors(actor: &str) -> Vec<u8> {
    join(&["collectors", actor])
}

/// Ids of the containers that belong to something, as one actor's collectors say. Entries may repeat themselves.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Index<'a> {
    /// Those whose id begins like this text, in the 12 characters that engines print of an id; services, too. The namespace of
    /// containerd does not count.
    Short(&'a str),
    /// Those that have or had a name; services, too.
    Name(&'a str),
    /// Those of an image, as it is called where they were created.
    Image(&'a str),
    /// Those of a Swarm or Compose service of this name, in any project.
    Service(&'a str),
    /// Those of a Swarm stack or Compose project.
    Project(&'a str),
    /// Those of which the collector of this name has recorded anything: all of its host.
    Host(&'a str),
    /// Those with this value of a label whose key the actors have agreed on.
    Label {
        /// The label's key.
        key: &'a str,
        /// Its value.
        value: &'a str,
    },
}

impl Index<'_> {
    /// Name of the log that an actor's collectors fill: nobody makes another's longer.
    pub fn log(self, actor: &str) -> Vec<u8> {
        let (what, key, value) = match self {
            Self::Short(text) => ("short", "", short(text)),
            Self::Name(value) => ("name", "", value),
            Self::Image(value) => ("image", "", value),
            Self::Service(value) => ("service", "", value),
            Self::Project(value) => ("project", "", value),
            Self::Host(collector) => ("host", "", collector),
            Self::Label { key, value } => ("label", key, value),
        };
        let equals = if key.is_empty() { "" } else { "=" };
        let begin = ["of/", what, "/", actor, "/", key, equals].concat();
        [begin.as_bytes(), cut(value)].concat()
    }
}

/// The first bytes of a value; they may end within a character.
fn cut(value: &str) -> &[u8] {
    let bytes = value.as_bytes();
    bytes.get(..MAX_INDEXED).unwrap_or(bytes)
}

fn join(parts: &[&str]) -> Vec<u8> {
    parts.join("/").into_bytes()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::subject::made_up_id;

    #[test]
    fn a_history_is_known_by_its_logs_name() {
        let container = made_up_id("web");
        for (subject, log) in [
            (
                container.as_str(),
                format!("container/provider/host-1/{container}"),
            ),
            ("default/web", "container/provider/host-1/default/web".to_owned()),
            (
                "aaaaabbbbbcccccdddddeeeee",
                "service/provider/aaaaabbbbbcccccdddddeeeee".to_owned(),
            ),
            (
                "provider/collector/host-1",
                "collector/provider/host-1".to_owned(),
            ),
        ] {
            let subject_of = Subject::of(subject).unwrap();
            let recording = Recording::by("provider", "host-1", subject_of);
            assert_eq!(recording.log(), log.as_bytes());
            assert_eq!(Recording::of_log(log.as_bytes()), Some(recording));
            assert_eq!(
                (recording.id().as_str(), recording.kind()),
                (subject, subject_of.kind())
            );
        }
    }

    #[test]
    fn what_is_no_whole_history_has_no_name() {
        let container = made_up_id("web");
        for log in [
            "all",
            "days/provider",
            "day/provider/2026-12-19",
            &format!("id/{container}"),
            &format!("recorded/{container}"),
            &format!("container/provider/{container}"),
            &format!("container/provider/host-1/{}", &container[..12]),
            &format!("container/provider/host-1/{container}\u{200b}"),
            &format!("container/provider/Host/{container}"),
            &format!("service/provider/{container}"),
            "service/provider/web",
            "service//aaaaabbbbbcccccdddddeeeee",
            "collector/provider",
            "collector/provider/host-1/x",
        ] {
            assert_eq!(Recording::of_log(log.as_bytes()), None, "{log}");
        }
    }

    #[test]
    fn values_are_cut_and_keys_are_not() {
        let long = "é".repeat(MAX_INDEXED);
        let log = |value| Index::Label { key: "team", value }.log("user");
        assert_eq!(log(&long).len(), "of/label/user/team=".len() + MAX_INDEXED);
        assert_eq!(log(&long), log(&long[..300]));
        let container = made_up_id("web");
        for (index, name) in [
            (Index::Name("a/b"), "of/name/user/a/b"),
            (Index::Short(&container), "of/short/user/776562000000"),
            (Index::Short("web"), "of/short/user/web"),
            (Index::Host("host-1"), "of/host/user/host-1"),
        ] {
            assert_eq!(index.log("user"), name.as_bytes());
        }
    }
}
