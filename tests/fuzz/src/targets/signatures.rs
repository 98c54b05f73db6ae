//! What others have signed: certificates, genesis files and votes. What holds, they did sign.

use crate::truth::truth;
use e2l_ledger::{Canonical, Certificate, GenesisFile, SignedVote};

/// Certificates, which strangers send before anything is known of them.
pub fn certificate(bytes: &[u8]) {
    if let Ok(certificate) = Certificate::parse(bytes) {
        assert!(certificate.der() == bytes);
        let issued = certificate.check_issued(&truth().config).is_ok();
        assert!(
            !issued || truth().certificates.contains(bytes),
            "a certificate that no authority issued"
        );
    }
}

/// Genesis files: what every actor has approved is a genesis that they did approve.
pub fn genesis(bytes: &[u8]) {
    let Ok(file) = serde_json::from_slice::<GenesisFile>(bytes) else {
        return;
    };
    if file.check().is_ok() {
        let digest = file.genesis.digest();
        assert!(
            truth().geneses.contains(&digest),
            "a genesis that nobody approved"
        );
    }
}

/// Votes as a peer takes them in: what a voter's key has signed was said.
pub fn vote(bytes: &[u8]) {
    let Ok(vote) = SignedVote::decode(bytes) else {
        return;
    };
    assert!(vote.encode() == bytes);
    if vote.is_authentic() && truth().config.voter_with(&vote.key).is_some() {
        assert!(truth().votes.contains(bytes), "a vote that was never cast");
    }
}
