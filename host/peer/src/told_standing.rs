//! What peers have told each other about how far they are in ordering, signed: it goes with every Raft message and answer.

use bytes::Bytes;
use e2l_consensus::{Place, Reached};
use e2l_ledger::proof::Signed;
use e2l_ledger::{Canonical, Digest, RaftStanding, SignedStanding, Signer};
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// Most bytes of one vote. Its voter can pad the certificate in it to 8 KiB.
const MAX_VOTE_BYTES: usize = 9 << 10;
/// An election has room for this many more voters than this peer knows, because it may have missed changes.
const UNKNOWN_VOTERS: usize = 7;
/// Most votes that a leader may show.
const MAX_VOTES: usize = 256;

/// This peer's own standing, and the farthest that each other peer has told since this one was started.
#[derive(Default)]
pub struct ToldStanding {
    reached: Arc<Reached>,
    /// The last one that was signed, where it is, and the certificate of the key.
    own: Mutex<Option<(Place, Digest, Bytes)>>,
    /// Each with its encoding, by Raft id.
    heard: Mutex<BTreeMap<u64, (SignedStanding, Bytes)>>,
    election: Mutex<Election>,
    /// What each other peer has shown last of who has voted for it.
    shown: Mutex<BTreeMap<u64, Vec<Bytes>>>,
}

/// Who has voted for this peer.
#[derive(Default)]
struct Election {
    term: u64,
    /// Signed, with their certificates, by Raft id.
    supporters: BTreeMap<u64, Bytes>,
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

    /// A peer has voted for this one, in this term; the signature was checked.
    pub fn support(&self, vote: &Signed<RaftStanding>) {
        let (term, voter) = (vote.statement.term, vote.statement.raft_id);
        let mut election = self.election.lock();
        if election.term < term {
            *election = Election {
                term,
                supporters: BTreeMap::new(),
            };
        }
        if election.term == term {
            election
                .supporters
                .entry(voter)
                .or_insert_with(|| vote.encode().into());
        }
    }

    /// Drops the votes of this term that are not valid any more, and returns the Raft ids of the remaining voters.
    pub fn retain_support(&self, term: u64, is_valid: impl Fn(&Bytes) -> bool) -> BTreeSet<u64> {
        let mut election = self.election.lock();
        if election.term != term {
            return BTreeSet::new();
        }
        election.supporters.retain(|_, vote| is_valid(vote));
        election.supporters.keys().copied().collect()
    }

    /// Who has voted for this peer in the last term in which anybody has: what it shows when it leads.
    pub fn election(&self) -> Vec<Bytes> {
        self.election.lock().supporters.values().cloned().collect()
    }

    /// Keeps the votes that the peer of a Raft id shows for its election, unless they are too large for a network with this many `actors`.
    /// The votes are not checked here.
    pub fn show(&self, raft_id: u64, election: Vec<Bytes>, actors: usize) {
        let size: usize = election.iter().map(Bytes::len).sum();
        if (1..=MAX_VOTES).contains(&election.len()) && size <= (actors + UNKNOWN_VOTERS) * MAX_VOTE_BYTES {
            // A slice would keep its whole message in memory.
            let copies = election.into_iter().map(|vote| Bytes::copy_from_slice(&vote));
            self.shown.lock().insert(raft_id, copies.collect());
        }
    }

    /// Forgets the votes that former peers have shown. `is_former` takes a Raft id.
    pub fn forget_elections(&self, is_former: impl Fn(u64) -> bool) {
        self.shown.lock().retain(|raft_id, _| !is_former(*raft_id));
    }

    /// What the peer of a Raft id has shown last.
    pub fn shown(&self, raft_id: u64) -> Vec<Bytes> {
        self.shown.lock().get(&raft_id).cloned().unwrap_or_default()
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

    #[test]
    fn only_the_elections_of_former_peers_are_forgotten() {
        let standing = ToldStanding::default();
        (1..=2).for_each(|peer| standing.show(peer, vec![Bytes::from_static(b"vote")], 3));
        standing.forget_elections(|peer| peer == 1);
        assert_eq!([1, 2].map(|peer| standing.shown(peer).len()), [0, 1]);
    }

    #[test]
    fn an_election_is_kept_although_every_voter_pads_its_vote() {
        let standing = ToldStanding::default();
        standing.show(1, vec![Bytes::from(vec![7; 8400]); 18], 19);
        assert_eq!(standing.shown(1).len(), 18);
    }

    #[test]
    fn shown_votes_keep_little_memory() {
        let standing = ToldStanding::default();
        standing.show(1, vec![Bytes::new(); 100_000], 3);
        standing.show(1, vec![Bytes::from(vec![7; 1 << 20])], 3);
        assert!(standing.shown(1).is_empty());
        let message = Bytes::from(vec![7; 1 << 20]);
        standing.show(1, vec![message.slice(..100)], 3);
        assert_eq!(standing.shown(1).len(), 1);
        assert!(message.is_unique());
    }
}
