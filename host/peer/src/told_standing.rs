//! What peers have told each other about how far they are in ordering, signed: it goes with every Raft message and answer.

use bytes::Bytes;
use e2l_consensus::{Place, Reached};
use e2l_ledger::{Canonical, Digest, RaftStanding, SignedStanding, Signer};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;

/// This peer's own standing, and the farthest that each other peer has told since this one was started.
#[derive(Default)]
pub struct ToldStanding {
    reached: Arc<Reached>,
    /// The last one that was signed, where it is, and the certificate of the key.
    own: Mutex<Option<(Place, Digest, Bytes)>>,
    /// Each with its encoding, by Raft id.
    heard: Mutex<BTreeMap<u64, (SignedStanding, Bytes)>>,
}

impl ToldStanding {
    /// Ordering notes here how far this peer is.
    pub fn reached(&self) -> Arc<Reached> {
        self.reached.clone()
    }

    /// What this peer tells the others now. It is signed anew only when it has changed: heartbeats cost no signature.
    pub fn own(&self, network: Digest, raft_id: u64, signer: &dyn Signer) -> Bytes {
        let (place, certificate) = (self.reached.get(), signer.certificate().digest());
        let mut own = self.own.lock();
        if let Some((signed, with, bytes)) = &*own
            && (*signed, *with) == (place, certificate)
        {
            return bytes.clone();
        }
        let standing = RaftStanding {
            network,
            raft_id,
            generation: place.generation,
            term: place.term,
            leader: place.leader,
            entry: place.entry,
        };
        let bytes = Bytes::from(SignedStanding::sign(standing, signer).encode());
        *own = Some((place, certificate, bytes.clone()));
        bytes
    }

    /// Keeps what the peer of a Raft id tells of itself. Nobody checks the signature before that peer asks for it: a false one
    /// harms who has sent it.
    ///
    /// A standing under another certificate replaces the kept one, so that a thief's standing does not hide the later ones.
    /// For a request, `caller` is the digest of the connection's certificate. The standing must name that certificate.
    pub fn hear(&self, raft_id: u64, bytes: &[u8], caller: Option<Digest>) {
        let Ok(told) = SignedStanding::decode(bytes) else {
            return;
        };
        let certificate = told.signature.certificate;
        if told.standing.raft_id != raft_id || caller.is_some_and(|caller| caller != certificate) {
            return;
        }
        let mut heard = self.heard.lock();
        let known = heard
            .get(&raft_id)
            .filter(|(known, _)| known.signature.certificate == certificate);
        if known.is_none_or(|(known, _)| place_of(known) < place_of(&told)) {
            heard.insert(raft_id, (told, Bytes::copy_from_slice(bytes)));
        }
    }

    /// The farthest that the peer of a Raft id has told, and its encoding.
    pub fn heard_of(&self, raft_id: u64) -> Option<(SignedStanding, Bytes)> {
        self.heard.lock().get(&raft_id).cloned()
    }
}

/// The signer's place in ordering.
pub fn place_of(signed: &SignedStanding) -> Place {
    let RaftStanding {
        generation,
        term,
        leader,
        entry,
        ..
    } = signed.standing;
    Place {
        generation,
        term,
        leader,
        entry,
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_thiefs_standing_does_not_hide_those_of_the_next_key() {
        let (told, stolen, next) = (ToldStanding::default(), Digest([1; 32]), Digest([2; 32]));
        for (generation, certificate, caller) in [
            (99, stolen, stolen),
            (99, next, stolen),
            (7, next, next),
            (6, next, next),
        ] {
            let signed = SignedStanding {
                standing: RaftStanding {
                    network: Digest::ZERO,
                    raft_id: 1,
                    generation,
                    term: 1,
                    leader: 1,
                    entry: 0,
                },
                signature: e2l_ledger::Signature {
                    certificate,
                    algorithm: e2l_ledger::Algorithm::Ed25519,
                    bytes: [0; 64],
                },
            };
            told.hear(1, &signed.encode(), Some(caller));
        }
        assert_eq!(told.heard_of(1).unwrap().0.standing.generation, 7);
    }
}
