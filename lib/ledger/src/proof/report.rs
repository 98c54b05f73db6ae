//! What an actor tells the others of its peer's ledger, so that all can choose the same base for a resume.

use super::{Anchor, ConfigChange, FinalHeaderProof, ProofError};
use crate::block::Header;
use crate::canonical::Canonical;
use crate::config::NetworkConfig;
use crate::hash::Digest;
use crate::member::Member;
use crate::signing_key::PublicKey;
use borsh::{BorshDeserialize, BorshSerialize};

/// Most headers of a report. That is several windows, so the reports of peers that were in step overlap.
pub const REPORTED_HEADERS: usize = 256;

/// A stopped peer's ledger, in brief. A ledger that is lost or damaged is reported as one without blocks.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Report {
    /// Hash of the genesis.
    pub network: Digest,
    /// Whom the peer's certificate names; `None` if that is in no file.
    pub peer: Option<Member>,
    /// The key with which it will sign after the resume.
    pub signing_key: PublicKey,
    /// The highest epoch that it knows of, also from an unfinished resume.
    pub epoch: u64,
    /// When the report was made, nanoseconds since the Unix epoch.
    pub time_nano: i64,
    /// All final changes of the configuration, in order.
    pub changes: Vec<ConfigChange>,
    /// The newest quorum certificate; `None` before the first.
    pub finality: Option<FinalHeaderProof>,
    /// The newest headers, the lowest first, without the genesis and without a resume that is not final.
    pub headers: Vec<Header>,
    /// If the newest block changes the configuration and is not final: the next configuration, and the keys that the block revokes.
    pub unfinal_change: Option<(NetworkConfig, Vec<Digest>)>,
}

impl Canonical for Report {
    const WHAT: &'static str = "report for a resume";
}

impl Report {
    /// Checks it against a genesis. Returns an anchor with the configurations of all its headers, and the one after them.
    ///
    /// # Errors
    /// A proof does not hold, or the headers are no chain through the certified one that keeps window and barrier.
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
