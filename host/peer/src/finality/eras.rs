use e2l_ledger::{NetworkConfig, Quorum};

/// Who votes from a height on, and how many must agree.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Era {
    /// First height.
    pub from: u64,
    quorum: Quorum,
}

impl Era {
    /// What a configuration says, which is in force from this height on.
    pub fn of(from: u64, config: &NetworkConfig) -> Self {
        let quorum = Quorum::of(config);
        Self { from, quorum }
    }

    #[cfg(test)]
    pub(super) fn new(from: u64, quorum: Quorum) -> Self {
        Self { from, quorum }
    }

    /// Actors that vote, sorted, each with the name of its peer.
    pub fn voters(&self) -> impl Iterator<Item = (&str, &str)> {
        self.quorum.voters()
    }

    /// How many they are.
    pub fn size(&self) -> usize {
        self.voters().count()
    }

    /// Whether an actor votes.
    pub fn has(&self, actor: &str) -> bool {
        self.peer_of(actor).is_some()
    }

    /// Name of the peer that votes for an actor.
    pub fn peer_of(&self, actor: &str) -> Option<&str> {
        self.voters()
            .find(|(voter, _)| *voter == actor)
            .map(|(_, peer)| peer)
    }

    /// How many of them make a block final.
    pub fn required(&self) -> usize {
        self.quorum.required()
    }
}

/// The eras of a ledger, as far as it is executed.
#[derive(Debug)]
pub(super) struct Eras(Vec<Era>);

impl Eras {
    /// Begins with the first one.
    pub(super) fn new(first: Era) -> Self {
        Self(vec![first])
    }

    /// Another one begins. Nothing happens if it is that of the heights below, or not above them.
    pub(super) fn begin(&mut self, era: Era) {
        let newest = self.newest();
        let same = newest.quorum == era.quorum;
        if era.from > newest.from && !same {
            self.0.push(era);
        }
    }

    pub(super) fn at(&self, height: u64) -> &Era {
        let after = self.0.partition_point(|era| era.from <= height);
        // Below the first one nothing is ever asked for.
        self.0
            .get(after.saturating_sub(1))
            .unwrap_or_else(|| self.newest())
    }

    /// Whether a height is final when `has_endorsed` says who has endorsed the header of `endorsed`, which is that height or above.
    pub(super) fn is_final(&self, height: u64, endorsed: u64, has_endorsed: impl Fn(&str) -> bool) -> bool {
        let after = self.at(endorsed.saturating_add(1));
        self.at(height).quorum.is_met(&after.quorum, has_endorsed)
    }

    /// The eras that begin above a height, in order.
    pub(super) fn above(&self, height: u64) -> impl Iterator<Item = &Era> {
        self.0
            .iter()
            .skip(self.0.partition_point(|era| era.from <= height))
    }

    /// Last heights of the eras that have ended at this height or above.
    pub(super) fn ends_from(&self, height: u64) -> impl Iterator<Item = u64> {
        self.above(height).map(|era| era.from.saturating_sub(1))
    }

    /// Last height of the era that a height is in.
    pub(super) fn end(&self, height: u64) -> u64 {
        self.ends_from(height).next().unwrap_or(u64::MAX)
    }

    fn newest(&self) -> &Era {
        self.0
            .last()
            .unwrap_or_else(|| unreachable!("there is a first one"))
    }
}
