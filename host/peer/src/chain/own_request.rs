//! Governance requests that the peer itself signs.

use super::Chain;
use bytes::Bytes;
use e2l_ledger::governance::GOVERNANCE;
use e2l_ledger::limits::request_expiry;
use e2l_ledger::{Call, Canonical, Domain, Envelope, SignedRequest};

/// Signs a governance call as this peer, and returns the encoded envelope.
pub fn own_request(chain: &Chain, function: &str, argument: Vec<u8>) -> Bytes {
    let call = Call {
        chaincode: GOVERNANCE.to_owned(),
        function: function.to_owned(),
        argument,
    };
    let expires_at = request_expiry(chain.newest().header.height);
    // The nonce must be unique, but need not be secret.
    let mut nonce = [0; 16];
    let unique = Domain::Value.hash(&chain.process.now_nano().to_be_bytes());
    nonce.copy_from_slice(&unique.0[..16]);
    let request = SignedRequest::sign(
        chain.network,
        chain.config().epoch,
        nonce,
        expires_at,
        call,
        &*chain.me.signer(),
    );
    Envelope::Request(request).encode().into()
}
