//! Batches: numbered, hash-chained lists of calls that a collector signs.

use crate::config::{GOVERNANCE, function};
use crate::encoding::{Canonical, Digest, Domain, Hasher, merkle_root};
use crate::pki::{Member, Signature, Signer};
use borsh::{BorshDeserialize, BorshSerialize};

/// One contract call.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Call {
    /// Name of the contract.
    pub chaincode: String,
    /// Name of the function.
    pub function: String,
    /// The argument, in the encoding that the function's description names.
    pub argument: Vec<u8>,
}

impl Call {
    /// Digest of the call.
    pub fn digest(&self) -> Digest {
        self.digest_with(&Domain::Value.hash(&self.argument))
    }

    /// Computes the call's digest from the precomputed digest of its argument ([`Domain::Value`]).
    pub fn digest_with(&self, argument: &Digest) -> Digest {
        Domain::Call.hash_encoded(&(&self.chaincode, &self.function, argument))
    }

    /// Whether this is a governance call in which a peer reports on itself. Only peers may make such calls.
    pub(crate) fn is_of_peers(&self) -> bool {
        self.chaincode == GOVERNANCE
            && [function::READY, function::CAN_EXECUTE].contains(&self.function.as_str())
    }

    /// Bytes that count against size limits.
    pub fn size(&self) -> usize {
        self.chaincode.len() + self.function.len() + self.argument.len() + 12
    }
}

/// The signed part of a batch. It commits to the calls by their Merkle root, so that one call can be proven
/// without the others.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct BatchHeader {
    /// Hash of the genesis.
    pub network: Digest,
    /// The collector.
    pub sender: Member,
    /// Incarnation of the collector's spool, counted from 1. A lost spool begins a new incarnation.
    pub incarnation: u64,
    /// Number of the batch in its incarnation, counted from 1.
    pub sequence: u64,
    /// Header digest of the sender's previous batch, even across incarnations. Zero for the sender's very
    /// first batch.
    pub previous: Digest,
    /// The collector's clock when it signed the batch, nanoseconds since the Unix epoch.
    pub created_nano: i64,
    /// Number of calls.
    pub count: u32,
    /// Merkle root over the calls' digests.
    pub calls_root: Digest,
    /// Digest ([`Domain::Chaincode`]) of the collector component that recorded the events. `None` for the
    /// built-in rules.
    pub component: Option<Digest>,
    /// BLAKE3 hash of the collector's executable. Self-reported, so reliable only on an honest host.
    pub executable: Digest,
}

impl Canonical for BatchHeader {
    const WHAT: &'static str = "batch header";
}

impl BatchHeader {
    /// Returns the digest that the collector signs, and that its next batch names as `previous`.
    ///
    /// It covers neither signature nor certificate, so an old batch can be signed again after a certificate
    /// renewal.
    pub fn digest(&self) -> Digest {
        self.digest_as(Domain::Batch)
    }

    /// Id of the transaction at `index` of this batch.
    pub fn transaction_id(&self, index: u32) -> Digest {
        self.transaction_ids().at(index)
    }

    /// Returns a generator for the ids of this batch's transactions.
    pub fn transaction_ids(&self) -> TransactionIds {
        let mut hasher = Domain::TransactionId.hasher();
        let batch = (&self.network, &self.sender, self.incarnation, self.sequence);
        let written = batch.serialize(&mut hasher);
        debug_assert!(written.is_ok(), "a hasher accepts every byte");
        TransactionIds(hasher)
    }
}

/// Computes the ids of a batch's transactions, hashing their common prefix only once.
pub struct TransactionIds(Hasher);

impl TransactionIds {
    /// Id of the transaction at `index`.
    pub fn at(&self, index: u32) -> Digest {
        self.0.clone().bytes(&index.to_le_bytes()).finish()
    }
}

/// A batch with its calls and its collector's signature.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct SignedBatch {
    /// The signed header.
    pub header: BatchHeader,
    /// The calls.
    pub calls: Vec<Call>,
    /// The collector's signature on the header's digest.
    pub signature: Signature,
}

impl Canonical for SignedBatch {
    const WHAT: &'static str = "signed batch";
}

impl SignedBatch {
    /// Computes the Merkle root over the digests of `calls`.
    pub fn calls_root(calls: &[Call]) -> Digest {
        merkle_root(&calls.iter().map(Call::digest).collect::<Vec<_>>())
    }

    /// Signs a batch. `header.count` and `header.calls_root` must describe `calls`.
    pub fn sign(header: BatchHeader, calls: Vec<Call>, signer: &dyn Signer) -> Self {
        let signature = signer.sign(&header.digest());
        Self {
            header,
            calls,
            signature,
        }
    }

    /// Whether the header's `count` and `calls_root` match the calls.
    pub fn is_consistent(&self) -> bool {
        self.is_consistent_with(self.calls.iter().map(Call::digest))
    }

    /// Like `is_consistent`, but takes the calls' digests. The iterator is not consumed if the count is
    /// wrong.
    pub(crate) fn is_consistent_with(&self, digests: impl Iterator<Item = Digest>) -> bool {
        usize::try_from(self.header.count) == Ok(self.calls.len())
            && self.header.calls_root == merkle_root(&digests.collect::<Vec<_>>())
    }

    /// Bytes that count against size limits.
    pub fn size(&self) -> usize {
        self.calls.iter().map(Call::size).sum::<usize>() + 512
    }
}
