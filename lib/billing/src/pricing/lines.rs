//! Prices the lines of a tariff: quantities, tiers, amounts, and the runs behind them.

use super::book::{ContainerUsage, UsageBook, VersionScope};
use super::reasons::Reasons;
use crate::money::{Exact, exact, fixed, round, whole};
use crate::statement::{Line, TierPart};
use crate::tariff::measure::Quantity;
use crate::tariff::terms::PricedLine;
use billing_terms::{Basis, Bills, Unit};
use e2l_reader::rfc3339;
use e2l_usage::{End, EventRef, HostCap, Interval, Life, Run, Share};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

/// The contribution of one run to a line of a statement.
#[derive(Debug, Clone)]
pub struct RunPart {
    /// The container's id.
    pub container: String,
    /// The container's name.
    pub name: String,
    /// The collector that has recorded the run, as `ACTOR/COLLECTOR`.
    pub recorder: String,
    /// The run; `None` for time outside the recorded runs in which the container may have run, as during a
    /// gap.
    pub run: Option<Run>,
    /// The events that report the run.
    pub events: Vec<EventRef>,
    /// The part of the run that the line bills. `None` if `run` is `None`, or if the line counts runs rather
    /// than time.
    pub time: Option<Interval>,
    /// How long the container was paused within `time`, in nanoseconds.
    pub paused: u64,
    /// The container's own limits within `time`, each with the time from which it applies. `None` stands for
    /// unknown limits.
    pub limits: Vec<(i64, Option<Share>)>,
    /// Whether the line charges by CPU and memory limits, or by Kubernetes requests.
    pub basis: Basis,
    /// The run's contribution to the line's quantity, in the line's unit. In a correction, the change of that
    /// contribution.
    pub exact: Exact,
    /// Whether the quantity was reduced, because the container's limit exceeds what its host has.
    pub is_capped: bool,
    /// The time since which the collector cannot confirm that the run continues: see
    /// [`Life::unconfirmed_since`]. `None` if the run is confirmed for the whole billed time.
    pub unconfirmed_since: Option<i64>,
    /// The line's `minimum_seconds`, in nanoseconds.
    pub minimum: i64,
    /// The line's price of one unit, without its tiers.
    pub price: Exact,
}

impl RunPart {
    /// Formats the run's contribution to the line's quantity, as a decimal number or a fraction.
    pub fn quantity(&self) -> String {
        exact(&self.exact)
    }

    /// Returns the run's exit code, if the run has ended and the code is known.
    pub fn exit_code(&self) -> Option<i64> {
        match self.run.as_ref()?.end {
            End::Ended { exit_code, .. } => exit_code,
            End::Open | End::Unknown => None,
        }
    }

    /// Describes the container's limits for people, or its requests if the line counts those. Each text comes
    /// with the time from which it applies.
    pub fn limits_in_words(&self) -> Vec<(i64, String)> {
        let words = |share: &Option<Share>| match (share, self.basis) {
            (None, _) => "not known".to_owned(),
            (Some(share), Basis::Limits) => share.limits_in_words(),
            (Some(share), Basis::Requests) => share.requests_in_words(),
        };
        let mut all = Vec::from_iter(self.limits.iter().map(|(since, share)| (*since, words(share))));
        all.dedup_by(|later, earlier| later.1 == earlier.1);
        all
    }
}

/// Sorts runs for people: the containers with the largest quantity come first. The runs of a container keep
/// their order.
pub fn sort_by_container(runs: &mut [RunPart]) {
    let mut sums = BTreeMap::<String, Exact>::new();
    for run in &*runs {
        *sums.entry(run.container.clone()).or_default() += &run.exact;
    }
    runs.sort_by_cached_key(|run| {
        (
            Reverse(sums.get(&run.container)),
            run.name.clone(),
            run.container.clone(),
        )
    });
}

/// A priced line of a statement, with the exact numbers behind its text.
pub struct LineTotal {
    pub line: Line,
    /// The exact amount, in the tariff's currency.
    pub exact: Exact,
    /// The rounded amount, in the tariff's currency.
    pub amount: Exact,
    /// The part of `amount` that is for unproven usage.
    pub uncertain: Exact,
    /// The containers that add to the line, each identified by the height and index of its first event.
    pub billed: BTreeSet<(u64, u32)>,
}

/// Iterates over the lines of all tariff versions in `scopes`, each with its version's scope.
pub fn priced<'a>(
    scopes: &'a [VersionScope<'a>],
) -> impl Iterator<Item = (VersionScope<'a>, &'a PricedLine)> {
    let each = scopes.iter();
    each.flat_map(|scope| scope.terms.lines.iter().map(|priced| (*scope, priced)))
}

/// Prices all lines of a statement, and numbers them from 1.
pub fn lines(scopes: &[VersionScope<'_>], book: &UsageBook<'_>) -> Vec<LineTotal> {
    let numbered = priced(scopes).zip(1..);
    numbered
        .map(|((scope, priced), number)| line(number, scope, priced, book))
        .collect()
}

/// Returns a line's rounded amount in the tariff's currency, and the part of it that is for unproven usage.
pub fn amount(scope: VersionScope<'_>, priced: &PricedLine, book: &UsageBook<'_>) -> (Exact, Exact) {
    let (least, most) = by_tier(scope, priced, book);
    let [proven, amount] =
        [&least, billed((&least, &most), scope)].map(|quantities| rounded(&cost(quantities, priced), scope));
    (amount.clone(), (amount - proven).max(whole(0)))
}

/// Returns a line's exact amount in the tariff's currency.
pub fn exact_amount(scope: VersionScope<'_>, priced: &PricedLine, book: &UsageBook<'_>) -> Exact {
    cost(&billed(by_tier(scope, priced, book), scope), priced)
}

/// Returns the runs behind each line, in the order of the lines.
pub fn parts(scopes: &[VersionScope<'_>], book: &UsageBook<'_>) -> Vec<Vec<RunPart>> {
    priced(scopes)
        .map(|(scope, priced)| parts_of(scope, priced, book))
        .collect()
}

/// Returns the runs behind one line.
pub fn parts_of(scope: VersionScope<'_>, priced: &PricedLine, book: &UsageBook<'_>) -> Vec<RunPart> {
    let mut parts = Vec::new();
    for (usage, scope) in book.selected(scope, priced) {
        let uncapped = Life {
            cap: HostCap::Neither,
            ..usage.life.clone()
        };
        let [runs, uncapped] = [&usage.life, &uncapped].map(|life| usage.quantities(life, scope, priced));
        for (number, ((run, quantity), (_, uncapped))) in runs
            .zip(uncapped)
            .enumerate()
            .filter(|(_, ((_, quantity), _))| !quantity.is_nothing())
        {
            let exact = billed(quantity.in_units(&priced.measure), scope);
            let earliest = usage.first_record(number).map_or(i64::MIN, |event| {
                event.block_time_nano.saturating_sub(scope.terms.late())
            });
            let time = run.and_then(|run| {
                run.time
                    .common(scope.time)?
                    .common(Interval::new(earliest, i64::MAX))
            });
            let time = time.filter(|_| !priced.measure.counts_runs());
            let pauses = run.into_iter().flat_map(|run| &run.pauses);
            parts.push(RunPart {
                container: usage.container.id.clone(),
                name: usage.container.name().to_owned(),
                recorder: usage.container.recorder.to_string(),
                paused: pauses
                    .filter_map(|pause| pause.common(time?))
                    .map(Interval::length)
                    .sum(),
                limits: time
                    .map(|time| limits_within(&usage.life, time))
                    .unwrap_or_default(),
                basis: priced.rate.basis,
                run: run.cloned(),
                events: run.map(|run| usage.events_of(run)).unwrap_or_default(),
                time,
                unconfirmed_since: run
                    .and_then(|run| usage.life.unconfirmed_since(run))
                    .filter(|since| *since < scope.time.to),
                is_capped: uncapped != quantity && billed(uncapped.in_units(&priced.measure), scope) > exact,
                exact,
                minimum: priced.measure.minimum,
                price: priced.price.clone(),
            });
        }
    }
    parts
}

/// Returns a container's limits within `time`, each with the time from which it applies. The earliest known
/// limits are assumed to have applied from the beginning.
fn limits_within(life: &Life, time: Interval) -> Vec<(i64, Option<Share>)> {
    let first = life
        .resources
        .partition_point(|(since, _)| *since <= time.from)
        .saturating_sub(1);
    let mut held = life.resources.iter().skip(first).copied();
    let mut limits = vec![(time.from, held.next().and_then(|(_, share)| share))];
    limits.extend(held.take_while(|(since, _)| *since < time.to));
    limits.dedup_by_key(|(_, share)| *share);
    limits
}

/// Returns whether the CPU or memory limit that a line counts changes within a scope.
fn has_changed_limit(usage: &ContainerUsage<'_>, scope: VersionScope<'_>, priced: &PricedLine) -> bool {
    let known = usage
        .life
        .resources
        .iter()
        .filter_map(|(since, share)| Some((*since, priced.measure.limit(share.as_ref()?)?)));
    known
        .clone()
        .zip(known.skip(1))
        .any(|((_, before), (since, limit))| before != limit && scope.time.contains(since))
}

/// Picks the lowest or the highest value, as the tariff's `bills` field says.
pub fn billed<T>((least, most): (T, T), scope: VersionScope<'_>) -> T {
    match scope.terms.tariff.bills {
        Bills::Lowest => least,
        Bills::Highest => most,
    }
}

pub fn rounded(exact: &Exact, scope: VersionScope<'_>) -> Exact {
    round(exact, scope.terms.tariff.decimals(), scope.terms.tariff.rounding)
}

/// Returns the exact cost of `quantities`, which has one quantity for each of the line's tiers.
fn cost(quantities: &[Exact], priced: &PricedLine) -> Exact {
    quantities
        .iter()
        .zip(&priced.tiers)
        .map(|(quantity, (_, price))| quantity * price)
        .sum()
}

/// Returns the lowest and the highest quantity of a line within a scope.
fn quantity(scope: VersionScope<'_>, priced: &PricedLine, book: &UsageBook<'_>) -> (Exact, Exact) {
    if priced.rate.per == Unit::Month {
        let months = scope.terms.months(scope.time);
        let months: Exact = months
            .map(|(month, part)| whole(part.length()) / whole(month.length()))
            .sum();
        return (months.clone(), months);
    }
    let mut all = Quantity::default();
    for (usage, scope) in book.selected(scope, priced) {
        usage
            .quantities(&usage.life, scope, priced)
            .for_each(|(_, quantity)| all += quantity);
    }
    all.in_units(&priced.measure)
}

/// Returns the lowest and the highest quantity of a line, each divided among the line's tiers. The tier
/// depends on the whole month's usage so far, including what earlier statements have billed.
fn by_tier(scope: VersionScope<'_>, priced: &PricedLine, book: &UsageBook<'_>) -> (Vec<Exact>, Vec<Exact>) {
    let within = |time| quantity(VersionScope { time, ..scope }, priced, book);
    if priced.tiers.len() == 1 {
        let (least, most) = within(scope.time);
        return (vec![least], vec![most]);
    }
    let nothing = vec![whole(0); priced.tiers.len()];
    let (mut least, mut most) = (nothing.clone(), nothing);
    for (month, part) in scope.terms.months(scope.time) {
        let (before, added) = (
            within(Interval::new(month.from.max(scope.since), part.from)),
            within(part),
        );
        fill(&mut least, priced, before.0, &added.0);
        fill(&mut most, priced, before.1, &added.1);
    }
    (least, most)
}

/// Distributes the quantity `added` among the tiers, given that the month's earlier usage is `before`.
fn fill(quantities: &mut [Exact], priced: &PricedLine, before: Exact, added: &Exact) {
    let mut until = &before + added;
    for (quantity, (above, _)) in quantities.iter_mut().zip(&priced.tiers).rev() {
        let from = above.max(&before);
        if *from < until {
            *quantity += &until - from;
            until = from.clone();
        }
    }
}

fn line(number: u32, scope: VersionScope<'_>, priced: &PricedLine, book: &UsageBook<'_>) -> LineTotal {
    let (mut containers, mut changed, mut runs) = (BTreeSet::new(), BTreeSet::new(), 0);
    let mut reasons = Reasons::within(scope.time);
    for (usage, scope) in book.selected(scope, priced) {
        let mut of_container = Quantity::default();
        for (run, quantity) in usage.quantities(&usage.life, scope, priced) {
            of_container += quantity;
            runs += u64::from(run.is_some() && !quantity.is_nothing());
        }
        if !of_container.is_nothing() {
            containers.insert(usage.container.begun());
            changed.extend(has_changed_limit(usage, scope, priced).then(|| usage.container.begun()));
        }
        let (least, most) = of_container.in_units(&priced.measure);
        if least != most {
            reasons.add(&usage.container.recorder, &usage.life, usage.watch);
        }
    }
    let (tariff, rate) = (&scope.terms.tariff, &priced.rate);
    let (least, most) = by_tier(scope, priced, book);
    let quantities = billed((&least, &most), scope);
    let [proven, possible, amount] =
        [&least, &most, quantities].map(|quantities| rounded(&cost(quantities, priced), scope));
    let tiers = quantities
        .iter()
        .zip(&priced.tiers)
        .filter(|(quantity, _)| priced.tiers.len() > 1 && **quantity != whole(0));
    let tiers = tiers.map(|(quantity, (above, price))| TierPart {
        above: exact(above),
        quantity: exact(quantity),
        price: exact(price),
    });
    let (sum, money) = (cost(quantities, priced), |amount| {
        fixed(amount, tariff.decimals())
    });
    let line = Line {
        number,
        name: rate.name.clone(),
        tariff_version: tariff.version,
        since: rfc3339(scope.time.from),
        until: rfc3339(scope.time.to),
        per: rate.per,
        basis: rate.basis,
        quantity: exact(&quantities.iter().sum()),
        price: rate.price.clone(),
        tiers: tiers.collect(),
        exact: exact(&sum),
        amount: money(&amount),
        // The highest quantity can cost less than the lowest: more usage early in a month can move later
        // usage into a cheaper tier.
        lowest: money((&proven).min(&possible)),
        highest: money((&proven).max(&possible)),
        containers: containers.len() as u64,
        runs,
        changed_limits: changed.len() as u64,
        reasons: reasons.codes(),
    };
    LineTotal {
        line,
        exact: sum,
        uncertain: (&amount - proven).max(whole(0)),
        amount,
        billed: containers,
    }
}
