//! The compressed ("packed") form in which envelopes are sent and stored (docs/spec/README.md, "Packed
//! envelopes").
//!
//! The sender compresses its calls once, in groups that can be unpacked independently. That saves work in
//! TLS, the Raft log and the store. Hashes and signatures cover only the uncompressed calls.
//!
//! Each group becomes one record in a peer's store, so the sender may not choose the grouping: it follows
//! from the calls' sizes. LZ4 is used because it unpacks in a third of zstd's time, and `lz4_flex` compiles
//! for browsers.

use super::batch::{Call, SignedBatch};
use super::kinds::{Envelope, EnvelopeSource, SignedHeader};
use super::request::SignedRequest;
use crate::config::{BATCH_MAX_BYTES, BATCH_MAX_TRANSACTIONS, REQUEST_MAX_BYTES};
use crate::encoding::Canonical;
use crate::pki::Signature;
use borsh::{BorshDeserialize, BorshSerialize};
use std::sync::Arc;

/// Calls are compressed in groups, and a group is full at this uncompressed size, in bytes. Reading one call
/// requires unpacking its whole group.
pub const GROUP_BYTES: usize = 12 << 10;
/// Bytes by which an unpacked envelope may exceed its size limit before unpacking is refused.
const SLACK: u64 = 4096;
/// Maximum uncompressed size of a group of calls, in bytes. No valid envelope is larger.
const MAX_GROUP: usize = (16 << 20) + SLACK as usize;
/// LZ4's maximum compression ratio. It also bounds the growth of incompressible data: one byte in 255, plus
/// [`OVERHEAD`]. Declared sizes outside these bounds are refused before decompression.
const MAX_RATIO: usize = 255;
/// Constant overhead of an LZ4 block of incompressible data, in bytes.
const OVERHEAD: usize = 16;

/// Why packed calls are not acceptable.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PackError {
    /// The declared size or number of the calls exceeds a limit.
    #[error("its calls come to more than the {limit} {what} that are accepted")]
    TooLarge {
        /// The unit of the limit: "bytes" or "calls".
        what: &'static str,
        /// The limit.
        limit: u64,
    },
    /// A compressed group of calls is not valid LZ4, or does not match its declared length and count.
    #[error("group {group} of its calls cannot be unpacked: {why}")]
    Corrupt {
        /// Number of the group, from 0.
        group: usize,
        /// The defect in the group.
        why: String,
    },
    /// The calls are not split into groups in the canonical way.
    #[error("group {group} of its calls does not hold as many as it should")]
    Grouping {
        /// Number of the group, from 0.
        group: usize,
    },
    /// A request has this many calls, instead of exactly one.
    #[error("a request has one call, there are {0}")]
    NotOneCall(usize),
}

/// A group of consecutive calls, compressed together.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct PackedCalls {
    /// Number of calls.
    pub count: u32,
    /// Total length of the calls' encodings, in bytes, before compression.
    pub length: u32,
    /// The concatenated encodings, as one LZ4 block.
    pub packed: Vec<u8>,
}

impl PackedCalls {
    /// Compresses calls into one group.
    pub fn pack(calls: &[Call]) -> Self {
        let mut bytes = Vec::with_capacity(calls.iter().map(Call::size).sum());
        for call in calls {
            let written = call.serialize(&mut bytes);
            debug_assert!(written.is_ok(), "memory accepts every byte");
        }
        Self {
            // The casts are safe: the limits on envelopes keep both values far below 2^32.
            count: calls.len() as u32,
            length: bytes.len() as u32,
            packed: lz4_flex::block::compress(&bytes),
        }
    }

    /// Decompresses the calls. This allocates `length` bytes, so check that field first if the group is
    /// untrusted.
    ///
    /// # Errors
    /// The data is corrupt, or does not match `length` and `count`.
    pub fn unpack(&self) -> Result<Vec<Call>, String> {
        let (packed, length) = (self.packed.len(), self.length as usize);
        let longest = length.saturating_add(length / MAX_RATIO + OVERHEAD);
        if length > MAX_GROUP || length > packed.saturating_mul(MAX_RATIO) || packed > longest {
            return Err(format!("{packed} bytes cannot come to {length}"));
        }
        let mut bytes = vec![0; length];
        let length =
            lz4_flex::block::decompress_into(&self.packed, &mut bytes).map_err(|error| error.to_string())?;
        if length != bytes.len() {
            return Err(format!("it comes to {length} bytes and not to {}", self.length));
        }
        let mut rest = bytes.as_slice();
        // A call takes at least twelve bytes. The cap keeps a forged count from reserving memory.
        let mut calls = Vec::with_capacity((self.count as usize).min(rest.len() / 12));
        for _ in 0..self.count {
            calls.push(Call::deserialize(&mut rest).map_err(|error| error.to_string())?);
        }
        if rest.is_empty() {
            Ok(calls)
        } else {
            Err(format!("there are {} bytes behind its calls", rest.len()))
        }
    }
}

/// Splits calls into groups for compression. A group ends as soon as its size reaches [`GROUP_BYTES`].
fn groups(calls: &[Call]) -> impl Iterator<Item = &[Call]> {
    let mut rest = calls;
    std::iter::from_fn(move || {
        let mut size = 0;
        let full = rest.iter().position(|call| {
            size += call.size();
            size >= GROUP_BYTES
        });
        let (group, behind) = rest.split_at(full.map_or(rest.len(), |last| last + 1));
        rest = behind;
        (!group.is_empty()).then_some(group)
    })
}

/// Whether a request with this call is small enough for peers to unpack. The names of contract and function
/// count as well as the argument.
pub fn request_fits(call: &Call) -> bool {
    call.size() as u64 <= REQUEST_MAX_BYTES.saturating_add(SLACK)
}

/// Compresses the calls of an envelope, in groups of about [`GROUP_BYTES`].
pub fn pack_calls(calls: &[Call]) -> Vec<PackedCalls> {
    groups(calls).map(PackedCalls::pack).collect()
}

/// Sums the groups' declared uncompressed lengths.
fn length_of(packed: &[PackedCalls]) -> u64 {
    packed.iter().map(|group| u64::from(group.length)).sum()
}

fn count_of(packed: &[PackedCalls]) -> u64 {
    packed.iter().map(|group| u64::from(group.count)).sum()
}

/// Checks a declared amount against its limit.
pub(crate) fn at_most(what: &'static str, found: u64, limit: u64) -> Result<(), PackError> {
    if found <= limit {
        Ok(())
    } else {
        Err(PackError::TooLarge { what, limit })
    }
}

/// Unpacks all groups of an envelope.
fn unpack_calls(packed: &[PackedCalls]) -> Result<Vec<Call>, PackError> {
    let mut calls = Vec::new();
    for (group, part) in packed.iter().enumerate() {
        let unpacked = part.unpack().map_err(|why| PackError::Corrupt { group, why })?;
        // Only the canonical grouping is accepted, because the store relies on the groups' sizes.
        let last = unpacked.last().map_or(0, Call::size);
        let (length, is_last) = (part.length as usize, group + 1 == packed.len());
        if unpacked.is_empty() || length - last >= GROUP_BYTES || (length < GROUP_BYTES && !is_last) {
            return Err(PackError::Grouping { group });
        }
        calls.extend(unpacked);
    }
    Ok(calls)
}

/// An envelope with its calls compressed.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct PackedEnvelope {
    /// The signed header.
    pub statement: SignedHeader,
    /// The sender's signature.
    pub signature: Signature,
    /// The calls, in compressed groups.
    pub groups: Arc<Vec<PackedCalls>>,
}

impl Canonical for PackedEnvelope {
    const WHAT: &'static str = "packed envelope";

    fn size_hint(&self) -> usize {
        self.size()
    }
}

impl PackedEnvelope {
    /// Compresses an envelope's calls.
    pub fn pack(envelope: &Envelope) -> Self {
        Self::with_groups(envelope, pack_calls(envelope.calls()).into())
    }

    /// Like [`pack`](Self::pack), but reuses `groups`, which must be the envelope's compressed calls.
    pub fn with_groups(envelope: &Envelope, groups: Arc<Vec<PackedCalls>>) -> Self {
        Self {
            statement: SignedHeader::of(envelope),
            signature: envelope.signature().clone(),
            groups,
        }
    }

    /// Estimates the packed size, in bytes.
    pub fn size(&self) -> usize {
        self.groups
            .iter()
            .map(|group| group.packed.len() + 12)
            .sum::<usize>()
            + 512
    }

    /// Returns the declared size of the unpacked calls, in bytes. [`unpack`](Self::unpack) never exceeds it.
    pub fn unpacked_size(&self) -> u64 {
        length_of(&self.groups)
    }

    /// Returns the declared number of calls.
    pub fn calls(&self) -> u64 {
        count_of(&self.groups)
    }

    /// Checks the declared size and number of calls against the limits for an envelope.
    pub(crate) fn check_claims(&self) -> Result<(), PackError> {
        let bytes = match self.statement {
            SignedHeader::Batch(_) => BATCH_MAX_BYTES,
            SignedHeader::Request(_) => REQUEST_MAX_BYTES,
        };
        at_most("bytes", length_of(&self.groups), bytes.saturating_add(SLACK))?;
        at_most("calls", count_of(&self.groups), BATCH_MAX_TRANSACTIONS)
    }

    /// Returns the key that identifies the envelope, for detecting duplicates.
    pub fn source(&self) -> EnvelopeSource {
        self.statement.source()
    }

    /// Whether this has the header and signature of `envelope`, and exactly these compressed calls.
    pub fn is_of(&self, envelope: &Envelope, groups: &[PackedCalls]) -> bool {
        self.signature == *envelope.signature()
            && *self.groups == groups
            && self.statement == SignedHeader::of(envelope)
    }

    /// Unpacks the envelope. It checks only sizes and packing: the caller must still validate the envelope.
    ///
    /// # Errors
    /// The envelope exceeds the size limits, or a group is corrupt or not canonical.
    pub fn unpack(&self) -> Result<Envelope, PackError> {
        self.check_claims()?;
        let mut calls = unpack_calls(&self.groups)?;
        let signature = self.signature.clone();
        match &self.statement {
            SignedHeader::Batch(header) => Ok(Envelope::Batch(SignedBatch {
                header: header.clone(),
                calls,
                signature,
            })),
            SignedHeader::Request(header) => match (calls.pop(), calls.len()) {
                (Some(call), 0) => Ok(Envelope::Request(SignedRequest {
                    header: header.clone(),
                    call,
                    signature,
                })),
                (last, others) => Err(PackError::NotOneCall(others + usize::from(last.is_some()))),
            },
        }
    }
}
