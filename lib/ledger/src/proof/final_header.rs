//! Quorum certificates: what makes a block final (docs/spec/proofs.md).

use super::error::ProofError;
use crate::block::{Header, SignedVote, Vote};
use crate::config::NetworkConfig;
use crate::encoding::Canonical;
use borsh::{BorshDeserialize, BorshSerialize};
use std::collections::BTreeMap;

/// Maximum number of blocks that a peer executes above its newest quorum certificate. It also bounds the
/// number of headers in a finality proof.
pub const WINDOW: u64 = 64;

/// Proof that a header is final: a quorum certificate for that header, or for a later header of the same
/// chain and configuration.
///
/// A block that changes the configuration always has a quorum certificate of its own, unless it is the base
/// of a resume.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct FinalHeaderProof {
    /// The header that is proven final.
    pub header: Header,
    /// The headers after `header`, up to the one that `signatures` are for. Fewer than [`WINDOW`], not
    /// counting a resume's block. Empty if the signatures are for `header` itself.
    pub descendants: Vec<Header>,
    /// The voters' signatures on the [`Vote`] for the last header, by actor.
    pub signatures: BTreeMap<String, [u8; 64]>,
}

impl Canonical for FinalHeaderProof {
    const WHAT: &'static str = "proof of a final header";
}

/// A header that is verified to be final, with its endorsers.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FinalHeader {
    /// The header.
    pub header: Header,
    /// The actors that have endorsed the header, sorted.
    pub endorsed_by: Vec<String>,
    /// Total number of voters in the header's configuration.
    pub voters: usize,
}

impl FinalHeader {
    /// Whether the block is sealed: every voter has endorsed it.
    pub fn is_sealed(&self) -> bool {
        self.endorsed_by.len() >= self.voters
    }
}

impl FinalHeaderProof {
    /// Assembles a proof. Of `votes`, it keeps those that voters of `config` have cast for the last header.
    /// No signature is verified.
    pub fn new(
        header: Header,
        descendants: Vec<Header>,
        config: &NetworkConfig,
        votes: impl IntoIterator<Item = SignedVote>,
    ) -> Self {
        let vote = Vote::of(descendants.last().unwrap_or(&header));
        let signatures = votes
            .into_iter()
            .filter(|signed| signed.vote == vote)
            .filter_map(|signed| Some((config.voter_with(&signed.key)?.name.clone(), signed.signature)));
        Self {
            signatures: signatures.collect(),
            header,
            descendants,
        }
    }

    /// Iterates over `header` and its descendants, in ascending order.
    pub fn headers(&self) -> impl Iterator<Item = &Header> {
        std::iter::once(&self.header).chain(&self.descendants)
    }

    /// Returns the header that the signatures are for: the last descendant, or else `header`.
    pub fn certified_header(&self) -> &Header {
        self.descendants.last().unwrap_or(&self.header)
    }

    /// Returns the signatures of the voters of `config`, each as actor name and signed vote. They are not
    /// verified.
    pub fn votes(&self, config: &NetworkConfig) -> Vec<(String, SignedVote)> {
        let vote = Vote::of(self.certified_header());
        let signed = config.voters().filter_map(|(actor, peer)| {
            let (key, signature) = (peer.signing_key, *self.signatures.get(&actor.name)?);
            Some((actor.name.clone(), SignedVote { vote, key, signature }))
        });
        signed.collect()
    }

    /// Checks that the headers form a chain of at most [`WINDOW`] blocks under one configuration. If the last
    /// block is a resume's, it does not count towards that limit, and the block before it may change the
    /// configuration.
    pub(super) fn check_chain(&self, ends_with_resume: bool) -> Result<(), ProofError> {
        let top = self.certified_header().height;
        for (depth, (below, header)) in (1..).zip(self.headers().zip(&self.descendants)) {
            let is_resume = ends_with_resume && header.height == top;
            let is_in_reach = depth < WINDOW && below.next_config_root == below.config_root;
            if !header.follows(below) || !(is_in_reach || is_resume) {
                return Err(ProofError::Chain {
                    height: header.height,
                });
            }
        }
        Ok(())
    }

    pub(super) fn check_signatures(&self, config: &NetworkConfig) -> Result<(), ProofError> {
        let vote = Vote::of(self.certified_header());
        let (height, digest) = (vote.height, vote.digest());
        let unfit = |why: String| ProofError::Endorsement { height, why };
        for (name, signature) in &self.signatures {
            let (_, peer) = config
                .voters()
                .find(|(actor, _)| actor.name == *name)
                .ok_or_else(|| {
                    unfit(format!(
                        "`{:.64}` is not a voting actor",
                        name.escape_debug().to_string()
                    ))
                })?;
            if !peer.signing_key.verifies(&digest, signature) {
                return Err(unfit(format!("the key of `{name}` has not signed it")));
            }
        }
        if self.signatures.len() >= config.quorum() {
            return Ok(());
        }
        Err(ProofError::TooFewEndorsements {
            height: self.header.height,
            found: self.signatures.len(),
            required: config.quorum(),
            voters: config.voters().count(),
        })
    }
}
