//! Prices a statement: its lines, corrections, taxes and total.

use super::allocation::{allocate, largest};
use super::book::{UsageBook, VersionScope, scopes};
use super::evidence::Evidence;
use super::last_reports::LastReports;
use super::late;
use super::lines::{LineTotal, RunPart, lines, parts};
use crate::money::{Exact, exact, fixed, number, parse, round, whole};
use crate::statement::{EventCounts, Statement, TaxAmount};
use billing_terms::{Rounding, Tariff};
use e2l_reader::rfc3339;
use e2l_usage::{Container, Gathered};
use std::collections::BTreeSet;

/// A statement's [`Evidence`] with the containers' runs derived, from which its amounts follow.
pub struct Pricing<'a> {
    pub(super) evidence: &'a Evidence,
    pub(super) scopes: Vec<VersionScope<'a>>,
    pub(super) book: UsageBook<'a>,
}

impl<'a> Pricing<'a> {
    /// Derives the runs, once for all questions about this evidence.
    pub fn of(evidence: &'a Evidence) -> Self {
        Self {
            evidence,
            scopes: scopes(&evidence.recordings.versions, evidence.parameters.time),
            book: evidence.recordings.book(),
        }
    }

    /// Returns the evidence that is priced.
    pub fn evidence(&self) -> &'a Evidence {
        self.evidence
    }

    /// Computes the statement.
    pub fn statement(&self) -> Statement {
        let Self {
            evidence,
            scopes,
            book,
        } = self;
        let Evidence {
            parameters,
            last_version: last,
            recordings,
            corrections: earlier,
            ..
        } = evidence;
        let (versions, decimals) = (&recordings.versions, recordings.decimals());
        let sums = lines(scopes, book);
        let sum = |of: fn(&LineTotal) -> &Exact| sums.iter().map(of).sum::<Exact>();
        let corrections = Vec::from_iter(earlier.lines.iter().map(|(correction, _)| correction.clone()));
        let others = corrections
            .iter()
            .map(|one| &one.amount)
            .chain(parameters.extras.iter().map(|one| &one.amount));
        let net = sum(|line| &line.amount) + others.filter_map(|amount| parse(amount)).sum::<Exact>();
        let net = round(&net, decimals, last.rounding);
        let (taxes, total) = taxes(last, &net, decimals);
        let late = late::runs(versions, book, parameters.time, evidence.previous_height);
        let amounts = sums.iter().map(|line| line.amount.clone());
        let containers = recordings.containers();
        Statement {
            network: evidence.network,
            issuer: evidence.tariff.issuer.clone(),
            customer: last.customer.clone(),
            tariff: evidence.tariff.name.clone(),
            tariff_version: versions.last().map_or(0, |terms| terms.tariff.version),
            number: parameters.number,
            invoice: versions.last().and_then(|terms| terms.tariff.invoice.clone()),
            since: rfc3339(parameters.time.from),
            until: rfc3339(parameters.time.to),
            time_zone: last.time_zone.clone().zip(last.time_zone_rule.clone()),
            height: parameters.height,
            rules: parameters.rules,
            currency: last.currency.clone(),
            services: largest(allocate(scopes, book, amounts, decimals), decimals),
            corrections,
            rounding: exact(&(sum(|line| &line.amount) - sum(|line| &line.exact))),
            extras: parameters.extras.clone(),
            net: fixed(&net, decimals),
            taxes,
            total: fixed(&total, decimals),
            uncertain: fixed(
                &(sum(|line| &line.uncertain) + &earlier.uncertain).max(whole(0)),
                decimals,
            ),
            late: earlier.late.iter().cloned().chain(late).collect(),
            contradictions: self.contradictions(&evidence.witnesses),
            containers_read: BTreeSet::from_iter(containers.iter().map(|one| &one.id)).len() as u64,
            events_read: containers.iter().map(|one| one.events()).sum(),
            events: count_events(containers.iter().copied(), &sums),
            lines: sums.into_iter().map(|sum| sum.line).collect(),
            excluded: evidence.excluded.clone(),
            reporting: LastReports::of(recordings.gathered.iter().flat_map(Gathered::watches), versions)
                .reporting(parameters.time.to),
        }
    }

    /// Returns the runs behind each line of the statement, followed by the runs behind each correction.
    pub fn runs(&self) -> Vec<Vec<RunPart>> {
        let mut runs = parts(&self.scopes, &self.book);
        runs.extend(
            self.evidence
                .corrections
                .lines
                .iter()
                .map(|(_, changed)| changed.clone()),
        );
        runs
    }

    /// Returns the total that `statement` comes to without the charges that later blocks refute; `None` if
    /// that is not lower. `later` is the same statement as of a later height.
    ///
    /// Only the statement's own charges count. If later blocks lower an earlier period, the statement of
    /// that period is too high, and not this one.
    pub fn revised_total(&self, statement: &Statement, later: &Statement) -> Option<String> {
        let of_lines = |one: &Statement| one.lines.iter().map(|line| number(&line.amount)).sum::<Exact>();
        let refuted = statement.corrections.iter().map(|charged| {
            let mut same = later.corrections.iter();
            let now = same.find(|now| (now.statement, now.line) == (charged.statement, charged.line));
            let now = now.map_or(whole(0), |now| number(&now.amount).max(whole(0)));
            (number(&charged.amount) - now).max(whole(0))
        });
        let excess = of_lines(statement) - of_lines(later) + refuted.sum::<Exact>();
        let decimals = self.evidence.recordings.decimals();
        let (_, total) = taxes(
            &self.evidence.last_version,
            &(number(&statement.net) - excess),
            decimals,
        );
        (total < number(&statement.total)).then(|| fixed(&total, decimals))
    }
}

/// Computes a tariff version's taxes. Each is a percentage of `net`, without the other taxes. Returns the
/// taxes, and the total including them.
fn taxes(tariff: &Tariff, net: &Exact, decimals: u8) -> (Vec<TaxAmount>, Exact) {
    let mut total = net.clone();
    let taxes = Vec::from_iter(tariff.taxes.iter().filter_map(|tax| {
        let amount = round(
            &(net * parse(&tax.percent)? / whole(100)),
            decimals,
            Rounding::HalfUp,
        );
        total += &amount;
        Some(TaxAmount {
            name: tax.name.clone(),
            percent: tax.percent.clone(),
            amount: fixed(&amount, decimals),
        })
    }));
    (taxes, total)
}

fn count_events<'a>(recordings: impl Iterator<Item = &'a Container>, lines: &[LineTotal]) -> EventCounts {
    let mut counts = EventCounts::default();
    for one in recordings {
        counts.routine += one.probes();
        match lines.iter().any(|line| line.billed.contains(&one.begun())) {
            true => counts.counted += one.events() - one.probes(),
            false => counts.not_billed += one.events() - one.probes(),
        }
    }
    counts
}
