//! One envelope that waits.

use e2l_ledger::{Certificate, Digest, Envelope, Inspection, PackedEnvelope};
use std::ops::{AddAssign, SubAssign};
use std::sync::Arc;

/// Memory that a call takes besides its names and its argument, bytes.
const CALL_BYTES: usize = 128;

/// An envelope whose sender, form and signature were checked.
#[derive(Clone)]
pub struct Pooled {
    /// The envelope.
    pub envelope: Arc<Envelope>,
    /// What hashing its calls found.
    pub inspection: Arc<Inspection>,
    /// The certificate that signed it.
    pub certificate: Certificate,
}

impl Pooled {
    /// Bytes of the unpacked envelope and its certificate.
    pub fn size(&self) -> usize {
        self.envelope.size() + self.certificate.der().len()
    }

    /// About the memory that it takes, bytes. Each envelope can have a certificate of its own, and even an empty call takes memory.
    pub fn held(&self) -> usize {
        self.size() + CALL_BYTES * self.envelope.transactions()
    }

    /// As it travels.
    pub fn packed(&self) -> PackedEnvelope {
        PackedEnvelope::with_groups(&self.envelope, self.inspection.groups.clone())
    }
}

/// What counts against the bounds of a block.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Load {
    /// Transactions.
    pub transactions: u64,
    /// Bytes, as [`Envelope::size`] counts them, and those of the certificates that may have to go with them.
    pub bytes: u64,
}

impl AddAssign for Load {
    fn add_assign(&mut self, more: Self) {
        self.transactions += more.transactions;
        self.bytes += more.bytes;
    }
}

impl SubAssign for Load {
    fn sub_assign(&mut self, less: Self) {
        self.transactions -= less.transactions;
        self.bytes -= less.bytes;
    }
}

/// An envelope in the pool, with what is asked of it again and again.
pub struct Entry {
    pub pooled: Pooled,
    pub digest: Digest,
    pub load: Load,
    held: usize,
}

impl Entry {
    pub fn new(pooled: Pooled) -> Self {
        let load = Load {
            transactions: pooled.envelope.transactions() as u64,
            bytes: pooled.size() as u64,
        };
        Self {
            digest: pooled.envelope.signed_digest(),
            load,
            held: pooled.held(),
            pooled,
        }
    }

    /// The actor of its sender.
    pub fn actor(&self) -> &str {
        &self.pooled.envelope.sender().actor
    }

    /// What its turn costs its actor. A call counts as some hundred bytes, because even an empty one takes time and room in a block.
    pub fn cost(&self) -> u64 {
        self.held as u64 + 128 * self.load.transactions
    }

    /// Bytes that it holds of the pool.
    pub fn held(&self) -> usize {
        self.held
    }
}

/// What still fits into a block or a message.
pub struct Room {
    left: Load,
    empty: bool,
}

impl Room {
    pub fn new(left: Load) -> Self {
        Self { left, empty: true }
    }

    /// Takes the room that `load` needs, if it is there; the first one always fits.
    pub fn take(&mut self, load: Load) -> bool {
        let fits = load.transactions <= self.left.transactions && load.bytes <= self.left.bytes;
        if !fits && !self.empty {
            return false;
        }
        self.empty = false;
        self.left = Load {
            transactions: self.left.transactions.saturating_sub(load.transactions),
            bytes: self.left.bytes.saturating_sub(load.bytes),
        };
        true
    }
}
