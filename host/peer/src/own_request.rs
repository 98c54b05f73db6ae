//! What a peer itself says on the ledger.

use crate::node::Node;
use crate::votes_in::now_nano;
use bytes::Bytes;
use e2l_ledger::governance::GOVERNANCE;
use e2l_ledger::{Call, Canonical, Domain, Envelope, SignedRequest};

/// A call to the governance, signed by this peer, as it is submitted.
pub fn own_request(node: &Node, function: &str, argument: Vec<u8>) -> Bytes {
    let call = Call {
        chaincode: GOVERNANCE.to_owned(),
        function: function.to_owned(),
        argument,
    };
    let expires_at = node.config().limits.request_expiry(node.newest().header.height);
    // A nonce needs to be another one each time, not a secret.
    let mut nonce = [0; 16];
    let unique = Domain::Value.hash(&now_nano().to_be_bytes());
    nonce.copy_from_slice(&unique.0[..16]);
    let request = SignedRequest::sign(
        node.network,
        node.config().epoch,
        nonce,
        expires_at,
        call,
        &*node.me.signer(),
    );
    Envelope::Request(request).encode().into()
}
