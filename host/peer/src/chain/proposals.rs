//! Checks of a block proposal's signer and certificates, and its position in the Raft log.

use super::Chain;
use e2l_consensus::OrderedAt;
use e2l_ledger::proof::Anchor;
use e2l_ledger::{Certificate, ProposalHeader, SignedProposal};
use e2l_store::StoreError;

/// Returns the certificate of a block proposal's leader, from the proposal itself or from the ledger.
///
/// # Errors
/// The store cannot be read.
pub fn leader_certificate(
    chain: &Chain,
    proposal: &SignedProposal,
) -> Result<Option<Certificate>, StoreError> {
    // Parse only the signer's certificate, because a proposal may carry thousands.
    match proposal
        .brought_signer()
        .and_then(|der| Certificate::parse(der).ok())
    {
        Some(certificate) => Ok(Some(certificate)),
        None => chain.certificate(&proposal.signature.certificate),
    }
}

/// Checks that a peer of some known configuration has signed `proposal`. Returns the signer's certificate.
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

/// Returns whether `certificate` belongs to a peer in some known configuration.
fn is_of_peer(chain: &Chain, certificate: &Certificate) -> bool {
    let mut versions = chain.anchor.versions();
    versions.retain(|version| version.config.peer_of(certificate.member()).is_some());
    versions.dedup_by(|version, before| version.trusts_like(before));
    versions
        .iter()
        .any(|version| certificate.check_issued(&version.config).is_ok())
}

/// Returns the Raft log position that a block proposal was signed for. If the signer is not a peer at the
/// proposal's height, the returned leader id is 0, which no Raft node has.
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

/// Checks that a block proposal carries at most one certificate per envelope, plus its leader's. Millions of
/// empty certificates would take seconds to hash.
///
/// # Errors
/// The proposal carries more.
pub fn check_certificates(certificates: usize, envelopes: usize) -> Result<(), String> {
    if certificates > envelopes.saturating_add(1) {
        return Err(format!(
            "it brings {certificates} certificates for {envelopes} envelopes"
        ));
    }
    Ok(())
}
