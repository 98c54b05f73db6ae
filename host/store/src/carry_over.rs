//! What a new ledger takes over from one that was set aside: what convicts others, and what happened here.
//! None of it comes back with the blocks.

use crate::columns::META;
use crate::error::StoreError;
use crate::kept::{EVIDENCE, INCIDENT};
use crate::ledger_store::LedgerStore;
use crate::reason::Reason;
use crate::seal::unseal;
use rocksdb::{DB, DBRecoveryMode, Options, WriteBatch};
use std::path::Path;

impl LedgerStore {
    /// Takes over every piece of evidence and every incident whose checksum holds, and returns how many. `from` is a ledger that nobody
    /// has open; it is not written to. What is here already stays. Durable on return.
    ///
    /// # Errors
    /// A write that failed, now or before; `from` cannot be read now, for want of files, memory or rights. What its
    /// damage has destroyed is left out.
    pub fn carry_over(&self, from: &Path) -> Result<usize, StoreError> {
        let Some(old) = Remains::open(from)? else {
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

/// What can be read of a damaged ledger's own records, whatever else cannot.
struct Remains<'a> {
    db: DB,
    dir: &'a Path,
}

impl<'a> Remains<'a> {
    /// `None` if nothing can be read.
    fn open(dir: &'a Path) -> Result<Option<Self>, StoreError> {
        let mut options = Options::default();
        options.set_paranoid_checks(false);
        options.set_wal_recovery_mode(DBRecoveryMode::SkipAnyCorruptedRecord);
        // As it was written. Without it RocksDB would note in the ledger that it keeps no account of write-ahead logs any
        // more; it has nothing to note that in when it only reads, and crashes if there is more than one log.
        options.set_track_and_verify_wals_in_manifest(true);
        let read_only = |options: &Options| DB::open_cf_for_read_only(options, dir, [META], false);
        let opened = read_only(&options).or_else(|error| {
            if Reason::of_database(&error, dir).may_pass() {
                return Err(error);
            }
            // A write-ahead log or the file `CURRENT` is gone, perhaps: what had become table files is read without them.
            read_only(&options.get_options_from_string("best_efforts_recovery=true;create_if_missing=true")?)
        });
        match opened {
            Ok(db) => Ok(Some(Self { db, dir })),
            Err(error) => unless_lost(&error, dir).map(|()| None),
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
            if let Some(content) = unseal(META, key, record) {
                found.push((name.to_owned(), content.to_vec()));
            }
            iterator.next();
        }
        if let Err(error) = iterator.status() {
            unless_lost(&error, self.dir)?;
        }
        Ok(found)
    }
}

/// An error that may pass ends the peer's start: when the new ledger is whole nobody looks here again. Any other leaves
/// out what cannot be read.
fn unless_lost(error: &rocksdb::Error, dir: &Path) -> Result<(), StoreError> {
    let why = Reason::of_database(error, dir);
    if why.may_pass() {
        return Err(StoreError::Open {
            dir: dir.to_owned(),
            why,
        });
    }
    tracing::warn!(dir = %dir.display(), %why, "not all can be read of a ledger that was set aside");
    Ok(())
}
