//! What a peer itself says on the ledger.

use super::Chain;
use bytes::Bytes;
use e2l_ledger::governance::GOVERNANCE;
use e2l_ledger::limits::request_expiry;
use e2l_ledger::{Call, Canonical, Domain, Envelope, SignedRequest};

/// A call to the governance, signed by this peer, as it is submitted.
pub fn own_request(chain: &Chain, function: &str, argument: Vec<u8>) -> Bytes {
    let call = Call {
        chaincode: GOVERNANCE.to_owned(),
        function: function.to_owned(),
        argument,
    };
    let expires_at = request_expiry(chain.newest().header.height);
    // A nonce needs to be another one each time, not a secret.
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
