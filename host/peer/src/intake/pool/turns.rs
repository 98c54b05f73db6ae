//! Fair queueing by actor. An actor can make up any number of senders, so turns among senders alone would give it nearly all of them.

use std::collections::{BTreeMap, VecDeque};

/// Whose turn it is: that of the actor that was served least, and within an actor that of each sender in a circle.
pub struct Turns<T>(BTreeMap<String, Share<T>>);

struct Share<T> {
    /// Sum of the costs of its turns. An actor that begins to wait starts with the lowest sum of the others.
    served: u64,
    /// Never empty.
    senders: VecDeque<T>,
}

impl<T> Default for Turns<T> {
    fn default() -> Self {
        Self(BTreeMap::new())
    }
}

impl<T> Turns<T> {
    /// Adds a sender behind its actor's others.
    pub fn push(&mut self, actor: &str, sender: T) {
        let served = self.0.values().map(|share| share.served).min().unwrap_or(0);
        let senders = VecDeque::new();
        let share = self
            .0
            .entry(actor.to_owned())
            .or_insert(Share { served, senders });
        share.senders.push_back(sender);
    }

    /// Breaks ties between actors in favour of those whose names sort after this one.
    pub fn begin_after(&mut self, actor: &str) {
        for (_, share) in self.0.iter_mut().filter(|(name, _)| name.as_str() <= actor) {
            share.served = share.served.saturating_add(1);
        }
    }

    /// The sender whose turn it is.
    pub fn current(&mut self) -> Option<&mut T> {
        self.least_served()?.senders.front_mut()
    }

    /// The current sender had its turn, at this cost.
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

    /// Number of senders.
    pub fn len(&self) -> usize {
        self.0.values().map(|share| share.senders.len()).sum()
    }

    fn least_served(&mut self) -> Option<&mut Share<T>> {
        self.0.values_mut().min_by_key(|share| share.served)
    }
}
