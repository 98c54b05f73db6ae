//! Keeps only the newest gaps of each actor. A collector can record millions of gaps, but readers show only a
//! few.

use crate::interval::LedgerPlace;
use borsh::{BorshDeserialize, BorshSerialize};
use std::collections::BTreeMap;

/// Maximum number of gaps that a reader keeps per actor. If a reader has this many, it must assume that there
/// are more.
pub const GAPS_OF_ACTOR: usize = 100;

/// The newest [`GAPS_OF_ACTOR`] gaps of each actor. One actor's gaps never push out another's.
#[derive(Debug, BorshSerialize, BorshDeserialize)]
pub struct NewestGaps<T>(BTreeMap<String, BTreeMap<LedgerPlace, T>>);

impl<T> Default for NewestGaps<T> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}

impl<T> NewestGaps<T> {
    /// Adds a gap with its height and index. Gaps may come in any order.
    pub fn add(&mut self, actor: &str, place: LedgerPlace, gap: T) {
        let gaps = self.0.entry(actor.to_owned()).or_default();
        gaps.insert(place, gap);
        if gaps.len() > GAPS_OF_ACTOR {
            gaps.pop_first();
        }
    }

    /// Adds all gaps of `other`.
    pub fn append(&mut self, other: Self) {
        for (actor, gaps) in other.0 {
            gaps.into_iter()
                .for_each(|(place, gap)| self.add(&actor, place, gap));
        }
    }

    /// Returns the gaps, grouped by actor, and oldest first within each actor.
    pub fn into_vec(self) -> Vec<T> {
        self.0.into_values().flat_map(BTreeMap::into_values).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn many_gaps_of_one_actor_push_out_only_its_own_older_ones() {
        let mut gaps = NewestGaps::default();
        gaps.add("honest", (0, 0), 0);
        (1..=1000)
            .rev()
            .for_each(|height| gaps.add("liar", (height, 0), height));
        assert_eq!(gaps.into_vec(), Vec::from_iter([0].into_iter().chain(901..=1000)));
    }
}
