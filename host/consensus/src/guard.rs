//! Judges a message before Raft sees it. openraft trusts its leader: it compares log ids only, takes membership
//! from entries and truncates without asking (DESIGN section 3).

use crate::application::{Application, Incoming, NodeInfo, Refusal};
use crate::elections::Poll;
use crate::electorates::{Electorates, Sanction};
use crate::network::SnapshotMessage;
use crate::participation::{Participation, SharedParticipation};
use crate::recent_entries::RecentEntries;
use crate::refused_leaders::RefusedLeaders;
use crate::types::{Marker, TypeConfig, decode, encode_entry, log_id};
use e2l_store::{RaftLog, StoreError};
use openraft::raft::{AppendEntriesRequest, VoteRequest};
use openraft::{Entry, EntryPayload, LeaderId, LogId, Membership, Vote};
use parking_lot::Mutex;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};
use std::time::Instant;

/// How far a term may lie ahead of the highest one known: a huge one would end all elections.
pub(crate) const MAX_TERM_STEP: u64 = 1_000_000;
/// Largest message, bytes.
pub const MAX_BODY: usize = 64 << 20;

/// Why a message is refused.
#[derive(Debug, thiserror::Error)]
pub enum HandleError {
    /// This node has just been started.
    #[error("this node is finding out where it stands: ask again in a moment")]
    NotReady,
    /// This node may not vote.
    #[error("this node is on its way back into the group and does not vote")]
    Rejoining,
    /// The certificate is another node's.
    #[error("the message claims to be from node {claimed}, the certificate is that of node {authenticated}")]
    OtherSender {
        /// Id in the message.
        claimed: u64,
        /// Id of the certificate.
        authenticated: u64,
    },
    /// The content speaks for another node.
    #[error("node {sender} speaks for node {named}: a node leads and stands for election only for itself")]
    OtherCandidate {
        /// Who sent it.
        sender: u64,
        /// Whom it names.
        named: u64,
    },
    /// Not a message.
    #[error("the message cannot be decoded: {0}")]
    Malformed(String),
    /// Too long.
    #[error("the message has {0} bytes, at most {MAX_BODY} are accepted")]
    TooLarge(usize),
    /// A term far ahead.
    #[error("term {found} is too far ahead of term {known}")]
    Term {
        /// Term in the message.
        found: u64,
        /// Highest term known here.
        known: u64,
    },
    /// Entries with gaps or out of order.
    #[error("entry {index} of term {term} does not follow: {why}")]
    Order {
        /// Its index.
        index: u64,
        /// Its term.
        term: u64,
        /// What is wrong.
        why: &'static str,
    },
    /// An entry would replace one that is applied here.
    #[error("entry {index} would replace one that is applied here (up to {applied})")]
    Applied {
        /// Its index.
        index: u64,
        /// Last index applied.
        applied: u64,
    },
    /// An entry, or the place that it is to follow, would cut off entries that the same leader has sent.
    #[error(
        "at entry {index} the leader of term {term} would cut off entries that it has sent in this term: it tells two stories"
    )]
    Cut {
        /// Index of the entry.
        index: u64,
        /// The leader's term.
        term: u64,
    },
    /// Nobody has voted for the sender, as far as it shows.
    #[error("node {leader} does not show that a majority has voted for it in term {term}")]
    NotElected {
        /// The sender.
        leader: u64,
        /// The term.
        term: u64,
    },
    /// Two contents for one place in the log.
    #[error("entry {index} of term {term} is held here with another content: its leader tells two stories")]
    TwoStories {
        /// Its index.
        index: u64,
        /// Its term.
        term: u64,
    },
    /// A membership that governance has not decided on.
    #[error("entry {0} names a membership that governance has not decided on")]
    Membership(u64),
    /// Not a voter.
    #[error("node {0} does not vote under the configuration that this node has come to")]
    NotAVoter(u64),
    /// A pointer to another place in the log than that of its height.
    #[error("the snapshot's place in the log is {named}, and its height was ordered at {ordered}")]
    Place {
        /// The place that it names.
        named: String,
        /// The place that the block says.
        ordered: String,
    },
    /// A pointer that nobody proves.
    #[error("the snapshot's pointer to height {height} is not acceptable: {why}")]
    Pointer {
        /// The height it names.
        height: u64,
        /// What is wrong.
        why: String,
    },
    /// A proposal that must not be appended.
    #[error("a proposal is not acceptable: {0}")]
    Proposal(#[from] Refusal),
    /// Earlier entries of the same leader were refused.
    #[error(
        "node {leader} sent entries in term {term} that were refused: it is not heard now, another must lead"
    )]
    RefusedLeader {
        /// The leader.
        leader: u64,
        /// Its term.
        term: u64,
    },
    /// The log cannot be read.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// Raft has stopped.
    #[error("ordering has stopped on this peer: {0}")]
    Stopped(String),
}

/// The guard.
pub struct Guard {
    application: Arc<dyn Application>,
    log: RaftLog,
    applied: Arc<AtomicU64>,
    known_term: AtomicU64,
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
            known_term: AtomicU64::new(0),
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

    /// Tells the guard the term that Raft is in.
    pub fn saw_term(&self, term: u64) {
        self.known_term.fetch_max(term, Ordering::AcqRel);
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
        let (found, known) = (vote.leader_id.term, self.known_term.load(Ordering::Acquire));
        if found > known.saturating_add(MAX_TERM_STEP) {
            return Err(HandleError::Term { found, known });
        }
        Ok(())
    }

    /// Whether a majority has voted for who sends as a leader: any node can say that it leads, and the true leader would not be heard any
    /// more.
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
        if same {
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
        let electorate = self.sanction(
            last_membership.membership(),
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
        let mut checked = self.check_entries(sender, &request);
        let mut is_cut = false;
        if let Err(HandleError::Proposal(refusal)) = &checked
            && refusal.is_early
            && refusal.index > self.applied.load(Ordering::Acquire).saturating_add(1)
        {
            // Those below it are taken. It is sent again, until they are applied.
            let first_early = refusal.index;
            request.entries.retain(|entry| entry.log_id.index < first_early);
            is_cut = true;
            checked = self.check_entries(sender, &request);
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
        if claimed.index.min(reach.index) <= self.applied.load(Ordering::Acquire) {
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

    fn check_entries(
        &self,
        sender: u64,
        request: &AppendEntriesRequest<TypeConfig>,
    ) -> Result<(usize, u64), HandleError> {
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
        let (mut fresh, mut retold) = (Vec::new(), Vec::new());
        let mut electorate = self.electorate.load(Ordering::Acquire);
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
                match self.led_to(entry, electorate)? {
                    Some(from) => electorate = from,
                    None => {
                        self.check_fresh(sender, &fresh)?;
                        self.retell(&retold)?;
                        return Ok((place, electorate));
                    }
                }
                fresh.push(entry);
            }
        }
        self.check_fresh(sender, &fresh)?;
        self.retell(&retold)?;
        Ok((request.entries.len(), electorate))
    }

    /// Takes the leader's content of entries in place of what an earlier one has told only this node. Raft sees nothing of it: the places are
    /// the same.
    fn retell(&self, entries: &[&Entry<TypeConfig>]) -> Result<(), HandleError> {
        for entry in entries {
            let bytes = encode_entry(entry).map_err(|error| HandleError::Malformed(error.to_string()))?;
            // Whoever reads the log sees the old content or the new one.
            let mut recent = self.recent.lock();
            self.log.replace(entry.log_id.index, &bytes)?;
            recent.replace((*entry).clone());
            tracing::warn!(entry = %entry.log_id, "an earlier leader told this peer another story: the present one's counts");
        }
        Ok(())
    }

    /// Up to where the log is committed, as far as this node knows.
    fn known_committed(&self) -> Result<u64, HandleError> {
        let noted: Option<LogId<u64>> = match self.log.committed()? {
            Some(bytes) => parse(&bytes)?,
            None => None,
        };
        let noted = noted.map_or(0, |noted| noted.index);
        Ok(noted.max(self.applied.load(Ordering::Acquire)))
    }

    /// From which height on those vote that the membership leads to after an entry; `None` if that cannot be judged now. A
    /// membership that nothing known here allows may follow from a block that this node has still to execute; when it has
    /// executed all that come before the entry, it does not.
    fn led_to(&self, entry: &Entry<TypeConfig>, electorate: u64) -> Result<Option<u64>, HandleError> {
        let EntryPayload::Membership(membership) = &entry.payload else {
            return Ok(Some(electorate));
        };
        let index = entry.log_id.index;
        if let Some(from) = self.sanction(membership, electorate) {
            return Ok(Some(from));
        }
        if self.applied.load(Ordering::Acquire).saturating_add(1) >= index {
            return Err(HandleError::Membership(index));
        }
        Ok(None)
    }

    /// From which height on those vote that a membership leads to, which governance has decided on and which is no older than this
    /// electorate; `None` if it has not, as far as is known.
    fn sanction(&self, membership: &Membership<u64, NodeInfo>, electorate: u64) -> Option<u64> {
        match self.electorates().judge(membership, electorate) {
            Sanction::Decided(from) => Some(from),
            Sanction::Unknown => None,
        }
    }

    /// Raft cuts off all entries from one on that the leader's log does not have. What a leader has sent in its term is in its log, so that
    /// it never has to be cut off in that term; whoever was told to would know less after a restart than it has confirmed.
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

    fn check_fresh(&self, sender: u64, fresh: &[&Entry<TypeConfig>]) -> Result<(), HandleError> {
        let mut proposals = Vec::new();
        for entry in fresh {
            match &entry.payload {
                EntryPayload::Blank | EntryPayload::Membership(_) => {}
                EntryPayload::Normal(payload) => proposals.push(Incoming {
                    term: entry.log_id.leader_id.term,
                    index: entry.log_id.index,
                    payload: &payload.0,
                }),
            }
        }
        if proposals.is_empty() {
            return Ok(());
        }
        Ok(self.application.validate(sender, &proposals)?)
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
