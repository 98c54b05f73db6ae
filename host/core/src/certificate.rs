//! Quorum certificates, and what two conflicting ones prove.

use crate::WINDOW;
use crate::chain::{BlockId, Header};
use crate::configuration::{Configuration, Key};
use e2l_ledger::Digest;
use std::collections::BTreeSet;

/// A header, and the keys that have signed it. If they are a quorum, the block and all its ancestors are
/// final.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct QuorumCertificate {
    /// The header.
    pub header: Header,
    /// The keys whose signatures the caller has verified.
    pub signers: BTreeSet<Key>,
}

/// A quorum certificate, with headers that link it to an earlier block.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct FinalityProof {
    /// The headers directly below the certificate's header, the lowest first. There are fewer than
    /// [`WINDOW`].
    pub ancestors: Vec<Header>,
    /// The quorum certificate.
    pub certificate: QuorumCertificate,
}

/// Why a [`FinalityProof`] is invalid.
#[derive(Debug, Clone, Copy, PartialEq, Eq, thiserror::Error)]
pub enum InvalidProof {
    /// Fewer voters than a quorum have signed the header.
    #[error("{signed} voters have signed its header, and {quorum} must")]
    NoQuorum {
        /// How many of the signers are voters.
        signed: usize,
        /// How many voters must sign.
        quorum: usize,
    },
    /// A header does not name the one before it as its parent.
    #[error("its headers are no chain")]
    Unlinked,
    /// The proof has more than [`WINDOW`] headers.
    #[error("it has more than {WINDOW} headers")]
    TooLong,
    /// The two proofs do not contradict each other.
    #[error("the two proofs are not about conflicting blocks of one configuration")]
    NoConflict,
}

impl FinalityProof {
    /// Returns all headers of the proof, the lowest first.
    pub fn headers(&self) -> impl Iterator<Item = &Header> {
        self.ancestors.iter().chain([&self.certificate.header])
    }

    /// Returns the blocks that the proof shows to be final, the lowest first. The first block is the parent
    /// of the proof's lowest header.
    pub(crate) fn blocks(&self) -> impl Iterator<Item = BlockId> {
        let parent = self.headers().next().and_then(Header::parent);
        parent.into_iter().chain(self.headers().map(|header| header.id))
    }

    /// Returns the digest of the proven block at `height`, if the proof covers that height.
    pub(crate) fn digest_at(&self, height: u64) -> Option<Digest> {
        self.blocks()
            .find(|block| block.height == height)
            .map(|block| block.digest)
    }

    /// Verifies the proof against the configuration of the Raft group that ordered its blocks. The caller
    /// must know that configuration from a source other than the proof.
    ///
    /// # Errors
    /// The proof is too long, its headers are not linked, or its signers are no quorum.
    pub fn verify(&self, configuration: &Configuration) -> Result<(), InvalidProof> {
        if self.ancestors.len() as u64 >= WINDOW {
            return Err(InvalidProof::TooLong);
        }
        let mut pairs = self.headers().zip(self.headers().skip(1));
        if !pairs.all(|(parent, child)| child.parent() == Some(parent.id)) {
            return Err(InvalidProof::Unlinked);
        }
        let signers = self.certificate.signers.iter();
        let (signed, quorum) = (
            signers.filter(|key| configuration.has_key(key)).count(),
            configuration.quorum(),
        );
        if signed < quorum {
            return Err(InvalidProof::NoQuorum { signed, quorum });
        }
        Ok(())
    }

    /// Returns the voters' keys that have signed both this proof and a conflicting proof from the same Raft
    /// group. With `n` voters and a quorum of `q`, there are at least `2q − n` such keys.
    ///
    /// Every fork has two such proofs: on each branch, the first quorum certificate above the last common
    /// block.
    ///
    /// # Errors
    /// One of the proofs is invalid under `configuration`, or they do not conflict.
    pub fn double_signers(
        &self,
        other: &Self,
        configuration: &Configuration,
    ) -> Result<BTreeSet<Key>, InvalidProof> {
        self.verify(configuration)?;
        other.verify(configuration)?;
        let differs = |block: BlockId| {
            other
                .digest_at(block.height)
                .is_some_and(|digest| digest != block.digest)
        };
        if self.certificate.header.group != other.certificate.header.group || !self.blocks().any(differs) {
            return Err(InvalidProof::NoConflict);
        }
        let both = self.certificate.signers.intersection(&other.certificate.signers);
        Ok(both.filter(|key| configuration.has_key(key)).copied().collect())
    }
}
