//! `e2l export`: events, runs and usage as files for other tools, one for each day.

mod columns;
mod files;
mod manifest;
mod proofs;
mod rows;
mod staged;

pub use manifest::{Manifest, ManifestKind};

use crate::commands::events::moment;
use crate::commands::usage::check_recorded_by;
use crate::error::{CliError, CliResult};
use crate::files::digest::file_digest;
use crate::files::shelf::CacheShelf;
use crate::output::stamp;
use crate::reading::progress::Progress;
use crate::session::Session;
use crate::values::collector_name::collector_name;
use columns::{FileFormat, What};
use e2l_client::Verifier;
use e2l_ledger::StateKey;
use e2l_ledger::event::Day;
use e2l_reader::Checkpoint;
use e2l_reader::proof_file::ProofFile;
use e2l_usage::{DAY, EVENTS_CONTRACT, Gatherer, RULES};
use manifest::{DayFile, MANIFEST};
use proofs::{ExportSource, HEAD, ROWS, check_age, events_on};
use staged::Staged;
use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::{File, TryLockError};
use std::io::Write;
use std::path::{Path, PathBuf};

/// The most days from long before the genesis that are exported without `--since`.
const EARLY_DAYS: usize = 100;

/// The options of `e2l export`.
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
    /// From this day on, such as 2026-11-01 or today [default: the first day that there is]
    #[arg(long, value_name = "DAY", value_parser = day)]
    since: Option<Day>,
    /// Up to this day, which is the last [default: the newest day that there is]
    #[arg(long, value_name = "DAY", value_parser = day)]
    until: Option<Day>,
    /// Only what this actor has recorded; for runs and usage it may be one collector [default: all]
    #[arg(long, value_name = "ACTOR[/NAME]", value_parser = collector_name)]
    recorded_by: Option<String>,
    /// Add the proofs, from which `e2l verify` computes every row again without a peer. They take about 1 KB for each event
    #[arg(long)]
    proofs: bool,
    /// The chaincode that keeps the events
    #[arg(long, value_name = "NAME", default_value = EVENTS_CONTRACT)]
    chaincode: String,
}

/// Parses a moment, and returns its day in UTC.
fn day(text: &str) -> Result<Day, String> {
    match text {
        "today" => Ok(Day::of(crate::unix_now_nano())),
        _ => moment(text).map(Day::of),
    }
}

/// Creates or updates the export, and prints the path of its manifest.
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
    if args.what == What::Events && args.recorded_by.as_ref().is_some_and(|by| by.contains('/')) {
        return Err(CliError::usage(
            "an export of events has all collectors of an actor",
            "name only the actor: each exported event names its collector",
        ));
    }
    session.current_config().await?;
    check_recorded_by(session, args.recorded_by.as_deref())?;
    let directory = args.out.join(args.what.as_str());
    std::fs::create_dir_all(&directory).map_err(|error| CliError::file("create", &directory, &error))?;
    let _lock = lock(&directory)?;
    let mut manifest = Manifest::new(session.network(), &args.chaincode, args.what, args.format);
    manifest.proofs = args.proofs;
    manifest.recorded_by.clone_from(&args.recorded_by);
    match Manifest::read(&directory.join(MANIFEST))? {
        Some(known) if args.proofs && !known.proofs => {
            return Err(CliError::usage(
                format!("{} holds an export without proofs", directory.display()),
                "name another directory with --out",
            ));
        }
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
    check_continues(session, &manifest).await?;
    let verifier = session.verifier()?;
    let reader = verifier.of(ExportSource::of_peers(session.client().clone(), None));
    let shelf = CacheShelf::new(&manifest.network, &args.chaincode);
    let export = Export {
        session,
        verifier: &verifier,
        shared: &Gatherer::new(&reader, &args.chaincode, Some(&shelf), &|_, _, _| {}),
        args,
        directory: &directory,
        written_configs: Cell::new(0),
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

/// Returns the error for a peer that shows fewer events than a day is known to have.
fn too_few(day: Day, shown: u64, known: u64) -> CliError {
    CliError::not_proven(
        format!("the peer shows only {shown} of the {known} events on {day}"),
        "export again, or ask another actor's peer with --actor",
    )
}

/// Locks the directory against a second export until the returned file is dropped.
fn lock(directory: &Path) -> CliResult<File> {
    let file = File::open(directory).map_err(|error| CliError::file("open", directory, &error))?;
    match file.try_lock() {
        Err(TryLockError::WouldBlock) => Err(CliError::usage(
            format!("another export is writing to {}", directory.display()),
            "wait until it has ended",
        )),
        // Some network file systems have no locks.
        _ => Ok(file),
    }
}

/// Checks that the peer's ledger continues the one that was exported before. An older one would overwrite good files.
async fn check_continues(session: &Session, manifest: &Manifest) -> CliResult<()> {
    let Some(proof) = manifest.as_of_proof() else {
        return Ok(());
    };
    // Files can be newer than the manifest's block, so a resume may have abandoned their rows even if it has kept that block.
    let (anchor, epoch) = (session.anchor(), session.config().epoch);
    let then = manifest.as_of.as_ref().and_then(|file| file.verify(anchor).ok());
    if then.is_some_and(|then| then.newest().epoch < epoch) {
        return Err(CliError::usage(
            "the actors have resumed the ledger since this export, so its rows may be of abandoned blocks",
            "name another directory with --out",
        ));
    }
    let exported = Checkpoint {
        height: proof.header.height,
        header: proof.header.digest(),
    };
    session
        .verifier()?
        .since(exported)
        .state_value(&StateKey::headers())
        .await?;
    Ok(())
}

struct Export<'a> {
    session: &'a Session,
    verifier: &'a Verifier,
    /// Reads all days of an export without proofs, so that each collector's history is read once.
    shared: &'a Gatherer<'a, ExportSource>,
    args: &'a ExportArgs,
    directory: &'a Path,
    /// How many configurations were known when the changes were last written.
    written_configs: Cell<usize>,
}

impl Export<'_> {
    /// Updates the requested days, and returns how many files are new or changed. Other days stay as they
    /// are.
    async fn update(&self, manifest: &mut Manifest) -> CliResult<usize> {
        let gatherer = Gatherer::new(self.verifier, &self.args.chaincode, None, &|_, _, _| {});
        let with_events = gatherer
            .days_with_events(manifest.recorded_by.as_deref())
            .await?
            .into_keys()
            .collect();
        // This answer sets the height for all later ones. An old one would take the export back in time.
        check_age(self.verifier, manifest.height())?;
        let days = self.days(&with_events);
        // The changes come first, so the export fails before it touches any day if a peer hides a change.
        self.write_changes(manifest)?;
        let files = manifest.files.drain(..).map(|file| (file.day.clone(), file));
        let mut files: BTreeMap<String, DayFile> = files.collect();
        // Files of an earlier export are valid only as of its block, until they are compared with the ledger
        // again.
        let mut unchecked: BTreeSet<String> = files.keys().cloned().collect();
        let mut progress = Progress::new(self.args.what.as_str(), "day", days.len() as u64);
        let (mut written, mut had_rows) = (0, true);
        // One start with a clock at 1970 must not make everybody write 20,000 files.
        let filled_from = self.args.since.unwrap_or(self.before_genesis());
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
                    self.day(manifest, day, known).await?
                }
            };
            written += usize::from(known.is_none_or(|known| known.blake3 != file.blake3));
            had_rows = file.rows > 0;
            files.insert(file.day.clone(), file);
            // Save after each day, so that an interrupted export resumes here.
            self.save(manifest, &files, unchecked.is_empty())?;
        }
        for file in files.values_mut() {
            file.settled = self.args.what == What::Events;
        }
        self.save(manifest, &files, unchecked.is_empty())?;
        Ok(written)
    }

    /// Writes the changes of the configuration, if the export has proofs and this run has not written them all. Call it before
    /// replacing proofs that depend on them.
    fn write_changes(&self, manifest: &Manifest) -> CliResult<()> {
        let anchor = self.session.anchor();
        if !manifest.proofs || self.written_configs.replace(anchor.count()) == anchor.count() {
            return Ok(());
        }
        let used = manifest.files.iter().map(|file| file.configuration_from);
        proofs::write_changes(self.directory, anchor, used.fold(anchor.newest_from(), u64::max))
    }

    /// Returns the requested days, limited to the range that has events.
    fn days(&self, with_events: &BTreeSet<Day>) -> Vec<Day> {
        let Some((first, last)) = with_events.first().zip(with_events.last()) else {
            return Vec::new();
        };
        let since = self
            .args
            .since
            .unwrap_or_else(|| self.default_since(with_events))
            .max(*first);
        let until = self.args.until.map_or(*last, |until| until.min(*last));
        since.through(until).collect()
    }

    /// Returns the day a month before the genesis. Events of earlier days come from wrong clocks, or from
    /// very old containers.
    fn before_genesis(&self) -> Day {
        Day::of(self.session.anchor().created_nano().saturating_sub(31 * DAY))
    }

    /// Returns the default first day. It is bounded, because a malicious collector can file an event under
    /// each day since 1970.
    fn default_since(&self, with_events: &BTreeSet<Day>) -> Day {
        let before_genesis = self.before_genesis();
        let mut early = with_events.range(..before_genesis).rev().copied();
        let first = early.by_ref().take(EARLY_DAYS).last().unwrap_or(before_genesis);
        let left_out = early.count();
        if left_out > 0 {
            self.session.note(&format!(
                "{left_out} days before {first} are left out, because the network did not exist then: --since exports them"
            ));
        }
        first
    }

    /// Writes the manifest. `are_current` says that this export has compared all files with the ledger.
    fn save(
        &self,
        manifest: &mut Manifest,
        files: &BTreeMap<String, DayFile>,
        are_current: bool,
    ) -> CliResult<()> {
        manifest.files = files.values().cloned().collect();
        let saved = manifest.as_of_proof();
        let newer = self
            .verifier
            .oldest_answer()
            .filter(|proof| saved.as_ref() != Some(proof));
        if let Some(proof) = newer.filter(|_| are_current) {
            manifest.as_of = Some(ProofFile::of_final_header(&proof, self.session.anchor())?);
        }
        manifest.write(self.directory)
    }

    /// Creates a staging directory for one part of a day's proofs, if the export has proofs.
    fn stage(&self, manifest: &Manifest, day: Day, part: &str) -> CliResult<Option<Staged>> {
        let stage = || Staged::beside(proofs::place(self.directory, day, part));
        manifest.proofs.then(stage).transpose()
    }

    /// Returns a verifier that stores the fetched pages in `directory`.
    fn reader(&self, directory: Option<&Staged>) -> e2l_reader::Verifier<ExportSource> {
        self.verifier
            .of(ExportSource::of_peers(self.session.client().clone(), directory))
    }

    /// Brings a day's file up to date. A file of events is kept if the day has no new events.
    async fn day(&self, manifest: &Manifest, day: Day, known: Option<&DayFile>) -> CliResult<DayFile> {
        let staged = self.stage(manifest, day, HEAD)?;
        let head = self.reader(staged.as_ref());
        let events = events_on(&head, manifest, day).await?;
        check_age(&head, self.height())?;
        let file = match known {
            // After an update of single days, a file can be newer than the manifest's block.
            Some(known) if events < known.events => return Err(too_few(day, events, known.events)),
            Some(known) if known.settled && known.events == events => {
                self.write_changes(manifest)?;
                known.clone()
            }
            _ => self.write(manifest, day, events).await?,
        };
        staged.map_or(Ok(()), Staged::commit)?;
        Ok(DayFile {
            configuration_from: self.session.anchor().newest_from(),
            ..file
        })
    }

    /// Returns the ledger height at which this export began.
    fn height(&self) -> u64 {
        self.verifier
            .oldest_answer()
            .map_or(0, |block| block.header.height)
    }

    async fn write(&self, manifest: &Manifest, day: Day, events: u64) -> CliResult<DayFile> {
        let path = manifest.path(day);
        let place = self.directory.join(&path);
        let parent = place.parent().unwrap_or(self.directory);
        std::fs::create_dir_all(parent).map_err(|error| CliError::file("create", parent, &error))?;
        // The file is deleted on failure. Its name is fixed, so that the next export overwrites what a killed one has left.
        let temporary = tempfile::TempPath::try_from_path(self.directory.join("_unfinished"))?;
        let file = File::create(&temporary).map_err(|error| CliError::file("write", &temporary, &error))?;
        let staged = self.stage(manifest, day, ROWS)?;
        let rows = if manifest.proofs {
            // Each day's directory needs all its proofs, so read without the cache and without other days' answers.
            let verifier = self.reader(staged.as_ref());
            let gatherer = Gatherer::new(&verifier, &manifest.chaincode, None, &|_, _, _| {});
            self.write_rows(&gatherer, manifest, day, file).await?
        } else {
            self.write_rows(self.shared, manifest, day, file).await?
        };
        // The rows may be from an older block than the count. Later updates would mistake such a file for
        // complete.
        if self.args.what == What::Events && rows < events {
            return Err(too_few(day, rows, events));
        }
        self.write_changes(manifest)?;
        staged.map_or(Ok(()), Staged::commit)?;
        std::fs::rename(&temporary, &place).map_err(|error| CliError::file("write", &place, &error))?;
        Ok(DayFile {
            day: day.to_string(),
            path,
            rows,
            bytes: place.metadata()?.len(),
            blake3: file_digest(&place)?,
            events,
            settled: true,
            rules: RULES,
            configuration_from: 0,
        })
    }

    async fn write_rows(
        &self,
        gatherer: &Gatherer<'_, ExportSource>,
        manifest: &Manifest,
        day: Day,
        file: File,
    ) -> CliResult<u64> {
        let rows = rows::write_day(gatherer, manifest, day, file).await?;
        check_age(gatherer.verifier(), self.height())?;
        Ok(rows)
    }

    fn is_there(&self, file: &DayFile) -> bool {
        file_digest(&self.directory.join(&file.path)).is_ok_and(|found| found == file.blake3)
    }
}
