//! A node's view of who the leader is.

use openraft::ServerState;
use std::cmp::Ordering;
use std::fmt;

/// A node's current Raft role.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum RaftRole {
    /// Proposes and replicates entries.
    Leader,
    /// Accepts a leader's entries.
    Follower,
    /// Stands for election.
    Candidate,
    /// Accepts a leader's entries, but does not vote.
    Learner,
}

impl From<ServerState> for RaftRole {
    fn from(state: ServerState) -> Self {
        match state {
            ServerState::Leader => Self::Leader,
            ServerState::Follower => Self::Follower,
            ServerState::Candidate => Self::Candidate,
            _ => Self::Learner,
        }
    }
}

impl fmt::Display for RaftRole {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Leader => "leader",
            Self::Follower => "follower",
            Self::Candidate => "candidate",
            Self::Learner => "learner",
        })
    }
}

/// A node's view of the current term and its leader.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Leadership {
    /// The current term.
    pub term: u64,
    /// This node's role in the term.
    pub role: RaftRole,
    /// The leader's id. `None` if the leader is unknown, or was silent for longer than the election timeout.
    pub leader: Option<u64>,
}

impl Default for Leadership {
    fn default() -> Self {
        Self {
            term: 0,
            role: RaftRole::Follower,
            leader: None,
        }
    }
}

impl Leadership {
    /// Whether this node leads.
    pub fn is_leader(&self) -> bool {
        self.role == RaftRole::Leader
    }

    /// Returns whether this node's leadership in `term` has ended. `self` may be older than that leadership,
    /// so an earlier term or the role of candidate does not mean that it has ended.
    pub(crate) fn has_ended(&self, term: u64) -> bool {
        match self.term.cmp(&term) {
            Ordering::Less => false,
            Ordering::Equal => matches!(self.role, RaftRole::Follower | RaftRole::Learner),
            Ordering::Greater => true,
        }
    }
}
