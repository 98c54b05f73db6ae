//! Finds containers and services that no list leads to, and the events of known ids.

use super::period::DAYS_AT_ONCE;
use super::{Gatherer, Recorder};
use crate::shortened::{brief_gap, shortened};
use crate::verify::{LogRead, SHORT_LOGS_AT_ONCE, Source, Summary, Unproven, only_sent_by};
use borsh::{BorshDeserialize, BorshSerialize};
use e2l_ledger::LogEntry;
use e2l_ledger::attributes::SHORTENED;
use e2l_ledger::event::logs::{of_day, recorded};
use e2l_ledger::event::{Event, EventKind, Glance, Observation};
use e2l_ledger::proof::{FinalHeader, PageEntry};
use futures::{StreamExt, TryStreamExt};
use std::collections::{BTreeMap, BTreeSet};

/// A container or service, as one collector has named it.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, BorshSerialize, BorshDeserialize)]
pub struct Object {
    /// Its whole id.
    pub id: String,
    /// Its name; empty if the event had none. A name of more than 512 bytes is shortened.
    pub name: String,
    /// The collector.
    pub recorder: Recorder,
}

impl Object {
    /// Whether this is its name.
    pub fn is_named(&self, text: &str) -> bool {
        self.name == shortened(text)
    }
}

/// The containers and services that events mention.
#[derive(Debug, Default, BorshSerialize, BorshDeserialize)]
pub struct Objects {
    /// Each with the time of its last event.
    pub found: BTreeMap<Object, i64>,
    /// Ids of objects whose name was lost when an event was shortened.
    pub nameless: BTreeSet<String>,
    /// Events that say that others may be missing, each as [`brief_gap`] leaves it.
    pub gaps: Vec<PageEntry>,
}

impl Objects {
    fn note(&mut self, entry: PageEntry) -> Result<(), Unproven> {
        let Some(Ok(event)) = Glance::of(&entry.value) else {
            return Ok(Event::decode(&entry.value).map(drop)?);
        };
        let attribute = |wanted: &str| {
            event
                .attributes()
                .find_map(|(key, value)| (key == wanted).then_some(value))
        };
        let (name, is_gap) = (attribute("name"), event.observation == Observation::Gap);
        if name.is_none() && attribute(SHORTENED).is_some() {
            self.nameless.insert(event.actor_id.to_owned());
        }
        // A gap may be all that is known of a container.
        if event.subject.local_id().is_some() && (event.kind != EventKind::Collector || is_gap) {
            let old_name = attribute("oldName").filter(|_| event.action == "rename");
            for name in old_name
                .map(|old| old.trim_start_matches('/'))
                .into_iter()
                .chain([name.unwrap_or_default()])
            {
                let object = Object {
                    id: event.actor_id.to_owned(),
                    name: shortened(name).into_owned(),
                    recorder: Recorder::from(&*entry.provenance.sender),
                };
                self.found.insert(object, event.time_nano);
            }
        }
        if is_gap {
            let value = brief_gap(&entry.value)?;
            self.gaps.push(PageEntry { value, ..entry });
        }
        Ok(())
    }

    /// Adds a later day's objects that match the text.
    fn add_matches(&mut self, day: Self, text: &str) {
        let found = day.found.into_iter();
        self.found
            .extend(found.filter(|(object, _)| object.id.starts_with(text) || object.is_named(text)));
        self.nameless.extend(day.nameless);
        self.gaps.extend(day.gaps);
    }
}

impl Summary for Objects {
    const NAME: &str = "objects-2";

    fn push(&mut self, entries: Vec<PageEntry>) -> Result<(), Unproven> {
        entries.into_iter().try_for_each(|entry| self.note(entry))
    }

    fn read(bytes: &[u8]) -> Option<Self> {
        borsh::from_slice(bytes).ok()
    }

    fn write(&self, out: &mut Vec<u8>) -> std::io::Result<()> {
        borsh::to_writer(out, self)
    }
}

impl<S: Source> Gatherer<'_, S> {
    /// All objects whose id begins with the text, or that had it as their name. The first search reads every event. Later searches, for any
    /// text, read only what the shelf lacks. `recorded_by` names an actor: other actors' events are then verified and dropped.
    ///
    /// # Errors
    /// There is no answer, or it is not proven.
    pub async fn search(&self, text: &str, recorded_by: Option<&str>) -> Result<Objects, S::Error> {
        let days = self.days_with_events().await?.into_iter();
        let logs: Vec<_> = days.map(|day| of_day(day).to_vec()).collect();
        let (mut objects, mut done) = (Objects::default(), 0);
        // A collector can date one event on each day since 1970, so short days are read together.
        for some in logs.chunks(SHORT_LOGS_AT_ONCE) {
            let short = self.verifier.short_logs(self.chaincode, some).await?;
            let days = futures::stream::iter(some.iter().zip(short))
                .map(|(log, short)| self.objects_of_day(log, short, recorded_by));
            let mut days = std::pin::pin!(days.buffered(DAYS_AT_ONCE));
            while let Some((day, block)) = days.try_next().await? {
                self.check_age(&block)?;
                objects.add_matches(day, text);
                done += 1;
                (self.progress)("day", done, logs.len() as u64);
            }
        }
        Ok(objects)
    }

    /// The objects of a day's log. `whole` has its entries, if they were read already.
    async fn objects_of_day(
        &self,
        log: &[u8],
        whole: Option<LogRead>,
        recorded_by: Option<&str>,
    ) -> Result<(Objects, FinalHeader), S::Error> {
        let Some(whole) = whole else {
            let (objects, _, block) = self
                .verifier
                .summary(self.chaincode, log, recorded_by, self.shelf)
                .await?;
            return Ok((objects, block));
        };
        let mut objects = Objects::default();
        for page in whole.proofs {
            objects.push(only_sent_by(recorded_by, page.entries))?;
        }
        Ok((objects, whole.block))
    }

    /// All events of some containers and the gaps of whole hosts, in the order of the ledger. Only collectors that `counts` accepts are read.
    /// The hosts' gaps are as [`brief_gap`] leaves them.
    ///
    /// # Errors
    /// There is no answer, or it is not proven.
    pub async fn events_of(
        &self,
        ids: &[String],
        counts: impl Fn(&Recorder) -> bool,
    ) -> Result<Vec<LogEntry>, S::Error> {
        let of_containers = futures::stream::iter(ids).map(async |id| {
            let mut entries = Vec::new();
            let listed = self.log(&recorded(id)).await?;
            let recorders = listed
                .iter()
                .map(|entry| Recorder::from(&*entry.provenance.sender));
            for recorder in recorders.filter(&counts) {
                entries.extend(self.log(&recorder.recording(id).log()).await?);
            }
            Ok::<_, S::Error>(entries)
        });
        let mut entries = of_containers
            .buffered(S::SMALL_PAGES_AT_ONCE)
            .try_concat()
            .await?;
        let collectors = self.collectors().await?.into_iter().filter(&counts);
        let gaps = futures::stream::iter(collectors).map(|collector| self.gaps_of(collector));
        entries.extend(gaps.buffered(S::SMALL_PAGES_AT_ONCE).try_concat().await?);
        entries.sort_by_key(|entry| (entry.provenance.height, entry.provenance.index));
        Ok(entries)
    }

    async fn gaps_of(&self, collector: Recorder) -> Result<Vec<LogEntry>, S::Error> {
        let mut gaps = Vec::new();
        let keep = |entry: LogEntry| {
            if Event::decode(&entry.value)?.observation == Observation::Gap {
                let value = brief_gap(&entry.value)?;
                gaps.push(LogEntry { value, ..entry });
            }
            Ok(())
        };
        self.sparse_history(&collector.own_log(), &[], keep).await?;
        Ok(gaps)
    }
}
