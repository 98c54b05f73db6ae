//! Reads all containers of a period from the logs of its days, and keeps each day on the shelf.

use super::day::{DAY, DayRecord, time_of};
use super::fold::{FoldedDay, Sum};
use super::seen::Seen;
use super::{Gatherer, Question, Recorder};
use crate::budget::{Budget, COLLECTOR, Costs, ReadLimit};
use crate::verify::{Selection, Source, actors_of};
use e2l_ledger::event::Day;
use e2l_ledger::event::logs::{DAYS, collectors, of_day};
use e2l_ledger::{Domain, LogHead};
use futures::future::try_join_all;
use futures::{StreamExt, TryStreamExt};
use std::collections::{BTreeMap, BTreeSet};

/// Part of the names on the shelf. Raise it when what is kept has another form, or when the same events come to something else.
const VERSION: u32 = 1;
/// Days that are read at the same time: while one is computed, a peer prepares others.
pub(super) const DAYS_AT_ONCE: usize = 3;

/// The actors for which a day is read; `None` for all.
type ReadFor = Option<BTreeSet<String>>;

impl<S: Source> Gatherer<'_, S> {
    /// Containers that the logs of the period's days mention.
    pub(super) async fn of_period(&self, question: Question<'_>) -> Result<Seen, S::Error> {
        let period = question.period;
        // What ran when the period began is named in an inventory, which may have come the day before.
        let first = Day::of(period.from.saturating_sub(DAY));
        let last = Day::of(period.to.saturating_sub(1));
        let mut days = self.days_with_events().await?;
        let next = Some(Day::of(time_of(last).to)).filter(|next| days.contains(next));
        let reported_later = match next {
            Some(next) => self.started_before(next, question).await?,
            None => Vec::new(),
        };
        days.retain(|day| *day <= last);
        // If that day has no events, start at the last earlier day that has some.
        let first = days.range(..=first).next_back().copied().unwrap_or(first);
        let mut wanted: BTreeMap<Day, ReadFor> = days.range(first..).map(|day| (*day, None)).collect();
        // For a silent collector, also read the last days on which it reported. Only its own actor's events of those days are kept, so
        // that it cannot use up another actor's budget.
        let collectors = self.collectors(|one| self.counts(one, question)).await?;
        for (collector, watch) in collectors.iter().zip(self.own_words(&collectors).await?) {
            let spoke = watch.last_day(Day::of(period.from)).filter(|day| *day < first);
            for day in spoke
                .into_iter()
                .flat_map(|spoke| days.range(..=spoke).rev().take(2))
            {
                let actors = wanted.entry(*day).or_default().get_or_insert_default();
                actors.insert(collector.actor.clone());
            }
        }
        let days = wanted;
        let mut apart = BTreeSet::new();
        loop {
            let mut seen = self.days(&days, question, &apart).await?;
            for (recorder, id) in &reported_later {
                seen.lacks_events(recorder.clone(), id.clone());
            }
            let again = seen.several_days();
            if again.is_empty() {
                return Ok(seen);
            }
            // These containers appear on several days. Read again and combine their events.
            apart.extend(again);
        }
    }

    /// The days that have a log.
    ///
    /// # Errors
    /// There is no answer, or it is not proven.
    pub async fn days_with_events(&self) -> Result<BTreeSet<Day>, S::Error> {
        let mut known = self.days.lock().await;
        if let Some(days) = &*known {
            return Ok(days.clone());
        }
        // This list is read without a limit. A day is listed once, by its first collector, and other actors have events on that day too.
        let entries = self
            .log_within(DAYS, &Budget::new(ReadLimit::NONE))
            .await?
            .into_iter();
        let days = entries.filter_map(|entry| Day::parse(std::str::from_utf8(&entry.value).ok()?));
        Ok(known.insert(days.collect()).clone())
    }

    /// The collectors that have said anything about themselves, as far as they count and the budget admits their actors.
    pub(super) async fn collectors(
        &self,
        counts: impl Fn(&Recorder) -> bool,
    ) -> Result<Vec<Recorder>, S::Error> {
        let mut collectors = self.all_collectors().await?;
        collectors.retain(|one| counts(one) && self.budget.admits(&one.actor));
        let mut costs = Costs::default();
        for Recorder { actor, .. } in &collectors {
            self.budget.check(actor, costs.add(actor, COLLECTOR))?;
        }
        Ok(collectors)
    }

    async fn all_collectors(&self) -> Result<Vec<Recorder>, S::Error> {
        let mut known = self.collectors.lock().await;
        if let Some(collectors) = &*known {
            return Ok(collectors.clone());
        }
        let actors = actors_of(self.verifier.anchor());
        let admitted = actors.iter().filter(|actor| self.budget.admits(actor));
        let logs: Vec<Vec<u8>> = admitted.map(|actor| collectors(actor)).collect();
        let lists = try_join_all(logs.iter().map(|log| self.log(log))).await?;
        let senders = lists.iter().flatten().map(|entry| &*entry.provenance.sender);
        Ok(known.insert(senders.map(Recorder::from).collect()).clone())
    }

    async fn days(
        &self,
        days: &BTreeMap<Day, ReadFor>,
        question: Question<'_>,
        apart: &BTreeSet<u64>,
    ) -> Result<Seen, S::Error> {
        let mut seen = Seen::within(question.period);
        let parts = futures::stream::iter(days.clone()).map(|day| self.day(day, question, apart));
        let mut parts = std::pin::pin!(parts.buffered(DAYS_AT_ONCE));
        let mut done = 0;
        while let Some(part) = parts.try_next().await? {
            seen.note(part, &self.budget)?;
            done += 1;
            (self.progress)("day", done, days.len() as u64);
        }
        Ok(seen)
    }

    /// A day, added up as far as it can be if that is wanted.
    async fn day(
        &self,
        (day, read_for): (Day, ReadFor),
        question: Question<'_>,
        apart: &BTreeSet<u64>,
    ) -> Result<FoldedDay, S::Error> {
        let (period, time) = (question.period, time_of(day));
        let Some(by) = question.sum_by else {
            return Ok(FoldedDay::apart(
                self.record(day, &read_for, question).await?,
                period,
            ));
        };
        let sum = Sum {
            by,
            of: question.of,
            recorded_by: question.recorded_by,
        };
        // Totals of a part of a day are not kept: they are rarely asked for again.
        let is_part = period.common(time) != Some(time);
        let exceeded = self.budget.exceeded();
        let subject = format!("{sum}\n{:?}\n{exceeded:?}", self.budget.limit());
        let name = format!("{VERSION}-{day}-{}", Domain::Value.hash(subject.as_bytes()));
        let kept = if is_part { None } else { self.kept(&name) };
        let kept = kept.and_then(|bytes| FoldedDay::read(&bytes));
        if let Some(kept) = kept.filter(|kept| !kept.has_any_of(apart))
            && self.is_head(day, &kept.rest.head).await
        {
            let watches = self.own_words(&kept.rest.recorders).await?;
            if kept.rests_on(&watches, time) {
                return Ok(kept);
            }
        }
        let record = self.record(day, &read_for, question).await?;
        let watches = self.own_words(&record.recorders).await?;
        let folded = FoldedDay::of(record, (time, period), &watches, sum, apart);
        // An actor that has reached its limit meanwhile is missing in these totals, and their name does not say so.
        if !is_part && self.budget.exceeded() == exceeded {
            self.keep(&name, || folded.write());
        }
        Ok(folded)
    }

    /// Whether a day's log still ends with this head. If the peer is behind or has another log the answer is no, and the day is read again.
    async fn is_head(&self, day: Day, head: &LogHead) -> bool {
        let log = of_day(day);
        let pages = self.verifier.log_pages(self.chaincode, &log);
        let Ok(Some(page)) = pages.after(head.clone()).next().await else {
            return false;
        };
        let is_same = page.proof.entries.is_empty();
        if is_same {
            self.saw(&page.block);
        }
        is_same
    }

    /// What the collectors that count have recorded on a day. What the shelf has is not asked for again.
    async fn record(
        &self,
        day: Day,
        read_for: &ReadFor,
        question: Question<'_>,
    ) -> Result<DayRecord, S::Error> {
        let of = Selection {
            sent_by: question.recorded_by,
            limit: self.budget.limit(),
        };
        let (mut read, head, block) = self
            .verifier
            .summary::<DayRecord>(self.chaincode, &of_day(day), of, self.shelf)
            .await?;
        self.saw(&block);
        if let Some(actors) = read_for {
            read.summary.retain(|one| actors.contains(&one.actor));
            read.costs.retain(|actor| actors.contains(actor));
        }
        read.fit_into(&self.budget);
        read.summary.head = head;
        Ok(read.summary)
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
