//! `e2l tariff exclude` and `include`: both sides agree that statements leave out some events.

use crate::commands::billing::{biller, say};
use crate::error::{CliError, CliResult};
use crate::output::Format;
use crate::session::Session;
use crate::unix_now_nano;
use e2l_billing::contract::{Deed, Exclusion};
use e2l_billing::{Record, TariffName};
use std::io::Write;

/// Which events are meant.
#[derive(Debug, Clone, clap::Args)]
pub struct ExclusionArgs {
    /// The tariff, as ISSUER/NAME
    #[arg(value_name = "TARIFF")]
    tariff: TariffName,
    /// Whose events: ACTOR/COLLECTOR, or ACTOR for all of its collectors
    #[arg(value_name = "COLLECTOR")]
    recorded_by: String,
    /// Heights of their blocks, such as 120-135 or 120. `e2l events` shows them
    #[arg(value_name = "HEIGHTS", value_parser = heights)]
    heights: (u64, u64),
    /// Only show how the cost would change
    #[arg(long)]
    pub dry_run: bool,
}

fn heights(text: &str) -> Result<(u64, u64), String> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    let heights = first.parse().ok().zip(last.parse().ok());
    heights.ok_or_else(|| "name a height or a range of heights, such as 120-135".to_owned())
}

/// What the caller wants for the events.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Wish {
    Exclude,
    Include,
}

/// Shows how the cost would change, and puts the caller's wish on the ledger.
pub async fn run(session: &Session, args: &ExclusionArgs, wish: Wish) -> CliResult<()> {
    let exclusion = Exclusion {
        recorded_by: args.recorded_by.clone(),
        first: args.heights.0,
        last: args.heights.1,
    };
    let record = biller(session)?.of(&args.tariff).record().await?;
    exclusion
        .check(record.height)
        .map_err(|why| CliError::usage(why, "`e2l events` shows collectors and heights"))?;
    if record.exchange.exclusions.in_force.contains(&exclusion) != (wish == Wish::Exclude) {
        show_costs(session, &record, &exclusion).await?;
    }
    if args.dry_run {
        session.note("dry run: nothing was sent");
        return Ok(());
    }
    let deed = match wish {
        Wish::Exclude => Deed::Exclude(exclusion.clone()),
        Wish::Include => Deed::Include(exclusion.clone()),
    };
    say(session, &args.tariff, deed).await?;
    let record = biller(session)?.of(&args.tariff).record().await?;
    for line in state(&record, &exclusion) {
        session.note(&line);
    }
    Ok(())
}

/// Prints what all usage so far costs with these events, and without them.
async fn show_costs(session: &Session, record: &Record, exclusion: &Exclusion) -> CliResult<()> {
    let (live, now_nano) = (biller(session)?, unix_now_nano());
    let biller = live.of(&record.name);
    let mut excluded = record.exchange.exclusions.in_force.clone();
    excluded.remove(exclusion);
    let with = biller.cost_without(record, excluded.clone(), now_nano).await?;
    excluded.insert(exclusion.clone());
    let without = biller.cost_without(record, excluded, now_nano).await?;
    let currency = &record.exchange.currency;
    let mut out = std::io::stdout().lock();
    if session.format() != Format::Table {
        let costs = serde_json::json!({ "with": with, "without": without, "currency": currency });
        return Ok(writeln!(out, "{costs}")?);
    }
    let width = with.len().max(without.len());
    writeln!(out, "All usage of {} so far, billed or not:", record.name)?;
    writeln!(out, "  with these events     {with:>width$} {currency}")?;
    Ok(writeln!(
        out,
        "  without these events  {without:>width$} {currency}"
    )?)
}

/// Says whether an exclusion is in force, and who can do what next.
pub fn state(record: &Record, exclusion: &Exclusion) -> Vec<String> {
    let all = &record.exchange.exclusions;
    let is_in_force = all.in_force.contains(exclusion);
    let (now, verb) = if is_in_force {
        ("leave out", "include")
    } else {
        ("count", "exclude")
    };
    let mut lines = vec![format!("new statements {now} the events of {exclusion}")];
    let (issuer, customer) = (&record.name.issuer, &record.exchange.customer);
    for (wanted, asking, other) in [
        (&all.of_issuer, issuer, customer),
        (&all.of_customer, customer, issuer),
    ] {
        if wanted.contains(exclusion) != is_in_force {
            let Exclusion {
                recorded_by,
                first,
                last,
            } = exclusion;
            lines.push(format!(
                "{asking} asks to {verb} them. To agree, {other} runs (first with --dry-run):"
            ));
            lines.push(format!(
                "`e2l --actor {other} tariff {verb} {} {recorded_by} {first}-{last}`",
                record.name
            ));
        }
    }
    lines
}
