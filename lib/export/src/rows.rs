//! Computes the rows of each day. Exporting and verifying an export both use this.

use crate::columns::{Table, meters};
use crate::error::{ExportError, Result};
use crate::manifest::Manifest;
use crate::row_file::RowFile;
use e2l_ledger::event::Day;
use e2l_query::{READING_FIELDS, Readings};
use e2l_reader::{EVENT_FIELDS, Endorsers, EventRecord, Source, Unproven, Verifier};
use e2l_text::sanitise;
use e2l_usage::{
    Container, Gathered, Gatherer, Interval, Key, Meter, Question, Usage, container_fields,
    measured_fields_of, run_row, time_of,
};
use std::fs::File;
use std::ops::RangeInclusive;

/// The ledger records from which the rows of consecutive days are computed.
pub enum Records {
    /// Nothing yet: a day's events are written while they are read.
    Events,
    /// The containers, and the [span](Gathered::span) of each.
    Containers(Box<Gathered>, Vec<Option<RangeInclusive<i64>>>),
    /// The readings from the first day on.
    Readings(Readings),
}

impl Records {
    /// Reads what the manifest's table needs for these days.
    ///
    /// # Errors
    /// An answer is missing or not proven, or it exceeds the read limit.
    pub async fn read<S: Source<Error = ExportError>>(
        gatherer: &Gatherer<'_, S>,
        manifest: &Manifest,
        days: &RangeInclusive<Day>,
    ) -> Result<Self> {
        let period = Interval::new(time_of(*days.start()).from, time_of(*days.end()).to);
        let recorded_by = manifest.recorded_by.as_deref();
        Ok(match manifest.rows_of {
            Table::Events => Self::Events,
            Table::Readings => {
                Self::Readings(Readings::read(gatherer, recorded_by, None, period.from).await?)
            }
            Table::Runs | Table::Usage => {
                let question = Question {
                    period,
                    of: None,
                    recorded_by,
                    sum_by: None,
                };
                let gathered = gatherer.gather(question).await?;
                let spans = Vec::from_iter(gathered.containers.iter().map(|one| gathered.span(one)));
                Self::Containers(Box::new(gathered), spans)
            }
        })
    }

    /// Writes the rows of one of the days in the manifest's format, and returns how many there are.
    ///
    /// # Errors
    /// An answer is missing or not proven, or the file cannot be written.
    pub async fn write_day<S: Source<Error = ExportError>>(
        &self,
        verifier: &Verifier<S>,
        manifest: &Manifest,
        day: Day,
        file: File,
    ) -> Result<u64> {
        let (columns, time) = (manifest.rows_of.columns(manifest.version), time_of(day));
        let mut rows = RowFile::new(file, manifest.format, &columns)?;
        match self {
            Self::Events => {
                for log in manifest.day_logs(verifier.anchor(), day) {
                    events(verifier, &manifest.chaincode, &log, &mut rows).await?;
                }
            }
            Self::Containers(gathered, spans) => {
                let touches =
                    |span: &RangeInclusive<i64>| *span.start() < time.to && time.from <= *span.end();
                let containers = gathered.containers.iter().zip(spans);
                let containers = containers.filter(|(_, span)| span.as_ref().is_some_and(touches));
                let containers = Vec::from_iter(containers.map(|(container, _)| container));
                match manifest.rows_of {
                    Table::Runs => runs(gathered, &containers, day, &mut rows)?,
                    _ => usage(gathered, &containers, day, meters(manifest.version), &mut rows)?,
                }
            }
            Self::Readings(readings) => {
                for used in readings.within(time) {
                    let mut row = used.object();
                    let fields = READING_FIELDS.iter().map(|name| (*name, row[name].take()));
                    rows.push(fields.chain([("date", day.to_string().into())]))?;
                }
            }
        }
        let count = rows.rows;
        rows.finish()?;
        Ok(count)
    }
}

async fn events<S: Source<Error = ExportError>>(
    verifier: &Verifier<S>,
    chaincode: &str,
    log: &[u8],
    rows: &mut RowFile<'_>,
) -> Result<()> {
    let mut pages = verifier.log_pages(chaincode, log);
    while let Some(page) = pages.next().await? {
        for entry in page.proof.log_entries() {
            let limits = &verifier.anchor().config_at(entry.provenance.height).limits;
            let record =
                EventRecord::of_entry(&entry, limits, Endorsers::default()).map_err(Unproven::from)?;
            rows.push(EVENT_FIELDS.iter().copied().zip(record.values()))?;
        }
    }
    Ok(())
}

/// Writes the runs that began on the day.
fn runs(gathered: &Gathered, containers: &[&Container], day: Day, rows: &mut RowFile<'_>) -> Result<()> {
    let (period, mut found) = (time_of(day), Vec::new());
    for &container in containers {
        let runs = gathered.life(container).runs.into_iter();
        found.extend(
            runs.filter(|run| period.contains(run.time.from))
                .map(|run| (run, container)),
        );
    }
    found.sort_by_key(|&(ref run, container)| (run.time, &container.id));
    found
        .iter()
        .try_for_each(|(run, container)| rows.push(run_row(container, gathered.watch(container), run)))
}

/// Writes each container's usage on the day.
fn usage(
    gathered: &Gathered,
    containers: &[&Container],
    day: Day,
    meters: &[Meter],
    rows: &mut RowFile<'_>,
) -> Result<()> {
    let (period, date) = (time_of(day), day.to_string());
    for &container in containers {
        let mut usage = Usage::within(period);
        gathered.add_to(&mut usage, &Key::Container, container);
        for line in usage.lines() {
            let reasons = line
                .reasons
                .iter()
                .map(|why| sanitise(&why.to_string()).into_owned());
            let row = [("date", date.as_str().into())].into_iter();
            let row = row.chain(container_fields(container, gathered.watch(container)));
            let row = row.chain(measured_fields_of(&line.measured, meters));
            rows.push(row.chain([("reasons", reasons.collect())]))?;
        }
    }
    Ok(())
}
