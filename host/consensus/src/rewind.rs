//! Gives up the part of a log that comes after the ledger's newest block.
//!
//! Raft never takes back a committed entry. But a leader that lies can make honest nodes commit different entries, and
//! they would then refuse each other's logs for good. No block is ever given up: only entries above the newest one are.

use crate::application::{Application, OrderedAt};
use crate::error::ConsensusError;
use crate::log_standing::vote_of;
use crate::types::{Marker, TypeConfig, decode, encode, log_id, proposal};
use e2l_store::RaftLog;
use openraft::{Entry, LogId, Vote};
use tokio::sync::watch;

/// No node has this id.
pub(crate) const NOBODY: u64 = 0;
/// Most entries that a follower takes above that of its newest block. A node with more than half as many rewinds its log
/// instead of standing for election: its own entries must find room.
pub(crate) const MAX_ABOVE_BLOCK: u64 = 1024;

/// Why the log must be rewound, once something has found that it must.
#[derive(Default)]
pub(crate) struct Divergence(watch::Sender<Option<String>>);

impl Divergence {
    /// Notes a reason.
    pub fn report(&self, why: String) {
        self.0.send_replace(Some(why));
    }

    /// Waits for a reason.
    pub async fn reported(&self) -> String {
        let mut reported = self.0.subscribe();
        // The sender is `self`, so the channel stays open.
        let why = reported.wait_for(Option::is_some).await;
        why.ok().and_then(|why| why.clone()).unwrap_or_default()
    }

    /// The log was rewound.
    pub fn clear(&self) {
        self.0.send_replace(None);
    }
}

/// Whether the log has a block's entry. `is_meant` recognises the block's proposal. An entry that was purged last counts too.
pub(crate) fn holds(
    log: &RaftLog,
    ordered: &OrderedAt,
    is_meant: impl Fn(&[u8]) -> bool,
) -> Result<bool, ConsensusError> {
    let id = log_id(ordered);
    if let Some((_, bytes)) = log.entries(id.index..id.index.saturating_add(1))?.first() {
        let entry: Entry<TypeConfig> = decode(bytes)?;
        return Ok(entry.log_id == id && (id.index == 0 || proposal(&entry).is_some_and(is_meant)));
    }
    let purged = log.purged()?.map(|(_, id)| decode::<LogId<u64>>(&id));
    Ok(purged.transpose()? == Some(id))
}

/// Makes the entry of the newest block the last of the log, and the last that is applied. Raft must not run.
///
/// The order of the writes lets a node start after a crash between any two of them: see [`finish_rewind`].
pub(crate) async fn rewind(log: &RaftLog, application: &dyn Application) -> Result<(), ConsensusError> {
    // The node takes back what it has confirmed in this term, so it leaves the term.
    let term = vote_of(log)?.leader_id.term.saturating_add(1);
    log.save_vote(&encode(&Vote::new(term, NOBODY))?)?;

    let block = application.newest_block();
    let last = log_id(&block.ordered);
    let has_block = holds(log, &block.ordered, |bytes| {
        application.is_proposal_of(block.height, bytes)
    })?;
    if !has_block {
        log.note_height(block.height)?;
    }
    log.save_committed(&encode(&Some(last))?)?;
    log.point_to(last.index)?;
    let marker = encode(&Marker { last: Some(last) })?;
    application.go_on_at(marker).await?;

    if has_block {
        // The entries below stay: other nodes may need them.
        return Ok(log.truncate_from(last.index.saturating_add(1))?);
    }
    Ok(log.reset_to(last.index, &encode(&last)?)?)
}

/// Completes a rewind that a crash has interrupted: the log has another entry in the place of the last applied one. Raft must not run.
pub(crate) fn finish_rewind(log: &RaftLog, applied: LogId<u64>) -> Result<(), ConsensusError> {
    if let Some((_, bytes)) = log
        .entries(applied.index..applied.index.saturating_add(1))?
        .first()
        && decode::<Entry<TypeConfig>>(bytes)?.log_id != applied
    {
        log.reset_to(applied.index, &encode(&applied)?)?;
    }
    Ok(())
}
