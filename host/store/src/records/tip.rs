//! A summary of the ledger's newest block, with running totals over all blocks. The totals are stored with
//! each new block, so that a starting peer need not read the older blocks.

use borsh::{BorshDeserialize, BorshSerialize};
use e2l_ledger::{Block, Digest, Header};
use std::collections::BTreeMap;

/// A summary of the ledger's newest block.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Tip {
    /// Height of the block; 0 for the genesis.
    pub height: u64,
    /// The block's header.
    pub header: Header,
    /// Digest of the header. The next block's header must name this digest as its predecessor.
    pub header_digest: Digest,
    /// Digest of the block's proposal; at height 0, of the genesis. The next block proposal must name this
    /// digest as its predecessor.
    pub proposal_digest: Digest,
    /// Sums over all blocks up to this one.
    pub totals: Totals,
}

impl Tip {
    pub(crate) fn of(header: Header, header_digest: Digest, totals: Totals) -> Self {
        Self {
            totals,
            height: header.height,
            header_digest,
            proposal_digest: header.proposal,
            header,
        }
    }

    pub(crate) fn record(&self) -> Vec<u8> {
        // Writing to memory cannot fail.
        borsh::to_vec(&(self.height, self.header_digest, &self.totals)).unwrap_or_default()
    }
}

const DAY_NANO: i64 = 86_400_000_000_000;
/// Most daily samples in [`Totals`]. With eight, the oldest is at least a week old.
const MARKS: usize = 8;

/// Sums over all blocks up to a height. They only inform the operator, and no Merkle root covers them.
#[derive(Debug, Clone, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Totals {
    /// Number of transactions.
    pub transactions: u64,
    /// Bytes of envelopes before compression, by the sender's actor. A refused envelope counts for the leader
    /// that proposed it.
    pub submitted: BTreeMap<String, u64>,
    /// Samples of (block time, bytes submitted before that block), at least a day apart, the oldest first.
    marks: Vec<(i64, u64)>,
}

impl Totals {
    pub(crate) fn add(&mut self, block: &Block) {
        self.mark(block.header.time_nano);
        self.transactions += u64::from(block.header.transactions);
        for outcome in block.outcomes() {
            let sender = match outcome.refused {
                true => &block.proposal.header.leader,
                false => outcome.envelope.sender(),
            };
            *self.submitted.entry(sender.actor.clone()).or_default() += outcome.envelope.size() as u64;
        }
    }

    fn mark(&mut self, time_nano: i64) {
        if self
            .marks
            .last()
            .is_none_or(|(last, _)| time_nano.saturating_sub(*last) >= DAY_NANO)
        {
            self.marks.push((time_nano, self.bytes()));
            self.marks.drain(..self.marks.len().saturating_sub(MARKS));
        }
    }

    /// Bytes that all actors have submitted.
    pub fn bytes(&self) -> u64 {
        self.submitted.values().sum()
    }

    /// Returns the time of the oldest daily sample, about a week ago, and the bytes submitted since. The time
    /// is in nanoseconds since the Unix epoch. `None` before the first block.
    pub fn recent(&self) -> Option<(i64, u64)> {
        let (since, before) = self.marks.first()?;
        Some((*since, self.bytes().saturating_sub(*before)))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_the_last_week_is_recent() {
        let mut totals = Totals::default();
        assert_eq!(totals.recent(), None);
        for hour in 0..30 * 24 {
            totals.mark(hour * DAY_NANO / 24);
            *totals.submitted.entry("provider".to_owned()).or_default() += 10;
        }
        assert_eq!(totals.recent(), Some((22 * DAY_NANO, 8 * 24 * 10)));
    }
}
