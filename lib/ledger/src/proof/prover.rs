//! How a peer makes proofs of finality from the headers and endorsements that it has stored.

use super::{Anchor, FinalHeaderProof};
use crate::block::Header;
use crate::certificate::Certificate;
use crate::hash::Digest;
use crate::quorum::Quorum;
use crate::vote::SignedVote;
use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::sync::Arc;

/// Endorsements of one header by actor, each with the certificate that it was signed with.
pub type Endorsements = BTreeMap<String, (SignedVote, Certificate)>;

/// The executed blocks of a peer.
pub trait StoredChain {
    /// Why the store cannot be read.
    type Error;

    /// Height of the newest block.
    fn height(&self) -> u64;

    /// The header of a block.
    ///
    /// # Errors
    /// It is missing, or cannot be read.
    fn header(&self, height: u64) -> Result<Header, Self::Error>;

    /// The actors that have a stored endorsement of this height, valid or not.
    ///
    /// # Errors
    /// The votes cannot be read.
    fn endorsers(&self, height: u64) -> Result<BTreeSet<String>, Self::Error>;
}

/// Proves that block `heights.start` is final. It uses the lowest height in the range with enough endorsements, or returns `None`.
///
/// `endorsements` returns the valid ones for a height and its header's digest. `anchor` must know every configuration of the chain.
///
/// # Errors
/// The store cannot be read.
pub fn prove_final<C: StoredChain>(
    chain: &C,
    anchor: &Anchor,
    heights: Range<u64>,
    endorsements: impl Fn(u64, &Digest) -> Result<Endorsements, C::Error>,
) -> Result<Option<FinalHeaderProof>, C::Error> {
    let height = heights.start;
    let config = anchor.config_at(height);
    let quorum = Quorum::of(&config);
    let header = chain.header(height)?;
    let mut descendants: Vec<Header> = Vec::new();
    // An endorsement makes all heights below it final, so the search can reach the newest block. Peers limit their unfinal blocks.
    for endorsed in heights.take_while(|endorsed| *endorsed <= chain.height()) {
        let next = anchor.config_at(endorsed.saturating_add(1));
        let changed = (!Arc::ptr_eq(&next, &config)).then(|| Quorum::of(&next));
        let after = changed.as_ref().unwrap_or(&quorum);
        if endorsed > height {
            descendants.push(chain.header(endorsed)?);
            // Signatures are costly, and most of these heights lack an actor's endorsement altogether.
            let endorsers = chain.endorsers(endorsed)?;
            if !quorum.is_met(after, |actor| endorsers.contains(actor)) {
                continue;
            }
        }
        let digest = descendants.last().unwrap_or(&header).digest();
        let mut found = endorsements(endorsed, &digest)?;
        let above = anchor.config_at(endorsed);
        found.retain(|_, (_, certificate)| {
            let member = certificate.member();
            config.is_voting_peer(member) && above.is_voting_peer(member)
        });
        if quorum.is_met(after, |actor| found.contains_key(actor)) {
            let found = found.into_values();
            let found = found.map(|(vote, certificate)| (vote, certificate.der().to_vec()));
            let (endorsements, certificates) = found.unzip();
            return Ok(Some(FinalHeaderProof {
                header,
                descendants,
                endorsements,
                certificates,
            }));
        }
    }
    Ok(None)
}

/// Like [`prove_final`], for a block that changes the configuration. It prefers endorsements that count for somebody who knows only the
/// configuration before.
///
/// # Errors
/// The store cannot be read.
pub fn prove_change<C: StoredChain>(
    chain: &C,
    anchor: &Anchor,
    height: u64,
    endorsements: impl Fn(u64, &Digest) -> Result<Endorsements, C::Error>,
) -> Result<Option<FinalHeaderProof>, C::Error> {
    let before = anchor.config_at(height);
    let preferred = prove_final(chain, anchor, height..u64::MAX, |height, digest| {
        let mut found = endorsements(height, digest)?;
        found.retain(|_, (_, certificate)| certificate.check_issued(&before).is_ok());
        Ok(found)
    })?;
    match preferred {
        Some(proof) => Ok(Some(proof)),
        None => prove_final(chain, anchor, height..u64::MAX, endorsements),
    }
}
