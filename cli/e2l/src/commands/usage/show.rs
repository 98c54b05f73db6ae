//! Prints usage, runs and their events, as tables or as data.

use crate::error::CliResult;
use crate::output::{Cell, Column, Style, Table, Terminal, print_list, sanitise, short_id, stamp};
use crate::reading::event_sink::EventSink;
use crate::reading::event_view::{EventView, Lines};
use crate::reading::history::{History, Reader};
use crate::session::Session;
use e2l_usage::{
    COUNT_FIELDS, Container, End, Gathered, Interval, Key, Line, Measured, Meter, Range, Run, Uncertainty,
    line_object, paused, quantity_fields, run_fields, run_object,
};
use std::collections::{BTreeMap, BTreeSet};
use std::io::BufWriter;

/// The table of runs cuts the value of the `--by` key to this many characters. A collector chooses that
/// value, and every row repeats it.
const LONGEST_GROUP: usize = 512;

/// Nanoseconds of a second.
const SECOND: u128 = 1_000_000_000;
/// The separator between a lowest and a highest quantity.
const RANGE: &str = " to ";
/// A message under the table names at most this many rows or runs.
const NAMED: usize = 5;
/// Width of the bar that shows a row's share of the total run time.
const BAR: usize = 10;

/// Prints one row for each value of the key `by`, such as one for each service.
pub fn lines(session: &Session, lines: Vec<Line>, by: &Key, period: Interval) -> CliResult<()> {
    let terminal = Terminal::stdout();
    let (requests, limits) = requests_and_limits();
    let is_requested = |line: &Line| {
        requests
            .iter()
            .any(|&meter| line.measured.metered[meter].least > 0)
    };
    let has_requests = lines.iter().any(is_requested);
    let mut meters = if has_requests {
        [&requests[..], &limits[..]].concat()
    } else {
        limits
    };
    let has_gpus = lines
        .iter()
        .any(|line| line.measured.metered[Meter::Gpu].most > 0);
    meters.retain(|&meter| meter != Meter::Gpu || has_gpus);
    let mut columns = vec![
        Column::new(title(by)).names(),
        Column::new("RUN TIME").right(),
        Column::new("PAUSED").right().optional(3),
    ];
    columns.extend(meters.iter().map(|meter| {
        let column = Column::new(meter.definition().title).right();
        // If the terminal is too narrow for both, show the Kubernetes requests rather than the limits.
        match has_requests && !meter.definition().is_request && *meter != Meter::Gpu {
            true => column.optional(4),
            false => column,
        }
    }));
    columns.extend([
        Column::new("STARTS").right().optional(5),
        Column::new("FAILED").right().optional(4),
        Column::new("RESTARTS")
            .right()
            .optional(if has_requests { 6 } else { 2 }),
        Column::new("AVERAGE").right().optional(2),
        Column::new("MOST").right().optional(2),
    ]);
    if terminal.width.is_some() {
        columns.push(Column::new("SHARE").optional(1));
    }
    let all: u128 = lines.iter().map(|line| line.measured.run.most).sum();
    let mut table = Table::new(columns);
    for line in &lines {
        let used = &line.measured;
        let failed: u64 = used
            .exits
            .iter()
            .filter(|(code, _)| **code != 0)
            .map(|(_, count)| count)
            .sum();
        let style = |is_bad: bool, style: Style| if is_bad { style } else { Style::Plain };
        let bounds = style(used.run.least != used.run.most, Style::Warn);
        let mut row = vec![
            Cell::new(&line.group, Style::Bold),
            Cell::new(range(used.run, clock), bounds),
            Cell::from(clock(used.paused.least)),
        ];
        row.extend(meters.iter().map(|&meter| {
            let star = if used.unlimited[meter] > 0 { "*" } else { "" };
            Cell::from(hours(used, meter) + star)
        }));
        row.extend([
            Cell::from(used.starts.to_string()),
            Cell::new(failed.to_string(), style(failed > 0, Style::Bad)),
            Cell::from(used.restarts.to_string()),
            Cell::from(thousandths(used.run.most, period.length().into())),
            Cell::from(line.most_at_once.to_string()),
        ]);
        if terminal.width.is_some() {
            row.push(Cell::new(bar(used.run.most, all), Style::Accent));
        }
        table.push(row);
    }
    let shows_limits = !has_requests || table.render(terminal).contains(Meter::Memory.definition().title);
    let (group, together, reasons) = (
        &["group"][..],
        &["containers", "recorded_by", "most_at_once"][..],
        &["reasons"][..],
    );
    // Scripts may read CSV by position, so the GPUs' columns follow those of release 0.1.0.
    let (mut quantities, gpus) = (quantity_fields(&Meter::ALL), Meter::Gpu.definition().fields);
    quantities.retain(|field| !gpus.contains(field));
    let fields = [group, &quantities[..], together, COUNT_FIELDS, reasons, &gpus].concat();
    print_list(session.format(), &fields, lines.iter().map(line_object), || table)?;
    if lines.is_empty() {
        session.note("no container is known to have run");
    } else if lines.iter().all(|line| line.group == "-") {
        session.note("no container has this key: try `--by container` or `--by image`");
    }
    let is_unlimited = |line: &Line| meters.iter().any(|&meter| line.measured.unlimited[meter] > 0);
    if has_requests {
        session.note(match shows_limits {
            true => "REQ counts requests; CPU-HOURS and GIB-HOURS count limits",
            false => "REQ counts requests; a wider terminal shows the limits too",
        });
    }
    if shows_limits && lines.iter().any(is_unlimited) {
        session.note("* a container without a known limit counts as its whole host, if that size is known");
    }
    if has_gpus {
        session.note("a shared GPU counts for each of its containers here, and once in a bill");
    }
    explain(session, &lines);
    Ok(())
}

/// Returns the meters of Kubernetes requests, and the others.
fn requests_and_limits() -> (Vec<Meter>, Vec<Meter>) {
    Meter::ALL
        .into_iter()
        .partition(|meter| meter.definition().is_request)
}

/// Returns the title of the column with the values of the key `by`.
fn title(by: &Key) -> &'static str {
    match by {
        Key::Service => "SERVICE",
        Key::Image => "IMAGE",
        Key::Container => "CONTAINER",
        Key::Host => "HOST",
        Key::Project => "PROJECT",
        Key::Namespace => "NAMESPACE",
        Key::Workload => "WORKLOAD",
        Key::Pod => "POD",
        Key::Node => "NODE",
        Key::Gpu => "GPU",
        Key::Label(_) => "LABEL",
    }
}

/// Prints notes that explain who recorded the usage, and why some quantities are ranges.
fn explain(session: &Session, lines: &[Line]) {
    let actors = BTreeSet::from_iter(
        lines
            .iter()
            .flat_map(|line| line.recorded_by.keys().map(String::as_str)),
    );
    if actors.len() > 1 {
        session.note(&format!("recorded by {}", Vec::from_iter(actors).join(", ")));
    }
    let mut groups: BTreeMap<Vec<String>, Vec<&str>> = BTreeMap::new();
    let (_, limits) = requests_and_limits();
    for line in lines {
        let used = &line.measured;
        let mut shown = limits
            .iter()
            .map(|&meter| hours(used, meter))
            .chain([range(used.run, clock)]);
        // A range that the table rounds away needs no explanation.
        if shown.any(|text| text.contains(RANGE)) {
            groups.entry(reasons(line)).or_default().push(&line.group);
        }
    }
    let contradicts = |line: &Line| {
        line.reasons
            .iter()
            .any(|why| matches!(why, Uncertainty::Contradicted(_)))
    };
    if lines.iter().any(contradicts) {
        session.note(
            "collectors contradict each other: choose whose recordings count with `--recorded-by ACTOR`",
        );
    }
    for (reasons, groups) in groups {
        let more = match groups.len().saturating_sub(NAMED) {
            0 => String::new(),
            more => format!(" and {more} more"),
        };
        let named = groups[..groups.len().min(NAMED)].join(", ");
        session.note(&format!(
            "{}{more}: not exact, because {}",
            sanitise(&named),
            reasons.join(", and ")
        ));
    }
}

/// Returns the reasons why a line's lowest and highest quantities differ.
pub fn reasons(line: &Line) -> Vec<String> {
    let reasons = line.reasons.iter();
    reasons
        .map(|why| sanitise(&why.to_string()).into_owned())
        .collect()
}

/// Writes one line for each run.
pub fn runs(session: &Session, gathered: &Gathered, (by, period): (&Key, Interval)) -> CliResult<()> {
    let (mut found, mut unconfirmed) = (Vec::new(), Vec::new());
    for container in &gathered.containers {
        let life = gathered.life(container);
        let last = life.runs.last().filter(|run| run.is_within(period));
        unconfirmed.extend(last.and_then(|run| Some((container.name(), life.unconfirmed_since(run)?))));
        let runs = life.runs.into_iter();
        found.extend(
            runs.filter(|run| run.is_within(period))
                .map(|run| (container, run)),
        );
    }
    found.sort_by_key(|&(container, ref run)| (run.time, &container.id));
    // Each JSON object repeats all labels of its container, so create the objects lazily to save memory.
    let objects = found
        .iter()
        .map(|(container, run)| run_object(container, gathered.watch(container), run));
    print_list(session.format(), &run_fields(), objects, || {
        table_of_runs(gathered, by, &found)
    })?;
    note_unconfirmed(session, unconfirmed.into_iter());
    Ok(())
}

/// Prints a message for each unfinished run that its collector cannot confirm. Each item is a container's
/// name, and the time since which the run is unconfirmed, in nanoseconds since the Unix epoch.
pub fn note_unconfirmed<'a>(session: &Session, mut runs: impl Iterator<Item = (&'a str, i64)>) {
    for (name, since) in runs.by_ref().take(NAMED) {
        session.note(&format!(
            "{}: its collector cannot confirm the run after {} UTC",
            sanitise(name),
            stamp(since)
        ));
    }
    match runs.count() {
        0 => {}
        more => session.note(&format!("and {more} more")),
    }
}

fn table_of_runs(gathered: &Gathered, by: &Key, runs: &[(&Container, Run)]) -> Table {
    let mut table = Table::new([
        Column::new(title(by)).names(),
        Column::new("ID"),
        Column::new("STARTED (UTC)"),
        Column::new("ENDED (UTC)").optional(3),
        Column::new("RUN TIME").right(),
        Column::new("PAUSED").right().optional(2),
        Column::new("END"),
        Column::new("COLLECTOR").names().optional(1),
    ]);
    for (container, run) in runs {
        let group = by.of(container, gathered.watch(container));
        let group: String = sanitise(&group).chars().take(LONGEST_GROUP).collect();
        let failed = matches!(run.end, End::Ended { exit_code: Some(code), .. } if code != 0);
        table.push(vec![
            Cell::new(group, Style::Bold),
            Cell::new(short_id(&container.id), Style::Accent),
            Cell::from(stamp(run.time.from)),
            Cell::from(match run.end {
                End::Open => "-".to_owned(),
                End::Unknown => format!(">{}", stamp(run.time.to)),
                End::Ended { .. } | End::ClockSet => stamp(run.time.to),
            }),
            Cell::from(match run.end {
                End::Unknown => format!(">{}", clock(run.time.length().into())),
                _ => clock(run.time.length().into()),
            }),
            Cell::from(clock(paused(run))),
            Cell::new(end(run.end), if failed { Style::Bad } else { Style::Plain }),
            Cell::new(container.recorder.to_string(), Style::Dim),
        ]);
    }
    table
}

/// Writes the events of the containers, in the order of the ledger.
pub async fn events(reader: &Reader<'_>, gathered: &Gathered, period: Interval) -> CliResult<()> {
    let session = reader.session();
    let mut found = Vec::new();
    let logs = Vec::from_iter(gathered.containers.iter().map(|one| one.recording().log()));
    let keep = |history: History| {
        found.extend(
            history
                .events
                .into_iter()
                .filter(|event| period.contains(event.time_nano)),
        )
    };
    reader.histories(&logs, keep).await?;
    found.sort_by_key(|event| (event.height, event.index));
    let terminal = Terminal::stdout();
    let view = EventView::new(Lines::Ledger, session.voters(), terminal);
    let out = BufWriter::new(std::io::stdout().lock());
    let mut sink = EventSink::new(out, session.format(), view, terminal, false);
    for event in &found {
        sink.push(event)?;
    }
    sink.finish()?;
    Ok(())
}

fn end(end: End) -> String {
    match end {
        End::Open => "runs".to_owned(),
        End::Unknown => "not known".to_owned(),
        End::ClockSet => "clock was set".to_owned(),
        End::Ended {
            exit_code,
            oom_killed,
        } => {
            let code = exit_code.map_or_else(|| "ended".to_owned(), |code| format!("exit {code}"));
            if oom_killed {
                format!("{code}, out of memory")
            } else {
                code
            }
        }
    }
}

fn range(range: Range, show: impl Fn(u128) -> String) -> String {
    let (least, most) = (show(range.least), show(range.most));
    if least == most {
        most
    } else {
        format!("{least}{RANGE}{most}")
    }
}

/// Formats nanoseconds as hours, minutes and seconds. A day is `24:00:00`.
pub fn clock(nano: u128) -> String {
    let seconds = (nano + SECOND / 2) / SECOND;
    format!("{}:{:02}:{:02}", seconds / 3600, seconds / 60 % 60, seconds % 60)
}

/// Formats a meter's quantity in its unit times hours, such as CPU-hours.
fn hours(used: &Measured, meter: Meter) -> String {
    let hour = u128::from(meter.definition().hourly_unit.1) * 3600 * SECOND;
    range(used.metered[meter], |amount| thousandths(amount, hour))
}

/// Formats `amount / unit`, rounded to three decimals.
fn thousandths(amount: u128, unit: u128) -> String {
    let unit = unit.max(1);
    let (whole, rest) = (amount / unit, amount % unit);
    // This cannot overflow: `rest` is below `unit`, which is far below `u128::MAX`.
    let thousandths = (rest * 1000 + unit / 2) / unit;
    format!("{}.{:03}", whole + thousandths / 1000, thousandths % 1000)
}

fn bar(part: u128, all: u128) -> String {
    let length = (part * BAR as u128 + all / 2).checked_div(all).unwrap_or(0);
    "█".repeat(usize::try_from(length).unwrap_or(BAR).min(BAR))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_day_is_24_hours() {
        let day = 86_400 * SECOND;
        assert_eq!(clock(day), "24:00:00");
        let mut used = Measured::default();
        used.metered[Meter::Cpu].most = 1_500_000_000 * 3600 * SECOND;
        assert_eq!(hours(&used, Meter::Cpu), "0.000 to 1.500");
        assert_eq!(thousandths(1999 * SECOND, 2000 * SECOND), "1.000");
        assert_eq!(bar(5, 10), "█████");
        assert_eq!(bar(0, 0), "");
        let two = Range { least: 0, most: day };
        assert_eq!(range(two, clock), "0:00:00 to 24:00:00");
    }
}
