//! The evidence that a peer keeps, in memory: what it has, for how much more of whom there is room, and what it has still
//! to pass on.

use crate::evidence_queue::EvidenceQueue;
use bytes::Bytes;
use e2l_ledger::proof::{Anchor, Evidence};
use e2l_ledger::{Canonical, Domain, Member, Role};
use e2l_store::{LedgerStore, StoreError};
use parking_lot::Mutex;
use std::collections::BTreeSet;
use std::time::Instant;

/// Pieces kept about one member: one is enough to act on, and a liar must not fill the disk.
const MAX_PER_MEMBER: usize = 16;
/// Pieces kept about all members of one actor in one role. An actor can issue as many members as it likes. Roles count separately,
/// because disputes depend on evidence against a peer, and an actor's collectors could crowd that out.
const MAX_PER_ACTOR: usize = 128;
/// Pieces that an alarm names.
const NAMED: usize = 3;
/// Heights to be compared with the others that are remembered.
const MAX_HEIGHTS: usize = 64;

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
    /// The height it is about, if it is about one.
    height: Option<u64>,
    /// Whether the actors have retired its key. It stays on record, but takes no room and counts in no dispute.
    is_spent: bool,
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
            height: height_of(evidence),
            is_spent: false,
        })
    }
}

fn height_of(evidence: &Evidence) -> Option<u64> {
    match evidence {
        Evidence::Votes(vote, _) => Some(vote.statement.height()),
        Evidence::Proposals(proposal, _) => Some(proposal.statement.height),
        Evidence::Batches(..) => None,
    }
}

fn unspent(pieces: &[Piece]) -> impl Iterator<Item = &Piece> {
    pieces.iter().filter(|piece| !piece.is_spent)
}

fn has_room(pieces: &[Piece], guilty: &Member) -> bool {
    let of_actor = || {
        unspent(pieces).filter(|known| known.guilty.actor == guilty.actor && known.guilty.role == guilty.role)
    };
    of_actor().count() < MAX_PER_ACTOR
        && of_actor().filter(|known| known.guilty == *guilty).count() < MAX_PER_MEMBER
}

/// All pieces.
#[derive(Default)]
pub struct EvidenceBook {
    pieces: Mutex<Vec<Piece>>,
    /// Heights of the newest pieces that were found since the start.
    heights: Mutex<Vec<u64>>,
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
            heights: Mutex::default(),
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
        if unspent(&pieces).any(|known| known.name == piece.name) || !has_room(&pieces, &piece.guilty) {
            return Ok(false);
        }
        keep(&piece)?;
        if let Some(height) = piece.height {
            let mut heights = self.heights.lock();
            if heights.len() >= MAX_HEIGHTS {
                heights.remove(0);
            }
            heights.push(height);
        }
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

    /// Decides anew which pieces are spent. `is_spent` may be slow, so it runs without the lock. Pieces keep their indexes meanwhile.
    pub fn mark_spent(&self, is_spent: impl Fn(&Evidence) -> bool) {
        let all = Vec::from_iter(self.pieces.lock().iter().map(|piece| piece.bytes.clone()));
        let marks = Vec::from_iter(
            all.iter()
                .map(|bytes| Evidence::decode(bytes).is_ok_and(|evidence| is_spent(&evidence))),
        );
        for (piece, mark) in self.pieces.lock().iter_mut().zip(marks) {
            piece.is_spent = mark;
        }
    }

    /// Whether unspent evidence shows that a peer of this actor has signed two stories.
    pub fn convicts_peer_of(&self, actor: &str) -> bool {
        let pieces = self.pieces.lock();
        let mut guilty = unspent(&pieces).map(|piece| &piece.guilty);
        guilty.any(|guilty| guilty.actor == actor && guilty.role == Role::Peer)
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

    /// The queue for a new link. It defers all but the first piece against each actor and role.
    pub fn queue(&self) -> EvidenceQueue {
        let (pieces, mut seen) = (self.pieces.lock(), BTreeSet::new());
        let further = pieces.iter().enumerate().filter(|(_, piece)| {
            !seen.insert((piece.guilty.actor.clone(), piece.guilty.role, piece.is_spent))
        });
        EvidenceQueue::deferring(further.map(|(index, _)| index).collect())
    }

    /// The piece to pass on now, and its index. A message has only one, because votes travel with it, and a liar can make each piece
    /// against itself large and slow to verify.
    pub fn due(&self, queue: &EvidenceQueue, now: Instant) -> Option<(usize, Bytes)> {
        let pieces = self.pieces.lock();
        let index = queue.due(pieces.len(), now)?;
        Some((index, pieces.get(index)?.bytes.clone()))
    }

    /// Heights that pieces found since the start are about: there peers may have been told different things.
    pub fn heights(&self) -> Vec<u64> {
        self.heights.lock().clone()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use e2l_ledger::Role;

    fn sent_at_once(book: &EvidenceBook, mut queue: EvidenceQueue) -> Vec<Bytes> {
        let (now, mut sent) = (Instant::now(), Vec::new());
        while let Some((index, bytes)) = book.due(&queue, now) {
            queue.sent(index, std::time::Duration::from_secs(1), now);
            sent.push(bytes);
        }
        sent
    }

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
            height: Some(number),
            is_spent: false,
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
        let first = sent_at_once(&book, book.queue());
        assert_eq!(first.len(), 3, "one against each actor, and one deferred piece");
        assert!(book.has(&first[1]) && !book.has(b"another"));
        assert!(book.heights().len() <= MAX_HEIGHTS);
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
        assert!(book.convicts_peer_of("liar"));
    }

    #[test]
    fn padded_pieces_are_passed_on_one_at_a_time() {
        let book = EvidenceBook::default();
        let pieces = [0, 1].map(|byte| Bytes::from(vec![byte; 17 << 10]));
        for (bytes, number) in pieces.iter().cloned().zip(0..) {
            assert!(kept(
                &book,
                Piece {
                    bytes,
                    ..piece("liar", "one", number)
                }
            ));
        }
        assert_eq!(sent_at_once(&book, EvidenceQueue::default()), pieces);
    }

    #[test]
    fn what_cannot_be_written_is_not_taken_in() {
        let book = EvidenceBook::default();
        let failed = book.admit(piece("liar", "one", 1), |_| Err(StoreError::missing_block(1)));
        assert!(failed.is_err());
        assert!(sent_at_once(&book, book.queue()).is_empty());
    }
}
