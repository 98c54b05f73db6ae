//! Range proofs: Merkle proofs that consecutive entries belong to the log with a given [`LogHead`]
//! (docs/spec/proofs.md, "Range proof").

use super::log::LogHead;
use crate::encoding::{Digest, Domain};
use std::collections::BTreeMap;
use std::ops::Range;

/// A perfect subtree: its first position and its size.
#[derive(Clone, Copy)]
struct Subtree {
    start: u64,
    size: u64,
}

impl Subtree {
    fn halves(self) -> (Self, Self) {
        let size = self.size / 2;
        let left = Self { size, ..self };
        let right = Self {
            start: self.start + size,
            size,
        };
        (left, right)
    }

    fn overlaps(self, range: &Range<u64>) -> bool {
        self.start < range.end && range.start < self.start + self.size
    }
}

/// Splits a log of this length into perfect subtrees, from left to right. Their roots are the head's `peaks`.
fn peaks(length: u64) -> impl Iterator<Item = Subtree> {
    let mut start = 0;
    (0..u64::BITS).rev().filter_map(move |power| {
        let size = 1 << power;
        (length & size != 0).then(|| {
            let subtree = Subtree { start, size };
            start += size;
            subtree
        })
    })
}

/// Returns the sibling hashes, from left to right, that prove the entries in `range`. `entries` holds the
/// digests of the whole log. The result is empty if `range` covers the whole log.
pub fn prove_range(entries: &[Digest], range: Range<u64>) -> Vec<Digest> {
    // The casts are safe: positions are below `entries.len()`.
    let root = |of: Range<u64>| {
        let entries = &entries[of.start as usize..of.end as usize];
        Ok::<_, std::convert::Infallible>(perfect_root(entries))
    };
    match prove_range_with(entries.len() as u64, range, root) {
        Ok(beside) => beside,
        Err(never) => match never {},
    }
}

/// Like [`prove_range`], for a log of `length` entries that is not in memory. `root` returns the root of the
/// perfect subtree over a range of positions.
///
/// # Errors
/// The first error of `root`.
pub fn prove_range_with<E>(
    length: u64,
    range: Range<u64>,
    mut root: impl FnMut(Range<u64>) -> Result<Digest, E>,
) -> Result<Vec<Digest>, E> {
    let mut beside = Vec::new();
    for peak in peaks(length).filter(|peak| peak.overlaps(&range)) {
        collect(peak, &range, &mut root, &mut beside)?;
    }
    Ok(beside)
}

fn collect<E>(
    subtree: Subtree,
    range: &Range<u64>,
    root: &mut impl FnMut(Range<u64>) -> Result<Digest, E>,
    beside: &mut Vec<Digest>,
) -> Result<(), E> {
    if !subtree.overlaps(range) {
        beside.push(root(subtree.start..subtree.start + subtree.size)?);
    } else if subtree.size > 1 {
        let (left, right) = subtree.halves();
        collect(left, range, root, beside)?;
        collect(right, range, root, beside)?;
    }
    Ok(())
}

/// The subtrees' roots that a range proof has, by first position and size.
pub struct KnownRoots(BTreeMap<(u64, u64), Digest>);

impl KnownRoots {
    /// Collects those of the proof of the `entries` from position `from` on; `None` if `beside` lacks one.
    pub fn of(head: &LogHead, from: u64, entries: &[Digest], beside: &[Digest]) -> Option<Self> {
        let places = peaks(head.length).map(|peak| (peak.start, peak.size));
        let mut known = BTreeMap::from_iter(places.zip(head.peaks.iter().copied()));
        known.extend((from..).zip(entries).map(|(start, entry)| ((start, 1), *entry)));
        let mut beside = beside.iter();
        let note = |of: Range<u64>| {
            let sibling = *beside.next().ok_or(())?;
            known.insert((of.start, of.end - of.start), sibling);
            Ok::<_, ()>(sibling)
        };
        prove_range_with(head.length, from..from + entries.len() as u64, note).ok()?;
        Some(Self(known))
    }

    fn root(&self, subtree: Subtree) -> Option<Digest> {
        self.0.get(&(subtree.start, subtree.size)).copied().or_else(|| {
            let (left, right) = (subtree.size > 1).then(|| subtree.halves())?;
            Some(Domain::MerkleNode.hash_pair(&self.root(left)?, &self.root(right)?))
        })
    }

    /// Returns the sibling hashes that prove a `part` of the entries, in a log of this length.
    pub fn beside(&self, length: u64, part: Range<u64>) -> Option<Vec<Digest>> {
        let find = |Range { start, end }| {
            self.root(Subtree {
                start,
                size: end - start,
            })
            .ok_or(())
        };
        prove_range_with(length, part, find).ok()
    }

    /// Returns the head that the log had at an earlier length. It is known for each end of an entry.
    pub fn head(&self, length: u64) -> Option<LogHead> {
        let peaks = peaks(length).map(|peak| self.root(peak)).collect::<Option<_>>()?;
        Some(LogHead { length, peaks })
    }
}

/// Computes the root of a perfect subtree from its entries, or from the roots of equally sized subtrees.
/// Their number must be a power of two. An empty slice gives zero.
pub fn perfect_root(entries: &[Digest]) -> Digest {
    match entries {
        [] => Digest::ZERO,
        [one] => *one,
        more => {
            let (left, right) = more.split_at(more.len() / 2);
            Domain::MerkleNode.hash_pair(&perfect_root(left), &perfect_root(right))
        }
    }
}

/// Whether `entries` are the digests of the log's entries from position `from` on. `beside` has the sibling
/// hashes from [`prove_range`].
pub fn verify_range(head: &LogHead, from: u64, entries: &[Digest], beside: &[Digest]) -> bool {
    if head.peaks.len() != head.length.count_ones() as usize {
        return false;
    }
    let Some(end) = from.checked_add(entries.len() as u64) else {
        return false;
    };
    if end > head.length {
        return false;
    }
    let range = from..end;
    let mut climb = Climb {
        entries: entries.iter(),
        beside: beside.iter(),
    };
    for (peak, expected) in peaks(head.length).zip(&head.peaks) {
        if peak.overlaps(&range) && climb.root(peak, &range).as_ref() != Some(expected) {
            return false;
        }
    }
    climb.entries.next().is_none() && climb.beside.next().is_none()
}

struct Climb<'a> {
    entries: std::slice::Iter<'a, Digest>,
    beside: std::slice::Iter<'a, Digest>,
}

impl Climb<'_> {
    fn root(&mut self, subtree: Subtree, range: &Range<u64>) -> Option<Digest> {
        if !subtree.overlaps(range) {
            return self.beside.next().copied();
        }
        if subtree.size == 1 {
            return self.entries.next().copied();
        }
        let (left, right) = subtree.halves();
        let left = self.root(left, range)?;
        Some(Domain::MerkleNode.hash_pair(&left, &self.root(right, range)?))
    }
}
