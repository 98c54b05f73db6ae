//! A peer's local records, which no other peer has: incidents, evidence, quarantined records and tip
//! receipts.
//!
//! A *quarantined record* is a copy of a damaged record, kept for investigation. *Tip receipts* are the
//! peer's own signatures on the headers of the last two blocks that it has executed. They are never sent to
//! anybody.
//!
//! If an incident, a piece of evidence or a quarantined record is itself damaged, it is reported by name, and
//! the intact records can still be listed.

use crate::disk::checksum::{verify_checksum, with_checksum};
use crate::disk::columns::META;
use crate::disk::error::StoreError;
use crate::ledger::store::LedgerStore;
use rocksdb::WriteBatch;

/// Key prefix of incidents.
pub(crate) const INCIDENT: &str = "incident/";
/// Key prefix of evidence.
pub(crate) const EVIDENCE: &str = "evidence/";
/// Key prefix of the copies of damaged records that are kept for investigation.
pub(crate) const QUARANTINE: &str = "quarantine/";
/// The key prefixes of all local records.
const KINDS: [&str; 3] = [EVIDENCE, INCIDENT, QUARANTINE];

/// A listing of incidents or of evidence.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Kept {
    /// Names and contents of the intact records, ordered by name.
    pub readable: Vec<(String, Vec<u8>)>,
    /// Full names of the records with a wrong checksum, for
    /// [`set_record_aside`](LedgerStore::set_record_aside).
    pub damaged: Vec<String>,
}

impl LedgerStore {
    /// Stores an incident, replacing any of the same name. Durable on return.
    ///
    /// # Errors
    /// This or an earlier write failed.
    pub fn save_incident(&self, name: &str, record: &[u8]) -> Result<(), StoreError> {
        self.save_kept(INCIDENT, name, record)
    }

    /// Returns the last `limit` incidents whose names sort before `before`, ordered by name. If `before` is
    /// `None`, returns the last `limit` of all incidents.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn incidents_before(&self, before: Option<&str>, limit: usize) -> Result<Kept, StoreError> {
        let mut kept = self.newest_kept(INCIDENT, before, limit)?;
        kept.readable.reverse();
        Ok(kept)
    }

    /// All incidents that can be read, in the order of their names.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn incidents(&self) -> Result<Vec<(String, Vec<u8>)>, StoreError> {
        Ok(self.incidents_before(None, usize::MAX)?.readable)
    }

    /// Stores evidence in its canonical encoding, replacing any of the same name. Durable on return.
    ///
    /// # Errors
    /// This or an earlier write failed.
    pub fn save_evidence(&self, name: &str, evidence: &[u8]) -> Result<(), StoreError> {
        self.save_kept(EVIDENCE, name, evidence)
    }

    /// All evidence, and the names of pieces that are damaged.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn kept_evidence(&self) -> Result<Kept, StoreError> {
        let mut kept = self.newest_kept(EVIDENCE, None, usize::MAX)?;
        kept.readable.reverse();
        Ok(kept)
    }

    /// All evidence that can be read, by name.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn evidence(&self) -> Result<Vec<(String, Vec<u8>)>, StoreError> {
        Ok(self.kept_evidence()?.readable)
    }

    /// Returns the full record name for a name that [`evidence`](Self::evidence) lists.
    pub fn evidence_record(name: &str) -> String {
        format!("{EVIDENCE}{name}")
    }

    /// Returns the full record name for a name that [`incidents`](Self::incidents) lists.
    pub fn incident_record(name: &str) -> String {
        format!("{INCIDENT}{name}")
    }

    /// Returns the full names of all incidents, evidence and quarantined records that have a wrong checksum.
    ///
    /// # Errors
    /// The database cannot be read.
    pub fn damaged_local_records(&self) -> Result<Vec<String>, StoreError> {
        let database = self.database();
        let mut damaged = Vec::new();
        let mut iterator = database.db().raw_iterator_cf(database.column(META)?);
        for kind in KINDS {
            iterator.seek(kind);
            while let Some((key, record)) = iterator.item()
                && key.starts_with(kind.as_bytes())
            {
                if verify_checksum(META, key, record).is_none() {
                    damaged.push(String::from_utf8_lossy(key).into_owned());
                }
                iterator.next();
            }
            iterator
                .status()
                .map_err(|error| database.read_error(META, error))?;
        }
        Ok(damaged)
    }

    /// Removes a damaged incident, piece of evidence or quarantined record, and keeps a copy for
    /// investigation under the label `case`. Returns whether the record existed. Durable on return.
    ///
    /// # Errors
    /// The database cannot be read now, or this or an earlier write failed.
    pub fn set_record_aside(&self, name: &str, case: &str) -> Result<bool, StoreError> {
        let database = self.database();
        let found = database.read_raw(META, name.as_bytes())?;
        if !KINDS.iter().any(|kind| name.starts_with(kind)) {
            return Ok(false);
        }
        let mut batch = WriteBatch::default();
        if let Some(record) = &found {
            database.put_named(
                &mut batch,
                META,
                &format!("{QUARANTINE}{case}/{META}/{name}"),
                record,
            )?;
        }
        batch.delete_cf(database.column(META)?, name);
        database.write(batch, true)?;
        Ok(found.is_some())
    }

    fn save_kept(&self, kind: &str, name: &str, record: &[u8]) -> Result<(), StoreError> {
        let database = self.database();
        let mut batch = WriteBatch::default();
        let key = format!("{kind}{name}");
        batch.put_cf(
            database.column(META)?,
            &key,
            with_checksum(META, key.as_bytes(), record),
        );
        database.write(batch, true)
    }

    /// Lists up to `limit` records with the key prefix `kind` that sort before `before`, in descending order
    /// of name.
    pub(crate) fn newest_kept(
        &self,
        kind: &str,
        before: Option<&str>,
        limit: usize,
    ) -> Result<Kept, StoreError> {
        let database = self.database();
        let mut iterator = database.db().raw_iterator_cf(database.column(META)?);
        // Names are ASCII, so 0x7f sorts above all of them.
        let end = before.map_or_else(|| format!("{kind}\u{7f}"), |before| format!("{kind}{before}"));
        iterator.seek_for_prev(&end);
        let mut kept = Kept::default();
        while kept.readable.len() < limit
            && let Some((key, record)) = iterator.item()
            && key.starts_with(kind.as_bytes())
        {
            let name = String::from_utf8_lossy(key).into_owned();
            match verify_checksum(META, key, record) {
                _ if name == end => {}
                Some(content) => kept
                    .readable
                    .push((name[kind.len()..].to_owned(), content.to_vec())),
                None => kept.damaged.push(name),
            }
            iterator.prev();
        }
        iterator
            .status()
            .map_err(|error| database.read_error(META, error))?;
        Ok(kept)
    }
}

/// Returns the name of the record for the peer's own signature on the header at `height`. The signature is
/// saved before its block, and a crash can come between the two. So two records alternate, and the previous
/// block's signature survives. The `1` is the format's version.
fn tip_receipt_name(height: u64) -> String {
    format!("tip receipt 1/{}", height % 2)
}

impl LedgerStore {
    /// Saves the peer's signature on the header of the block that is written next. The signature becomes
    /// durable with that block.
    ///
    /// # Errors
    /// This or an earlier write failed.
    pub fn save_tip_receipt(&self, height: u64, receipt: &[u8; 64]) -> Result<(), StoreError> {
        let (database, mut batch) = (self.database(), WriteBatch::default());
        // Writing to memory cannot fail.
        let content = borsh::to_vec(receipt).unwrap_or_default();
        database.put_named(&mut batch, META, &tip_receipt_name(height), &content)?;
        database.write(batch, false)
    }

    /// Returns the signature that [`Self::save_tip_receipt`] has saved for this height. The record is reused,
    /// so the signature may belong to another height, and the caller must verify it.
    ///
    /// # Errors
    /// The record is corrupt or cannot be read.
    pub fn tip_receipt(&self, height: u64) -> Result<Option<[u8; 64]>, StoreError> {
        let content = self.database().get_named(META, &tip_receipt_name(height))?;
        Ok(content.and_then(|content| borsh::from_slice(&content).ok()))
    }
}
