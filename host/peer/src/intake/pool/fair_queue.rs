//! Fair queueing by actor. An actor can create any number of senders, so round robin among senders alone
//! would give it nearly every turn.

use std::collections::{BTreeMap, VecDeque};

/// A two-level fair queue: the least served actor goes next, and its senders take turns round robin.
pub struct FairQueue<T>(BTreeMap<String, Share<T>>);

struct Share<T> {
    /// The total cost of the actor's turns. An actor that joins the queue starts at the lowest total among
    /// the waiting actors.
    served: u64,
    /// The actor's waiting senders. Never empty.
    senders: VecDeque<T>,
}

impl<T> Default for FairQueue<T> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}

impl<T> FairQueue<T> {
    /// Appends `sender` to its actor's senders.
    pub fn push(&mut self, actor: &str, sender: T) {
        let served = self.0.values().map(|share| share.served).min().unwrap_or(0);
        let senders = VecDeque::new();
        let share = self
            .0
            .entry(actor.to_owned())
            .or_insert(Share { served, senders });
        share.senders.push_back(sender);
    }

    /// Breaks ties in favour of the actors whose names sort after `actor`.
    pub fn begin_after(&mut self, actor: &str) {
        for (_, share) in self.0.iter_mut().filter(|(name, _)| name.as_str() <= actor) {
            share.served = share.served.saturating_add(1);
        }
    }

    /// Returns the sender whose turn it is.
    pub fn current(&mut self) -> Option<&mut T> {
        self.least_served()?.senders.front_mut()
    }

    /// Ends the current sender's turn, and charges `cost` to its actor.
    pub fn serve(&mut self, cost: u64) {
        if let Some(share) = self.least_served() {
            share.served = share.served.saturating_add(cost);
            share.senders.rotate_left(1);
        }
    }

    /// Removes the current sender.
    pub fn pop(&mut self) {
        if let Some(share) = self.least_served() {
            share.senders.pop_front();
        }
        self.0.retain(|_, share| !share.senders.is_empty());
    }

    /// Keeps only the senders that are `wanted`.
    pub fn retain(&mut self, wanted: impl Fn(&T) -> bool) {
        self.0
            .values_mut()
            .for_each(|share| share.senders.retain(&wanted));
        self.0.retain(|_, share| !share.senders.is_empty());
    }

    /// Returns the number of senders.
    pub fn len(&self) -> usize {
        self.0.values().map(|share| share.senders.len()).sum()
    }

    fn least_served(&mut self) -> Option<&mut Share<T>> {
        self.0.values_mut().min_by_key(|share| share.served)
    }
}
