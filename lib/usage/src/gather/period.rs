//! Finds all containers of a period in the actors' daily logs, and caches each day's totals.

use super::day::{DayRecord, is_container, time_of};
use super::fold::{FoldedDay, Sum};
use super::seen::Seen;
use super::{Gatherer, Question, Recorder};
use e2l_ledger::event::Day;
use e2l_ledger::event::logs::{collectors, days, of_day};
use e2l_ledger::{Domain, LogEntry, LogHead};
use e2l_reader::Source;
use futures::future::try_join_all;
use futures::{StreamExt, TryStreamExt};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Version in the cache keys of daily totals. Raise it when their encoding changes, or when the same events
/// yield other totals.
const VERSION: u32 = 1;
/// The number of days that are read concurrently, so that a peer prepares further days while one is computed.
pub(super) const DAYS_AT_ONCE: usize = 3;

/// For each day, the actors whose logs of that day are read.
type Days = BTreeMap<Day, BTreeSet<String>>;

/// The logs and containers to read in order to find all containers of a period.
#[derive(Default)]
struct Plan {
    days: Days,
    /// Containers that ran within the period, but whose `start` may not be in any of `days`.
    further: Vec<(Recorder, String)>,
    /// The collectors whose containers without events can only be found through an inventory in `days`.
    inventory_needed: Vec<Recorder>,
}

impl<S: Source> Gatherer<'_, S> {
    /// Returns the containers that ran within the period, and the collectors whose containers may be
    /// incomplete for lack of an inventory.
    pub(super) async fn of_period(&self, question: Question<'_>) -> Result<(Seen, Vec<Recorder>), S::Error> {
        let mut plan = Plan::default();
        for actor in self.actors(question.recorded_by) {
            self.plan(&actor, question, &mut plan).await?;
        }
        let mut apart = BTreeSet::new();
        loop {
            let mut seen = self.days(&plan.days, question, &apart).await?;
            for (recorder, id) in &plan.further {
                seen.lacks_events(recorder.clone(), id.clone());
            }
            let again = seen.several_days();
            if again.is_empty() {
                plan.inventory_needed
                    .retain(|recorder| !seen.inventoried.contains(recorder));
                return Ok((seen, plan.inventory_needed));
            }
            // These containers appear on several days. Read again and combine their events.
            apart.extend(again);
        }
    }

    /// Adds an actor's days to the plan: those of the period, and those needed to find containers that have
    /// no event in the period.
    async fn plan(&self, actor: &str, question: Question<'_>, plan: &mut Plan) -> Result<(), S::Error> {
        let period = question.period;
        let (first, last) = (Day::of(period.from), Day::of(period.to.saturating_sub(1)));
        let days = self.days_of(actor).await?;
        let next = Day::of(time_of(last).to);
        if days.contains(&next) {
            plan.further
                .extend(self.started_before(actor, next, question).await?);
        }
        let mut read = |day: &Day| {
            plan.days.entry(*day).or_default().insert(actor.to_owned());
        };
        days.iter()
            .filter(|day| (first..=last).contains(day))
            .for_each(&mut read);
        let mut collectors = self.collectors(actor).await?;
        collectors.retain(|one| question.counts(one));
        let watches = self.own_words(&collectors).await?;
        for (collector, watch) in collectors.into_iter().zip(watches) {
            match (watch.first_word(), watch.opening_inventory()) {
                // A replay takes no inventories, so any earlier day may have the start of a container that
                // still runs.
                (None, _) => days.range(..first).for_each(&mut read),
                (_, Some((time_nano, running))) if Day::of(*time_nano) > last => {
                    let began = running
                        .iter()
                        .filter(|one| one.started_nano.is_some_and(|nano| nano < period.to));
                    let began = began.filter(|one| is_container(&one.id));
                    plan.further
                        .extend(began.map(|one| (collector.clone(), one.id.clone())));
                }
                (Some(first_word), _) => {
                    // The collector's last inventory before the period is on the last day on which it
                    // reported, or on the day before.
                    let spoke = watch.last_day(first).into_iter();
                    spoke
                        .flat_map(|spoke| days.range(..=spoke).rev().take(2))
                        .for_each(&mut read);
                    plan.inventory_needed
                        .extend((first_word < period.to).then_some(collector));
                }
            }
        }
        Ok(())
    }

    /// Returns the days that have events, each with the actors that have events on it. `recorded_by` (`ACTOR`
    /// or `ACTOR/NAME`) restricts the result to one actor.
    ///
    /// # Errors
    /// The source does not answer, or its proof is invalid.
    pub async fn days_with_events(&self, recorded_by: Option<&str>) -> Result<Days, S::Error> {
        let (actors, mut all) = (self.actors(recorded_by), Days::new());
        for (actor, days) in actors
            .iter()
            .zip(try_join_all(actors.iter().map(|actor| self.days_of(actor))).await?)
        {
            for day in days {
                all.entry(day).or_default().insert(actor.clone());
            }
        }
        Ok(all)
    }

    /// Returns the days on which an actor has events.
    pub(super) async fn days_of(&self, actor: &str) -> Result<BTreeSet<Day>, S::Error> {
        let entries = self.list(days(actor)).await?;
        Ok(entries
            .iter()
            .filter_map(|entry| Day::parse(std::str::from_utf8(&entry.value).ok()?))
            .collect())
    }

    /// Returns an actor's collectors.
    pub(super) async fn collectors(&self, actor: &str) -> Result<Vec<Recorder>, S::Error> {
        let entries = self.list(collectors(actor)).await?;
        Ok(entries
            .iter()
            .map(|entry| Recorder::from(&*entry.provenance.sender))
            .collect())
    }

    /// Reads a log once, and serves it from memory for later questions.
    async fn list(&self, log: Vec<u8>) -> Result<Arc<[LogEntry]>, S::Error> {
        if let Some(known) = self.lists.lock().await.get(&log) {
            return Ok(Arc::clone(known));
        }
        let entries = self.log(&log).await?.into();
        Ok(Arc::clone(self.lists.lock().await.entry(log).or_insert(entries)))
    }

    async fn days(
        &self,
        days: &Days,
        question: Question<'_>,
        apart: &BTreeSet<u64>,
    ) -> Result<Seen, S::Error> {
        let mut seen = Seen::within(question.period);
        let parts = futures::stream::iter(days.clone()).map(|day| self.day(day, question, apart));
        let mut parts = std::pin::pin!(parts.buffered(DAYS_AT_ONCE));
        let mut done = 0;
        while let Some(part) = parts.try_next().await? {
            seen.note(part);
            self.verifier.memory().charge(seen.size())?;
            done += 1;
            (self.progress)("day", done, days.len() as u64);
        }
        Ok(seen)
    }

    /// Reads one day. If the question wants totals, adds up the containers that lived only on that day, or
    /// takes the totals from the cache.
    async fn day(
        &self,
        (day, actors): (Day, BTreeSet<String>),
        question: Question<'_>,
        apart: &BTreeSet<u64>,
    ) -> Result<FoldedDay, S::Error> {
        let (period, time) = (question.period, time_of(day));
        let Some(by) = question.sum_by else {
            return Ok(FoldedDay::apart(
                self.record(day, &actors, question).await?,
                period,
            ));
        };
        let sum = Sum {
            by,
            of: question.of,
            recorded_by: question.recorded_by,
        };
        // The totals of a partial day are not cached, because they are rarely needed again.
        let is_part = period.common(time) != Some(time);
        let subject = format!("{sum}\n{actors:?}");
        let name = format!("{VERSION}-{day}-{}", Domain::Value.hash(subject.as_bytes()));
        let kept = if is_part { None } else { self.kept(&name) };
        let kept = kept.and_then(|bytes| FoldedDay::read(&bytes));
        if let Some(kept) = kept.filter(|kept| !kept.has_any_of(apart))
            && self.are_heads(day, &kept.rest.heads).await
        {
            let watches = self.own_words(&kept.rest.recorders).await?;
            if kept.rests_on(&watches, time) {
                return Ok(kept);
            }
        }
        let record = self.record(day, &actors, question).await?;
        let watches = self.own_words(&record.recorders).await?;
        let folded = FoldedDay::of(record, (time, period), &watches, sum, apart);
        if !is_part {
            self.keep(&name, || folded.write());
        }
        Ok(folded)
    }

    /// Returns whether the actors' logs of a day still end with these heads. It is false if the peer is
    /// behind or has other logs; the day is then read again.
    async fn are_heads(&self, day: Day, heads: &[(String, LogHead)]) -> bool {
        for (actor, head) in heads {
            let log = of_day(actor, day);
            match self
                .verifier
                .log_pages(self.chaincode, &log)
                .after(head.clone())
                .next()
                .await
            {
                Ok(Some(page)) if page.proof.entries.is_empty() => self.saw(&page.block),
                _ => return false,
            }
        }
        true
    }

    /// Reads the summary of a day's logs, for the collectors that count. Cached entries are not fetched
    /// again.
    async fn record(
        &self,
        day: Day,
        actors: &BTreeSet<String>,
        question: Question<'_>,
    ) -> Result<DayRecord, S::Error> {
        let mut record = DayRecord::default();
        for actor in actors {
            let (of_actor, head, block) = self
                .verifier
                .summary(self.chaincode, &of_day(actor, day), self.shelf)
                .await?;
            self.saw(&block);
            record.append(of_actor);
            record.heads.push((actor.clone(), head));
        }
        record.retain(|recorder| question.counts(recorder));
        Ok(record)
    }

    fn kept(&self, name: &str) -> Option<Vec<u8>> {
        self.shelf?.get(name)
    }

    fn keep(&self, name: &str, content: impl FnOnce() -> Vec<u8>) {
        if let Some(shelf) = self.shelf {
            shelf.put(name, &content());
        }
    }
}
