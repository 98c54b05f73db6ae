//! Statements for people and programs.

use crate::commands::usage::note_unconfirmed;
use crate::error::CliResult;
use crate::output::{
    Cell, Column, Format, Listing, Style, Table, Terminal, sanitise, sanitise_json, short_id, short_stamp,
    span, stamp,
};
use crate::session::Session;
use e2l_billing::contract::Deed;
use e2l_billing::{Record, RunPart, Statement, shortened, unit_name};
use e2l_reader::{EventRef, Why, nano_of};
use serde_json::{Value, json};
use std::io::Write;
use std::time::Duration;

/// Decimals of a quantity that people see.
const DECIMALS: u8 = 6;

/// The statement that something is said of.
pub fn statement_of(deed: &Deed) -> Option<u32> {
    match deed {
        Deed::Propose(_)
        | Deed::Agree { .. }
        | Deed::Decline { .. }
        | Deed::Retract { .. }
        | Deed::Exclude(_)
        | Deed::Include(_) => None,
        Deed::Issue(issued) => Some(issued.number),
        Deed::Accept { statement, .. }
        | Deed::Cancel { statement }
        | Deed::Dispute { statement, .. }
        | Deed::Answer { statement, .. }
        | Deed::Withdraw { statement, .. } => Some(*statement),
    }
}

/// Writes a statement, and what was said of it.
pub fn statement(session: &Session, shown: &Statement, record: Option<&Record>) -> CliResult<()> {
    let mut out = std::io::stdout().lock();
    let said = record.into_iter().flat_map(|record| &record.said);
    let said = said.filter(|said| statement_of(&said.deed) == Some(shown.number));
    if session.format() != Format::Table {
        let said = said.map(|said| {
            json!({
                "by": said.by.to_string(), "time_nano": said.time_nano.to_string(), "height": said.height,
                "tx_id": said.transaction, "said": said.deed,
            })
        });
        let object = json!({ "statement": shown, "said": said.collect::<Vec<_>>() });
        writeln!(out, "{}", sanitise_json(&object.to_string()))?;
        return Ok(());
    }
    let terminal = Terminal::stdout();
    write!(out, "{}", text(shown, terminal))?;
    for said in said {
        let what = match &said.deed {
            Deed::Issue(_) => "issued it".to_owned(),
            Deed::Cancel { .. } => "took it back".to_owned(),
            Deed::Accept { .. } => "accepted it".to_owned(),
            Deed::Dispute { line, reason, .. } => format!("objects to line {line}: {reason}"),
            Deed::Answer { line, text, .. } => format!("answers on line {line}: {text}"),
            Deed::Withdraw { line, .. } => format!("withdraws the objection to line {line}"),
            Deed::Propose(_)
            | Deed::Agree { .. }
            | Deed::Decline { .. }
            | Deed::Retract { .. }
            | Deed::Exclude(_)
            | Deed::Include(_) => continue,
        };
        let when = short_stamp(said.time_nano);
        writeln!(
            out,
            "{when} UTC  {} {}  (transaction {})",
            said.by.actor,
            sanitise(&what),
            short_id(&said.transaction.to_string())
        )?;
    }
    Ok(())
}

/// A statement as text.
pub fn text(shown: &Statement, terminal: Terminal) -> String {
    let title = format!(
        "Statement {}/{}/{} for {}",
        shown.issuer, shown.tariff, shown.number, shown.customer
    );
    let time = shown.time().map(|time| {
        format!(
            "{} to {} UTC\nFrom the ledger as of height {}",
            stamp(time.from),
            stamp(time.to),
            shown.height
        )
    });
    let mut table = Table::new([
        Column::new("#").right(),
        Column::new("LINE").shrink(12),
        Column::new("QUANTITY").right(),
        Column::new("PER"),
        Column::new("PRICE").right(),
        Column::new("AMOUNT").right(),
    ]);
    let mut notes = Vec::new();
    for line in &shown.lines {
        let is_range = line.lowest != line.highest;
        table.push(vec![
            line.number.to_string().into(),
            Cell::new(&line.name, Style::Bold),
            shortened(&line.quantity, DECIMALS).into(),
            unit_name(line.per).into(),
            (&line.price).into(),
            Cell::new(&line.amount, if is_range { Style::Warn } else { Style::Plain }),
        ]);
        if is_range {
            let end = if line.amount == line.lowest {
                "lowest"
            } else {
                "highest"
            };
            notes.push(format!(
                "line {} bills the {end} of {} to {}: {}",
                line.number,
                line.lowest,
                line.highest,
                line.reasons.join("; ")
            ));
        }
    }
    if shown
        .lines
        .iter()
        .any(|line| line.reasons.contains(&Why::Unconfirmed.code()))
    {
        notes.push(
            "A later statement corrects unconfirmed runs. `e2l collectors` shows the trouble.".to_owned(),
        );
    }
    let mut number = shown.lines.len();
    let mut added = |text: String, amount: &str, is_line: bool| {
        number += usize::from(is_line);
        let shown = if is_line {
            number.to_string()
        } else {
            String::new()
        };
        let empty = || Cell::from(String::new());
        table.push(vec![
            shown.into(),
            Cell::new(text, Style::Plain),
            empty(),
            empty(),
            empty(),
            amount.into(),
        ]);
    };
    for one in &shown.corrections {
        let what = format!(
            "correction of statement {}, line {}: {}",
            one.statement, one.line, one.name
        );
        added(what, &one.amount, true);
        notes.push(format!(
            "line {} of statement {} was billed at {}, and now comes to {}",
            one.line, one.statement, one.before, one.now
        ));
    }
    for extra in &shown.extras {
        added(
            format!("(not from the ledger) {}", extra.text),
            &extra.amount,
            true,
        );
    }
    if shown.rounding != "0" {
        let by = format!("({})", shortened(&shown.rounding, DECIMALS));
        added("Rounding, included above".to_owned(), &by, false);
    }
    added(format!("Total, {}", shown.currency), &shown.total, false);
    notes.push(shown.events_in_words());
    for reporting in &shown.reporting {
        let state = reporting
            .until
            .as_ref()
            .map_or("sent no heartbeat yet".to_owned(), |until| {
                format!(
                    "reported up to {} UTC",
                    nano_of(until).map(stamp).unwrap_or_default()
                )
            });
        let awaited = if reporting.is_awaited {
            ", which is before the end"
        } else {
            ""
        };
        notes.push(format!("{} has {state}{awaited}", reporting.collector));
    }
    notes.extend(shown.exclusions_in_words());
    let notes = notes
        .iter()
        .map(|note| terminal.paint(Style::Dim, &terminal.wrap(&sanitise(note), "  ")) + "\n");
    format!(
        "{}\n{}\n\n{}\n{}",
        terminal.paint(Style::Bold, &sanitise(&title)),
        time.unwrap_or_default(),
        table.render(terminal),
        notes.collect::<String>()
    )
}

/// Writes the runs behind a line.
pub fn runs(session: &Session, parts: &[RunPart]) -> CliResult<()> {
    let mut table = Table::new([
        Column::new("CONTAINER").shrink(10),
        Column::new("ID"),
        Column::new("BILLED FROM (UTC)"),
        Column::new("FOR").right(),
        Column::new("PAUSED").right(),
        Column::new("QUANTITY").right(),
        Column::new("COLLECTOR").shrink(10).optional(1),
    ]);
    let mut items = Vec::new();
    for part in parts {
        // What a line counts by runs has no time of its own.
        let started = part.time.or(part.run.as_ref().map(|run| run.time));
        let started = started.map_or_else(|| "not known".to_owned(), |time| stamp(time.from));
        let length = |nano: u64| span(Duration::from_nanos(nano));
        let billed = part.time.map_or_else(String::new, |time| length(time.length()));
        let paused = if part.paused > 0 {
            length(part.paused)
        } else {
            String::new()
        };
        let mark = if part.is_capped { "^" } else { "" };
        table.push(vec![
            Cell::new(&part.name, Style::Bold),
            Cell::new(short_id(&part.container), Style::Accent),
            started.into(),
            billed.into(),
            paused.into(),
            format!("{mark}{}", shortened(&part.quantity(), DECIMALS)).into(),
            Cell::new(&part.recorder, Style::Dim),
        ]);
        items.push(json!({
            "container": part.container, "name": part.name, "collector": part.recorder, "quantity": part.quantity(),
            "started": part.run.as_ref().map(|run| e2l_reader::rfc3339(run.time.from)),
            "ended": part.run.as_ref().map(|run| e2l_reader::rfc3339(run.time.to)),
            "billed_from": part.time.map(|time| e2l_reader::rfc3339(time.from)),
            "events": event_objects(&part.events), "capped": part.is_capped,
            "billed_to": part.time.map(|time| e2l_reader::rfc3339(time.to)),
        }));
    }
    let listing = Listing {
        columns: &[
            "container",
            "name",
            "collector",
            "quantity",
            "started",
            "ended",
            "billed_from",
            "billed_to",
            "events",
            "capped",
        ],
        items: &items,
        table,
    };
    listing.print(session.format())?;
    if parts.iter().any(|part| part.time.is_none() && part.run.is_none()) {
        session.note("not known: further time in which the container may have run");
    }
    note_unconfirmed(
        session,
        parts
            .iter()
            .filter_map(|part| Some((part.name.as_str(), part.unconfirmed_since?))),
    );
    if parts.iter().any(|part| part.is_capped) {
        session.note("^: the container's limit exceeds its host's size, so that size is billed");
    }
    session.note("`e2l tariff show` says how pauses and short runs are billed");
    session.note("`e2l history ID` shows the events of a container");
    Ok(())
}

/// The events behind a run, for programs.
pub fn event_objects(events: &[EventRef]) -> Vec<Value> {
    let object = |event: &EventRef| json!({ "action": event.action, "time": e2l_reader::rfc3339(event.time_nano), "tx_id": event.transaction });
    events.iter().map(object).collect()
}
