//! Commitments to append-only logs. A [`LogHead`] commits to a log's length, and to all its entries in order.
//! It holds the peaks of a Merkle mountain range, whose hashes are those of an RFC 6962 tree over the
//! entries.

use crate::encoding::{Canonical, Digest, Domain};
use crate::pki::Member;
use borsh::{BorshDeserialize, BorshSerialize};
use std::sync::Arc;

/// The commitment to an append-only log: its length, and one Merkle peak for each set bit of the length.
#[derive(Debug, Clone, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct LogHead {
    /// Number of entries.
    pub length: u64,
    /// Roots of the perfect subtrees, the largest first.
    pub peaks: Vec<Digest>,
}

impl Canonical for LogHead {
    const WHAT: &'static str = "log head";
}

impl LogHead {
    /// Appends an entry's digest; returns its position.
    pub fn append(&mut self, entry: Digest) -> u64 {
        self.append_with(entry, |_, _| {})
    }

    /// Like [`append`](Self::append), and calls `completed` with the level and root of each perfect subtree
    /// that the new entry completes. A subtree of level n has 2^n entries.
    pub fn append_with(&mut self, entry: Digest, mut completed: impl FnMut(u32, &Digest)) -> u64 {
        let position = self.length;
        let mut peak = entry;
        // Each trailing 1 bit of the old length is a peak that merges with the new entry.
        for level in 1..=position.trailing_ones() {
            if let Some(left) = self.peaks.pop() {
                peak = Domain::MerkleNode.hash_pair(&left, &peak);
                completed(level, &peak);
            }
        }
        self.peaks.push(peak);
        self.length += 1;
        position
    }

    /// Root over all entries: the RFC 6962 tree head of the same list.
    pub fn root(&self) -> Digest {
        let mut peaks = self.peaks.iter().rev();
        match peaks.next() {
            None => Domain::MerkleEmpty.hash(&[]),
            Some(last) => peaks.fold(*last, |right, left| Domain::MerkleNode.hash_pair(left, &right)),
        }
    }
}

/// The origin of a log entry. The peer records it, so no contract can forge it.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Provenance {
    /// Id of the transaction that appended the entry.
    pub transaction: Digest,
    /// The transaction's sender. Shared between all entries of one batch.
    pub sender: Arc<Member>,
    /// Height of the transaction's block.
    pub height: u64,
    /// Index of the transaction in its block.
    pub index: u32,
    /// Time of the transaction's block, nanoseconds since the Unix epoch.
    pub block_time_nano: i64,
}

/// An entry of a log.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogEntry {
    /// Position in the log, counted from 0.
    pub position: u64,
    /// The transaction that appended the entry.
    pub provenance: Provenance,
    /// The appended bytes.
    pub value: Vec<u8>,
}

impl LogEntry {
    /// Returns the entry's digest, which is its leaf in the log's Merkle tree.
    pub fn leaf_digest(&self) -> Digest {
        Self::digest(&self.provenance, &Domain::Value.hash(&self.value))
    }

    /// Computes an entry's digest from the digest of its value ([`Domain::Value`]), so that a value which is
    /// appended to two logs is hashed only once.
    pub fn digest(provenance: &Provenance, value: &Digest) -> Digest {
        Domain::LogEntry.hash_encoded(&(provenance, value))
    }
}
