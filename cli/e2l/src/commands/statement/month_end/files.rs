//! Writes the month's bills and credit notes into the directory, unless it has them.

use super::AT_ONCE;
use super::drafts::{Bill, Stage};
use crate::commands::billing::EndArgs;
use crate::commands::statement::file::FileReader;
use crate::commands::statement::formats::{FileFormat, focus_rows, no_rows, write_focus};
use crate::commands::statement::readiness::Concern;
use crate::commands::statement::verdict;
use crate::error::{Cause, CliError, CliResult};
use crate::files::replace::replace_file;
use crate::output::progress::Progress;
use crate::session::Session;
use clap::ValueEnum;
use e2l_billing::contract::{Issued, logs};
use e2l_billing::{CHAINCODE, CreditNote, Record, Until};
use e2l_usage::Interval;
use futures::StreamExt;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

/// Where and how a month-end writes its files.
pub struct Output<'a> {
    pub directory: &'a Path,
    /// The formats with a file for each document.
    formats: BTreeSet<FileFormat>,
    /// Whether it writes FOCUS rows, and then whether those are for each container.
    focus: Option<bool>,
}

/// A statement, or one of its credit notes.
#[derive(Clone, Copy)]
pub struct Job<'a> {
    pub record: &'a Record,
    pub number: u32,
    pub credit_note: Option<u32>,
}

impl Job<'_> {
    /// Returns whether its FOCUS rows are a month's. No two months have the same: a cancellation goes with the bill that
    /// replaces it, and another credit note with its day.
    fn has_rows_in(self, month: Interval) -> bool {
        let Some(Ok(note)) = self
            .credit_note
            .map(|place| self.record.credit_note(self.number, place))
        else {
            return true;
        };
        let mut later = (self.number + 1..).map_while(|number| self.record.issued(number));
        let replacing =
            later.find(|(_, message)| note.part.is_none() && message.height >= note.message.height);
        month.contains(replacing.map_or(note.message.time_nano, |(issued, _)| issued.until_nano - 1))
    }
}

/// What has come of a [`Job`].
#[derive(Default)]
struct Outcome {
    focus_rows: String,
    warnings: Vec<String>,
}

impl<'a> Output<'a> {
    /// Takes the options `--format` and `--by-container`.
    ///
    /// # Errors
    /// They do not fit together.
    pub fn new(directory: &'a Path, formats: &[FileFormat], by_container: bool) -> CliResult<Self> {
        let mut formats = BTreeSet::from_iter(formats.iter().copied());
        let focus = formats.remove(&FileFormat::Csv).then_some(by_container);
        formats.extend(formats.is_empty().then_some(FileFormat::Html));
        match by_container && focus.is_none() {
            true => Err(no_rows()),
            false => Ok(Self {
                directory,
                formats,
                focus,
            }),
        }
    }

    fn path(&self, job: Job<'_>, format: FileFormat) -> PathBuf {
        let credit = String::from_iter(job.credit_note.map(|place| format!("-C{place}")));
        self.directory.join(format!(
            "{}-{}{credit}.{}",
            job.record.name.name,
            job.number,
            format.extension()
        ))
    }

    /// Returns a file of a document in the directory, if it has one.
    pub fn find(&self, job: Job<'_>) -> Option<PathBuf> {
        let formats = FileFormat::value_variants()
            .iter()
            .filter(|format| **format != FileFormat::Csv);
        formats
            .map(|format| self.path(job, *format))
            .find(|path| path.exists())
    }

    /// Returns the formats in which the directory lacks a document.
    fn lacking(&self, job: Job<'_>, issued: &Issued) -> Vec<FileFormat> {
        // A file of that name can be a draft. JSON has no digest, so it is written again.
        let has_digest = |bytes: Vec<u8>| String::from_utf8_lossy(&bytes).contains(&issued.digest);
        let formats = self.formats.iter().copied();
        formats
            .filter(|format| !std::fs::read(self.path(job, *format)).is_ok_and(has_digest))
            .collect()
    }

    /// Returns a record's documents that belong to a month: the statements that end in it, their credit notes, and the
    /// credit notes that were given in it or are for a bill in the directory.
    fn jobs<'r>(&self, record: &'r Record, month: Interval) -> Vec<Job<'r>> {
        let bill = |number| Job {
            record,
            number,
            credit_note: None,
        };
        let is_of_month = |number| {
            record
                .state(number)
                .is_some_and(|state| month.contains(state.until_nano - 1))
        };
        let bills = (1..)
            .take(record.exchange.statements.len())
            .filter(|number| is_of_month(*number))
            .map(bill);
        let job = |note: &CreditNote<'_>| Job {
            credit_note: Some(note.place),
            ..bill(note.statement)
        };
        let notes = record.credit_notes().filter(|note| {
            job(note).has_rows_in(month)
                || is_of_month(note.statement)
                || self.find(bill(note.statement)).is_some()
        });
        bills.chain(notes.map(|note| job(&note))).collect()
    }

    /// Returns the name of the file of FOCUS rows, which has all bills of one month.
    ///
    /// # Errors
    /// It is to be written, and the customers' periods end in different months.
    pub(super) fn focus_name(&self, records: &[Record], end: &EndArgs) -> CliResult<String> {
        let ends = records.iter().filter(|_| self.focus.is_some());
        let mut months = BTreeSet::from_iter(ends.filter_map(|record| match end.of(record) {
            Ok(Until::Moment(until)) => Some(format!("{:.7}", record.day(until - 1))),
            _ => None,
        }));
        match (months.pop_first(), months.pop_first()) {
            (Some(one), Some(other)) => Err(CliError::usage(
                format!(
                    "the customers' months end in {one} and in {other}, and a file of FOCUS rows has one month"
                ),
                format!("name it, such as --month {one}"),
            )),
            (month, _) => Ok(format!("focus-{}.csv", month.unwrap_or_default())),
        }
    }

    /// Checks each document of the month as its customer will, and writes it.
    pub(super) async fn write(
        &self,
        session: &Session,
        (records, end): (&[Record], &EndArgs),
        bills: &mut [Bill],
    ) -> CliResult<()> {
        let (mut jobs, name) = (Vec::new(), self.focus_name(records, end)?);
        for record in records {
            if let Ok(Until::Moment(until)) = end.of(record) {
                let month = Interval::new(record.month(until - 1).from, until);
                jobs.extend(
                    self.jobs(record, month)
                        .into_iter()
                        .map(|job| (job, self.focus.filter(|_| job.has_rows_in(month)))),
                );
            }
        }
        let shared = FileReader::new(session)?;
        // A bill is judged as of its oldest page, and all others must be as new. So the plans come first.
        for plan in BTreeSet::from_iter(records.iter().flat_map(|record| record.plans.keys())) {
            shared
                .reader()
                .verifier
                .log(CHAINCODE, &logs::plan(session.actor(), plan))
                .await?;
        }
        let issued = bills.iter_mut().filter(|bill| bill.is_issued());
        let mut bills = BTreeMap::from_iter(
            issued.filter_map(|bill| Some(((bill.tariff.clone(), bill.issued.as_ref()?.number), bill))),
        );
        let is_new = BTreeSet::from_iter(
            bills
                .iter()
                .filter(|(_, bill)| bill.stage == Stage::Issued)
                .map(|(key, _)| key.clone()),
        );
        let key = |job: Job<'_>| (job.record.name.clone(), job.number);
        let (mut progress, mut rows) = (
            Progress::new("writing", "bill", jobs.len() as u64),
            BTreeMap::new(),
        );
        let each = futures::stream::iter(jobs.into_iter().enumerate()).map(async |(place, (job, focus))| {
            (
                place,
                job,
                self.run(&shared, (job, focus), is_new.contains(&key(job))).await,
            )
        });
        let mut each = std::pin::pin!(each.buffer_unordered(AT_ONCE));
        while let Some((place, job, outcome)) = each.next().await {
            let bill = bills.get_mut(&key(job)).filter(|_| job.credit_note.is_none());
            let outcome = match (outcome, bill) {
                (Err(error), _) if error.cause() != Cause::Request => return Err(error),
                (Err(error), Some(bill)) => {
                    bill.hold(error);
                    Outcome::default()
                }
                (Err(error), None) => {
                    session.warn(&format!(
                        "{} is not written: {error}",
                        self.path(job, FileFormat::Html).with_extension("").display()
                    ));
                    Outcome::default()
                }
                (Ok(outcome), bill) => {
                    let concerns = outcome
                        .warnings
                        .iter()
                        .map(|text| Concern::new("files", text.clone(), None));
                    match bill {
                        Some(bill) => bill.concerns.extend(concerns),
                        None => outcome
                            .warnings
                            .iter()
                            .for_each(|text| session.warn(&format!("{}: {text}", job.record.name))),
                    }
                    outcome
                }
            };
            rows.insert(place, outcome.focus_rows);
            progress.show(rows.len() as u64);
        }
        match self.focus {
            Some(by_container) => write_focus(
                &self.directory.join(name),
                &String::from_iter(rows.into_values()),
                by_container,
            ),
            None => Ok(()),
        }
    }

    /// Writes a document's files, and its rows if `focus` says whether those are for each container.
    async fn run(
        &self,
        shared: &FileReader<'_>,
        (job, focus): (Job<'_>, Option<bool>),
        is_new: bool,
    ) -> CliResult<Outcome> {
        let (
            Job {
                record,
                number,
                credit_note,
            },
            mut outcome,
        ) = (job, Outcome::default());
        let lacking = match record.issued(number).filter(|_| !is_new) {
            Some((issued, _)) => self.lacking(job, issued),
            None => Vec::from_iter(self.formats.iter().copied()),
        };
        if lacking.is_empty() && focus.is_none() {
            return Ok(outcome);
        }
        // A tariff between actors has no plan, so its own messages are its oldest page.
        let source = if record.is_account() {
            shared.another()
        } else {
            FileReader::new(shared.session)?
        };
        let checked = source.reader().check(&record.name, number).await?;
        let name = checked.statement.name();
        if checked.verdict.is_false() && credit_note.is_none() && record.cancelled(number).is_none() {
            return Err(CliError::refused(
                verdict::in_words(&checked.verdict, &name),
                format!("run `e2l statement cancel {name}`, and then this command again"),
            ));
        }
        if let Some(by_container) = focus {
            outcome.focus_rows = focus_rows(&checked, credit_note, by_container, shared.session.actor())?;
        }
        if lacking.is_empty() {
            return Ok(outcome);
        }
        let bundle = source.bundle(checked, credit_note).await?;
        for mut format in lacking {
            if format == FileFormat::Xml
                && let Err(error) = bundle.xml()
            {
                outcome.warnings.push(error.to_string());
                // It must be in the directory in some form.
                if self.find(job).is_some() {
                    continue;
                }
                format = FileFormat::Html;
            }
            let (bytes, warning) = bundle.render(format)?;
            replace_file(&self.path(job, format), &bytes)?;
            outcome.warnings.extend(warning);
        }
        Ok(outcome)
    }
}
