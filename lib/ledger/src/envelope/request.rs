//! Requests: single signed calls, with a nonce and an expiry height.

use super::batch::Call;
use crate::encoding::{Canonical, Digest, Domain};
use crate::pki::{Member, Signature, Signer};
use borsh::{BorshDeserialize, BorshSerialize};

/// The signed part of a request.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct RequestHeader {
    /// Hash of the genesis.
    pub network: Digest,
    /// The epoch in which the request may be executed. It prevents replaying a request from dropped blocks
    /// after a resume.
    pub epoch: u64,
    /// The member that signs the request.
    pub sender: Member,
    /// A random value that distinguishes an intended repetition of a call from a replay.
    pub nonce: [u8; 16],
    /// Last height at which the request may be executed.
    pub expires_at: u64,
    /// Digest of the call.
    pub call: Digest,
}

impl Canonical for RequestHeader {
    const WHAT: &'static str = "request header";
}

impl RequestHeader {
    /// Returns the digest that the sender signs.
    pub fn digest(&self) -> Digest {
        self.digest_as(Domain::Request)
    }

    /// Returns the transaction id: a hash of network, sender and nonce, so that a nonce can be used only
    /// once.
    pub fn transaction_id(&self) -> Digest {
        let mut hasher = Domain::TransactionId.hasher();
        let written = (&self.network, &self.sender, &self.nonce).serialize(&mut hasher);
        debug_assert!(written.is_ok(), "a hasher accepts every byte");
        hasher.finish()
    }
}

/// A request with its call and its sender's signature.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct SignedRequest {
    /// The signed header.
    pub header: RequestHeader,
    /// The call.
    pub call: Call,
    /// The sender's signature on the header's digest.
    pub signature: Signature,
}

impl Canonical for SignedRequest {
    const WHAT: &'static str = "signed request";
}

impl SignedRequest {
    /// Signs a call. `network` is the genesis hash, and `expires_at` the last height at which the call may be
    /// executed.
    pub fn sign(
        network: Digest,
        epoch: u64,
        nonce: [u8; 16],
        expires_at: u64,
        call: Call,
        signer: &dyn Signer,
    ) -> Self {
        let header = RequestHeader {
            network,
            epoch,
            sender: signer.certificate().member().clone(),
            nonce,
            expires_at,
            call: call.digest(),
        };
        let signature = signer.sign(&header.digest());
        Self {
            header,
            call,
            signature,
        }
    }
}
