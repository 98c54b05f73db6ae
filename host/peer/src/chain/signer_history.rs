//! Checks that the certificate of a fetched block's leader was on the ledger at that block's height.
//!
//! No digest covers a leader's signature, so a leader can sign its old block again with a later certificate.
//! If a peer repaired its ledger with the re-signed block, that ledger would fail audits, and no other peer
//! could restore from it.

use super::Chain;
use e2l_ledger::{Certificate, Digest, SignedProposal};
use e2l_store::StoreError;

/// Checks the leader's certificate in a block proposal for an already executed height. `sender` is the actor
/// whose peer has sent the proposal.
///
/// # Errors
/// No block up to that height carries the certificate. Or an earlier block cannot be read, and `sender` is
/// the leader itself.
pub async fn check_signer_was_known(
    chain: &Chain,
    proposal: &SignedProposal,
    sender: &str,
) -> Result<(), String> {
    if proposal.brought_signer().is_some() {
        return Ok(());
    }
    // Usually the previous block has the same signer. The search reaches the genesis only if the proposal is
    // forged.
    for height in (1..proposal.header.height).rev() {
        match has_certificate(chain, height, &proposal.signature.certificate) {
            Ok(true) => return Ok(()),
            Ok(false) => tokio::task::yield_now().await,
            Err(_) if sender != proposal.header.leader.actor => return Ok(()),
            Err(error) => return Err(format!("block {height} must be repaired first: {error}")),
        }
    }
    Err("its leader has signed it with a certificate that came on the ledger later".to_owned())
}

/// Returns whether the block at `height` is signed with the certificate `digest`, or carries it.
fn has_certificate(chain: &Chain, height: u64, digest: &Digest) -> Result<bool, StoreError> {
    let Some(proposal) = chain.newest().view.proposal_statement(height)? else {
        return Ok(false);
    };
    if proposal.signature.certificate == *digest {
        return Ok(true);
    }
    let brought = proposal
        .brought(digest)
        .and_then(|der| Certificate::parse(der).ok());
    Ok(brought.is_some_and(|certificate| {
        certificate
            .check(&chain.anchor.config_at(height), proposal.header.time_nano)
            .is_ok()
    }))
}
