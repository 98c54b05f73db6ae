//! Validates the entries of an `AppendEntries` request: their order, and their consistency with the stored
//! log.

use super::{Guard, HandleError, MAX_BODY};
use crate::interface::application::{Incoming, Refusal, Retry};
use crate::storage::types::{Entry, EntryPayload, LeaderId, LogId, TypeConfig, Vote, proposal};
use openraft::raft::AppendEntriesRequest;

/// Largest block proposal, in bytes. It is below [`MAX_BODY`] so that a later leader can replicate it in one
/// message.
const MAX_PROPOSAL: usize = MAX_BODY - (4 << 20);

/// How far a follower's log may grow beyond its last applied entry, in entries.
const MAX_UNAPPLIED: u64 = 1024;

impl Guard {
    /// Checks all entries of a message. If the error is [`HandleError::Proposal`], the entries before the
    /// refused entry are acceptable.
    pub(super) fn check_entries(
        &self,
        request: &AppendEntriesRequest<TypeConfig>,
    ) -> Result<(), HandleError> {
        let present = request.vote.leader_id;
        let mut index = 0;
        if let Some(previous) = &request.prev_log_id {
            self.check_previous(previous, &request.vote)?;
            index = previous.index.checked_add(1).ok_or(HandleError::Order {
                index: u64::MAX,
                term: present.term,
                why: "there is no index after it",
            })?;
        }
        let mut below = request.prev_log_id.map(|previous| previous.leader_id);
        let committed = self.committed_id()?;
        let mut fresh = Vec::new();
        for entry in &request.entries {
            // Raft does not compare ids at a committed index, so the message may have lied about the
            // preceding entry. If that entry is the last committed one, use its stored id.
            let held_below = committed.filter(|id| id.index.saturating_add(1) == index);
            below = held_below.map(|id| id.leader_id).or(below);
            check_order(entry, index, below, present).map_err(|why| HandleError::Order {
                index: entry.log_id.index,
                term: entry.log_id.leader_id.term,
                why,
            })?;
            (index, below) = (index.saturating_add(1), Some(entry.log_id.leader_id));
            if self.is_fresh(entry, &request.vote)? {
                fresh.push(entry);
            }
        }
        if fresh.is_empty() {
            return Ok(());
        }
        let limit = self.applied().saturating_add(MAX_UNAPPLIED);
        let (near, too_far) = fresh.split_at(fresh.partition_point(|entry| entry.log_id.index <= limit));
        self.check_fresh(present, near)?;
        too_far.first().map_or(Ok(()), |entry| {
            Err(HandleError::Proposal(Refusal {
                index: entry.log_id.index,
                why: format!("it is more than {MAX_UNAPPLIED} entries above the last applied one"),
                retry: Retry::WhenApplied,
            }))
        })
    }

    /// Checks a message's `prev_log_id`. If this node has a different entry at that index, Raft would
    /// truncate the log there, so the entry must be replaceable.
    fn check_previous(&self, previous: &LogId, vote: &Vote) -> Result<(), HandleError> {
        let index = previous.index;
        if self.held(index)?.is_none_or(|held| held.log_id == *previous) || self.is_below_blocks(index) {
            return Ok(());
        }
        self.check_replaceable(index, vote)
    }

    /// Returns whether the entry is new to the log, so that Raft will append it. Fails if the entry conflicts
    /// with a stored entry that must not be replaced.
    fn is_fresh(&self, sent: &Entry, vote: &Vote) -> Result<bool, HandleError> {
        let index = sent.log_id.index;
        if self.log.last_index().max(self.log.purged_index()) < Some(index) {
            return Ok(true);
        }
        // If the stored entry is identical or was purged, Raft ignores the sent entry.
        let Some(held) = self.held(index)?.filter(|held| held != sent) else {
            return Ok(false);
        };
        let (has_same_id, is_own) = (
            held.log_id == sent.log_id,
            sent.log_id.leader_id == vote.leader_id,
        );
        if has_same_id && let Some((held, sent)) = proposal(&held).zip(proposal(sent)) {
            self.application.contradiction(held, sent);
        }
        if has_same_id && is_own {
            let term = vote.leader_id.term;
            return Err(HandleError::Equivocation { index, term });
        }
        if self.is_below_blocks(index) {
            // Raft ignores the entry. An honest leader may pass on such an entry from an earlier leader, but
            // never creates an entry at an index that is already applied.
            let applied = self.applied();
            return if is_own {
                Err(HandleError::Applied { index, applied })
            } else {
                Ok(false)
            };
        }
        if has_same_id {
            // An earlier leader has sent two payloads under one id, and Raft compares only ids.
            return Err(HandleError::Diverged(index));
        }
        self.check_replaceable(index, vote)?;
        Ok(true)
    }

    /// Returns whether the entry at `index` is applied, and is at or below the newest block's entry.
    fn is_below_blocks(&self, index: u64) -> bool {
        index <= self.applied() && index <= self.application.newest_block().ordered.index
    }

    /// Checks that Raft may truncate the log at `index`. Committed entries must stay. So must entries that
    /// the leader of `vote` has created in its current term, because this node has already acknowledged them.
    pub(super) fn check_replaceable(&self, index: u64, vote: &Vote) -> Result<(), HandleError> {
        if index <= self.known_committed()? {
            return Err(HandleError::Diverged(index));
        }
        let last = self.log.last_index().map(|last| self.held(last)).transpose()?;
        if last
            .flatten()
            .is_some_and(|last| last.log_id.leader_id == vote.leader_id)
        {
            let term = vote.leader_id.term;
            return Err(HandleError::Cut { index, term });
        }
        Ok(())
    }

    fn check_fresh(&self, leader: LeaderId, fresh: &[&Entry]) -> Result<(), HandleError> {
        let (applied, last) = (self.applied(), self.log.last_index().unwrap_or(0));
        let mut proposals = Vec::new();
        for entry in fresh {
            match &entry.payload {
                EntryPayload::Blank | EntryPayload::Membership(_) => {}
                EntryPayload::Normal(payload) => proposals.push(Incoming {
                    term: entry.log_id.leader_id.term,
                    index: entry.log_id.index,
                    payload: &payload.0,
                    is_inherited: entry.log_id.leader_id != leader,
                    applied,
                    last,
                }),
            }
        }
        if proposals.is_empty() {
            return Ok(());
        }
        Ok(self.application.validate(leader.node_id, &proposals)?)
    }
}

/// Checks an entry's index, size and term. `below` is the leader that created the preceding entry, and
/// `present` is the sender.
fn check_order(
    entry: &Entry,
    index: u64,
    below: Option<LeaderId>,
    present: LeaderId,
) -> Result<(), &'static str> {
    let leader = entry.log_id.leader_id;
    if entry.log_id.index != index {
        return Err("the index before it is missing");
    }
    if proposal(entry).is_some_and(|bytes| bytes.len() > MAX_PROPOSAL) {
        return Err("it is too large to be passed on");
    }
    if below.is_some_and(|below| leader.term < below.term) || leader.term > present.term {
        return Err("its term lies before that of the entry below, or after the leader's");
    }
    // openraft stops when it finds a term with two leaders.
    let is_other = |known: LeaderId| known.term == leader.term && known != leader;
    if below.is_some_and(is_other) || is_other(present) {
        return Err("its term had another leader");
    }
    Ok(())
}
