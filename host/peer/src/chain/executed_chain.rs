//! Adapts the ledger's blocks to the [`Chain`] trait of [`e2l_core`].

use e2l_core::Key;
use e2l_core::{BlockId, Chain, Configuration, FinalityProof, Group, QuorumCertificate, WINDOW};
use e2l_ledger::PublicKey;
use e2l_ledger::proof::{ConfigVersion, FinalHeaderProof};
use e2l_ledger::{Digest, Header, InForce};
use e2l_store::{LedgerStore, StoreError};
use std::collections::VecDeque;
use std::ops::RangeInclusive;
use std::sync::Arc;

/// Most headers below the tip that are kept in memory. Older ones are read from the store.
const RECENT: usize = 2 * WINDOW as usize;

/// A range of heights under one configuration. The block that introduces the configuration need not be final.
struct Period {
    /// The first height of the range.
    from: u64,
    config: Arc<InForce>,
    voters: Arc<Configuration>,
    group: Group,
}

impl Period {
    fn new(from: u64, config: Arc<InForce>, opener: Digest) -> Self {
        let voters = config.voters();
        let voters = voters.map(|(actor, peer)| (actor.name.clone(), core_key(peer.signing_key)));
        Self {
            from,
            voters: Arc::new(Configuration {
                epoch: config.epoch,
                voters: voters.collect(),
                policy: config.finality,
            }),
            group: Group {
                epoch: config.epoch,
                opened_by: BlockId {
                    height: from.saturating_sub(1),
                    digest: opener,
                },
            },
            config,
        }
    }
}

/// The executed blocks and their configurations.
pub(super) struct ExecutedChain {
    store: LedgerStore,
    genesis: Period,
    /// The periods after the genesis's, ordered by height.
    later: Vec<Period>,
    /// The newest blocks, each with its parent's digest. The last one is the tip.
    recent: VecDeque<(BlockId, Digest)>,
}

impl ExecutedChain {
    /// Reads the chain from `store`, and returns it with its newest final header. `versions` are all
    /// configurations of the chain.
    pub(super) fn load(
        store: LedgerStore,
        versions: &[ConfigVersion],
    ) -> Result<(Self, e2l_core::Header), StoreError> {
        let (view, tip) = (store.view(), store.tip()?);
        let header = |height| {
            view.header(height)?
                .ok_or_else(|| StoreError::missing_block(height))
        };
        let mut periods = versions.iter().map(|version| {
            // If this header is damaged, it is repaired later. Until then, take its digest from the next
            // header.
            let opener = header(version.from.saturating_sub(1)).map(|header| header.digest());
            let opener = opener.or_else(|_| header(version.from.max(1)).map(|child| child.previous))?;
            Ok::<_, StoreError>(Period::new(version.from, version.config.clone(), opener))
        });
        let genesis = periods.next().ok_or_else(|| StoreError::missing_block(0))??;
        let later = periods.collect::<Result<_, _>>()?;
        // This peer will sign the blocks from the final height upwards again, so check that each is an
        // ancestor of the tip.
        let (mut recent, mut digest) = (VecDeque::new(), tip.header_digest);
        let mut last_final = (BlockId { height: 0, digest }, digest);
        for height in (store.final_height().min(tip.height)..=tip.height).rev() {
            let header = header(height)?;
            if header.digest() != digest {
                return Err(StoreError::missing_block(height));
            }
            last_final = (BlockId { height, digest }, header.previous);
            recent.push_front(last_final);
            digest = header.previous;
        }
        let chain = Self {
            store,
            genesis,
            later,
            recent,
        };
        let last_final = chain.describe(last_final);
        Ok((chain, last_final))
    }

    /// Appends a block. `next` is the configuration that the block introduces, if any.
    pub(super) fn push(&mut self, header: &Header, next: Option<InForce>) {
        let (id, parent) = link(header);
        self.later
            .extend(next.map(|config| Period::new(id.height + 1, Arc::new(config), id.digest)));
        self.recent.drain(..self.recent.len().saturating_sub(RECENT));
        self.recent.push_back((id, parent));
    }

    /// Returns the height of the tip.
    pub(super) fn height(&self) -> u64 {
        self.recent.back().map_or(0, |(id, _)| id.height)
    }

    /// Returns the configuration of `height`, according to the executed blocks.
    pub(super) fn config_at(&self, height: u64) -> &Arc<InForce> {
        &self.period_at(height).config
    }

    /// Returns the configuration whose voters sign the block at `height`. A resume block is signed by the
    /// voters that it introduces.
    pub(super) fn signers_at(&self, height: u64) -> &Arc<InForce> {
        &self.signing_period(height).config
    }

    /// Returns the first height of the newest configuration.
    pub(super) fn newest_from(&self) -> u64 {
        self.period_at(u64::MAX).from
    }

    /// Returns whether the header with `digest` is the genesis or introduces a configuration.
    pub(super) fn has_opener(&self, digest: &[u8]) -> bool {
        let mut periods = self.later.iter().rev().chain([&self.genesis]);
        periods.any(|period| period.group.opened_by.digest.0 == *digest)
    }

    /// Returns the configurations that the blocks at `heights` introduce, each with its first height.
    pub(super) fn changes(&self, heights: RangeInclusive<u64>) -> impl Iterator<Item = (u64, &Arc<InForce>)> {
        let first = self
            .later
            .partition_point(|period| period.from <= *heights.start());
        let periods = self.later[first..].iter();
        let brought = periods.take_while(move |period| heights.contains(&(period.from - 1)));
        brought.map(|period| (period.from, &period.config))
    }

    /// Converts a verified proof to the types of [`e2l_core`]. Returns `None` if this chain has another
    /// configuration at the proof's height.
    pub(super) fn translate(&self, proof: &FinalHeaderProof) -> Option<FinalityProof> {
        let period = self.period_at(proof.header.height);
        if period.config.root() != proof.header.config_root {
            return None;
        }
        let describe = |header: &Header| {
            let (id, parent) = link(header);
            e2l_core::Header {
                id,
                parent,
                group: period.group,
                configuration: period.voters.clone(),
                opens: None,
            }
        };
        let mut ancestors = Vec::from_iter(proof.headers().map(describe));
        let signers = proof
            .signatures
            .keys()
            .filter_map(|actor| period.voters.voters.get(actor));
        let certificate = QuorumCertificate {
            header: ancestors.pop()?,
            signers: signers.copied().collect(),
        };
        Some(FinalityProof {
            ancestors,
            certificate,
        })
    }

    fn period_at(&self, height: u64) -> &Period {
        let begun = &self.later[..self.later.partition_point(|period| period.from <= height)];
        begun.last().unwrap_or(&self.genesis)
    }

    fn signing_period(&self, height: u64) -> &Period {
        let (period, next) = (self.period_at(height), self.period_at(height.saturating_add(1)));
        if next.group.epoch > period.group.epoch {
            next
        } else {
            period
        }
    }

    /// Converts a block of this chain to a header of [`e2l_core`].
    fn describe(&self, (id, parent): (BlockId, Digest)) -> e2l_core::Header {
        let (period, next) = (self.signing_period(id.height), self.period_at(id.height + 1));
        let opened = Some(next).filter(|next| next.group.opened_by.height == id.height);
        e2l_core::Header {
            // If the block starts a Raft group, use the id that the group has recorded. A group's id must not
            // change when the stored header is damaged or repaired.
            id: opened.map_or(id, |next| next.group.opened_by),
            parent,
            group: period.group,
            configuration: period.voters.clone(),
            opens: opened.map(|next| next.voters.clone()),
        }
    }
}

impl Chain for ExecutedChain {
    fn tip(&self) -> e2l_core::Header {
        let genesis = (self.genesis.group.opened_by, Digest::ZERO);
        self.describe(self.recent.back().copied().unwrap_or(genesis))
    }

    /// Returns `None` also if the header cannot be read.
    fn header(&self, height: u64) -> Option<e2l_core::Header> {
        let depth = usize::try_from(self.height().checked_sub(height)?).ok()?;
        let recent = self.recent.iter().rev().nth(depth).copied();
        let stored = || self.store.view().header(height).ok()?.as_ref().map(link);
        let opener = || {
            let opener = self.period_at(height + 1).group.opened_by;
            (opener.height == height).then_some((opener, Digest::ZERO))
        };
        Some(self.describe(recent.or_else(stored).or_else(opener)?))
    }
}

/// Returns a header's block id and its parent's digest.
fn link(header: &Header) -> (BlockId, Digest) {
    let id = BlockId {
        height: header.height,
        digest: header.digest(),
    };
    (id, header.previous)
}

/// Converts a signing key to the key type of [`e2l_core`].
pub(super) fn core_key(key: PublicKey) -> Key {
    Key(Digest(key.0))
}
