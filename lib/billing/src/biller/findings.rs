//! Finds likely mistakes in a tariff, such as a line that matches no container, or containers that another
//! tariff bills too.

use super::Biller;
use super::reading::LedgerView;
use crate::error::BillingError;
use crate::pricing::book::{ContainerUsage, VersionScope, scopes};
use crate::pricing::coverage::Coverage;
use crate::statement::Statement;
use crate::tariff::record::{Record, TariffName};
use crate::tariff::terms::Terms;
use billing_terms::Unit;
use e2l_ledger::attributes::IMAGE_LABELS;
use e2l_reader::Source;
use e2l_usage::{End, Interval, Key};
use std::collections::{BTreeMap, BTreeSet};

/// The result of checking a tariff against the recorded usage.
#[derive(Debug, Default, PartialEq, Eq)]
pub struct Findings {
    /// The names of the lines that match no container.
    pub unmatched_lines: BTreeSet<String>,
    /// Other tariffs that bill some of the same containers at the same time, with the ids and names of those
    /// containers.
    pub overlaps: BTreeMap<TariffName, BTreeMap<String, String>>,
    /// The names of billed containers for which the collector could not read the image's labels. Such a
    /// container may have inherited its labels from the image.
    pub unread_images: BTreeSet<String>,
    /// The service names that are ambiguous: the tariff gives no project for them, and several projects have
    /// such a service. Each name maps to those projects.
    pub shared_services: BTreeMap<String, BTreeSet<String>>,
}

impl<S: Source> Biller<'_, S> {
    /// Checks a proposed tariff version against the containers that were recorded up to `height`. `now_nano`
    /// is the current time in nanoseconds since the Unix epoch. `others` are the issuer's other tariffs.
    ///
    /// # Errors
    /// The source does not answer, or its proof is invalid.
    pub async fn check_version(
        &self,
        terms: &Terms,
        (height, now_nano): (u64, i64),
        others: &Coverage,
    ) -> Result<Findings, BillingError<S::Error>> {
        let view = LedgerView {
            height,
            excluded: BTreeSet::new(),
            since_nano: terms.from.min(now_nano),
            closed_nano: i64::MAX,
        };
        self.findings(
            std::slice::from_ref(terms),
            Interval::new(terms.from, i64::MAX),
            &view,
            others,
        )
        .await
    }

    /// Checks the tariff against the containers of a statement's period. `others` are the issuer's other
    /// tariffs.
    ///
    /// # Errors
    /// The source does not answer, or its proof is invalid.
    pub async fn check_statement(
        &self,
        record: &Record,
        statement: &Statement,
        others: &Coverage,
    ) -> Result<Findings, BillingError<S::Error>> {
        let time = statement.time().unwrap_or(Interval::new(0, 0));
        let view = LedgerView::new(record, statement.height, time.from);
        self.findings(&self.versions(record, statement.number)?, time, &view, others)
            .await
    }

    async fn findings(
        &self,
        versions: &[Terms],
        time: Interval,
        view: &LedgerView,
        others: &Coverage,
    ) -> Result<Findings, BillingError<S::Error>> {
        let read = self.read(versions, view).await?;
        let (book, mut findings) = (self.book(versions, &read, view.height), Findings::default());
        for scope in scopes(versions, time) {
            for line in scope
                .terms
                .lines
                .iter()
                .filter(|line| line.rate.per != Unit::Month)
            {
                let mut is_matched = false;
                for usage in book.recorded_for(scope) {
                    let billed = book.billed(usage, scope, line);
                    // When a proposed version is checked, the containers that it will bill may not exist yet.
                    // So a container that ran before the version begins also counts as a match.
                    is_matched |= !billed.is_empty() && time.to == i64::MAX;
                    let runs = Vec::from_iter(running_within(usage, &billed, time));
                    if !runs.is_empty() {
                        is_matched = true;
                        findings.note(usage, scope, &runs, others);
                    }
                }
                findings
                    .unmatched_lines
                    .extend((!is_matched).then(|| line.rate.name.clone()));
            }
        }
        findings.shared_services.retain(|_, projects| projects.len() > 1);
        Ok(findings)
    }
}

/// Returns the parts of a container's runs that lie within `times`. If the interval `checked` has no end, a
/// run that has not ended is assumed to last forever.
fn running_within(
    usage: &ContainerUsage<'_>,
    times: &[Interval],
    checked: Interval,
) -> impl Iterator<Item = Interval> {
    let runs = usage
        .life
        .runs
        .iter()
        .map(move |run| match run.end == End::Open && checked.to == i64::MAX {
            true => Interval::new(run.time.from, i64::MAX),
            false => run.time,
        });
    runs.flat_map(|run| times.iter().filter_map(move |time| time.common(run)))
}

impl Findings {
    /// Adds the findings about one container, which the version in `scope` bills during `runs`.
    fn note(
        &mut self,
        usage: &ContainerUsage<'_>,
        scope: VersionScope<'_>,
        runs: &[Interval],
        others: &Coverage,
    ) {
        let container = usage.container;
        for (other, times) in others.billing(container, usage.watch, scope.time) {
            if runs.iter().any(|run| run.common_with(&times).next().is_some()) {
                let both = self.overlaps.entry(other.clone()).or_default();
                both.insert(container.id.clone(), container.name().to_owned());
            }
        }
        self.unread_images.extend(
            container
                .attribute(IMAGE_LABELS)
                .map(|_| container.name().to_owned()),
        );
        let placement = container.placement();
        let services = scope
            .terms
            .containers
            .iter()
            .filter(|filter| filter.key == Key::Service);
        for filter in services.filter(|filter| placement.service == Some(&filter.value)) {
            let projects = self.shared_services.entry(filter.value.clone()).or_default();
            projects.insert(placement.project.unwrap_or("-").to_owned());
        }
    }
}
