//! The query `runningContainers`.

use crate::event2ledger::ledger::state;
use crate::event2ledger::ledger::types::KeyValue;
use crate::listing::parse;
use crate::transition::{MAX_SERVICE, STARTED, after, container_of, end, key_at, prefix};
use crate::{Rejection, reject};
use serde::{Deserialize, Serialize};

/// Maximum number of containers in one answer.
const MAX_LIMIT: u32 = 1000;
/// Maximum number of containers that one query visits, running or not. Without it, a collector could invent
/// so many containers that the query runs out of fuel.
const MAX_VISITED: usize = 10_000;

fn default_limit() -> u32 {
    MAX_LIMIT
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
struct Argument {
    service: String,
    /// Nanoseconds since the Unix epoch.
    at: u64,
    /// The pagination cursor: the `after` of the previous answer.
    #[serde(default)]
    after: String,
    #[serde(default = "default_limit")]
    limit: u32,
}

#[derive(Serialize)]
struct Answer {
    /// The running containers as `ACTOR/COLLECTOR/ID`, sorted.
    containers: Vec<String>,
    /// The cursor for the next page, or `None` if all containers were visited.
    after: Option<String>,
}

/// Lists a service's containers that ran at a given time, by the container engine's clock. A container ran if
/// its last `start` or `die` at or before that time is a `start`.
pub fn running_containers(argument: &[u8]) -> Result<Vec<u8>, Rejection> {
    let argument: Argument = parse(argument, "{\"service\": \"...\", \"at\": 1800000000000000000}")?;
    let (service, limit) = (argument.service.as_str(), argument.limit);
    if limit == 0 || limit > MAX_LIMIT {
        return Err(reject(format!(
            "`limit` is {limit}; it must be from 1 to {MAX_LIMIT}"
        )));
    }
    if service.len() > MAX_SERVICE {
        return Err(reject(format!(
            "`service` has {} bytes; it may have {MAX_SERVICE}",
            service.len()
        )));
    }
    let mut answer = Answer {
        containers: Vec::new(),
        after: None,
    };
    let mut next = match argument.after.as_str() {
        "" => prefix(service),
        container => after(service, container),
    };
    let (mut visited, mut last_visited) = (0, None);
    while let Some(newest) = first(&next, &end(service)) {
        if answer.containers.len() as u32 == limit || visited == MAX_VISITED {
            answer.after = last_visited;
            break;
        }
        let container = container_of(service, &newest.key)?;
        (visited, last_visited) = (visited + 1, Some(container.to_owned()));
        next = after(service, container);
        let wanted = key_at(service, container, argument.at);
        let last = if newest.key >= wanted {
            Some(newest.value)
        } else {
            first(&wanted, &next).map(|pair| pair.value)
        };
        if last.is_some_and(|value| value == [STARTED]) {
            answer.containers.push(container.to_owned());
        }
    }
    serde_json::to_vec(&answer).map_err(|error| reject(error.to_string()))
}

fn first(start: &[u8], end: &[u8]) -> Option<KeyValue> {
    state::scan(start, end, 1).pop()
}
