//! Computes statements and costs from the ledger. No other module of this crate sends requests.
//!
//! A [`Biller`] reads one tariff's [`Record`] and the events of its containers, prices the usage, and adds
//! corrections, taxes and the witnesses' contradictions. This file has that main path. Each of the other
//! files adds one group of methods to `Biller`.

mod corrections;
mod cost;
mod findings;
mod preview;
mod reading;
mod swarm_tasks;
mod validity;
mod witnesses;

pub use cost::{ContainerCost, Cost};
pub use findings::Findings;
pub use preview::{Affected, Preview};

use crate::error::BillingError;
use crate::money;
use crate::money::{Exact, fixed, parse, round, whole};
use crate::pricing::allocation::{allocate, largest};
use crate::pricing::book::{UsageBook, scopes};
use crate::pricing::last_reports::LastReports;
use crate::pricing::late;
use crate::pricing::lines::{LineTotal, RunPart, lines, parts};
use crate::statement::{EventCounts, Statement, TaxAmount};
use crate::tariff::label_days::LabelDays;
use crate::tariff::record::{Record, TariffName};
use crate::tariff::terms::Terms;
use billing_terms::{Calendar, Extra, Issued, Rounding, Tariff};
use e2l_ledger::event::labels::is_always_recorded;
use e2l_reader::{Source, Unproven, VerifiedCache, Verifier, actor_of, actors_of, rfc3339};
use e2l_usage::{Container, Gathered, Interval, Key, RULES, label_days};
use reading::LedgerView;
use std::collections::{BTreeMap, BTreeSet};

/// The end of a new statement's period.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Until {
    /// A given time, in nanoseconds since the Unix epoch.
    Moment(i64),
    /// The time up to which all collectors have reported, except those that are a day or more behind the
    /// others.
    Reported,
}

/// The parameters of a new statement.
#[derive(Debug, Clone)]
pub struct Draft {
    /// The end of the period. The period begins where the previous statement ends.
    pub until: Until,
    /// The ledger height as of which the statement is computed.
    pub height: u64,
    /// Credits and one-time fees that the issuer adds. They are not computed from the ledger.
    pub extras: Vec<Extra>,
}

/// Computes the statements of one tariff from verified ledger data.
pub struct Biller<'a, S> {
    verifier: &'a Verifier<S>,
    /// Name of the events contract.
    events: &'a str,
    name: TariffName,
    shelf: Option<&'a dyn VerifiedCache>,
}

/// A billing period, and the ledger height as of which it is computed.
#[derive(Debug, Clone, Copy)]
struct BilledPeriod {
    time: Interval,
    height: u64,
}

impl<'a, S: Source> Biller<'a, S> {
    /// Creates a biller for the tariff `name`. `events` is the name of the events contract.
    pub fn new(verifier: &'a Verifier<S>, events: &'a str, name: TariffName) -> Self {
        Self {
            verifier,
            events,
            name,
            shelf: None,
        }
    }

    /// Keeps the tariff's messages in a cache, so that each is fetched only once.
    pub fn with_shelf(self, shelf: &'a dyn VerifiedCache) -> Self {
        Self {
            shelf: Some(shelf),
            ..self
        }
    }

    /// Computes the tariff's next statement, without issuing it.
    ///
    /// # Errors
    /// The ledger cannot be read or proven, the customer has not agreed to the tariff, or the period is
    /// empty.
    pub async fn draft(&self, record: &Record, draft: &Draft) -> Result<Statement, BillingError<S::Error>> {
        if record.height < draft.height {
            // The record is too old: it may lack a newer version or statement.
            let (shown, newest) = (record.height, draft.height);
            return Err(BillingError::Source(Unproven::Older { shown, newest }.into()));
        }
        let number = u32::try_from(record.exchange.statements.len() + 1).unwrap_or(u32::MAX);
        let versions = self.versions(record, number)?;
        let since = begin(record, number, &versions).ok_or_else(|| self.nobody_agreed(record))?;
        let height = draft.height;
        let until = match draft.until {
            Until::Moment(until) => until,
            Until::Reported => {
                self.reported(&versions, &LedgerView::new(record, height, since))
                    .await?
            }
        };
        if until <= since {
            return Err(BillingError::request(
                format!(
                    "nothing is left to bill up to that end: the next statement begins at {} UTC",
                    Calendar::default().show(since)
                ),
                "name a later end, or wait until the collectors have reported more",
            ));
        }
        let billed = BilledPeriod {
            time: Interval::new(since, until),
            height,
        };
        self.statement(record, number, billed, &draft.extras).await
    }

    /// Returns the period, the height and the extras of an issued statement.
    fn as_issued<'r>(
        &self,
        record: &'r Record,
        number: u32,
    ) -> Result<(BilledPeriod, &'r [Extra]), BillingError<S::Error>> {
        let issued = self.issued(record, number)?;
        let billed = billed(record, issued, &self.versions(record, number)?);
        let billed = billed.ok_or_else(|| BillingError::no_period(number))?;
        Ok((billed, &issued.extras))
    }

    /// Returns the runs behind each line of a statement, followed by the runs behind each correction.
    ///
    /// # Errors
    /// The ledger cannot be read or proven, or this release cannot compute the tariff.
    pub async fn runs_of(
        &self,
        record: &Record,
        statement: &Statement,
    ) -> Result<Vec<Vec<RunPart>>, BillingError<S::Error>> {
        let versions = self.versions(record, statement.number)?;
        let time = statement.time().unwrap_or(Interval::new(0, 0));
        let read = self
            .read(&versions, &LedgerView::new(record, statement.height, time.from))
            .await?;
        let mut runs = parts(
            &scopes(&versions, time),
            &self.book(&versions, &read, statement.height),
        );
        if !statement.corrections.is_empty() {
            let corrections = self
                .corrections(record, statement.number, statement.height)
                .await?;
            runs.extend(corrections.lines.into_iter().map(|(_, changed)| changed));
        }
        Ok(runs)
    }

    /// Checks that statements can be computed from a tariff version. Nobody should agree to a version that
    /// fails this check.
    ///
    /// # Errors
    /// `recorded_by` names no actor of the network, or a selector uses a label that the actors have not
    /// agreed on.
    pub fn can_bill(&self, terms: &Terms) -> Result<(), BillingError<S::Error>> {
        self.check_recorder(terms)?;
        let selectors = terms.containers.iter().map(|filter| (filter, true));
        let of_lines = terms
            .lines
            .iter()
            .filter_map(|line| Some((line.of.as_ref()?, false)));
        for (filter, needs_list) in selectors.chain(of_lines) {
            if let Key::Label(key) = &filter.key
                && (needs_list || !is_always_recorded(key))
                && label_days(self.verifier.anchor(), key, u64::MAX)
                    .last()
                    .is_none_or(|days| days.to < i64::MAX)
            {
                return Err(BillingError::Label(key.clone()));
            }
        }
        Ok(())
    }

    fn check_recorder(&self, terms: &Terms) -> Result<(), BillingError<S::Error>> {
        let recorded_by = actor_of(&terms.tariff.recorded_by);
        match actors_of(self.verifier.anchor()).contains(recorded_by) {
            true => Ok(()),
            false => Err(BillingError::tariff(
                format!(
                    "tariff {}: `{recorded_by}` in `recorded_by` is no actor of the network",
                    self.name
                ),
                "its issuer must propose a version that names an actor",
            )),
        }
    }

    fn issued<'r>(&self, record: &'r Record, number: u32) -> Result<&'r Issued, BillingError<S::Error>> {
        let issued = record.issued(number).map(|(issued, _)| issued);
        let issued = issued.ok_or_else(|| {
            BillingError::request(
                format!("{} has no statement {number}", self.name),
                "`e2l statement list` shows the statements",
            )
        })?;
        match issued.rules {
            RULES => Ok(issued),
            other => Err(BillingError::request(
                format!(
                    "statement {number} was computed by version {other} of the rules, and this release has version {RULES}"
                ),
                "use a later release",
            )),
        }
    }

    fn versions(&self, record: &Record, number: u32) -> Result<Vec<Terms>, BillingError<S::Error>> {
        let agreed = record.agreed(number);
        agreed.map_err(|error| {
            BillingError::tariff(format!("tariff {}: {error}", self.name), "use a later release")
        })
    }

    /// Builds the [`UsageBook`] of the containers in `read`, with the labels that were agreed up to `height`.
    fn book<'b>(&self, versions: &'b [Terms], read: &'b [Gathered], height: u64) -> UsageBook<'b> {
        UsageBook::of(
            versions,
            read,
            LabelDays::of(versions, self.verifier.anchor(), height),
        )
    }

    fn nobody_agreed(&self, record: &Record) -> BillingError<S::Error> {
        let customer = &record.exchange.customer;
        BillingError::tariff(
            format!("{customer} has not agreed to tariff {}", self.name),
            format!(
                "{customer} agrees with `e2l --actor {customer} tariff agree {}`",
                self.name
            ),
        )
    }

    async fn statement(
        &self,
        record: &Record,
        number: u32,
        billed: BilledPeriod,
        extras: &[Extra],
    ) -> Result<Statement, BillingError<S::Error>> {
        for extra in extras {
            extra
                .check()
                .map_err(|what| BillingError::request(what, "write it like `Credit=-5.00`"))?;
        }
        let versions = self.versions(record, number)?;
        let scopes = scopes(&versions, billed.time);
        // If the period begins after the tariff's end, the statement has no lines, but can still carry
        // corrections. So use the last version that applied before the period's end.
        let Some(last) = versions
            .iter()
            .rfind(|terms| terms.from < billed.time.to.min(terms.until))
            .map(|terms| &terms.tariff)
        else {
            return Err(self.nobody_agreed(record));
        };
        let view = LedgerView::new(record, billed.height, billed.time.from);
        let read = self.read(&versions, &view).await?;
        let book = self.book(&versions, &read, billed.height);
        let sums = lines(&scopes, &book);
        let mut earlier = self.corrections(record, number, billed.height).await?;
        earlier.late.extend(late::runs(
            &versions,
            &book,
            billed.time,
            record.before(number).map(|before| before.height),
        ));
        let corrections = Vec::from_iter(earlier.lines.into_iter().map(|(correction, _)| correction));
        let sum = |of: fn(&LineTotal) -> &Exact| sums.iter().map(of).sum::<Exact>();
        let others = corrections
            .iter()
            .map(|one| &one.amount)
            .chain(extras.iter().map(|one| &one.amount));
        // A correction of an older tariff version may have more decimals than the current version, so use the
        // maximum.
        let decimals = decimals(&versions);
        let net = sum(|line| &line.amount) + others.filter_map(|amount| parse(amount)).sum::<Exact>();
        let net = round(&net, decimals, last.rounding);
        let (taxes, total) = taxes(last, &net, decimals);
        let recordings = recordings(&read);
        Ok(Statement {
            network: *self.verifier.anchor().network(),
            issuer: self.name.issuer.clone(),
            customer: last.customer.clone(),
            tariff: self.name.name.clone(),
            tariff_version: versions.last().map_or(0, |terms| terms.tariff.version),
            number,
            invoice: versions.last().and_then(|terms| terms.tariff.invoice.clone()),
            since: rfc3339(billed.time.from),
            until: rfc3339(billed.time.to),
            time_zone: last.time_zone.clone().zip(last.time_zone_rule.clone()),
            height: billed.height,
            rules: RULES,
            currency: last.currency.clone(),
            services: largest(
                allocate(
                    &scopes,
                    &book,
                    sums.iter().map(|line| line.amount.clone()),
                    decimals,
                ),
                decimals,
            ),
            corrections,
            rounding: money::exact(&(sum(|line| &line.amount) - sum(|line| &line.exact))),
            extras: extras.to_vec(),
            net: fixed(&net, decimals),
            taxes,
            total: fixed(&total, decimals),
            uncertain: fixed(
                &(sum(|line| &line.uncertain) + earlier.uncertain).max(whole(0)),
                decimals,
            ),
            late: earlier.late,
            contradictions: self.contradictions(&scopes, &book, &view).await?,
            containers_read: BTreeSet::from_iter(recordings.iter().map(|one| &one.id)).len() as u64,
            events_read: recordings.iter().map(|one| one.events()).sum(),
            events: count_events(recordings.iter().copied(), &sums),
            lines: sums.into_iter().map(|sum| sum.line).collect(),
            excluded: view.excluded,
            reporting: LastReports::of(read.iter().flat_map(Gathered::watches), &versions)
                .reporting(billed.time.to),
        })
    }

    /// Returns the time up to which the relevant collectors have reported. Normally these are the collectors
    /// that have recorded the customer's containers. If no such container was found, they are all collectors
    /// that the tariff's `recorded_by` names.
    async fn reported(&self, versions: &[Terms], view: &LedgerView) -> Result<i64, BillingError<S::Error>> {
        let read = self.read(versions, view).await?;
        let mut reported = LastReports::of(read.iter().flat_map(Gathered::watches), versions).all();
        if let Some(newest) = versions.last().filter(|_| read.iter().all(Gathered::is_empty)) {
            let watches = self
                .gatherer(view)
                .watches_of(&newest.tariff.recorded_by)
                .await
                .map_err(BillingError::Source)?;
            reported = LastReports::of(
                watches.iter().map(|(collector, watch)| (collector, &**watch)),
                versions,
            )
            .all();
        }
        reported.ok_or_else(|| {
            BillingError::request(
                format!("no collector of tariff {} has sent a heartbeat, so it is not known how far they have reported", self.name),
                "start those collectors, or name an end that has passed, such as --until 1m",
            )
        })
    }
}

/// Returns the start of a statement's period: the end of the previous statement, or else the start of the
/// tariff. `None` if no version is agreed.
fn begin(record: &Record, number: u32, versions: &[Terms]) -> Option<i64> {
    let before = record.before(number).map(|issued| issued.until_nano);
    before.or_else(|| versions.first().map(|first| first.from))
}

/// Returns the period and height of an issued statement; `None` if the period is empty. The period's start
/// comes from [`begin`]: the start that the issuer has claimed is ignored.
fn billed(record: &Record, issued: &Issued, versions: &[Terms]) -> Option<BilledPeriod> {
    let since = begin(record, issued.number, versions).filter(|since| *since < issued.until_nano)?;
    Some(BilledPeriod {
        time: Interval::new(since, issued.until_nano),
        height: issued.height,
    })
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

/// Returns the number of decimals of a statement's amounts: the maximum over all versions.
fn decimals(versions: &[Terms]) -> u8 {
    let each = versions.iter().map(|terms| terms.tariff.decimals());
    each.max().unwrap_or_default()
}

/// Returns the containers in `read`, once for each collector that has recorded them. `read` has duplicates if
/// several selectors match one container.
fn recordings(read: &[Gathered]) -> Vec<&Container> {
    let all = read.iter().flat_map(Gathered::recordings);
    let distinct = BTreeMap::from_iter(all.map(|(one, _)| ((&one.recorder, &one.id, one.begun()), one)));
    distinct.into_values().collect()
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
