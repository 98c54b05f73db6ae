//! An actor's report on its peer's ledger, from which the actors choose a common base for a resume.

use super::anchor::Anchor;
use super::config_change::ConfigChange;
use super::error::ProofError;
use super::final_header::FinalHeaderProof;
use crate::block::Header;
use crate::config::NetworkConfig;
use crate::encoding::{Canonical, Digest};
use crate::pki::{Member, PublicKey};
use borsh::{BorshDeserialize, BorshSerialize};

/// Maximum number of headers in a [`Report`]. It is several times [`WINDOW`](super::WINDOW), so that the
/// reports of peers that were up to date overlap.
pub const REPORTED_HEADERS: usize = 256;

/// A summary of a stopped peer's ledger, for choosing the base of a resume. A lost or damaged ledger is
/// reported as having no blocks.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Report {
    /// Hash of the genesis.
    pub network: Digest,
    /// The member named in the peer's certificate. `None` if the certificate is not kept in a file.
    pub peer: Option<Member>,
    /// The key with which the peer will sign after the resume.
    pub signing_key: PublicKey,
    /// The highest epoch that the peer knows, including that of an unfinished resume.
    pub epoch: u64,
    /// When the report was made, nanoseconds since the Unix epoch.
    pub time_nano: i64,
    /// All final changes of the configuration, in order.
    pub changes: Vec<ConfigChange>,
    /// The newest quorum certificate; `None` before the first.
    pub finality: Option<FinalHeaderProof>,
    /// The newest headers in ascending order, excluding the genesis and any resume that is not final.
    pub headers: Vec<Header>,
    /// If the newest block changes the configuration and is not final: the next configuration, and the keys
    /// that the block revokes.
    pub unfinal_change: Option<(NetworkConfig, Vec<Digest>)>,
}

impl Canonical for Report {
    const WHAT: &'static str = "report for a resume";
}

impl Report {
    /// Verifies the report against the anchor's genesis. Returns a new anchor that knows the configurations
    /// of all reported blocks, and of the next block.
    ///
    /// # Errors
    /// A proof is invalid, or the headers are not a chain that contains the newest final header. Also if the
    /// chain goes more than [`WINDOW`](super::WINDOW) blocks beyond that header, or beyond a configuration
    /// change that is not final.
    pub fn verify(&self, genesis: &Anchor) -> Result<Anchor, ProofError> {
        let (anchor, inconsistent) = (genesis.afresh(), |why: &str| {
            ProofError::Inconsistent(why.to_owned())
        });
        if self.network != *anchor.network() {
            return Err(ProofError::OtherNetwork {
                found: self.network,
                expected: *anchor.network(),
            });
        }
        self.changes.iter().try_for_each(|change| anchor.learn(change))?;
        let certified = self
            .finality
            .as_ref()
            .map(|proof| proof.verify(&anchor))
            .transpose()?;
        let final_height = certified.as_ref().map_or(0, |block| block.header.height);
        let height = self.headers.last().map_or(0, |tip| tip.height);
        let is_sound = self.headers.len() <= REPORTED_HEADERS
            && Header::are_chain(&self.headers)
            && certified.is_none_or(|block| self.headers.contains(&block.header))
            && height <= final_height.saturating_add(super::WINDOW)
            && anchor.newest_from() <= final_height.saturating_add(1);
        if !is_sound {
            return Err(inconsistent("its headers do not continue its quorum certificate"));
        }
        self.headers
            .iter()
            .try_for_each(|header| anchor.config_of(header).map(drop))?;
        if let Some((config, revoked)) = &self.unfinal_change {
            let next = anchor.newest().followed_by(config.clone(), revoked);
            let next = next.filter(|next| next.epoch == anchor.newest().epoch && next.check().is_ok());
            anchor.know(
                height.saturating_add(1),
                next.ok_or_else(|| inconsistent("its next configuration is invalid"))?,
            );
        }
        let root = self.headers.last().map(|tip| tip.next_config_root);
        if root.map_or(anchor.count() > 1, |root| root != anchor.newest().root()) {
            return Err(inconsistent(
                "it lacks the configuration that its newest header names",
            ));
        }
        Ok(anchor)
    }
}
