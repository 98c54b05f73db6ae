//! Scans all events for containers and services that no index finds, and reads the events of known ids.

use super::daily_logs::DAYS_AT_ONCE;
use super::gatherer::Gatherer;
use super::lookup::starts_id;
use crate::collector::recorder::Recorder;
use crate::interval::LedgerPlace;
use crate::newest_gaps::NewestGaps;
use crate::text::{brief_gap, shortened};
use borsh::{BorshDeserialize, BorshSerialize};
use e2l_ledger::event::labels::answers_to;
use e2l_ledger::event::logs::{of_day, recorded};
use e2l_ledger::event::{Event, EventKind, EventRef, Observation};
use e2l_ledger::proof::{FinalHeader, PageEntry};
use e2l_ledger::{Action, LogEntry, Member};
use e2l_reader::{ENTRY_BYTES, LogRead, MemoryUse, SHORT_LOGS_AT_ONCE, Source, Summary, Unproven};
use futures::{StreamExt, TryStreamExt};
use std::collections::BTreeMap;

/// The number of whole histories that are read concurrently.
const HISTORIES_AT_ONCE: usize = 3;

/// A container or service, under one name that a collector has recorded.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, BorshSerialize, BorshDeserialize)]
pub struct Object {
    /// The object's full id.
    pub id: String,
    /// The object's name; empty if the event had none. A name of more than 512 bytes is shortened.
    pub name: String,
    /// The collector that has recorded the object.
    pub recorder: Recorder,
}

impl Object {
    /// Returns whether the object's id begins with `text`. The namespace of a containerd id may be left out.
    pub fn has_id_prefix(&self, text: &str) -> bool {
        starts_id(text, &self.id)
    }

    /// Returns whether `text` matches the object's name, by the rules of [`answers_to`].
    pub fn is_named(&self, text: &str) -> bool {
        answers_to(&self.name, &shortened(text))
    }

    /// Returns the estimated memory, in bytes.
    fn size(&self) -> u64 {
        let texts = [&self.id, &self.name, &self.recorder.actor, &self.recorder.name];
        2 * ENTRY_BYTES + texts.map(String::len).iter().sum::<usize>() as u64
    }
}

/// The containers and services that events mention.
#[derive(Debug, Default, BorshSerialize, BorshDeserialize)]
pub struct Objects {
    /// Each object, with the height and index of its last event, and that event's time.
    pub found: BTreeMap<Object, (LedgerPlace, i64)>,
    /// The newest gap events, reduced by [`brief_gap`]. Objects may be missing within these gaps.
    pub gaps: NewestGaps<PageEntry>,
}

impl Summary for Objects {
    const NAME: &str = "objects-1";

    fn push(&mut self, entry: PageEntry) -> Result<u64, Unproven> {
        let (sender, mut grown) = (entry.provenance.sender.clone(), 0);
        let Some(Ok(event)) = EventRef::of(&entry.value) else {
            return Ok(Event::decode(&entry.value).map(|_| 0)?);
        };
        let attribute = |wanted: &str| {
            event
                .attributes()
                .find_map(|(key, value)| (key == wanted).then_some(value))
        };
        let (name, is_gap) = (attribute("name"), event.observation == Observation::Gap);
        let place = (entry.provenance.height, entry.provenance.index);
        // Gaps count too: a gap may be all that is known of a container.
        if event.subject.local_id().is_some() && (event.kind != EventKind::Collector || is_gap) {
            let old_name = attribute("oldName").filter(|_| Action::of(event.action) == Action::Rename);
            for name in old_name
                .map(|old| old.trim_start_matches('/'))
                .into_iter()
                .chain([name.unwrap_or_default()])
            {
                let object = Object {
                    id: event.actor_id.to_owned(),
                    name: shortened(name).into_owned(),
                    recorder: Recorder::from(&*sender),
                };
                let size = object.size();
                if self.found.insert(object, (place, event.time_nano)).is_none() {
                    grown += size;
                }
            }
        }
        if is_gap {
            let value = brief_gap(&entry.value)?;
            self.gaps.add(&sender.actor, place, PageEntry { value, ..entry });
        }
        Ok(grown)
    }
}

impl Objects {
    /// Adds the objects of a later day for which `matches` is true, and that day's gaps.
    fn add_matches(
        &mut self,
        day: Self,
        matches: impl Fn(&Object) -> bool,
        memory: &MemoryUse,
    ) -> Result<(), Unproven> {
        for (object, last) in day.found.into_iter().filter(|(object, _)| matches(object)) {
            let size = object.size();
            if self.found.insert(object, last).is_none() {
                memory.charge(size)?;
            }
        }
        self.gaps.append(day.gaps);
        Ok(())
    }
}

impl<S: Source> Gatherer<'_, S> {
    /// Scans all events for the objects that match, and returns each once per name that it had. Later
    /// searches fetch only what the cache lacks. `recorded_by` restricts the scan to one actor.
    ///
    /// # Errors
    /// The source does not answer, its proof is invalid, or the read limit is exceeded.
    pub async fn search(
        &self,
        matches: impl Fn(&Object) -> bool,
        recorded_by: Option<&str>,
    ) -> Result<Objects, S::Error> {
        let days = self.days_with_events(recorded_by).await?;
        let logs = days
            .iter()
            .flat_map(|(day, actors)| actors.iter().map(|actor| of_day(actor, *day)));
        let (logs, memory) = (Vec::from_iter(logs), self.verifier.memory());
        let (mut objects, mut done) = (Objects::default(), 0);
        // A collector could date one event on each day since 1970, and so create thousands of tiny logs.
        // Therefore read many short logs with one request.
        for some in logs.chunks(SHORT_LOGS_AT_ONCE) {
            let short = self.verifier.short_logs(self.chaincode, some).await?;
            let days = some
                .iter()
                .zip(short)
                .map(|(log, short)| self.objects_of_day(log, short));
            let days = futures::stream::iter(Vec::from_iter(days));
            let mut days = std::pin::pin!(days.buffered(DAYS_AT_ONCE));
            while let Some((day, block)) = days.try_next().await? {
                self.check_age(&block)?;
                objects.add_matches(day, &matches, &memory)?;
                done += 1;
                self.verifier.progress("day", done, logs.len() as u64);
            }
        }
        Ok(objects)
    }

    /// Returns the objects in a daily log. `whole` has the log's entries, if they were read already.
    async fn objects_of_day(
        &self,
        log: &[u8],
        whole: Option<LogRead>,
    ) -> Result<(Objects, FinalHeader), S::Error> {
        let Some(whole) = whole else {
            let (objects, _, block) = self.verifier.summary(self.chaincode, log, self.shelf).await?;
            return Ok((objects, block));
        };
        let mut objects = Objects::default();
        for entry in whole.proofs.into_iter().flat_map(|page| page.entries) {
            objects.push(entry)?;
        }
        Ok((objects, whole.block))
    }

    /// Returns all events of the containers `ids`, in ledger order. The result also has the newest host-wide
    /// gaps for which `matters` is true, reduced by [`brief_gap`]. Only the collectors for which `counts` is
    /// true are read.
    ///
    /// # Errors
    /// The source does not answer, or its proof is invalid.
    pub async fn events_of(
        &self,
        ids: &[String],
        counts: impl Fn(&Recorder) -> bool,
        matters: impl Fn(&Event, &Member) -> bool,
    ) -> Result<Vec<LogEntry>, S::Error> {
        self.memory.reset();
        let of_containers = futures::stream::iter(ids).map(|id| self.recordings_of(id, &counts));
        let mut entries = of_containers.buffered(HISTORIES_AT_ONCE).try_concat().await?;
        let mut collectors = Vec::new();
        for actor in self.actors(None) {
            collectors.extend(self.collectors(&actor).await?.into_iter().filter(&counts));
        }
        let collectors = futures::stream::iter(collectors);
        let of_hosts = collectors.map(|collector| self.gaps_of(collector, &matters));
        let mut of_hosts = std::pin::pin!(of_hosts.buffered(S::SMALL_PAGES_AT_ONCE));
        let mut gaps = NewestGaps::default();
        while let Some(of_host) = of_hosts.try_next().await? {
            gaps.append(of_host);
        }
        entries.extend(gaps.into_vec());
        entries.sort_by_key(|entry| (entry.provenance.height, entry.provenance.index));
        Ok(entries)
    }

    /// Reads the events of one container from each collector that `counts` accepts.
    async fn recordings_of(
        &self,
        id: &str,
        counts: impl Fn(&Recorder) -> bool,
    ) -> Result<Vec<LogEntry>, S::Error> {
        let listed = self.log(&recorded(id)).await?.into_iter();
        let recorders = listed.map(|entry| Recorder::from(&*entry.provenance.sender));
        let mut entries = Vec::new();
        for recorder in recorders.filter(counts) {
            let history = self.log(&recorder.recording(id).log()).await?;
            let size: u64 = history
                .iter()
                .map(|entry| ENTRY_BYTES + entry.value.len() as u64)
                .sum();
            self.memory.charge(size)?;
            entries.extend(history);
        }
        Ok(entries)
    }

    async fn gaps_of(
        &self,
        collector: Recorder,
        matters: impl Fn(&Event, &Member) -> bool,
    ) -> Result<NewestGaps<LogEntry>, S::Error> {
        let mut gaps = NewestGaps::default();
        let keep = |entry: LogEntry| {
            let event = Event::decode(&entry.value)?;
            if event.observation == Observation::Gap && matters(&event, &entry.provenance.sender) {
                let place = (entry.provenance.height, entry.provenance.index);
                let value = brief_gap(&entry.value)?;
                gaps.add(&collector.actor, place, LogEntry { value, ..entry });
            }
            Ok(())
        };
        self.sparse_history(&collector, &collector.own_log(), &[], keep)
            .await?;
        Ok(gaps)
    }
}
