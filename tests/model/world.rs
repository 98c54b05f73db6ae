//! The actors, and the blocks that Raft can offer.

use super::rules::{
    BlockId, Chain, Configuration, FinalityProof, Group, Header, Key, Policy, QuorumCertificate,
};
use crate::Scenario;
use e2l_ledger::Digest;
use std::collections::BTreeSet;
use std::sync::Arc;

/// The actor that lies.
pub const LIAR: char = 'L';

/// A block's number in [`World::blocks`]. The genesis is 0.
pub type Block = usize;

/// A set of blocks, with one bit for each.
pub type Blocks = u8;

/// Returns the signing key of an actor's peer in an epoch.
pub fn key(actor: char, epoch: u8) -> Key {
    let mut bytes = [epoch; 32];
    bytes[0] = actor as u8;
    Key(Digest(bytes))
}

pub fn configuration(actors: &str, epoch: u8) -> Arc<Configuration> {
    Arc::new(Configuration {
        epoch: epoch.into(),
        voters: actors
            .chars()
            .map(|actor| (actor.to_string(), key(actor, epoch)))
            .collect(),
        policy: Policy::TwoThirds,
    })
}

/// Builds a header that opens an epoch: the genesis if there is no parent, and otherwise a resume.
pub fn opening(parent: Option<&Header>, number: Block, configuration: Arc<Configuration>) -> Header {
    let id = BlockId {
        height: parent.map_or(0, |parent| parent.id.height + 1),
        digest: Digest([number as u8; 32]),
    };
    Header {
        id,
        parent: parent.map_or(Digest::ZERO, |parent| parent.id.digest),
        group: Group {
            epoch: configuration.epoch,
            opened_by: id,
        },
        opens: Some(configuration.clone()),
        configuration,
    }
}

/// Builds the header of an ordinary block, which Raft orders.
pub fn child(parent: &Header, number: Block, opens: Option<Arc<Configuration>>) -> Header {
    Header {
        id: BlockId {
            height: parent.id.height + 1,
            digest: Digest([number as u8; 32]),
        },
        parent: parent.id.digest,
        group: parent.next_group(),
        configuration: parent.next_configuration().clone(),
        opens,
    }
}

pub fn number(block: BlockId) -> Block {
    block.digest.0[0].into()
}

/// The headers from the genesis to a tip.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Ledger(pub Vec<Header>);

impl Chain for Ledger {
    fn tip(&self) -> Header {
        self.0.last().unwrap().clone()
    }

    fn header(&self, height: u64) -> Option<Header> {
        self.0.get(height as usize).cloned()
    }
}

impl Ledger {
    /// Builds a proof from `signers`' signatures of the tip, with all headers above the genesis.
    pub fn proof(&self, signers: BTreeSet<Key>) -> FinalityProof {
        let ancestors = self.0[1..self.0.len() - 1].to_vec();
        FinalityProof {
            ancestors,
            certificate: QuorumCertificate {
                header: self.tip(),
                signers,
            },
        }
    }
}

pub struct World {
    pub blocks: Vec<Header>,
    /// The honest actors, in order. Each runs the core.
    pub honest: Vec<char>,
    pub has_liar: bool,
    /// For each block, the set of itself and its ancestors.
    lineages: Vec<Blocks>,
    /// For each block, its voters: bit `i` for the honest actor `i`, and the next bit for the liar.
    voters: Vec<u8>,
}

impl World {
    /// A block with `*` changes the voters. An honest Raft offers one chain, and a lying one forks before and
    /// after the change.
    ///
    /// ```text
    /// honest:  0 ── 1* ── 2        with a liar:  0 ─┬─ 1* ─┬─ 2
    ///                                               │      └─ 3
    ///                                               └─ 4 ──── 5
    /// ```
    pub fn new(scenario: Scenario) -> Self {
        let has_liar = scenario.before.contains(LIAR);
        let parents: &[Block] = if has_liar { &[0, 1, 1, 0, 4] } else { &[0, 1] };
        let (mut blocks, mut lineages) = (vec![opening(None, 0, configuration(scenario.before, 0))], vec![1]);
        for (block, parent) in (1..).zip(parents) {
            let opens = (block == 1).then(|| configuration(scenario.after, 0));
            blocks.push(child(&blocks[*parent], block, opens));
            lineages.push(lineages[*parent] | 1 << block);
        }
        let actors = BTreeSet::from_iter(scenario.before.chars().chain(scenario.after.chars()));
        let voters = blocks.iter().map(|header| {
            let votes = actors
                .iter()
                .enumerate()
                .filter(|(_, actor)| header.configuration.has_key(&key(**actor, 0)));
            votes.map(|(place, _)| 1 << place).sum()
        });
        let honest = actors.iter().copied().filter(|actor| *actor != LIAR).collect();
        Self {
            voters: voters.collect(),
            blocks,
            honest,
            has_liar,
            lineages,
        }
    }

    /// Returns all blocks but the genesis.
    pub fn orderable(&self) -> std::ops::Range<Block> {
        1..self.blocks.len()
    }

    /// Returns the set of `block` and its ancestors.
    pub fn lineage(&self, block: Block) -> Blocks {
        self.lineages[block]
    }

    pub fn members(&self, blocks: Blocks) -> impl DoubleEndedIterator<Item = Block> + Clone + use<> {
        (0..self.blocks.len()).filter(move |block| blocks & 1 << block != 0)
    }

    /// Returns `blocks` together with their ancestors.
    pub fn with_ancestors(&self, blocks: Blocks) -> Blocks {
        self.members(blocks)
            .fold(0, |all, block| all | self.lineage(block))
    }

    pub fn conflict(&self, one: Block, other: Block) -> bool {
        self.lineage(one) & 1 << other == 0 && self.lineage(other) & 1 << one == 0
    }

    pub fn ledger(&self, tip: Block) -> Ledger {
        Ledger(
            self.members(self.lineage(tip))
                .map(|block| self.blocks[block].clone())
                .collect(),
        )
    }

    /// Returns the voters of `block`, with one bit for each actor.
    pub fn voters(&self, block: Block) -> u8 {
        self.voters[block]
    }

    /// Returns the liar's bit in a set of actors.
    pub fn liar(&self) -> u8 {
        u8::from(self.has_liar) << self.honest.len()
    }

    /// Returns the names of a set of actors.
    pub fn names(&self, actors: u8) -> impl Iterator<Item = char> {
        let names = self.honest.iter().copied().chain([LIAR]).enumerate();
        names
            .filter(move |(place, _)| actors & 1 << place != 0)
            .map(|(_, name)| name)
    }

    /// Returns the signing keys of a set of actors.
    pub fn keys(&self, actors: u8) -> BTreeSet<Key> {
        self.names(actors).map(|actor| key(actor, 0)).collect()
    }
}
