//! `e2l statement draft --all` and `issue --all`.
//!
//! The month-end keeps no state of its own. The ledger says which bills are issued, and refuses a second one with the same
//! number. The directory says which are written. So it can be killed, repeated, and run twice at once.

mod drafts;
mod files;
mod journal;
mod review;

pub use files::Output;

use super::formats::FileFormat;
use super::issue::{ExchangeRates, Purpose, check_rates};
use super::stamp;
use crate::commands::billing::{EndArgs, accounts, agreed_tariffs};
use crate::commands::tariff::some_of;
use crate::error::{CliError, CliResult};
use crate::files::replace::check_writable;
use crate::output::quoted;
use crate::session::Session;
use crate::values::month::Month;
use drafts::{Bill, Stage};
use e2l_billing::contract::{Message, TariffAction};
use e2l_billing::{Record, Until};
use e2l_portal::{MonthEnd, Schedule};
use e2l_query::is_unbilled;
use std::collections::BTreeMap;
use std::path::Path;

/// How many bills are read at once.
pub(super) const AT_ONCE: usize = 8;

pub(super) async fn run(
    session: &Session,
    end: (&EndArgs, &ExchangeRates),
    out: Option<Output<'_>>,
    purpose: Purpose,
) -> CliResult<()> {
    let output = match (purpose, out) {
        (Purpose::Draft, None) => None,
        (Purpose::Issue, Some(output)) => Some(output),
        (Purpose::Draft, Some(_)) => {
            return Err(CliError::usage(
                "the review writes no bills",
                "omit --out, or draft one bill with --customer",
            ));
        }
        (Purpose::Issue, None) => {
            return Err(CliError::usage("the bills need a directory", "add --out bills/"));
        }
    };
    let (bills, report) = close(session, end, output.as_ref(), &[]).await?;
    match output {
        None => review::print(session, &report, &bills),
        Some(output) => review::print_result(session, &report, &bills, output.directory),
    }
}

/// Reviews the end of a month. With a directory, it issues the bills and writes them there. `schedule` says which
/// are left out.
///
/// # Errors
/// There is no customer, the month has not ended, the directory cannot be written, or no peer answers.
pub async fn report(
    session: &Session,
    month: Month,
    directory: Option<&Path>,
    schedule: &Schedule,
) -> CliResult<MonthEnd> {
    let output =
        directory.map(|directory| Output::new(directory, &[FileFormat::Pdf, FileFormat::Html], false));
    Ok(close(
        session,
        (&EndArgs::of_month(month, schedule.ended_by), &[]),
        output.transpose()?.as_ref(),
        &schedule.cancelled,
    )
    .await?
    .1)
}

async fn close(
    session: &Session,
    (end, rates): (&EndArgs, &ExchangeRates),
    output: Option<&Output<'_>>,
    cancelled: &[String],
) -> CliResult<(Vec<Bill>, MonthEnd)> {
    let records = agreed_tariffs(session, session.actor(), None).await?;
    if records.is_empty() {
        return Err(CliError::refused(
            format!("{} has no customer", session.actor()),
            "add one with `e2l customer add`, or name the issuer with --actor",
        ));
    }
    check_rates(&records, rates)?;
    note_other_months(session, &records, end)?;
    if let Some(output @ Output { directory, .. }) = output {
        // Nothing is issued unless files can be written.
        output.focus_name(&records, end)?;
        std::fs::create_dir_all(directory).map_err(|error| CliError::file("write to", directory, &error))?;
        check_writable(directory)?;
    }
    let mut bills = drafts::prepare(session, &records, (end, rates)).await?;
    for bill in &mut bills {
        if bill.stage == Stage::Ready && cancelled.contains(&bill.tariff.name) {
            bill.hold(CliError::refused(
                "its last bill is cancelled",
                "correct the account, and close the month by hand",
            ));
        }
    }
    let Some(output) = output else {
        let mut report = review::report(&bills);
        report.attention.extend(review::large_changes(&bills));
        report
            .attention
            .extend(review::unassigned(session, &records, &bills).await?);
        return Ok((bills, report));
    };
    let records = issue(session, &mut bills).await?;
    output.write(session, (&records, end), &mut bills).await?;
    journal::write(session, &records, output).await?;
    let report = review::report(&bills);
    Ok((bills, report))
}

/// Names the customers whose month is not the one to close, because months can end on different days.
///
/// # Errors
/// That period has ended for nobody.
fn note_other_months(session: &Session, records: &[Record], end: &EndArgs) -> CliResult<()> {
    let (mut unended, mut later, now) = (Vec::new(), Vec::new(), crate::unix_now_nano());
    for record in records {
        match end.of(record) {
            Err(error) if unended.len() + 1 == records.len() => return Err(error),
            Err(_) => unended.push(&record.name.name),
            Ok(Until::Moment(until)) if !record.day(until).ends_with("-01") => {
                let is_due = record.month(until).from == until
                    && record.month(now).from > until
                    && is_unbilled(record, now);
                later.extend(is_due.then_some(&record.name.name));
            }
            Ok(_) => {}
        }
    }
    if !unended.is_empty() {
        session.note(&format!(
            "left out, because their period has not ended: {}",
            some_of(unended.into_iter())
        ));
    }
    if !later.is_empty() {
        session.warn(&format!(
            "these customers' months begin on another day, and a later one has ended: {}. Omit --month to bill each one's last",
            some_of(later.into_iter())
        ));
    }
    Ok(())
}

/// Issues the bills that are ready. Returns the records as they are afterwards.
async fn issue(session: &Session, bills: &mut [Bill]) -> CliResult<Vec<Record>> {
    let mut ready = Vec::from_iter(bills.iter_mut().filter(|bill| bill.stage == Stage::Ready));
    let amounts = ready
        .iter_mut()
        .filter_map(|bill| Some((&*bill.tariff.name, bill.unstamped.take()?)));
    stamp::before_issue(session, amounts.collect()).await?;
    let messages = ready.iter().filter_map(|bill| {
        Some(Message {
            issuer: bill.tariff.issuer.clone(),
            tariff: bill.tariff.name.clone(),
            deed: TariffAction::Issue(bill.issued.clone()?),
        })
    });
    let refusals = accounts::send_all(session, &Vec::from_iter(messages)).await;
    let refusals =
        refusals.map_err(|error| error.and_next("The same command goes on where it has stopped"))?;
    let records = agreed_tariffs(session, session.actor(), None).await?;
    let by_name = BTreeMap::from_iter(records.iter().map(|record| (&record.name, record)));
    for (bill, refusal) in ready.iter_mut().zip(refusals) {
        let last = by_name
            .get(&bill.tariff)
            .and_then(|record| record.before(u32::MAX));
        match last.filter(|last| Some(last.until_nano) == bill.issued.as_ref().map(|own| own.until_nano)) {
            // Another run may have been first.
            Some(last) => bill.note_issued(
                last,
                if refusal.is_none() {
                    Stage::Issued
                } else {
                    Stage::IssuedBefore
                },
            ),
            None => {
                let why = refusal.unwrap_or_else(|| "no peer proves that it is issued".to_owned());
                bill.hold(CliError::refused(quoted(why), "run the command again"));
            }
        }
    }
    Ok(records)
}
