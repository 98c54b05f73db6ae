//! Creates an export, or brings it up to date with the ledger, day by day.

use crate::columns::Table;
use crate::digest::file_digest;
use crate::error::{ExportError, Result};
use crate::manifest::{DayFile, MANIFEST, Manifest, RULES};
use crate::proofs::{self, ExportSource, HEAD, ROWS, check_age, events_on};
use crate::rows::Records;
use crate::staged::Staged;
use crate::window::Windows;
use e2l_client::Verifier;
use e2l_ledger::StateKey;
use e2l_ledger::event::Day;
use e2l_query::Readings;
use e2l_reader::proof_file::ProofFile;
use e2l_reader::{Checkpoint, VerifiedCache};
use e2l_usage::{DAY, Gatherer, time_of};
use std::cell::Cell;
use std::collections::{BTreeMap, BTreeSet};
use std::fs::{File, TryLockError};
use std::path::{Path, PathBuf};

/// Without `--since`, every day is exported from this many days before the genesis on: five years. Otherwise one
/// container start with a clock set to 1970 would cause 20,000 files.
const WHOLE_DAYS: i64 = 1826;
/// Without `--since`, at most this many days with events are exported from before those.
const EARLY_DAYS: usize = 100;

/// The options of one [`Export::update`].
pub struct UpdateOptions<'a> {
    /// The first day to export. The default is the first day with events.
    pub since: Option<Day>,
    /// The last day to export. The default is the last day with events.
    pub until: Option<Day>,
    /// A cache of verified logs. Exports with proofs do not use it.
    pub shelf: Option<&'a dyn VerifiedCache>,
    /// Receives informational messages for the user.
    pub note: &'a dyn Fn(&str),
}

/// An export's directory, locked for writing.
pub struct Export {
    directory: PathBuf,
    manifest: Manifest,
    _lock: File,
}

impl Export {
    /// Opens the export in `directory`, or begins one there. `manifest` describes the wanted export, and lists no files.
    ///
    /// # Errors
    /// The directory cannot be used, is locked by another process, or holds a different export.
    pub fn open(directory: &Path, mut manifest: Manifest) -> Result<Self> {
        std::fs::create_dir_all(directory).map_err(|error| ExportError::file("create", directory, error))?;
        let lock = lock(directory)?;
        match Manifest::read(&directory.join(MANIFEST))? {
            Some(known) if manifest.proofs && !known.proofs => {
                return Err(ExportError::unusable(
                    format!("{} holds an export without proofs", directory.display()),
                    "name another directory with --out",
                ));
            }
            Some(known) if known.is_like(&manifest) => manifest = known,
            Some(_) => {
                return Err(ExportError::unusable(
                    format!(
                        "{} holds an export of something else, or in another form",
                        directory.display()
                    ),
                    "name another directory with --out",
                ));
            }
            None => {}
        }
        Ok(Self {
            directory: directory.to_owned(),
            manifest,
            _lock: lock,
        })
    }

    /// Returns the manifest.
    pub fn manifest(&self) -> &Manifest {
        &self.manifest
    }

    /// Updates the requested days, and returns how many files are new or changed. Other days stay as they are.
    ///
    /// `verifier` must not have been used yet: its first answer sets the export's height. `progress` is called with the
    /// current day's number and the number of days.
    ///
    /// # Errors
    /// No peer answers, an answer is not proven, the ledger does not continue the exported one, or a file cannot be written.
    pub async fn update(
        &mut self,
        verifier: &Verifier,
        options: &UpdateOptions<'_>,
        progress: impl FnMut(u64, u64),
    ) -> Result<usize> {
        check_continues(verifier, &self.manifest).await?;
        let reader = verifier.of(ExportSource::of_peers(verifier.source().clone(), None));
        let chaincode = self.manifest.chaincode.clone();
        let update = Update {
            verifier,
            shared: &Gatherer::new(&reader, &chaincode, options.shelf),
            chaincode: &chaincode,
            table: self.manifest.rows_of,
            options,
            directory: &self.directory,
            written_configs: Cell::new(0),
        };
        update.run(&mut self.manifest, progress).await
    }
}

/// Returns the error for a peer that shows fewer events than a day is known to have.
fn too_few(day: Day, shown: u64, known: u64) -> ExportError {
    ExportError::incomplete(
        format!("the peer shows only {shown} of the {known} events on {day}"),
        "export again, or ask another actor's peer with --actor",
    )
}

/// Locks the directory against a second export until the returned file is dropped.
fn lock(directory: &Path) -> Result<File> {
    let file = File::open(directory).map_err(|error| ExportError::file("open", directory, error))?;
    match file.try_lock() {
        Err(TryLockError::WouldBlock) => Err(ExportError::unusable(
            format!("another export is writing to {}", directory.display()),
            "wait until it has ended",
        )),
        // Some network file systems have no locks.
        _ => Ok(file),
    }
}

/// Checks that the peer's ledger extends the ledger that was exported before. Otherwise good files would be
/// overwritten with outdated rows.
async fn check_continues(verifier: &Verifier, manifest: &Manifest) -> Result<()> {
    let Some(proof) = manifest.as_of_proof() else {
        return Ok(());
    };
    // Refuse after any resume. Files can be newer than the manifest's block, so their rows may come from
    // dropped blocks even if the resume has kept the manifest's block.
    let (anchor, epoch) = (verifier.anchor(), verifier.anchor().newest().epoch);
    let then = manifest.as_of.as_ref().and_then(|file| file.verify(anchor).ok());
    if then.is_some_and(|then| then.newest().epoch < epoch) {
        return Err(ExportError::unusable(
            "the actors have resumed the ledger since this export, so its rows may be of abandoned blocks",
            "name another directory with --out",
        ));
    }
    let exported = Checkpoint {
        height: proof.header.height,
        header: proof.header.digest(),
    };
    verifier
        .of(verifier.source().clone())
        .since(exported)
        .state_value(&StateKey::headers())
        .await?;
    Ok(())
}

/// The state of one update.
struct Update<'a> {
    verifier: &'a Verifier,
    /// Reads through the cache, and stores no proofs.
    shared: &'a Gatherer<'a, ExportSource>,
    chaincode: &'a str,
    table: Table,
    options: &'a UpdateOptions<'a>,
    directory: &'a Path,
    /// How many configurations were known when `write_changes` last wrote their proofs.
    written_configs: Cell<usize>,
}

impl Update<'_> {
    async fn run(&self, manifest: &mut Manifest, mut progress: impl FnMut(u64, u64)) -> Result<usize> {
        let gatherer = Gatherer::new(self.verifier, self.chaincode, None);
        let mut with_events = gatherer
            .days_with_events(manifest.recorded_by.as_deref())
            .await?
            .into_keys()
            .collect();
        // The first answer sets the minimum height for all later answers. If it were older than the manifest,
        // the export would go back in time.
        check_age(self.verifier, manifest.height())?;
        if self.table == Table::Readings {
            with_events = self.days_with_readings(manifest).await?;
        }
        let days = self.days(&with_events);
        // Write the configuration changes first: if a peer hides one, the update fails before it touches any
        // day.
        self.write_changes(manifest)?;
        let to_read = days
            .iter()
            .filter(|day| with_events.contains(day))
            .chain(days.last());
        let mut windows = Windows::new(
            (self.verifier, self.shared),
            (self.directory, manifest),
            to_read.copied().collect(),
        )?;
        // Proofs are always fetched again, so that an update replaces damaged ones.
        let has_nothing_new = !manifest.proofs && manifest.height() == self.height();
        let files = manifest.files.drain(..).map(|file| (file.day.clone(), file));
        let mut files: BTreeMap<String, DayFile> = files.collect();
        // The files of an earlier update that are not yet compared with the ledger. While any remain, the
        // manifest keeps its old block.
        let mut unchecked: BTreeSet<String> = files.keys().cloned().collect();
        let day_count = days.len() as u64;
        let (mut written, mut had_rows) = (0, true);
        let filled_from = self.options.since.unwrap_or(self.before_genesis());
        let mut left_out = 0;
        for (number, day) in (1..).zip(days) {
            progress(number, day_count);
            let known = files.get(&day.to_string());
            // If containers ran on the previous day, they may have usage on this day even without events.
            let goes_on = self.table == Table::Usage && had_rows;
            if !(with_events.contains(&day) || goes_on && day >= filled_from || known.is_some()) {
                left_out += usize::from(goes_on);
                continue;
            }
            let known = known.filter(|known| self.is_there(known));
            let is_current = |known: &&DayFile| {
                known.settled && self.table != Table::Events || has_nothing_new && known.rules == RULES
            };
            if let Some(known) = known.filter(is_current) {
                had_rows = known.rows > 0;
                continue;
            }
            unchecked.remove(&day.to_string());
            let file = self.day(manifest, (day, known), &mut windows).await?;
            written += usize::from(known.is_none_or(|known| known.blake3 != file.blake3));
            had_rows = file.rows > 0;
            files.insert(file.day.clone(), file);
            // Save after each day, so that an interrupted export resumes here.
            self.save(manifest, &files, unchecked.is_empty())?;
        }
        self.note_left_out(left_out, filled_from);
        for file in files.values_mut() {
            file.settled = self.table == Table::Events;
        }
        self.save(manifest, &files, unchecked.is_empty())?;
        if manifest.proofs {
            proofs::remove_unused(self.directory, manifest)?;
        }
        Ok(written)
    }

    /// Reads the readings, and returns their days with those that are already exported: a late reading can shorten a level.
    async fn days_with_readings(&self, manifest: &Manifest) -> Result<BTreeSet<Day>> {
        let since = self.options.since.map_or(0, |day| time_of(day).from);
        let read = Readings::read(self.shared, manifest.recorded_by.as_deref(), None, since).await?;
        let mut days = BTreeSet::from_iter(manifest.files.iter().filter_map(|file| Day::parse(&file.day)));
        days.extend(read.days());
        Ok(days)
    }

    /// If the export has proofs, writes those of the configuration changes, unless this update has written
    /// them all. Call this before replacing a day's proofs, which depend on the changes.
    fn write_changes(&self, manifest: &Manifest) -> Result<()> {
        let anchor = self.verifier.anchor();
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
            .options
            .since
            .unwrap_or_else(|| self.default_since(with_events))
            .max(*first);
        let until = self.options.until.map_or(*last, |until| until.min(*last));
        since.through(until).collect()
    }

    /// Returns the day [`WHOLE_DAYS`] before the genesis. Events of earlier days come from wrong clocks, or from
    /// very old containers.
    fn before_genesis(&self) -> Day {
        Day::of(
            self.verifier
                .anchor()
                .created_nano()
                .saturating_sub(WHOLE_DAYS * DAY),
        )
    }

    /// Returns the default first day. It is bounded, because a malicious collector can file an event under
    /// each day since 1970.
    fn default_since(&self, with_events: &BTreeSet<Day>) -> Day {
        let before_genesis = self.before_genesis();
        let mut early = with_events.range(..before_genesis).rev().copied();
        let first = early.by_ref().take(EARLY_DAYS).last().unwrap_or(before_genesis);
        self.note_left_out(early.count(), first);
        first
    }

    fn note_left_out(&self, days: usize, before: Day) {
        if days > 0 {
            (self.options.note)(&format!(
                "{days} days before {before} are left out, because the network did not exist then: --since exports them"
            ));
        }
    }

    /// Writes the manifest. Its block advances only if `are_current`, that is, if this update has compared
    /// all files with the ledger.
    fn save(
        &self,
        manifest: &mut Manifest,
        files: &BTreeMap<String, DayFile>,
        are_current: bool,
    ) -> Result<()> {
        manifest.files = files.values().cloned().collect();
        let saved = manifest.as_of_proof();
        let newer = self
            .verifier
            .oldest_answer()
            .filter(|proof| saved.as_ref() != Some(proof));
        if let Some(proof) = newer.filter(|_| are_current) {
            manifest.as_of = Some(ProofFile::of_final_header(&proof, self.verifier.anchor())?);
        }
        manifest.write(self.directory)
    }

    /// Creates a staging directory for one part of a day's proofs, if the export has proofs.
    fn stage(&self, manifest: &Manifest, day: Day, part: &str) -> Result<Option<Staged>> {
        let stage = || Staged::beside(proofs::proof_dir(self.directory, day, part));
        manifest.proofs.then(stage).transpose()
    }

    /// Returns a verifier that stores the peers' answers in `directory`.
    fn reader(&self, directory: Option<&Staged>) -> e2l_reader::Verifier<ExportSource> {
        self.verifier.of(ExportSource::of_peers(
            self.verifier.source().clone(),
            directory.map(Staged::path),
        ))
    }

    /// Brings a day's file up to date. A file of events is kept if the day has no new events.
    async fn day(
        &self,
        manifest: &Manifest,
        (day, known): (Day, Option<&DayFile>),
        windows: &mut Windows<'_>,
    ) -> Result<DayFile> {
        let staged = self.stage(manifest, day, HEAD)?;
        let head = self.reader(staged.as_ref());
        let events = events_on(&head, manifest, day).await?;
        check_age(&head, self.height())?;
        let file = match known {
            // Compare the counts as well as the heights: if an earlier update covered only some days, their
            // files are newer than the manifest's block.
            Some(known) if events < known.events => return Err(too_few(day, events, known.events)),
            Some(known) if known.settled && known.events == events => {
                self.write_changes(manifest)?;
                known.clone()
            }
            _ => self.write(manifest, (day, events), windows).await?,
        };
        staged.map_or(Ok(()), Staged::commit)?;
        Ok(DayFile {
            configuration_from: self.verifier.anchor().newest_from(),
            ..file
        })
    }

    /// Returns the ledger height at which this export began.
    fn height(&self) -> u64 {
        self.verifier
            .oldest_answer()
            .map_or(0, |block| block.header.height)
    }

    async fn write(
        &self,
        manifest: &Manifest,
        (day, events): (Day, u64),
        windows: &mut Windows<'_>,
    ) -> Result<DayFile> {
        let path = manifest.path(day);
        let place = self.directory.join(&path);
        let parent = place.parent().unwrap_or(self.directory);
        std::fs::create_dir_all(parent).map_err(|error| ExportError::file("create", parent, error))?;
        // The temporary file is deleted on failure. Its name is fixed, so that if the process is killed, the
        // next export overwrites it.
        let temporary = tempfile::TempPath::try_from_path(self.directory.join("_unfinished"))?;
        let file = File::create(&temporary).map_err(|error| ExportError::file("write", &temporary, error))?;
        let (records, shared, staged) = match self.table {
            Table::Events => (&Records::Events, None, self.stage(manifest, day, ROWS)?),
            _ => {
                let window = windows.with(manifest, day, self.height()).await?;
                (&window.records, window.shared.clone(), None)
            }
        };
        let verifier = self.reader(staged.as_ref());
        let rows = records.write_day(&verifier, manifest, day, file).await?;
        check_age(&verifier, self.height())?;
        // If the rows were read at an older block than the event count, some are missing. Later updates
        // compare only the count, and would take the file for complete.
        if self.table == Table::Events && rows < events {
            return Err(too_few(day, rows, events));
        }
        self.write_changes(manifest)?;
        staged.map_or(Ok(()), Staged::commit)?;
        std::fs::rename(&temporary, &place).map_err(|error| ExportError::file("write", &place, error))?;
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
            shared,
        })
    }

    fn is_there(&self, file: &DayFile) -> bool {
        file_digest(&self.directory.join(&file.path)).is_ok_and(|found| found == file.blake3)
    }
}
