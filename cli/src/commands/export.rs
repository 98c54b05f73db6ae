//! `e2l export`: events, runs and usage as files for other tools, one for each day.

mod columns;
mod files;
mod manifest;

pub use manifest::{Manifest, ManifestKind};

use crate::commands::events::moment;
use crate::commands::usage::{day_of_runs, day_of_usage};
use crate::error::{CliError, CliResult};
use crate::file_digest::file_digest;
use crate::output::stamp;
use crate::progress::Progress;
use crate::proof_file::ProofFile;
use crate::session::Session;
use columns::{Column, FileFormat, What};
use e2l_client::Verifier;
use e2l_ledger::event::Day;
use e2l_ledger::event::logs::of_day;
use e2l_reader::{DAY, EVENTS_CONTRACT, Endorsers, EventRecord, Gatherer};
use files::RowFile;
use manifest::{DayFile, MANIFEST};
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;
use std::path::{Path, PathBuf};

/// What is written, and where to.
#[derive(Debug, Clone, clap::Args)]
pub struct ExportArgs {
    /// What the rows are
    #[arg(value_enum)]
    what: What,
    /// Form of the files
    #[arg(long, value_enum, value_name = "FORMAT", default_value = "parquet")]
    format: FileFormat,
    /// Directory for the files; an export that is there is brought up to date
    #[arg(long, value_name = "DIR")]
    out: PathBuf,
    /// From this day on [default: the first day that there is]
    #[arg(long, value_name = "DAY", value_parser = day)]
    since: Option<Day>,
    /// Up to this day, which is the last [default: the newest day that there is]
    #[arg(long, value_name = "DAY", value_parser = day)]
    until: Option<Day>,
    /// The chaincode that keeps the events
    #[arg(long, value_name = "NAME", default_value = EVENTS_CONTRACT)]
    chaincode: String,
}

/// The day of a moment.
fn day(text: &str) -> Result<Day, String> {
    moment(text).map(Day::of)
}

/// Runs the command.
///
/// # Errors
/// No peer answers, what it answers is not proven, or a file cannot be written.
pub async fn run(session: &Session, args: &ExportArgs) -> CliResult<()> {
    if args
        .since
        .zip(args.until)
        .is_some_and(|(since, until)| since > until)
    {
        return Err(CliError::usage("--since is after --until", "swap them"));
    }
    session.current_config().await?;
    let directory = args.out.join(args.what.as_str());
    std::fs::create_dir_all(&directory).map_err(|error| CliError::file("create", &directory, &error))?;
    let mut manifest = Manifest::new(session.network(), &args.chaincode, args.what, args.format);
    match Manifest::read(&directory.join(MANIFEST))? {
        Some(known) if known.is_like(&manifest) => manifest = known,
        Some(_) => {
            return Err(CliError::usage(
                format!(
                    "{} holds an export of something else, or in another form",
                    directory.display()
                ),
                "name another directory with --out",
            ));
        }
        None => {}
    }
    let export = Export {
        session,
        verifier: &session.verifier()?,
        args,
        directory: &directory,
        columns: &args.what.columns(),
    };
    let written = export.update(&mut manifest).await?;
    let claim = |name: &str| manifest.as_of.as_ref()?.claim[name].as_i64();
    let scope = claim("height").zip(claim("block_time_nano"));
    let scope = scope.map(|(height, nano)| format!(", as of height {height}, {} UTC", stamp(nano)));
    writeln!(std::io::stdout(), "{}", directory.join(MANIFEST).display())?;
    let rows: u64 = manifest.files.iter().map(|file| file.rows).sum();
    session.note(&format!(
        "{rows} rows in {} files, {written} of them new or changed; verified{}",
        manifest.files.len(),
        scope.unwrap_or_default()
    ));
    Ok(())
}

struct Export<'a> {
    session: &'a Session,
    verifier: &'a Verifier,
    args: &'a ExportArgs,
    directory: &'a Path,
    columns: &'a [Column],
}

impl Export<'_> {
    /// Brings the days that are asked for up to date, and returns how many files are new or changed. Other days stay as they are.
    async fn update(&self, manifest: &mut Manifest) -> CliResult<usize> {
        let gatherer = Gatherer::new(self.verifier, &self.args.chaincode, None, &|_, _, _| {});
        let with_events = gatherer.days_with_events().await?;
        let days = self.days(&with_events);
        let files = manifest.files.drain(..).map(|file| (file.day.clone(), file));
        let mut files: BTreeMap<String, DayFile> = files.collect();
        // Files of an earlier export hold as of its block, until they were compared with the ledger again.
        let mut unchecked: BTreeSet<String> = files.keys().cloned().collect();
        let mut progress = Progress::new(self.args.what.as_str(), "day", days.len() as u64);
        let (mut written, mut had_rows) = (0, true);
        // One start with a clock at 1970 must not make everybody write 20,000 files.
        let before_genesis = Day::of(self.session.anchor().created_nano().saturating_sub(31 * DAY));
        let filled_from = self.args.since.unwrap_or(before_genesis);
        for day in days {
            progress.advance();
            let known = files.get(&day.to_string());
            // A container also runs on a day without events.
            let goes_on = self.args.what == What::Usage && had_rows && day >= filled_from;
            if !(with_events.contains(&day) || goes_on || known.is_some()) {
                continue;
            }
            let known = known.filter(|known| self.is_there(known));
            let file = match known {
                Some(known) if known.settled && self.args.what != What::Events => known.clone(),
                _ => {
                    unchecked.remove(&day.to_string());
                    self.day(day, known).await?
                }
            };
            written += usize::from(known.is_none_or(|known| known.blake3 != file.blake3));
            had_rows = file.rows > 0;
            files.insert(file.day.clone(), file);
            // An export that is interrupted goes on from here.
            self.save(manifest, &files, unchecked.is_empty())?;
        }
        for file in files.values_mut() {
            file.settled = self.args.what == What::Events;
        }
        self.save(manifest, &files, unchecked.is_empty())?;
        Ok(written)
    }

    /// The days that are asked for, from the first to the last that has events.
    fn days(&self, with_events: &BTreeSet<Day>) -> Vec<Day> {
        let Some((first, last)) = with_events.first().zip(with_events.last()) else {
            return Vec::new();
        };
        let since = self.args.since.map_or(*first, |since| since.max(*first));
        let until = self.args.until.map_or(*last, |until| until.min(*last));
        since.through(until).collect()
    }

    /// Writes the manifest. `are_current` says that this export has compared all files with the ledger.
    fn save(
        &self,
        manifest: &mut Manifest,
        files: &BTreeMap<String, DayFile>,
        are_current: bool,
    ) -> CliResult<()> {
        manifest.files = files.values().cloned().collect();
        if let Some(proof) = self.verifier.oldest_answer().filter(|_| are_current) {
            manifest.as_of = Some(ProofFile::of_final_header(&proof, self.session.anchor())?);
        }
        manifest.write(self.directory)
    }

    /// Writes a day's rows. A file of events is kept if the day has no new ones.
    async fn day(&self, day: Day, known: Option<&DayFile>) -> CliResult<DayFile> {
        let log = of_day(day);
        let mut pages = self.verifier.log_pages(&self.args.chaincode, &log);
        let mut next = pages.next().await?;
        let events = next.as_ref().map_or(0, |page| page.proof.head.length);
        if let Some(known) = known.filter(|known| known.settled && known.events == events) {
            return Ok(known.clone());
        }
        let path = self.path(day);
        let place = self.directory.join(&path);
        let parent = place.parent().unwrap_or(self.directory);
        std::fs::create_dir_all(parent).map_err(|error| CliError::file("create", parent, &error))?;
        let temporary = tempfile::NamedTempFile::new_in(parent);
        let temporary = temporary.map_err(|error| CliError::file("write", parent, &error))?;
        let file = temporary.as_file().try_clone()?;
        let mut rows = RowFile::new(file, self.args.format, self.columns)?;
        let mut read = 0;
        match self.args.what {
            What::Events => {
                while let Some(page) = next {
                    read += page.proof.entries.len() as u64;
                    for entry in page.proof.log_entries() {
                        rows.push(self.event(&entry)?)?;
                    }
                    next = pages.next().await?;
                }
            }
            What::Runs | What::Usage => {
                read = events;
                let chaincode = &self.args.chaincode;
                let found = match self.args.what {
                    What::Runs => day_of_runs(self.session, self.verifier, chaincode, day).await?,
                    _ => day_of_usage(self.session, self.verifier, chaincode, day).await?,
                };
                for row in found {
                    rows.push(row)?;
                }
            }
        }
        let count = rows.rows;
        rows.finish()?;
        let blake3 = file_digest(temporary.path())?;
        let bytes = temporary.as_file().metadata()?.len();
        readable(temporary.as_file())?;
        temporary
            .persist(&place)
            .map_err(|error| CliError::file("write", &place, &error.error))?;
        Ok(DayFile {
            day: day.to_string(),
            path,
            rows: count,
            bytes,
            blake3,
            events: read,
            settled: true,
        })
    }

    fn event(&self, entry: &e2l_ledger::LogEntry) -> CliResult<Value> {
        let limits = &self.session.anchor().config_at(entry.provenance.height).limits;
        let record = EventRecord::of_entry(entry, limits, Endorsers::default())
            .map_err(|error| CliError::usage(error, "name the events contract with --chaincode"))?;
        serde_json::to_value(record).map_err(|error| CliError::usage(error, "report this as a defect"))
    }

    fn is_there(&self, file: &DayFile) -> bool {
        file_digest(&self.directory.join(&file.path)).is_ok_and(|found| found == file.blake3)
    }

    /// As data lakes have it: `year=2026/month=12/day=20/events.parquet`.
    fn path(&self, day: Day) -> String {
        let text = day.to_string();
        let mut parts = text.split('-');
        let mut part = || parts.next().unwrap_or_default();
        let (year, month, day) = (part(), part(), part());
        let (what, ending) = (self.args.what.as_str(), self.args.format.extension());
        format!("year={year}/month={month}/day={day}/{what}.{ending}")
    }
}

/// Temporary files are their owner's alone.
fn readable(file: &std::fs::File) -> CliResult<()> {
    use std::os::unix::fs::PermissionsExt;
    Ok(file.set_permissions(std::fs::Permissions::from_mode(0o644))?)
}
