//! Why the guard refuses a message, and the size limits that its errors name.

use crate::interface::application::Refusal;
use e2l_store::StoreError;

/// Why a Raft message from another node is refused.
#[derive(Debug, thiserror::Error)]
pub enum HandleError {
    /// The sender's id in the message differs from the id in its TLS certificate.
    #[error("the message claims to be from node {claimed}, the certificate is that of node {authenticated}")]
    OtherSender {
        /// Id in the message.
        claimed: u64,
        /// Id that the certificate proves.
        authenticated: u64,
    },
    /// The vote in the message names a node other than the sender.
    #[error("node {sender} speaks for node {named}: a node leads and stands for election only for itself")]
    OtherCandidate {
        /// Id of the sender.
        sender: u64,
        /// Id that the vote names.
        named: u64,
    },
    /// The message cannot be decoded, or is contradictory.
    #[error("the message cannot be decoded: {0}")]
    Malformed(String),
    /// The message has too many bytes.
    #[error("the message has {0} bytes, at most {MAX_BODY} are accepted")]
    TooLarge(usize),
    /// The message has too many entries.
    #[error("the message has {0} entries, at most {MAX_ENTRIES} are accepted")]
    TooMany(usize),
    /// The message's term is implausibly high.
    #[error("term {found} is too far ahead of term {highest}, the highest that the voters' clocks allow")]
    Term {
        /// Term in the message.
        found: u64,
        /// Highest term that is accepted now.
        highest: u64,
    },
    /// An entry has the wrong index, term or leader, is too large, or tries to change the voters.
    #[error("entry {index} of term {term} does not follow: {why}")]
    Order {
        /// Index of the offending entry.
        index: u64,
        /// Term of the offending entry.
        term: u64,
        /// The rule that the entry breaks.
        why: &'static str,
    },
    /// An entry would replace an entry that this node has applied.
    #[error("entry {index} would replace one that is applied here (up to {applied})")]
    Applied {
        /// Index of the sent entry.
        index: u64,
        /// Last index applied.
        applied: u64,
    },
    /// The request would truncate entries that the same leader has sent in the same term.
    #[error(
        "at entry {index} the leader of term {term} would cut off entries that it has sent in this term: it contradicts itself"
    )]
    Cut {
        /// Index of the entry.
        index: u64,
        /// The leader's term.
        term: u64,
    },
    /// The leader has sent two different payloads under one log id (equivocation).
    #[error("entry {index} of term {term} is held here with another content: its leader contradicts itself")]
    Equivocation {
        /// Index of the entry.
        index: u64,
        /// Term of the entry.
        term: u64,
    },
    /// An earlier leader has given this node and the sender different logs.
    #[error(
        "entry {0} of this node's log is not the leader's, and Raft cannot replace it: replace this peer with `e2l peer replace`"
    )]
    Diverged(u64),
    /// The sender is not a voter of this Raft group.
    #[error("node {0} is not in this Raft group")]
    NotAVoter(u64),
    /// A snapshot points to a block that cannot be verified, or that was ordered after the sender's election.
    #[error("the snapshot's pointer to height {height} is not acceptable: {why}")]
    Pointer {
        /// Height that the snapshot points to.
        height: u64,
        /// Why the snapshot is refused.
        why: String,
    },
    /// The application refuses a block proposal.
    #[error("a proposal is not acceptable: {0}")]
    Proposal(#[from] Refusal),
    /// Earlier entries of the same leader were refused.
    #[error(
        "node {leader} sent entries in term {term} that were refused: it is ignored now, another must lead"
    )]
    RefusedLeader {
        /// Id of the leader.
        leader: u64,
        /// Term in which it is refused.
        term: u64,
    },
    /// The log cannot be read.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// Raft has stopped.
    #[error("ordering has stopped on this peer: {0}")]
    Stopped(String),
}

impl HandleError {
    /// Returns whether this node accepts no messages at all now. Such an error is not the sender's fault.
    pub fn is_unavailable(&self) -> bool {
        matches!(self, Self::Stopped(_))
    }
}

/// Largest accepted Raft message, in bytes.
pub const MAX_BODY: usize = 64 << 20;

/// Most entries in one message: four times what an honest leader sends. The limit keeps a malicious leader
/// from filling one node's log much faster than that node can replicate the entries to the others.
pub(super) const MAX_ENTRIES: usize = 256;
