//! Why the guard refuses a message.

use super::MAX_BODY;
use super::decode::MAX_ENTRIES;
use crate::application::Refusal;
use e2l_store::StoreError;

/// Why a message is refused.
#[derive(Debug, thiserror::Error)]
pub enum HandleError {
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
    /// Too many entries.
    #[error("the message has {0} entries, at most {MAX_ENTRIES} are accepted")]
    TooMany(usize),
    /// A term far ahead.
    #[error("term {found} is too far ahead of term {highest}, the highest that the voters' clocks allow")]
    Term {
        /// Term in the message.
        found: u64,
        /// Highest term that is accepted now.
        highest: u64,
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
    /// Two contents for one place in the log.
    #[error("entry {index} of term {term} is held here with another content: its leader tells two stories")]
    TwoStories {
        /// Its index.
        index: u64,
        /// Its term.
        term: u64,
    },
    /// An earlier leader has given this node and the sender different logs.
    #[error(
        "entry {0} of this node's log is not the leader's, and Raft cannot replace it: replace this peer with `e2l peer replace`"
    )]
    Diverged(u64),
    /// Not a voter.
    #[error("node {0} is not in this Raft group")]
    NotAVoter(u64),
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

impl HandleError {
    /// Whether this node takes no message at all just now. Such an error says nothing about the message.
    pub fn is_unavailable(&self) -> bool {
        matches!(self, Self::Stopped(_))
    }
}
