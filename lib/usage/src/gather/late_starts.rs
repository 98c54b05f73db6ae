//! Finds containers that started before midnight, and whose `start` is in the next day's log. An engine reports a start a little after it
//! happened.

use super::day::{is_container, time_of};
use super::{Gatherer, Question, Recorder};
use e2l_ledger::LogEntry;
use e2l_ledger::event::logs::of_day;
use e2l_ledger::event::{Day, Event};
use e2l_reader::ENTRY_BYTES;
use e2l_reader::Source;

/// Such a `start` is found if it comes onto the ledger within this time after midnight: an hour, in nanoseconds.
const LATEST: i64 = 3_600_000_000_000;

impl<S: Source> Gatherer<'_, S> {
    /// The containers that started before the period's end, according to an actor's log of the day after it.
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

/// The collector and the container, if this entry says that the container started before a moment.
fn start_before(entry: &LogEntry, moment: i64) -> Option<(Recorder, String)> {
    let event = Event::decode(&entry.value).ok()?;
    let is_before = event.action == "start" && event.facts?.started_nano? < moment;
    (is_before && is_container(&event.actor_id))
        .then(|| (Recorder::from(&*entry.provenance.sender), event.actor_id))
}
