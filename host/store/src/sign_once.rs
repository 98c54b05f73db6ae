//! What this peer has signed: at most one header per height, always upwards. The record is
//! durable before a signature leaves, so that a crash cannot make an honest peer contradict itself.

mod shown;

use crate::columns::META;
use crate::database::Database;
use crate::error::StoreError;
use e2l_ledger::Digest;
use parking_lot::{Mutex, MutexGuard};
use rocksdb::WriteBatch;

/// Name of the record.
pub(crate) const RECORD: &str = "signed/endorsement";

/// Height and digest of an endorsed header.
pub type Signed = (u64, Digest);

/// Signing would contradict, or go back behind, what was signed before.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error(
    "this peer will not endorse {digest} at height {height}: it has signed {signed_digest} at \
     height {signed_height}, and signs once per height and only upwards; compare this peer's ledger with the \
     others' (`e2l audit`)"
)]
pub struct SignOnceError {
    /// Height asked for.
    pub height: u64,
    /// Digest asked for.
    pub digest: Digest,
    /// Height signed last.
    pub signed_height: u64,
    /// Digest signed last.
    pub signed_digest: Digest,
}

/// Keeps the record.
pub(crate) struct SignOnce {
    last: Mutex<Option<Signed>>,
}

/// The right to sign, held until its record is written.
pub(crate) struct Reservation<'a> {
    last: MutexGuard<'a, Option<Signed>>,
    new: Signed,
}

impl Reservation<'_> {
    /// Once the record is on the disk.
    pub(crate) fn written(mut self) {
        *self.last = Some(self.new);
    }
}

impl SignOnce {
    pub(crate) fn load(database: &Database) -> Result<Self, StoreError> {
        let last = database.get_named(META, RECORD)?;
        let last = last
            .map(|content| borsh::from_slice::<Signed>(&content))
            .transpose();
        Ok(Self {
            last: Mutex::new(last.map_err(|error| database.corrupt(META, RECORD, error))?),
        })
    }

    pub(crate) fn last(&self) -> Option<Signed> {
        *self.last.lock()
    }

    /// Adds the record to a batch; `None` when the same statement was signed before.
    pub(crate) fn reserve(
        &self,
        database: &Database,
        batch: &mut WriteBatch,
        new: Signed,
    ) -> Result<Option<Reservation<'_>>, StoreError> {
        let last = self.last.lock();
        match *last {
            Some(signed) if signed == new => return Ok(None),
            Some((signed_height, signed_digest)) if new.0 <= signed_height => {
                return Err(StoreError::SignOnce(SignOnceError {
                    height: new.0,
                    digest: new.1,
                    signed_height,
                    signed_digest,
                }));
            }
            _ => {}
        }
        self.put(database, batch, new)?;
        Ok(Some(Reservation { last, new }))
    }

    fn put(
        &self,
        database: &Database,
        batch: &mut WriteBatch,
        (height, digest): Signed,
    ) -> Result<(), StoreError> {
        let content = [&height.to_le_bytes()[..], digest.as_bytes()].concat();
        database.put_named(batch, META, RECORD, &content)
    }

    /// Durable on return.
    pub(crate) fn reserve_now(&self, database: &Database, new: Signed) -> Result<(), StoreError> {
        // Even for a statement that was signed before: a peer that cannot write must not speak.
        database.check_writable()?;
        let mut batch = WriteBatch::default();
        if let Some(reservation) = self.reserve(database, &mut batch, new)? {
            database.write(batch, true)?;
            reservation.written();
        }
        Ok(())
    }
}
