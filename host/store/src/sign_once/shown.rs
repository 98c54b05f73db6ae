//! Votes of this peer that only others have shown. They may be from a lost disk, or from a thief of the key.
//!
//! They raise the sign-once record like any other vote. A second record names their certificates, so that a revocation can undo that.

use super::{RECORD, SignOnce, Signed};
use crate::columns::META;
use crate::database::Database;
use crate::error::StoreError;
use borsh::{BorshDeserialize, BorshSerialize};
use e2l_ledger::Canonical;
use rocksdb::WriteBatch;

/// Name of the record of the [`Basis`].
const BASIS: &str = "shown/endorsement";

/// What the sign-once record rests on.
#[derive(BorshSerialize, BorshDeserialize)]
pub(crate) struct Basis {
    /// The last statement that this peer knows to have signed itself.
    pub(crate) own: Option<Signed>,
    /// Higher statements, each with its certificate (DER), in the order in which they were shown.
    pub(crate) shown: Vec<(Signed, Vec<u8>)>,
}

impl Canonical for Basis {
    const WHAT: &'static str = "shown votes";
}

impl Basis {
    /// The first statement of the greatest height.
    fn highest(&self) -> Option<Signed> {
        let shown = self.shown.iter().rev().map(|(signed, _)| *signed);
        shown.max_by_key(|(height, _)| *height).or(self.own)
    }

    /// Adds a statement unless its height is covered. Keeps one for each certificate.
    pub(crate) fn add(&mut self, new: Signed, certificate: &[u8]) {
        self.shown
            .retain(|(old, der)| der != certificate || old.0 >= new.0);
        if self.own.is_none_or(|own| own.0 < new.0) && self.shown.iter().all(|(_, der)| der != certificate) {
            self.shown.push((new, certificate.to_vec()));
        }
    }
}

impl SignOnce {
    /// The stored basis is outdated once this peer has signed above it.
    fn read_basis(&self, database: &Database, last: Option<Signed>) -> Result<Basis, StoreError> {
        let stored = database
            .get_named(META, BASIS)?
            .map(|bytes| Basis::decode(&bytes));
        let stored = stored
            .transpose()
            .map_err(|error| database.corrupt(META, BASIS, error))?;
        let current = stored.filter(|basis| basis.highest() == last);
        Ok(current.unwrap_or(Basis {
            own: last,
            shown: Vec::new(),
        }))
    }

    /// What the record rests on now.
    pub(crate) fn basis(&self, database: &Database) -> Result<Basis, StoreError> {
        let last = self.last.lock();
        self.read_basis(database, *last)
    }

    /// Changes the shown votes, and the sign-once record with them. Durable on return.
    pub(crate) fn revise(
        &self,
        database: &Database,
        change: impl FnOnce(&mut Basis),
    ) -> Result<(), StoreError> {
        database.check_writable()?;
        let mut last = self.last.lock();
        let mut basis = self.read_basis(database, *last)?;
        let before = basis.shown.clone();
        change(&mut basis);
        if basis.shown == before {
            return Ok(());
        }
        let mut batch = WriteBatch::default();
        database.put_named(&mut batch, META, BASIS, &basis.encode())?;
        match basis.highest() {
            Some(highest) => self.put(database, &mut batch, highest)?,
            None => batch.delete_cf(database.column(META)?, RECORD),
        }
        database.write(batch, true)?;
        *last = basis.highest();
        Ok(())
    }
}
