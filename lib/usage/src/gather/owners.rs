//! Reads a project's containers from one range of its owner's log (docs/spec/billing.md, "What is read").

use super::gatherer::{Gatherer, Question, Read, Route};
use super::histories::{AT_ONCE, MANY_HISTORIES};
use super::indexes::FILED_WITHIN;
use super::sorter::{Sorted, Sorter};
use crate::collector::recorder::Recorder;
use crate::days::period::PeriodContainers;
use crate::interval::DAY;
use crate::recording::container::Container;
use crate::recording::key::Filter;
use crate::recording::reused_ids::can_be_reused;
use e2l_ledger::LogEntry;
use e2l_ledger::event::logs::Owner;
use e2l_ledger::event::{EventError, EventRef, Subject};
use e2l_ledger::proof::ConfigVersion;
use e2l_reader::{BlockBound, ENTRY_BYTES, Holes, Source, Surroundings, Unproven, actor_of};
use futures::{StreamExt, TryStreamExt};
use std::collections::BTreeSet;

/// Returns the time of the first block that can concern a period from `since_nano` on. A running container is restated
/// every day, its collector's clock may be a day ahead, and one day is spare.
pub(super) fn range_start(since_nano: i64) -> i64 {
    since_nano.saturating_sub(3 * DAY)
}

/// Reads an entry of the log that says up to when an owner's log may lack containers.
fn time_in(entry: LogEntry) -> Option<i64> {
    Some(i64::from_be_bytes(entry.value.try_into().ok()?))
}

/// Returns the time after which a period can begin whose containers an owner's log has, given such an entry's time.
fn complete_after(lacks_until: i64) -> i64 {
    match lacks_until {
        0 => i64::MIN,
        until => until.saturating_add(FILED_WITHIN),
    }
}

/// Returns an entry's memory, in bytes.
pub(super) fn size_of_entry(entry: &LogEntry) -> u64 {
    ENTRY_BYTES + entry.value.len() as u64
}

pub(super) fn subject(entry: &LogEntry) -> Result<Subject<'_>, Unproven> {
    named(entry).map_or_else(|| glance(entry).map(|event| event.subject), Ok)
}

/// Returns the container whose id an entry has in place of an event. Its history must then be read.
pub(super) fn named(entry: &LogEntry) -> Option<Subject<'_>> {
    Subject::of(std::str::from_utf8(&entry.value).ok()?).filter(|id| matches!(id, Subject::Container(_)))
}

pub(super) fn glance(entry: &LogEntry) -> Result<EventRef<'_>, Unproven> {
    Ok(EventRef::of(&entry.value).unwrap_or(Err(EventError::Missing("event")))?)
}

impl<S: Source> Gatherer<'_, S> {
    /// Reads a question's containers from their owner's log; `None` if that is not the route, or the log may lack some.
    pub(super) async fn of_owner(&self, question: Question<'_>) -> Result<Option<Read>, S::Error> {
        let owner = question.of.and_then(|filter| filter.owner());
        let (Route::Owners { counts_containers }, Some(owner), Some(recorded_by)) =
            (self.route, owner, question.recorded_by)
        else {
            return Ok(None);
        };
        let (actor, since) = (actor_of(recorded_by), question.period.from);
        let incomplete = self.last_entry(&owner.incomplete(actor), u64::MAX).await?;
        let opened = incomplete.as_ref().map(|entry| entry.provenance.height);
        let Some(lacks_until) = incomplete
            .and_then(time_in)
            .filter(|until| complete_after(*until) < since)
        else {
            return Ok(None);
        };
        let (log, foreign) = (owner.log(actor), self.foreign.get(&owner));
        let new = |settles_early| Sorter::new(self, question, &owner, counts_containers, settles_early);
        let mut sorter = new(foreign.is_none());
        let before = match foreign {
            Some(foreign) => {
                let (before, entries) = self.own_side(&log, since, foreign).await?;
                self.memory.reset();
                entries.into_iter().try_for_each(|entry| sorter.add(entry))?;
                before
            }
            None => {
                let mut around = self
                    .each_in_range(&log, since, Holes::Refused, |entry| sorter.add(entry))
                    .await?;
                if sorter.is_overtaken {
                    self.memory.reset();
                    sorter = new(false);
                    around = self
                        .each_in_range(&log, since, Holes::Refused, |entry| sorter.add(entry))
                        .await?;
                }
                around.before
            }
        };
        let mut heights = Vec::from_iter(before.iter().map(|entry| entry.provenance.height));
        heights.extend(&sorter.heights);
        heights.extend(opened.filter(|_| heights.is_empty()));
        // The entries that would show which contracts have appended may be another customer's.
        let is_whole = foreign.is_none_or(Vec::is_empty);
        if is_whole && !self.is_kept_by_each_contract(&heights) {
            self.memory.reset();
            return Ok(None);
        }
        let Sorted {
            mut containers,
            lacking,
            doubts,
        } = sorter.finish()?;
        let shared_histories = foreign.map(|_| (owner, lacking.clone())).into_iter().collect();
        containers.extend(self.histories(lacking).await?);
        let watches = futures::stream::iter(doubts)
            .map(|(recorder, doubts)| self.private_watch(recorder, since, doubts));
        Ok(Some(Read {
            containers,
            watches: watches.buffered(AT_ONCE).try_collect().await?,
            found: PeriodContainers::within(question.period),
            is_listed: is_whole && before.is_none() && lacks_until == 0,
            without_inventory: Vec::new(),
            shared_histories,
        }))
    }

    /// Moves the finished containers of a whole project from `wanted` to the result. In the owner's log, their events cost
    /// half of what their histories would.
    pub(super) async fn finished_of_owner(
        &self,
        question: Question<'_>,
        wanted: &mut BTreeSet<(Recorder, String)>,
    ) -> Result<Vec<Container>, S::Error> {
        let owner = question.of.and_then(Filter::whole_owner);
        let Some(owner) =
            owner.filter(|_| self.route == Route::Indexes && wanted.len() as u64 >= MANY_HISTORIES)
        else {
            return Ok(Vec::new());
        };
        let (mut finished, since) = (Vec::new(), question.period.from);
        for actor in BTreeSet::from_iter(wanted.iter().map(|(recorder, _)| recorder.actor.clone())) {
            let mut sorter = Sorter::new(self, question, &owner, true, true);
            self.each_in_range(&owner.log(&actor), since, Holes::Refused, |entry| {
                sorter.add(entry)
            })
            .await?;
            if sorter.is_overtaken || !self.is_kept_by_each_contract(&sorter.heights) {
                continue;
            }
            // The owner's log lacks health checks, which shorten uncertain times, and other containers with the same id.
            let is_final = |one: &Container| {
                one.is_over() && one.uncertain_times().is_empty() && !can_be_reused(&one.id)
            };
            let found = sorter.finish()?.containers.into_iter();
            finished.extend(
                found.filter(|one| is_final(one) && wanted.remove(&(one.recorder.clone(), one.id.clone()))),
            );
        }
        Ok(finished)
    }

    /// Returns for each filter the time after which its owner's log has all that `actor` records. Up to then, release
    /// 0.1.0 has recorded its containers, or filed them.
    ///
    /// # Errors
    /// The source does not answer, or its proof is invalid.
    pub async fn private_after(&self, actor: &str, filters: &[Filter]) -> Result<Vec<i64>, S::Error> {
        let indexes = Vec::from_iter(filters.iter().filter_map(|filter| filter.lists()?.pop()));
        let owners = indexes.iter().filter_map(|index| Owner::listed_in(*index));
        let logs = Vec::from_iter(owners.map(|owner| owner.incomplete(actor)));
        let short = self.verifier.short_logs(self.chaincode, &logs).await?;
        let mut times = Vec::new();
        for ((log, read), index) in logs.iter().zip(short).zip(indexes) {
            let last = match read {
                Some(mut read) => read.entries.pop(),
                None => self.last_entry(log, u64::MAX).await?,
            };
            let lacks_until = match last {
                Some(entry) => time_in(entry),
                None => (self.last_entry(&index.log(actor), u64::MAX).await?)
                    .map(|filed| filed.provenance.block_time_nano),
            };
            times.push(complete_after(lacks_until.unwrap_or(0)));
        }
        Ok(times)
    }

    /// Returns whether each events contract since the first of these ascending heights has appended at one of them. The
    /// actors can replace the contract by one that keeps no owners' logs.
    fn is_kept_by_each_contract(&self, heights: &[u64]) -> bool {
        let versions = self.verifier.anchor().versions();
        let digest = |version: &ConfigVersion| {
            let mut contracts = version.config.chaincodes.iter();
            contracts
                .find(|one| one.name == self.chaincode)
                .map(|one| one.digest)
        };
        let same = versions.chunk_by(|one, next| digest(one) == digest(next));
        let starts = same.filter_map(|same| Some(same.first()?.from));
        let starts = Vec::from_iter(
            starts.filter(|from| Some(from) > heights.first() && *from <= self.visible().height),
        );
        let ends = starts.iter().skip(1).chain([&u64::MAX]);
        starts.iter().zip(ends).all(|(from, to)| {
            let next = heights.get(heights.partition_point(|height| height < from));
            next.is_some_and(|height| height < to)
        })
    }

    pub(super) fn is_excluded(&self, entry: &LogEntry) -> bool {
        self.excluded.iter().any(|one| one.covers(&entry.provenance))
    }

    fn visible(&self) -> BlockBound {
        BlockBound {
            height: self.up_to.unwrap_or(u64::MAX),
            time_nano: self.closed_nano,
        }
    }

    /// Reads a log's entries that can concern a period from `since_nano` on, and the last one before them.
    pub(super) async fn range(
        &self,
        log: &[u8],
        since_nano: i64,
    ) -> Result<(Option<LogEntry>, Vec<LogEntry>), S::Error> {
        let (around, entries) = self.range_with(log, since_nano, Holes::Refused).await?;
        Ok((around.before, entries))
    }

    pub(super) async fn range_with(
        &self,
        log: &[u8],
        since_nano: i64,
        holes: Holes,
    ) -> Result<(Surroundings, Vec<LogEntry>), S::Error> {
        let mut entries = Vec::new();
        let keep = |entry: LogEntry| {
            self.memory.charge(size_of_entry(&entry))?;
            entries.push(entry);
            Ok(())
        };
        let around = self.each_in_range(log, since_nano, holes, keep).await?;
        Ok((around, entries))
    }

    async fn each_in_range(
        &self,
        log: &[u8],
        since_nano: i64,
        holes: Holes,
        each: impl FnMut(LogEntry) -> Result<(), Unproven>,
    ) -> Result<Surroundings, S::Error> {
        let until = self.visible();
        let after = BlockBound {
            time_nano: range_start(since_nano).saturating_sub(1).min(until.time_nano),
            ..until
        };
        let read = self
            .verifier
            .log_between((self.chaincode, log), [after, until], holes, each);
        let around = read.await?;
        self.check_age(&around.block)?;
        Ok(around)
    }

    /// Reads a log's last entry up to a height.
    pub(super) async fn last_entry(&self, log: &[u8], height: u64) -> Result<Option<LogEntry>, S::Error> {
        let until = BlockBound {
            height: height.min(self.visible().height),
            ..self.visible()
        };
        let read = self
            .verifier
            .log_between((self.chaincode, log), [until; 2], Holes::Refused, |_| Ok(()));
        let around = read.await?;
        self.check_age(&around.block)?;
        Ok(around.before)
    }
}
