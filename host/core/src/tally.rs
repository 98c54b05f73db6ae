//! Counts signatures.

use crate::WINDOW;
use crate::certificate::QuorumCertificate;
use crate::chain::{BlockId, Chain, Header};
use crate::configuration::Key;
use e2l_ledger::Digest;
use std::collections::BTreeMap;

/// Signatures are kept for this many heights above the newest final block. Another peer may know a higher
/// final block than this peer does, and sign up to [`WINDOW`] blocks above that one.
const LOOKAHEAD: u64 = 2 * WINDOW;

/// The signatures that a peer has received. At most [`LOOKAHEAD`] are kept for each voter of the current or
/// the next configuration.
#[derive(Debug, Clone, Default, PartialEq, Eq, Hash)]
pub(crate) struct Tally {
    /// The signed digests above the final block, by height and key.
    unfinal: BTreeMap<u64, BTreeMap<Key, Digest>>,
    /// For each key, the highest final height at which it has signed this peer's chain.
    reached: BTreeMap<Key, u64>,
}

fn is_counted(tip: &Header, key: &Key) -> bool {
    tip.configuration.has_key(key) || tip.next_configuration().has_key(key)
}

impl Tally {
    /// Records a signature. If a key signs two blocks at one height, keeps the signature that matches this
    /// peer's chain, or else the first one.
    pub(crate) fn add(&mut self, chain: &impl Chain, final_height: u64, key: Key, block: BlockId) {
        if !is_counted(&chain.tip(), &key) || block.height > final_height.saturating_add(LOOKAHEAD) {
            return;
        }
        if block.height <= final_height {
            return self.note_reached(chain, key, block);
        }
        let kept = self
            .unfinal
            .entry(block.height)
            .or_default()
            .entry(key)
            .or_insert(block.digest);
        if chain.contains(block) {
            *kept = block.digest;
        }
    }

    fn note_reached(&mut self, chain: &impl Chain, key: Key, block: BlockId) {
        if chain.contains(block) {
            let reached = self.reached.entry(key).or_default();
            *reached = block.height.max(*reached);
        }
    }

    /// Returns a certificate for the highest block of this peer's chain that a quorum has signed and that is
    /// not final yet.
    pub(crate) fn certificate(&self, chain: &impl Chain) -> Option<QuorumCertificate> {
        self.unfinal.iter().rev().find_map(|(height, signatures)| {
            let header = chain.header(*height)?;
            let signs = |key: &&Key| signatures.get(key) == Some(&header.id.digest);
            let signers = header
                .configuration
                .voters
                .values()
                .filter(signs)
                .copied()
                .collect();
            let certificate = QuorumCertificate { header, signers };
            (certificate.signers.len() >= certificate.header.configuration.quorum()).then_some(certificate)
        })
    }

    /// Forgets the signatures that are no longer needed when this certificate's block is final.
    pub(crate) fn finalize(&mut self, chain: &impl Chain, certificate: &QuorumCertificate) {
        let block = certificate.header.id;
        let above = self.unfinal.split_off(&block.height.saturating_add(1));
        for (height, signatures) in std::mem::replace(&mut self.unfinal, above) {
            for (key, digest) in signatures {
                self.note_reached(chain, key, BlockId { height, digest });
            }
        }
        for key in &certificate.signers {
            self.note_reached(chain, *key, block);
        }
        self.reached.retain(|key, _| is_counted(&certificate.header, key));
    }

    /// Returns the highest final height that every voter of `last_final` has signed, directly or through a
    /// descendant.
    pub(crate) fn sealed_height(&self, chain: &impl Chain, last_final: &Header) -> Option<u64> {
        let keys = last_final.configuration.voters.values();
        let height = keys.map(|key| self.reached.get(key).copied()).min()??;
        // If the configuration has changed since `height`, that block may have had other voters.
        (chain.header(height)?.group == last_final.group).then_some(height)
    }
}
