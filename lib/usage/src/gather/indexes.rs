//! Finds the containers of a period in the events contract's indexes. Only the end of each index is read, so
//! the cost does not grow with the ledger's age.

use super::gatherer::{Gatherer, Question};
use crate::collector::recorder::Recorder;
use crate::days::period::PeriodContainers;
use crate::days::summary::is_container;
use crate::interval::DAY;
use e2l_ledger::event::Event;
use e2l_ledger::event::logs::Index;
use e2l_ledger::event::report::Heartbeat;
use e2l_ledger::{LogEntry, StateKey};
use e2l_reader::Source;
use futures::future::try_join_all;
use futures::{StreamExt, TryStreamExt};

/// Maximum age of a running container's last index entry, in nanoseconds. A collector of release 0.1.0 renews the entry
/// every week. Three days are added: the collector may check its containers only once a day, its clock may be a day
/// ahead, and the contract indexes a container only once a day.
pub(super) const FILED_WITHIN: i64 = 10 * DAY;
/// The number of entries in an index's first page. Most indexes are shorter.
const FIRST_PAGE: u64 = 16;

impl<S: Source> Gatherer<'_, S> {
    /// Returns the containers in these indexes that may have run within the period or after it, and whether
    /// the indexes were read from their start.
    pub(super) async fn listed(
        &self,
        lists: &[Index<'_>],
        question: Question<'_>,
    ) -> Result<(PeriodContainers, bool), S::Error> {
        let from = question.period.from;
        let (found, is_whole) = self.listed_since(lists, question, from).await?;
        if is_whole || !self.looks_back {
            return Ok((found, is_whole));
        }
        // A collector renews no entries while it cannot read its container engine.
        match self.confirmed_until(question.recorded_by, from).await? {
            Some(confirmed) if confirmed < from => self.listed_since(lists, question, confirmed).await,
            _ => Ok((found, is_whole)),
        }
    }

    /// Returns the time up to which the collectors' newest heartbeats confirm all their runs. Collectors that
    /// have been silent since before `heard_nano` do not count. `None` if no collector counts.
    ///
    /// # Errors
    /// The source does not answer, or its proof is invalid.
    pub async fn confirmed_until(
        &self,
        recorded_by: Option<&str>,
        heard_nano: i64,
    ) -> Result<Option<i64>, S::Error> {
        let mut collectors = Vec::new();
        for actor in self.actors(recorded_by) {
            collectors.extend(self.collectors(&actor).await?);
        }
        collectors.retain(|collector| recorded_by.is_none_or(|wanted| collector.is(wanted)));
        let each = futures::stream::iter(collectors).map(|collector| self.newest_heartbeat(collector));
        let heartbeats: Vec<_> = each.buffered(S::SMALL_PAGES_AT_ONCE).try_collect().await?;
        let heard = heartbeats
            .iter()
            .flatten()
            .filter(|event| event.time_nano >= heard_nano);
        let confirmed = heard.map(|event| {
            let runs = Heartbeat::of(event).unwrap_or_default().unconfirmed;
            runs.iter()
                .map(|run| run.since_nano)
                .fold(event.time_nano, i64::min)
        });
        Ok(confirmed.min())
    }

    /// Reads a collector's newest heartbeat from the contract's state, where the block's time precedes it.
    async fn newest_heartbeat(&self, collector: Recorder) -> Result<Option<Event>, S::Error> {
        let key = StateKey::value(self.chaincode, format!("heartbeat/{collector}").as_bytes());
        let (value, _) = self.verifier.state_value(&key).await?;
        Ok(value.and_then(|value| Event::decode(value.get(size_of::<i64>()..)?).ok()))
    }

    /// Like [`listed`](Self::listed), for the containers that were confirmed to run at or after `from_nano`.
    async fn listed_since(
        &self,
        lists: &[Index<'_>],
        question: Question<'_>,
        from_nano: i64,
    ) -> Result<(PeriodContainers, bool), S::Error> {
        let mut readings = Vec::new();
        for list in lists {
            // Read the index of ids from its start. If the value is the id of an old container, we must know
            // that, so that a newer container with this value as its name does not match.
            let since = match list {
                Index::Short(_) => 0,
                _ => from_nano.saturating_sub(FILED_WITHIN),
            };
            readings.extend(
                self.actors(question.recorded_by)
                    .iter()
                    .map(|actor| self.filed_since(list.log(actor), since)),
            );
        }
        let (mut found, mut is_whole) = (PeriodContainers::within(question.period), true);
        for (first, entries) in try_join_all(readings).await? {
            is_whole &= first == 0;
            for entry in entries {
                let id = String::from_utf8_lossy(&entry.value).into_owned();
                if is_container(&id) {
                    found.name(Recorder::from(&*entry.provenance.sender), id);
                }
            }
        }
        Ok((found, is_whole))
    }

    /// Reads the entries of a log whose blocks are dated `since_nano` or later. Returns the position of the
    /// first such entry, which is found by binary search, and the entries.
    async fn filed_since(&self, log: Vec<u8>, since_nano: i64) -> Result<(u64, Vec<LogEntry>), S::Error> {
        let is_older = |entry: &LogEntry| entry.provenance.block_time_nano < since_nano;
        let is_wanted =
            |entry: &LogEntry| self.is_visible(entry) && entry.provenance.block_time_nano <= self.listed_nano;
        let page = self
            .verifier
            .first_of_log(self.chaincode, &log, FIRST_PAGE)
            .await?;
        self.check_age(&page.block)?;
        let length = page.proof.head.length;
        let mut entries = Vec::from_iter(
            page.proof
                .log_entries()
                .take_while(|entry| entry.position < FIRST_PAGE),
        );
        let mut first = entries.drain(..entries.partition_point(is_older)).len() as u64;
        let mut end = if entries.is_empty() { length } else { first };
        while first < end {
            let middle = first.midpoint(end);
            match self
                .verifier
                .start_of_range(self.chaincode, &log, middle..middle + 1)
                .await?
                .iter()
                .all(is_older)
            {
                true => first = middle + 1,
                false => end = middle,
            }
        }
        while let next = first + entries.len() as u64
            && next < length
            && entries.last().is_none_or(is_wanted)
        {
            entries.extend(
                self.verifier
                    .start_of_range(self.chaincode, &log, next..length)
                    .await?,
            );
        }
        entries.retain(is_wanted);
        Ok((first, entries))
    }
}
