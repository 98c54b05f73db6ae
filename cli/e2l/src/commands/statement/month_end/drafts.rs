//! Finds out what each customer's bill for the month is, and whether it can be issued.

use super::AT_ONCE;
use crate::commands::billing::EndArgs;
use crate::commands::statement::file::FileReader;
use crate::commands::statement::issue::{ExchangeRates, rate_for};
use crate::commands::statement::readiness::{Concern, Unissued};
use crate::commands::statement::stamp;
use crate::commands::tariff::some_of;
use crate::error::{Cause, CliError, CliResult};
use crate::output::progress::Progress;
use crate::session::Session;
use e2l_billing::contract::{Issued, Rounding};
use e2l_billing::{
    Coverage, DailyAmounts, Draft, Pricing, Record, Statement, Sums, TariffName, Until, decimals_of, fixed,
    round,
};
use e2l_customers::CustomerFile;
use e2l_usage::{DAY, Interval};
use futures::{StreamExt, TryStreamExt};
use std::collections::BTreeSet;

/// How far a bill has come.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stage {
    /// A concern keeps it from being issued, or from being written.
    Held,
    Ready,
    /// This run has issued it.
    Issued,
    IssuedBefore,
}

/// One customer's bill of the month-end.
pub struct Bill {
    pub tariff: TariffName,
    pub currency: String,
    pub stage: Stage,
    /// The billing month in which its period ends, up to that end.
    pub month: Interval,
    /// Its signed summary, as issued or as drafted; `None` if it cannot be computed.
    pub issued: Option<Issued>,
    /// Its sums. Only the total is known of an issued bill between actors.
    pub sums: Option<Sums>,
    /// The bill before it.
    pub previous: Option<Issued>,
    pub is_account: bool,
    pub concerns: Vec<Concern>,
    /// The amounts to stamp before it is issued.
    pub unstamped: Option<DailyAmounts>,
}

impl Bill {
    fn new(record: &Record, month: Interval, number: u32) -> Self {
        Self {
            tariff: record.name.clone(),
            currency: record.exchange.currency.clone(),
            stage: Stage::Held,
            month,
            issued: None,
            sums: None,
            previous: record.before(number).cloned(),
            is_account: record.is_account(),
            concerns: Vec::new(),
            unstamped: None,
        }
    }

    pub fn is_issued(&self) -> bool {
        matches!(self.stage, Stage::Issued | Stage::IssuedBefore)
    }

    pub fn note_issued(&mut self, issued: &Issued, stage: Stage) {
        if self.issued.as_ref() != Some(issued) {
            self.sums = self.is_account.then(|| Sums::of(&issued.total, &issued.taxes));
        }
        (self.issued, self.stage) = (Some(issued.clone()), stage);
    }

    pub fn hold(&mut self, error: CliError) {
        self.stage = Stage::Held;
        self.concerns
            .push(Concern::new("error", error.to_string(), Some(error.next_step())));
    }

    /// Holds this bill only, unless the error would meet all others too.
    pub fn hold_unless_fatal(&mut self, error: CliError) -> CliResult<()> {
        if error.cause() == Cause::Network {
            return Err(error);
        }
        self.hold(error);
        Ok(())
    }
}

/// The state that the drafts of all customers share.
struct Drafter<'a> {
    session: &'a Session,
    shared: FileReader<'a>,
    customers: CustomerFile,
    rates: &'a ExchangeRates,
    /// The issuer's tariffs with actors, which may bill the same containers as another; `None` if it has none.
    tariffs: Option<Coverage>,
}

/// Returns the month's bills, in the order of `records`: those that are issued, and the drafts of those that are due.
pub async fn prepare(
    session: &Session,
    records: &[Record],
    (end, rates): (&EndArgs, &ExchangeRates),
) -> CliResult<Vec<Bill>> {
    let with_actors = Vec::from_iter(records.iter().filter(|record| !record.is_account()).cloned());
    let drafter = Drafter {
        session,
        shared: FileReader::new(session)?,
        customers: session.customers()?,
        rates,
        tariffs: (!with_actors.is_empty()).then(|| Coverage::of(&with_actors, session.anchor())),
    };
    let mut progress = Progress::new("computing", "bill", records.len() as u64);
    let each = futures::stream::iter(records).map(|record| drafter.bills_of(record, end));
    let (mut each, mut bills, mut done) = (std::pin::pin!(each.buffered(AT_ONCE)), Vec::new(), 0);
    while let Some(more) = each.try_next().await? {
        bills.extend(more);
        done += 1;
        progress.show(done);
    }
    Ok(bills)
}

impl Drafter<'_> {
    async fn bills_of(&self, record: &Record, end: &EndArgs) -> CliResult<Vec<Bill>> {
        let versions = record.agreed(u32::MAX);
        let Ok(end) = end.of(record) else {
            return Ok(Vec::new());
        };
        let until = match end {
            Until::Moment(until) => until,
            Until::Reported if versions.as_ref().is_ok_and(Vec::is_empty) => return Ok(Vec::new()),
            Until::Reported if versions.is_err() => crate::unix_now_nano(),
            Until::Reported => {
                return Err(CliError::usage(
                    "with --all, the end cannot be `now`",
                    "name a month, a day, or an age such as --until 15m",
                ));
            }
        };
        let (month, exchange) = (
            Interval::new(record.month(until - 1).from, until),
            &record.exchange,
        );
        let mut bills = Vec::new();
        for (issued, _) in record
            .valid_before(u32::MAX)
            .filter_map(|number| record.issued(number))
        {
            if month.contains(issued.until_nano - 1) {
                let mut bill = Bill::new(record, month, issued.number);
                bill.note_issued(issued, Stage::IssuedBefore);
                bills.push(bill);
            }
        }
        let versions = versions.unwrap_or_default();
        let since = exchange
            .billed_until()
            .or(versions.first().map(|first| first.from));
        let ended = exchange.until_nano.filter(|ended| Some(*ended) <= since);
        // After its end, a customer gets a bill only for what was noted for it, and for corrections.
        let late = versions
            .iter()
            .map(|terms| i64::from(terms.tariff.late_days).saturating_mul(DAY))
            .max();
        let is_closed = |ended: i64| ended.saturating_add(late.unwrap_or(0)) < month.from - 31 * DAY;
        if since >= Some(until) || ended.is_some_and(is_closed) && exchange.unbilled_charges().is_empty() {
            return Ok(bills);
        }
        let mut bill = Bill::new(record, month, u32::MAX);
        // A bill that ended in an earlier month would not be found when this command is repeated.
        let until = exchange
            .until_nano
            .filter(|end| ended.is_none() && month.from < *end)
            .map_or(until, |end| end.min(until));
        match self.draft(record, until, &mut bill).await {
            Ok(statement)
                if ended.is_some() && statement.corrections.is_empty() && statement.extras.is_empty() =>
            {
                return Ok(bills);
            }
            Ok(_) => {}
            Err(error) => bill.hold_unless_fatal(error)?,
        }
        bills.push(bill);
        Ok(bills)
    }

    async fn draft(&self, record: &Record, until: i64, bill: &mut Bill) -> CliResult<Statement> {
        let source = self.shared.another();
        let fetcher = source.reader().fetcher(&record.name);
        let draft = Draft {
            exchange_rate: rate_for(record, self.rates),
            ..Draft::new(record, Until::Moment(until), Vec::new())
        };
        let evidence = fetcher.draft(record, &draft).await?;
        let (pricing, is_private) = (Pricing::of(&evidence), source.is_private());
        let (statement, with_quiet) = (pricing.statement(), fetcher.with_quiet(record, &evidence).await?);
        let draft = Unissued {
            record,
            statement: &statement,
            pricing: &pricing,
            with_quiet: with_quiet.as_ref(),
            is_private,
        };
        bill.concerns = draft.concerns(self.session, &self.customers)?;
        bill.unstamped = stamp::prepare(
            self.session,
            &self.customers,
            (&statement, &pricing),
            &mut bill.concerns,
        )?;
        if !statement.late.is_empty() {
            let (names, decimals) = (
                statement.late.iter().map(|run| &run.name),
                decimals_of(&statement.total),
            );
            let text = format!(
                "its worth without free units is not billed, because it was recorded more than `late_days` afterwards: {}",
                some_of(BTreeSet::from_iter(names).into_iter())
            );
            bill.concerns.push(Concern {
                worth: Some(fixed(
                    &round(&pricing.late_worth(&statement), decimals, Rounding::HalfUp),
                    decimals,
                )),
                ..Concern::new("late usage", text, None)
            });
        }
        if statement.total.starts_with('-') {
            let text = format!(
                "it is a credit of {} {}, which no later bill deducts",
                &statement.total[1..],
                statement.currency
            );
            bill.concerns.push(Concern::new("refunds", text, None));
        }
        let overlaps = self
            .tariffs
            .iter()
            .flat_map(|tariffs| pricing.findings(tariffs).overlaps);
        for (other, containers) in overlaps.filter(|(other, _)| *other != record.name) {
            let text = format!(
                "{other} bills these containers as well: {}",
                some_of(containers.values())
            );
            bill.concerns.push(Concern::new("paid twice", text, None));
        }
        bill.issued = statement.issued();
        bill.sums = Some(Sums::of(
            &statement.total,
            &Vec::from_iter(statement.issued_taxes()),
        ));
        if bill.issued.is_some() && bill.concerns.iter().all(|concern| concern.next.is_none()) {
            bill.stage = Stage::Ready;
        }
        Ok(statement)
    }
}
