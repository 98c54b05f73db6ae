//! Copies evidence and incidents from a damaged ledger into the ledger that replaces it. Unlike blocks, these
//! records cannot be fetched from other peers.

use crate::disk::checksum::verify_checksum;
use crate::disk::columns::META;
use crate::disk::error::StoreError;
use crate::disk::reason::Reason;
use crate::ledger::local_records::{EVIDENCE, INCIDENT};
use crate::ledger::store::LedgerStore;
use rocksdb::{DB, DBRecoveryMode, Options, WriteBatch};
use std::path::Path;

impl LedgerStore {
    /// Copies all intact evidence and incidents from the ledger in `from`, and returns how many. Durable on
    /// return.
    ///
    /// No process may have `from` open, and this function only reads it. Existing records are not
    /// overwritten, and damaged records are skipped.
    ///
    /// # Errors
    /// This or an earlier write failed. Or `from` cannot be read for lack of file descriptors, memory or
    /// permissions.
    pub fn carry_over(&self, from: &Path) -> Result<usize, StoreError> {
        let Some(old) = Salvage::open(from)? else {
            return Ok(0);
        };
        let mut carried = 0;
        let database = self.database();
        let mut batch = WriteBatch::default();
        for kind in [EVIDENCE, INCIDENT] {
            for (name, content) in old.records(kind)? {
                if database.get_named(META, &name)?.is_none() {
                    database.put_named(&mut batch, META, &name, &content)?;
                    carried += 1;
                }
            }
        }
        database.write(batch, true)?;
        Ok(carried)
    }
}

/// A damaged ledger, opened read-only to salvage its `meta` column.
struct Salvage<'a> {
    db: DB,
    dir: &'a Path,
}

impl<'a> Salvage<'a> {
    /// Opens the ledger as leniently as possible. Returns `None` if nothing can be read.
    fn open(dir: &'a Path) -> Result<Option<Self>, StoreError> {
        let mut options = Options::default();
        options.set_paranoid_checks(false);
        options.set_wal_recovery_mode(DBRecoveryMode::SkipAnyCorruptedRecord);
        // Use the setting that the ledger was written with. Otherwise RocksDB tries to record that it no
        // longer tracks write-ahead logs, and in read-only mode that crashes if there is more than one log.
        options.set_track_and_verify_wals_in_manifest(true);
        let read_only = |options: &Options| DB::open_cf_for_read_only(options, dir, [META], false);
        let opened = read_only(&options).or_else(|error| {
            if Reason::of_database(&error, dir).is_transient() {
                return Err(error);
            }
            // A write-ahead log or the file `CURRENT` may be missing, so read only the table files.
            read_only(&options.get_options_from_string("best_efforts_recovery=true;create_if_missing=true")?)
        });
        match opened {
            Ok(db) => Ok(Some(Self { db, dir })),
            Err(error) => fail_if_transient(&error, dir).map(|()| None),
        }
    }

    /// Names and contents of the records whose names start with `prefix` and whose checksums hold.
    fn records(&self, prefix: &str) -> Result<Vec<(String, Vec<u8>)>, StoreError> {
        let Some(column) = self.db.cf_handle(META) else {
            return Ok(Vec::new());
        };
        let mut iterator = self.db.raw_iterator_cf(column);
        iterator.seek(prefix);
        let mut found = Vec::new();
        while let Some((key, record)) = iterator.item() {
            let Some(name) = std::str::from_utf8(key)
                .ok()
                .filter(|name| name.starts_with(prefix))
            else {
                break;
            };
            if let Some(content) = verify_checksum(META, key, record) {
                found.push((name.to_owned(), content.to_vec()));
            }
            iterator.next();
        }
        if let Err(error) = iterator.status() {
            fail_if_transient(&error, self.dir)?;
        }
        Ok(found)
    }
}

/// Fails on a transient error, so that the peer's start is aborted and can be retried. Going on would lose
/// the only chance to salvage the records. Any other error is only logged.
fn fail_if_transient(error: &rocksdb::Error, dir: &Path) -> Result<(), StoreError> {
    let why = Reason::of_database(error, dir);
    if why.is_transient() {
        return Err(StoreError::Open {
            dir: dir.to_owned(),
            why,
        });
    }
    tracing::warn!(dir = %dir.display(), %why, "some evidence and incidents may be lost: the ledger that was set aside is partly unreadable");
    Ok(())
}
