//! The headers of the last few long proofs of finality.
//!
//! A leader can leave hundreds of blocks in a row of which only the last has enough endorsements. The proof of each holds all headers up to
//! that one. A reader of these blocks would make the peer search the store for each proof anew. Instead, a block's headers are cut from the
//! proof of a block below it.

use e2l_ledger::Header;
use e2l_ledger::proof::FinalHeaderProof;
use parking_lot::Mutex;
use std::collections::VecDeque;

/// Fewest descendants of a proof that is kept.
const LONG: usize = 8;
/// Proofs that are kept, for so many readers at different heights. Each has about 100 KB.
const KEPT: usize = 16;

/// See the module. Forgetting costs time only.
#[derive(Default)]
pub struct LongProofs(Mutex<VecDeque<Vec<Header>>>);

impl LongProofs {
    /// Keeps the descendants of a verified proof, if they are many.
    pub fn keep(&self, proof: &FinalHeaderProof) {
        if proof.descendants.len() < LONG {
            return;
        }
        let mut kept = self.0.lock();
        if kept.len() == KEPT {
            kept.pop_front();
        }
        kept.push_back(proof.descendants.clone());
    }

    /// The header of a height, and those above it up to one that has enough endorsements.
    pub fn headers_from(&self, height: u64) -> Option<(Header, Vec<Header>)> {
        self.0.lock().iter().find_map(|headers| {
            let place = usize::try_from(height.checked_sub(headers.first()?.height)?).ok()?;
            let (header, descendants) = headers.get(place..)?.split_first()?;
            Some((header.clone(), descendants.to_vec()))
        })
    }
}
