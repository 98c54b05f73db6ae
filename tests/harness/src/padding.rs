//! Proofs of final headers that a liar has padded with later headers.

use crate::events::now_nano;
use e2l_identity::Identity;
use e2l_ledger::proof::FinalHeaderProof;
use e2l_ledger::{Endorsement, Header, NetworkConfig, SignedVote, Signer, Vote};

/// A chain of `count` headers that begins with `first`. The next blocks each put one of these configurations in force.
pub fn chain_from(first: Header, configs: &[NetworkConfig], count: usize) -> Vec<Header> {
    let (mut roots, time_nano) = (configs.iter().map(NetworkConfig::root), now_nano());
    let headers = std::iter::successors(Some(first), |below| {
        Some(Header {
            height: below.height + 1,
            previous: below.digest(),
            time_nano,
            config_root: below.next_config_root,
            next_config_root: roots.next().unwrap_or(below.next_config_root),
            ..below.clone()
        })
    });
    headers.take(count).collect()
}

/// Proves the first header by endorsements of the last one. The signers must be sorted by actor.
/// A test signs for honest peers too, because ordering so many blocks takes minutes.
///
/// # Panics
/// There is no header.
pub fn padded_proof(signers: [&Identity; 2], headers: &[Header]) -> FinalHeaderProof {
    let last = headers.last().expect("a header");
    let vote = Vote::Endorsement(Endorsement {
        network: last.network,
        height: last.height,
        header: last.digest(),
    });
    FinalHeaderProof {
        header: headers[0].clone(),
        descendants: headers[1..].to_vec(),
        endorsements: signers.map(|key| SignedVote::sign(vote.clone(), key)).into(),
        certificates: signers.map(|key| key.certificate().der().to_vec()).into(),
    }
}
