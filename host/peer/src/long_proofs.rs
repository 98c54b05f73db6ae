//! The headers of the last few long proofs of finality.
//!
//! A leader can order hundreds of blocks and endorse only the last. The proof of each block then contains all headers up to the last one.
//! This cache keeps those headers, so that the peer does not read them from the store again for every block.

use e2l_ledger::Header;
use e2l_ledger::proof::FinalHeaderProof;
use parking_lot::Mutex;
use std::collections::VecDeque;
use std::ops::RangeInclusive;

/// A proof is cached if its number of descendants is in this range. The longest takes 2 MB.
const LONG: RangeInclusive<usize> = 8..=8192;
/// Proofs that are kept, for so many readers at different heights.
const KEPT: usize = 16;

/// See the module. Forgetting costs time only.
#[derive(Default)]
pub struct LongProofs(Mutex<VecDeque<Vec<Header>>>);

impl LongProofs {
    /// Keeps the headers of a verified proof, if they are many. They replace those of a shorter proof with the same end.
    pub fn keep(&self, proof: &FinalHeaderProof) {
        if !LONG.contains(&proof.descendants.len()) {
            return;
        }
        let mut kept = self.0.lock();
        kept.retain(|headers| {
            headers.last() != proof.descendants.last() || headers.len() > proof.descendants.len() + 1
        });
        if kept.len() == KEPT {
            kept.pop_front();
        }
        kept.push_back([std::slice::from_ref(&proof.header), &proof.descendants].concat());
    }

    /// Forgets all proofs, because shorter ones have come.
    pub fn clear(&self) {
        self.0.lock().clear();
    }

    /// The lowest cached height at or above `height`.
    pub fn next_from(&self, height: u64) -> Option<u64> {
        let kept = self.0.lock();
        let above = kept
            .iter()
            .filter(|headers| headers.last().is_some_and(|last| last.height >= height));
        above
            .filter_map(|headers| Some(headers.first()?.height.max(height)))
            .min()
    }

    /// The cached headers from this height up to the next endorsed block.
    pub fn headers_from(&self, height: u64) -> Option<Vec<Header>> {
        self.0.lock().iter().find_map(|headers| {
            let place = usize::try_from(height.checked_sub(headers.first()?.height)?).ok()?;
            headers
                .get(place..)
                .filter(|rest| !rest.is_empty())
                .map(<[_]>::to_vec)
        })
    }
}
