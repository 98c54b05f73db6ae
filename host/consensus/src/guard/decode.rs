//! Decodes `AppendEntries` requests in bounded memory. Decoded directly into openraft's types, a request full
//! of blank entries or voters would take 70 times its size.

use super::error::{HandleError, MAX_ENTRIES};
use crate::storage::types::{Entry, LogId, TypeConfig, decode};
use openraft::raft::AppendEntriesRequest;
use serde::Deserialize;

/// The variant index of `EntryPayload::Membership` in the encoding.
const MEMBERSHIP: u32 = 2;

/// Decodes an `AppendEntries` request or heartbeat.
///
/// # Errors
/// The request is malformed, has too many entries, or has a membership entry.
pub(super) fn decode_append(mut body: &[u8]) -> Result<AppendEntriesRequest<TypeConfig>, HandleError> {
    let (vote, prev_log_id, count) = take(&mut body)?;
    if count > MAX_ENTRIES {
        return Err(HandleError::TooMany(count));
    }
    let entries = (0..count).map(|_| take_entry(&mut body));
    Ok(AppendEntriesRequest {
        vote,
        prev_log_id,
        entries: entries.collect::<Result<_, _>>()?,
        leader_commit: parse(body)?,
    })
}

fn take_entry(body: &mut &[u8]) -> Result<Entry, HandleError> {
    let (id, kind): (LogId, u32) = take(&mut { *body })?;
    if kind == MEMBERSHIP {
        return Err(HandleError::Order {
            index: id.index,
            term: id.leader_id.term,
            why: "it names voters, and only the ledger does that",
        });
    }
    take(body)
}

fn take<'a, T: Deserialize<'a>>(body: &mut &'a [u8]) -> Result<T, HandleError> {
    let taken = postcard::take_from_bytes(body);
    let (value, rest) = taken.map_err(|error| HandleError::Malformed(error.to_string()))?;
    *body = rest;
    Ok(value)
}

/// Decodes a message or a stored record. Trailing bytes are an error.
pub(super) fn parse<'a, T: Deserialize<'a>>(body: &'a [u8]) -> Result<T, HandleError> {
    decode(body).map_err(|error| HandleError::Malformed(error.to_string()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::storage::types::{ORIGIN, Vote, encode};

    /// These messages end where their bulk would begin, so decoding the bulk first gives another error.
    #[test]
    fn a_message_is_refused_before_its_bulk_is_decoded() {
        let start = (Vote::new_committed(1, 1u64), None::<LogId>);
        let many = encode(&(start, 16_000_000usize)).unwrap();
        assert!(matches!(
            decode_append(&many),
            Err(HandleError::TooMany(16_000_000))
        ));
        let voters = encode(&(start, 1usize, ORIGIN, MEMBERSHIP)).unwrap();
        assert!(matches!(decode_append(&voters), Err(HandleError::Order { .. })));
    }
}
