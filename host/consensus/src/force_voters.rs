//! Finishes a change of voters without a leader, on an operator's decision.
//!
//! The ledger decides who votes, but only a leader can tell Raft. If the leader does not, and then goes, the old voters may have no majority.

use crate::application::NodeInfo;
use crate::error::ConsensusError;
use crate::types::{Marker, TypeConfig, decode, encode};
use e2l_store::RaftLog;
use openraft::{Entry, EntryPayload, Membership, StoredMembership};
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

/// Returns `marker` with these `voters`, if the present ones are a majority of them but not of Raft's own voters. The caller must save it.
///
/// In that case the log in `dir` is cut before its first membership that is not applied, because Raft would prefer that one.
///
/// # Errors
/// The marker cannot be read; the log cannot be read or written.
pub fn force_voters(
    dir: &Path,
    marker: &[u8],
    voters: &BTreeMap<u64, NodeInfo>,
    is_present: impl Fn(&NodeInfo) -> bool,
) -> Result<Option<Vec<u8>>, ConsensusError> {
    let marker = Marker::read(marker).map_err(unreadable)?;
    // A node that has applied nothing gets its membership from the leader.
    let Some(applied) = marker.last else {
        return Ok(None);
    };
    let log = RaftLog::open(dir)?;
    let (mut effective, mut first_unapplied) = (marker.membership.membership().clone(), None);
    for index in applied.index + 1..=log.last_index().unwrap_or(0) {
        for (_, bytes) in log.entries(index..index + 1)? {
            let entry: Entry<TypeConfig> = decode(&bytes).map_err(unreadable)?;
            if let EntryPayload::Membership(membership) = entry.payload {
                first_unapplied.get_or_insert(index);
                effective = membership;
            }
        }
    }
    let can_elect = |ids: &BTreeSet<u64>| {
        2 * ids
            .iter()
            .filter(|id| voters.get(id).is_some_and(&is_present))
            .count()
            > ids.len()
    };
    let ids = voters.keys().copied().collect();
    if effective.get_joint_config().iter().all(can_elect) || !can_elect(&ids) {
        return Ok(None);
    }
    if let Some(index) = first_unapplied {
        log.save_committed(&encode(&marker.last).map_err(unreadable)?)?;
        log.truncate_from(index)?;
    }
    // Former voters stay as learners. The next leader removes them, and that entry tells all other nodes who votes.
    let nodes: BTreeMap<_, _> = effective
        .nodes()
        .chain(voters)
        .map(|(id, node)| (*id, node.clone()))
        .collect();
    let membership = StoredMembership::new(marker.last, Membership::new(vec![ids], nodes));
    encode(&Marker { membership, ..marker })
        .map(Some)
        .map_err(unreadable)
}

fn unreadable(error: postcard::Error) -> ConsensusError {
    ConsensusError::Start(format!("Raft's membership cannot be read: {error}"))
}
