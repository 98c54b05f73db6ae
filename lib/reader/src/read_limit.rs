//! The read limit: a reading that needs more memory fails with [`Unproven::TooLarge`]. No answer is ever cut short for it.
//!
//! All sizes are estimates of memory, in bytes. They are computed from the ledger's content, and not measured.

use crate::verify::Unproven;
use e2l_ledger::event::Glance;
use std::sync::atomic::{AtomicU64, Ordering};

/// What an entry of a list or a map costs, without its texts.
pub const ENTRY_BYTES: u64 = 192;

/// What an encoded event takes once it is decoded.
pub fn decoded_size(encoded: &[u8]) -> u64 {
    let glance = Glance::of(encoded).and_then(Result::ok);
    let attributes = glance.map_or(0, |event| event.attributes().count());
    (1024 + 128 * attributes + encoded.len()) as u64
}

/// Counts the memory that one reading keeps.
#[derive(Debug)]
pub struct MemoryUse {
    limit: u64,
    used: AtomicU64,
}

impl MemoryUse {
    /// Nothing is used yet of `limit` bytes.
    pub fn within(limit: u64) -> Self {
        Self {
            limit,
            used: AtomicU64::new(0),
        }
    }

    /// Counts more bytes.
    ///
    /// # Errors
    /// [`Unproven::TooLarge`]: the sum exceeds the limit.
    pub fn charge(&self, bytes: u64) -> Result<(), Unproven> {
        match self
            .used
            .fetch_add(bytes, Ordering::Relaxed)
            .saturating_add(bytes)
            > self.limit
        {
            true => Err(Unproven::TooLarge(self.limit)),
            false => Ok(()),
        }
    }

    /// Takes back bytes that were charged.
    pub fn refund(&self, bytes: u64) {
        self.used.fetch_sub(bytes, Ordering::Relaxed);
    }

    /// Begins the next reading. None may be under way.
    pub fn reset(&self) {
        self.used.store(0, Ordering::Relaxed);
    }
}
