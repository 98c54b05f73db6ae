//! Single containers, services and collectors, and what texts stand for.

use crate::page_source::Failure;
use crate::question::milliseconds;
use crate::reading::Desk;
use e2l_ledger::LogEntry;
use e2l_ledger::event::logs::{Index, Recording, of_day, recorded};
use e2l_ledger::event::{Subject, is_probe};
use e2l_reader::{
    EVENTS_CONTRACT, EventRecord, Histories, Match, SwarmCheck, SwarmLog, Unproven, actor_of, is_by,
    decoded_size, is_image,
};
use futures::future::try_join_all;
use serde_json::{Value, json};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

/// Newest events of a log that are shown.
const NEWEST: u64 = 200;
/// Newest events of a day that are searched where no list has a text.
const SEARCHED: u64 = 5000;
/// Most recordings of one id that are shown of each actor.
const RECORDINGS_OF_ACTOR: usize = 10;
/// Most ids that are shown of each actor, so that no actor can crowd out another.
const MOST: usize = 50;

/// The first recordings of an id by each actor, with their newest events, and how many `more` there are. The list is empty if no collector has recorded the id.
pub async fn history(desk: &Desk, id: &str) -> Result<Value, Failure> {
    let Some(subject) = Subject::of(id) else {
        return Err(Failure::NoAnswer(format!("`{id}` is not a whole id")));
    };
    let mut logs = match subject {
        Subject::Collector { actor, name } => vec![Recording::by(actor, name, subject).log()],
        _ => {
            let list = desk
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
    let counts = |recording: Recording<'_>| desk.recorded_by.as_ref().is_none_or(|by| is_by(by, &recording.recorder()));
    logs.retain(|log| Recording::of_log(log).is_some_and(counts));
    let (all, mut counts) = (logs.len(), BTreeMap::<String, usize>::new());
    logs.retain(|log| {
        let actor = Recording::of_log(log).map_or("", Recording::actor);
        let count = counts.entry(actor.to_owned()).or_default();
        *count += 1;
        *count <= RECORDINGS_OF_ACTOR
    });
    let mut recordings = Vec::new();
    let (mut check, memory) = (SwarmCheck::new(Read(desk), desk.verifier.memory()), desk.verifier.memory());
    for log in logs {
        let read = desk.verifier.newest_of_log(EVENTS_CONTRACT, &log, NEWEST).await?;
        // The events are decoded here, written as JSON, and decoded again by the page.
        let size: u64 = read
            .entries
            .iter()
            .map(|entry| 3 * decoded_size(&entry.value))
            .sum();
        memory.charge(size)?;
        let events = read.events(desk.verifier.anchor());
        let mut events = events.map_err(|why| Failure::NoAnswer(why.to_string()))?;
        check.mark_history(&mut events).await?;
        recordings.push(json!({
            "by": Recording::of_log(&log).map(Recording::recorder), "events": events,
            "older": read.entries.first().map_or(0, |first| first.position),
        }));
    }
    Ok(json!({ "id": id, "kind": subject.kind(), "more": all - recordings.len(), "recordings": recordings }))
}

/// Histories that tell whether containers are the Swarm tasks that they claim to be.
struct Read<'a>(&'a Desk);

impl Histories for Read<'_> {
    type Error = Failure;

    async fn log(&mut self, log: &[u8]) -> Result<SwarmLog, Failure> {
        self.0.verifier.swarm_log(EVENTS_CONTRACT, log, None).await
    }

    fn now(&self) -> Duration {
        // One question is answered from what was read for it.
        Duration::ZERO
    }
}

/// The newest `count` events of the newest days, the newest first.
async fn newest_events(desk: &Desk, count: u64) -> Result<Vec<EventRecord>, Failure> {
    let days = desk.gatherer().days_with_events(desk.recorded_by.as_deref()).await?;
    let newest = days.iter().rev().take(2);
    let logs = Vec::from_iter(newest.flat_map(|(day, actors)| actors.iter().map(|actor| of_day(actor, *day))));
    let read = logs
        .iter()
        .map(|log| desk.verifier.newest_of_log(EVENTS_CONTRACT, log, count));
    let mut events = Vec::new();
    for read in try_join_all(read).await? {
        events.extend(read.events(desk.verifier.anchor()).map_err(Unproven::from)?);
    }
    events.sort_by_key(|event| Reverse((event.height, event.index)));
    Ok(events)
}

/// The newest events of containers and services, without health checks.
pub async fn latest(desk: &Desk, count: usize) -> Result<Value, Failure> {
    let mut events = newest_events(desk, NEWEST).await?;
    events.retain(|event| event.r#type != "collector" && !is_probe(&event.action));
    events.truncate(count);
    Ok(json!(events))
}

/// The containers and services to which a text leads, the newest first, and the transaction whose id begins with it.
pub async fn find(desk: &Desk, text: &str) -> Result<Value, Failure> {
    let mut found = looked_up(desk, text).await?;
    // The lookup knows neither the beginning of a name, nor other spellings of an image.
    let is_partial = found.is_empty();
    if is_partial {
        for event in newest_events(desk, SEARCHED).await? {
            let attribute = |name: &str| event.attributes.get(name).map_or("", String::as_str);
            let matches = [
                ("name", attribute("name").starts_with(text)),
                ("image", is_image(attribute("image"), text)),
            ];
            if let Some((why, _)) = matches.into_iter().find(|(_, matches)| *matches) {
                found.push(Hit {
                    time: milliseconds(event.block_time_nano),
                    id: event.actor_id,
                    why,
                    actor: event.actor,
                });
            }
        }
    }
    found.sort_by(|one, other| other.time.total_cmp(&one.time));
    let has_more = keep_first_of_each_actor(&mut found);
    let is_hex = text.bytes().all(|digit| digit.is_ascii_hexdigit());
    let transaction = match is_hex {
        true => desk.verifier.source().transaction(text).await?,
        false => None,
    };
    if let Some(id) = &transaction {
        desk.verifier.receipt(id).await?;
    }
    Ok(json!({ "ids": found, "has_more": has_more, "is_partial": is_partial, "transaction": transaction }))
}

/// Keeps the first hit of each id, and [`MOST`] hits of each actor. Says whether an actor had more.
fn keep_first_of_each_actor(found: &mut Vec<Hit>) -> bool {
    let (mut shown, mut counts) = (BTreeSet::new(), BTreeMap::<String, usize>::new());
    found.retain(|hit| {
        let count = counts.entry(hit.actor.clone()).or_default();
        *count += usize::from(!shown.contains(&hit.id));
        *count <= MOST && shown.insert(hit.id.clone())
    });
    counts.values().any(|count| *count > MOST)
}

/// Something that a search has found.
#[derive(serde::Serialize)]
struct Hit {
    id: String,
    /// The field that matched, such as `name`.
    why: &'static str,
    /// Whose collector says so, and when, in milliseconds.
    actor: String,
    time: f64,
}

/// What the text stands for by the lookup that all commands use, and the containers of a service, project or image of that name.
async fn looked_up(desk: &Desk, text: &str) -> Result<Vec<Hit>, Failure> {
    let (gatherer, by) = (desk.gatherer(), desk.recorded_by.as_deref());
    let groups = [Index::Service(text), Index::Image(text), Index::Project(text)];
    let groups = try_join_all(groups.map(|index| gatherer.newest_in(index, by))).await?;
    let lookup = match groups.iter().all(Vec::is_empty) {
        true => gatherer.lookup(text, None, by).await?,
        false => gatherer.lookup_in_lists(text, None, by).await?,
    };
    let matches = ["name", "id", "service", "image", "project"].into_iter().zip([lookup.by_name, lookup.by_id].into_iter().chain(groups));
    let hit = |why, one: Match| Hit {
        why,
        actor: actor_of(&one.recorder).to_owned(),
        time: milliseconds(one.time_nano),
        id: one.id,
    };
    Ok(matches.flat_map(|(why, all)| all.into_iter().map(move |one| hit(why, one))).collect())
}
