//! Detects that a database has lost writes which it had synced.
//!
//! RocksDB does not notice if its newest write-ahead log is deleted or cut short. The database then opens in
//! an older state, and a peer would forget what it has signed. So a small file in the same directory holds
//! the sequence number of the last synced write, which the database must reach when it opens.
//!
//! That file is not synced itself. After a power cut it may be outdated or unreadable, but neither causes a
//! false alarm.

use crate::disk::checksum::{CHECKSUM_BYTES, verify_checksum, with_checksum};
use crate::disk::error::StoreError;
use crate::disk::reason::Reason;
use parking_lot::Mutex;
use std::fs::File;
use std::io::{self, ErrorKind};
use std::os::unix::fs::FileExt;
use std::path::Path;

/// The file's name, which ends with the version of its format.
const FILE: &str = "synced-1";

/// The highest sequence number of RocksDB that is known to be on the disk.
pub(crate) struct Watermark {
    file: File,
    synced: Mutex<u64>,
}

impl Watermark {
    /// Opens or creates the watermark file in `dir`. `recovered` is the sequence number of the last write
    /// that RocksDB has found there.
    ///
    /// # Errors
    /// A later write had been synced and is lost, which counts as damage. Or the file cannot be read.
    pub(crate) fn open(dir: &Path, recovered: u64) -> Result<Self, StoreError> {
        let failed = |why| StoreError::Open {
            dir: dir.to_owned(),
            why,
        };
        let (file, synced) =
            read(&dir.join(FILE)).map_err(|error| failed(Reason::of_file(&error, dir).during(FILE)))?;
        if recovered < synced {
            return Err(failed(Reason::damage(format!(
                "it ends with write {recovered}, but write {synced} was synced, so a write-ahead log (*.log) was deleted or cut short"
            ))));
        }
        Ok(Self {
            file,
            synced: Mutex::new(synced),
        })
    }

    /// Records that all writes up to this sequence number are synced. If the file cannot be written, that is
    /// only logged, because the database's writes are safe anyway.
    pub(crate) fn raise(&self, sequence: u64) {
        let mut synced = self.synced.lock();
        if sequence <= *synced {
            return;
        }
        match self
            .file
            .write_all_at(&with_checksum(FILE, &[], &sequence.to_be_bytes()), 0)
        {
            Ok(()) => *synced = sequence,
            Err(error) => {
                tracing::warn!(%error, file = FILE, "cannot note the last synced write: check the disk")
            }
        }
    }
}

/// Opens the file and reads its sequence number, which is 0 if the file is new or torn.
fn read(path: &Path) -> io::Result<(File, u64)> {
    let file = File::options()
        .read(true)
        .write(true)
        .create(true)
        .truncate(false)
        .open(path)?;
    let mut record = [0; CHECKSUM_BYTES + size_of::<u64>()];
    match file.read_exact_at(&mut record, 0) {
        Err(error) if error.kind() == ErrorKind::UnexpectedEof => return Ok((file, 0)),
        read => read?,
    }
    let number = verify_checksum(FILE, &[], &record).and_then(|content| content.try_into().ok());
    Ok((file, number.map_or(0, u64::from_be_bytes)))
}
