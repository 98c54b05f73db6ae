//! Answers with events: the history of one id, and the newest events of all.

use crate::error::{QueryError, QueryResult};
use crate::reader::Reader;
use e2l_ledger::LogEntry;
use e2l_ledger::event::logs::{Recording, of_day, recorded};
use e2l_ledger::event::{Subject, is_probe};
use e2l_reader::{EventRecord, Source, Unproven, Verifier, decoded_size, is_by};
use e2l_usage::{EVENTS_CONTRACT, Histories, SwarmCheck, SwarmLog};
use futures::future::try_join_all;
use serde::Serialize;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::time::Duration;

/// How many of a log's newest events are shown.
const NEWEST: u64 = 200;
/// Maximum number of histories of one id that are shown per actor. Each collector has its own history of a
/// container.
const RECORDINGS_OF_ACTOR: usize = 10;

/// The recorded events of a container, service or collector.
#[derive(Debug, Clone, Serialize)]
pub struct History {
    /// The full id.
    pub id: String,
    /// `container`, `service` or `collector`.
    pub kind: &'static str,
    /// Each collector's history; empty if no collector has recorded the id.
    pub recordings: Vec<RecordedEvents>,
    /// How many histories are omitted.
    pub more: usize,
}

/// The newest events in one history.
#[derive(Debug, Clone, Serialize)]
pub struct RecordedEvents {
    /// The collector or actor that has recorded them.
    pub by: Option<String>,
    /// At most 200 events, oldest first.
    pub events: Vec<EventRecord>,
    /// How many older events are omitted.
    pub older: u64,
}

impl<S: Source> Reader<'_, S> {
    /// Returns the newest events in each collector's history of an id, for at most ten histories per actor.
    ///
    /// # Errors
    /// [`QueryError::Request`]: `id` is not a whole id, or a history has an entry that is not an event.
    pub async fn history(&self, id: &str) -> QueryResult<History, S> {
        let Some(subject) = Subject::of(id) else {
            return Err(QueryError::request(
                format!("`{id}` is not a whole id"),
                "search for it",
            ));
        };
        let mut logs = match subject {
            Subject::Collector { actor, name } => vec![Recording::by(actor, name, subject).log()],
            _ => {
                let list = self
                    .verifier
                    .cached_log(EVENTS_CONTRACT, &recorded(id), None)
                    .await?;
                let log = |entry: &LogEntry| {
                    let sender = &entry.provenance.sender;
                    Recording::by(&sender.actor, &sender.name, subject).log()
                };
                list.entries.iter().map(log).collect()
            }
        };
        let counts =
            |recording: Recording<'_>| self.recorded_by.is_none_or(|by| is_by(by, &recording.recorder()));
        logs.retain(|log| Recording::of_log(log).is_some_and(counts));
        let (all, mut counts) = (logs.len(), BTreeMap::<String, usize>::new());
        logs.retain(|log| {
            let actor = Recording::of_log(log).map_or("", Recording::actor);
            let count = counts.entry(actor.to_owned()).or_default();
            *count += 1;
            *count <= RECORDINGS_OF_ACTOR
        });
        let mut recordings = Vec::new();
        let (mut check, memory) = (
            SwarmCheck::new(Logs(self.verifier), self.verifier.memory()),
            self.verifier.memory(),
        );
        for log in logs {
            let read = self.verifier.newest_of_log(EVENTS_CONTRACT, &log, NEWEST).await?;
            // Count each event three times against the read limit: it is decoded here, written as JSON, and
            // decoded again by the page.
            let size: u64 = read
                .entries
                .iter()
                .map(|entry| 3 * decoded_size(&entry.value))
                .sum();
            memory.charge(size).map_err(S::Error::from)?;
            let events = read.events(self.verifier.anchor());
            let mut events =
                events.map_err(|why| QueryError::request(why.to_string(), "use a later release"))?;
            check.mark_history(&mut events).await?;
            recordings.push(RecordedEvents {
                by: Recording::of_log(&log).map(Recording::recorder),
                events,
                older: read.entries.first().map_or(0, |first| first.position),
            });
        }
        Ok(History {
            id: id.to_owned(),
            kind: subject.kind(),
            more: all - recordings.len(),
            recordings,
        })
    }

    /// Returns the newest events of containers and services, without health checks.
    pub async fn latest(&self, count: usize) -> QueryResult<Vec<EventRecord>, S> {
        let mut events = self.newest_events(NEWEST).await?;
        events.retain(|event| event.r#type != "collector" && !is_probe(&event.action));
        events.truncate(count);
        Ok(events)
    }

    /// Reads the last `count` events of each actor's daily log, for the two newest days. Returns them newest
    /// first.
    pub(crate) async fn newest_events(&self, count: u64) -> Result<Vec<EventRecord>, S::Error> {
        let days = self.gatherer().days_with_events(self.recorded_by).await?;
        let newest = days.iter().rev().take(2);
        let logs =
            Vec::from_iter(newest.flat_map(|(day, actors)| actors.iter().map(|actor| of_day(actor, *day))));
        let read = logs
            .iter()
            .map(|log| self.verifier.newest_of_log(EVENTS_CONTRACT, log, count));
        let mut events = Vec::new();
        for read in try_join_all(read).await? {
            events.extend(read.events(self.verifier.anchor()).map_err(Unproven::from)?);
        }
        events.sort_by_key(|event| Reverse((event.height, event.index)));
        Ok(events)
    }
}

/// Reads the histories that a [`SwarmCheck`] needs.
struct Logs<'a, S>(&'a Verifier<S>);

impl<S: Source> Histories for Logs<'_, S> {
    type Error = S::Error;

    async fn log(&mut self, log: &[u8]) -> Result<SwarmLog, S::Error> {
        SwarmLog::read(self.0, EVENTS_CONTRACT, log, None).await
    }

    fn now(&self) -> Duration {
        // With a constant time, cached logs never become stale, so no log is read twice for one question.
        Duration::ZERO
    }
}
