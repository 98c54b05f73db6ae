//! Reads what collectors have said about themselves.

use super::histories::AT_ONCE;
use super::{Container, DAY, Dating, Gatherer, Recorder};
use crate::budget::COLLECTOR;
use crate::usage::{Interval, Watch, merged};
use crate::verify::Source;
use e2l_ledger::LogEntry;
use e2l_ledger::event::{Event, Observation};
use futures::{StreamExt, TryStreamExt};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

impl<S: Source> Gatherer<'_, S> {
    /// What collectors say of themselves, without the containers in their inventories.
    pub(super) async fn own_words(&self, recorders: &[Recorder]) -> Result<Vec<Arc<Watch>>, S::Error> {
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

    /// Up to when a collector has reported, in nanoseconds since the Unix epoch. `None` if it never has.
    ///
    /// # Errors
    /// There is no answer, or it is not proven.
    pub async fn last_report(&self, recorder: Recorder) -> Result<Option<i64>, S::Error> {
        Ok(self.watch(recorder, &[], u64::MAX).await?.1.last_word())
    }

    /// A collector's own history. Of its inventories only these containers are kept, whose events are complete up to `height`.
    async fn watch(
        &self,
        recorder: Recorder,
        containers: &[&Container],
        height: u64,
    ) -> Result<(Recorder, Arc<Watch>), S::Error> {
        let ids: BTreeSet<&str> = containers.iter().map(|one| one.id.as_str()).collect();
        let needed = merged(containers.iter().flat_map(|one| one.doubtful_times()).collect());
        let (mut watch, missed) = self.watch_with(&recorder, &ids, &needed, height).await?;
        if !missed.is_empty() {
            self.budget.refund(&recorder.actor, watch.size());
            let needed = merged([needed, missed].concat());
            (watch, _) = self.watch_with(&recorder, &ids, &needed, height).await?;
        }
        Ok((recorder, Arc::new(watch)))
    }

    /// Reads a collector's history, with the routine events of the `needed` times.
    ///
    /// The contract lists routine events no later than their blocks, so a backdated block can hide needed ones. The second result has the times under which they are listed.
    async fn watch_with(
        &self,
        recorder: &Recorder,
        ids: &BTreeSet<&str>,
        needed: &[Interval],
        height: u64,
    ) -> Result<(Watch, Vec<Interval>), S::Error> {
        let (mut watch, mut missed) = (Watch::default(), Vec::new());
        if !self.metering.doubts_unconfirmed_runs {
            watch.trust_unconfirmed_runs();
        }
        let (mut next_position, mut engine_nano) = (0, i64::MIN);
        let note = |entry: LogEntry| {
            let mut event = Event::decode(&entry.value)?;
            // A later sign of life would prolong a run whose end an older answer has left out.
            if entry.provenance.height > height && event.observation != Observation::Gap {
                return Ok(());
            }
            let block_time_nano = entry.provenance.block_time_nano;
            event.time_nano = event
                .time_nano
                .min(self.metering.dating.latest_nano(block_time_nano));
            if self.metering.dating == Dating::ByCollector && event.action == "engine" {
                // The newest host must stay the last one, even if the collector's clock was put back.
                engine_nano = engine_nano.max(event.time_nano);
                event.time_nano = engine_nano;
            }
            let ahead = Interval::new(block_time_nano, event.time_nano);
            if entry.position > next_position
                && ahead.length() > 0
                && ahead.common_with(needed).next().is_some()
            {
                missed.push(Interval::new(
                    block_time_nano.saturating_sub(DAY),
                    event.time_nano,
                ));
            }
            next_position = entry.position + 1;
            let before = watch.size();
            let place = (entry.provenance.height, entry.provenance.index);
            // Above `height` it is not known which containers were recorded again.
            let counts_losses = self.metering.doubts_missing_facts && entry.provenance.height <= height;
            if !(counts_losses && watch.note_loss(&event, place, block_time_nano)) {
                watch.note_in_block(&event, block_time_nano, |id| ids.contains(id));
            }
            self.budget.charge(&recorder.actor, watch.size() - before)
        };
        self.sparse_history(&recorder.own_log(), needed, note).await?;
        if self.metering.corrects_fast_clocks {
            watch.correct_fast_clock();
        }
        Ok((watch, missed))
    }

    /// What collectors say of themselves and of containers.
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
        for recorder in wanted.keys().filter(|one| !recorders.contains(one)) {
            self.budget.charge(&recorder.actor, COLLECTOR)?;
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
        let own = self.own_words(&others).await?;
        watches.extend(others.into_iter().zip(own));
        Ok(watches)
    }
}
