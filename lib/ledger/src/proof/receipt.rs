//! Receipts: proofs of single transactions.

use super::anchor::Anchor;
use super::error::ProofError;
use super::final_header::{FinalHeader, FinalHeaderProof};
use crate::block::{Block, Header, TransactionResult};
use crate::encoding::{Canonical, Digest, Domain, InclusionProof};
use crate::envelope::{Call, Envelope, SignedHeader, ValidationCode, envelope_digest};
use crate::pki::{Certificate, Member, Signature};
use borsh::{BorshDeserialize, BorshSerialize};

/// The part of an envelope that a [`Receipt`] is about.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Subject {
    /// One executed call.
    Call {
        /// The call.
        call: Call,
        /// Proof that the call is in its batch. `None` for a request, which has only one call.
        path: Option<InclusionProof>,
    },
    /// The whole envelope, which was refused. None of its calls was executed.
    Refused,
}

/// Proof of one transaction in a final block: its call, its sender and its result (docs/spec/proofs.md,
/// "Receipt").
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Receipt {
    /// The envelope's signed header.
    pub statement: SignedHeader,
    /// The sender's signature.
    pub signature: Signature,
    /// The sender's DER certificate. It may be empty if the envelope was refused.
    pub certificate: Vec<u8>,
    /// The proven call, or the refusal of the whole envelope.
    pub subject: Subject,
    /// The transaction's result.
    pub result: TransactionResult,
    /// Proof that the transaction's leaf (envelope digest, call number and result) is in the block.
    pub path: InclusionProof,
    /// Proof that the block is final.
    pub finality: FinalHeaderProof,
}

impl Canonical for Receipt {
    const WHAT: &'static str = "receipt";
}

/// The result of verifying a [`Receipt`].
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct VerifiedTransaction {
    /// The transaction's index in its block.
    pub index: u32,
    /// The sender. For a refused envelope this is only a claim, since a bad signature may be the reason for
    /// the refusal.
    pub sender: Member,
    /// The call, or `None` if the whole envelope was refused.
    pub call: Option<Call>,
    /// The transaction's result, which includes its id.
    pub result: TransactionResult,
    /// The block's header and endorsers.
    pub block: FinalHeader,
}

impl Receipt {
    /// Builds the receipt of the transaction at `index` of a block. `certificate` is the sender's (DER).
    /// Returns `None` if there is no such transaction, or the block is inconsistent.
    pub fn new(
        block: &Block,
        index: usize,
        certificate: Vec<u8>,
        finality: FinalHeaderProof,
    ) -> Option<Self> {
        let result = block.results.get(index)?;
        let mut outcomes = block.outcomes();
        let outcome = outcomes.find(|outcome| index < outcome.first + outcome.results.len())?;
        let envelope = outcome.envelope;
        let subject = if outcome.refused {
            Subject::Refused
        } else {
            subject(envelope, index - outcome.first)?
        };
        Some(Self {
            statement: SignedHeader::of(envelope),
            signature: envelope.signature().clone(),
            certificate,
            subject,
            result: result.clone(),
            path: InclusionProof::new(&block.transaction_leaves(), index)?,
            finality,
        })
    }

    /// Verifies the receipt against an anchor.
    ///
    /// # Errors
    /// The first check that fails.
    pub fn verify(&self, anchor: &Anchor) -> Result<VerifiedTransaction, ProofError> {
        let block = self.finality.verify(anchor)?;
        let envelope = envelope_digest(&self.statement.digest(), &self.signature);
        let number = self.number()?;
        let leaf = self.result.leaf(&envelope, number);
        let Header {
            transactions,
            transactions_root,
            ..
        } = &block.header;
        if self.path.count != *transactions || !self.path.verify(&leaf, transactions_root) {
            return Err(ProofError::NotIncluded {
                what: "transaction",
                height: block.header.height,
            });
        }
        let call = match &self.subject {
            Subject::Call { call, path } => {
                self.check_call(call, (number, path.as_ref()), block.header.height)?;
                // The sender's role and sequence number need no check here: the block's endorsers have
                // checked them.
                self.check_sender(anchor, &block.header)?;
                Some(call.clone())
            }
            Subject::Refused => {
                self.check_refused(&envelope)?;
                None
            }
        };
        Ok(VerifiedTransaction {
            index: self.path.index,
            sender: self.statement.sender().clone(),
            call,
            result: self.result.clone(),
            block,
        })
    }

    /// Returns the call's index in its envelope, or 0 for an envelope that was refused as a whole.
    fn number(&self) -> Result<u32, ProofError> {
        match (&self.subject, &self.statement) {
            (Subject::Call { path: Some(path), .. }, SignedHeader::Batch(_)) => Ok(path.index),
            (Subject::Call { path: None, .. }, SignedHeader::Request(_)) | (Subject::Refused, _) => Ok(0),
            _ => Err(ProofError::Inconsistent(
                "a batch's call comes with its place among the calls, a request's without".to_owned(),
            )),
        }
    }

    fn check_call(
        &self,
        call: &Call,
        (number, path): (u32, Option<&InclusionProof>),
        height: u64,
    ) -> Result<(), ProofError> {
        let (included, id) = match &self.statement {
            SignedHeader::Batch(header) => {
                let leads = |path: &InclusionProof| {
                    path.count == header.count && path.verify(&call.digest(), &header.calls_root)
                };
                (path.is_some_and(leads), header.transaction_id(number))
            }
            SignedHeader::Request(header) => (header.call == call.digest(), header.transaction_id()),
        };
        if !included {
            return Err(ProofError::NotIncluded { what: "call", height });
        }
        if self.result.id != id {
            return Err(ProofError::Inconsistent(format!(
                "the result is that of transaction {}, the call that of {id}",
                self.result.id
            )));
        }
        Ok(())
    }

    fn check_refused(&self, envelope: &Digest) -> Result<(), ProofError> {
        if self.result.id != *envelope || self.result.code == ValidationCode::Valid {
            return Err(ProofError::Inconsistent(
                "the result is not that of an envelope refused as a whole".to_owned(),
            ));
        }
        // The block commits to the signature, and the signature names a certificate. If the receipt includes
        // a certificate, it must be that one, or the receipt would mislead.
        let named = Domain::Certificate.hash(&self.certificate) == self.signature.certificate;
        if self.certificate.is_empty() || named {
            return Ok(());
        }
        Err(ProofError::Inconsistent(
            "the certificate is not the one that the signature names".to_owned(),
        ))
    }

    fn check_sender(&self, anchor: &Anchor, header: &Header) -> Result<(), ProofError> {
        if self.statement.network() != anchor.network() {
            return Err(ProofError::OtherNetwork {
                found: *self.statement.network(),
                expected: *anchor.network(),
            });
        }
        let certificate = Certificate::parse(&self.certificate)?;
        let sender = self.statement.sender();
        if certificate.member() != sender {
            return Err(ProofError::Inconsistent(format!(
                "the certificate is that of {}, the envelope names {sender}",
                certificate.member()
            )));
        }
        certificate.check(&*anchor.config_of(header)?, header.time_nano)?;
        self.signature
            .verify(&self.statement.digest(), &certificate)
            .map_err(|source| ProofError::signature(sender, source))
    }
}

fn subject(envelope: &Envelope, index: usize) -> Option<Subject> {
    Some(match envelope {
        Envelope::Batch(batch) => {
            let calls: Vec<Digest> = batch.calls.iter().map(Call::digest).collect();
            Subject::Call {
                call: batch.calls.get(index)?.clone(),
                path: Some(InclusionProof::new(&calls, index)?),
            }
        }
        Envelope::Request(request) => Subject::Call {
            call: request.call.clone(),
            path: None,
        },
    })
}
