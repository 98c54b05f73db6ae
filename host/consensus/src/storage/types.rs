//! openraft's type parameters, this crate's own messages, and the encoding of both.
//!
//! Peers are upgraded one at a time and keep their logs, so the encoded bytes must not change.

use crate::interface::application::OrderedAt;
use crate::interface::error::EncodingError;
use bytes::Bytes;
use openraft::raft::AppendEntriesRequest;
use openraft::type_config::alias;
use openraft::{EmptyNode, Membership};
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

impl fmt::Display for Payload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Debug::fmt(self, f)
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
);

/// A term, and a node that leads or stands for election in it.
pub type LeaderId = openraft::impls::leader_id_adv::LeaderId<u64, u64>;
/// A node's vote. It is *committed* once a majority has granted it.
pub type Vote = openraft::Vote<LeaderId>;
/// An entry's index, and the leader that created the entry.
pub type LogId = openraft::LogId<LeaderId>;
/// The content of an entry.
pub type EntryPayload = openraft::EntryPayload<Payload, Membership<u64, EmptyNode>>;
/// An entry of the Raft log.
pub type Entry = openraft::Entry<LeaderId, EntryPayload>;
pub(crate) type StoredMembership = alias::StoredMembershipOf<TypeConfig>;
pub(crate) type SnapshotMeta = alias::SnapshotMetaOf<TypeConfig>;
pub(crate) type Snapshot = alias::SnapshotOf<TypeConfig, Pointer>;

/// The lowest log id, which is that of the genesis.
pub const ORIGIN: LogId = LogId {
    leader_id: LeaderId {
        term: 0,
        node_id: NOBODY,
    },
    index: 0,
};

/// Returns an entry's block proposal, if it has one.
pub fn proposal(entry: &Entry) -> Option<&[u8]> {
    match &entry.payload {
        EntryPayload::Normal(payload) => Some(&payload.0),
        EntryPayload::Blank | EntryPayload::Membership(_) => None,
    }
}

/// Converts a block's position in the log to openraft's log id.
pub fn log_id(ordered: &OrderedAt) -> LogId {
    LogId::new(
        LeaderId {
            term: ordered.term,
            node_id: ordered.leader,
        },
        ordered.index,
    )
}

/// Encodes a value with postcard, for the Raft log and for messages between peers.
pub fn encode<T: Serialize>(value: &T) -> Result<Vec<u8>, EncodingError> {
    Ok(postcard::to_vec(value)?)
}

/// Encodes an entry into a preallocated buffer, because entries can be large.
pub fn encode_entry(entry: &Entry) -> Result<Vec<u8>, EncodingError> {
    let buffer = Vec::<u8>::with_capacity(entry_size(entry));
    Ok(postcard::serialize_with_flavor(entry, buffer)?)
}

/// Encodes an `AppendEntries` request into a preallocated buffer.
pub fn encode_append(request: &AppendEntriesRequest<TypeConfig>) -> Result<Vec<u8>, EncodingError> {
    let size = request.entries.iter().map(entry_size).sum::<usize>();
    let buffer = Vec::<u8>::with_capacity(size + 256);
    Ok(postcard::serialize_with_flavor(request, buffer)?)
}

/// Estimates an entry's encoded size in bytes.
pub fn entry_size(entry: &Entry) -> usize {
    match &entry.payload {
        EntryPayload::Normal(payload) => payload.0.len() + 64,
        _ => 256,
    }
}

/// Decodes a postcard value. Trailing bytes are an error.
pub fn decode<'a, T: Deserialize<'a>>(bytes: &'a [u8]) -> Result<T, EncodingError> {
    Ok(postcard::from_bytes_exact(bytes)?)
}

/// Returns the group's fixed voters as an openraft membership, as if entry 0 had set it.
pub(crate) fn membership(voters: &BTreeSet<u64>) -> StoredMembership {
    StoredMembership::new(
        Some(ORIGIN),
        Membership::new_with_defaults(vec![voters.clone()], []),
    )
}

/// A Raft snapshot as it is sent: a pointer to a final block.
#[derive(Serialize, Deserialize)]
pub struct SnapshotMessage {
    /// The leader's vote.
    pub vote: Vote,
    /// The final block. The receiver continues its log after the entry that this block records.
    pub pointer: Pointer,
}

/// A pre-vote request: asks another node whether it would vote for the sender.
#[derive(Debug, Serialize, Deserialize)]
pub(crate) struct PreVote {
    /// The last entry of the sender's log.
    pub last: Option<LogId>,
}

/// A vote request as it is sent. Unlike openraft's, it cannot claim that a leader has handed over to the
/// candidate.
#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct VoteRequest {
    /// The candidate's vote for itself.
    pub vote: Vote,
    /// The last entry of the candidate's log.
    pub last_log_id: Option<LogId>,
}

impl VoteRequest {
    /// Creates the request of a candidate whose log ends at `last_log_id`.
    pub fn new(vote: Vote, last_log_id: Option<LogId>) -> Self {
        Self { vote, last_log_id }
    }
}

/// The response to an `AppendEntries` request as it is sent.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum AppendEntriesResponse {
    /// The follower has all entries of the request.
    Success,
    /// The follower has the entries up to this one.
    PartialSuccess(Option<LogId>),
    /// The follower lacks the entry that precedes the request's entries.
    Conflict,
    /// The follower has this later vote.
    HigherVote(Vote),
}

#[cfg(test)]
mod tests {
    use super::*;
    use openraft::raft::{SnapshotResponse, VoteResponse};
    use serde::de::DeserializeOwned;

    #[track_caller]
    fn check<T: Serialize + DeserializeOwned>(value: T, parts: &[&[u8]]) {
        let bytes = parts.concat();
        assert_eq!(encode(&value).unwrap(), bytes);
        assert_eq!(encode(&decode::<T>(&bytes).unwrap()).unwrap(), bytes);
    }

    /// The bytes follow from the definitions in openraft 0.9 and postcard 1, which release 0.1.0 uses.
    #[test]
    fn records_and_messages_have_the_bytes_of_the_first_release() {
        const VOTE: &[u8] = &[0xac, 0x02, 3, 1];
        const ID: &[u8] = &[7, 2, 0x81, 0x01];
        let vote = Vote::new_committed(300, 3);
        let log_id = LogId::new(LeaderId { term: 7, node_id: 2 }, 129);
        let entry = |payload| Entry { log_id, payload };
        let entries = vec![
            entry(EntryPayload::Blank),
            entry(EntryPayload::Normal(Payload("ab".into()))),
        ];

        // Stored: the vote, the last purged entry, the commit id, and entries.
        check(vote, &[VOTE]);
        check(log_id, &[ID]);
        check(Some(log_id), &[&[1], ID]);
        check(None::<LogId>, &[&[0]]);
        check(entries[0].clone(), &[ID, &[0]]);
        check(entries[1].clone(), &[ID, &[1, 2], b"ab"]);
        assert_eq!(encode_entry(&entries[1]).unwrap(), encode(&entries[1]).unwrap());

        let append = AppendEntriesRequest::<TypeConfig> {
            vote,
            prev_log_id: Some(log_id),
            entries,
            leader_commit: None,
        };
        assert_eq!(encode_append(&append).unwrap(), encode(&append).unwrap());
        check(
            append,
            &[VOTE, &[1], ID, &[2], ID, &[0], ID, &[1, 2], b"ab", &[0]],
        );
        check(AppendEntriesResponse::Success, &[&[0]]);
        check(
            AppendEntriesResponse::PartialSuccess(Some(log_id)),
            &[&[1, 1], ID],
        );
        check(AppendEntriesResponse::Conflict, &[&[2]]);
        check(AppendEntriesResponse::HigherVote(vote), &[&[3], VOTE]);

        check(
            VoteRequest::new(Vote::new(8, 3), Some(log_id)),
            &[&[8, 3, 0, 1], ID],
        );
        check(
            VoteResponse::<TypeConfig>::new(vote, Some(log_id), false),
            &[VOTE, &[0, 1], ID],
        );
        check(PreVote { last: Some(log_id) }, &[&[1], ID]);
        check(true, &[&[1]]);

        let pointer = Pointer {
            height: 5,
            header: [200; 32],
        };
        check(SnapshotMessage { vote, pointer }, &[VOTE, &[5], &[200; 32]]);
        check(SnapshotResponse::<TypeConfig>::new(vote), &[VOTE]);
    }
}
