//! Chooses the base: the block from which a ledger goes on after a fork, a lying peer or lost disks.
//!
//! Each signer of the resume reports its peer's chain, and we follow these chains upwards. Where they
//! diverge, we take the branch that has a quorum certificate of the highest epoch. If no branch has a
//! certificate, we take the branch that most signers have signed. We stop at a tie.
//!
//! A final block has a quorum's signatures, and a resume needs two thirds of the actors. These sets overlap,
//! so at least one signer reports each final block. Without a fork, the base is therefore at or above every
//! final block. The exception is a configuration change that only one signer has, without its quorum
//! certificate: the other signers cannot check that change.

use crate::Policy;
use crate::chain::{BlockId, Header};
use crate::configuration::Configuration;
use std::collections::BTreeMap;

/// What one signer of a resume reports about its own peer.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub struct Report {
    /// The highest block that the peer's key has signed. `None` if there is none, or the signer file is lost.
    pub signed: Option<BlockId>,
    /// The block of the peer's newest quorum certificate, or the genesis. The caller has verified that
    /// certificate.
    pub last_final: BlockId,
}

/// Why a resume cannot be signed.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum ResumeError {
    /// A reported block, or one of its ancestors, is not available.
    #[error("block {}, {}, is not known here: fetch it, or leave out the actor that reports it", .0.height, .0.digest)]
    UnknownBlock(BlockId),
    /// The reports have no common ancestor, or there are none.
    #[error("the reports are not about one network")]
    NoCommonBlock,
    /// Fewer than two thirds of the base's voters sign.
    #[error("{signers} voters at block {height} sign the resume, and {required} must")]
    TooFewSigners {
        /// Height of the base.
        height: u64,
        /// How many of the base's voters sign.
        signers: usize,
        /// How many of the base's voters must sign.
        required: usize,
    },
    /// The signing key has signed a higher block than the one in its peer's report.
    #[error("this peer has signed another block since its report: begin the resume again")]
    OutdatedReport,
}

/// The support that the reports give to a block and its descendants. Stronger support compares as greater.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Weight {
    /// The number of signers that have signed one of the blocks. None of the blocks has a quorum certificate.
    Signed(usize),
    /// One of the blocks has a quorum certificate of this epoch.
    Final(u64),
}

impl Weight {
    fn and(self, other: Self) -> Self {
        match (self, other) {
            (Self::Signed(one), Self::Signed(other)) => Self::Signed(one + other),
            _ => self.max(other),
        }
    }
}

/// A reported block, or an ancestor of one.
#[derive(Default)]
struct Node {
    /// How many signers report this block as their highest signed one.
    signed: usize,
    is_final: bool,
    /// For each child block: its weight, and the base that results from following it.
    children: Vec<(Weight, Header)>,
}

impl Node {
    /// Returns the total weight of this block and its descendants, and the base that results from following
    /// it.
    fn resolve(self, header: Header) -> (Weight, Header) {
        let own = match self.is_final {
            true => Weight::Final(header.group.epoch),
            false => Weight::Signed(self.signed),
        };
        let weights = || self.children.iter().map(|(weight, _)| *weight);
        let (total, heaviest) = (weights().fold(own, Weight::and), weights().max());
        let mut followed = self
            .children
            .into_iter()
            .filter(|(weight, _)| Some(*weight) == heaviest);
        match (followed.next(), followed.next()) {
            (Some((_, end)), None) => (total, end),
            _ => (total, header),
        }
    }
}

/// Chooses the base of a resume from its signers' reports, which are keyed by actor. `header` looks up the
/// reported blocks and their ancestors.
///
/// Two thirds of the base's voters must sign. If the base changes the configuration, two thirds of the new
/// voters must sign, because they could have made later blocks final on their own. If such a base is final,
/// the old voters need not sign.
///
/// # Errors
/// A block is unknown, or the signers are too few.
pub fn choose_base(
    reports: &BTreeMap<String, Report>,
    header: impl Fn(BlockId) -> Option<Header>,
) -> Result<Header, ResumeError> {
    let base = walk(reports, header)?;
    check_signers(reports, &base, base.next_configuration())?;
    if reports.values().all(|report| report.last_final != base.id) {
        check_signers(reports, &base, &base.configuration)?;
    }
    Ok(base)
}

/// Finds the base by visiting the reported blocks and their ancestors, from the highest block down to the
/// last common one. At most two blocks per report are held in memory.
fn walk(
    reports: &BTreeMap<String, Report>,
    header: impl Fn(BlockId) -> Option<Header>,
) -> Result<Header, ResumeError> {
    let mut frontier = BTreeMap::<BlockId, Node>::new();
    for report in reports.values() {
        frontier.entry(report.last_final).or_default().is_final = true;
        if let Some(signed) = report.signed {
            frontier.entry(signed).or_default().signed += 1;
        }
    }
    loop {
        let (block, node) = frontier.pop_last().ok_or(ResumeError::NoCommonBlock)?;
        let header = header(block).ok_or(ResumeError::UnknownBlock(block))?;
        let parent = header.parent();
        let (weight, end) = node.resolve(header);
        if frontier.is_empty() {
            return Ok(end);
        }
        let parent = parent.ok_or(ResumeError::NoCommonBlock)?;
        frontier.entry(parent).or_default().children.push((weight, end));
    }
}

fn check_signers(
    reports: &BTreeMap<String, Report>,
    base: &Header,
    configuration: &Configuration,
) -> Result<(), ResumeError> {
    let signers = configuration
        .voters
        .keys()
        .filter(|actor| reports.contains_key(*actor))
        .count();
    let required = Policy::TwoThirds.required(configuration.voters.len());
    if signers < required {
        return Err(ResumeError::TooFewSigners {
            height: base.id.height,
            signers,
            required,
        });
    }
    Ok(())
}
