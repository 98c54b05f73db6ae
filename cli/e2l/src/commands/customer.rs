//! `e2l customer`: the accounts of customers who have no keys.

mod apply;
mod arguments;
mod erase;
mod import;
mod link;
mod sheet;
mod show;

pub use erase::erase;
pub use import::import;

use crate::commands::billing::accounts;
use crate::commands::reading::{self, ReadingCommand};
use crate::error::{CliError, CliResult};
use crate::output::quoted;
use crate::session::Session;
use crate::values::day::parse_day;
use apply::{apply, editor};
use arguments::{AmountArgs, TermsArgs};
use e2l_billing::contract::{Extra, TariffAction};
use e2l_customers::{Edit, Editor, Link, Request};
use e2l_ledger::Role;
use std::path::PathBuf;

/// Subcommands of `e2l customer`.
#[derive(Debug, Clone, clap::Subcommand)]
pub enum CustomerCommand {
    /// Open an account on one of your plans
    Add {
        /// The account's handle, such as c1042. It is on the ledger for ever, so use no name
        handle: String,
        /// The plan, which `e2l tariff publish` has made
        #[arg(long, value_name = "NAME")]
        plan: String,
        /// Print a link to its page on the portal
        #[arg(long)]
        link: bool,
        /// Its terms and details.
        #[command(flatten)]
        terms: Box<TermsArgs>,
    },
    /// Add and update the customers of a CSV file: all rows, or none
    ///
    /// The columns are customer, plan, projects and from, and optionally name, address, postcode, city, country, tax_number,
    /// email, vat, reference, peppol_id and language. A row says what a customer has from that day on, so a repeated import
    /// changes nothing.
    Import {
        /// The file, as a spreadsheet saves it
        #[arg(value_name = "FILE.csv")]
        file: PathBuf,
        /// Only show what would change
        #[arg(long)]
        dry_run: bool,
    },
    /// List your customers
    List,
    /// Show a customer's details, changes and statements
    Show {
        /// The account's handle
        handle: String,
    },
    /// Change a plan, owners, discount, taxes or details from a day on
    Change {
        /// The accounts' handles
        #[arg(value_name = "HANDLE", required_unless_present = "all")]
        handles: Vec<String>,
        /// Change every account that has not ended by that day. --tax replaces only the taxes that most of them have
        #[arg(long, conflicts_with = "handles")]
        all: bool,
        /// Move it to this plan
        #[arg(long, value_name = "NAME")]
        plan: Option<String>,
        /// Take a project or an e2l.owner=VALUE from it; repeatable
        #[arg(long, value_name = "OWNER")]
        remove: Vec<String>,
        /// What else changes.
        #[command(flatten)]
        terms: Box<TermsArgs>,
    },
    /// Note a one-time charge for the next bill
    Charge(AmountArgs),
    /// Note a credit for the next bill
    Credit(AmountArgs),
    /// Hand in or list readings of volumes, traffic and the like
    #[command(subcommand)]
    Reading(ReadingCommand),
    /// Print a new link to a customer's page on the portal
    Link {
        /// The account's handle
        handle: String,
        /// For how long it works
        #[arg(long, value_name = "DAYS", default_value_t = Link::DAYS, value_parser = clap::value_parser!(u16).range(1..=Link::MAX_DAYS.into()))]
        days: u16,
        /// Revoke all its links instead, including those in mails
        #[arg(long, conflicts_with = "days")]
        revoke: bool,
    },
    /// End an account, or move its end
    End {
        /// The account's handle
        handle: String,
        /// The first day that is not billed, such as 2027-01-01, or `never`
        day: String,
    },
    /// Erase the personal details of a customer who has left and was billed
    Erase {
        /// The account's handle
        handle: String,
    },
}

impl CustomerCommand {
    /// Returns the role of the identity that the subcommand needs.
    pub fn role(&self) -> Role {
        match self {
            Self::List | Self::Show { .. } | Self::Import { dry_run: true, .. } => Role::Client,
            Self::Reading(command) => command.role(),
            _ => Role::Finance,
        }
    }
}

/// Runs a subcommand of `e2l customer`.
///
/// # Errors
/// There is no such customer, a rule forbids the change, a file cannot be used, or no peer answers.
pub async fn run(session: &Session, command: &CustomerCommand) -> CliResult<()> {
    match command {
        CustomerCommand::Add {
            handle,
            plan,
            terms,
            link: false,
        } => apply::print(
            session,
            &add(session, handle, &terms.request(Some(plan), &[])?, false).await?,
        ),
        CustomerCommand::Add {
            handle,
            plan,
            terms,
            link: true,
        } => {
            link::portal_url(session)?;
            for edit in add(session, handle, &terms.request(Some(plan), &[])?, false).await? {
                session.note(&format!("{handle} from {}: {}", edit.from, edit.what));
            }
            link::create(session, handle, Link::DAYS).await
        }
        CustomerCommand::Link {
            handle, revoke: true, ..
        } => link::revoke(session, handle).await,
        CustomerCommand::Link { handle, days, .. } => link::create(session, handle, *days).await,
        CustomerCommand::Import { file, dry_run } => import::run(session, file, *dry_run).await,
        CustomerCommand::Reading(command) => reading::run(session, command).await,
        CustomerCommand::List => show::list(session).await,
        CustomerCommand::Show { handle } => show::one(session, handle).await,
        CustomerCommand::Change {
            handles,
            plan,
            remove,
            terms,
            ..
        } => apply::print(
            session,
            &change(session, handles, &terms.request(plan.as_deref(), remove)?).await?,
        ),
        CustomerCommand::Charge(args) => charge(session, args, "").await,
        CustomerCommand::Credit(args) => charge(session, args, "-").await,
        CustomerCommand::End { handle, day } => end(session, handle, day).await.map(drop),
        CustomerCommand::Erase { handle } => erase::run(session, handle).await,
    }
}

/// Returns the error for something that a rule forbids. Nothing was sent.
fn refused(handle: &str, why: &str) -> CliError {
    let next = match why.split_once(" belongs to ") {
        Some((owner, rest)) => format!(
            "first run `e2l customer change {} --remove {} --from DAY`",
            rest.split(' ').next().unwrap_or_default(),
            quoted(owner)
        ),
        None if why.contains("billed already") => format!(
            "name a later day: `e2l customer show {}` has the last billed one",
            quoted(handle)
        ),
        None => "correct the command; nothing was changed".to_owned(),
    };
    CliError::refused(quoted(format!("{handle}: {why}")), next)
}

/// Opens an account. With `is_repeated`, one that has exactly this already is no error.
///
/// # Errors
/// The handle is taken, a rule forbids the request, or no peer answers.
pub async fn add(
    session: &Session,
    handle: &str,
    request: &Request,
    is_repeated: bool,
) -> CliResult<Vec<Edit>> {
    let mut editor = editor(session).await?;
    if editor.batch.accounts.records.contains_key(handle) {
        return match is_repeated && editor.edit(handle, request).is_ok() && editor.edits.is_empty() {
            true => Ok(Vec::new()),
            false => Err(CliError::refused(
                format!("there is a customer {handle} already"),
                "choose another handle, or run `e2l customer change`",
            )),
        };
    }
    editor
        .edit(handle, request)
        .map_err(|why| refused(handle, &why))?;
    finish(session, editor).await
}

/// Changes some accounts, or all if `handles` is empty.
///
/// # Errors
/// There is no such customer, a rule forbids the request, or no peer answers.
pub async fn change(session: &Session, handles: &[String], request: &Request) -> CliResult<Vec<Edit>> {
    let mut editor = editor(session).await?;
    for handle in handles {
        accounts::find(&editor.batch.accounts, handle)?;
    }
    match handles {
        [] => {
            let keeping = editor
                .edit_all(request)
                .map_err(|(handle, why)| refused(&handle, &why))?;
            if !keeping.is_empty() {
                session.warn(&format!(
                    "these have other taxes than most, and keep them: {}",
                    keeping.join(" ")
                ));
            }
        }
        some => some
            .iter()
            .try_for_each(|handle| editor.edit(handle, request).map_err(|why| refused(handle, &why)))?,
    }
    finish(session, editor).await
}

/// Checks and applies the edits of `add` or `change`.
async fn finish(session: &Session, mut editor: Editor) -> CliResult<Vec<Edit>> {
    if let Some((handle, why)) = apply::check(session, &editor.batch).await?.first() {
        return Err(refused(handle, why));
    }
    apply(session, &mut editor).await?;
    Ok(editor.edits)
}

async fn say(session: &Session, mut editor: Editor, handle: &str, deed: TariffAction) -> CliResult<()> {
    editor
        .batch
        .say(handle, deed)
        .map_err(|why| refused(handle, &why))?;
    apply(session, &mut editor).await
}

async fn charge(session: &Session, args: &AmountArgs, sign: &str) -> CliResult<()> {
    let (editor, handle) = (editor(session).await?, &args.handle);
    let record = accounts::find(&editor.batch.accounts, handle)?;
    let (currency, versions) = (
        &record.exchange.currency,
        record.agreed(u32::MAX).unwrap_or_default(),
    );
    let current = versions.iter().rfind(|terms| terms.from <= editor.batch.now_nano);
    let tax = match current
        .or(versions.first())
        .is_some_and(|terms| terms.tariff.includes_taxes())
    {
        true => "with tax",
        false => "before tax",
    };
    let (text, amount) = (args.text.clone(), format!("{sign}{}", args.amount));
    let note = format!(
        "the next bill of {handle} has {amount} {currency} {tax} for `{}`",
        quoted(&text)
    );
    say(
        session,
        editor,
        handle,
        TariffAction::Charge(Extra { text, amount }),
    )
    .await?;
    session.note(&note);
    Ok(())
}

/// Ends an account on a day, or `never`.
///
/// # Errors
/// There is no such customer, that day is billed, or no peer answers.
pub async fn end(session: &Session, handle: &str, day: &str) -> CliResult<Edit> {
    let editor = editor(session).await?;
    let calendar = accounts::find(&editor.batch.accounts, handle)?.calendar();
    let (until_nano, note) = match day {
        "never" => (Some(i64::MAX), format!("{handle} does not end")),
        day => {
            let day = parse_day(day).map_err(|why| refused(handle, &why))?;
            (
                calendar.day(&day),
                format!("{handle} pays nothing from {day} on; the month-end issues its last bill"),
            )
        }
    };
    let until_nano = until_nano.ok_or_else(|| refused(handle, "there is no such day"))?;
    say(session, editor, handle, TariffAction::End { until_nano }).await?;
    session.note(&note);
    Ok(Edit {
        customer: handle.to_owned(),
        from: day.to_owned(),
        is_new: false,
        what: note,
    })
}
