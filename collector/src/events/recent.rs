//! Fingerprints of the most recent events, to detect duplicates when a container engine replays its history.

use e2l_ledger::Domain;
use e2l_ledger::event::Event;
use std::collections::{HashSet, VecDeque};

/// Number of fingerprints that are kept: sixteen times the history that Docker replays.
const REMEMBERED: usize = 4096;

/// A short digest that identifies an event. See [`fingerprint`].
pub type Fingerprint = [u8; 16];

/// Hashes an event's type, action, id, time and attributes.
pub fn fingerprint(event: &Event) -> Fingerprint {
    let identity = (
        event.kind,
        &event.action,
        &event.actor_id,
        event.time_nano,
        &event.attributes,
    );
    // Writing to memory cannot fail.
    let bytes = borsh::to_vec(&identity).unwrap_or_default();
    let mut short = [0; 16];
    short.copy_from_slice(&Domain::Value.hash(&bytes).as_bytes()[..16]);
    short
}

/// The fingerprints of the last events.
#[derive(Debug, Clone, Default)]
pub struct Recent {
    order: VecDeque<Fingerprint>,
    known: HashSet<Fingerprint>,
}

impl Recent {
    /// Builds the set from a list of fingerprints, oldest first.
    pub fn new(list: impl IntoIterator<Item = Fingerprint>) -> Self {
        let mut recent = Self::default();
        list.into_iter().for_each(|one| {
            recent.insert(one);
        });
        recent
    }

    /// Adds a fingerprint, and evicts the oldest if the set is full. Returns `false` for a duplicate.
    pub fn insert(&mut self, one: Fingerprint) -> bool {
        if !self.known.insert(one) {
            return false;
        }
        self.order.push_back(one);
        if self.order.len() > REMEMBERED
            && let Some(oldest) = self.order.pop_front()
        {
            self.known.remove(&oldest);
        }
        true
    }

    /// Returns whether the set has this fingerprint.
    pub fn contains(&self, one: &Fingerprint) -> bool {
        self.known.contains(one)
    }

    /// Returns the fingerprint that was added last.
    pub fn newest(&self) -> Option<Fingerprint> {
        self.order.back().copied()
    }

    /// Lists the fingerprints, oldest first.
    pub fn list(&self) -> Vec<Fingerprint> {
        self.order.iter().copied().collect()
    }
}
