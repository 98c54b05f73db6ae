//! Finds the runs that a statement does not bill up to its end, because nothing confirms that they went on.

use super::book::{ContainerUsage, UsageBook, VersionScope};
use super::evidence::Recordings;
use super::lines::amounts;
use super::statement::Pricing;
use crate::money::{Exact, fixed, number, whole};
use crate::statement::Statement;
use billing_terms::Bills;
use e2l_usage::{Interval, Recorder};
use std::collections::{BTreeMap, BTreeSet};

/// The open runs that are unconfirmed at the end of a statement's period.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct UnconfirmedRuns {
    /// The names of their containers, by id.
    pub containers: BTreeMap<String, String>,
    /// Their collectors.
    pub collectors: BTreeSet<Recorder>,
    /// The earliest time after which one of them is not billed, in nanoseconds since the Unix epoch.
    pub since: i64,
    /// How much more the lines would come to if they all had gone on, before tax.
    pub amount: String,
    /// Whether the statement should wait for one of them. It does not wait for a replayed recording, nor for a
    /// collector that has been silent since the previous statement gave up its runs.
    pub are_awaited: bool,
}

impl Pricing<'_> {
    /// Returns the runs that `statement`, which this pricing yields, does not bill up to its end; `None` if there
    /// are none. `with_quiet` are the containers from [`Fetcher::with_quiet`](crate::Fetcher::with_quiet), if any.
    pub fn unconfirmed(
        &self,
        statement: &Statement,
        with_quiet: Option<&Recordings>,
    ) -> Option<UnconfirmedRuns> {
        let (period, rules) = (self.evidence.parameters.time, self.book.rules);
        let wider = with_quiet.map(|recordings| recordings.book_by(rules));
        let book = wider.as_ref().unwrap_or(&self.book);
        let open = self.scopes.iter().flat_map(|&scope| {
            // The highest amount has the unconfirmed time, but not of a quiet container.
            let listed = self
                .book
                .recorded_for(scope)
                .iter()
                .filter(|_| scope.terms.tariff.bills == Bills::Highest);
            let billed = BTreeSet::from_iter(listed.map(|usage| usage.container.identity()));
            book.recorded_for(scope).iter().filter_map(move |usage| {
                let bills_doubts = billed.contains(&usage.container.identity());
                Some((usage, unbilled_since(book, usage, scope, bills_doubts)?))
            })
        });
        let open = Vec::from_iter(open);
        let is_awaited = |usage: &ContainerUsage<'_>| {
            let is_over = usage
                .life
                .runs
                .last()
                .is_some_and(|run| run.time.to < period.from);
            usage.watch.last_report().is_some() && !(is_over && self.evidence.has_given_up_runs)
        };
        let containers = open.iter().map(|(usage, _)| usage.container);
        let mut runs = UnconfirmedRuns {
            since: open.iter().map(|(_, since)| *since).min()?,
            containers: containers
                .clone()
                .map(|one| (one.id.clone(), one.name().to_owned()))
                .collect(),
            collectors: containers.map(|one| one.recorder.clone()).collect(),
            amount: String::new(),
            are_awaited: open.iter().any(|(usage, _)| is_awaited(usage)),
        };
        let book = wider.unwrap_or_else(|| self.evidence.recordings.book_by(rules));
        let billed: Exact = statement.lines.iter().map(|line| number(&line.amount)).sum();
        let more = amounts::sum(&self.scopes, &book.continued(Interval::new(i64::MIN, period.to))) - billed;
        runs.amount = fixed(&more.max(whole(0)), self.decimals());
        Some(runs)
    }
}

/// Returns the time after which a container's open run is not billed, if `scope` would bill it then.
fn unbilled_since(
    book: &UsageBook<'_>,
    usage: &ContainerUsage<'_>,
    scope: VersionScope<'_>,
    bills_doubts: bool,
) -> Option<i64> {
    let run = usage.life.open_run()?;
    let doubted = usage.life.unconfirmed_since(run).filter(|_| !bills_doubts);
    let since = doubted.unwrap_or(run.time.to);
    let time = Interval::new(since, i64::MAX).common(scope.time)?;
    let mut lines = scope
        .terms
        .lines
        .iter()
        .filter(|line| !line.measure.counts_runs());
    let is_billed = lines.any(|line| {
        !book
            .billed(usage, VersionScope { time, ..scope }, line)
            .is_empty()
    });
    is_billed.then_some(since)
}
