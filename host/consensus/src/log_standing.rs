//! Where a node's log stands before Raft is started on it, and markers compared.

use crate::error::ConsensusError;
use crate::types::{Marker, TypeConfig, decode, encode, proposal};
use e2l_store::{RaftLog, StoreError};
use openraft::{Entry, LogId, Vote};
use std::path::Path;

/// Where a log stands.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogStanding {
    /// Highest index that it is known to have held, or was about to be brought to.
    pub reach: Option<u64>,
    /// Index of the last entry with a proposal. 0 if the log holds none.
    pub last_proposal: u64,
    /// Index of the last entry that was purged.
    pub purged: Option<u64>,
    /// A height that the ledger had reached when that was purged, or later.
    pub height: u64,
    /// Height of the ledger's newest block, as it was noted last.
    pub executed: u64,
    /// Whether the node is on its way back into the group.
    pub rejoining: bool,
    purged_id: Option<LogId<u64>>,
}

/// Why a marker cannot be used.
#[derive(Debug, thiserror::Error)]
#[error("a Raft position cannot be read: {0}; the peers are of different releases, or one of them lies")]
pub struct BadMarker(#[from] postcard::Error);

impl LogStanding {
    /// Reads the log in `dir`, which nobody else has open.
    ///
    /// # Errors
    /// The log is damaged, or cannot be read now: [`StoreError::is_damage`] says which.
    pub fn read(dir: &Path) -> Result<Self, StoreError> {
        let log = RaftLog::open(dir)?;
        let purged = log.purged()?;
        let purged_id = match &purged {
            Some((_, marker)) => Some(decode(marker).map_err(|error| unreadable(dir, "purged", &error))?),
            None => None,
        };
        let height = log.height()?;
        let standing = Self {
            height: height.unwrap_or(0),
            executed: log.executed()?.0,
            reach: log.reach()?,
            last_proposal: last_proposal(&log)?,
            purged: purged.map(|(index, _)| index),
            rejoining: log.is_rejoining()?,
            purged_id,
        };
        // Each node appends entry 0 before it votes; nobody appends another without a vote.
        if standing.reach > Some(0) && !standing.rejoining {
            let why = "it is missing, and the log has entries that came after it";
            if log.vote()?.is_none() {
                return Err(unreadable(dir, "vote", &why));
            }
            if height.is_none() {
                return Err(unreadable(dir, "height", &why));
            }
        }
        Ok(standing)
    }

    /// Where a restored ledger goes on: where this node's own log begins. The
    /// ledger skips the blocks that it has already. No other node is asked, because it could make this one skip
    /// entries.
    ///
    /// # Errors
    /// It cannot be encoded.
    pub fn resume(&self) -> Result<Vec<u8>, BadMarker> {
        Ok(encode(&Marker { last: self.purged_id })?)
    }
}

/// See [`LogStanding::last_proposal`]. An entry that cannot be decoded counts as a proposal.
fn last_proposal(log: &RaftLog) -> Result<u64, StoreError> {
    let Some((first, last)) = log.first_index().zip(log.last_index()) else {
        return Ok(0);
    };
    for index in (first..=last).rev() {
        for (_, bytes) in log.entries(index..index.saturating_add(1))? {
            if !decode::<Entry<TypeConfig>>(&bytes).is_ok_and(|entry| proposal(&entry).is_none()) {
                return Ok(index);
            }
        }
    }
    Ok(0)
}

/// Index of the last entry that is applied at a marker; 0 for none.
///
/// # Errors
/// It is no marker.
pub fn marker_index(marker: &[u8]) -> Result<u64, BadMarker> {
    Ok(Marker::read(marker)?.last.map_or(0, |last| last.index))
}

/// Makes the log in `dir`, which is new, that of a node on its way back: it will not vote before it is told to.
///
/// # Errors
/// The log cannot be written.
pub fn begin_rejoining(dir: &Path) -> Result<(), ConsensusError> {
    Ok(RaftLog::open(dir)?.set_rejoining(true)?)
}

/// Reads the stored vote. A log without a vote is in term 0.
pub(crate) fn vote_of(log: &RaftLog) -> Result<Vote<u64>, ConsensusError> {
    Ok(log
        .vote()?
        .map(|bytes| decode(&bytes))
        .transpose()?
        .unwrap_or_default())
}

/// A node that led when it stopped does not lead when it starts: it would go on where its log ends now, and if
/// that is not where it ended, tell a second story in its own term.
pub(crate) fn step_down(log: &RaftLog, node_id: u64) -> Result<(), ConsensusError> {
    let mut vote = vote_of(log)?;
    if vote.committed && vote.leader_id.node_id == node_id {
        vote.committed = false;
        log.save_vote(&encode(&vote)?)?;
    }
    Ok(())
}

fn unreadable(dir: &Path, record: &str, why: &dyn std::fmt::Display) -> StoreError {
    StoreError::Corrupt {
        dir: dir.to_owned(),
        column: "meta",
        record: record.to_owned(),
        why: why.to_string(),
        remedy: "start the peer with --rejoin (docs/how-to/recovery.md)",
    }
}
