//! Proofs of the entries of a contract's log.

use super::anchor::Anchor;
use super::error::ProofError;
use super::final_header::{FinalHeader, FinalHeaderProof};
use crate::encoding::{Canonical, Digest, Domain};
use crate::state::{KnownRoots, LogEntry, LogHead, MapProof, Provenance, StateKey, verify_range};
use borsh::{BorshDeserialize, BorshSerialize};
use std::ops::Range;

/// A log entry in a [`LogPageProof`], where its position is implied.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct PageEntry {
    /// The transaction that appended the entry.
    pub provenance: Provenance,
    /// The appended bytes.
    pub value: Vec<u8>,
}

impl PageEntry {
    fn digest(&self) -> Digest {
        LogEntry::digest(&self.provenance, &Domain::Value.hash(&self.value))
    }
}

/// Proof of consecutive entries of a contract's log, at a final block (docs/spec/proofs.md, "Log page").
///
/// It also proves the log's length. A reader can therefore tell when it has the whole log, or that the log is
/// empty.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct LogPageProof {
    /// Name of the contract.
    pub chaincode: String,
    /// Name of the log.
    pub log: Vec<u8>,
    /// The commitment to the whole log, including its length.
    pub head: LogHead,
    /// Proof that the state holds `head`, or holds no head if the log is empty.
    pub head_proof: MapProof,
    /// Position of the first entry.
    pub from: u64,
    /// The entries.
    pub entries: Vec<PageEntry>,
    /// The sibling hashes that link `entries` to `head`.
    pub beside: Vec<Digest>,
    /// Proof that the block is final.
    pub finality: FinalHeaderProof,
}

impl Canonical for LogPageProof {
    const WHAT: &'static str = "proof of a log's page";
}

/// The result of verifying a [`LogPageProof`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LogPage {
    /// Total number of entries in the log.
    pub length: u64,
    /// Digests of the page's entries, in order.
    pub digests: Vec<Digest>,
    /// The final block at which the page was proven.
    pub block: FinalHeader,
}

impl LogPageProof {
    /// Verifies the page against an anchor.
    ///
    /// # Errors
    /// The first check that fails.
    pub fn verify(&self, anchor: &Anchor) -> Result<LogPage, ProofError> {
        let block = self.finality.verify(anchor)?;
        let height = block.header.height;
        if anchor
            .config_of(&block.header)?
            .chaincode(&self.chaincode)
            .is_none()
        {
            return Err(ProofError::Chaincode {
                name: self.chaincode.clone(),
                height,
            });
        }
        let key = StateKey::log(&self.chaincode, &self.log).hash();
        let head = (self.head.length > 0).then(|| Domain::Value.hash(&self.head.encode()));
        if head.is_none() && self.head != LogHead::default() {
            return Err(ProofError::Inconsistent("an empty log has no peaks".to_owned()));
        }
        if !self
            .head_proof
            .verify(&block.header.state_root, &key, head.as_ref())
        {
            return Err(ProofError::NotIncluded {
                what: "log's length",
                height,
            });
        }
        let digests = self.digests();
        if !verify_range(&self.head, self.from, &digests, &self.beside) {
            return Err(ProofError::NotIncluded {
                what: "list of entries",
                height,
            });
        }
        Ok(LogPage {
            length: self.head.length,
            digests,
            block,
        })
    }

    /// Returns the positions of the entries.
    pub fn positions(&self) -> Range<u64> {
        self.from..self.from.saturating_add(self.entries.len() as u64)
    }

    /// Returns the proof of only some of the entries; `None` if the page lacks one, or is malformed.
    pub fn narrowed(&self, positions: Range<u64>) -> Option<Self> {
        let place = |position: u64| usize::try_from(position.checked_sub(self.from)?).ok();
        Some(Self {
            chaincode: self.chaincode.clone(),
            log: self.log.clone(),
            head: self.head.clone(),
            head_proof: self.head_proof.clone(),
            from: positions.start,
            entries: self
                .entries
                .get(place(positions.start)?..place(positions.end)?)?
                .to_vec(),
            beside: self.known_roots()?.beside(self.head.length, positions)?,
            finality: self.finality.clone(),
        })
    }

    /// Returns the head that the log had at an earlier length; `None` if this page does not show it.
    pub fn head_at(&self, length: u64) -> Option<LogHead> {
        self.known_roots()?.head(length)
    }

    fn known_roots(&self) -> Option<KnownRoots> {
        KnownRoots::of(&self.head, self.from, &self.digests(), &self.beside)
    }

    /// Digests of the entries.
    pub fn digests(&self) -> Vec<Digest> {
        self.entries.iter().map(PageEntry::digest).collect()
    }

    /// Iterates over the entries with their positions. They are unverified until [`LogPageProof::verify`]
    /// succeeds.
    pub fn log_entries(&self) -> impl Iterator<Item = LogEntry> {
        self.entries
            .iter()
            .zip(self.from..)
            .map(|(entry, position)| LogEntry {
                position,
                provenance: entry.provenance.clone(),
                value: entry.value.clone(),
            })
    }
}
