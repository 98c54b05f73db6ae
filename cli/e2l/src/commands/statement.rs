//! `e2l statement`: computes, issues, accepts and disputes statements.
//!
//! The ledger holds only a statement's digest and totals. Each command computes the statement itself from
//! proven events, and compares it with what the issuer has signed.

mod bill_file;
mod checks;
mod file;
mod issue;
mod list;
mod reconcile;
mod show;
mod verify;

pub use reconcile::{ReconcileArgs, run as reconcile};
pub use verify::verify_statement;

use crate::commands::billing::{ScopeArgs, biller, send_message};
use crate::error::{CliError, CliResult};
use crate::output::{quoted, sanitise, short_id};
use crate::session::Session;
use crate::values::overrides::Override;
use checks::{
    check_as_issued, check_earlier, check_excluded, not_accepted, recompute, warn_of_unconfirmed,
    warn_of_unexcluded,
};
use e2l_billing::contract::TariffAction;
use e2l_billing::{Biller, BillingError, Record, State, Statement, TariffName, shortened, sort_by_container};
use e2l_ledger::Role;
use e2l_usage::EVENTS_CONTRACT;
use file::{OutFile, reader};
use issue::{DraftArgs, Purpose, draft};
use list::list;
use std::str::FromStr;

/// Subcommands of `e2l statement`.
#[derive(Debug, Clone, clap::Subcommand)]
pub enum StatementCommand {
    /// Compute the next statement of a tariff, without issuing it
    Draft(DraftArgs),
    /// Compute the next statement and put its digest on the ledger, as the issuer
    Issue(DraftArgs),
    /// Recompute a statement from the ledger, and show it with its disputes and answers
    Show(ShowArgs),
    /// List the statements that you have issued or must pay, with their states
    List(ScopeArgs),
    /// Cancel the last statement before it is accepted, as the issuer; the next one covers its period
    Cancel {
        /// The statement, as ISSUER/TARIFF/NUMBER
        statement: StatementName,
    },
    /// Accept a statement, as the customer; this withdraws answered disputes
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
    /// Write the statement to a file: .html (a bill with proofs), .json (data with proofs) or .csv (FOCUS
    /// 1.4)
    #[arg(long, value_name = "FILE", conflicts_with = "line")]
    out: Option<OutFile>,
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
    tariff: TariffName,
    number: u32,
}

impl FromStr for StatementName {
    type Err = String;

    fn from_str(text: &str) -> Result<Self, String> {
        let parsed = text
            .rsplit_once('/')
            .and_then(|(tariff, number)| Some((tariff.parse().ok()?, number.parse().ok()?)));
        let (tariff, number) =
            parsed.ok_or("a statement is named ISSUER/TARIFF/NUMBER, such as provider/shop/1")?;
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
            Self::Draft(_) | Self::Show(_) | Self::List(_) => Role::Client,
            _ => Role::Finance,
        }
    }
}

/// Runs a subcommand of `e2l statement`.
///
/// # Errors
/// There is no such tariff or statement, the billing contract rejects the message, or no peer answers.
pub async fn run(session: &Session, command: &StatementCommand) -> CliResult<()> {
    let (name, deed) = match command {
        StatementCommand::Draft(args) => return draft(session, args, Purpose::Draft).await,
        StatementCommand::Issue(args) => return draft(session, args, Purpose::Issue).await,
        StatementCommand::Show(args) => return show_one(session, args).await,
        StatementCommand::List(scope) => return list(session, *scope).await,
        StatementCommand::Cancel { statement } => (
            statement,
            TariffAction::Cancel {
                statement: statement.number,
            },
        ),
        StatementCommand::Accept { statement } => return accept(session, statement).await,
        StatementCommand::Dispute { line, reason } => {
            check_line(session, &line.statement, line.line).await?;
            let deed = TariffAction::Dispute {
                statement: line.statement.number,
                line: line.line,
                reason: reason.clone(),
            };
            (&line.statement, deed)
        }
        StatementCommand::Answer { line, text } => {
            let deed = TariffAction::Answer {
                statement: line.statement.number,
                line: line.line,
                text: text.clone(),
            };
            (&line.statement, deed)
        }
        StatementCommand::Withdraw(line) => {
            let deed = TariffAction::Withdraw {
                statement: line.statement.number,
                line: line.line,
            };
            (&line.statement, deed)
        }
    };
    send_message(session, &name.tariff, deed).await?;
    note_state(session, name, "").await
}

/// Refuses a statement that a witness contradicts. Events that the witness recorded after the statement was
/// issued count too.
async fn check_witnesses(session: &Session, record: &Record, statement: &Statement) -> CliResult<()> {
    let found = biller(session)?
        .of(&record.name)
        .contradictions_now(record, statement)
        .await?;
    let Some(first) = found.first().or(statement.contradictions.first()) else {
        return Ok(());
    };
    let more = match found.len() {
        0 | 1 => String::new(),
        count => format!(", and there are {} more contradictions", count - 1),
    };
    Err(CliError::refused(
        format!(
            "not accepted: the witness {} has recorded {} s of {} differently{more}",
            first.witness,
            shortened(&first.seconds, 3),
            quoted(&first.name)
        ),
        format!(
            "compare them with `e2l history {}`; then dispute the statement, or repeat this command with --allow contradicted",
            short_id(&first.container)
        ),
    ))
}

/// Recomputes and checks a statement, withdraws its answered disputes, and accepts it.
async fn accept(session: &Session, name: &StatementName) -> CliResult<()> {
    let recomputed = recompute(session, name).await?;
    check_as_issued(name, &recomputed)?;
    let (record, statement) = &recomputed;
    check_earlier(session, name, record).await?;
    if !session.allows(Override::Contradicted) {
        check_witnesses(session, record, statement).await?;
    }
    check_excluded(session, record, statement)?;
    if !session.allows(Override::Unconfirmed) && warn_of_unconfirmed(session, record, statement).await? {
        return Err(not_accepted());
    }
    if let Some(State::Answered(lines)) = record.state_of(name.number) {
        for line in lines {
            let statement = name.number;
            send_message(session, &name.tariff, TariffAction::Withdraw { statement, line }).await?;
            session.note(&format!("the dispute of line {line} is withdrawn"));
        }
    }
    let digest = record.state(name.number).map(|state| state.digest.clone());
    let deed = TariffAction::Accept {
        statement: name.number,
        digest: digest.unwrap_or_default(),
    };
    send_message(session, &name.tariff, deed).await?;
    note_state(session, name, &format!(": {}", amounts(statement))).await
}

/// Prints a statement's current state, followed by `details`.
async fn note_state(session: &Session, name: &StatementName, details: &str) -> CliResult<()> {
    let record = biller(session)?.of(&name.tariff).record().await?;
    if let Some(state) = record.state_of(name.number) {
        session.note(&format!("{name} is {state}{details}"));
    }
    Ok(())
}

/// Refuses a dispute of a line that does not exist.
///
/// The issuer may have signed a false number of lines, so a line of the recomputed statement counts too. Any
/// line number is accepted if the statement has no lines, or if this release cannot compute the statement.
async fn check_line(session: &Session, name: &StatementName, line: u32) -> CliResult<()> {
    let live = biller(session)?;
    let biller = live.of(&name.tariff);
    let record = biller.record().await?;
    let signed = record.issued(name.number).map_or(0, |(issued, _)| issued.lines);
    if signed == 0 || (1..=signed).contains(&line) {
        return Ok(());
    }
    let recomputed = match biller.again(&record, name.number).await {
        Err(BillingError::Source(error)) => return Err(error.into()),
        other => other.ok(),
    };
    let Some(recomputed) = recomputed.and_then(|statement| statement.issued()) else {
        return Ok(());
    };
    let lines = signed.max(recomputed.lines);
    if (1..=lines).contains(&line) {
        return Ok(());
    }
    Err(CliError::usage(
        format!("{name} has {lines} lines, and no line {line}"),
        "name one of them",
    ))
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
        .map(|tax| format!("{} {currency} {} ({}%)", tax.amount, tax.name, tax.percent));
    match Vec::from_iter(extras.chain(taxes)).as_slice() {
        [] => format!("{} {currency}", statement.total),
        parts => format!(
            "{} {currency}, including {}",
            statement.total,
            sanitise(&parts.join(" and "))
        ),
    }
}

/// Renders an issued statement as a bill: one HTML file with its proofs.
///
/// # Errors
/// There is no such statement, it does not follow from the ledger, or its proofs are too large for a file.
pub async fn bill_html(session: &Session, name: &StatementName) -> CliResult<String> {
    let verifier = reader(session)?;
    let biller = Biller::new(&verifier, EVENTS_CONTRACT, name.tariff.clone());
    let record = biller.record().await?;
    let statement = biller.again(&record, name.number).await?;
    let html = file::with_proofs(&verifier, (&record, &statement))
        .await?
        .to_html(&record);
    check_as_issued(name, &(record, statement)).map(|()| html)
}

async fn show_one(session: &Session, args: &ShowArgs) -> CliResult<()> {
    let name = &args.statement;
    let verifier = reader(session)?;
    let biller = Biller::new(&verifier, EVENTS_CONTRACT, name.tariff.clone());
    let record = biller.record().await?;
    let statement = biller.again(&record, name.number).await?;
    if let Some(line) = args.line {
        let mut runs = biller.runs_of(&record, &statement).await?;
        let place = (line as usize).checked_sub(1);
        let advice = format!("name a line from 1 to {}", runs.len());
        let runs = place.and_then(|place| runs.get_mut(place));
        let runs = runs.ok_or_else(|| {
            CliError::usage(format!("line {line} of {name} is not computed from runs"), advice)
        })?;
        sort_by_container(runs);
        return show::runs(session, runs);
    }
    if let Some(out) = &args.out {
        session.note(&out.write(session, &verifier, (&record, &statement)).await?);
    }
    show::statement(session, &statement, Some(&record))?;
    warn_of_unexcluded(session, &record, &statement);
    warn_of_unconfirmed(session, &record, &statement).await?;
    if let Some(later) = record.corrected_by(name.number) {
        session.note(&format!("{name} is corrected by statement {later}"));
    }
    check_as_issued(name, &(record, statement))
}
