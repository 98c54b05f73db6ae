//! `e2l statement draft --all` and `issue --all`.
//!
//! The month-end keeps no state of its own. The ledger says which bills are issued, and refuses a second one with the same
//! number. The directory says which are written. So it can be killed, repeated, and run twice at once.

mod drafts;
mod journal;
mod review;

use super::file::FileReader;
use super::issue::Purpose;
use super::{stamp, verdict};
use crate::commands::billing::{EndArgs, accounts, agreed_tariffs};
use crate::error::{CliError, CliResult};
use crate::files::replace::replace_file;
use crate::output::quoted;
use crate::reading::progress::Progress;
use crate::session::Session;
use crate::values::month::Month;
use drafts::{Bill, Stage};
use e2l_billing::contract::{Message, TariffAction, logs};
use e2l_billing::{CHAINCODE, Record};
use e2l_portal::MonthEnd;
use futures::{StreamExt, TryStreamExt};
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// How many bills are read at once.
pub(super) const AT_ONCE: usize = 8;

pub(super) async fn run(
    session: &Session,
    end: &EndArgs,
    out: Option<&Path>,
    purpose: Purpose,
) -> CliResult<()> {
    let directory = match (purpose, out) {
        (Purpose::Draft, None) => None,
        (Purpose::Issue, Some(directory)) => Some(directory),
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
    let (bills, report) = close(session, end, directory, &[]).await?;
    match directory {
        None => review::print(session, &report, &bills),
        Some(directory) => review::print_result(session, &report, &bills, directory),
    }
}

/// Reviews the end of a month. With a directory, it issues the bills and writes them there. Those of the `cancelled`
/// accounts are held back.
///
/// # Errors
/// There is no customer, the month has not ended, the directory cannot be written, or no peer answers.
pub async fn report(
    session: &Session,
    month: Month,
    directory: Option<&Path>,
    cancelled: &[String],
) -> CliResult<MonthEnd> {
    Ok(close(session, &EndArgs::of_month(month), directory, cancelled)
        .await?
        .1)
}

async fn close(
    session: &Session,
    end: &EndArgs,
    directory: Option<&Path>,
    cancelled: &[String],
) -> CliResult<(Vec<Bill>, MonthEnd)> {
    let records = agreed_tariffs(session, session.actor(), None).await?;
    if records.is_empty() {
        return Err(CliError::refused(
            format!("{} has no customer", session.actor()),
            "add one with `e2l customer add`, or name the issuer with --actor",
        ));
    }
    if let Some(directory) = directory {
        // Nothing is issued unless files can be written.
        let tried = std::fs::create_dir_all(directory).and_then(|()| tempfile::tempfile_in(directory));
        tried.map_err(|error| CliError::file("write to", directory, &error))?;
    }
    let mut bills = drafts::prepare(session, &records, end).await?;
    for bill in &mut bills {
        if bill.stage == Stage::Ready && cancelled.contains(&bill.tariff.name) {
            bill.hold(CliError::refused(
                "its last bill is cancelled",
                "correct the account, and close the month by hand",
            ));
        }
    }
    let Some(directory) = directory else {
        let mut report = review::report(&bills);
        report
            .attention
            .extend(review::unassigned(session, &records, &bills).await?);
        return Ok((bills, report));
    };
    let records = issue(session, &mut bills).await?;
    write(session, &records, &mut bills, directory).await?;
    journal::write(session, &records, directory).await?;
    let report = review::report(&bills);
    Ok((bills, report))
}

/// Returns where a statement's bill is kept.
fn path_of(directory: &Path, record: &Record, number: u32) -> PathBuf {
    directory.join(format!("{}-{number}.html", record.name.name))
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

/// Checks each issued bill as its customer will, and writes it, unless the directory has it.
async fn write(session: &Session, records: &[Record], bills: &mut [Bill], directory: &Path) -> CliResult<()> {
    let by_name = BTreeMap::from_iter(records.iter().map(|record| (&record.name, record)));
    let missing = bills.iter_mut().filter_map(|bill| {
        let (record, issued) = (*by_name.get(&bill.tariff)?, bill.issued.as_ref()?);
        let (number, path) = (issued.number, path_of(directory, record, issued.number));
        // A file of that name can be a draft.
        let is_written = bill.stage == Stage::IssuedBefore
            && std::fs::read_to_string(&path).is_ok_and(|page| page.contains(&issued.digest));
        (bill.is_issued() && !is_written).then_some((bill, record, number, path))
    });
    let (missing, shared) = (Vec::from_iter(missing), FileReader::new(session)?);
    // A bill is judged as of its oldest page, and all others must be as new. So the plans come first.
    for plan in BTreeSet::from_iter(records.iter().flat_map(|record| record.plans.keys())) {
        shared
            .reader()
            .verifier
            .log(CHAINCODE, &logs::plan(session.actor(), plan))
            .await?;
    }
    let mut progress = Progress::new("writing", "bill", missing.len() as u64);
    let each = futures::stream::iter(missing).map(async |(bill, record, number, path)| {
        // A tariff between actors has no plan, so its own messages are its oldest page.
        let source = if record.is_account() {
            shared.another()
        } else {
            FileReader::new(session)?
        };
        match page(&source, record, number).await {
            Ok(page) => replace_file(&path, page.as_bytes()),
            Err(error) => bill.hold_unless_fatal(error),
        }
    });
    let (mut each, mut done) = (std::pin::pin!(each.buffer_unordered(AT_ONCE)), 0);
    while each.try_next().await?.is_some() {
        done += 1;
        progress.show(done);
    }
    Ok(())
}

async fn page(source: &FileReader<'_>, record: &Record, number: u32) -> CliResult<String> {
    let checked = source.reader().check(&record.name, number).await?;
    let name = checked.statement.name();
    if checked.verdict.is_false() {
        return Err(CliError::refused(
            verdict::in_words(&checked.verdict, &name),
            format!("run `e2l statement cancel {name}`, and then this command again"),
        ));
    }
    source.page(checked).await
}
