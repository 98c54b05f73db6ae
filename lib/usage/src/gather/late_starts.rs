//! Finds containers that started before midnight, and whose `start` is in the next day's log. An engine
//! reports a start a little after it happened.

use super::day::{is_container, time_of};
use super::{Gatherer, Question, Recorder};
use e2l_ledger::LogEntry;
use e2l_ledger::event::logs::of_day;
use e2l_ledger::event::{Day, Event};
use e2l_reader::ENTRY_BYTES;
use e2l_reader::Source;

/// How long after midnight a delayed `start` of the previous day is searched for: one hour, in nanoseconds.
const LATEST: i64 = 3_600_000_000_000;

impl<S: Source> Gatherer<'_, S> {
    /// Finds containers that started before the period's end, but whose `start` is in an actor's log of
    /// `day`, the day after the period. A container engine reports a start slightly after it happened.
    pub(super) async fn started_before(
        &self,
        actor: &str,
        day: Day,
        question: Question<'_>,
    ) -> Result<Vec<(Recorder, String)>, S::Error> {
        let (log, latest) = (of_day(actor, day), time_of(day).from.saturating_add(LATEST));
        let first = self.verifier.first_of_log(self.chaincode, &log, u64::MAX).await?;
        let (mut page, length) = (Vec::from_iter(first.proof.log_entries()), first.proof.head.length);
        let (mut started, mut read) = (Vec::new(), 0);
        loop {
            let found = page
                .iter()
                .filter_map(|entry| start_before(entry, question.period.to));
            for (recorder, id) in found {
                self.memory.charge(2 * (ENTRY_BYTES + id.len() as u64))?;
                started.push((recorder, id));
            }
            read += page.len() as u64;
            let is_late = page
                .last()
                .is_none_or(|last| last.provenance.block_time_nano >= latest);
            if is_late || read >= length {
                return Ok(started);
            }
            page = self
                .verifier
                .start_of_range(self.chaincode, &log, read..length)
                .await?;
        }
    }
}

/// Returns the collector and the container id, if the entry reports that a container started before `moment`.
fn start_before(entry: &LogEntry, moment: i64) -> Option<(Recorder, String)> {
    let event = Event::decode(&entry.value).ok()?;
    let is_before = event.action == "start" && event.facts?.started_nano? < moment;
    (is_before && is_container(&event.actor_id))
        .then(|| (Recorder::from(&*entry.provenance.sender), event.actor_id))
}
