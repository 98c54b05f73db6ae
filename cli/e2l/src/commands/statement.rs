//! `e2l statement`: computes, issues, accepts and disputes statements.
//!
//! The ledger holds only a statement's digest and totals. Each command computes the statement itself from
//! proven events, and compares it with what the issuer has signed.

mod bill_file;
mod credit;
mod file;
mod formats;
mod issue;
mod list;
pub mod month_end;
mod personal;
mod readiness;
mod reconcile;
mod reply;
mod show;
pub mod stamp;
mod trust;
mod unpriced;
mod verdict;
mod verify;

pub use file::{bill_file, proven_answer};
pub use reconcile::{ReconcileArgs, run as reconcile};
pub use reply::reply;
pub use trust::BillArgs;
pub use verify::{print_refusal, too_new, verify_statement};

use crate::commands::billing::{ScopeArgs, live_reader};
use crate::error::{CliError, CliResult};
use crate::output::sanitise;
use crate::session::Session;
use e2l_billing::{Pricing, Statement, TariffName, sort_by_container};
use e2l_ledger::Role;
use e2l_portal::{NewCreditNote, Reply};
use file::FileReader;
use formats::OutFile;
use issue::{DraftArgs, Purpose, draft};
use list::list;
use std::str::FromStr;

/// Subcommands of `e2l statement`.
#[derive(Debug, Clone, clap::Subcommand)]
pub enum StatementCommand {
    /// Compute the next statement, without issuing it; with --all, review the month-end
    Draft(DraftArgs),
    /// Compute the next statement and put its digest on the ledger; with --all, every one
    Issue(DraftArgs),
    /// Have a time-stamping authority vouch for your accounts' last seven days
    ///
    /// Run it once a day, unless the portal does. It asks the profile's `stamp_authorities` or those of
    /// E2L_STAMP_AUTHORITIES in turn, and keeps the stamp in the customers' file.
    Stamp,
    /// Recompute a statement from the ledger, and show it with its disputes and its verdict
    ///
    /// The exit code is the verdict's, as for `e2l verify`. With --out or --line it is 0, unless the statement
    /// is false.
    Show(ShowArgs),
    /// List the statements that you have issued or must pay, with their states
    List(ScopeArgs),
    /// Cancel the last statement by a credit note, before it is accepted; the next one covers its period
    Cancel {
        /// The statement, as ISSUER/TARIFF/NUMBER
        statement: StatementName,
        /// Write the credit note to a file: .pdf, .html or .xml
        #[arg(long, value_name = "FILE")]
        out: Option<OutFile>,
    },
    /// Give a credit note for a part of a statement, as the issuer; no later one deducts it
    Credit {
        /// The statement, as ISSUER/TARIFF/NUMBER
        statement: StatementName,
        /// The amount, such as 5.00: before tax, unless the prices include it
        amount: String,
        /// The text on the credit note. It is on the ledger for ever, so name no person
        text: String,
        /// The line whose taxes it has, if the lines have different ones
        #[arg(long, value_name = "N")]
        line: Option<u32>,
        /// Write the credit note to a file: .pdf, .html or .xml
        #[arg(long, value_name = "FILE")]
        out: Option<OutFile>,
    },
    /// Number all your bills and credit notes in one sequence, from now on
    Numbers {
        /// Such as '{year}-#####', which gives 2027-00001 and begins again each year
        pattern: String,
        /// Continue your earlier numbers with this one [default: 1, or where the pattern has stopped]
        #[arg(long, value_name = "N")]
        first: Option<u64>,
    },
    /// Accept a valid statement, as the customer; this withdraws answered disputes
    ///
    /// An account has no keys, so its issuer passes on what the customer accepts, disputes and withdraws.
    Accept {
        /// The statement, as ISSUER/TARIFF/NUMBER
        statement: StatementName,
    },
    /// Dispute a line of a statement, as the customer
    Dispute {
        #[command(flatten)]
        line: LineArgs,
        /// What is wrong with the line
        #[arg(long, value_name = "TEXT")]
        reason: String,
    },
    /// Answer a dispute, as the issuer
    Answer {
        #[command(flatten)]
        line: LineArgs,
        /// Your answer to the customer
        #[arg(long, value_name = "TEXT")]
        text: String,
    },
    /// Withdraw a dispute, as the customer
    Withdraw(LineArgs),
}

/// Arguments of `e2l statement show`.
#[derive(Debug, Clone, clap::Args)]
pub struct ShowArgs {
    /// The statement, as ISSUER/TARIFF/NUMBER
    statement: StatementName,
    /// List the runs behind this line or correction instead
    #[arg(long, value_name = "N")]
    line: Option<u32>,
    /// Write it to a file: .pdf (Factur-X), .html or .json, each with proofs, .xml (UBL) or .csv (FOCUS 1.4)
    #[arg(long, value_name = "FILE", conflicts_with = "line")]
    out: Option<OutFile>,
    /// Write its first, second or later credit note instead
    #[arg(long, value_name = "N", requires = "out")]
    credit_note: Option<u32>,
    /// Write FOCUS rows for each container
    #[arg(long, requires = "out")]
    by_container: bool,
}

/// Arguments that select one line of a statement.
#[derive(Debug, Clone, clap::Args)]
pub struct LineArgs {
    /// The statement, as ISSUER/TARIFF/NUMBER
    statement: StatementName,
    /// The line's number
    #[arg(long, value_name = "N")]
    line: u32,
}

/// The name of a statement: `ISSUER/TARIFF/NUMBER`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct StatementName {
    /// The tariff or account.
    pub tariff: TariffName,
    /// The number, from 1.
    pub number: u32,
}

impl FromStr for StatementName {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let parsed = text
            .rsplit_once('/')
            .and_then(|(tariff, number)| Some((tariff.parse().ok()?, number.parse().ok()?)));
        let (tariff, number) =
            parsed.ok_or("\n  a statement is named ISSUER/TARIFF/NUMBER, such as provider/shop/1;\n  `e2l statement list` has the name beside each invoice's number")?;
        Ok(Self { tariff, number })
    }
}

impl std::fmt::Display for StatementName {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "{}/{}", self.tariff, self.number)
    }
}

impl StatementCommand {
    /// Returns the role of the identity that the subcommand needs.
    pub fn role(&self) -> Role {
        match self {
            Self::Draft(_) | Self::Show(_) | Self::List(_) | Self::Stamp => Role::Client,
            _ => Role::Finance,
        }
    }
}

/// Runs a subcommand of `e2l statement`.
///
/// # Errors
/// There is no such tariff or statement, the billing contract rejects the message, or no peer answers.
pub async fn run(session: &Session, command: &StatementCommand) -> CliResult<()> {
    let (name, said) = match command.clone() {
        StatementCommand::Draft(args) => return draft(session, &args, Purpose::Draft).await,
        StatementCommand::Issue(args) => return draft(session, &args, Purpose::Issue).await,
        StatementCommand::Stamp => return stamp::run(session).await,
        StatementCommand::Show(args) => return show_one(session, &args).await,
        StatementCommand::List(scope) => return list(session, scope).await,
        StatementCommand::Accept { statement: name } => {
            let accepted = reply::accept(session, &name, |verdict| {
                verdict::allow(verdict, session.allowed())
            })
            .await?;
            return note_state(session, &name, &format!(": {}", amounts(&accepted))).await;
        }
        StatementCommand::Cancel { statement: name, out } => {
            reply(session, &name, Reply::Cancel, None).await?;
            note_state(session, &name, "").await?;
            return credit::show_newest(session, &name, out.as_ref()).await;
        }
        StatementCommand::Credit {
            statement: name,
            amount,
            text,
            line,
            out,
        } => {
            credit::send(session, &name, &NewCreditNote { amount, text, line }, None).await?;
            return credit::show_newest(session, &name, out.as_ref()).await;
        }
        StatementCommand::Numbers { pattern, first } => {
            return credit::set_numbers(session, &pattern, first).await;
        }
        StatementCommand::Dispute {
            line: LineArgs { statement, line },
            reason,
        } => (statement, Reply::Dispute { line, reason }),
        StatementCommand::Answer {
            line: LineArgs { statement, line },
            text,
        } => (statement, Reply::Answer { line, text }),
        StatementCommand::Withdraw(LineArgs { statement, line }) => (statement, Reply::Withdraw { line }),
    };
    reply(session, &name, said, None).await?;
    note_state(session, &name, "").await
}

/// Prints a statement's current state, followed by `details`.
async fn note_state(session: &Session, name: &StatementName, details: &str) -> CliResult<()> {
    let record = live_reader(session)?.of(&name.tariff).record().await?;
    if let Some(state) = record.state_of(name.number) {
        session.note(&format!("{name} is {state}{details}"));
    }
    Ok(())
}

/// Formats a statement's total, with its taxes and the amounts that the issuer has added.
fn amounts(statement: &Statement) -> String {
    let currency = &statement.currency;
    let extras = statement
        .extras
        .iter()
        .map(|extra| format!("{} {currency} {} (added by the issuer)", extra.amount, extra.text));
    let taxes = statement
        .taxes
        .iter()
        .map(|tax| format!("{} {currency} {tax}", tax.amount));
    match Vec::from_iter(extras.chain(taxes)).as_slice() {
        [] => format!("{} {currency}", statement.total),
        parts => format!(
            "{} {currency}, including {}",
            statement.total,
            sanitise(&parts.join(" and "))
        ),
    }
}

async fn show_one(session: &Session, args: &ShowArgs) -> CliResult<()> {
    let (name, source) = (&args.statement, FileReader::new(session)?);
    let mut checked = source.reader().check(&name.tariff, name.number).await?;
    if let Some(line) = args.line {
        let (pricing, place) = (Pricing::of(&checked.evidence), (line as usize).checked_sub(1));
        if let Some(place) = place.filter(|place| {
            checked
                .statement
                .lines
                .get(*place)
                .is_some_and(|line| line.reading.is_some())
        }) {
            let printed = show::series(session, pricing.series().get(place).map_or(&[], Vec::as_slice));
            return verdict::refuse_false(&checked.verdict, &name.to_string()).and(printed);
        }
        let mut runs = pricing.runs();
        let advice = format!("name a line from 1 to {}", runs.len());
        let runs = place.and_then(|place| runs.get_mut(place));
        let runs = runs.ok_or_else(|| {
            CliError::usage(format!("line {line} of {name} is not computed from runs"), advice)
        })?;
        sort_by_container(runs);
        let printed = show::runs(session, runs);
        return verdict::refuse_false(&checked.verdict, &name.to_string()).and(printed);
    }
    if let Some(out) = args.out.clone() {
        let out = out.by_container(args.by_container)?;
        out.write(&source, &checked, args.credit_note).await?.say(session);
        if out.has_proofs() {
            source.warn_unless_private();
        }
        if args.credit_note.is_some() {
            return Ok(());
        }
    }
    live_reader(session)?
        .reader()
        .check_other_tariffs(&mut checked)
        .await?;
    verdict::allow(&mut checked.verdict, session.allowed());
    personal::reveal(session, &mut checked.record)?;
    // The verdict comes first, because a closed pipe ends the command with exit code 0.
    let printed = show::statement(session, &checked);
    if args.out.is_none() {
        verdict::require_valid(&checked.verdict, &name.to_string())?;
    }
    verdict::refuse_false(&checked.verdict, &name.to_string()).and(printed)?;
    verdict::in_words(&checked.verdict, &name.to_string())
        .lines()
        .for_each(|line| session.note(line));
    Ok(())
}
