//! Checks at a start that the newest header is signed. An intruder who edits the ledger can recompute all its
//! hashes, but cannot forge a signature.

use super::Chain;
use super::finality_proofs::{NoProof, final_header};
use e2l_ledger::{Digest, Domain, Header, SigningKey};
use e2l_store::{LedgerStore, StoreError};

/// Signs the header of the block that this peer writes next, and stores the signature. This *tip receipt*
/// never leaves this peer, and is unrelated to a transaction's receipt.
///
/// A vote cannot serve this purpose: a vote is signed after the block is written, and not every peer votes.
///
/// # Errors
/// The store cannot be written.
pub fn sign_receipt(store: &LedgerStore, key: &SigningKey, header: &Header) -> Result<(), StoreError> {
    store.save_tip_receipt(header.height, &key.sign(&receipt_digest(header)))
}

/// Returns the digest that a tip receipt signs. No protocol message is signed in this hash domain.
fn receipt_digest(header: &Header) -> Digest {
    Domain::Value.hash(&[b"tip receipt 1".as_slice(), header.digest().as_bytes()].concat())
}

/// Returns why the newest header cannot be trusted, or `None` if it has a tip receipt or a finality proof.
///
/// # Errors
/// The store cannot be read.
pub fn tip_fault(chain: &Chain) -> Result<Option<String>, StoreError> {
    let header = chain.newest().header;
    // If a peer with a new key starts from a backup, that key has signed no tip receipt. Skipping the check
    // is safe: the peer serves nothing until it has the block that adds its key, and that block commits to
    // this header.
    let (config, key) = (chain.config(), chain.agreement.key().public_key());
    let is_admitted = config
        .peer_of(chain.me.member())
        .is_some_and(|(_, peer)| peer.signing_key == key);
    if header.height == 0 || !is_admitted || has_receipt(chain, &header)? || is_proven(chain, &header)? {
        return Ok(None);
    }
    Ok(Some(format!(
        "the newest header, of height {}, is neither endorsed by this peer nor proven by the others",
        header.height
    )))
}

fn has_receipt(chain: &Chain, header: &Header) -> Result<bool, StoreError> {
    let receipt = match chain.store.tip_receipt(header.height) {
        Err(error) if error.is_damage() => None,
        read => read?,
    };
    let key = chain.agreement.key().public_key();
    Ok(receipt.is_some_and(|receipt| key.verifies(&receipt_digest(header), &receipt)))
}

fn is_proven(chain: &Chain, header: &Header) -> Result<bool, StoreError> {
    match final_header(chain, header.height) {
        Ok(proof) => Ok(proof.header == *header),
        Err(NoProof::Store(error)) if !error.is_damage() => Err(error),
        Err(_) => Ok(false),
    }
}
