//! Validates other nodes' messages before openraft sees them.
//!
//! openraft trusts its peers: it compares only log ids, takes voters from entries, and truncates its log on
//! request. So [`Guard`] checks each request against this node's log and application, and [`responses`]
//! checks each response against its request. If a leader sends unacceptable entries, its messages are refused
//! for a while, or for its whole term.

mod decode;
mod entries;
mod error;
pub(crate) mod refused_leaders;
pub(crate) mod responses;
pub(crate) mod sender_locks;
pub(crate) mod terms;

pub use error::{HandleError, MAX_BODY};

use crate::guard::refused_leaders::RefusedLeaders;
use crate::guard::sender_locks::SenderLocks;
use crate::guard::terms::highest_term;
use crate::interface::application::{Application, Refusal, Retry};
use crate::storage::types::{Entry, LogId, PreVote, SnapshotMessage, TypeConfig, Vote, VoteRequest, log_id};
use decode::parse;
use e2l_store::RaftLog;
use openraft::raft::AppendEntriesRequest;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use tokio::time::Instant;

/// Validates other nodes' requests against this node's log, vote and application.
pub struct Guard {
    application: Arc<dyn Application>,
    log: RaftLog,
    /// Index of the last entry applied.
    applied: Arc<AtomicU64>,
    /// The highest index that Raft is known to have committed. The stored commit index can lag behind,
    /// because Raft writes it only when it applies the entries.
    passed_commit: AtomicU64,
    refused: RefusedLeaders,
    voters: BTreeSet<u64>,
    /// One lock per leader, held while this node fetches the blocks up to that leader's snapshot.
    fetching: SenderLocks,
}

/// A validated `AppendEntries` request, ready for Raft.
pub struct ValidatedAppend {
    /// The request, without the entries that are committed here or cannot be validated yet.
    pub request: AppendEntriesRequest<TypeConfig>,
    /// Whether entries were cut off, because this node must execute more before it can validate them.
    pub is_partial: bool,
    /// The id of the sender's last entry that this node has, once Raft accepts the request.
    pub reaches: Option<LogId>,
}

impl Guard {
    /// Creates a node's guard. `applied` tracks the index of the node's last applied entry.
    pub(crate) fn new(
        application: Arc<dyn Application>,
        log: RaftLog,
        applied: Arc<AtomicU64>,
        voters: BTreeSet<u64>,
    ) -> Self {
        Self {
            application,
            log,
            applied,
            passed_commit: AtomicU64::new(0),
            refused: RefusedLeaders::default(),
            voters,
            fetching: SenderLocks::default(),
        }
    }

    /// Index of the last entry applied.
    pub fn applied(&self) -> u64 {
        self.applied.load(Ordering::Acquire)
    }

    /// Records that Raft has committed this entry.
    pub fn saw_commit(&self, commit: Option<LogId>) {
        self.passed_commit
            .fetch_max(commit.map_or(0, |id| id.index), Ordering::AcqRel);
    }

    fn check_vote(&self, sender: u64, vote: &Vote) -> Result<(), HandleError> {
        let named = vote.leader_id.node_id;
        if named != sender {
            return Err(HandleError::OtherCandidate { sender, named });
        }
        if !self.voters.contains(&sender) {
            return Err(HandleError::NotAVoter(sender));
        }
        let own = self.own_vote()?.map_or(0, |own| own.leader_id.term);
        let highest = highest_term(own, self.application.slowest_clock_nano());
        let found = vote.leader_id.term;
        if found > highest {
            return Err(HandleError::Term { found, highest });
        }
        Ok(())
    }

    /// Checks that `vote` names the sender as an elected leader, and that the sender is not being refused
    /// because of its earlier messages.
    pub fn check_leader(&self, sender: u64, vote: &Vote) -> Result<(), HandleError> {
        self.check_vote(sender, vote)?;
        if !vote.committed {
            return Err(HandleError::Malformed(
                "a leader's message carries a vote that no majority has granted".to_owned(),
            ));
        }
        self.check_heard(sender, vote.leader_id.term)
    }

    /// Decodes and validates a vote request.
    pub fn vote(&self, sender: u64, body: &[u8]) -> Result<VoteRequest, HandleError> {
        let request: VoteRequest = parse(body)?;
        self.check_vote(sender, &request.vote)?;
        // Given a vote that is marked as committed, Raft would follow the sender without an election.
        if request.vote.committed {
            return Err(HandleError::Malformed(
                "a vote request claims that the election is already won".to_owned(),
            ));
        }
        Ok(request)
    }

    /// Decodes a pre-vote request, and checks that its sender is a voter.
    pub fn poll(&self, sender: u64, body: &[u8]) -> Result<PreVote, HandleError> {
        match self.voters.contains(&sender) {
            true => parse(body),
            false => Err(HandleError::NotAVoter(sender)),
        }
    }

    /// Decodes a snapshot message, and checks that its sender is a leader.
    pub fn snapshot(&self, sender: u64, body: &[u8]) -> Result<SnapshotMessage, HandleError> {
        let message: SnapshotMessage = parse(body)?;
        self.check_leader(sender, &message.vote)?;
        Ok(message)
    }

    /// Catches the ledger up to the block that a snapshot points to, and returns the id of that block's log
    /// entry.
    ///
    /// One sender's snapshots are handled one at a time, because each fetch may hold a large response in
    /// memory. Different senders do not wait for each other.
    pub async fn point(&self, message: &SnapshotMessage) -> Result<LogId, HandleError> {
        let sender = message.vote.leader_id;
        let _turn = self.fetching.take(sender.node_id).await;
        let (height, header) = (message.pointer.height, message.pointer.header);
        let checked = self.application.catch_up(height, header).await;
        let last = log_id(&checked.map_err(|why| HandleError::Pointer { height, why })?);
        // Refuse a block that another leader has ordered in the sender's term or later. This node's log would
        // end with an entry newer than its vote, so entries that it creates next could have a lower term.
        if last.leader_id != sender && last.leader_id.term >= sender.term {
            let why = format!(
                "that block was ordered by {}, after the sender's election",
                last.leader_id
            );
            return Err(HandleError::Pointer { height, why });
        }
        Ok(last)
    }

    /// Checks that it is safe to install a snapshot that ends at `last`. Raft lets a snapshot replace any
    /// entry, so the snapshot must obey the same rules as an `AppendEntries` request.
    ///
    /// Returns whether the snapshot is new. Raft must not see an old one: it would take `last` for an entry
    /// of its log, and might try to apply entries that it lacks.
    pub fn check_snapshot(&self, last: LogId, vote: &Vote) -> Result<bool, HandleError> {
        if Some(last) <= self.committed_id()? || self.is_outdated(vote)? {
            return Ok(false);
        }
        let replaces = last.index <= self.known_committed()?
            || self.held(last.index)?.is_some_and(|held| held.log_id != last);
        if replaces {
            self.check_replaceable(last.index, vote)?;
        }
        Ok(true)
    }

    /// Returns whether this node has stored a later vote than `vote`.
    fn is_outdated(&self, vote: &Vote) -> Result<bool, HandleError> {
        Ok(self.own_vote()?.is_some_and(|own| own > *vote))
    }

    /// The vote that this node has stored.
    pub fn own_vote(&self) -> Result<Option<Vote>, HandleError> {
        self.log.vote()?.map(|bytes| parse(&bytes)).transpose()
    }

    /// Decodes and validates an `AppendEntries` request or heartbeat. May block: it reads the log and calls
    /// the application.
    pub fn append(&self, sender: u64, body: &[u8]) -> Result<ValidatedAppend, HandleError> {
        let mut request = decode::decode_append(body)?;
        self.check_leader(sender, &request.vote)?;
        let term = request.vote.leader_id.term;
        let own = self.own_vote()?;
        if own > Some(request.vote) {
            // The sender is a deposed leader, whose log may legitimately differ from this node's. Empty the
            // request instead of checking it: Raft will only respond with this node's later vote.
            (request.prev_log_id, request.entries, request.leader_commit) = (None, Vec::new(), None);
        }
        let mut checked = self.check_entries(&request);
        let mut is_cut = false;
        if let Err(HandleError::Proposal(refusal)) = &checked
            && self.can_wait(refusal)
        {
            // One entry cannot be validated yet, so accept only the entries before it. The leader keeps
            // resending the rest.
            let first_early = refusal.index;
            request.entries.retain(|entry| entry.log_id.index < first_early);
            is_cut = true;
            checked = Ok(());
        }
        match checked {
            Err(error) if !matches!(error, HandleError::Store(_) | HandleError::Diverged(_)) => {
                let for_now =
                    matches!(&error, HandleError::Proposal(refusal) if refusal.retry != Retry::Never);
                self.refused.refuse(sender, term, for_now, Instant::now());
                tracing::warn!(leader = sender, term, %error, "refused this leader's entries: ignoring it for now, so that another is elected");
                Err(error)
            }
            checked => {
                checked?;
                // Validating a long request takes time, in which this node may have become leader and
                // committed entries. If its vote has changed, ignore the sender's commit id.
                let is_current = self.own_vote()? == own;
                request.leader_commit = self.committed(&request)?.filter(|_| is_current);
                let reaches = request.last_log_id();
                self.skip_committed(&mut request)?;
                Ok(ValidatedAppend {
                    request,
                    is_partial: is_cut,
                    reaches,
                })
            }
        }
    }

    /// Makes a request that begins among the committed entries begin after the last of them. openraft accepts
    /// any id at a committed index, and would wait forever for an invented entry to reach the disk.
    fn skip_committed(&self, request: &mut AppendEntriesRequest<TypeConfig>) -> Result<(), HandleError> {
        if request.last_log_id().is_some()
            && let Some(committed) = self.committed_id()?
            && request
                .prev_log_id
                .is_none_or(|previous| previous.index <= committed.index)
        {
            request.prev_log_id = Some(committed);
            request
                .entries
                .retain(|entry| entry.log_id.index > committed.index);
        }
        Ok(())
    }

    /// Returns whether a refused block proposal has merely arrived too early.
    fn can_wait(&self, refusal: &Refusal) -> bool {
        match refusal.retry {
            Retry::Never | Retry::Later => false,
            Retry::WhenApplied => refusal.index > self.applied().saturating_add(1),
            Retry::Soon => true,
        }
    }

    /// Returns the leader's commit id, limited to entries that the request or the log really contains.
    /// openraft accepts any commit id, stores it, and stops when it cannot apply the missing entries.
    fn committed(&self, request: &AppendEntriesRequest<TypeConfig>) -> Result<Option<LogId>, HandleError> {
        let Some((claimed, reach)) = request.leader_commit.zip(request.last_log_id()) else {
            return Ok(None);
        };
        let known = self.known_committed()?;
        if claimed.index.min(reach.index) <= known {
            // The commit index is not new, so drop the id. If the id had a later term, openraft would move
            // its commit index backwards, and stop.
            return Ok(None);
        }
        if let Some(previous) = request.prev_log_id.filter(|previous| previous.index > known)
            && self
                .held(previous.index)?
                .is_none_or(|held| held.log_id != previous)
        {
            // Raft will report a conflict, but would still keep the commit id for later.
            return Ok(None);
        }
        if claimed.index > reach.index {
            // The leader has committed entries that this node has yet to receive. Commit no further than the
            // request reaches.
            return Ok((claimed.leader_id >= reach.leader_id).then_some(reach));
        }
        let sent = request.entries.iter().map(|entry| entry.log_id);
        let sent = sent
            .chain(request.prev_log_id)
            .find(|id| id.index == claimed.index);
        let held = match sent {
            Some(id) => Some(id),
            None => self.held(claimed.index)?.map(|entry| entry.log_id),
        };
        Ok(held.filter(|id| *id == claimed))
    }

    /// Reads the log entry at `index`.
    fn held(&self, index: u64) -> Result<Option<Entry>, HandleError> {
        let held = self.log.entries(index..index.saturating_add(1))?;
        held.first().map(|(_, bytes)| parse(bytes)).transpose()
    }

    fn check_heard(&self, leader: u64, term: u64) -> Result<(), HandleError> {
        if self.refused.refuses(leader, term, Instant::now()) {
            return Err(HandleError::RefusedLeader { leader, term });
        }
        Ok(())
    }

    /// Returns the highest index that this node knows to be committed.
    fn known_committed(&self) -> Result<u64, HandleError> {
        let noted = self.noted_commit()?.map_or(0, |noted| noted.index);
        Ok(noted
            .max(self.applied())
            .max(self.passed_commit.load(Ordering::Acquire)))
    }

    fn noted_commit(&self) -> Result<Option<LogId>, HandleError> {
        self.log.committed()?.map_or(Ok(None), |bytes| parse(&bytes))
    }

    /// Id of the last entry that is known to be committed.
    fn committed_id(&self) -> Result<Option<LogId>, HandleError> {
        let index = self.known_committed()?;
        if let Some(noted) = self.noted_commit()?.filter(|noted| noted.index >= index) {
            return Ok(Some(noted));
        }
        match self.held(index)? {
            Some(entry) => Ok(Some(entry.log_id)),
            None => self.log.purged()?.map(|(_, id)| parse(&id)).transpose(),
        }
    }
}
