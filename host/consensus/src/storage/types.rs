//! openraft's type parameters, this crate's own messages, and the encoding of both.

use crate::interface::application::OrderedAt;
use crate::storage::async_runtime::Runtime;
use bytes::Bytes;
use openraft::raft::AppendEntriesRequest;
use openraft::{
    CommittedLeaderId, EmptyNode, Entry, EntryPayload, LogId, Membership, StoredMembership, Vote,
};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::fmt;

/// No node has this id.
pub(crate) const NOBODY: u64 = 0;

/// Canonical bytes of a block proposal. They are opaque to Raft.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Payload(pub Bytes);

impl fmt::Debug for Payload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "proposal of {} bytes", self.0.len())
    }
}

/// The content of a Raft snapshot: a pointer to a final block.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pointer {
    /// Height of the block.
    pub height: u64,
    /// Digest of the block's header.
    pub header: [u8; 32],
}

openraft::declare_raft_types!(
    /// openraft's type parameters for a log of block proposals.
    pub TypeConfig:
        D = Payload,
        R = (),
        NodeId = u64,
        Node = EmptyNode,
        SnapshotData = Pointer,
        AsyncRuntime = Runtime,
);

/// Returns an entry's block proposal, if it has one.
pub fn proposal(entry: &Entry<TypeConfig>) -> Option<&[u8]> {
    match &entry.payload {
        EntryPayload::Normal(payload) => Some(&payload.0),
        EntryPayload::Blank | EntryPayload::Membership(_) => None,
    }
}

/// Converts a block's position in the log to openraft's log id.
pub fn log_id(ordered: &OrderedAt) -> LogId<u64> {
    LogId::new(
        CommittedLeaderId::new(ordered.term, ordered.leader),
        ordered.index,
    )
}

/// Encodes a value with postcard, for the Raft log and for messages between peers of one release.
pub fn encode<T: Serialize>(value: &T) -> Result<Vec<u8>, postcard::Error> {
    postcard::to_stdvec(value)
}

/// Encodes an entry into a preallocated buffer, because entries can be large.
pub fn encode_entry(entry: &Entry<TypeConfig>) -> Result<Vec<u8>, postcard::Error> {
    postcard::to_extend(entry, Vec::with_capacity(entry_size(entry)))
}

/// Encodes an `AppendEntries` request into a preallocated buffer.
pub fn encode_append(request: &AppendEntriesRequest<TypeConfig>) -> Result<Vec<u8>, postcard::Error> {
    let size = request.entries.iter().map(entry_size).sum::<usize>();
    postcard::to_extend(request, Vec::with_capacity(size + 256))
}

/// Estimates an entry's encoded size in bytes.
pub fn entry_size(entry: &Entry<TypeConfig>) -> usize {
    match &entry.payload {
        EntryPayload::Normal(payload) => payload.0.len() + 64,
        _ => 256,
    }
}

/// Decodes a postcard value. Trailing bytes are an error.
pub fn decode<'a, T: Deserialize<'a>>(bytes: &'a [u8]) -> Result<T, postcard::Error> {
    let (value, rest) = postcard::take_from_bytes(bytes)?;
    if rest.is_empty() {
        Ok(value)
    } else {
        Err(postcard::Error::DeserializeBadEncoding)
    }
}

/// Returns the group's fixed voters as an openraft membership, as if entry 0 had set it.
pub(crate) fn membership(voters: &BTreeSet<u64>) -> StoredMembership<u64, EmptyNode> {
    StoredMembership::new(
        Some(LogId::default()),
        Membership::new(vec![voters.clone()], None),
    )
}

/// A Raft snapshot as it is sent: a pointer to a final block.
#[derive(Serialize, Deserialize)]
pub struct SnapshotMessage {
    /// The leader's vote.
    pub vote: Vote<u64>,
    /// The final block. The receiver continues its log after the entry that this block records.
    pub pointer: Pointer,
}

/// A pre-vote request: asks another node whether it would vote for the sender.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct PreVote {
    /// The last entry of the sender's log.
    pub last: Option<LogId<u64>>,
}
