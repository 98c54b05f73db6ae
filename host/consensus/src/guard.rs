//! Judges a message before Raft sees it. openraft trusts its leader: it compares log ids only, takes membership
//! from entries and truncates without asking.

mod error;
mod memberships;

pub use error::HandleError;

use crate::application::{Application, Incoming, NodeInfo};
use crate::elections::Poll;
use crate::electorates::{Electorates, MAX_TEXT};
use crate::network::SnapshotMessage;
use crate::participation::{Participation, SharedParticipation};
use crate::recent_entries::RecentEntries;
use crate::refused_leaders::RefusedLeaders;
use crate::types::{Marker, TypeConfig, decode, encode_entry, log_id};
use e2l_store::RaftLog;
use openraft::raft::{AppendEntriesRequest, VoteRequest};
use openraft::{Entry, EntryPayload, LeaderId, LogId, Membership, Vote};
use parking_lot::Mutex;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::{Instant, UNIX_EPOCH};

/// Largest message, bytes.
pub const MAX_BODY: usize = 64 << 20;
/// Largest proposal, in bytes. It is below [`MAX_BODY`] so that a later leader can send it on in one message.
const MAX_PROPOSAL: usize = MAX_BODY - (4 << 20);

/// The highest term that is accepted: the milliseconds since the Unix epoch. A huge term would end all elections. The bound must not depend on a
/// node's own term, or a liar could lift one honest node out of the others' reach step by step.
pub(crate) fn highest_term() -> u64 {
    let now = UNIX_EPOCH.elapsed().unwrap_or_default();
    u64::try_from(now.as_millis()).unwrap_or(u64::MAX / 2)
}

/// The guard.
pub struct Guard {
    application: Arc<dyn Application>,
    log: RaftLog,
    applied: Arc<AtomicU64>,
    /// Index up to which Raft was told to commit. It notes that in the log only after it has answered.
    told_committed: AtomicU64,
    refused: RefusedLeaders,
    participation: Arc<SharedParticipation>,
    /// Height from which on those vote that the last membership led to.
    electorate: AtomicU64,
    /// The last leader that has shown who voted for it.
    elected: Mutex<Option<LeaderId<u64>>>,
    recent: Arc<Mutex<RecentEntries>>,
}

/// What a node has of an entry that it is sent.
#[derive(PartialEq, Eq)]
enum Held {
    /// The same, or nothing that matters any more.
    Same,
    /// Nothing, or one that Raft cuts off.
    Nothing,
    /// Another content from the same leader.
    OtherStory,
}

/// Entries for Raft, and how many of the message's were left out.
pub struct Judged {
    /// The message, without them.
    pub request: AppendEntriesRequest<TypeConfig>,
    /// Whether the rest can be judged only when this node has executed more.
    pub is_partial: bool,
    /// Height from which on those vote that its memberships lead to.
    electorate: u64,
}

impl Judged {
    /// What the guard is told when Raft has [`taken`](Guard::taken) it.
    pub fn electorate(&self) -> u64 {
        self.electorate
    }

    /// Up to where the log has what was sent, if Raft takes it.
    pub fn reaches(&self) -> Option<LogId<u64>> {
        let last = self.request.entries.last().map(|entry| entry.log_id);
        last.or(self.request.prev_log_id)
    }
}

impl Guard {
    /// Over the node's log and application, with the membership that its log has.
    pub fn new(
        application: Arc<dyn Application>,
        log: RaftLog,
        applied: Arc<AtomicU64>,
        participation: Arc<SharedParticipation>,
        recent: Arc<Mutex<RecentEntries>>,
    ) -> Self {
        Self {
            recent,
            electorate: AtomicU64::new(0),
            elected: Mutex::default(),
            participation,
            application,
            log,
            applied,
            told_committed: AtomicU64::new(0),
            refused: RefusedLeaders::default(),
        }
    }

    /// How far this node takes part.
    pub fn participation(&self) -> Participation {
        self.participation.get()
    }

    /// Changes how far this node takes part.
    pub fn participate(&self, participation: Participation) {
        self.participation.set(participation);
    }

    /// Raft has taken what was judged. Only now no older membership may come: a leader that looks for the end of this node's log
    /// sends later entries first, which Raft does not take.
    pub fn taken(&self, electorate: u64) {
        self.electorate.fetch_max(electorate, Ordering::AcqRel);
    }

    /// Raft has taken a message that commits the log up to this entry.
    pub fn saw_commit(&self, commit: Option<LogId<u64>>) {
        self.told_committed
            .fetch_max(commit.map_or(0, |id| id.index), Ordering::AcqRel);
    }

    /// Tells the guard the membership that Raft has.
    pub fn saw_membership(&self, membership: &Membership<u64, NodeInfo>) {
        let target = membership.get_joint_config().last();
        if let Some(from) = target.and_then(|ids| self.electorates().of(ids)) {
            self.electorate.fetch_max(from, Ordering::AcqRel);
        }
    }

    fn electorates(&self) -> Electorates {
        Electorates(self.application.electorates())
    }

    fn check_vote(&self, sender: u64, vote: &Vote<u64>) -> Result<(), HandleError> {
        if self.participation() == Participation::Waiting {
            return Err(HandleError::NotReady);
        }
        let named = vote.leader_id.node_id;
        if named != sender {
            return Err(HandleError::OtherCandidate { sender, named });
        }
        if !self.electorates().votes(sender) {
            return Err(HandleError::NotAVoter(sender));
        }
        let (found, highest) = (vote.leader_id.term, highest_term());
        if found > highest {
            return Err(HandleError::Term { found, highest });
        }
        Ok(())
    }

    /// Checks that a majority voted for the sender. Otherwise any node could claim to lead and displace the real leader.
    fn check_elected(&self, vote: &Vote<u64>) -> Result<(), HandleError> {
        let LeaderId {
            term,
            node_id: leader,
        } = vote.leader_id;
        if *self.elected.lock() == Some(vote.leader_id) {
            return Ok(());
        }
        let supporters = self.application.supporters(leader, term);
        let floor = self.electorate.load(Ordering::Acquire);
        if !vote.committed || !self.electorates().have_elected(floor, leader, &supporters) {
            return Err(HandleError::NotElected { leader, term });
        }
        *self.elected.lock() = Some(vote.leader_id);
        Ok(())
    }

    /// A request for a vote.
    pub fn vote(&self, sender: u64, body: &[u8]) -> Result<VoteRequest<u64>, HandleError> {
        let request: VoteRequest<u64> = parse(body)?;
        self.check_vote(sender, &request.vote)?;
        if self.participation() != Participation::Voting {
            return Err(HandleError::Rejoining);
        }
        Ok(request)
    }

    /// A question whether this node would vote for its sender.
    pub fn poll(&self, sender: u64, body: &[u8]) -> Result<Poll, HandleError> {
        let poll: Poll = parse(body)?;
        match self.participation() {
            Participation::Voting if self.electorates().votes(sender) => Ok(poll),
            Participation::Voting => Err(HandleError::NotAVoter(sender)),
            Participation::Following => Err(HandleError::Rejoining),
            Participation::Waiting => Err(HandleError::NotReady),
        }
    }

    /// A pointer.
    pub fn snapshot(&self, sender: u64, body: &[u8]) -> Result<SnapshotMessage, HandleError> {
        let message: SnapshotMessage = parse(body)?;
        self.check_vote(sender, &message.vote)?;
        self.check_elected(&message.vote)?;
        self.check_heard(sender, message.vote.leader_id.term)?;
        let marker: Marker = parse(&message.pointer.marker)?;
        let same =
            marker.last == message.meta.last_log_id && marker.membership == message.meta.last_membership;
        let index = marker.last.map_or(0, |last| last.index);
        if same && message.meta.snapshot_id.len() <= MAX_TEXT {
            return Ok(message);
        }
        Err(HandleError::Membership(index))
    }

    /// Whether what a pointer names is final, and lies where it says. Returns what is [`taken`](Self::taken) with it.
    pub async fn point(&self, message: &SnapshotMessage) -> Result<u64, HandleError> {
        let (height, header) = (message.pointer.height, message.pointer.header);
        let checked = self.application.check_point(height, header).await;
        let ordered = checked.map_err(|why| HandleError::Pointer { height, why })?;
        let (named, ordered) = (message.meta.last_log_id, log_id(&ordered));
        if named != Some(ordered) {
            return Err(HandleError::Place {
                named: named.map_or_else(|| "none".to_owned(), |named| named.to_string()),
                ordered: ordered.to_string(),
            });
        }
        let last_membership = &message.meta.last_membership;
        // What is final there may have changed who votes; now it is known.
        let electorate = self.electorates().sanction(
            last_membership.membership(),
            self.applied_membership().as_ref(),
            self.electorate.load(Ordering::Acquire),
        );
        electorate
            .filter(|_| last_membership.log_id().is_none_or(|since| since <= ordered))
            .ok_or(HandleError::Membership(ordered.index))
    }

    /// Entries or a heartbeat. May block: it reads the log and asks the application.
    pub fn append(&self, sender: u64, body: &[u8]) -> Result<Judged, HandleError> {
        let mut request: AppendEntriesRequest<TypeConfig> = parse(body)?;
        self.check_vote(sender, &request.vote)?;
        self.check_elected(&request.vote)?;
        let term = request.vote.leader_id.term;
        self.check_heard(sender, term)?;
        let mut checked = self.check_entries(&request);
        let mut is_cut = false;
        if let Err(HandleError::Proposal(refusal)) = &checked
            && refusal.is_early
            && refusal.index > self.applied.load(Ordering::Acquire).saturating_add(1)
        {
            // Those below it are taken. It is sent again, until they are applied.
            let first_early = refusal.index;
            request.entries.retain(|entry| entry.log_id.index < first_early);
            is_cut = true;
            checked = self.check_entries(&request);
        }
        match checked {
            Err(error) if !matches!(error, HandleError::Store(_)) => {
                let for_now = matches!(&error, HandleError::Proposal(refusal) if refusal.for_now);
                self.refused.refuse(sender, term, for_now, Instant::now());
                tracing::warn!(leader = sender, term, %error, "what this leader sends is refused: it is not heard for now");
                Err(error)
            }
            checked => {
                let (acceptable, electorate) = checked?;
                let is_partial = is_cut || acceptable < request.entries.len();
                request.entries.truncate(acceptable);
                request.leader_commit = self.committed(&request)?;
                Ok(Judged {
                    request,
                    is_partial,
                    electorate,
                })
            }
        }
    }

    /// What a leader calls committed, as far as this message or the log has just that entry. openraft takes a leader's word for any place,
    /// notes it on disk, and ends when it cannot apply what is not there.
    fn committed(
        &self,
        request: &AppendEntriesRequest<TypeConfig>,
    ) -> Result<Option<LogId<u64>>, HandleError> {
        let last = request.entries.last().map(|entry| entry.log_id);
        let Some((claimed, reach)) = request.leader_commit.zip(last.or(request.prev_log_id)) else {
            return Ok(None);
        };
        if claimed.index.min(reach.index) <= self.known_committed()? {
            // It says nothing new. openraft would go back to it if its term is a later one, and end.
            return Ok(None);
        }
        if claimed.index > reach.index {
            // The entries between are still to come.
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

    /// The entry that the log has at a place.
    fn held(&self, index: u64) -> Result<Option<Entry<TypeConfig>>, HandleError> {
        let held = self.log.entries(index..index.saturating_add(1))?;
        held.first().map(|(_, bytes)| parse(bytes)).transpose()
    }

    fn check_heard(&self, leader: u64, term: u64) -> Result<(), HandleError> {
        if self.refused.has(leader, term, Instant::now()) {
            return Err(HandleError::RefusedLeader { leader, term });
        }
        Ok(())
    }

    fn check_entries(&self, request: &AppendEntriesRequest<TypeConfig>) -> Result<(usize, u64), HandleError> {
        if let Some(previous) = &request.prev_log_id
            && self
                .held(previous.index)?
                .is_some_and(|held| held.log_id != *previous)
        {
            self.check_cut(previous.index, &request.vote)?;
        }
        let mut index = request
            .prev_log_id
            .map_or(Some(0), |previous| previous.index.checked_add(1))
            .ok_or(HandleError::Order {
                index: u64::MAX,
                term: request.vote.leader_id.term,
                why: "there is no index after it",
            })?;
        let mut below = request.prev_log_id.map(|previous| previous.leader_id);
        let committed = self.committed_id()?;
        let (mut fresh, mut retold) = (Vec::new(), Vec::new());
        let mut electorate = self.electorate.load(Ordering::Acquire);
        let mut acceptable = request.entries.len();
        for (place, entry) in request.entries.iter().enumerate() {
            let (found, found_term) = (entry.log_id.index, entry.log_id.leader_id.term);
            let order = |why| {
                Err(HandleError::Order {
                    index: found,
                    term: found_term,
                    why,
                })
            };
            if found != index {
                return order("the index before it is missing");
            }
            let (leader, present) = (entry.log_id.leader_id, request.vote.leader_id);
            // Raft accepts any id for a committed entry, so the message may have lied about the entry below.
            let held_below = committed.filter(|id| id.index.saturating_add(1) == found);
            below = below.max(held_below.map(|id| id.leader_id));
            if proposal(entry).is_some_and(|bytes| bytes.len() > MAX_PROPOSAL) {
                return order("it is too large to be passed on");
            }
            if below.is_some_and(|below| found_term < below.term) || found_term > present.term {
                return order("its term lies before that of the entry below, or after the leader's");
            }
            // openraft ends when it finds a term with two leaders.
            let is_other = |known: LeaderId<u64>| known.term == found_term && known != leader;
            if below.is_some_and(is_other) || is_other(present) {
                return order("its term had another leader");
            }
            (index, below) = (index.saturating_add(1), Some(leader));
            let held = self.compare(entry, &request.vote)?;
            if held == Held::OtherStory {
                retold.push(entry);
            }
            if held != Held::Same {
                let Some(from) = self.led_to(entry, &request.entries[..place], electorate)? else {
                    acceptable = place;
                    break;
                };
                electorate = from;
                fresh.push(entry);
            }
        }
        self.check_fresh(request.vote.leader_id, &fresh)?;
        self.retell(&retold)?;
        Ok((acceptable, electorate))
    }

    /// Overwrites entries with the current leader's version, where an earlier leader sent this node a different one.
    /// The log ids do not change, so Raft does not notice.
    fn retell(&self, entries: &[&Entry<TypeConfig>]) -> Result<(), HandleError> {
        for entry in entries {
            let bytes = encode_entry(entry).map_err(|error| HandleError::Malformed(error.to_string()))?;
            // The lock makes the disk and the cache change together.
            let mut recent = self.recent.lock();
            self.log.replace(entry.log_id.index, &bytes)?;
            recent.replace((*entry).clone());
            tracing::warn!(entry = %entry.log_id, "an earlier leader told this peer another story: the present one's counts");
        }
        Ok(())
    }

    /// Up to where the log is committed, as far as this node knows.
    fn known_committed(&self) -> Result<u64, HandleError> {
        let noted = self.noted_commit()?.map_or(0, |noted| noted.index);
        Ok(noted
            .max(self.applied.load(Ordering::Acquire))
            .max(self.told_committed.load(Ordering::Acquire)))
    }

    fn noted_commit(&self) -> Result<Option<LogId<u64>>, HandleError> {
        self.log.committed()?.map_or(Ok(None), |bytes| parse(&bytes))
    }

    /// Id of the last entry that is known to be committed.
    fn committed_id(&self) -> Result<Option<LogId<u64>>, HandleError> {
        let index = self.known_committed()?;
        if let Some(noted) = self.noted_commit()?.filter(|noted| noted.index >= index) {
            return Ok(Some(noted));
        }
        match self.held(index)? {
            Some(entry) => Ok(Some(entry.log_id)),
            None => self.log.purged()?.map(|(_, id)| parse(&id)).transpose(),
        }
    }

    /// Refuses to truncate entries that the current leader sent in its own term. An honest leader never asks for that.
    /// This node would lose entries that it has already confirmed.
    fn check_cut(&self, index: u64, vote: &Vote<u64>) -> Result<(), HandleError> {
        let last = self.log.last_index().map(|last| self.held(last)).transpose()?;
        let is_own = last
            .flatten()
            .is_some_and(|last| last.log_id.leader_id == vote.leader_id);
        if is_own && index > self.applied.load(Ordering::Acquire) {
            let term = vote.leader_id.term;
            return Err(HandleError::Cut { index, term });
        }
        Ok(())
    }

    /// What this node has at an entry's place.
    fn compare(&self, entry: &Entry<TypeConfig>, vote: &Vote<u64>) -> Result<Held, HandleError> {
        let index = entry.log_id.index;
        let applied = self.applied.load(Ordering::Acquire);
        if self.log.last_index().is_none_or(|last| index > last) {
            return Ok(Held::Nothing);
        }
        let Some(held) = self.held(index)? else {
            // Purged: it was applied, and Raft ignores it.
            return Ok(Held::Same);
        };
        if held.log_id == entry.log_id {
            if held.payload == entry.payload {
                return Ok(Held::Same);
            }
            return self.other_story(&held, entry, vote);
        }
        if index <= applied {
            let (held, sent) = (proposal(&held), proposal(entry));
            if (held.is_some() || sent.is_some())
                && !self.application.is_void(index, sent.unwrap_or_default())
            {
                return Err(HandleError::Applied { index, applied });
            }
            // A leader that lies can have nodes commit different entries in one place. Those of which no block comes change no ledger, and
            // Raft passes over what is committed.
            return Ok(Held::Same);
        }
        self.check_cut(index, vote)?;
        Ok(Held::Nothing)
    }

    /// One place in the log, and two contents: the leader of that term has lied to somebody. The present leader's story counts if it is another
    /// leader, and if nothing came of the story here. Otherwise two honest nodes would refuse each other for good.
    fn other_story(
        &self,
        held: &Entry<TypeConfig>,
        sent: &Entry<TypeConfig>,
        vote: &Vote<u64>,
    ) -> Result<Held, HandleError> {
        let (index, told) = (sent.log_id.index, proposal(sent));
        if let Some((held, sent)) = proposal(held).zip(told) {
            self.application.contradiction(held, sent);
        }
        // Raft has noted the membership of the one that is held.
        let is_membership = |entry: &Entry<TypeConfig>| matches!(entry.payload, EntryPayload::Membership(_));
        let is_retold = sent.log_id.leader_id != vote.leader_id;
        if is_retold && !is_membership(held) && !is_membership(sent) {
            if index > self.known_committed()? {
                return Ok(Held::OtherStory);
            }
            let is_applied = index <= self.applied.load(Ordering::Acquire);
            if is_applied && self.application.is_void(index, told.unwrap_or_default()) {
                return Ok(Held::Same);
            }
        }
        Err(HandleError::TwoStories {
            index,
            term: sent.log_id.leader_id.term,
        })
    }

    fn check_fresh(&self, leader: LeaderId<u64>, fresh: &[&Entry<TypeConfig>]) -> Result<(), HandleError> {
        let mut proposals = Vec::new();
        for entry in fresh {
            match &entry.payload {
                EntryPayload::Blank | EntryPayload::Membership(_) => {}
                EntryPayload::Normal(payload) => proposals.push(Incoming {
                    term: entry.log_id.leader_id.term,
                    index: entry.log_id.index,
                    payload: &payload.0,
                    is_inherited: entry.log_id.leader_id != leader,
                }),
            }
        }
        if proposals.is_empty() {
            return Ok(());
        }
        Ok(self.application.validate(leader.node_id, &proposals)?)
    }
}

/// The proposal that an entry holds, if it holds one.
fn proposal(entry: &Entry<TypeConfig>) -> Option<&[u8]> {
    match &entry.payload {
        EntryPayload::Normal(payload) => Some(&payload.0),
        EntryPayload::Blank | EntryPayload::Membership(_) => None,
    }
}

fn parse<'a, T: serde::Deserialize<'a>>(body: &'a [u8]) -> Result<T, HandleError> {
    decode(body).map_err(|error| HandleError::Malformed(error.to_string()))
}
