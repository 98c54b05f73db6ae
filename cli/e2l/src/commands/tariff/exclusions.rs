//! `e2l tariff exclude` and `include`: issuer and customer agree that statements leave out some events.

use crate::commands::billing::{DATA_DECIMALS, live_reader, send_message};
use crate::error::{CliError, CliResult};
use crate::output::{Cell, Column, Listing, Style, Table, short_id};
use crate::session::Session;
use crate::unix_now_nano;
use crate::values::collector_name::collector_name;
use e2l_billing::contract::{Exclusion, TariffAction};
use e2l_billing::{Fetcher, Preview, Record, TariffName, exact, shortened};
use e2l_client::LedgerClient;
use serde_json::json;

/// Decimals of a container's cost in a table.
const DECIMALS: u8 = 4;

/// Arguments that select the events of an exclusion.
#[derive(Debug, Clone, clap::Args)]
pub struct ExclusionArgs {
    /// The tariff, as ISSUER/NAME
    #[arg(value_name = "TARIFF")]
    tariff: TariffName,
    /// The collector that recorded the events: ACTOR/NAME, or ACTOR for all of its collectors
    #[arg(value_name = "COLLECTOR", value_parser = collector_name)]
    recorded_by: String,
    /// Heights of the events' blocks, such as 120-135 or 120; `e2l events` shows them
    #[arg(value_name = "HEIGHTS", value_parser = heights)]
    heights: (u64, u64),
}

impl ExclusionArgs {
    fn exclusion(&self) -> Exclusion {
        Exclusion {
            recorded_by: self.recorded_by.clone(),
            first: self.heights.0,
            last: self.heights.1,
        }
    }
}

fn heights(text: &str) -> Result<(u64, u64), String> {
    let (first, last) = text.split_once('-').unwrap_or((text, text));
    let heights = first.parse().ok().zip(last.parse().ok());
    heights.ok_or_else(|| "name a height or a range of heights, such as 120-135".to_owned())
}

/// Shows how an exclusion changes the cost, and requests it on the ledger unless this is a dry run.
pub async fn exclude(
    session: &Session,
    args: &ExclusionArgs,
    is_dry_run: bool,
    is_previewed: bool,
) -> CliResult<()> {
    let (exclusion, live) = (args.exclusion(), live_reader(session)?);
    let fetcher = live.of(&args.tariff);
    let record = fetcher.record().await?;
    exclusion.check(record.height).map_err(|why| {
        CliError::usage(
            why,
            "`e2l status collectors` shows names, and `e2l events --collector NAME` shows heights",
        )
    })?;
    if is_previewed {
        preview(session, &fetcher, &record, &exclusion)
            .await
            .map_err(|error| {
                error.and_next(
                    "nothing was sent; --no-preview excludes the events without computing their cost",
                )
            })?;
    }
    let record = if is_dry_run {
        session.note("dry run: nothing was sent");
        record
    } else {
        send_message(session, &args.tariff, TariffAction::Exclude(exclusion.clone())).await?;
        fetcher.record().await?
    };
    if record
        .exchange
        .exclusions
        .in_force()
        .any(|agreed| *agreed == exclusion)
    {
        session.note("both sides agree: the next statement corrects what was billed for these events");
    } else {
        session.note("it applies when both sides have named the same collector and the same heights");
    }
    requests(&record).for_each(|line| session.note(&line));
    Ok(())
}

/// Shows the cost with and without the events.
async fn preview(
    session: &Session,
    fetcher: &Fetcher<'_, LedgerClient>,
    record: &Record,
    exclusion: &Exclusion,
) -> CliResult<()> {
    let preview = Preview::of(
        &fetcher.with_and_without(record, exclusion).await?,
        unix_now_nano(),
    );
    show(session, &preview)?;
    let ([with, without], currency) = (&preview.total, &record.exchange.currency);
    session.note(&format!(
        "all usage so far costs {with} {currency} with these events, {without} {currency} without"
    ));
    if preview.containers.is_empty() {
        session.note("this changes NO container so far: check the collector's name and the heights");
    }
    Ok(())
}

/// Withdraws an exclusion that the caller has requested.
pub async fn include(session: &Session, args: &ExclusionArgs) -> CliResult<()> {
    send_message(session, &args.tariff, TariffAction::Include(args.exclusion())).await?;
    session.note(&format!("the exclusion of {} is taken back", args.exclusion()));
    session.note("the next statement may count these events again: see `e2l statement draft`");
    Ok(())
}

fn show(session: &Session, preview: &Preview) -> CliResult<()> {
    let mut table = Table::new([
        Column::new("CONTAINER").names(),
        Column::new("ID"),
        Column::new("EXCLUDED EVENTS").right(),
        Column::new("COST WITH").right(),
        Column::new("WITHOUT").right(),
    ]);
    let mut items = Vec::new();
    for (id, one) in &preview.containers {
        let ([all, left], [with, without]) = (
            one.events,
            one.cost
                .each_ref()
                .map(|cost| shortened(&exact(cost), DATA_DECIMALS)),
        );
        let excluded = all.saturating_sub(left);
        table.push(vec![
            Cell::new(&one.name, Style::Bold),
            Cell::new(short_id(id), Style::Accent),
            format!("{excluded} of {all}").into(),
            shortened(&with, DECIMALS).into(),
            shortened(&without, DECIMALS).into(),
        ]);
        items.push(json!({ "container": id, "name": one.name, "events": all, "excluded": excluded, "with": with, "without": without }));
    }
    let columns = &["container", "name", "events", "excluded", "with", "without"];
    Listing {
        columns,
        items: &items,
        table,
    }
    .print(session.format())
}

/// Returns lines of text about the exclusions that only the issuer or only the customer has requested. Each
/// comes with the command by which the other side agrees.
pub fn requests(record: &Record) -> impl Iterator<Item = String> {
    record.requested_exclusions().flat_map(|(exclusion, awaited)| {
        let Exclusion {
            recorded_by,
            first,
            last,
        } = exclusion;
        [
            format!("requested, and waiting for {awaited} to run this (first with --dry-run):"),
            format!(
                "`e2l --actor {awaited} tariff exclude {} {recorded_by} {first}-{last}`",
                record.name
            ),
        ]
    })
}
