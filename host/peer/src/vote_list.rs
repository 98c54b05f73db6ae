//! Encodes the votes that peers show each other in a dispute.

use crate::node::Node;
use bytes::Bytes;
use e2l_ledger::proof::Signed;
use e2l_ledger::{Canonical, DecodeError, Vote};
use std::collections::HashSet;

/// Room for one voter. It needs up to six votes at the disputed height, its two newest, and six that make blocks final.
const PER_VOTER: usize = 16;
/// Room in a small network.
const AT_LEAST: usize = 64;

/// The format of a message's votes. Their limit grows with the network, because a vote that is cut off could hide a liar.
#[derive(Clone, Copy)]
pub struct VoteList {
    limit: usize,
}

impl VoteList {
    /// For the present voters.
    pub fn of(node: &Node) -> Self {
        Self::among(node.config().voters().count())
    }

    fn among(voters: usize) -> Self {
        Self {
            limit: (voters * PER_VOTER).max(AT_LEAST),
        }
    }

    /// Encodes each vote once, up to the limit.
    pub fn encode(self, votes: &[Signed<Vote>]) -> Vec<Bytes> {
        let mut seen = HashSet::new();
        let encoded = votes.iter().map(Canonical::encode);
        let distinct = encoded.filter(|vote| seen.insert(vote.clone()));
        distinct.take(self.limit).map(Bytes::from).collect()
    }

    /// Decodes votes up to the limit. It checks no signature.
    ///
    /// # Errors
    /// A vote is malformed.
    pub fn decode(self, votes: &[Bytes]) -> Result<Vec<Signed<Vote>>, DecodeError> {
        let votes = votes.iter().take(self.limit);
        votes.map(|vote| Signed::decode(vote)).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use e2l_ledger::{Acknowledgement, Algorithm, Digest, Signature};

    fn vote(height: u64) -> Signed<Vote> {
        let digest = Digest([0; 32]);
        Signed {
            statement: Vote::Acknowledgement(Acknowledgement {
                network: digest,
                height,
                proposal: digest,
            }),
            signature: Signature {
                certificate: digest,
                algorithm: Algorithm::Ed25519,
                bytes: [0; 64],
            },
            certificate: Vec::new(),
        }
    }

    #[test]
    fn all_votes_of_a_large_network_arrive_once() {
        let (list, votes) = (VoteList::among(15), Vec::from_iter((0..15 * 14).map(vote)));
        let sent = list.encode(&[votes.clone(), votes.clone()].concat());
        assert_eq!(list.decode(&sent).unwrap(), votes);
        assert_eq!(VoteList::among(3).decode(&sent).unwrap().len(), AT_LEAST);
    }
}
