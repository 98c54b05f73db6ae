//! Block proposals: the signed, hash-chained lists of envelopes that the leader orders.

use crate::config::{BLOCK_MAX_BYTES, Limits};
use crate::encoding::{Canonical, Digest, Domain, merkle_root};
use crate::envelope::Envelope;
use crate::pki::{MAX_CERTIFICATE_BYTES, MAX_NAME, Member, Role, Signature, Signer};
use borsh::{BorshDeserialize, BorshSerialize};
use std::sync::Arc;

/// The signed part of a block proposal. Together with the state, it determines the whole block.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct ProposalHeader {
    /// Hash of the genesis.
    pub network: Digest,
    /// The leader.
    pub leader: Member,
    /// The leader's Raft term.
    pub term: u64,
    /// Index of the proposal's entry in the Raft log. The proposal is void in any other entry.
    pub raft_index: u64,
    /// Height of the proposed block.
    pub height: u64,
    /// Digest of the previous block proposal, or the genesis hash for the first.
    pub previous: Digest,
    /// Leader's clock, never before the previous block's time; nanoseconds since the Unix epoch.
    pub time_nano: i64,
    /// Merkle root over the digests of the certificates that the proposal adds to the ledger.
    pub certificates_root: Digest,
    /// Merkle root over the envelopes' digests.
    pub envelopes_root: Digest,
    /// Number of envelopes.
    pub envelopes: u32,
}

impl Canonical for ProposalHeader {
    const WHAT: &'static str = "proposal header";
}

impl ProposalHeader {
    /// Returns the digest that the leader signs, and that the next block proposal names as `previous`.
    pub fn digest(&self) -> Digest {
        self.digest_as(Domain::Proposal)
    }
}

/// Why a block proposal is malformed, regardless of its signer.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ProposalError {
    /// The block proposal is for the network with this genesis hash.
    #[error("the proposal is for network {0}, not for this one")]
    OtherNetwork(Digest),
    /// The named Merkle root does not match the content.
    #[error("the proposal's {0} root does not describe its content")]
    Root(&'static str),
    /// The block proposal exceeds a size limit.
    #[error("the proposal holds {found} {what}, a block holds at most {limit}")]
    TooLarge {
        /// The quantity that is limited, such as "transactions".
        what: &'static str,
        /// The actual amount.
        found: u64,
        /// The maximum allowed amount.
        limit: u64,
    },
}

/// A block proposal with its content and its leader's signature.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct SignedProposal {
    /// The signed header.
    pub header: ProposalHeader,
    /// The DER certificates that the envelopes or the leader need, and that are not on the ledger yet.
    pub certificates: Vec<Vec<u8>>,
    /// The envelopes, in execution order. They are shared with the peer's pool of pending envelopes.
    pub envelopes: Vec<Arc<Envelope>>,
    /// The leader's signature on the header's digest.
    pub signature: Signature,
}

impl Canonical for SignedProposal {
    const WHAT: &'static str = "proposal";

    fn size_hint(&self) -> usize {
        let certificates = self.certificates.iter().map(|der| der.len() + 4);
        let envelopes = self.envelopes.iter().map(|envelope| envelope.size_hint());
        certificates.chain(envelopes).sum::<usize>() + 1024
    }
}

impl SignedProposal {
    /// Fills in the header's roots and envelope count, and signs it.
    pub fn sign(
        header: ProposalHeader,
        certificates: Vec<Vec<u8>>,
        envelopes: impl IntoIterator<Item: Into<Arc<Envelope>>>,
        signer: &dyn Signer,
    ) -> Self {
        Self::with_roots(header, certificates, envelopes, |digest| signer.sign(digest))
    }

    pub(crate) fn with_roots(
        mut header: ProposalHeader,
        certificates: Vec<Vec<u8>>,
        envelopes: impl IntoIterator<Item: Into<Arc<Envelope>>>,
        sign: impl FnOnce(&Digest) -> Signature,
    ) -> Self {
        let envelopes: Vec<Arc<Envelope>> = envelopes.into_iter().map(Into::into).collect();
        header.certificates_root = Self::certificates_root(&certificates);
        header.envelopes_root = Self::envelopes_root(&envelopes);
        header.envelopes = u32::try_from(envelopes.len()).unwrap_or(u32::MAX);
        let signature = sign(&header.digest());
        Self {
            header,
            certificates,
            envelopes,
            signature,
        }
    }

    fn certificates_root(certificates: &[Vec<u8>]) -> Digest {
        merkle_root(
            &certificates
                .iter()
                .map(|der| Domain::Certificate.hash(der))
                .collect::<Vec<_>>(),
        )
    }

    fn envelopes_root(envelopes: &[Arc<Envelope>]) -> Digest {
        merkle_root(
            &envelopes
                .iter()
                .map(|envelope| envelope.digest())
                .collect::<Vec<_>>(),
        )
    }

    /// Whether this claims to be the block proposal of a [`Resume`](crate::governance::Resume). Such a
    /// proposal has an administrator, not a peer, as its `leader`.
    pub fn is_resume(&self) -> bool {
        self.header.leader.role == Role::Admin
    }

    /// Whether the header's Merkle roots and envelope count match the content.
    pub fn has_true_roots(&self) -> bool {
        self.header.certificates_root == Self::certificates_root(&self.certificates)
            && usize::try_from(self.header.envelopes) == Ok(self.envelopes.len())
            && self.header.envelopes_root == Self::envelopes_root(&self.envelopes)
    }

    /// Returns the signer's DER certificate, if the block proposal includes it.
    pub fn brought_signer(&self) -> Option<&[u8]> {
        self.brought(&self.signature.certificate)
    }

    /// Returns the DER certificate with this digest, if the block proposal includes it.
    pub fn brought(&self, digest: &Digest) -> Option<&[u8]> {
        let mut brought = self.certificates.iter().map(Vec::as_slice);
        brought.find(|der| Domain::Certificate.hash(der) == *digest)
    }

    /// Number of transactions.
    pub fn transactions(&self) -> usize {
        self.envelopes
            .iter()
            .map(|envelope| envelope.transactions())
            .sum()
    }

    /// Checks the network, the Merkle roots and the size limits. The caller must check the signatures, the
    /// link to the previous block proposal, and whether a block without envelopes is allowed.
    ///
    /// # Errors
    /// See [`ProposalError`].
    pub fn check(&self, network: &Digest, limits: &Limits) -> Result<(), ProposalError> {
        if self.header.network != *network {
            return Err(ProposalError::OtherNetwork(self.header.network));
        }
        let over = |what, found: usize, limit: u64| {
            if found as u64 <= limit {
                return Ok(());
            }
            Err(ProposalError::TooLarge {
                what,
                found: found as u64,
                limit,
            })
        };
        // A block with a single envelope is exempt, so that every valid envelope fits into a block whatever
        // the block limits are.
        if self.envelopes.len() > 1 {
            over("transactions", self.transactions(), limits.block_max_transactions)?;
            let size = self.envelopes.iter().map(|envelope| envelope.size()).sum();
            over("bytes", size, BLOCK_MAX_BYTES)?;
        }
        over(
            "certificates",
            self.certificates.len(),
            self.envelopes.len() as u64 + 1,
        )?;
        // Bounded because reading one event may require reading all of its block's certificates. The extra
        // allowance is for the leader's own certificate.
        over(
            "bytes of certificates",
            self.certificates.iter().map(Vec::len).sum(),
            BLOCK_MAX_BYTES + MAX_CERTIFICATE_BYTES as u64,
        )?;
        // Certificates and senders' names do not count towards a block's size, so they need their own bounds.
        // Otherwise a block could outgrow the message size limit, and nobody could fetch it.
        for der in &self.certificates {
            over(
                "bytes in one certificate",
                der.len(),
                MAX_CERTIFICATE_BYTES as u64,
            )?;
        }
        for Member { actor, name, .. } in self.envelopes.iter().map(|envelope| envelope.sender()) {
            over(
                "bytes in a sender's name",
                actor.len().max(name.len()),
                MAX_NAME as u64,
            )?;
        }
        if self.header.certificates_root != Self::certificates_root(&self.certificates) {
            return Err(ProposalError::Root("certificates"));
        }
        let described = usize::try_from(self.header.envelopes) == Ok(self.envelopes.len());
        if !described || self.header.envelopes_root != Self::envelopes_root(&self.envelopes) {
            return Err(ProposalError::Root("envelopes"));
        }
        Ok(())
    }
}
