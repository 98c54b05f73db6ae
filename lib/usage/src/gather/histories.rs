//! Reads the histories of single containers.

use super::gatherer::Gatherer;
use super::routine_events::FIRST_PAGE;
use crate::collector::recorder::Recorder;
use crate::interval::{Interval, limit_probe, merged};
use crate::recording::container::{Container, EventRef};
use crate::recording::{duplicates, event_order, reused_ids};
use crate::runs::life_events::{clock_step, is_restated, is_sign_of_life};
use e2l_ledger::event::logs::Index;
use e2l_ledger::event::{Day, Event};
use e2l_ledger::{Action, LogEntry};
use e2l_reader::{Page, SHORT_LOGS_AT_ONCE, Source, Unproven, decoded_size};
use futures::{StreamExt, TryStreamExt};
use std::collections::{BTreeMap, BTreeSet};

/// Each container id costs a request to look up, and an inventory can list invented ids. So if an actor names
/// more than this many ids, they are first checked against its collectors' indexes of containers.
const MAX_UNCHECKED_IDS: usize = 500;
/// The number of index entries that cost about as much to read as one lookup of an id.
const LISTED_PER_ID: u64 = 16;
/// Fewer histories than this are always read one by one.
pub(super) const MANY_HISTORIES: u64 = 1000;
/// The number of collectors whose logs are read concurrently.
pub(super) const AT_ONCE: usize = 8;
/// The actions that affect a container's usage.
const USAGE_ACTIONS: [Action; 8] = [
    Action::Start,
    Action::Die,
    Action::Inspect,
    Action::Pause,
    Action::Unpause,
    Action::Update,
    Action::Gap,
    Action::Clock,
];

impl<S: Source> Gatherer<'_, S> {
    /// Drops the ids that their collector has never recorded. This check is made only for actors with more
    /// than [`MAX_UNCHECKED_IDS`] ids.
    pub(super) async fn recorded(
        &self,
        others: BTreeSet<(Recorder, String)>,
    ) -> Result<BTreeSet<(Recorder, String)>, S::Error> {
        let mut named: BTreeMap<Recorder, Vec<String>> = BTreeMap::new();
        let mut of_actor: BTreeMap<String, usize> = BTreeMap::new();
        for (recorder, id) in others {
            *of_actor.entry(recorder.actor.clone()).or_default() += 1;
            named.entry(recorder).or_default().push(id);
        }
        let checked = futures::stream::iter(named).map(|(recorder, ids)| {
            let is_checked = of_actor
                .get(&recorder.actor)
                .is_some_and(|all| *all > MAX_UNCHECKED_IDS);
            async move {
                let ids = if is_checked {
                    self.listed_of(&recorder, ids).await?
                } else {
                    ids
                };
                Ok::<_, S::Error>(Vec::from_iter(ids.into_iter().map(|id| (recorder.clone(), id))))
            }
        });
        let recorded = checked.buffered(AT_ONCE).try_concat().await?;
        Ok(recorded.into_iter().collect())
    }

    /// Keeps the ids that are in the collector's index of containers. If that index is so long that looking
    /// up every id is cheaper than reading it, keeps all ids.
    async fn listed_of(&self, recorder: &Recorder, ids: Vec<String>) -> Result<Vec<String>, S::Error> {
        let list = Index::Host(&recorder.name).log(&recorder.actor);
        let first = self.verifier.first_of_log(self.chaincode, &list, 1).await?;
        if first.proof.head.length > LISTED_PER_ID * ids.len() as u64 {
            return Ok(ids);
        }
        let (mut unseen, mut listed) = (BTreeSet::from_iter(ids), Vec::new());
        let mut pages = self.verifier.log_pages(self.chaincode, &list);
        while let Some(page) = pages.next().await? {
            self.check_age(&page.block)?;
            let entries = page.proof.entries.iter();
            listed.extend(entries.filter_map(|entry| unseen.take(std::str::from_utf8(&entry.value).ok()?)));
        }
        Ok(listed)
    }

    pub(super) async fn histories(
        &self,
        wanted: BTreeSet<(Recorder, String)>,
    ) -> Result<Vec<Container>, S::Error> {
        let all = wanted.len() as u64;
        let batches = futures::stream::iter(wanted).chunks(SHORT_LOGS_AT_ONCE);
        // One batch at a time: a second would not be polled meanwhile, and could block the checkpoint's lock.
        let begun = batches.map(|batch| self.begin_histories(batch)).buffered(1);
        let begun = begun
            .map_ok(|batch| futures::stream::iter(batch).map(Ok))
            .try_flatten();
        let histories = begun.map_ok(|((recorder, id), first)| self.containers(recorder, id, first));
        let mut histories = std::pin::pin!(histories.try_buffer_unordered(S::SMALL_PAGES_AT_ONCE));
        let (mut containers, mut done) = (Vec::new(), 0);
        while let Some(found) = histories.try_next().await? {
            containers.extend(found);
            done += 1;
            self.verifier.progress("container", done, all);
        }
        Ok(containers)
    }

    /// Reads the first pages of several histories with one request, if the source can answer that.
    async fn begin_histories(
        &self,
        batch: Vec<(Recorder, String)>,
    ) -> Result<Vec<((Recorder, String), Option<Page>)>, S::Error> {
        let logs = Vec::from_iter(batch.iter().map(|(recorder, id)| recorder.recording(id).log()));
        let pages = self
            .verifier
            .first_of_logs(self.chaincode, &logs, FIRST_PAGE)
            .await?;
        Ok(batch.into_iter().zip(pages).collect())
    }

    /// Reads one collector's history of an id, and returns its containers: several if the id was reused.
    async fn containers(
        &self,
        recorder: Recorder,
        id: String,
        first: Option<Page>,
    ) -> Result<Vec<Container>, S::Error> {
        let of = |entries: &[LogEntry]| whole(recorder.clone(), id.clone(), entries, &BTreeSet::new());
        let mut entries = self.entries((&recorder, &id), first, &[]).await?;
        let mut found = of(&entries)?;
        // The first pass skipped routine events such as health checks. Where a run is uncertain, they show
        // that the container was still running, so read the history again with those events.
        let skipping = found.iter().filter(|one| one.skipped > 0);
        let needed = merged(skipping.flat_map(Container::uncertain_times).collect());
        if !needed.is_empty() {
            drop(entries);
            entries = self.entries((&recorder, &id), None, &needed).await?;
            found = of(&entries)?;
        }
        Ok(self.tidied((&recorder, &id), entries, found)?)
    }

    /// Returns the containers in a history's `entries`, put in order and without duplicates. `found` is [`whole`] of them.
    pub(super) fn tidied(
        &self,
        (recorder, id): (&Recorder, &str),
        mut entries: Vec<LogEntry>,
        mut found: Option<Container>,
    ) -> Result<Vec<Container>, Unproven> {
        let of = |entries: &[LogEntry], duplicates: &BTreeSet<u64>| {
            whole(recorder.clone(), id.to_owned(), entries, duplicates)
        };
        let charged = |container: Container| self.memory.charge(container.size).map(|()| container);
        let mut uncertainties = found.as_ref().map(Container::uncertain_times);
        let is_reordered = found.as_ref().is_some_and(|all| all.has_refused_event);
        if is_reordered {
            event_order::restore_order(&mut entries);
            found = of(&entries, &BTreeSet::new())?;
        }
        let is_suspect = found
            .as_ref()
            .is_some_and(|all| all.duplicates.may_have_duplicates);
        let duplicates = match is_suspect {
            true => duplicates::positions(&entries)?,
            false => BTreeSet::new(),
        };
        let parts = match reused_ids::can_be_reused(id) {
            true => reused_ids::split(&entries, &duplicates)?,
            false => vec![reused_ids::Part {
                entries: &entries,
                held: i64::MIN..=i64::MAX,
            }],
        };
        if parts.len() < 2 && duplicates.is_empty() && !is_reordered {
            return Ok(Vec::from_iter(found.map(charged).transpose()?));
        }
        let (mut containers, mut created) = (Vec::new(), BTreeSet::new());
        for part in parts {
            if let Some(mut container) = of(part.entries, &duplicates)? {
                // A container that was recorded as gone and found again counts as another one.
                container.created.take_if(|nano| !created.insert(*nano));
                container.life_events.held_id(part.held);
                container.uncertain_times_override = Some(uncertainties.take().unwrap_or_default());
                containers.push(charged(container)?);
            }
        }
        Ok(containers)
    }

    /// Reads a history. Routine events, such as health checks, are skipped except within the `needed`
    /// intervals.
    async fn entries(
        &self,
        (recorder, id): (&Recorder, &str),
        first: Option<Page>,
        needed: &[Interval],
    ) -> Result<Vec<LogEntry>, S::Error> {
        let (mut entries, mut charged) = (Vec::new(), 0);
        let keep = |entry: LogEntry| {
            let size = entry.value.len() as u64 + decoded_size(&entry.value);
            charged += size;
            entries.push(entry);
            self.memory.charge(size)
        };
        self.sparse_history_from(recorder, (&recorder.recording(id).log(), first), needed, keep)
            .await?;
        self.memory.refund(charged);
        Ok(entries)
    }
}

/// A range can begin with a restatement, which stands for the run's `start`. That `start` may be recorded again after a
/// lost spool, and its day must not put it first.
fn keep_restatement_first(events: &mut [(Day, Event)]) {
    let begins = |event: &Event| matches!(Action::of(&event.action), Action::Start | Action::Running);
    let mut rest = events.iter_mut().skip_while(|(_, event)| !begins(event));
    if let Some((first, event)) = rest.next()
        && Action::of(&event.action) == Action::Running
        && is_restated(event)
    {
        rest.for_each(|(day, _)| *day = (*first).max(*day));
    }
}

/// Builds a container from its whole history; `None` if the history is empty. Events are applied day by day,
/// as when the daily logs are read.
///
/// The events at the positions in `duplicates` are not applied. But such an event can still show that a
/// collector whose spool was restored from a backup knows of the run.
pub(super) fn whole(
    recorder: Recorder,
    id: String,
    entries: &[LogEntry],
    duplicates: &BTreeSet<u64>,
) -> Result<Option<Container>, Unproven> {
    let events = entries.iter().map(|entry| {
        let event = Event::decode(&entry.value)?;
        Ok((
            Day::filed(event.time_nano, entry.provenance.block_time_nano),
            limit_probe(event, entry.provenance.block_time_nano),
        ))
    });
    let mut events: Vec<(Day, Event)> = events.collect::<Result<_, Unproven>>()?;
    keep_restatement_first(&mut events);
    let restated = events.iter().position(|(_, event)| is_restated(event));
    // A restatement is the first record of a run that the entries have no `start` of.
    let is_first_record =
        |at: usize, event: &Event| restated == Some(at) && Action::of(&event.action) == Action::Running;
    let deciding = events
        .iter()
        .zip(entries)
        .enumerate()
        .filter(|(at, ((_, event), _))| {
            USAGE_ACTIONS.contains(&Action::of(&event.action)) || is_first_record(*at, event)
        });
    let deciding = deciding.map(|(_, ((_, event), entry))| EventRef {
        action: event.action.clone(),
        time_nano: event.time_nano,
        transaction: entry.provenance.transaction,
        height: entry.provenance.height,
        block_time_nano: entry.provenance.block_time_nano,
    });
    let mut deciding: Vec<EventRef> = deciding.collect();
    deciding.sort_by_key(|event| event.time_nano);
    deciding.shrink_to_fit();
    let mut placed = events.iter().map(|(_, event)| event).zip(entries).enumerate();
    let last_sign = placed
        .rfind(|(at, (event, _))| is_sign_of_life(&event.action, restated.is_some_and(|first| first < *at)));
    let last_sign = last_sign.map(|(_, (event, entry))| (event_order::first_place(entry), event.time_nano));
    let mut events = Vec::from_iter(events.iter().zip(entries));
    // After a clock was set, days say nothing about the order.
    if !events.iter().any(|((_, event), _)| clock_step(event).is_some()) {
        events.sort_by_key(|((day, _), _)| *day);
    }
    let Some((entry, ((_, first), _))) = entries.first().zip(events.first()) else {
        return Ok(None);
    };
    // `begun` decides which collector's recording of a container is the earliest. So use the real ledger
    // position, not the position of a first attempt that the collector claims.
    let begun = entries.iter().map(event_order::place).min().unwrap_or_default();
    let mut container = Container::new(recorder, id, first, begun);
    for ((_, event), entry) in &events {
        match duplicates.contains(&entry.position) {
            true => container.note_duplicate(),
            false => container.note(event),
        }
    }
    if let Some(last) = entries.iter().max_by_key(|entry| event_order::place(entry)) {
        container
            .life_events
            .recorded_until(last.provenance.block_time_nano);
    }
    container.life_events.last_sign(last_sign);
    container.deciding = deciding;
    container.skipped = entries
        .last()
        .map_or(0, |last| last.position + 1 - entry.position)
        - entries.len() as u64;
    Ok(Some(container))
}
