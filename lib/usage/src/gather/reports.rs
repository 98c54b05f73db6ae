//! Reads a collector's [`Watch`] from the contract's copies of its reports, which name no container: those of a period,
//! and one heartbeat.

use super::gatherer::Gatherer;
use super::owners::range_start;
use super::watches::WatchBuilder;
use crate::collector::recorder::Recorder;
use crate::collector::watch::Watch;
use crate::recording::event_order::{first_place, place};
use e2l_ledger::LogEntry;
use e2l_ledger::event::Event;
use e2l_ledger::event::logs::{heartbeats, reports};
use e2l_ledger::event::report::Heartbeat;
use e2l_reader::{Source, Unproven};
use std::collections::BTreeSet;
use std::sync::Arc;

impl<S: Source> Gatherer<'_, S> {
    /// Reads the reports that concern the time from `since_nano` on. `doubts` are the collector's entries in an owner's
    /// log that name unconfirmed runs.
    pub(super) async fn private_watch(
        &self,
        recorder: Recorder,
        since_nano: i64,
        doubts: Vec<LogEntry>,
    ) -> Result<(Recorder, Arc<Watch>), S::Error> {
        let (before, mut entries) = self
            .range(&reports(&recorder.actor, &recorder.name), since_nano)
            .await?;
        entries.retain(|entry| !self.is_excluded(entry));
        let mut unconfirmed = Vec::new();
        if let Some(mut last) = self.last_heartbeat(&recorder).await? {
            let parts = doubts.iter().filter(|doubt| place(doubt) == place(&last));
            for part in parts.chain([&last]) {
                unconfirmed.extend(Heartbeat::from_attributes(&decoded(part)?.attributes).unconfirmed);
            }
            let whole = Heartbeat {
                unconfirmed: unconfirmed.clone(),
                ..Heartbeat::default()
            };
            let attributes = whole.attributes();
            last.value = Event {
                attributes,
                ..decoded(&last)?
            }
            .encode();
            entries.push(last);
        }
        entries.sort_by_cached_key(first_place);
        let ids = BTreeSet::from_iter(unconfirmed.iter().map(|run| run.id.as_str()));
        let mut builder =
            WatchBuilder::new(&ids, u64::MAX).on(Watch::since(range_start(since_nano), before.is_some()));
        for entry in &entries {
            builder.note(entry)?;
        }
        Ok((recorder, Arc::new(builder.finish())))
    }

    /// Reads a collector's last heartbeat or inventory that is not excluded.
    async fn last_heartbeat(&self, recorder: &Recorder) -> Result<Option<LogEntry>, S::Error> {
        let (log, mut height) = (heartbeats(&recorder.actor, &recorder.name), u64::MAX);
        while let Some(last) = self.last_entry(&log, height).await? {
            match self.excluded.iter().find(|one| one.covers(&last.provenance)) {
                Some(exclusion) => height = exclusion.heights.start().saturating_sub(1),
                None => return Ok(Some(last)),
            }
        }
        Ok(None)
    }
}

fn decoded(entry: &LogEntry) -> Result<Event, Unproven> {
    Ok(Event::decode(&entry.value)?)
}
