//! Enforces the read limit. A read that needs more memory fails with [`Unproven::TooLarge`]; its result is
//! never truncated.
//!
//! All sizes are estimates in bytes, computed from the ledger's content rather than measured.

use crate::unproven::Unproven;
use e2l_ledger::event::EventRef;
use std::sync::atomic::{AtomicU64, Ordering};

/// Estimated memory of one entry of a list or map, in bytes, without its strings.
pub const ENTRY_BYTES: u64 = 192;

/// Estimates the memory of an encoded event after decoding, in bytes.
pub fn decoded_size(encoded: &[u8]) -> u64 {
    let glance = EventRef::of(encoded).and_then(Result::ok);
    let attributes = glance.map_or(0, |event| event.attributes().count());
    (1024 + 128 * attributes + encoded.len()) as u64
}

/// Counts the memory that one read holds, and enforces the read limit.
#[derive(Debug)]
pub struct MemoryUse {
    limit: u64,
    used: AtomicU64,
}

impl MemoryUse {
    /// Creates a counter at zero, with a limit of `limit` bytes.
    pub fn within(limit: u64) -> Self {
        Self {
            limit,
            used: AtomicU64::new(0),
        }
    }

    /// Adds `bytes` to the memory in use.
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

    /// Subtracts `bytes` that were charged earlier.
    pub fn refund(&self, bytes: u64) {
        self.used.fetch_sub(bytes, Ordering::Relaxed);
    }

    /// Resets the counter for the next read. No read may be in progress.
    pub fn reset(&self) {
        self.used.store(0, Ordering::Relaxed);
    }
}
