//! Computes statements from verified reading.

mod exchange;
mod preview;
mod reading;
mod tasks;
mod validity;

pub use preview::{Affected, Preview};

use crate::error::BillingError;
use crate::lines::{Book, RunPart, Sum, amounts, lines, parts, scopes};
use crate::money::{self, Exact, fixed, parse, round};
use crate::record::{Record, TariffName};
use crate::reporting::Words;
use crate::statement::{Correction, EventCounts, Statement};
use crate::terms::Terms;
use billing_terms::{Extra, Issued};
use e2l_reader::{
    Budget, Container, Filter, Gathered, Gatherer, Interval, Key, RULES, ReadLimit, Shelf, Source, Unproven,
    Verifier, actor_of, actors_of, rfc3339,
};
use reading::View;
use std::collections::{BTreeMap, BTreeSet};

/// What one of [`Book::steps`] counts against a read limit, in bytes. The default limit then allows some seconds of computing.
const STEP: u64 = 4;

/// Until when a new statement bills.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Until {
    /// Up to this moment, nanoseconds since the Unix epoch.
    Moment(i64),
    /// As far as all collectors have reported.
    Reported,
}

/// What a new statement is to be.
#[derive(Debug, Clone)]
pub struct Draft {
    /// Until when it bills. It begins where the one before ends.
    pub until: Until,
    /// It is computed from the ledger as of this height, or as of the last one that had the tariff's labels.
    pub height: u64,
    /// Amounts that are not computed from the ledger.
    pub extras: Vec<Extra>,
}

/// Computes statements of one tariff.
pub struct Biller<'a, S> {
    verifier: &'a Verifier<S>,
    /// The chaincode that keeps events.
    events: &'a str,
    name: TariffName,
    /// Counts all that this biller reads and computes.
    budget: Budget,
    shelf: Option<&'a dyn Shelf>,
}

/// Which statements of a tariff later statements correct.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Corrected {
    /// For each corrected statement, the number of the last one that corrects it.
    pub by: BTreeMap<u32, u32>,
    /// An actor whose recordings are over the read limit. If there is one, `by` may be incomplete.
    pub over_read_limit: Option<String>,
}

/// A time that is billed, as of a height.
#[derive(Debug, Clone, Copy)]
struct Billed {
    time: Interval,
    height: u64,
}

impl<'a, S: Source> Biller<'a, S> {
    /// Reads events from the chaincode `events`.
    pub fn new(verifier: &'a Verifier<S>, events: &'a str, name: TariffName) -> Self {
        Self {
            verifier,
            events,
            name,
            budget: Budget::new(ReadLimit::NONE),
            shelf: None,
        }
    }

    /// Keeps the tariff's messages in a cache, so that each is fetched only once.
    pub fn with_shelf(self, shelf: &'a dyn Shelf) -> Self {
        Self {
            shelf: Some(shelf),
            ..self
        }
    }

    /// A biller that fails with [`BillingError::OverReadLimit`] when all its work together exceeds `limit`.
    pub fn within(&self, limit: ReadLimit) -> Self {
        Self {
            budget: Budget::new(limit),
            name: self.name.clone(),
            ..*self
        }
    }

    /// Computes the next statement.
    ///
    /// # Errors
    /// As for [`record`](Self::record); nobody has agreed to the tariff, or there is nothing to bill.
    pub async fn draft(&self, record: &Record, draft: &Draft) -> Result<Statement, BillingError<S::Error>> {
        if record.height < draft.height {
            // A version, or a statement, may have come since.
            let (shown, newest) = (record.height, draft.height);
            return Err(BillingError::Source(Unproven::Older { shown, newest }.into()));
        }
        let number = u32::try_from(record.exchange.statements.len() + 1).unwrap_or(u32::MAX);
        let versions = self.versions(record, number)?;
        let since = begin(record, number, &versions).ok_or_else(|| self.nobody_agreed(record))?;
        let height = self.billable_height(&versions, draft.height);
        let until = match draft.until {
            Until::Moment(until) => until,
            Until::Reported => self.reported(record, &versions, height).await?,
        };
        if until <= since {
            // If the tariff has lost its label, that is the better explanation.
            versions
                .iter()
                .try_for_each(|terms| self.can_bill_up_to(terms, draft.height))?;
            return Err(BillingError::Question(format!(
                "nothing is left to bill before {}",
                rfc3339(since)
            )));
        }
        let billed = Billed {
            time: Interval::new(since, until),
            height,
        };
        let statement = self.statement(record, number, billed, &draft.extras).await?;
        if height < draft.height && self.has_reported_since(&statement, draft.height).await? {
            return Err(BillingError::Question(format!(
                "the actors have dropped a label of tariff {}, so only the time that was reported by height {height} can be billed",
                self.name
            )));
        }
        Ok(statement)
    }

    /// `height`, or the last height before the actors dropped a label of the tariff. Usage up to there can still be billed.
    fn billable_height(&self, versions: &[Terms], height: u64) -> u64 {
        let configs = self.verifier.anchor().versions();
        let can_bill = |height| {
            versions
                .iter()
                .all(|terms| self.can_bill_up_to(terms, height).is_ok())
        };
        let first_without = configs.get(configs.partition_point(|config| can_bill(config.from)));
        first_without.map_or(height, |config| height.min(config.from.saturating_sub(1)))
    }

    /// What an issued statement bills, and its extras.
    fn as_issued<'r>(
        &self,
        record: &'r Record,
        number: u32,
    ) -> Result<(Billed, &'r [Extra]), BillingError<S::Error>> {
        let issued = self.issued(record, number)?;
        let billed = billed(record, issued, &self.versions(record, number)?);
        let billed =
            billed.ok_or_else(|| BillingError::Question(format!("statement {number} bills no time")))?;
        Ok((billed, &issued.extras))
    }

    /// The runs behind every line of a statement, in the order of the lines.
    ///
    /// # Errors
    /// As for [`record`](Self::record).
    pub async fn runs_of(
        &self,
        record: &Record,
        statement: &Statement,
    ) -> Result<Vec<Vec<RunPart>>, BillingError<S::Error>> {
        let versions = self.versions(record, statement.number)?;
        let time = statement.time().unwrap_or(Interval::new(0, 0));
        let scopes = scopes(&versions, time);
        let read = self.read(&versions, &View::new(record, statement.height)).await?;
        Ok(parts(&scopes, &Book::of(&versions, &read)))
    }

    /// Finds the statements that later ones correct. It computes those of [`Record::worth_computing`] that have more lines than their tariff.
    /// Nobody has asked for these statements, so all reading and computing together must fit into the recording actor's `limit`.
    ///
    /// # Errors
    /// There is no answer, or it is not proven.
    pub async fn corrected(&self, record: &Record, limit: &ReadLimit) -> Result<Corrected, S::Error> {
        let limited = self.within(limit.clone());
        let has_corrections = |number: u32| {
            record.before(number)?;
            let (issued, versions) = (record.issued(number)?.0, record.agreed(number).ok()?);
            let scopes = scopes(&versions, billed(record, issued, &versions)?.time);
            let priced: usize = scopes.iter().map(|scope| scope.terms.lines.len()).sum();
            Some(issued.lines as usize > priced + issued.extras.len())
        };
        let mut corrected = Corrected::default();
        for number in record
            .worth_computing()
            .filter(|number| has_corrections(*number) == Some(true))
        {
            let Ok((billed, extras)) = self.as_issued(record, number) else {
                continue;
            };
            match limited.statement(record, number, billed, extras).await {
                Ok(later) => {
                    let earlier = later.corrections.iter().map(|one| (one.statement, number));
                    corrected.by.extend(earlier);
                }
                // Later statements read at least as much.
                Err(BillingError::OverReadLimit(actor)) => {
                    corrected.over_read_limit = Some(actor);
                    break;
                }
                Err(BillingError::Source(error)) => return Err(error),
                // A statement that cannot be computed corrects nothing.
                Err(_) => {}
            }
        }
        Ok(corrected)
    }

    /// Whether statements can be computed by a version of the tariff.
    ///
    /// # Errors
    /// Says why not. Nobody should agree to such a version.
    pub fn can_bill(&self, terms: &Terms) -> Result<(), BillingError<S::Error>> {
        let has_namespace = |filter: &&Filter| filter.key == Key::Container && filter.value.contains('/');
        if let Some(filter) = terms.containers.iter().find(has_namespace) {
            return Err(BillingError::Tariff(format!(
                "tariff {}: `{filter}` would bill nothing, because no list has ids with a namespace: select by a label",
                self.name
            )));
        }
        self.can_bill_up_to(terms, u64::MAX)
    }

    /// Like [`can_bill`](Self::can_bill), but for a statement as of this height. A label that is dropped later does not matter to it.
    fn can_bill_up_to(&self, terms: &Terms, height: u64) -> Result<(), BillingError<S::Error>> {
        let recorded_by = actor_of(&terms.tariff.recorded_by);
        if !actors_of(self.verifier.anchor()).contains(recorded_by) {
            return Err(BillingError::Tariff(format!(
                "tariff {}: `{recorded_by}`, whose recordings are to count, is no actor of the network",
                self.name
            )));
        }
        let progress = |_: &'static str, _: u64, _: u64| {};
        let gatherer = Gatherer::new(self.verifier, self.events, None, &progress).up_to(height);
        match terms.containers.iter().find(|filter| !gatherer.has_lists(filter)) {
            None => Ok(()),
            Some(filter) => Err(BillingError::Tariff(format!(
                "tariff {}: `{filter}`: the actors have not agreed on this label since the genesis, so no list proves that none of its \
                 containers is missing",
                self.name
            ))),
        }
    }

    fn issued<'r>(&self, record: &'r Record, number: u32) -> Result<&'r Issued, BillingError<S::Error>> {
        let issued = record.issued(number).map(|(issued, _)| issued);
        let issued = issued
            .ok_or_else(|| BillingError::Question(format!("{} has no statement {number}", self.name)))?;
        match issued.rules {
            RULES => Ok(issued),
            other => Err(BillingError::Question(format!(
                "statement {number} was computed by version {other} of the rules, and this release has version {RULES}: use a later release"
            ))),
        }
    }

    fn versions(&self, record: &Record, number: u32) -> Result<Vec<Terms>, BillingError<S::Error>> {
        let agreed = record.agreed(number);
        agreed.map_err(|error| BillingError::Tariff(format!("tariff {}: {error}", self.name)))
    }

    fn nobody_agreed(&self, record: &Record) -> BillingError<S::Error> {
        let customer = &record.exchange.customer;
        BillingError::Tariff(format!("{customer} has not agreed to tariff {}", self.name))
    }

    async fn statement(
        &self,
        record: &Record,
        number: u32,
        billed: Billed,
        extras: &[Extra],
    ) -> Result<Statement, BillingError<S::Error>> {
        for extra in extras {
            extra.check().map_err(BillingError::Question)?;
        }
        let versions = self.versions(record, number)?;
        let scopes = scopes(&versions, billed.time);
        let Some(last) = scopes.last().map(|scope| &scope.terms.tariff) else {
            return Err(self.nobody_agreed(record));
        };
        let view = View::new(record, billed.height);
        let read = self.read(&versions, &view).await?;
        let book = Book::of(&versions, &read);
        let sums = lines(&scopes, &book);
        let corrections = match record.before(number) {
            Some(before) => {
                let then = self.read(&versions, &View::new(record, before.height)).await?;
                self.corrections(record, number, (&Book::of(&versions, &then), &book))?
            }
            None => Vec::new(),
        };
        let exact: Exact = sums.iter().map(|sum| &sum.exact).sum();
        let amounts: Exact = sums.iter().map(|sum| &sum.amount).sum();
        let corrected: Exact = corrections.iter().filter_map(|one| parse(&one.amount)).sum();
        let extra: Exact = extras.iter().filter_map(|one| parse(&one.amount)).sum();
        // Corrections may have more decimals than the tariff has now.
        let decimals = decimals(&versions);
        let total = round(&(&amounts + corrected + extra), decimals, last.rounding);
        let recordings = recordings(&read);
        let events = count_events(recordings.iter().copied(), &sums);
        Ok(Statement {
            network: *self.verifier.anchor().network(),
            issuer: self.name.issuer.clone(),
            customer: last.customer.clone(),
            tariff: self.name.name.clone(),
            tariff_version: versions.last().map_or(0, |terms| terms.tariff.version),
            number,
            since: rfc3339(billed.time.from),
            until: rfc3339(billed.time.to),
            height: billed.height,
            rules: RULES,
            currency: last.currency.clone(),
            lines: sums.into_iter().map(|sum| sum.line).collect(),
            corrections,
            rounding: money::exact(&(amounts - exact)),
            extras: extras.to_vec(),
            total: fixed(&total, decimals),
            containers_read: recordings
                .iter()
                .map(|one| &one.id)
                .collect::<BTreeSet<_>>()
                .len() as u64,
            events_read: recordings.iter().map(|one| one.events()).sum(),
            events,
            excluded: view.excluded,
            reporting: Words::of(&read, &versions).reporting(billed.time.to),
        })
    }

    /// Counts work that an actor's recordings cause.
    fn spend(&self, actor: &str, bytes: u64) -> Result<(), BillingError<S::Error>> {
        let charged = self.budget.charge(actor, bytes);
        charged.map_err(|_| BillingError::OverReadLimit(actor.to_owned()))
    }

    /// Up to when all collectors have reported that matter.
    async fn reported(
        &self,
        record: &Record,
        versions: &[Terms],
        height: u64,
    ) -> Result<i64, BillingError<S::Error>> {
        let read = self.read(versions, &View::new(record, height)).await?;
        let reported = Words::of(&read, versions).all();
        reported.ok_or_else(|| {
            BillingError::Question(format!(
                "no collector has recorded both a container of tariff {} and a heartbeat, so it is not known how far they have reported: name the end with --until",
                self.name
            ))
        })
    }

    /// What earlier statements would be now, compared with what was known when the one before this was issued.
    fn corrections(
        &self,
        record: &Record,
        number: u32,
        (then, now): (&Book<'_>, &Book<'_>),
    ) -> Result<Vec<Correction>, BillingError<S::Error>> {
        let mut corrections = Vec::new();
        for earlier in record.valid_before(number) {
            let versions = self.versions(record, earlier)?;
            let Some(billed) = billed(record, self.issued(record, earlier)?, &versions) else {
                continue;
            };
            let scopes = scopes(&versions, billed.time);
            let decimals = decimals(&versions);
            for scope in &scopes {
                let steps = then.steps(*scope).saturating_add(now.steps(*scope));
                self.spend(
                    actor_of(&scope.terms.tariff.recorded_by),
                    steps.saturating_mul(STEP),
                )?;
            }
            let both = amounts(&scopes, then).into_iter().zip(amounts(&scopes, now));
            let changed = both
                .zip(1..)
                .filter(|((then, now), _)| then.rounded != now.rounded);
            corrections.extend(changed.map(|((then, now), line)| Correction {
                statement: earlier,
                line,
                name: now.name.to_owned(),
                amount: fixed(&(now.rounded - then.rounded), decimals),
                before: then.text,
                now: now.text,
            }));
        }
        Ok(corrections)
    }
}

/// The first moment that a statement bills: where the one before it ends, or where the tariff begins. `None` if nobody has agreed to one.
fn begin(record: &Record, number: u32, versions: &[Terms]) -> Option<i64> {
    let before = record.before(number).map(|issued| issued.until_nano);
    before.or_else(|| versions.first().map(|first| first.from))
}

/// What a statement bills. Its issuer says only where that ends. `None` if it is no time.
fn billed(record: &Record, issued: &Issued, versions: &[Terms]) -> Option<Billed> {
    let since = begin(record, issued.number, versions).filter(|since| *since < issued.until_nano)?;
    Some(Billed {
        time: Interval::new(since, issued.until_nano),
        height: issued.height,
    })
}

/// Decimals of the amounts: the most of all versions.
fn decimals(versions: &[Terms]) -> u8 {
    let each = versions.iter().map(|terms| terms.tariff.decimals);
    each.max().unwrap_or_default()
}

/// Each recording once, although several selectors may have found it.
fn recordings(read: &[Gathered]) -> Vec<&Container> {
    let all = read.iter().flat_map(Gathered::recordings);
    let distinct = BTreeMap::from_iter(all.map(|(one, _)| ((&one.recorder, &one.id, one.begun()), one)));
    distinct.into_values().collect()
}

fn count_events<'a>(recordings: impl Iterator<Item = &'a Container>, lines: &[Sum]) -> EventCounts {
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
