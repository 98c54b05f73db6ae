//! The proofs of an export. They are the peers' answers, one file each, from which anybody can compute the rows again.

use super::columns::What;
use super::manifest::{DayFile, Manifest};
use super::rows::write_day;
use super::staged::Staged;
use crate::error::{CliError, CliResult};
use crate::files::digest::file_digest;
use crate::output::quoted;
use bytes::Bytes;
use e2l_client::LedgerClient;
use e2l_ledger::event::Day;
use e2l_ledger::proof::Anchor;
use e2l_ledger::{Canonical, Domain};
use e2l_reader::{Heights, Source, Unproven, Verifier, learn_changes};
use e2l_transport::MAX_MESSAGE_BYTES;
use e2l_usage::Gatherer;
use std::io::ErrorKind;
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Name of the directory of proofs within an export. Spark and Trino skip names that begin with an underscore.
pub const PROOFS: &str = "_proofs";
/// The extension of the files in [`PROOFS`].
pub const ENDING: &str = "proof";
/// The subdirectory of a day's proofs that holds the answers from which its rows are computed.
pub const ROWS: &str = "rows";
/// The subdirectory of a day's proofs that proves its number of events. Every update of the export renews it.
pub const HEAD: &str = "head";
/// The directory for the changes of the configuration. All days share it, because one actor alone can add many changes.
const CHANGES: &str = "changes";

/// Returns the directory of one part ([`ROWS`] or [`HEAD`]) of a day's proofs.
pub fn place(export: &Path, day: Day, part: &str) -> PathBuf {
    export.join(PROOFS).join(day.to_string()).join(part)
}

/// A [`Source`] that answers from a directory, from peers, or from both. With both, the peers' pages are
/// stored in the directory.
pub struct ExportSource {
    directory: Option<PathBuf>,
    peers: Option<LedgerClient>,
}

impl ExportSource {
    /// Asks the peers. If a directory is given, their pages are written to it.
    pub fn of_peers(peers: LedgerClient, directory: Option<&Staged>) -> Self {
        Self {
            directory: directory.map(Staged::path),
            peers: Some(peers),
        }
    }

    fn of_directory(directory: PathBuf) -> Self {
        Self {
            directory: Some(directory),
            peers: None,
        }
    }

    fn path(&self, question: &str) -> Option<PathBuf> {
        Some(
            self.directory
                .as_ref()?
                .join(format!("{}.{ENDING}", Domain::Value.hash(question.as_bytes()))),
        )
    }

    fn read(&self, question: &str) -> CliResult<Option<Bytes>> {
        let Some(path) = self.path(question) else {
            return Ok(None);
        };
        let failed = |error| CliError::file("read", &path, &error);
        match std::fs::metadata(&path) {
            Err(error) if error.kind() == ErrorKind::NotFound => Ok(None),
            Err(error) => Err(failed(error)),
            Ok(file) if file.len() > MAX_MESSAGE_BYTES as u64 => Err(failed(ErrorKind::FileTooLarge.into())),
            Ok(_) => Ok(Some(std::fs::read(&path).map_err(failed)?.into())),
        }
    }

    /// Stores and returns the first answer to each question. The ledger grows meanwhile, and the rows must
    /// follow from the stored answers.
    fn keep(&self, question: &str, answer: Bytes) -> CliResult<Bytes> {
        if let Some(first) = self.read(question)? {
            return Ok(first);
        }
        if let Some(path) = self.path(question) {
            std::fs::write(&path, &answer).map_err(|error| CliError::file("write", &path, &error))?;
        }
        Ok(answer)
    }

    fn peers(&self, question: &str) -> Result<&LedgerClient, Unproven> {
        self.peers
            .as_ref()
            .ok_or_else(|| Unproven::Missing(question.to_owned()))
    }
}

impl Source for ExportSource {
    type Error = CliError;

    async fn log_page(&self, chaincode: &str, log: &[u8], from: u64, limit: u32) -> CliResult<Bytes> {
        let question = format!("page {from}+{limit} of {chaincode}/{}", log.escape_ascii());
        match self.read(&question)? {
            Some(page) => Ok(page),
            None => self.keep(
                &question,
                Source::log_page(self.peers(&question)?, chaincode, log, from, limit).await?,
            ),
        }
    }

    async fn config_changes(&self, after: u64, epoch: u64) -> CliResult<Vec<Bytes>> {
        match &self.peers {
            Some(peers) => Ok(Source::config_changes(peers, after, epoch).await?),
            None => change_questions(after)
                .map_while(|question| self.read(&question).transpose())
                .collect(),
        }
    }

    async fn ancestry(&self, heights: &[Heights]) -> CliResult<Bytes> {
        Ok(Source::ancestry(self.peers("older blocks")?, heights).await?)
    }

    async fn pause(&self) {
        if let Some(peers) = &self.peers {
            peers.pause().await;
        }
    }
}

/// Returns the names under which the configuration changes after a height are stored, in order.
fn change_questions(after: u64) -> impl Iterator<Item = String> {
    (0_u64..).map(move |number| format!("change {number} after {after}"))
}

/// Replaces the export's changes of the configuration by those that `anchor` has verified.
///
/// # Errors
/// `anchor` lacks a configuration up to the height `needed`, or a file cannot be written. The former changes
/// then stay.
pub fn write_changes(export: &Path, anchor: &Anchor, needed: u64) -> CliResult<()> {
    if anchor.newest_from() < needed {
        return Err(CliError::not_proven(
            format!("the peer does not show all changes of the configuration up to height {needed}"),
            "export again, or ask another actor's peer with --actor",
        ));
    }
    let staged = Staged::beside(export.join(PROOFS).join(CHANGES))?;
    let files = ExportSource::of_directory(staged.path());
    for (question, change) in change_questions(0).zip(anchor.changes_up_to(u64::MAX)) {
        files.keep(&question, change.encode().into())?;
    }
    staged.commit()
}

/// Verifies the export's changes of the configuration, and returns an anchor that knows them.
///
/// # Errors
/// A change cannot be read, or is not proven.
pub async fn read_changes(export: &Path, genesis: &Anchor) -> CliResult<Anchor> {
    let anchor = genesis.afresh();
    match learn_changes(
        &ExportSource::of_directory(export.join(PROOFS).join(CHANGES)),
        &anchor,
    )
    .await
    {
        Ok(_) => Ok(anchor),
        Err(error) if error.exit() == crate::Exit::Usage => Err(error),
        Err(error) => Err(CliError::refused(
            format!("a change of the configuration is NOT proven: {}", quoted(error)),
            "do not rely on the export: ask whoever sent it to export again",
        )),
    }
}

/// Returns the proven number of events on a day.
///
/// # Errors
/// There is no answer, or it is not proven.
pub async fn events_on(verifier: &Verifier<ExportSource>, manifest: &Manifest, day: Day) -> CliResult<u64> {
    let mut count = 0;
    for log in manifest.day_logs(verifier.anchor(), day) {
        count += verifier
            .first_of_log(&manifest.chaincode, &log, 1)
            .await?
            .proof
            .head
            .length;
    }
    Ok(count)
}

/// Checks that all answers so far were given as of `height` or later.
///
/// # Errors
/// An answer is older, so it may lack events.
pub fn check_age(verifier: &Verifier<impl Source>, height: u64) -> Result<(), Unproven> {
    match verifier.oldest_answer().map(|block| block.header.height) {
        Some(shown) if shown < height => Err(Unproven::Older {
            shown,
            newest: height,
        }),
        _ => Ok(()),
    }
}

/// Computes a file again from the export's proofs, and compares it with the manifest. `changes` comes from [`read_changes`].
///
/// # Errors
/// A proof is missing, false or older than the manifest's block; the rows differ.
pub async fn verify_day(
    export: &Path,
    manifest: &Manifest,
    file: &DayFile,
    changes: &Anchor,
) -> CliResult<()> {
    let refused = |why: String| {
        CliError::refused(
            format!("{} is NOT proven: {why}", quoted(&file.path)),
            "do not rely on it: ask for the whole export, and use the release of e2l that wrote it",
        )
    };
    let day = Day::parse(&file.day).filter(|day| manifest.path(*day) == file.path);
    let day = day.ok_or_else(|| refused("its path is not that of its day".to_owned()))?;
    if changes.newest_from() < file.configuration_from {
        return Err(refused(format!("files are missing in {PROOFS}/{CHANGES}")));
    }
    // With a later configuration, a reading may need pages that were never fetched for this day.
    let anchor = Arc::new(changes.up_to(file.configuration_from));
    let [head, rows] = [HEAD, ROWS].map(|part| {
        let source = ExportSource::of_directory(place(export, day, part));
        Verifier::new(source, Arc::clone(&anchor))
    });
    let again = tempfile::NamedTempFile::new()?;
    let is_same = async {
        let events = events_on(&head, manifest, day).await?;
        let gatherer = Gatherer::new(&rows, &manifest.chaincode, None, &|_, _, _| {});
        let count = write_day(&gatherer, manifest, day, again.reopen()?).await?;
        // Old pages of events stay good while the day has no new events. Runs and usage also depend on other days.
        let is_events = manifest.rows_of == What::Events;
        check_age(if is_events { &head } else { &rows }, manifest.height())?;
        // Otherwise the exporter could have a day judged by an old configuration, whose keys it holds.
        if let Some(proof) = manifest.as_of_proof() {
            anchor.config_of(&proof.header).map_err(Unproven::from)?;
        }
        let is_whole = events == file.events && (!is_events || count >= events);
        CliResult::Ok(is_whole && count == file.rows && file_digest(again.path())? == file.blake3)
    };
    match is_same.await {
        Ok(true) => Ok(()),
        Ok(false) => Err(refused("the ledger gives other rows".to_owned())),
        Err(error) if error.exit() == crate::Exit::Usage => Err(error),
        Err(error) => Err(refused(quoted(error))),
    }
}
