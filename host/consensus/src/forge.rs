//! Builds and alters Raft messages, for tests that play a malicious peer. It lives here because only this
//! crate knows their encoding.

use crate::interface::error::EncodingError;
use crate::storage::types::{
    Entry, EntryPayload, LeaderId, LogId, Payload, Pointer, SnapshotMessage, TypeConfig, Vote, VoteRequest,
    decode, encode,
};
use bytes::Bytes;
use openraft::raft::AppendEntriesRequest;

/// Passes each block proposal in an encoded `AppendEntries` request to `other`, and replaces the proposal if
/// `other` returns a payload.
///
/// # Errors
/// `body` is not such a request.
pub fn replace_proposals(
    body: &[u8],
    mut other: impl FnMut(&Bytes) -> Option<Bytes>,
) -> Result<Bytes, EncodingError> {
    let mut request: AppendEntriesRequest<TypeConfig> = decode(body)?;
    for entry in &mut request.entries {
        if let EntryPayload::Normal(payload) = &entry.payload
            && let Some(other) = other(&payload.0)
        {
            entry.payload = EntryPayload::Normal(Payload(other));
        }
    }
    encode(&request).map(Bytes::from)
}

/// Counts the block proposals in an encoded `AppendEntries` request.
///
/// # Errors
/// `body` is not such a request.
pub fn proposals(body: &[u8]) -> Result<usize, EncodingError> {
    let request: AppendEntriesRequest<TypeConfig> = decode(body)?;
    let proposals = request.entries.iter();
    Ok(proposals
        .filter(|entry| matches!(entry.payload, EntryPayload::Normal(_)))
        .count())
}

/// Encodes a vote request for `candidate`.
///
/// # Errors
/// Encoding fails.
pub fn vote_request(term: u64, candidate: u64) -> Result<Bytes, EncodingError> {
    let request = VoteRequest::new(Vote::new(term, candidate), None);
    encode(&request).map(Bytes::from)
}

/// Encodes a heartbeat which claims that `leader` leads `term`.
///
/// # Errors
/// Encoding fails.
pub fn heartbeat(term: u64, leader: u64) -> Result<Bytes, EncodingError> {
    let request: AppendEntriesRequest<TypeConfig> = AppendEntriesRequest {
        vote: Vote::new_committed(term, leader),
        prev_log_id: None,
        entries: Vec::new(),
        leader_commit: None,
    };
    encode(&request).map(Bytes::from)
}

/// Encodes an `AppendEntries` request with entries of the leader's own term. If `commits` is set, the request
/// also marks the entries as committed.
///
/// `previous` is the term, leader and index of the preceding entry. A `None` payload makes a blank entry.
///
/// # Errors
/// Encoding fails.
pub fn append(
    (term, leader): (u64, u64),
    previous: (u64, u64, u64),
    payloads: Vec<Option<Bytes>>,
    commits: bool,
) -> Result<Bytes, EncodingError> {
    let id = |term, node_id, index| LogId::new(LeaderId { term, node_id }, index);
    let entry = |(index, payload): (u64, Option<Bytes>)| Entry {
        log_id: id(term, leader, index),
        payload: payload.map_or(EntryPayload::Blank, |bytes| EntryPayload::Normal(Payload(bytes))),
    };
    let entries: Vec<Entry> = (previous.2 + 1..).zip(payloads).map(entry).collect();
    let request: AppendEntriesRequest<TypeConfig> = AppendEntriesRequest {
        vote: Vote::new_committed(term, leader),
        prev_log_id: Some(id(previous.0, previous.1, previous.2)),
        leader_commit: entries.last().map(|last| last.log_id).filter(|_| commits),
        entries,
    };
    encode(&request).map(Bytes::from)
}

/// Encodes a snapshot message that points to the block with this height and header digest.
///
/// # Errors
/// Encoding fails.
pub fn pointer(
    (term, leader): (u64, u64),
    (height, header): (u64, [u8; 32]),
) -> Result<Bytes, EncodingError> {
    let message = SnapshotMessage {
        vote: Vote::new_committed(term, leader),
        pointer: Pointer { height, header },
    };
    encode(&message).map(Bytes::from)
}
