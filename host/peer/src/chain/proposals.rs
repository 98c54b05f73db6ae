//! Who has signed a proposal, and for which entry of the Raft log.

use super::Chain;
use e2l_consensus::OrderedAt;
use e2l_ledger::proof::Anchor;
use e2l_ledger::{Certificate, ProposalHeader, SignedProposal};
use e2l_store::StoreError;

/// The certificate of a proposal's leader: it came with the proposal, or is on the ledger.
///
/// # Errors
/// The store cannot be read.
pub fn leader_certificate(
    chain: &Chain,
    proposal: &SignedProposal,
) -> Result<Option<Certificate>, StoreError> {
    // Only one is parsed: a proposal may bring thousands.
    match proposal
        .brought_signer()
        .and_then(|der| Certificate::parse(der).ok())
    {
        Some(certificate) => Ok(Some(certificate)),
        None => chain.certificate(&proposal.signature.certificate),
    }
}

/// Checks that a peer of some known configuration has signed a proposal. Returns its certificate.
pub fn check_signed(chain: &Chain, proposal: &SignedProposal) -> Result<Certificate, String> {
    let certificate = leader_certificate(chain, proposal).map_err(|error| error.to_string())?;
    let certificate = certificate.ok_or("its signer's certificate is not known here")?;
    let signer = &proposal.header.leader;
    if certificate.member() != signer || !is_of_peer(chain, &certificate) {
        return Err(format!(
            "{signer} is no peer of a configuration that is known here"
        ));
    }
    chain
        .signatures
        .verify(&proposal.header.digest(), &proposal.signature, &certificate)
        .map_err(|error| error.to_string())?;
    Ok(certificate)
}

/// Whether a certificate is that of a peer in some configuration that is known here.
fn is_of_peer(chain: &Chain, certificate: &Certificate) -> bool {
    let mut versions = chain.anchor.versions();
    versions.retain(|version| version.config.peer_of(certificate.member()).is_some());
    versions.dedup_by(|version, before| version.trusts_like(before));
    versions
        .iter()
        .any(|version| certificate.check_issued(&version.config).is_ok())
}

/// The entry of the Raft log that a proposal was signed for. The leader's id is 0, which no node has, if the signer is no peer at
/// that height.
pub fn ordered_at(anchor: &Anchor, proposal: &ProposalHeader) -> OrderedAt {
    let config = anchor.config_at(proposal.height);
    OrderedAt {
        index: proposal.raft_index,
        term: proposal.term,
        leader: config
            .peer_of(&proposal.leader)
            .map_or(0, |(_, peer)| peer.raft_id),
    }
}

/// Checks that a proposal has at most one certificate for each envelope and one for its leader, as every valid one has. Millions of empty ones
/// would take seconds to hash.
///
/// # Errors
/// It has more.
pub fn check_certificates(certificates: usize, envelopes: usize) -> Result<(), String> {
    if certificates > envelopes.saturating_add(1) {
        return Err(format!(
            "it brings {certificates} certificates for {envelopes} envelopes"
        ));
    }
    Ok(())
}
