//! Answers questions about single containers, services and collectors: histories, latest events and search.

use crate::page_source::Failure;
use crate::session::{Session, milliseconds};
use e2l_ledger::LogEntry;
use e2l_ledger::event::logs::{Index, Recording, of_day, recorded};
use e2l_ledger::event::{Subject, is_probe};
use e2l_reader::{EventRecord, Unproven, actor_of, decoded_size, is_by};
use e2l_usage::{EVENTS_CONTRACT, Histories, Match, Object, SwarmCheck, SwarmLog, is_image};
use futures::future::try_join_all;
use serde_json::{Value, json};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// How many of a log's newest events are shown.
const NEWEST: u64 = 200;
/// How many of a day's newest events a search checks for a matching image.
const SEARCHED: u64 = 5000;
/// Maximum number of histories of one id that are shown per actor. Each collector has its own history of a
/// container.
const RECORDINGS_OF_ACTOR: usize = 10;
/// Maximum number of search hits per actor, so that no actor can crowd out another.
const HITS_PER_ACTOR: usize = 50;

/// Returns the newest events in each collector's history of an id, for at most [`RECORDINGS_OF_ACTOR`]
/// histories per actor. `more` counts the omitted histories. The list is empty if no collector has recorded
/// the id.
pub async fn history(session: &Session, id: &str) -> Result<Value, Failure> {
    let Some(subject) = Subject::of(id) else {
        return Err(Failure::NoAnswer(format!("`{id}` is not a whole id")));
    };
    let mut logs = match subject {
        Subject::Collector { actor, name } => vec![Recording::by(actor, name, subject).log()],
        _ => {
            let list = session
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
    let counts = |recording: Recording<'_>| {
        session
            .recorded_by
            .as_ref()
            .is_none_or(|by| is_by(by, &recording.recorder()))
    };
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
        SwarmCheck::new(PageHistories(session), session.verifier.memory()),
        session.verifier.memory(),
    );
    for log in logs {
        let read = session
            .verifier
            .newest_of_log(EVENTS_CONTRACT, &log, NEWEST)
            .await?;
        // Count each event three times against the read limit: it is decoded here, written as JSON, and
        // decoded again by the page.
        let size: u64 = read
            .entries
            .iter()
            .map(|entry| 3 * decoded_size(&entry.value))
            .sum();
        memory.charge(size)?;
        let events = read.events(session.verifier.anchor());
        let mut events = events.map_err(|why| Failure::NoAnswer(why.to_string()))?;
        check.mark_history(&mut events).await?;
        recordings.push(json!({
            "by": Recording::of_log(&log).map(Recording::recorder), "events": events,
            "older": read.entries.first().map_or(0, |first| first.position),
        }));
    }
    Ok(json!({ "id": id, "kind": subject.kind(), "more": all - recordings.len(), "recordings": recordings }))
}

/// Reads the histories that a [`SwarmCheck`] needs. The console's page fetches them.
struct PageHistories<'a>(&'a Session);

impl Histories for PageHistories<'_> {
    type Error = Failure;

    async fn log(&mut self, log: &[u8]) -> Result<SwarmLog, Failure> {
        SwarmLog::read(&self.0.verifier, EVENTS_CONTRACT, log, None).await
    }

    fn now(&self) -> Duration {
        // With a constant time, cached logs never become stale, so no log is read twice for one question.
        Duration::ZERO
    }
}

/// Reads the last `count` events of each actor's daily log, for the two newest days. Returns them newest
/// first.
async fn newest_events(session: &Session, count: u64) -> Result<Vec<EventRecord>, Failure> {
    let days = session
        .gatherer()
        .days_with_events(session.recorded_by.as_deref())
        .await?;
    let newest = days.iter().rev().take(2);
    let logs =
        Vec::from_iter(newest.flat_map(|(day, actors)| actors.iter().map(|actor| of_day(actor, *day))));
    let read = logs
        .iter()
        .map(|log| session.verifier.newest_of_log(EVENTS_CONTRACT, log, count));
    let mut events = Vec::new();
    for read in try_join_all(read).await? {
        events.extend(read.events(session.verifier.anchor()).map_err(Unproven::from)?);
    }
    events.sort_by_key(|event| Reverse((event.height, event.index)));
    Ok(events)
}

/// Returns the newest events of containers and services, without health checks.
pub async fn latest(session: &Session, count: usize) -> Result<Value, Failure> {
    let mut events = newest_events(session, NEWEST).await?;
    events.retain(|event| event.r#type != "collector" && !is_probe(&event.action));
    events.truncate(count);
    Ok(json!(events))
}

/// A container or service that a search has found.
#[derive(serde::Serialize)]
struct Hit {
    id: String,
    /// The object's name; empty if it was found by its id.
    name: String,
    /// The actor whose collector has recorded the object.
    actor: String,
    /// Time of the matching event, in milliseconds since the Unix epoch.
    time: f64,
}

/// Searches for `text`. Returns:
///
/// - the matching containers and services, newest first;
/// - whether a service, project or image is named `text`;
/// - the transaction whose id begins with `text`.
///
/// A whole name or a long id prefix is looked up in the events contract's indexes. Any other text needs a
/// scan of all names.
pub async fn find(session: &Session, text: &str, in_all_names: bool) -> Result<Value, Failure> {
    let (gatherer, by) = (session.gatherer(), session.recorded_by.as_deref());
    let is_hex = text.bytes().all(|digit| digit.is_ascii_hexdigit());
    let transaction = match is_hex {
        true => session.verifier.source().transaction(text).await?,
        false => None,
    };
    if let Some(id) = &transaction {
        session.verifier.receipt(id).await?;
    }
    let groups = [Index::Service(text), Index::Project(text), Index::Image(text)];
    let groups = try_join_all(groups.map(|index| gatherer.newest_in(index, by))).await?;
    let lookup = gatherer.lookup_in_lists(text, None, by).await?;
    let hit = |name: &str, one: Match| Hit {
        name: name.to_owned(),
        actor: actor_of(&one.recorder).to_owned(),
        time: milliseconds(one.time_nano),
        id: one.id,
    };
    let is_listed = !lookup.by_name.is_empty() || !lookup.by_id.is_empty();
    let is_exact = is_listed && !in_all_names && groups.iter().all(Vec::is_empty);
    let mut found = match is_exact {
        true => Vec::from_iter(
            lookup
                .by_name
                .into_iter()
                .map(|one| hit(text, one))
                .chain(lookup.by_id.into_iter().map(|one| hit("", one))),
        ),
        false => {
            search(
                session,
                text,
                groups.iter().flatten().map(|one| one.id.clone()).collect(),
            )
            .await?
        }
    };
    found.sort_by(|one, other| other.time.total_cmp(&one.time));
    // If several containers have one name, show only the newest. But if the search was for exactly that name,
    // or for an id, show every match.
    let mut shown = BTreeSet::new();
    found.retain(
        |hit| match hit.name.is_empty() || hit.name == text || hit.id.starts_with(text) {
            true => shown.insert((String::new(), hit.id.clone())),
            false => shown.insert((hit.actor.clone(), hit.name.clone())),
        },
    );
    let mut counts = BTreeMap::<String, usize>::new();
    found.retain(|hit| {
        let count = counts.entry(hit.actor.clone()).or_default();
        *count += 1;
        *count <= HITS_PER_ACTOR
    });
    // Only a Kubernetes container has slashes in its name.
    let is_kubernetes = !found.is_empty() && found.iter().all(|hit| hit.name.contains('/'));
    let keys = if is_kubernetes {
        ["workload", "namespace", "image"]
    } else {
        ["service", "project", "image"]
    };
    let groups = keys
        .into_iter()
        .zip(groups)
        .filter(|(_, members)| !members.is_empty());
    Ok(json!({
        "hits": found, "groups": Vec::from_iter(groups.map(|(key, _)| key)), "has_more": counts.values().any(|count| *count > HITS_PER_ACTOR),
        "is_exact": is_exact, "transaction": transaction,
    }))
}

/// Scans for the objects that have one of `ids`, or have `text` in their name or at the start of their id.
async fn search(session: &Session, text: &str, mut ids: BTreeSet<String>) -> Result<Vec<Hit>, Failure> {
    // The events contract indexes each image under only one spelling of its name. So also compare `text` with
    // the images of recent events.
    let recent = newest_events(session, SEARCHED).await?.into_iter();
    let of_image = recent.filter(|event| {
        event
            .attributes
            .get("image")
            .is_some_and(|image| is_image(image, text))
    });
    ids.extend(of_image.map(|event| event.actor_id));
    let (part, by) = (text.to_lowercase(), session.recorded_by.as_deref());
    let matches = |object: &Object| {
        let is_wanted = object.has_id_prefix(text)
            || object.name.to_lowercase().contains(&part)
            || ids.contains(&object.id);
        is_wanted && by.is_none_or(|by| object.recorder.is(by))
    };
    let mut found = Vec::from_iter(session.gatherer().search(matches, by).await?.found);
    // Some events, such as gaps, have no name. Drop such a nameless match if its container was also found
    // with a name.
    let named = BTreeSet::from_iter(
        found
            .iter()
            .filter(|(object, _)| !object.name.is_empty())
            .map(|(object, _)| object.id.clone()),
    );
    found.retain(|(object, _)| !object.name.is_empty() || !named.contains(&object.id));
    let hits = found.into_iter().map(|(object, (_, time_nano))| Hit {
        id: object.id,
        name: object.name,
        actor: object.recorder.actor,
        time: milliseconds(time_nano),
    });
    Ok(hits.collect())
}
