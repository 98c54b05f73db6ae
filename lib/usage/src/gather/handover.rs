//! Reads one customer's side of an owner's log that several have had in turn (docs/spec/accounts.md, "Hand-overs").
//!
//! A bill leaves out the entries of the other customers' times, and nothing proves what those are. So a container that a
//! missing entry could concern is read from its history, and no time is billed in which a container did not run.

use super::gatherer::Gatherer;
use super::owners::{glance, named, subject};
use crate::interval::Interval;
use e2l_ledger::event::report::Heartbeat;
use e2l_ledger::event::{Event, Subject};
use e2l_ledger::{Action, LogEntry};
use e2l_reader::{Holes, Source, Unproven};
use std::collections::BTreeMap;

/// Returns the time that decides whose an entry is.
fn date(entry: &LogEntry) -> Result<i64, Unproven> {
    if named(entry).is_some() {
        return Ok(entry.provenance.block_time_nano);
    }
    let event = glance(entry)?;
    if matches!(event.subject, Subject::Container(_)) {
        return Ok(event.time_nano);
    }
    let runs = Heartbeat::from_attributes(&Event::decode(&entry.value)?.attributes).unconfirmed;
    Ok(runs.first().map_or(event.time_nano, |run| run.since_nano))
}

/// Where a container's entries lie.
struct Trace {
    /// The runs of consecutive entries that have its first and its last one.
    first: usize,
    last: usize,
    /// Whether the last one is its `destroy`.
    is_removed: bool,
}

impl<S: Source> Gatherer<'_, S> {
    /// Like [`range`](Self::range), without the entries of `foreign` times. The entries of a container whose history must
    /// be read are replaced by its id.
    pub(super) async fn own_side(
        &self,
        log: &[u8],
        since_nano: i64,
        foreign: &[Interval],
    ) -> Result<(Option<LogEntry>, Vec<LogEntry>), S::Error> {
        let (around, all) = self.range_with(log, since_nano, Holes::Allowed).await?;
        let mut entries = Vec::new();
        for entry in all {
            let date = date(&entry)?;
            entries.extend((!foreign.iter().any(|time| time.contains(date))).then_some(entry));
        }
        let mut traces = BTreeMap::<String, Trace>::new();
        let runs = Vec::from_iter(entries.chunk_by(|one, next| one.position + 1 == next.position));
        for (run, entry) in runs
            .iter()
            .enumerate()
            .flat_map(|(run, all)| all.iter().map(move |one| (run, one)))
        {
            if let Subject::Container(id) = subject(entry)? {
                let is_removed = glance(entry).is_ok_and(|event| Action::of(event.action) == Action::Destroy);
                let first = traces.get(id).map_or(run, |known| known.first);
                traces.insert(
                    id.to_owned(),
                    Trace {
                        first,
                        last: run,
                        is_removed,
                    },
                );
            }
        }
        let is_given_up = foreign.last().is_some_and(|time| time.to == i64::MAX);
        let is_at_end = !is_given_up && entries.last().is_some_and(|last| last.position + 1 == around.end);
        let last_run = runs.len().checked_sub(1).filter(|_| is_at_end);

        let before = around.before.filter(|_| foreign.is_empty());
        let mut shown = Vec::from_iter(before.iter().chain(&entries).map(|entry| entry.position));
        // The next entry shows that nothing more has happened to the containers that remain.
        let remains = |trace: &Trace| Some(trace.last) == last_run && !trace.is_removed;
        shown.extend(traces.values().any(remains).then_some(around.end));
        self.verifier.source().disclose(self.chaincode, log, &shown);

        traces.retain(|_, trace| {
            trace.first != trace.last || !trace.is_removed && Some(trace.last) != last_run
        });
        for entry in &mut entries {
            if let Subject::Container(id) = subject(entry)?
                && traces.contains_key(id)
            {
                entry.value = id.as_bytes().to_vec();
            }
        }
        Ok((before, entries))
    }
}
