//! Checks at a start that the newest header is signed. An intruder who edits a ledger can compute all its hashes anew, but no signature.

use crate::node::Node;
use crate::proofs::{self, NoProof};
use e2l_ledger::{Digest, Domain, Header, Signature, Signer};
use e2l_store::StoreError;

/// Notes that this peer has checked the block that it writes next.
///
/// A peer endorses nothing while it restores its ledger, has no vote, or has halted. The block may have no proof yet.
/// So it signs an import receipt for itself. Unlike a transaction's receipt, it is never sent to anybody.
///
/// # Errors
/// The store cannot be written.
pub fn sign_receipt(node: &Node, header: &Header) -> Result<(), StoreError> {
    let signer = node.me.signer();
    node.endorsers.keep(signer.certificate())?;
    node.store
        .save_import_receipt(header.height, &signer.sign(&receipt_digest(header)))
}

/// No statement of the protocol is signed in this domain.
fn receipt_digest(header: &Header) -> Digest {
    Domain::Value.hash(&[b"import receipt 1".as_slice(), header.digest().as_bytes()].concat())
}

/// Says why the newest header cannot be trusted; `None` if it can.
///
/// # Errors
/// The store cannot be read.
pub fn unendorsed(node: &Node) -> Result<Option<String>, StoreError> {
    let header = node.newest().header;
    if header.height == 0
        || has_endorsed(node, &header)?
        || is_proven(node, &header)?
        || has_receipt(node, &header)?
    {
        return Ok(None);
    }
    Ok(Some(format!(
        "the newest header, of height {}, is neither endorsed by this peer nor proven by the others",
        header.height
    )))
}

fn has_endorsed(node: &Node, header: &Header) -> Result<bool, StoreError> {
    for (_, vote) in unless_damaged(node.store.votes(header.height))? {
        if vote.vote.header() == header.digest()
            && is_own(node, header, &vote.vote.digest(), &vote.signature)?
        {
            return Ok(true);
        }
    }
    Ok(false)
}

fn is_proven(node: &Node, header: &Header) -> Result<bool, StoreError> {
    match proofs::final_header(node, header.height) {
        Ok(proof) => Ok(proof
            .verify(&node.anchor)
            .is_ok_and(|proven| proven.header == *header)),
        Err(NoProof::Store(error)) if !error.is_damage() => Err(error),
        Err(_) => Ok(false),
    }
}

fn has_receipt(node: &Node, header: &Header) -> Result<bool, StoreError> {
    let receipt = unless_damaged(node.store.import_receipt(header.height))?;
    receipt.map_or(Ok(false), |receipt| {
        is_own(node, header, &receipt_digest(header), &receipt)
    })
}

/// Whether this peer has signed a statement about a header.
fn is_own(
    node: &Node,
    header: &Header,
    statement: &Digest,
    signature: &Signature,
) -> Result<bool, StoreError> {
    let Some(certificate) = node.endorsers.get(&signature.certificate)? else {
        return Ok(false);
    };
    // The block may be dated before this peer's certificate began.
    // The peer may also have been started with a certificate whose authority this block or a later one approves.
    let is_trusted = [node.anchor.config_at(header.height), node.config()]
        .iter()
        .any(|config| certificate.check_since(config, header.time_nano).is_ok())
        || certificate.digest() == node.me.signer().certificate().digest();
    Ok(certificate.member() == node.me.member()
        && is_trusted
        && node.signatures.verify(statement, signature, &certificate).is_ok())
}

/// Treats a damaged record as missing.
fn unless_damaged<T: Default>(read: Result<T, StoreError>) -> Result<T, StoreError> {
    match read {
        Err(error) if error.is_damage() => Ok(T::default()),
        read => read,
    }
}
