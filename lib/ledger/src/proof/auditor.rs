//! The audit of a whole ledger.

use super::anchor::Anchor;
use super::error::ProofError;
use super::final_header::FinalHeaderProof;
use crate::block::{Block, EnvelopeOutcome, Header};
use crate::config::{InForce, REQUEST_LIFETIME_BLOCKS};
use crate::encoding::Digest;
use crate::envelope::{
    Envelope, EnvelopeSource, Inspection, SenderHead, check_code, check_envelope, check_signature,
};
use crate::governance::Resume;
use crate::pki::{Certificate, Member};
use std::collections::{BTreeMap, BTreeSet};

/// The first violation that an audit has found, with its position in the ledger.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("block {height}{}: {why}", .index.map(|index| format!(" transaction {index}")).unwrap_or_default())]
pub struct AuditError {
    /// Height of the first invalid block.
    pub height: u64,
    /// Index of the transaction in that block, if one transaction is at fault.
    pub index: Option<usize>,
    /// The rule that is violated.
    pub why: String,
}

/// Audits a whole ledger, block by block from the genesis.
///
/// It checks hashes, the chains of headers and of block proposals, and the endorsements. For the leader and
/// every sender it checks signature, certificate and role at the block's time. It also checks limits, and the
/// sequence and chain of each collector's batches.
///
/// It does not execute contracts: for results and state it relies on the endorsements.
pub struct Auditor<'a> {
    anchor: &'a Anchor,
    tip: Header,
    certificates: BTreeMap<Digest, Certificate>,
    heads: BTreeMap<Member, SenderHead>,
    requests: BTreeSet<EnvelopeSource>,
    transactions: u64,
    refused: u64,
    sealed: u64,
}

impl<'a> Auditor<'a> {
    /// Starts an audit. `genesis` is the header of block 0.
    pub fn new(anchor: &'a Anchor, genesis: Header) -> Self {
        Self {
            anchor,
            tip: genesis,
            certificates: BTreeMap::new(),
            heads: BTreeMap::new(),
            requests: BTreeSet::new(),
            transactions: 0,
            refused: 0,
            sealed: 0,
        }
    }

    /// Height of the last block that was checked.
    pub fn height(&self) -> u64 {
        self.tip.height
    }

    /// Number of transactions checked so far.
    pub fn transactions(&self) -> u64 {
        self.transactions
    }

    /// Number of envelopes so far that the ledger has refused as a whole.
    pub fn refused(&self) -> u64 {
        self.refused
    }

    /// Number of blocks so far whose proofs show the endorsements of all voters.
    pub fn sealed(&self) -> u64 {
        self.sealed
    }

    /// Returns the last batch so far of each collector.
    pub fn heads(&self) -> &BTreeMap<Member, SenderHead> {
        &self.heads
    }

    /// Checks the next block against its finality proof and the blocks before it.
    ///
    /// # Errors
    /// The first rule that the block violates. The auditor must not be used afterwards.
    pub fn check(&mut self, block: &Block, proof: &FinalHeaderProof) -> Result<(), AuditError> {
        let height = self.tip.height + 1;
        let fail = |why: String| AuditError {
            height,
            index: None,
            why,
        };
        let proven = proof
            .verify(self.anchor)
            .map_err(|error: ProofError| fail(error.to_string()))?;
        if proven.header != block.header {
            return Err(fail("its header is not the one that was endorsed".to_owned()));
        }
        let config = self.anchor.config_of(&block.header);
        let config = config.map_err(|error| fail(error.to_string()))?;
        self.check_chain(block, &config).map_err(fail)?;
        if !block.is_complete() {
            return Err(fail("its content is not what its header commits to".to_owned()));
        }
        self.learn(block);
        self.check_leader(block, &config).map_err(fail)?;
        self.check_envelopes(block, &config)?;
        self.tip = block.header.clone();
        self.transactions += u64::from(block.header.transactions);
        self.sealed += u64::from(proven.is_sealed());
        Ok(())
    }

    fn check_chain(&self, block: &Block, config: &InForce) -> Result<(), String> {
        let (header, tip) = (&block.header, &self.tip);
        if header.height != tip.height + 1 || header.previous != tip.digest() {
            return Err(format!(
                "it does not follow block {} ({})",
                tip.height,
                tip.digest().short()
            ));
        }
        if header.config_root != tip.next_config_root {
            return Err("its configuration is not the one that the block below names".to_owned());
        }
        if header.time_nano < tip.time_nano {
            return Err("its time lies before that of the block below".to_owned());
        }
        let proposal = &block.proposal.header;
        if proposal.previous != tip.proposal {
            return Err("its proposal does not follow that of the block below".to_owned());
        }
        if block.proposal.is_resume() {
            return Ok(());
        }
        block
            .proposal
            .check(self.anchor.network(), &config.limits)
            .map_err(|error| error.to_string())
    }

    /// Remembers the certificates that a block adds, since later blocks refer to them only by digest. Like
    /// peers, it skips bytes that are not a certificate.
    fn learn(&mut self, block: &Block) {
        let brought = block
            .proposal
            .certificates
            .iter()
            .filter_map(|der| Certificate::parse(der).ok());
        self.certificates
            .extend(brought.map(|certificate| (certificate.digest(), certificate)));
    }

    fn check_leader(&self, block: &Block, config: &InForce) -> Result<(), String> {
        let proposal = &block.proposal;
        if proposal.is_resume() {
            let (resume, next) =
                Resume::verify(proposal, config).map_err(|error| format!("its resume: {error}"))?;
            let fits = resume.base == self.tip && next.root() == block.header.next_config_root;
            return fits
                .then_some(())
                .ok_or_else(|| "it is not the block that its resume determines".to_owned());
        }
        let certificate = self
            .certificates
            .get(&proposal.signature.certificate)
            .ok_or("its leader's certificate is not on the ledger")?;
        let signer = certificate.member();
        if *signer != proposal.header.leader || !config.is_voting_peer(signer) {
            return Err(format!("it is signed by {signer}, which may not propose it"));
        }
        certificate
            .check(config, block.header.time_nano)
            .map_err(|error| format!("its leader's certificate: {error}"))?;
        proposal
            .signature
            .verify(&proposal.header.digest(), certificate)
            .map_err(|error| format!("its leader's signature: {error}"))
    }

    fn check_envelopes(&mut self, block: &Block, config: &InForce) -> Result<(), AuditError> {
        let mut index = 0;
        for outcome in block.outcomes() {
            let (envelope, first) = (outcome.envelope, outcome.first);
            let fail = |why: String| AuditError {
                height: block.header.height,
                index: Some(first),
                why,
            };
            if block.results.get(first).is_none() {
                return Err(fail("it has no result".to_owned()));
            }
            index = first
                + if outcome.refused {
                    1
                } else {
                    envelope.transactions()
                };
            if outcome.refused {
                self.refused += 1;
                continue;
            }
            self.check_executed(block, config, envelope).map_err(fail)?;
            self.note_failures(&outcome);
            for (offset, id) in ids(envelope).into_iter().enumerate() {
                if outcome.results.get(offset).is_none_or(|result| result.id != id) {
                    return Err(fail(format!(
                        "the result of the envelope's call {offset} is missing, or has another id"
                    )));
                }
            }
        }
        if index == block.results.len() {
            return Ok(());
        }
        Err(AuditError {
            height: block.header.height,
            index: Some(index),
            why: "it is the result of nothing".to_owned(),
        })
    }

    /// Adds a batch's failed calls to the count in its collector's [`SenderHead`].
    fn note_failures(&mut self, outcome: &EnvelopeOutcome<'_>) {
        if let Envelope::Batch(batch) = outcome.envelope
            && let Some(head) = self.heads.get_mut(&batch.header.sender)
        {
            head.failed = head.failed.saturating_add(outcome.failures());
        }
    }

    fn check_executed(&mut self, block: &Block, config: &InForce, envelope: &Envelope) -> Result<(), String> {
        let certificate = self
            .certificates
            .get(&envelope.signature().certificate)
            .ok_or("its sender's certificate is not on the ledger")?;
        let network = self.anchor.network();
        let inspection = Inspection::of(envelope);
        check_envelope(
            envelope,
            &inspection,
            certificate,
            network,
            config,
            block.header.time_nano,
        )
        .and_then(|()| check_signature(envelope, certificate))
        .map_err(|refused| refused.reason)?;
        match envelope {
            Envelope::Batch(batch) => {
                let head = self.heads.entry(batch.header.sender.clone()).or_default();
                head.check_next(&batch.header)
                    .and_then(|()| check_code(&batch.header, config, block.header.time_nano))
                    .map_err(|refused| refused.reason)?;
                *head = head.next(&batch.header, 0);
            }
            Envelope::Request(request) => {
                let (height, expires_at) = (block.header.height, request.header.expires_at);
                let latest = height.saturating_add(REQUEST_LIFETIME_BLOCKS);
                if !(height..=latest).contains(&expires_at) {
                    return Err(format!(
                        "a request was executed at height {height} whose last height is {expires_at}: it must be from \
                         {height} to {latest}"
                    ));
                }
                if !self.requests.insert(envelope.source()) {
                    return Err("the same request was executed before".to_owned());
                }
            }
        }
        Ok(())
    }
}

/// Ids of an envelope's transactions.
fn ids(envelope: &Envelope) -> Vec<Digest> {
    match envelope {
        Envelope::Batch(batch) => {
            let ids = batch.header.transaction_ids();
            (0..batch.header.count).map(|index| ids.at(index)).collect()
        }
        Envelope::Request(request) => vec![request.header.transaction_id()],
    }
}
