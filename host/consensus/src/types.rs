//! The types Raft is made for.

use crate::application::OrderedAt;
use crate::runtime::Runtime;
use bytes::Bytes;
use openraft::raft::AppendEntriesRequest;
use openraft::{CommittedLeaderId, EmptyNode, Entry, EntryPayload, LogId};
use serde::{Deserialize, Serialize};
use std::fmt;

/// No node has this id.
pub(crate) const NOBODY: u64 = 0;

/// Canonical bytes of a proposal; Raft does not look into them.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Payload(pub Bytes);

impl fmt::Debug for Payload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "proposal of {} bytes", self.0.len())
    }
}

/// A snapshot: a pointer to a final height.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Pointer {
    /// The height.
    pub height: u64,
    /// Digest of its header.
    pub header: [u8; 32],
}

openraft::declare_raft_types!(
    /// Raft over proposals.
    pub TypeConfig:
        D = Payload,
        R = (),
        NodeId = u64,
        Node = EmptyNode,
        SnapshotData = Pointer,
        AsyncRuntime = Runtime,
);

/// The proposal that an entry holds, if it holds one.
pub fn proposal(entry: &Entry<TypeConfig>) -> Option<&[u8]> {
    match &entry.payload {
        EntryPayload::Normal(payload) => Some(&payload.0),
        EntryPayload::Blank | EntryPayload::Membership(_) => None,
    }
}

/// The id of a block's entry.
pub fn log_id(ordered: &OrderedAt) -> LogId<u64> {
    LogId::new(
        CommittedLeaderId::new(ordered.term, ordered.leader),
        ordered.index,
    )
}

/// Encodes for the log and the wire between peers of one release.
pub fn encode<T: Serialize>(value: &T) -> Result<Vec<u8>, postcard::Error> {
    postcard::to_stdvec(value)
}

/// Encodes an entry; the buffer of a large one is not to grow step by step.
pub fn encode_entry(entry: &Entry<TypeConfig>) -> Result<Vec<u8>, postcard::Error> {
    postcard::to_extend(entry, Vec::with_capacity(entry_size(entry)))
}

/// Encodes a message with entries.
pub fn encode_append(request: &AppendEntriesRequest<TypeConfig>) -> Result<Vec<u8>, postcard::Error> {
    let size = request.entries.iter().map(entry_size).sum::<usize>();
    postcard::to_extend(request, Vec::with_capacity(size + 256))
}

/// Bytes that an entry takes, about.
pub fn entry_size(entry: &Entry<TypeConfig>) -> usize {
    match &entry.payload {
        EntryPayload::Normal(payload) => payload.0.len() + 64,
        _ => 256,
    }
}

/// Decodes; trailing bytes are an error.
pub fn decode<'a, T: Deserialize<'a>>(bytes: &'a [u8]) -> Result<T, postcard::Error> {
    let (value, rest) = postcard::take_from_bytes(bytes)?;
    if rest.is_empty() {
        Ok(value)
    } else {
        Err(postcard::Error::DeserializeBadEncoding)
    }
}
