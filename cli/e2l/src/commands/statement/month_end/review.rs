//! Prints the review before the month-end, and its result.

use super::drafts::{Bill, Stage};
use crate::commands::tariff::some_of;
use crate::commands::usage::{clock, gather};
use crate::error::{CliError, CliResult};
use crate::output::{Cell, Column, Format, Listing, Style, Table, Terminal, sanitise, sanitise_json};
use crate::reading::history::Reader;
use crate::session::Session;
use e2l_billing::contract::Rounding;
use e2l_billing::{Coverage, Record, Sums, Terms, fixed, parse_exact, round, sum_in_words};
use e2l_portal::{Attention, MonthEnd, MonthEndBill};
use e2l_usage::{EVENTS_CONTRACT, Question};
use serde_json::json;
use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::io::Write;
use std::path::Path;

/// The terminal lists this many of each kind of what needs a person.
const LISTED: usize = 10;
const COLUMNS: [&str; 11] = [
    "customer",
    "statement",
    "state",
    "currency",
    "net",
    "tax",
    "total",
    "last_net",
    "last_tax",
    "last_total",
    "reasons",
];

/// Returns the bills as data, with their concerns.
pub fn report(bills: &[Bill]) -> MonthEnd {
    MonthEnd {
        attention: concerns(bills),
        bills: bills.iter().map(row).collect(),
    }
}

fn concerns(bills: &[Bill]) -> Vec<Attention> {
    let each = bills.iter().flat_map(|bill| {
        bill.concerns.iter().map(|concern| Attention {
            kind: concern.kind,
            subject: bill.tariff.name.clone(),
            text: concern.text.clone(),
            worth: concern.worth.clone(),
            currency: bill.currency.clone(),
            next: concern.next.clone(),
        })
    });
    each.collect()
}

/// Returns the bills whose total is over half more or less than the last one's, the largest change first.
pub fn large_changes(bills: &[Bill]) -> Vec<Attention> {
    let mut changes = Vec::from_iter(bills.iter().filter_map(|bill| {
        let (now, before) = (&bill.issued.as_ref()?.total, &bill.previous.as_ref()?.total);
        let (new, old) = (parse_exact(now)?, parse_exact(before)?);
        let distance = (&new - &old).max(&old - &new);
        (&distance + &distance > old).then_some((distance, bill, now, before))
    }));
    changes.sort_by(|one, other| other.0.cmp(&one.0));
    let each = changes.into_iter().map(|(_, bill, now, before)| Attention {
        kind: "large changes",
        subject: bill.tariff.name.clone(),
        text: format!("its total is {now} {}, and the last was {before}", bill.currency),
        worth: None,
        currency: bill.currency.clone(),
        next: None,
    });
    each.collect()
}

/// Returns the terms that most customers have in a month, without a discount where that is possible.
fn commonest(records: &[Record], until: i64) -> Option<Terms> {
    let mut counts = BTreeMap::<String, (usize, &Record)>::new();
    for record in records {
        let plan = record.current_terms(until - 1).and_then(|terms| terms.plan);
        counts.entry(plan.unwrap_or_default()).or_insert((0, record)).0 += 1;
    }
    let (plan, (_, record)) = counts
        .into_iter()
        .max_by_key(|(plan, (count, _))| (!plan.is_empty(), *count))?;
    match record.plans.get(&plan) {
        Some(plan) => plan.terms_at(until - 1),
        None => record.agreed(u32::MAX).ok()?.pop(),
    }
}

/// Returns the month's usage that is no customer's, priced by the commonest plan.
pub async fn unassigned(session: &Session, records: &[Record], bills: &[Bill]) -> CliResult<Vec<Attention>> {
    let period = bills.first().map(|bill| bill.month);
    let Some((period, plan)) = period.and_then(|period| Some((period, commonest(records, period.to)?)))
    else {
        return Ok(Vec::new());
    };
    let question = Question {
        period,
        of: None,
        recorded_by: Some(e2l_reader::actor_of(&plan.tariff.recorded_by)),
        sum_by: None,
    };
    let gathered = gather(&Reader::new(session, EVENTS_CONTRACT, true), question).await?;
    let (coverage, decimals) = (Coverage::of(records, session.anchor()), plan.tariff.decimals());
    let each = coverage
        .unassigned(&gathered, period, &plan)
        .into_iter()
        .map(|(owner, usage)| Attention {
            kind: if owner.is_some() {
                "owners without an account"
            } else {
                "containers without an owner"
            },
            subject: owner.map_or_else(
                || "no project".to_owned(),
                |owner| String::from_utf8_lossy(&owner.0).into_owned(),
            ),
            text: format!(
                "{} of run time, at the prices of {} without free units: {}",
                clock(usage.run_nano),
                plan.tariff.name,
                some_of(usage.names.iter())
            ),
            worth: Some(fixed(&round(&usage.worth, decimals, Rounding::HalfUp), decimals)),
            currency: plan.tariff.currency.clone(),
            next: None,
        });
    Ok(each.collect())
}

/// Formats what needs a person, by kind, with the most valuable first. It lists at most `most` of each kind that holds bills back.
fn attention_in_words(all: &[Attention], most: usize, terminal: Terminal) -> String {
    let mut kinds = BTreeMap::<_, Vec<&Attention>>::new();
    all.iter()
        .for_each(|one| kinds.entry((one.next.is_none(), one.kind)).or_default().push(one));
    let mut text = String::new();
    for ((is_issued, kind), mut group) in kinds {
        let most = if is_issued { LISTED } else { most };
        group.sort_by_cached_key(|one| Reverse(one.worth.as_deref().and_then(parse_exact)));
        let worth = sum_in_words(
            group
                .iter()
                .filter_map(|one| Some((one.worth.as_deref()?, one.currency.as_str()))),
        );
        let (start, style) = if is_issued {
            ("Look at", Style::Warn)
        } else {
            ("Held back by", Style::Bad)
        };
        let title = format!(
            "{start} {kind} ({}){}{worth}",
            group.len(),
            if worth.is_empty() { "" } else { ": " }
        );
        let mut lines = Vec::from_iter(group.iter().take(most).map(|one| {
            let worth = one
                .worth
                .iter()
                .map(|amount| format!(", {amount} {}", one.currency));
            format!(
                "  {}{}: {}",
                one.subject,
                String::from_iter(worth),
                one.text.replace('\n', " ")
            )
        }));
        lines.extend(
            (group.len() > most).then(|| format!("  and {} more: -o json lists all", group.len() - most)),
        );
        let mut steps = Vec::from_iter(group.iter().take(most).filter_map(|one| one.next.as_ref()));
        steps.dedup();
        lines.extend(steps.iter().map(|next| format!("  next: {next}")));
        text += &(terminal.paint(style, &title) + "\n");
        text.extend(
            lines
                .iter()
                .map(|line| terminal.wrap(&sanitise(line), "    ") + "\n"),
        );
        text.push('\n');
    }
    text
}

fn row(bill: &Bill) -> MonthEndBill {
    let last = bill.previous.as_ref();
    let last_sums = last
        .filter(|_| bill.is_account)
        .map(|last| Sums::of(&last.total, &last.taxes));
    let held = bill.concerns.iter().filter(|concern| concern.next.is_some());
    MonthEndBill {
        customer: bill.tariff.name.clone(),
        statement: bill
            .issued
            .as_ref()
            .map(|issued| format!("{}/{}", bill.tariff, issued.number)),
        state: match bill.stage {
            Stage::Held => "held",
            Stage::Ready => "ready",
            Stage::Issued | Stage::IssuedBefore => "issued",
        },
        currency: bill.currency.clone(),
        net: bill.sums.as_ref().map(|sums| sums.net.clone()),
        tax: bill.sums.as_ref().map(|sums| sums.tax.clone()),
        total: bill.issued.as_ref().map(|issued| issued.total.clone()),
        last_net: last_sums.as_ref().map(|sums| sums.net.clone()),
        last_tax: last_sums.map(|sums| sums.tax),
        last_total: last.map(|last| last.total.clone()),
        reasons: held.map(|concern| concern.text.clone()).collect(),
    }
}

/// Prints what needs a person, and then the bills, as data. Returns `false` if the format is for people.
fn print_data(session: &Session, report: &MonthEnd) -> CliResult<bool> {
    match session.format() {
        Format::Table => return Ok(false),
        Format::Json => {
            let object = json!(report);
            writeln!(std::io::stdout(), "{}", sanitise_json(&format!("{object:#}")))?;
        }
        format => {
            attention_in_words(&report.attention, LISTED, Terminal::stderr())
                .lines()
                .for_each(|line| crate::say!("{line}"));
            Listing {
                columns: &COLUMNS,
                items: &report.bills,
                table: Table::new([]),
            }
            .print(format)?;
        }
    }
    Ok(true)
}

fn total_of<'a>(bills: impl Iterator<Item = &'a Bill>) -> String {
    let total = sum_in_words(
        bills.filter_map(|bill| Some((bill.issued.as_ref()?.total.as_str(), bill.currency.as_str()))),
    );
    if total.is_empty() {
        total
    } else {
        format!(", {total} with tax")
    }
}

fn count(bills: &[Bill], stage: Stage) -> usize {
    bills.iter().filter(|bill| bill.stage == stage).count()
}

pub fn print(session: &Session, report: &MonthEnd, bills: &[Bill]) -> CliResult<()> {
    if !print_data(session, report)? {
        let mut table = Table::new([
            Column::new("CUSTOMER").names(),
            Column::new("NET").right(),
            Column::new("TAX").right(),
            Column::new("TOTAL").right(),
            Column::new("LAST NET").right().optional(2),
            Column::new("LAST TAX").right().optional(1),
            Column::new("LAST TOTAL").right(),
            Column::new(""),
            Column::new("STATE"),
        ]);
        for row in report.bills.iter().map(|row| json!(row)) {
            let fields = [
                "customer",
                "net",
                "tax",
                "total",
                "last_net",
                "last_tax",
                "last_total",
                "currency",
                "state",
            ];
            let style = |field| match (field, row["state"] == "held") {
                ("state", true) => Style::Bad,
                ("customer" | "total", _) => Style::Bold,
                _ => Style::Plain,
            };
            table.push(
                fields
                    .map(|field| Cell::new(row[field].as_str().unwrap_or("-"), style(field)))
                    .into(),
            );
        }
        let terminal = Terminal::stdout();
        write!(
            std::io::stdout(),
            "{}{}",
            attention_in_words(&report.attention, LISTED, terminal),
            table.render(terminal)
        )?;
    }
    let [ready, held, issued] =
        [Stage::Ready, Stage::Held, Stage::IssuedBefore].map(|stage| count(bills, stage));
    session.note(&format!(
        "bills: {ready} ready, {held} held back, {issued} issued before{}",
        total_of(bills.iter())
    ));
    Ok(())
}

/// Prints what the month-end has done.
///
/// # Errors
/// A bill is held back.
pub fn print_result(session: &Session, report: &MonthEnd, bills: &[Bill], directory: &Path) -> CliResult<()> {
    let printed = print_data(session, report).and_then(|is_data| match is_data {
        true => Ok(()),
        false => Ok(write!(
            std::io::stdout(),
            "{}",
            attention_in_words(&report.attention, usize::MAX, Terminal::stdout())
        )?),
    });
    session.note(&format!(
        "bills: {} issued now, {} before{}; they are in {}, with journal.csv",
        count(bills, Stage::Issued),
        count(bills, Stage::IssuedBefore),
        total_of(bills.iter().filter(|bill| bill.is_issued())),
        directory.display()
    ));
    // The exit code comes first, because a closed pipe ends the command with exit code 0.
    match count(bills, Stage::Held) {
        0 => printed,
        held => Err(CliError::refused(
            format!("bills are held back ({held})"),
            "do what is listed above, and run the same command again: it issues no bill twice",
        )),
    }
}
