//! Finds all containers of a period in the actors' daily logs, and caches each day's totals.

use super::gatherer::{Gatherer, Question};
use super::histories::MANY_HISTORIES;
use crate::collector::recorder::Recorder;
use crate::days::period::PeriodContainers;
use crate::days::summary::{DaySummary, is_container};
use crate::days::totals::{DayTotals, Grouping};
use crate::interval::time_of;
use crate::meters::Meter;
use e2l_ledger::event::logs::{collectors, days, of_day};
use e2l_ledger::event::{Day, Event};
use e2l_ledger::{Action, Domain, LogEntry, LogHead};
use e2l_reader::{ENTRY_BYTES, Source};
use futures::future::try_join_all;
use futures::{StreamExt, TryStreamExt};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Version in the cache keys of daily totals. Raise it when their encoding changes, or when the same events
/// yield other totals.
const VERSION: u32 = 3;
/// The number of days that are read concurrently, so that the peer prepares the next days while we process
/// one.
pub(super) const DAYS_AT_ONCE: usize = 3;
/// The number of events in daily logs that cost about as much to read as one history.
const EVENTS_PER_HISTORY: u64 = 8;
/// The totals of more listed containers than this always come from daily logs, which need far less memory.
const MOST_HISTORIES: u64 = 100_000;

/// For each day, the actors whose logs of that day are read.
type Days = BTreeMap<Day, BTreeSet<String>>;

/// The logs and containers to read in order to find all containers of a period.
#[derive(Default)]
struct Plan {
    days: Days,
    /// For each actor, the first day after the last one that is skipped.
    resumed: Vec<(Day, String)>,
    /// Containers that ran within the period, but whose `start` may not be in any of `days`.
    further: Vec<(Recorder, String)>,
    /// The collectors for which `days` must contain an inventory. Without one, we would miss their containers
    /// that have no event in the period.
    inventory_needed: Vec<Recorder>,
}

impl<S: Source> Gatherer<'_, S> {
    /// Returns the containers that ran within the period. Also returns the collectors for which no inventory
    /// was found, so that some of their containers may be missing.
    pub(super) async fn of_period(
        &self,
        question: Question<'_>,
    ) -> Result<(PeriodContainers, Vec<Recorder>), S::Error> {
        self.of_plan(self.plan_all(question).await?, question).await
    }

    /// Finds the `listed` containers in the period's daily logs, if that is cheaper than reading their histories, and
    /// misses none.
    pub(super) async fn of_period_if_cheaper(
        &self,
        question: Question<'_>,
        listed: &PeriodContainers,
    ) -> Option<PeriodContainers> {
        if listed.count() < MANY_HISTORIES {
            return None;
        }
        // Other containers may exceed the read limit. Any other fault shows again when the histories are read.
        let (plan, mut events) = (self.plan_all(question).await.ok()?, 0);
        for (day, actors) in &plan.days {
            for actor in actors {
                let log = of_day(actor, *day);
                let first = self.verifier.first_of_log(self.chaincode, &log, 1).await.ok()?;
                // The request for a day costs as much as that for a history.
                events += EVENTS_PER_HISTORY + first.proof.head.length;
                if events > EVENTS_PER_HISTORY * listed.count() && listed.count() <= MOST_HISTORIES {
                    return None;
                }
            }
        }
        let (mut found, without_inventory) = self.of_plan(plan, question).await.ok()?;
        found.narrow_to(listed);
        without_inventory.is_empty().then_some(found)
    }

    async fn plan_all(&self, question: Question<'_>) -> Result<Plan, S::Error> {
        let mut plan = Plan::default();
        for actor in self.actors(question.recorded_by) {
            self.plan(&actor, question, &mut plan).await?;
        }
        Ok(plan)
    }

    async fn of_plan(
        &self,
        mut plan: Plan,
        question: Question<'_>,
    ) -> Result<(PeriodContainers, Vec<Recorder>), S::Error> {
        let mut apart = BTreeSet::new();
        loop {
            let mut found = self.days(&plan, question, &apart).await?;
            for (recorder, id) in &plan.further {
                found.lacks_events(recorder.clone(), id.clone());
            }
            let again = found.spanning_days();
            if again.is_empty() {
                plan.inventory_needed
                    .retain(|recorder| !found.inventoried.contains(recorder));
                return Ok((found, plan.inventory_needed));
            }
            // These containers were added to one day's totals, but appear on other days too. Read the days
            // again, and this time keep the events of these containers so that they can be combined.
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
        let watches = self.cached_watches(&collectors).await?;
        for (collector, watch) in collectors.into_iter().zip(watches) {
            match (watch.first_report(), watch.opening_inventory()) {
                // This collector has never reported on itself, as when it replays a file. Without
                // inventories, any earlier day may have the start of a container that still runs, so read
                // them all.
                (None, _) => days.range(..first).for_each(&mut read),
                (_, Some((time_nano, running))) if Day::of(*time_nano) > last => {
                    let began = running
                        .iter()
                        .filter(|one| one.started_nano.is_some_and(|nano| nano < period.to));
                    let began = began.filter(|one| is_container(&one.id));
                    plan.further
                        .extend(began.map(|one| (collector.clone(), one.id.clone())));
                }
                (Some(first_report), _) => {
                    // Find the collector's last inventory before the period. It is in the log of the last day
                    // on which the collector reported and could read its container engine, or in the log
                    // before that one.
                    let confirmed = watch.last_confirmed_day(first).filter(|_| self.looks_back);
                    let reported = watch.last_day(first).into_iter().chain(confirmed);
                    reported
                        .flat_map(|reported| days.range(..=reported).rev().take(2))
                        .for_each(&mut read);
                    plan.inventory_needed
                        .extend((first_report < period.to).then_some(collector));
                }
            }
        }
        let is_read = |day: &&Day| plan.days.get(day).is_some_and(|actors| actors.contains(actor));
        let unbroken = days
            .iter()
            .rev()
            .skip_while(|day| !is_read(day))
            .take_while(is_read);
        // Version 1 of the rules of exports does not notice skipped days.
        let resumed = unbroken.last().filter(|_| self.looks_back);
        plan.resumed.extend(resumed.map(|day| (*day, actor.to_owned())));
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
        Plan { days, resumed, .. }: &Plan,
        question: Question<'_>,
        apart: &BTreeSet<u64>,
    ) -> Result<PeriodContainers, S::Error> {
        let mut found = PeriodContainers::within(question.period);
        let parts = futures::stream::iter(days.clone()).map(|day| self.day(day, question, apart));
        let mut parts = std::pin::pin!(parts.buffered(DAYS_AT_ONCE));
        for (done, day) in (1..).zip(days.keys()) {
            for (_, actor) in resumed.iter().filter(|(first, _)| first == day) {
                found.interrupt(actor);
            }
            if let Some(part) = parts.try_next().await? {
                found.note(part);
            }
            self.verifier.memory().charge(found.size())?;
            self.verifier.progress("day", done, days.len() as u64);
        }
        Ok(found)
    }

    /// Reads one day. If the question wants totals, adds up the containers that lived only on that day, or
    /// takes the totals from the cache.
    async fn day(
        &self,
        (day, actors): (Day, BTreeSet<String>),
        question: Question<'_>,
        apart: &BTreeSet<u64>,
    ) -> Result<DayTotals, S::Error> {
        let (period, time) = (question.period, time_of(day));
        let Some(by) = question.sum_by else {
            return Ok(DayTotals::apart(
                self.summary(day, &actors, question).await?,
                period,
            ));
        };
        let grouping = Grouping {
            by,
            of: question.of,
            recorded_by: question.recorded_by,
        };
        // The totals of a partial day are not cached, because they are rarely needed again.
        let is_part = period.common(time) != Some(time);
        // The totals' encoding depends on the meters.
        let subject = format!("{grouping}\n{actors:?}\n{:?}", Meter::ALL);
        let name = format!("{VERSION}-{day}-{}", Domain::Value.hash(subject.as_bytes()));
        let cached = if is_part { None } else { self.cached(&name) };
        let cached = cached.and_then(|bytes| DayTotals::read(&bytes));
        if let Some(cached) = cached.filter(|cached| !cached.has_any_of(apart))
            && self.are_heads(day, &cached.rest.heads).await
        {
            let watches = self.cached_watches(&cached.rest.recorders).await?;
            if cached.is_current(&watches, time) {
                return Ok(cached);
            }
        }
        let summary = self.summary(day, &actors, question).await?;
        let watches = self.cached_watches(&summary.recorders).await?;
        let folded = DayTotals::of(summary, (time, period), &watches, grouping, apart);
        if !is_part {
            self.put_in_cache(&name, || folded.write());
        }
        Ok(folded)
    }

    /// Returns whether each actor's log of `day` still ends at the given head. Returns false also if the peer
    /// is behind or has different logs. The caller then reads the day again.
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
                Ok(Some(page)) if page.proof.entries.is_empty() => self.note_block(&page.block),
                _ => return false,
            }
        }
        true
    }

    /// Reads the summary of a day's logs, keeping only the collectors that the question selects. Cached
    /// entries are not fetched again.
    async fn summary(
        &self,
        day: Day,
        actors: &BTreeSet<String>,
        question: Question<'_>,
    ) -> Result<DaySummary, S::Error> {
        let mut summary = DaySummary::default();
        for actor in actors {
            let (of_actor, head, block) = self
                .verifier
                .summary(self.chaincode, &of_day(actor, day), self.shelf)
                .await?;
            self.note_block(&block);
            summary.append(of_actor);
            summary.heads.push((actor.clone(), head));
        }
        summary.retain(|recorder| question.counts(recorder));
        Ok(summary)
    }

    fn cached(&self, name: &str) -> Option<Vec<u8>> {
        self.shelf?.get(name)
    }

    fn put_in_cache(&self, name: &str, content: impl FnOnce() -> Vec<u8>) {
        if let Some(shelf) = self.shelf {
            shelf.put(name, &content());
        }
    }
}

/// How far into the next day's log we search for the delayed `start` of a container that started before
/// midnight: one hour, in nanoseconds.
const LATE_START_WINDOW: i64 = 3_600_000_000_000;

impl<S: Source> Gatherer<'_, S> {
    /// Finds containers that started before the period's end, but whose `start` event is in the actor's log
    /// of `day`, the day after the period. This happens because a container engine reports a start with a
    /// slight delay.
    pub(super) async fn started_before(
        &self,
        actor: &str,
        day: Day,
        question: Question<'_>,
    ) -> Result<Vec<(Recorder, String)>, S::Error> {
        let (log, latest) = (
            of_day(actor, day),
            time_of(day).from.saturating_add(LATE_START_WINDOW),
        );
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
    let is_before = Action::of(&event.action) == Action::Start && event.facts?.started_nano? < moment;
    (is_before && is_container(&event.actor_id))
        .then(|| (Recorder::from(&*entry.provenance.sender), event.actor_id))
}
