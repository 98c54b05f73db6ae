//! What peers have told each other about how far they are in ordering, signed: it goes with every Raft message and answer.

use bytes::Bytes;
use e2l_consensus::{Place, Reached};
use e2l_ledger::{Canonical, Digest, RaftStanding, SignedStanding, SigningKey};
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;

/// This peer's own standing, and the farthest that each other peer has told since this one was started.
#[derive(Default)]
pub struct ToldStanding {
    reached: Arc<Reached>,
    /// The last one that was signed, and where it is.
    own: Mutex<Option<(Place, Bytes)>>,
    /// Each with its encoding, by Raft id.
    heard: Mutex<BTreeMap<u64, (SignedStanding, Bytes)>>,
}

impl ToldStanding {
    /// Ordering notes here how far this peer is.
    pub fn reached(&self) -> Arc<Reached> {
        self.reached.clone()
    }

    /// What this peer tells the others now. It is signed anew only when it has changed: heartbeats cost no signature.
    pub fn own(&self, network: Digest, raft_id: u64, key: &SigningKey) -> Bytes {
        let place = self.reached.get();
        let mut own = self.own.lock();
        if let Some((signed, bytes)) = &*own
            && *signed == place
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
        let bytes = Bytes::from(SignedStanding::sign(standing, key).encode());
        *own = Some((place, bytes.clone()));
        bytes
    }

    /// Keeps what the peer of a Raft id tells of itself. Nobody checks the signature before that peer asks for it: a false one
    /// harms who has sent it.
    pub fn hear(&self, raft_id: u64, bytes: &[u8]) {
        let Ok(told) = SignedStanding::decode(bytes) else {
            return;
        };
        if told.standing.raft_id != raft_id {
            return;
        }
        let mut heard = self.heard.lock();
        let known = heard.get(&raft_id);
        if known.is_none_or(|(known, _)| place_of(known) < place_of(&told)) {
            heard.insert(raft_id, (told, Bytes::copy_from_slice(bytes)));
        }
    }

    /// The farthest that the peer of a Raft id has told, encoded.
    pub fn heard_of(&self, raft_id: u64) -> Option<Bytes> {
        self.heard.lock().get(&raft_id).map(|(_, bytes)| bytes.clone())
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
