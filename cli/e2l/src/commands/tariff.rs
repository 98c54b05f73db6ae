//! `e2l tariff`: the prices on which an issuer and a customer agree.

mod coverage;
mod exclusions;
mod file;
mod plans;
mod summary;
mod warnings;

pub(super) use warnings::{check_statement, some_of};

use crate::commands::billing::{
    ScopeArgs, TariffArgs, caller, exchange_of, live_reader, send_message, sole, tariff_names,
};
use crate::commands::usage::PeriodArgs;
use crate::error::{CliError, CliResult};
use crate::output::{
    Cell, Column, Format, Listing, Style, Table, Terminal, print_object, quoted, sanitise, whole_stamp,
};
use crate::session::Session;
use crate::values::time_zone::{last_day_by_other_rules, rule_of};
use e2l_billing::contract::{Bills, Tariff, TariffAction};
use e2l_billing::{
    BillingError, Record, TariffName, Terms, check_codes, deed_in_words, set_usual_vat, statement_of,
};
use e2l_ledger::Role;
use e2l_reader::actor_of;
use exclusions::ExclusionArgs;
use serde_json::{Value, json};
use std::io::Write;
use std::path::{Path, PathBuf};
use summary::prices;

/// Subcommands of `e2l tariff`.
#[derive(Debug, Clone, clap::Subcommand)]
pub enum TariffCommand {
    /// Propose a tariff, or its next version, to the customer that it names
    Propose {
        /// The tariff's file; see docs/reference/tariff.md
        #[arg(value_name = "FILE.toml")]
        file: PathBuf,
    },
    /// Publish a plan for your customers' accounts, or its next version
    ///
    /// A plan is a tariff file without `customer` and `containers`. Once it has accounts, a new version must give them
    /// notice. See docs/how-to/customers.md.
    Publish {
        /// The plan's file; see docs/reference/tariff.md
        #[arg(value_name = "FILE.toml")]
        file: PathBuf,
    },
    /// Agree to a tariff, as the customer
    #[command(visible_alias = "accept")]
    Agree(AgreeArgs),
    /// Decline a tariff's newest version, as the customer
    Decline {
        /// The tariff, as ISSUER/NAME
        #[arg(value_name = "TARIFF")]
        tariff: TariffName,
    },
    /// Retract a tariff's newest version before it is agreed, as the issuer
    Retract {
        /// The tariff, as ISSUER/NAME
        #[arg(value_name = "TARIFF")]
        tariff: TariffName,
    },
    /// End a tariff on a future day, as its issuer or its customer
    End {
        /// The tariff, as ISSUER/NAME
        #[arg(value_name = "TARIFF")]
        tariff: TariffName,
        /// The first day that is not billed, such as 2027-01-01, in the tariff's time zone
        #[arg(value_name = "DAY")]
        day: String,
    },
    /// Leave false events out of statements; both sides must run this
    Exclude {
        /// The events to exclude.
        #[command(flatten)]
        events: ExclusionArgs,
        /// Only show how the cost would change
        #[arg(long)]
        dry_run: bool,
        /// Do not compute how the cost would change. Use this if the events are too large to read
        #[arg(long, conflicts_with = "dry_run")]
        no_preview: bool,
    },
    /// Undo your `exclude`, so that those events count again
    Include(ExclusionArgs),
    /// List your plans, and the tariffs that you issue or pay
    List(ScopeArgs),
    /// Show the versions of a tariff or plan, verified against the genesis
    Show(TariffArgs),
    /// Show which of your recorded usage no statement bills and why, and which is billed twice
    Coverage(PeriodArgs),
}

/// Arguments of `e2l tariff agree`.
#[derive(Debug, Clone, clap::Args)]
pub struct AgreeArgs {
    /// The tariff, as ISSUER/NAME. Read it first: `e2l tariff show`
    #[arg(value_name = "TARIFF")]
    tariff: TariffName,
    /// The version that you have read; required from version 2 on [default: 1]
    #[arg(long, value_name = "N")]
    version: Option<u32>,
}

impl TariffCommand {
    /// Returns the role of the identity that the subcommand needs.
    pub fn role(&self) -> Role {
        match self {
            Self::List(_) | Self::Show(_) | Self::Coverage(_) | Self::Exclude { dry_run: true, .. } => {
                Role::Client
            }
            _ => Role::Finance,
        }
    }
}

/// Runs a subcommand of `e2l tariff`.
///
/// # Errors
/// The tariff is malformed or unknown, the billing contract rejects the message, or no peer answers.
pub async fn run(session: &Session, command: &TariffCommand) -> CliResult<()> {
    match command {
        TariffCommand::Propose { file } => propose(session, file).await,
        TariffCommand::Publish { file } => {
            // It is the first command after the installation, when the peer may still be starting.
            session.wait_for_peers().await;
            plans::publish(session, file).await
        }
        TariffCommand::Agree(args) => agree(session, args).await,
        TariffCommand::Decline { tariff } => {
            close(session, tariff, "declined", |version| TariffAction::Decline {
                version,
            })
            .await
        }
        TariffCommand::Retract { tariff } => {
            close(session, tariff, "retracted", |version| TariffAction::Retract {
                version,
            })
            .await
        }
        TariffCommand::End { tariff, day } => end(session, tariff, day).await,
        TariffCommand::Exclude {
            events,
            dry_run,
            no_preview,
        } => exclusions::exclude(session, events, *dry_run, !no_preview).await,
        TariffCommand::Include(events) => exclusions::include(session, events).await,
        TariffCommand::List(scope) => list(session, *scope).await,
        TariffCommand::Coverage(period) => coverage::run(session, period).await,
        TariffCommand::Show(wanted) => show(session, wanted).await,
    }
}

/// Reads the file of a tariff or a plan, which `check` validates.
async fn read_file(
    session: &Session,
    file: &Path,
    check: fn(Tariff) -> Result<Terms, String>,
) -> CliResult<(TariffName, Terms)> {
    let text =
        e2l_input::read_text(file, e2l_input::SMALL).map_err(|error| CliError::file("read", file, &error))?;
    let wrong = |error: String| {
        CliError::usage(
            format!("{}: {}", file.display(), quoted(error)),
            "correct the file; docs/reference/tariff.md explains each field, and links to examples",
        )
    };
    let mut tariff = file::parse(&text).map_err(wrong)?;
    if let Some(zone) = tariff
        .time_zone
        .as_deref()
        .filter(|_| tariff.time_zone_rule.is_none())
    {
        let unknown = || wrong(format!("`{zone}` is not a time zone, such as Europe/Zurich"));
        let rule = rule_of(zone).ok_or_else(unknown)?;
        if let Some(day) = tariff
            .from
            .parse()
            .ok()
            .and_then(|first| last_day_by_other_rules(zone, first))
        {
            return Err(wrong(format!(
                "on {day}, {zone} does not follow its newest rule, `{rule}`: write that time's rule as `time_zone_rule`, and begin a new version where it ends"
            )));
        }
        tariff.time_zone_rule = Some(rule.to_owned());
    }
    check_codes(&tariff)
        .and_then(|()| set_usual_vat(&mut tariff))
        .map_err(wrong)?;
    let terms = check(tariff).map_err(wrong)?;
    let config = session.current_config().await?;
    for actor in [&terms.tariff.customer, &terms.tariff.recorded_by]
        .into_iter()
        .chain(&terms.tariff.witnesses)
        .filter(|actor| !actor.is_empty())
    {
        let actor = actor_of(actor);
        if config.actor(actor).is_none() {
            return Err(wrong(format!("`{actor}` is not an actor of this network")));
        }
    }
    let name = TariffName {
        issuer: caller(session),
        name: terms.tariff.name.clone(),
    };
    live_reader(session)?.of(&name).can_bill(&terms)?;
    Ok((name, terms))
}

async fn propose(session: &Session, file: &Path) -> CliResult<()> {
    let (name, terms) = read_file(session, file, Terms::of).await?;
    warnings::check_version(session, &name, &terms).await?;
    warnings::warn_of_short_ids(session, &terms);
    warnings::ask_for_default_limits(session, &terms);
    warnings::warn_unless_private(session, &terms);
    let (version, customer) = (terms.tariff.version, terms.tariff.customer.clone());
    let prices = prices(&terms);
    send_message(session, &name, TariffAction::Propose(Box::new(terms.tariff))).await?;
    let which = if version > 1 {
        format!(" --version {version}")
    } else {
        String::new()
    };
    session.note(&format!("version {version} of {name} is proposed: {prices}"));
    session.note(&format!(
        "{customer} agrees with `e2l --actor {customer} tariff agree {name}{which}`"
    ));
    Ok(())
}

async fn agree(session: &Session, args: &AgreeArgs) -> CliResult<()> {
    let name = args.tariff.clone();
    let live = live_reader(session)?;
    let record = live.of(&name).record().await?;
    let Some(tariff) = record.newest_version() else {
        return Err(CliError::refused(
            format!("there is no tariff {name}"),
            "`e2l tariff list` shows your tariffs",
        ));
    };
    let version = tariff.version;
    if record
        .exchange
        .versions
        .last()
        .is_some_and(|last| last.is_retracted)
    {
        return Err(CliError::refused(
            format!("version {version} of {name} was retracted, and earlier ones are closed"),
            format!("ask {} to propose a new version", name.issuer),
        ));
    }
    // The customer must not agree to a version that it has not seen.
    if args.version.unwrap_or(1) != version {
        return Err(CliError::usage(
            format!("version {version} of {name} is the newest"),
            format!("read it with `e2l tariff show {name}`, and then name it: --version {version}"),
        ));
    }
    // Refuse a tariff whose statements this release could not compute, and so could not check.
    let terms = Terms::of(tariff.clone()).map_err(|error| {
        CliError::refused(
            format!(
                "this release cannot compute with version {version} of {name}: {}",
                quoted(error)
            ),
            "ask its issuer to correct it, or use a newer release of e2l",
        )
    })?;
    live.of(&name).can_bill(&terms)?;
    warnings::check_version(session, &name, &terms).await?;
    if let Some(zone) = tariff
        .time_zone
        .as_deref()
        .filter(|zone| rule_of(zone) != tariff.time_zone_rule.as_deref())
    {
        session.warn(&format!(
            "its `time_zone_rule` is not the one that this release knows for {}",
            quoted(zone)
        ));
    }
    changes(&record).iter().for_each(|line| session.note(line));
    let digest = record.exchange.proposed.clone();
    send_message(session, &name, TariffAction::Agree { version, digest }).await?;
    session.note(&format!(
        "agreed to version {version} of {name}: {}",
        prices(&terms)
    ));
    session.note(&format!(
        "it applies to {}; usage that is recorded more than {} days late is free",
        sanitise(&tariff.containers.join(", ")),
        tariff.late_days
    ));
    if tariff.bills == Bills::Highest {
        session.warn("where usage is not known exactly it bills the HIGHEST amount, so you pay for the collectors' outages");
    }
    Ok(())
}

async fn end(session: &Session, name: &TariffName, day: &str) -> CliResult<()> {
    let record = live_reader(session)?.of(name).record().await?;
    let until_nano = record.calendar().day(day).ok_or_else(|| {
        CliError::usage(
            format!("`{}` is not a day", quoted(day)),
            "write it like 2027-01-01",
        )
    })?;
    send_message(session, name, TariffAction::End { until_nano }).await?;
    session.note(&format!(
        "{name} bills nothing from {day} on; the time before is billed as agreed"
    ));
    Ok(())
}

/// Declines or retracts the newest version.
async fn close(
    session: &Session,
    name: &TariffName,
    done: &str,
    deed: fn(u32) -> TariffAction,
) -> CliResult<()> {
    let record = live_reader(session)?.of(name).record().await?;
    let version = record.newest_version().map_or(0, |tariff| tariff.version);
    send_message(session, name, deed(version)).await?;
    session.note(&format!(
        "version {version} of {name} is {done}; the next one will be version {}",
        version + 1
    ));
    if let Some(agreed) = record.exchange.agreed_version() {
        session.note(&format!("version {agreed} stays in force"));
    }
    Ok(())
}

/// Returns lines of text that say what the newest version changes; none for a first version.
fn changes(record: &Record) -> Vec<String> {
    let Some((newest, (before, changes))) = record.newest_version().zip(record.newest_changes()) else {
        return Vec::new();
    };
    let (version, from) = (newest.version, &newest.from);
    let title = match changes.is_empty() {
        true => {
            format!("version {version} applies from {from}, and changes nothing else of version {before}")
        }
        false => format!("version {version} applies from {from}, and changes this of version {before}:"),
    };
    let lines = changes.iter().map(|change| format!("- {change}"));
    Vec::from_iter(
        std::iter::once(title)
            .chain(lines)
            .map(|line| sanitise(&line).into_owned()),
    )
}

async fn list(session: &Session, scope: ScopeArgs) -> CliResult<()> {
    let mut table = Table::new([
        Column::new("TARIFF").names(),
        Column::new("CUSTOMER").names(),
        Column::new("VERSION").right(),
        Column::new("FROM"),
        Column::new("STATE"),
        Column::new("STATEMENTS").right().optional(1),
    ]);
    let mut items: Vec<Value> = Vec::new();
    let mut notes = Vec::new();
    plans::list(session, &mut table, &mut items).await?;
    for name in tariff_names(session, scope).await? {
        let exchange = exchange_of(session, &name).await?;
        if exchange.exclusions.of_issuer != exchange.exclusions.of_customer {
            notes.push(format!(
                "one side asks to exclude events: see `e2l tariff show {name}`"
            ));
        }
        if let Some(until) = exchange.until_nano {
            let calendar = live_reader(session)?.of(&name).record().await?.calendar();
            notes.push(format!(
                "{name} bills nothing from {:.10} on",
                calendar.show(until)
            ));
        }
        for (version, state) in (1_u32..).zip(&exchange.versions) {
            let (said, style) = match state {
                _ if state.is_agreed => ("agreed", Style::Good),
                _ if state.is_declined => ("declined", Style::Dim),
                _ if state.is_retracted => ("retracted", Style::Dim),
                _ if (version as usize) < exchange.versions.len() => ("replaced", Style::Dim),
                _ => ("proposed", Style::Warn),
            };
            table.push(vec![
                Cell::new(name.to_string(), Style::Bold),
                (&exchange.customer).into(),
                version.to_string().into(),
                (&state.from).into(),
                Cell::new(said, style),
                exchange.statements.len().to_string().into(),
            ]);
            items.push(json!({
                "tariff": name.to_string(), "customer": exchange.customer, "version": version, "from": state.from,
                "state": said, "statements": exchange.statements.len(), "until": exchange.until_nano.map(e2l_reader::rfc3339),
            }));
        }
    }
    let listing = Listing {
        columns: &[
            "tariff",
            "customer",
            "version",
            "from",
            "state",
            "statements",
            "until",
        ],
        items: &items,
        table,
    };
    listing.print(session.format())?;
    notes.iter().for_each(|note| session.note(note));
    if items.is_empty() {
        session.note(
            "there is no tariff yet: `e2l tariff publish` or `propose`; `--all` shows those between others",
        );
    }
    Ok(())
}

async fn show(session: &Session, wanted: &TariffArgs) -> CliResult<()> {
    let name = match wanted.named() {
        Some(name) => name.clone(),
        // Unlike other commands, also consider a tariff that the caller has not agreed to yet.
        None => sole(
            &tariff_names(session, ScopeArgs { all: false }).await?,
            "there are several tariffs",
            || {
                CliError::refused(
                    format!("there is no tariff that {} issues or pays", caller(session)),
                    "`e2l tariff list --all` shows those between others",
                )
            },
        )?,
    };
    let record = match live_reader(session)?.of(&name).record().await {
        Ok(record) if !record.is_account() => record,
        Err(BillingError::Source(error)) => return Err(error.into()),
        other => return plans::show(session, &name, other.err()).await,
    };
    let mut out = std::io::stdout().lock();
    if session.format() != Format::Table {
        let versions = record.said.iter().filter_map(|said| match &said.deed {
            TariffAction::Propose(tariff) => Some(json!(tariff)),
            _ => None,
        });
        let shown = json!({
            "tariff": name.to_string(), "versions": versions.collect::<Vec<_>>(), "exclusions": record.exchange.exclusions,
        });
        return print_object(session.format(), &shown);
    }
    for said in &record.said {
        let when = whole_stamp(said.time_nano);
        match &said.deed {
            TariffAction::Propose(tariff) => {
                writeln!(
                    out,
                    "# version {}, proposed by {} at {when} UTC",
                    tariff.version, said.by
                )?;
                writeln!(out, "{}", file::text_of(tariff))?;
            }
            deed if statement_of(deed).is_none() => {
                writeln!(out, "# {when} UTC: {} {}", said.by, deed_in_words(deed))?;
            }
            _ => {}
        }
    }
    let in_force = record.exchange.exclusions.in_force();
    let in_force = in_force.map(|exclusion| format!("excluded by both sides: the events of {exclusion}"));
    let lines = Vec::from_iter(
        changes(&record)
            .into_iter()
            .chain(in_force)
            .chain(exclusions::requests(&record)),
    );
    if !lines.is_empty() {
        // Only the changes are wrapped, because the other lines include commands.
        let wrap = |line: &String| match line.starts_with("- ") {
            true => Terminal::stdout().wrap(&format!("# {line}"), "#   "),
            false => format!("# {line}"),
        };
        writeln!(out, "\n{}", Vec::from_iter(lines.iter().map(wrap)).join("\n"))?;
    }
    Ok(())
}
