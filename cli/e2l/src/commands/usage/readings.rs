//! Prints the readings of a period.

use crate::error::CliResult;
use crate::output::{Cell, Column, Style, Table, Terminal, print_list, whole_stamp};
use crate::session::Session;
use e2l_query::{READING_FIELDS, ReadingTotal, Readings};
use e2l_usage::Interval;
use std::io::Write;

/// Prints the table with one row for each owner and name.
pub fn totals(session: &Session, totals: &[ReadingTotal]) -> CliResult<()> {
    let mut table = table(Column::new("RESOURCES").right().optional(3), None);
    for total in totals {
        table.push(row(total, total.resources.to_string(), None));
    }
    write!(std::io::stdout(), "{}", table.render(Terminal::stdout()))?;
    if totals.iter().any(|total| total.lapsed > 0) {
        session.note("a lapsed level was not renewed, and has stopped counting: `--readings` names it");
    }
    Ok(())
}

/// Prints one row for each series, as a table or as data.
pub fn series(session: &Session, readings: &Readings, period: Interval) -> CliResult<()> {
    let objects = readings.within(period).map(|used| used.object());
    print_list(session.format(), READING_FIELDS, objects, || {
        let read = Column::new("READ (UTC)").optional(2);
        let mut table = table(Column::new("RESOURCE").names(), Some(read));
        for used in readings.within(period) {
            let resource = used.history.series.resource.clone();
            let time = whole_stamp(used.newest.sample.time_nano);
            table.push(row(&used.total_with(&[]), resource, Some(time)));
        }
        table
    })?;
    if readings.within(period).next().is_none() {
        session.note("no reading concerns this period: `e2l customer reading add` records one");
    }
    Ok(())
}

fn table(resources: Column, read: Option<Column>) -> Table {
    let first = [
        Column::new("OWNER").names(),
        Column::new("READING").names(),
        resources,
        Column::new("QUANTITY").right(),
        Column::new("NEWEST").right(),
    ];
    let last = Column::new("RECORDED BY").optional(1);
    Table::new(Vec::from_iter(first.into_iter().chain(read).chain([last])))
}

fn row(total: &ReadingTotal, resources: String, read: Option<String>) -> Vec<Cell> {
    let newest = match (total.newest.as_deref(), total.lapsed) {
        (newest, 0) => Cell::new(newest.unwrap_or("-"), Style::Plain),
        (Some(newest), lapsed) if lapsed < total.resources => {
            Cell::new(format!("{newest}, {lapsed} lapsed"), Style::Warn)
        }
        _ => Cell::new("lapsed", Style::Warn),
    };
    let first = [
        Cell::new(&total.owner, Style::Bold),
        Cell::new(&total.name, Style::Plain),
        Cell::from(resources),
        Cell::new(&total.quantity, Style::Plain),
        newest,
    ];
    let last = Cell::new(&total.recorded_by, Style::Dim);
    Vec::from_iter(first.into_iter().chain(read.map(Cell::from)).chain([last]))
}
