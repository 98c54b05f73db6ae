//! The envelope type, which is either a batch or a request.

use super::batch::{BatchHeader, Call, SignedBatch};
use super::request::{RequestHeader, SignedRequest};
use crate::config::{BATCH_MAX_BYTES, BATCH_MAX_TRANSACTIONS, argument_max_bytes};
use crate::encoding::{Canonical, Digest, Domain};
use crate::pki::{Member, Signature};
use borsh::{BorshDeserialize, BorshSerialize};

/// A sender's signed submission: a batch or a request. Block proposals are lists of envelopes.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Envelope {
    /// A collector's batch of calls.
    Batch(SignedBatch),
    /// A single call by an administrator, a finance member or a peer.
    Request(SignedRequest),
}

impl Canonical for Envelope {
    const WHAT: &'static str = "envelope";

    fn size_hint(&self) -> usize {
        self.size() + 256
    }
}

impl Envelope {
    /// Returns the header's digest, which the signature covers.
    pub fn signed_digest(&self) -> Digest {
        match self {
            Self::Batch(batch) => batch.header.digest(),
            Self::Request(request) => request.header.digest(),
        }
    }

    /// Returns the sender's signature.
    pub fn signature(&self) -> &Signature {
        match self {
            Self::Batch(batch) => &batch.signature,
            Self::Request(request) => &request.signature,
        }
    }

    /// Returns the sender that the header names. It is not verified here.
    pub fn sender(&self) -> &Member {
        match self {
            Self::Batch(batch) => &batch.header.sender,
            Self::Request(request) => &request.header.sender,
        }
    }

    /// Returns the genesis hash of the network for which the envelope was signed.
    pub fn network(&self) -> &Digest {
        match self {
            Self::Batch(batch) => &batch.header.network,
            Self::Request(request) => &request.header.network,
        }
    }

    /// Returns the key that identifies the envelope, for detecting duplicates.
    pub fn source(&self) -> EnvelopeSource {
        match self {
            Self::Batch(batch) => batch.header.source(),
            Self::Request(request) => request.header.source(),
        }
    }

    /// Returns the digest of header and signature: the envelope's leaf in a block proposal's
    /// `envelopes_root`.
    pub fn digest(&self) -> Digest {
        envelope_digest(&self.signed_digest(), self.signature())
    }

    /// Returns the envelope's calls, in order.
    pub fn calls(&self) -> &[Call] {
        match self {
            Self::Batch(batch) => &batch.calls,
            Self::Request(request) => std::slice::from_ref(&request.call),
        }
    }

    /// Whether the envelope's header matches its calls.
    pub fn is_consistent(&self) -> bool {
        self.is_consistent_with(self.calls().iter().map(Call::digest))
    }

    /// Like `is_consistent`, but takes the calls' digests, in order.
    pub(crate) fn is_consistent_with(&self, mut digests: impl Iterator<Item = Digest>) -> bool {
        match self {
            Self::Batch(batch) => batch.is_consistent_with(digests),
            Self::Request(request) => digests.next() == Some(request.header.call),
        }
    }

    /// Number of transactions.
    pub fn transactions(&self) -> usize {
        match self {
            Self::Batch(batch) => batch.calls.len(),
            Self::Request(_) => 1,
        }
    }

    /// Bytes that count against size limits.
    pub fn size(&self) -> usize {
        match self {
            Self::Batch(batch) => batch.size(),
            Self::Request(request) => request.call.size() + 512,
        }
    }

    /// Whether the actual calls are within the size limits. The header is not consulted.
    pub fn is_within_limits(&self) -> bool {
        let fits = |call: &Call| call.argument.len() as u64 <= argument_max_bytes(&call.chaincode);
        match self {
            Self::Batch(batch) => {
                !batch.calls.is_empty()
                    && batch.calls.len() as u64 <= BATCH_MAX_TRANSACTIONS
                    && batch.size() as u64 <= BATCH_MAX_BYTES
                    && batch.calls.iter().all(fits)
            }
            Self::Request(request) => fits(&request.call),
        }
    }
}

/// Computes an envelope's digest from its header's digest and its signature.
pub(crate) fn envelope_digest(statement: &Digest, signature: &Signature) -> Digest {
    let mut hasher = Domain::Envelope.hasher();
    let written = (statement, signature).serialize(&mut hasher);
    debug_assert!(written.is_ok(), "a hasher accepts every byte");
    hasher.finish()
}

/// The signed header of an envelope, without its calls.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum SignedHeader {
    /// The header of a collector's batch.
    Batch(BatchHeader),
    /// The header of a request.
    Request(RequestHeader),
}

impl SignedHeader {
    /// Copies the header of an envelope.
    pub fn of(envelope: &Envelope) -> Self {
        match envelope {
            Envelope::Batch(batch) => Self::Batch(batch.header.clone()),
            Envelope::Request(request) => Self::Request(request.header.clone()),
        }
    }

    /// Returns the key that identifies the envelope, for detecting duplicates.
    pub fn source(&self) -> EnvelopeSource {
        match self {
            Self::Batch(header) => header.source(),
            Self::Request(header) => header.source(),
        }
    }

    /// Returns the digest that the sender signs.
    pub(crate) fn digest(&self) -> Digest {
        match self {
            Self::Batch(header) => header.digest(),
            Self::Request(header) => header.digest(),
        }
    }

    /// Returns the sender that the header names.
    pub(crate) fn sender(&self) -> &Member {
        match self {
            Self::Batch(header) => &header.sender,
            Self::Request(header) => &header.sender,
        }
    }

    /// Returns the genesis hash that the header names.
    pub(crate) fn network(&self) -> &Digest {
        match self {
            Self::Batch(header) => &header.network,
            Self::Request(header) => &header.network,
        }
    }
}

/// The key that identifies an envelope regardless of its signature, for detecting duplicates.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub enum EnvelopeSource {
    /// A batch: sender, incarnation, sequence.
    Batch(Member, u64, u64),
    /// A request, by its transaction id.
    Request(Digest),
}

impl BatchHeader {
    /// Returns the sender, incarnation and sequence number, which identify the batch.
    fn source(&self) -> EnvelopeSource {
        EnvelopeSource::Batch(self.sender.clone(), self.incarnation, self.sequence)
    }
}

impl RequestHeader {
    /// Returns the key that identifies the request: its transaction id.
    fn source(&self) -> EnvelopeSource {
        EnvelopeSource::Request(self.transaction_id())
    }
}
