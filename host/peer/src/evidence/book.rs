//! The evidence that a peer keeps in memory, and its bounds.

use bytes::Bytes;
use e2l_ledger::proof::{Anchor, Evidence};
use e2l_ledger::{Canonical, Domain, Member};
use e2l_store::{LedgerStore, StoreError};
use parking_lot::Mutex;

/// Most pieces of evidence against one member. One is enough to act on, and a liar must not fill the disk.
const MAX_PER_MEMBER: usize = 16;
/// Most pieces of evidence against the members of one actor in one role. This limit is needed because an
/// actor can create any number of members. It is per role, so that evidence against an actor's collectors
/// cannot crowd out evidence against its peer.
const MAX_PER_ACTOR: usize = 128;
/// Most pieces of evidence that an alarm describes.
const NAMED: usize = 3;

/// A piece of evidence that anybody with the genesis can verify.
pub struct Piece {
    /// The key in the store. It depends only on the member and the offence, not on which two messages prove
    /// it.
    pub name: String,
    /// The member that signed both messages.
    pub guilty: Member,
    /// The offence, in one sentence.
    pub what: String,
    /// The canonical encoding of the evidence.
    pub bytes: Bytes,
}

impl Piece {
    /// Verifies `evidence`. Returns `None` if it proves no offence.
    pub fn of(evidence: &Evidence, anchor: &Anchor) -> Option<Self> {
        let guilt = evidence.verify(anchor).ok()?;
        let what = format!("{} {}", guilt.member, guilt.what);
        Some(Self {
            name: Domain::Value.hash(what.as_bytes()).to_string(),
            guilty: guilt.member,
            what,
            bytes: evidence.encode().into(),
        })
    }
}

fn has_room(pieces: &[Piece], guilty: &Member) -> bool {
    let of_actor = || {
        pieces
            .iter()
            .filter(|known| known.guilty.actor == guilty.actor && known.guilty.role == guilty.role)
    };
    of_actor().count() < MAX_PER_ACTOR
        && of_actor().filter(|known| known.guilty == *guilty).count() < MAX_PER_MEMBER
}

/// The bounded set of verified evidence.
#[derive(Default)]
pub struct EvidenceBook {
    pieces: Mutex<Vec<Piece>>,
}

impl EvidenceBook {
    /// Loads the evidence in `store` that verifies.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn load(store: &LedgerStore, anchor: &Anchor) -> Result<Self, StoreError> {
        let stored = store.evidence()?;
        let pieces = stored
            .iter()
            .filter_map(|(_, bytes)| Piece::of(&Evidence::decode(bytes).ok()?, anchor));
        Ok(Self {
            pieces: Mutex::new(pieces.collect()),
        })
    }

    /// If `piece` is new and within the bounds, stores it with `keep` and then adds it. Returns whether it
    /// was added.
    ///
    /// # Errors
    /// Those of `keep`.
    pub fn admit(
        &self,
        piece: Piece,
        keep: impl FnOnce(&Piece) -> Result<(), StoreError>,
    ) -> Result<bool, StoreError> {
        let mut pieces = self.pieces.lock();
        if pieces.iter().any(|known| known.name == piece.name) || !has_room(&pieces, &piece.guilty) {
            return Ok(false);
        }
        keep(&piece)?;
        pieces.push(piece);
        Ok(true)
    }

    /// Returns whether a piece with exactly this encoding is kept, and so has been verified.
    pub fn has(&self, bytes: &[u8]) -> bool {
        self.pieces.lock().iter().any(|piece| piece.bytes == bytes)
    }

    /// Returns whether more evidence against `guilty` would be kept.
    pub fn has_room(&self, guilty: &Member) -> bool {
        has_room(&self.pieces.lock(), guilty)
    }

    /// Describes the offences of `actor`'s members in one sentence, newest first.
    pub fn against(&self, actor: &str) -> String {
        let pieces = self.pieces.lock();
        let of_actor = pieces.iter().rev().filter(|piece| piece.guilty.actor == actor);
        let all: Vec<&str> = of_actor.map(|piece| piece.what.as_str()).collect();
        let named = all.iter().take(NAMED).copied().collect::<Vec<_>>().join("; ");
        match all.len().saturating_sub(NAMED) {
            0 => named,
            others => format!("{named}; and {others} more contradictions of {actor}'s members"),
        }
    }

    /// Returns the encoding of the piece at `index`, counted from 0 in the order of arrival.
    pub fn get(&self, index: usize) -> Option<Bytes> {
        Some(self.pieces.lock().get(index)?.bytes.clone())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use e2l_ledger::Role;

    fn piece(actor: &str, name: &str, number: u64) -> Piece {
        let guilty = Member {
            actor: actor.to_owned(),
            role: Role::Collector,
            name: name.to_owned(),
        };
        Piece {
            name: format!("{guilty} {number}"),
            what: "it lies".to_owned(),
            guilty,
            bytes: Bytes::from(number.to_be_bytes().to_vec()),
        }
    }

    fn kept(book: &EvidenceBook, piece: Piece) -> bool {
        let mut written = false;
        book.admit(piece, |_| {
            written = true;
            Ok(())
        })
        .unwrap();
        written
    }

    #[test]
    fn a_liar_leaves_room_for_evidence_against_others() {
        let book = EvidenceBook::default();
        let all = (0..1000).filter(|number| kept(&book, piece("liar", "one", *number)));
        assert_eq!(all.count(), MAX_PER_MEMBER);
        for member in 0..100 {
            for number in 0..100 {
                kept(&book, piece("liar", &format!("{member}"), number));
            }
        }
        assert_eq!(book.pieces.lock().len(), MAX_PER_ACTOR);
        assert!(kept(&book, piece("other", "one", 1)));
        assert!(!kept(&book, piece("other", "one", 1)), "it is kept already");
        assert!(book.has(&book.get(0).unwrap()) && !book.has(b"another"));
        assert_eq!(book.against("other"), "it lies");
        let all = book.against("liar");
        assert!(
            all.ends_with("and 125 more contradictions of liar's members"),
            "{all}"
        );
    }

    #[test]
    fn an_actors_collectors_leave_room_for_evidence_against_its_peer() {
        let book = EvidenceBook::default();
        for member in 0..MAX_PER_ACTOR {
            assert!(kept(&book, piece("liar", &member.to_string(), 0)));
        }
        let guilty = Member::peer("liar", "peer");
        assert!(kept(
            &book,
            Piece {
                guilty,
                ..piece("liar", "peer", 0)
            }
        ));
    }

    #[test]
    fn what_cannot_be_written_is_not_taken_in() {
        let book = EvidenceBook::default();
        let failed = book.admit(piece("liar", "one", 1), |_| Err(StoreError::missing_block(1)));
        assert!(failed.is_err());
        assert_eq!(book.get(0), None);
    }
}
