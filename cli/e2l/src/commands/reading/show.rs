//! Prints readings: those that were handed in, and the newest on the ledger.

use super::ListArgs;
use super::record::dated_from;
use crate::commands::usage::check_recorded_by;
use crate::error::{CliError, CliResult};
use crate::output::{Cell, Column, Format, Listing, Style, Table, bytes, print_list, short_stamp};
use crate::reading::history::Reader;
use crate::session::Session;
use crate::unix_now_nano;
use e2l_customers::short_owner;
use e2l_ledger::event::logs::Owner;
use e2l_ledger::event::reading::{Outcome, Reading, ReadingKind, ReadingUnit, Sample, Series};
use e2l_reader::rfc3339;
use e2l_usage::EVENTS_CONTRACT;
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};

const COLUMNS: [&str; 10] = [
    "recorded_by",
    "owner",
    "name",
    "resource",
    "kind",
    "unit",
    "value",
    "time",
    "holds_until",
    "state",
];

/// A reading, as it is printed.
#[derive(Serialize)]
struct Row<'a> {
    recorded_by: &'a str,
    owner: &'a str,
    name: &'a str,
    resource: &'a str,
    kind: ReadingKind,
    unit: ReadingUnit,
    value: u64,
    time: String,
    holds_until: Option<String>,
    /// The outcome of a reading that was handed in; in a list `holds`, `lapsed`, `ended` (at 0) or `counter`.
    state: &'static str,
    #[serde(skip)]
    nanos: (i64, Option<i64>),
}

impl<'a> Row<'a> {
    fn of(
        actor: &'a str,
        series: &'a Series,
        sample: Sample,
        until: Option<i64>,
        state: &'static str,
    ) -> Self {
        Self {
            recorded_by: actor,
            owner: &series.owner,
            name: &series.name,
            resource: &series.resource,
            kind: series.kind,
            unit: series.unit,
            value: sample.value,
            time: rfc3339(sample.time_nano),
            holds_until: until.map(rfc3339),
            state,
            nanos: (sample.time_nano, until),
        }
    }
}

fn table(rows: &[Row<'_>]) -> Table {
    let has_several_actors = BTreeSet::from_iter(rows.iter().map(|row| row.recorded_by)).len() > 1;
    let columns = [
        Column::new("BY").names(),
        Column::new("OWNER").names(),
        Column::new("NAME").names(),
        Column::new("RESOURCE").names(),
        Column::new("VALUE").right(),
        Column::new("TIME (UTC)"),
        Column::new("STATE"),
    ];
    let first = usize::from(!has_several_actors);
    let mut table = Table::new(&columns[first..]);
    let minute = |nano| format!("{:.11}", short_stamp(nano));
    for row in rows {
        let value = match row.unit {
            ReadingUnit::Bytes => bytes(row.value),
            ReadingUnit::Items => row.value.to_string(),
        };
        let state = match (row.state, row.nanos.1) {
            ("holds", Some(until)) => format!("until {}", minute(until)).into(),
            ("lapsed" | "superseded", _) => Cell::new(row.state, Style::Warn),
            (state, _) => state.into(),
        };
        let texts = [
            row.recorded_by,
            short_owner(row.owner),
            row.name,
            row.resource,
            &value,
            &minute(row.nanos.0),
        ]
        .map(Cell::from);
        table.push(texts.into_iter().skip(first).chain([state]).collect());
    }
    table
}

fn handed_in<'a>(actor: &'a str, done: &'a [(Reading, Outcome)]) -> Vec<Row<'a>> {
    let rows = done.iter().map(|(reading, outcome)| {
        let holds = reading
            .holds_seconds
            .map(|seconds| i64::from(seconds) * 1_000_000_000);
        let state = match outcome {
            Outcome::Recorded => "recorded",
            Outcome::Repeated => "repeated",
            Outcome::Inserted => "inserted",
            Outcome::Superseded => "superseded",
        };
        let until = holds.map(|holds| reading.sample.time_nano + holds);
        Row::of(actor, &reading.series, reading.sample, until, state)
    });
    rows.collect()
}

/// Prints the reading of `e2l customer reading add`.
pub fn added(session: &Session, done: &[(Reading, Outcome)]) -> CliResult<()> {
    let rows = handed_in(session.actor(), done);
    let listing = Listing {
        columns: &COLUMNS,
        items: &rows,
        table: table(&rows),
    };
    listing.print_one(session.format())
}

/// Prints the readings of an import. A table only counts them.
pub fn imported(session: &Session, done: &[(Reading, Outcome)]) -> CliResult<()> {
    let rows = handed_in(session.actor(), done);
    print_list(session.format(), &COLUMNS, &rows, || {
        let mut counts = BTreeMap::from([("recorded", 0)]);
        rows.iter()
            .for_each(|row| *counts.entry(row.state).or_default() += 1);
        let mut table = Table::new([Column::new("STATE"), Column::new("READINGS").right()]);
        for (state, count) in counts {
            table.push(vec![state.into(), count.to_string().into()]);
        }
        table
    })
}

/// Runs `e2l customer reading list`.
pub async fn list(session: &Session, args: &ListArgs) -> CliResult<()> {
    let owner = args.owner.owner().map(|text| {
        Owner::parse(&text)
            .ok_or_else(|| CliError::usage(format!("`{text}` is no owner"), "correct --project or --label"))
    });
    let (owner, recorded_by) = (owner.transpose()?, args.recorded_by.as_deref());
    session.current_config().await?;
    check_recorded_by(session, recorded_by)?;
    let histories = Reader::new(session, EVENTS_CONTRACT, true)
        .gather(async |gatherer| {
            gatherer
                .all_readings(recorded_by, owner.as_ref(), dated_from(args.since))
                .await
        })
        .await?;
    let now = unix_now_nano();
    let rows = Vec::from_iter(histories.iter().filter_map(|history| {
        let newest = history
            .readings
            .last()
            .filter(|newest| newest.sample.time_nano >= args.since)?;
        let until = (history.series.kind == ReadingKind::Level).then_some(newest.time.to);
        let state = match until {
            None => "counter",
            Some(_) if !newest.lapses => "ended",
            Some(until) if until <= now => "lapsed",
            Some(_) => "holds",
        };
        Some(Row::of(
            &history.actor,
            &history.series,
            newest.sample,
            until,
            state,
        ))
    }));
    if session.format() != Format::Table {
        return print_list(session.format(), &COLUMNS, &rows, || table(&rows));
    }
    if !rows.is_empty() {
        print_list(Format::Table, &COLUMNS, &rows, || table(&rows))?;
    }
    let since = rfc3339(args.since);
    session.note(&format!(
        "series with a reading since {since:.10}: {}; --since reaches further back",
        rows.len()
    ));
    Ok(())
}
