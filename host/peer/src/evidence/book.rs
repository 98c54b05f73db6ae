//! The evidence that a peer keeps in memory, and its bounds.

use bytes::Bytes;
use e2l_ledger::proof::{Anchor, Evidence};
use e2l_ledger::{Canonical, Domain, Member};
use e2l_store::{LedgerStore, StoreError};
use parking_lot::Mutex;

/// Pieces kept about one member: one is enough to act on, and a liar must not fill the disk.
const MAX_PER_MEMBER: usize = 16;
/// Pieces kept about all members of one actor in one role. An actor can issue as many members as it likes. Roles count separately,
/// or an actor's collectors could crowd out the evidence against its peer.
const MAX_PER_ACTOR: usize = 128;
/// Pieces that an alarm names.
const NAMED: usize = 3;

/// A piece of evidence that holds for anybody who has the genesis.
pub struct Piece {
    /// One name for one member and place, whichever two statements came first.
    pub name: String,
    /// Who is convicted.
    pub guilty: Member,
    /// Of what, one sentence.
    pub what: String,
    /// Canonical bytes.
    pub bytes: Bytes,
}

impl Piece {
    /// Evidence that convicts somebody; anything else is none.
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

/// All pieces.
#[derive(Default)]
pub struct EvidenceBook {
    pieces: Mutex<Vec<Piece>>,
}

impl EvidenceBook {
    /// What a store holds.
    ///
    /// # Errors
    /// It cannot be read.
    pub fn load(store: &LedgerStore, anchor: &Anchor) -> Result<Self, StoreError> {
        let stored = store.evidence()?;
        let pieces = stored
            .iter()
            .filter_map(|(_, bytes)| Piece::of(&Evidence::decode(bytes).ok()?, anchor));
        Ok(Self {
            pieces: Mutex::new(pieces.collect()),
        })
    }

    /// Takes a piece in, if it is new and there is room; `keep` writes it down before. Says whether it has.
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

    /// Whether a piece with exactly these bytes is kept. It was verified when it came.
    pub fn has(&self, bytes: &[u8]) -> bool {
        self.pieces.lock().iter().any(|piece| piece.bytes == bytes)
    }

    /// Whether more evidence against this member would be kept.
    pub fn has_room(&self, guilty: &Member) -> bool {
        has_room(&self.pieces.lock(), guilty)
    }

    /// What an actor's members are convicted of, in one sentence, the newest first.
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

    /// The canonical bytes of the piece that was kept as number `index`, from 0.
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
