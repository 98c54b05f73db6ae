use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

/// Whether an actor votes: its peer orders and endorses blocks, and its administrators vote on governance
/// proposals. The variants' names are the usual ones in Raft implementations.
#[derive(Debug, Clone, Copy, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Suffrage {
    /// An auditor, which reads and verifies everything but does not vote.
    Nonvoter,
    /// A voter.
    Voter,
    /// An actor that is admitted as a voter. It votes from the height after the one at which its peer reports
    /// that it is ready.
    Staging,
}
