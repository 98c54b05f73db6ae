//! Reads the collectors' reports about themselves into [`Watch`]es.

use super::gatherer::Gatherer;
use super::histories::AT_ONCE;
use crate::collector::recorder::Recorder;
use crate::collector::watch::Watch;
use crate::interval::{DAY, Interval, latest_nano, merged};
use crate::recording::container::Container;
use crate::recording::event_order;
use crate::recording::event_order::Overtaken;
use e2l_ledger::event::{Event, Observation};
use e2l_ledger::{Action, LogEntry};
use e2l_reader::{ENTRY_BYTES, Source, Unproven};
use futures::{StreamExt, TryStreamExt};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The result of one pass over a collector's own history.
#[derive(Default)]
struct OwnLog {
    watch: Watch,
    /// Intervals whose routine events, such as heartbeats, were skipped but may be needed. The contract dates
    /// a series of routine events no later than their block. So if a block was backdated, a series can seem
    /// to lie outside the needed intervals.
    missed: Vec<Interval>,
    overtaken: Overtaken,
    /// Bytes that were charged against the read limit.
    charged: u64,
}

impl<S: Source> Gatherer<'_, S> {
    /// Reads the reports of several collectors, without the containers in their inventories. The results are
    /// cached.
    pub(super) async fn cached_watches(&self, recorders: &[Recorder]) -> Result<Vec<Arc<Watch>>, S::Error> {
        // Hold the lock while reading, so that concurrent days do not fetch the same history twice.
        let mut known = self.watches.lock().await;
        let missing: Vec<Recorder> = recorders
            .iter()
            .filter(|one| !known.contains_key(one))
            .cloned()
            .collect();
        let read = futures::stream::iter(missing).map(|recorder| self.watch(recorder, &[], u64::MAX));
        let mut read = std::pin::pin!(read.buffer_unordered(AT_ONCE));
        while let Some((recorder, watch)) = read.try_next().await? {
            known.insert(recorder, watch);
        }
        Ok(recorders
            .iter()
            .filter_map(|one| known.get(one).cloned())
            .collect())
    }

    /// Reads the reports of each collector that matches `recorded_by`, which is `ACTOR` or `ACTOR/NAME`. With
    /// [`private_since`](super::gatherer::Gathered::private_since), it reads copies that name no container, if the
    /// contract keeps such.
    ///
    /// # Errors
    /// The source does not answer, or its proof is invalid.
    pub async fn watches_of(
        &self,
        recorded_by: &str,
        private_since: Option<i64>,
    ) -> Result<Vec<(Recorder, Arc<Watch>)>, S::Error> {
        let mut collectors = self.collectors(e2l_reader::actor_of(recorded_by)).await?;
        collectors.retain(|collector| collector.is(recorded_by));
        if let Some(since) = private_since {
            let each = futures::stream::iter(collectors.clone())
                .map(|one| self.private_watch(one, since, Vec::new()));
            let watches: Vec<(Recorder, Arc<Watch>)> = each.buffered(AT_ONCE).try_collect().await?;
            let each = || watches.iter().map(|(_, watch)| watch);
            // A collector of release 0.1.0 names its host only when it starts.
            let lacks_host = |watch: &Arc<Watch>| {
                watch.last_report() >= Some(watch.read_since()) && watch.hosts().is_empty()
            };
            if each().any(|watch| watch.last_report().is_some()) && !each().any(lacks_host) {
                return Ok(watches);
            }
        }
        let watches = self.cached_watches(&collectors).await?;
        Ok(collectors.into_iter().zip(watches).collect())
    }

    /// Returns the time up to which a collector has reported, in nanoseconds since the Unix epoch; `None` if
    /// it has never reported. `private_since` is as for [`watches_of`](Self::watches_of).
    ///
    /// # Errors
    /// The source does not answer, or its proof is invalid.
    pub async fn last_report(
        &self,
        recorder: Recorder,
        private_since: Option<i64>,
    ) -> Result<Option<i64>, S::Error> {
        let (_, watch) = match private_since {
            Some(since) => self.private_watch(recorder, since, Vec::new()).await?,
            None => self.watch(recorder, &[], u64::MAX).await?,
        };
        Ok(watch.last_report())
    }

    /// Reads one collector's reports. Inventory entries are kept only for `containers`, whose events are
    /// complete up to `height`.
    async fn watch(
        &self,
        recorder: Recorder,
        containers: &[&Container],
        height: u64,
    ) -> Result<(Recorder, Arc<Watch>), S::Error> {
        let ids: BTreeSet<&str> = containers.iter().map(|one| one.id.as_str()).collect();
        let mut needed = merged(containers.iter().flat_map(|one| one.uncertain_times()).collect());
        let builder = || WatchBuilder::new(&ids, height);
        let mut read = self.read_own_log(&recorder, builder(), &needed).await?;
        if !read.missed.is_empty() {
            self.memory.refund(read.charged);
            needed = merged([needed, read.missed].concat());
            read = self.read_own_log(&recorder, builder(), &needed).await?;
        }
        if !read.overtaken.is_empty() {
            // Some events were resent and are out of order, so read the history again and merge them in. This
            // pass reads the same pages, so it adds no proofs to a statement file.
            drop(read.watch);
            let mut ordered = builder();
            let note = read.overtaken.merge(|entry| {
                let before = ordered.size();
                ordered.note(entry)?;
                self.memory.charge(ordered.size() - before)
            });
            self.sparse_history(&recorder, &recorder.own_log(), &needed, note)
                .await?;
            self.memory.refund(read.charged);
            read.watch = ordered.finish();
        }
        Ok((recorder, Arc::new(read.watch)))
    }

    /// Reads a collector's own history in ledger order. Routine events, such as heartbeats, are skipped
    /// except within the `needed` intervals.
    async fn read_own_log(
        &self,
        recorder: &Recorder,
        mut builder: WatchBuilder<'_>,
        needed: &[Interval],
    ) -> Result<OwnLog, S::Error> {
        let (mut read, mut next_position) = (OwnLog::default(), 0);
        let note = |entry: LogEntry| {
            let before = builder.size();
            let Some(time_nano) = builder.note(&entry)? else {
                return Ok(());
            };
            let block_time_nano = entry.provenance.block_time_nano;
            let ahead = Interval::new(block_time_nano, time_nano);
            if entry.position > next_position
                && ahead.length() > 0
                && ahead.common_with(needed).next().is_some()
            {
                read.missed
                    .push(Interval::new(block_time_nano.saturating_sub(DAY), time_nano));
            }
            next_position = entry.position + 1;
            let mut grown = builder.size() - before;
            if read.overtaken.note(&entry) {
                grown += 2 * ENTRY_BYTES + entry.value.len() as u64;
            }
            read.charged += grown;
            self.memory.charge(grown)
        };
        self.sparse_history(recorder, &recorder.own_log(), needed, note)
            .await?;
        read.watch = builder.finish();
        Ok(read)
    }

    /// Reads the reports of `recorders` and of the containers' collectors, with the inventory entries of
    /// `containers`.
    pub(super) async fn watches(
        &self,
        recorders: &BTreeSet<Recorder>,
        containers: &[Container],
    ) -> Result<BTreeMap<Recorder, Arc<Watch>>, S::Error> {
        let mut wanted: BTreeMap<Recorder, Vec<&Container>> = BTreeMap::new();
        for container in containers {
            wanted
                .entry(container.recorder.clone())
                .or_default()
                .push(container);
        }
        let (height, _) = self.as_of();
        let read: Vec<_> = wanted
            .iter()
            .map(|(recorder, own)| self.watch(recorder.clone(), own, height))
            .collect();
        let read = futures::stream::iter(read).buffer_unordered(AT_ONCE);
        let mut watches: BTreeMap<_, _> = read.try_collect().await?;
        let others: Vec<Recorder> = recorders
            .iter()
            .filter(|one| !wanted.contains_key(one))
            .cloned()
            .collect();
        let own = self.cached_watches(&others).await?;
        watches.extend(others.into_iter().zip(own));
        Ok(watches)
    }
}

pub(super) struct WatchBuilder<'a> {
    watch: Watch,
    ids: &'a BTreeSet<&'a str>,
    height: u64,
    /// Time of the last `engine` event, nanoseconds since the Unix epoch.
    engine_nano: i64,
}

impl<'a> WatchBuilder<'a> {
    /// Creates a builder that keeps inventory entries only for the containers in `ids`. The events of those
    /// containers are complete up to `height`.
    pub fn new(ids: &'a BTreeSet<&'a str>, height: u64) -> Self {
        Self {
            watch: Watch::default(),
            ids,
            height,
            engine_nano: i64::MIN,
        }
    }

    /// Builds on `watch` instead of an empty one.
    pub fn on(self, watch: Watch) -> Self {
        Self { watch, ..self }
    }

    /// Adds the history's next entry. Returns the event's time as it was applied, or `None` if the event is
    /// ignored.
    ///
    /// # Errors
    /// The entry is not an event.
    pub fn note(&mut self, entry: &LogEntry) -> Result<Option<i64>, Unproven> {
        let mut event = Event::decode(&entry.value)?;
        let is_above = entry.provenance.height > self.height;
        // The containers' events are complete only up to `height`. A report above that height would prolong a
        // run whose end we have not read, so ignore it.
        if is_above && event.observation != Observation::Gap {
            return Ok(None);
        }
        let block_time_nano = entry.provenance.block_time_nano;
        event.time_nano = event.time_nano.min(latest_nano(block_time_nano));
        if Action::of(&event.action) == Action::Engine {
            // Keep the host reports in ledger order, even if the collector's clock was set back.
            self.engine_nano = self.engine_nano.max(event.time_nano);
            event.time_nano = self.engine_nano;
        }
        // Above `height`, treat a lost spool as a plain gap, because we have not read which containers the
        // collector recorded again after the loss.
        if is_above
            || !self
                .watch
                .note_loss(&event, event_order::first_place(entry), block_time_nano)
        {
            self.watch
                .note_in_block(&event, block_time_nano, |id| self.ids.contains(id));
        }
        Ok(Some(event.time_nano))
    }

    /// Returns the estimated memory, in bytes. It never shrinks.
    pub fn size(&self) -> u64 {
        self.watch.size()
    }

    pub fn finish(mut self) -> Watch {
        self.watch.correct_fast_clock();
        self.watch
    }
}
