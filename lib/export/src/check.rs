//! Checks an export offline: the digests of its files and, if it has proofs, every row.

use crate::columns::Table;
use crate::digest::file_digest;
use crate::error::{ExportError, Result};
use crate::manifest::{DayFile, MANIFEST, Manifest, SharedProofs};
use crate::proofs::{
    CHANGES, EXTENSION, ExportSource, HEAD, PROOFS, ROWS, check_age, events_on, proof_dir, read_changes,
    shared_dir,
};
use crate::rows::Records;
use e2l_ledger::event::Day;
use e2l_ledger::proof::Anchor;
use e2l_reader::proof_file::{FileError, ProofKind};
use e2l_reader::{Unproven, Verifier};
use e2l_text::quoted;
use e2l_usage::Gatherer;
use std::collections::BTreeSet;
use std::path::{Component, Path, PathBuf};
use std::sync::Arc;

/// Checks that every file is unchanged, and that the manifest's block is final. If the export has proofs,
/// also checks that the rows match the ledger.
///
/// `directory` holds the manifest. `progress` is called after each file with the number of files checked.
///
/// # Errors
/// The first check that fails.
pub fn verify(
    manifest: &Manifest,
    directory: &Path,
    genesis: &Anchor,
    mut progress: impl FnMut(u64),
) -> Result<()> {
    let refused =
        |what: String| ExportError::invalid(what, "do not rely on it: export again, or ask whoever sent it");
    if manifest.network != *genesis.network() {
        return Err(refused("it is of another network than the genesis".to_owned()));
    }
    if manifest.rows_of == Table::Events && manifest.recorded_by.as_ref().is_some_and(|by| by.contains('/')) {
        return Err(refused(
            "no export of events is limited to one collector".to_owned(),
        ));
    }
    let as_of = manifest
        .as_of
        .as_ref()
        .filter(|proof| proof.kind == ProofKind::Checkpoint)
        .ok_or_else(|| refused("it does not prove as of which block it is".to_owned()))?;
    as_of
        .verify(genesis)
        .map_err(|error: FileError| refused(format!("its block is not proven: {}", quoted(error))))?;
    if !manifest.files.is_sorted_by(|one, next| one.day < next.day) {
        return Err(refused("its days are repeated or out of order".to_owned()));
    }
    let listed: BTreeSet<PathBuf> = manifest
        .files
        .iter()
        .map(|file| directory.join(&file.path))
        .collect();
    if let Some(other) = data_files(directory)?.difference(&listed).next() {
        return Err(refused(format!(
            "{} is not of this export, and would be read with it",
            other.display()
        )));
    }
    let changes = futures::executor::block_on(read_changes(directory, genesis))?;
    let mut last_read = None;
    for (number, file) in (1..).zip(&manifest.files) {
        // The manifest is untrusted, so refuse paths that lead out of the export's directory.
        let path = Path::new(&file.path);
        if path
            .components()
            .any(|part| !matches!(part, Component::Normal(_)))
        {
            return Err(refused(format!(
                "it names `{}`, which is not within it",
                quoted(&file.path)
            )));
        }
        let path = directory.join(path);
        if file_digest(&path)? != file.blake3 || path.metadata()?.len() != file.bytes {
            return Err(refused(format!(
                "{} was changed after it was written",
                path.display()
            )));
        }
        if manifest.proofs {
            futures::executor::block_on(verify_day((directory, manifest), file, &changes, &mut last_read))?;
        }
        progress(number);
    }
    Ok(())
}

/// Lists every file below a directory except the manifest and the proofs.
fn data_files(directory: &Path) -> Result<BTreeSet<PathBuf>> {
    let (mut found, mut left) = (BTreeSet::new(), vec![directory.to_owned()]);
    while let Some(place) = left.pop() {
        let entries = std::fs::read_dir(&place).map_err(|error| ExportError::file("read", &place, error))?;
        for entry in entries {
            let entry = entry.map_err(|error| ExportError::file("read", &place, error))?;
            let kind = entry
                .file_type()
                .map_err(|error| ExportError::file("read", &place, error))?;
            let path = entry.path();
            if kind.is_dir() {
                left.push(path);
            } else if !kind.is_file() {
                // Reading a pipe, or a link to a device, would never end.
                return Err(ExportError::invalid(
                    format!("{} is not a regular file", path.display()),
                    "do not rely on the export: ask whoever sent it",
                ));
            } else if !(path.starts_with(directory.join(PROOFS))
                && path.extension() == Some(EXTENSION.as_ref()))
            {
                found.insert(path);
            }
        }
    }
    found.remove(&directory.join(MANIFEST));
    Ok(found)
}

/// The records that one file was recomputed from, with the verifier of their proofs.
struct Read {
    /// The file's shared proofs, configuration and rules. The records serve each file that has the same.
    basis: (Option<SharedProofs>, u64, u32),
    records: Records,
    verifier: Verifier<ExportSource>,
}

/// Recomputes one day's file from the export's proofs, and compares the result with the manifest. `changes`
/// comes from [`read_changes`].
///
/// # Errors
/// A proof is missing, invalid or older than the manifest's block, or the rows differ.
async fn verify_day(
    (export, manifest): (&Path, &Manifest),
    file: &DayFile,
    changes: &Anchor,
    last_read: &mut Option<Read>,
) -> Result<()> {
    const NEXT_STEP: &str =
        "do not rely on it: ask for the whole export, and use the release of e2l that wrote it";
    let refused =
        |why: String| ExportError::invalid(format!("{} is NOT proven: {why}", quoted(&file.path)), NEXT_STEP);
    let day = Day::parse(&file.day).filter(|day| manifest.path(*day) == file.path);
    let day = day.ok_or_else(|| refused("its path is not that of its day".to_owned()))?;
    if changes.newest_from() < file.configuration_from {
        return Err(refused(format!("files are missing in {PROOFS}/{CHANGES}")));
    }
    // Use only the configurations that were known when the day was exported. With a later one, the
    // computation could ask for proofs that the export does not contain.
    let anchor = Arc::new(changes.up_to(file.configuration_from));
    let own = |part| ExportSource::of_directory(proof_dir(export, day, part));
    let (days, source) = match &file.shared {
        None => (day..=day, own(ROWS)),
        Some(shared) => {
            let days = Day::parse(&shared.first).zip(Day::parse(&shared.last));
            let days = days
                .map(|(first, last)| first..=last)
                .filter(|days| days.contains(&day));
            let source = ExportSource::of_directory(shared_dir(export, shared.directory));
            (
                days.ok_or_else(|| refused("its proofs are of other days".to_owned()))?,
                source.compressed(),
            )
        }
    };
    let head = Verifier::new(own(HEAD), Arc::clone(&anchor));
    let again = tempfile::NamedTempFile::new()?;
    let is_same = async {
        let events = events_on(&head, manifest, day).await?;
        let basis = (file.shared.clone(), file.configuration_from, file.rules);
        last_read.take_if(|read| read.basis != basis || file.shared.is_none());
        let Read {
            records,
            verifier: rows,
            ..
        } = &*match last_read {
            Some(read) => read,
            None => {
                let verifier = Verifier::new(source, Arc::clone(&anchor));
                let gatherer = Gatherer::new(&verifier, &manifest.chaincode, None);
                let records = Records::read(&gatherer.looking_back(file.rules > 1), manifest, &days).await?;
                last_read.insert(Read {
                    basis,
                    records,
                    verifier,
                })
            }
        };
        let count = records.write_day(rows, manifest, day, again.reopen()?).await?;
        // For the events table, old proofs of the rows stay valid until the day gets new events, so only the
        // event count must be recent. The other tables also depend on other days, so their rows' proofs must be
        // recent.
        let is_events = manifest.rows_of == Table::Events;
        check_age(if is_events { &head } else { rows }, manifest.height())?;
        // The day's configurations must cover the manifest's block. Otherwise the exporter could forge the
        // day's proofs with the keys of an outdated configuration.
        if let Some(proof) = manifest.as_of_proof() {
            anchor.config_of(&proof.header).map_err(Unproven::from)?;
        }
        let is_whole = events == file.events && (!is_events || count >= events);
        Result::Ok(is_whole && count == file.rows && file_digest(again.path())? == file.blake3)
    };
    match is_same.await {
        Ok(true) => Ok(()),
        Ok(false) => Err(refused("the ledger gives other rows".to_owned())),
        Err(cause) => Err(ExportError::not_proven(quoted(&file.path), NEXT_STEP, cause)),
    }
}
