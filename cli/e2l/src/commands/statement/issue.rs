//! `e2l statement draft` and `issue`.

use super::file::write_file;
use super::state::{is_as_issued, state};
use super::tasks::warn_of_unconfirmed;
use super::unexcluded::{check_excluded, warn_of_unexcluded};
use super::{StatementName, show};
use crate::commands::billing::{Wanted, caller, only, say};
use crate::commands::events::moment;
use crate::commands::tariff::check_statement;
use crate::commands::usage::month;
use crate::error::{CliError, CliResult};
use crate::output::{csv_header, csv_row, stamp};
use crate::replace_file::replace_file;
use crate::session::Session;
use crate::unix_now_nano;
use e2l_billing::contract::{Deed, Extra};
use e2l_billing::{
    Biller, BillingError, Draft, Record, Statement, StatementFile, TariffName, Until, focus, page,
};
use e2l_reader::{EVENTS_CONTRACT, Keeping, Verifier};
use std::path::PathBuf;

/// A new statement.
#[derive(Debug, Clone, clap::Args)]
pub struct DraftArgs {
    #[command(flatten)]
    tariff: Wanted,
    /// The tariff by who pays, where its issuer has one for each
    #[arg(long, value_name = "ACTOR", conflicts_with_all = ["tariff", "tariff_option"])]
    customer: Option<String>,
    /// Bill up to the end of this month, such as 2026-11. Collectors must have reported that far, or the end must be a day ago
    #[arg(long, value_name = "YEAR-MONTH", value_parser = month)]
    month: Option<i64>,
    /// Bill up to this moment, as for `e2l events` [default: as far as all collectors have reported]
    #[arg(long, value_name = "MOMENT", value_parser = moment, conflicts_with = "month")]
    until: Option<i64>,
    /// An amount that is not computed from the ledger, such as `Credit=-5.00`, or a part of all others, such as `VAT=19%`
    #[arg(long, value_name = "TEXT=AMOUNT", value_parser = extra)]
    add: Vec<Extra>,
    /// Write the statement with its proofs to this file: `e2l verify` checks it with no peer. A name that ends in
    /// .html gets a page to print, one in .csv rows of FOCUS 1.4
    #[arg(long, value_name = "FILE")]
    out: Option<PathBuf>,
}

fn extra(text: &str) -> Result<Extra, String> {
    let (text, amount) = text
        .rsplit_once('=')
        .ok_or("write TEXT=AMOUNT, such as `Credit=-5.00` or `VAT=19%`")?;
    let extra = Extra {
        text: text.to_owned(),
        amount: amount.to_owned(),
    };
    let number = Extra {
        amount: amount.trim_end_matches('%').to_owned(),
        ..extra.clone()
    };
    number.check()?;
    Ok(extra)
}

/// Peers, with all that they have proven: it goes into the statement's file.
pub(super) type Source = Keeping<e2l_client::LedgerClient>;

/// Begins with the genesis alone, because that is all that the reader of the file has.
pub(super) fn reader(session: &Session) -> CliResult<Verifier<Source>> {
    let anchor = session.fresh_anchor();
    session.since_checkpoint(Verifier::new(Keeping::new(session.client().clone()), anchor))
}

/// What becomes of a new statement.
#[derive(Clone, Copy)]
pub(super) enum Purpose {
    Draft,
    Issue { allow_unexcluded: bool },
}

pub(super) async fn draft(session: &Session, args: &DraftArgs, purpose: Purpose) -> CliResult<()> {
    let is_issued = matches!(purpose, Purpose::Issue { .. });
    let name = match &args.customer {
        Some(customer) => only(session, Some(customer)).await?,
        None => args.tariff.find(session).await?,
    };
    if is_issued && name.issuer != caller(session) {
        return Err(CliError::usage(
            format!("only {} issues statements of {name}", name.issuer),
            "see what it would be with `e2l statement draft`",
        ));
    }
    let verifier = reader(session)?;
    let biller = Biller::new(&verifier, EVENTS_CONTRACT, name.clone());
    let record = biller.record().await?;
    let until = args.month.or(args.until);
    if let Some(until) = until.filter(|until| *until > unix_now_nano()) {
        return Err(CliError::usage(
            format!("{} UTC is still to come", stamp(until)),
            "bill up to a moment that has passed, or leave --month and --until out",
        ));
    }
    let until = until.map_or(Until::Reported, Until::Moment);
    let statement = with_extras(&biller, &record, (until, &args.add)).await?;
    let awaited: Vec<&str> = statement.awaited_at(unix_now_nano()).collect();
    if !awaited.is_empty() && is_issued {
        return Err(CliError::refused(
            format!(
                "{} cannot be issued up to {}: {} has not reported so far",
                name,
                statement.until,
                awaited.join(", ")
            ),
            "wait for its next heartbeat, or leave --month and --until out: then it bills what is reported. \
             If the collector is gone for good, try again a day after that end",
        ));
    }
    if let Purpose::Issue { allow_unexcluded } = purpose {
        if !allow_unexcluded {
            check_excluded(session, &record, &statement)?;
        }
        check_statement(session, &record, &statement).await?;
        // If the file cannot be written, nothing is issued.
        put(
            session,
            &statement,
            &verifier,
            (args.out.as_ref(), "not issued yet"),
        )?;
        issue(session, &name, &statement).await?;
        // The file proves that, too.
        verifier
            .source()
            .forget(&e2l_billing::contract::logs::exchange(&name.issuer, &name.name));
        if statement.reporting.iter().any(|one| one.is_awaited) {
            // The file must also prove that those collectors were still silent.
            verifier.source().forget_all();
        }
        let record = biller.record().await?;
        let again = biller
            .again(&record, statement.number)
            .await
            .map_err(|error| match error {
                BillingError::Invalid(why) => CliError::refused(
                    format!("{why}: a collector has just come back"),
                    format!(
                        "it is on the ledger: run `e2l statement cancel {name}/{}`, and issue it again",
                        statement.number
                    ),
                ),
                error => error.into(),
            })?;
        let state = state(&record, statement.number);
        // Whoever reads the output may go away: the file must be there by then.
        write(session, &again, &verifier, (args.out.as_ref(), &state))?;
        show::statement(session, &again, Some(&record))?;
        let issued = StatementName {
            tariff: name,
            number: statement.number,
        };
        is_as_issued(&issued, &(record, again))
    } else {
        write(
            session,
            &statement,
            &verifier,
            (args.out.as_ref(), "draft, not issued"),
        )?;
        show::statement(session, &statement, None)?;
        check_statement(session, &record, &statement).await?;
        warn_of_unexcluded(session, &record, &statement);
        warn_of_unconfirmed(session, &record, &statement).await.map(drop)
    }
}

/// The next statement, with amounts that are not computed from the ledger. A part is one of all that stands before it.
async fn with_extras(
    biller: &Biller<'_, Source>,
    record: &Record,
    (until, added): (Until, &[Extra]),
) -> CliResult<Statement> {
    let mut draft = Draft {
        until,
        height: record.height,
        extras: Vec::new(),
    };
    for extra in added {
        let Some(percent) = extra.amount.strip_suffix('%') else {
            draft.extras.push(extra.clone());
            continue;
        };
        let before = biller.draft(record, &draft).await?;
        // The end must stay where it is.
        draft.until = before.time().map_or(until, |time| Until::Moment(time.to));
        draft.extras.push(Extra {
            amount: before.share(percent).unwrap_or_default(),
            text: format!("{}, {}", extra.text, extra.amount),
        });
    }
    Ok(biller.draft(record, &draft).await?)
}

async fn issue(session: &Session, name: &TariffName, statement: &Statement) -> CliResult<()> {
    let issued = statement
        .issued()
        .ok_or_else(|| CliError::usage("the statement bills no time", "name a later end with --until"))?;
    say(session, name, Deed::Issue(issued)).await.map(drop)
}

/// A statement with all that it was computed from.
///
/// # Errors
/// The proofs are too large for a file.
pub(super) fn file_of(statement: &Statement, verifier: &Verifier<Source>) -> CliResult<StatementFile> {
    let file = StatementFile::new(statement.clone(), &verifier.source().answers(verifier.anchor()));
    file.map_err(|bytes| {
        CliError::refused(
            format!(
                "the proofs of this tariff's containers have {} MB, more than a file may have",
                bytes >> 20
            ),
            "issue it without --out: the customer checks it at its own peer with `e2l statement show`",
        )
    })
}

/// Writes the statement to the file that was asked for, and says what can be done with it.
pub(super) fn write(
    session: &Session,
    statement: &Statement,
    verifier: &Verifier<Source>,
    (out, state): (Option<&PathBuf>, &str),
) -> CliResult<()> {
    let bytes = put(session, statement, verifier, (out, state))?;
    if let Some((path, bytes)) = out.zip(bytes) {
        session.note(&format!(
            "{} has the statement with its proofs, {} KB: `e2l verify` checks it against the network's genesis.json",
            path.display(),
            bytes / 1000
        ));
    } else if let Some(path) = out {
        session.note(&format!("the statement is in {}", path.display()));
    }
    Ok(())
}

/// Writes the file. Returns its size in bytes if it has the proofs.
fn put(
    session: &Session,
    statement: &Statement,
    verifier: &Verifier<Source>,
    (out, state): (Option<&PathBuf>, &str),
) -> CliResult<Option<usize>> {
    let Some(path) = out else { return Ok(None) };
    match path.extension().and_then(|extension| extension.to_str()) {
        Some("html") => replace_file(path, page(statement, state).as_bytes()).map(|()| None),
        Some("csv") => {
            let rows = focus::rows(statement, statement.issuer == caller(session));
            let rows = rows.iter().map(|row| csv_row(&focus::COLUMNS, row));
            let text = csv_header(&focus::COLUMNS) + &rows.collect::<String>();
            replace_file(path, text.as_bytes()).map(|()| None)
        }
        _ => write_file(&file_of(statement, verifier)?, path).map(Some),
    }
}
