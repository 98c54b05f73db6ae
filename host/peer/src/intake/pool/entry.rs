//! An envelope in the pool, and the measures of its size.

use e2l_ledger::{Certificate, Digest, Envelope, Inspection, PackedEnvelope};
use std::ops::{AddAssign, SubAssign};
use std::sync::Arc;

/// Bytes of memory that a call takes besides its names and its argument.
const CALL_BYTES: usize = 128;

/// An envelope whose sender, form and signature were checked.
#[derive(Clone)]
pub struct Pooled {
    /// The envelope.
    pub envelope: Arc<Envelope>,
    /// The result of hashing the envelope's calls.
    pub inspection: Arc<Inspection>,
    /// The signer's certificate.
    pub certificate: Certificate,
}

impl Pooled {
    /// Returns the bytes of the unpacked envelope and its certificate.
    pub fn size(&self) -> usize {
        self.envelope.size() + self.certificate.der().len()
    }

    /// Estimates the envelope's memory, in bytes. This includes the certificate, which may differ for each
    /// envelope, and a fixed overhead for each call.
    pub fn held(&self) -> usize {
        self.size() + CALL_BYTES * self.envelope.transactions()
    }

    /// Returns the packed form, in which the envelope is sent to other peers.
    pub fn packed(&self) -> PackedEnvelope {
        PackedEnvelope::with_groups(&self.envelope, self.inspection.groups.clone())
    }
}

/// The size of some envelopes, as it counts against a block's limits.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub struct Load {
    /// The number of transactions.
    pub transactions: u64,
    /// Bytes as [`Envelope::size`] counts them, plus the certificates that the block may have to carry.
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

/// An envelope in the pool, with its digest and sizes cached.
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

    /// Returns the sender's actor.
    pub fn actor(&self) -> &str {
        &self.pooled.envelope.sender().actor
    }

    /// Returns the envelope's cost in the fair queue. Each call counts as a few hundred bytes, because even
    /// an empty call takes time and space in a block.
    pub fn cost(&self) -> u64 {
        self.held as u64 + 128 * self.load.transactions
    }

    /// Returns the bytes that the envelope counts against the pool's limit.
    pub fn held(&self) -> usize {
        self.held
    }
}

/// The remaining capacity of a block or message.
pub struct Capacity {
    left: Load,
    empty: bool,
}

impl Capacity {
    pub fn new(left: Load) -> Self {
        Self { left, empty: true }
    }

    /// Subtracts `load` if it fits, and returns whether it did. The first load always fits.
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
