//! Aligns the stored log and vote with the ledger before Raft starts.

use crate::interface::error::ConsensusError;
use crate::storage::types::{Entry, LogId, NOBODY, Vote, decode, encode};
use e2l_store::RaftLog;

/// Prepares a log whose entries up to `applied` are executed. `applied` is the entry of the ledger's newest
/// block.
///
/// # Errors
/// The log cannot be read or written, or begins after that entry.
pub(crate) fn prepare(log: &RaftLog, node_id: u64, applied: LogId) -> Result<(), ConsensusError> {
    if log.purged_index() > Some(applied.index) {
        return Err(ConsensusError::Start(
            "the ledger ends below the start of the Raft log".to_owned(),
        ));
    }
    let stored: Option<Vote> = log.vote()?.map(|bytes| decode(&bytes)).transpose()?;
    let is_new = log.last_index().or(log.purged_index()).is_none();
    let last_vote = stored.unwrap_or(Vote::new(0, NOBODY));
    let vote = first_vote(last_vote, node_id, applied.leader_id.term, is_new);
    // The guard reads Raft's vote from the log, so there must be one.
    if Some(vote) != stored {
        log.save_vote(&encode(&vote)?)?;
    }
    // The entry is missing if the log is new, or if the block was fetched from another peer.
    if held(log, applied.index)? != Some(applied) {
        log.reset_to(applied.index, &encode(&applied)?)?;
    }
    // openraft restarts from the applied entry, not from the stored commit id. Clear that id, or the guard
    // would drop a leader's commit id as already known.
    Ok(log.save_committed(&encode(&None::<LogId>)?)?)
}

/// Returns the vote with which a node starts. The vote's term never decreases, even from one Raft group to
/// the next, so no node leads the same term twice.
fn first_vote(stored: Vote, node_id: u64, block_term: u64, is_new_log: bool) -> Vote {
    if is_new_log || stored.leader_id.term < block_term {
        return Vote::new(stored.leader_id.term.max(block_term), NOBODY);
    }
    // If this node was the leader, it must not simply go on leading. It may have lost its last entries, and
    // would then propose different entries in the same term.
    Vote {
        committed: stored.committed && stored.leader_id.node_id != node_id,
        ..stored
    }
}

/// Returns the id of the entry at `index`, if the log has that entry or was purged exactly up to it.
pub(super) fn held(log: &RaftLog, index: u64) -> Result<Option<LogId>, ConsensusError> {
    if let Some((_, entry)) = log.entries(index..index.saturating_add(1))?.first() {
        return Ok(Some(decode::<Entry>(entry)?.log_id));
    }
    let purged = log.purged()?.filter(|(purged, _)| *purged == index);
    Ok(purged.map(|(_, id)| decode(&id)).transpose()?)
}
