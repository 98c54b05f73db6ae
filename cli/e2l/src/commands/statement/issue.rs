//! `e2l statement draft` and `issue`.

use super::checks::{check_as_issued, check_excluded, warn_of_unconfirmed, warn_of_unexcluded};
use super::file::{OutFile, Source, reader};
use super::{StatementName, show};
use crate::commands::billing::{EndArgs, TariffArgs, caller, only, send_message};
use crate::commands::tariff::check_statement;
use crate::error::{CliError, CliResult};
use crate::session::Session;
use crate::unix_now_nano;
use e2l_billing::contract::{Extra, TariffAction, logs};
use e2l_billing::{Biller, BillingError, Draft, Record, Statement};
use e2l_reader::Verifier;
use e2l_usage::EVENTS_CONTRACT;

/// Arguments of `e2l statement draft` and `issue`.
#[derive(Debug, Clone, clap::Args)]
pub struct DraftArgs {
    #[command(flatten)]
    tariff: TariffArgs,
    /// Select the tariff by its customer instead
    #[arg(long, value_name = "ACTOR", conflicts_with_all = ["tariff", "tariff_option"])]
    customer: Option<String>,
    #[command(flatten)]
    end: EndArgs,
    /// Add an amount before taxes that is not computed from the ledger, such as `Credit=-5.00`; repeatable
    #[arg(long, value_name = "TEXT=AMOUNT", value_parser = extra)]
    add: Vec<Extra>,
    /// Write the statement to a file: .html (a bill with proofs), .json (data with proofs) or .csv (FOCUS
    /// 1.4)
    #[arg(long, value_name = "FILE")]
    out: Option<OutFile>,
}

fn extra(text: &str) -> Result<Extra, String> {
    let (text, amount) = text
        .rsplit_once('=')
        .ok_or("write TEXT=AMOUNT, such as `Credit=-5.00`")?;
    if amount.ends_with('%') {
        return Err("write an amount; taxes belong in the tariff, as `taxes`".to_owned());
    }
    let extra = Extra {
        text: text.to_owned(),
        amount: amount.to_owned(),
    };
    extra.check()?;
    Ok(extra)
}

/// Whether a new statement is only shown, or also issued.
#[derive(Clone, Copy, PartialEq)]
pub(super) enum Purpose {
    Draft,
    Issue,
}

pub(super) async fn draft(session: &Session, args: &DraftArgs, purpose: Purpose) -> CliResult<()> {
    let name = match &args.customer {
        Some(customer) => only(session, Some(customer)).await?,
        None => args.tariff.find(session).await?,
    };
    if purpose == Purpose::Issue && name.issuer != caller(session) {
        return Err(CliError::usage(
            format!("only {} issues statements of {name}", name.issuer),
            "see what it would be with `e2l statement draft`",
        ));
    }
    let verifier = reader(session)?;
    let biller = Biller::new(&verifier, EVENTS_CONTRACT, name);
    let record = biller.record().await?;
    let draft = Draft {
        until: args.end.of(&record)?,
        height: record.height,
        extras: args.add.clone(),
    };
    let statement = biller.draft(&record, &draft).await?;
    if purpose == Purpose::Issue {
        check_reported(&record, &statement)?;
        check_excluded(session, &record, &statement)?;
        check_statement(session, &record, &statement).await?;
        return issue(session, &verifier, (&record, &statement), args.out.as_ref()).await;
    }
    if let Some(out) = &args.out {
        session.note(&out.write(session, &verifier, (&record, &statement)).await?);
    }
    show::statement(session, &statement, None)?;
    check_statement(session, &record, &statement).await?;
    warn_of_unexcluded(session, &record, &statement);
    warn_of_unconfirmed(session, &record, &statement).await.map(drop)
}

/// Checks that all collectors for which the statement must wait have reported up to the end of its period.
fn check_reported(record: &Record, statement: &Statement) -> CliResult<()> {
    let awaited = Vec::from_iter(statement.awaited_at(unix_now_nano()));
    if awaited.is_empty() {
        return Ok(());
    }
    Err(CliError::refused(
        format!(
            "{} cannot be issued up to {}: {} has not reported so far",
            record.name,
            statement.until,
            awaited.join(", ")
        ),
        "wait for its next heartbeat, or omit --month and --until to bill what is reported. \
         If the collector is gone for good, try again a day after that end",
    ))
}

/// Puts a statement on the ledger, and then recomputes and checks it as its customer will.
async fn issue(
    session: &Session,
    verifier: &Verifier<Source>,
    (record, statement): (&Record, &Statement),
    out: Option<&OutFile>,
) -> CliResult<()> {
    let name = StatementName {
        tariff: record.name.clone(),
        number: statement.number,
    };
    if let Some(out) = out {
        // Write the file before issuing, so that nothing is issued if the file cannot be written.
        out.write(session, verifier, (record, statement)).await?;
    }
    let issued = statement
        .issued()
        .ok_or_else(|| CliError::usage("the statement bills no time", "name a later end with --until"))?;
    let block = send_message(session, &name.tariff, TariffAction::Issue(issued))
        .await?
        .block;
    // Drop the kept proofs that are now out of date. The file must also prove that the statement was issued,
    // and must cover any blocks that were added since the draft.
    verifier
        .source()
        .forget(&logs::exchange(&name.tariff.issuer, &name.tariff.name));
    if block.header.height > statement.height + 1 {
        verifier.source().forget_all();
    }
    let biller = Biller::new(verifier, EVENTS_CONTRACT, name.tariff.clone());
    let record = biller.record().await?;
    let again = biller
        .again(&record, name.number)
        .await
        .map_err(|error| match error {
            BillingError::Invalid(why) => CliError::refused(
                format!("{why}: a collector has reported just now"),
                format!("it is on the ledger: run `e2l statement cancel {name}`, and issue it again"),
            ),
            error => error.into(),
        })?;
    // Write the file first, because printing fails if the reader of standard output has gone.
    if let Some(out) = out {
        session.note(&out.write(session, verifier, (&record, &again)).await?);
    }
    show::statement(session, &again, Some(&record))?;
    check_as_issued(&name, &(record, again))
}
