//! When a block is final, and when it is sealed. Pure: votes arrive verified.
//!
//! A height is final when endorsements of it, or of a block above it on this peer's own chain, meet the policy of that height
//! ([`Quorum`](e2l_ledger::Quorum)). A change of authorities also waits for its proof: see [`Finality::stop_below`].

mod eras;
#[cfg(test)]
mod tests;

pub use eras::Era;

use e2l_ledger::Digest;
use eras::Eras;
use std::collections::{BTreeMap, BTreeSet};

/// Votes remembered per peer for heights that this peer has not executed yet.
const AHEAD: usize = 1024;

/// What another actor's peer has said.
#[derive(Debug, Default)]
struct Witness {
    /// Header digests that it has endorsed and this peer has not compared yet, by height.
    ahead: BTreeMap<u64, Digest>,
    /// The highest height of this peer's chain that it has endorsed.
    endorsed: u64,
    /// The lowest height above `endorsed` at which it has another block.
    conflict: Option<u64>,
    /// The height that it says it has executed; 0 while it does not answer.
    claimed: u64,
}

/// Follows votes and says which heights are final and sealed.
#[derive(Debug)]
pub struct Finality {
    eras: Eras,
    me: String,
    witnesses: BTreeMap<String, Witness>,
    /// This peer's recent header digests, by height.
    own: BTreeMap<u64, Digest>,
    applied: u64,
    /// Highest height that each peer has endorsed, by its actor and its name, this peer's own among them. Another peer in its place does not
    /// speak about the heights before.
    endorsed: BTreeMap<(String, String), u64>,
    /// Start heights of the eras whose first block all voters have endorsed, except era 0. One actor can add eras that are never sealed, and
    /// [`sealed_height`](Self::sealed_height) must not walk through them for each vote.
    sealed_eras: BTreeSet<u64>,
    final_height: u64,
    is_halted: bool,
    /// See [`Finality::stop_below`].
    ceiling: u64,
}

impl Finality {
    /// Starts at a height that was final before, with those who voted first.
    pub fn new(first: Era, me: &str, final_height: u64) -> Self {
        let mut finality = Self {
            eras: Eras::new(first.clone()),
            me: me.to_owned(),
            witnesses: BTreeMap::new(),
            own: BTreeMap::new(),
            applied: final_height,
            endorsed: BTreeMap::new(),
            sealed_eras: BTreeSet::new(),
            final_height,
            is_halted: false,
            ceiling: u64::MAX,
        };
        finality.hear(&first);
        finality
    }

    /// Others vote, or more or fewer must agree, from a height on that is not executed yet.
    pub fn begin(&mut self, era: Era) {
        self.hear(&era);
        self.eras.begin(era);
    }

    fn hear(&mut self, era: &Era) {
        for actor in era
            .voters()
            .map(|(actor, _)| actor)
            .filter(|actor| *actor != self.me)
        {
            self.witnesses.entry(actor.to_owned()).or_default();
        }
    }

    /// This peer has endorsed a height, and with it all below. What it has only executed is nobody's endorsement.
    pub fn endorsed(&mut self, height: u64) {
        let me = self.me.clone();
        self.has_endorsed(&me, height);
    }

    /// This height was sealed before a restart. The newest stored votes may not show that, because a liar's false vote can hide its true ones.
    pub fn was_sealed(&mut self, height: u64) {
        if height > self.final_height {
            return;
        }
        for (actor, _) in self.eras.at(height).clone().voters() {
            self.has_endorsed(actor, height);
        }
    }

    /// Makes nothing final from now on.
    pub fn halt(&mut self) {
        self.is_halted = true;
    }

    /// Whether [`halt`](Self::halt) was called.
    pub fn is_halted(&self) -> bool {
        self.is_halted
    }

    /// Keeps this height and all above it from becoming final, whatever the votes are. `None` withdraws that.
    pub fn stop_below(&mut self, height: Option<u64>) {
        self.ceiling = height.map_or(u64::MAX, |height| height.saturating_sub(1));
    }

    /// The height that [`stop_below`](Self::stop_below) has named.
    pub fn stopped_below(&self) -> Option<u64> {
        self.ceiling.checked_add(1)
    }

    /// Forgets the endorsements of this header that came before its block and do not count. Call it before [`executed`](Self::executed).
    pub fn retain_early(&mut self, height: u64, header: &Digest, counts: impl Fn(&str) -> bool) {
        for (actor, witness) in &mut self.witnesses {
            if witness.ahead.get(&height) == Some(header) && !counts(actor) {
                witness.ahead.remove(&height);
            }
        }
    }

    /// This peer executed a height.
    pub fn executed(&mut self, height: u64, header: Digest) {
        self.own.insert(height, header);
        self.applied = self.applied.max(height);
        let early = self
            .witnesses
            .iter_mut()
            .filter_map(|(actor, witness)| Some((actor.clone(), witness.ahead.remove(&height)?)));
        for (actor, endorsed) in Vec::from_iter(early) {
            self.compare(&actor, height, endorsed == header);
        }
    }

    /// Whether what this peer got at a height is no longer in memory: the caller of [`voted`](Self::voted) reads it.
    pub fn has_forgotten(&self, height: u64) -> bool {
        height <= self.applied && !self.own.contains_key(&height)
    }

    /// An actor's peer has endorsed a header, and the caller has checked the signature. `own` is this peer's header digest at that
    /// height, if it [has forgotten](Self::has_forgotten) it.
    pub fn voted(&mut self, actor: &str, height: u64, header: Digest, own: Option<Digest>) {
        if let Some(own) = own.or_else(|| self.own.get(&height).copied()) {
            return self.compare(actor, height, own == header);
        }
        if let Some(witness) = self.witnesses.get_mut(actor) {
            witness.ahead.insert(height, header);
            if witness.ahead.len() > AHEAD {
                witness.ahead.pop_first();
            }
        }
    }

    /// Notes whether an actor's peer has this peer's block at a height, or another one.
    ///
    /// The peer that this one has replaced is no witness, but the blocks of its time may need its endorsements.
    pub fn compare(&mut self, actor: &str, height: u64, is_same: bool) {
        if !self.eras.at(height).has(actor) {
            return;
        }
        if is_same {
            self.has_endorsed(actor, height);
        }
        let Some(witness) = self.witnesses.get_mut(actor) else {
            return;
        };
        if is_same {
            witness.endorsed = witness.endorsed.max(height);
            witness.conflict.take_if(|conflict| *conflict <= height);
        } else if height > witness.endorsed {
            witness.conflict = Some(witness.conflict.map_or(height, |known| known.min(height)));
        }
    }

    /// The lowest height at which an actor's peer is known to have another block. It is forgotten when that peer endorses this chain
    /// there or above.
    pub fn conflict(&self, actor: &str) -> Option<u64> {
        self.witnesses.get(actor)?.conflict
    }

    /// An actor's peer says that it has executed this height.
    pub fn claims(&mut self, actor: &str, height: u64) {
        if let Some(witness) = self.witnesses.get_mut(actor) {
            witness.claimed = height;
        }
    }

    /// The height that an actor's peer says it has executed; 0 while it does not answer.
    pub fn claimed(&self, actor: &str) -> u64 {
        let witness = self.witnesses.get(actor);
        witness.map_or(0, |witness| witness.claimed)
    }

    /// Advances as far as the votes allow, and returns the final height.
    pub fn advance(&mut self) -> u64 {
        while !self.is_halted && self.advance_in_era() {}
        self.forget();
        self.final_height
    }

    /// Those who vote about the next height to become final.
    fn current(&self) -> &Era {
        self.eras.at(self.final_height.saturating_add(1))
    }

    /// Advances as far as those who vote about the next height allow; says whether that is where their votes end.
    fn advance_in_era(&mut self) -> bool {
        let end = self.eras.end(self.final_height.saturating_add(1));
        let reached = self
            .endorsed_to_policy()
            .min(self.applied)
            .min(end)
            .min(self.ceiling);
        self.final_height = self.final_height.max(reached);
        reached == end
    }

    /// The peer that an actor has at a height has endorsed it.
    fn has_endorsed(&mut self, actor: &str, height: u64) {
        let Some(peer) = self.eras.at(height).peer_of(actor) else {
            return;
        };
        let endorsed = self
            .endorsed
            .entry((actor.to_owned(), peer.to_owned()))
            .or_default();
        let before = std::mem::replace(endorsed, height.max(*endorsed));
        let reached = self.eras.above(before).take_while(|era| era.from <= height);
        for era in reached.filter(|era| era.peer_of(actor) == Some(peer)) {
            if self.endorsed_by_all(era.from) >= era.from {
                self.sealed_eras.insert(era.from);
            }
        }
    }

    /// The highest height that the peer which an actor has at this height has endorsed.
    fn endorsed_of(&self, actor: &str, height: u64) -> u64 {
        let peer = self.eras.at(height).peer_of(actor);
        let endorsed = peer.and_then(|peer| self.endorsed.get(&(actor.to_owned(), peer.to_owned())));
        endorsed.copied().unwrap_or(0)
    }

    /// The highest height that is endorsed by enough actors to make the next one final, and with it all that the same actors vote about.
    fn endorsed_to_policy(&self) -> u64 {
        let next = self.final_height.saturating_add(1);
        // The end of each era counts as well: a height does not wait for an actor whose place ends there.
        let endorsed = self
            .current()
            .voters()
            .map(|(actor, _)| self.endorsed_of(actor, next));
        let mut heights: Vec<u64> = endorsed.chain(self.eras.ends_from(next)).collect();
        heights.retain(|height| *height >= next);
        heights.sort_unstable_by(|a, b| b.cmp(a));
        let is_final = |endorsed: &u64| {
            (self.eras).is_final(next, *endorsed, |actor| {
                self.endorsed_of(actor, next) >= *endorsed
            })
        };
        heights.into_iter().find(is_final).unwrap_or(0)
    }

    /// Drops what no vote can need: below the lowest height that anyone has still to endorse, but never more
    /// than a window back, or a dead peer would make this grow.
    fn forget(&mut self) {
        let sealed = self.sealed_height();
        let keep_from = sealed.max(self.final_height.saturating_sub(AHEAD as u64));
        self.own = self.own.split_off(&keep_from.min(self.final_height));
    }

    /// Last final height.
    pub fn final_height(&self) -> u64 {
        self.final_height
    }

    /// The highest height that enough actors have endorsed. It is above the final height after a halt, or while the proof of a change is missing.
    pub fn endorsed_height(&self) -> u64 {
        self.endorsed_to_policy().min(self.applied).max(self.final_height)
    }

    /// The [`endorsed_height`](Self::endorsed_height), capped below the first change that has no proof.
    /// Endorsements above that change may not count for the other peers.
    pub fn provable_height(&self) -> u64 {
        self.endorsed_height().min(self.ceiling).max(self.final_height)
    }

    /// Voting actors that have not endorsed the next height, if this peer has executed it and it lacks endorsements.
    pub fn awaited(&self) -> BTreeSet<String> {
        let next = self.final_height.saturating_add(1);
        if self.applied < next || self.endorsed_height() >= next {
            return BTreeSet::new();
        }
        let voters = self.current().voters().map(|(actor, _)| actor);
        let missing = voters.filter(|actor| self.endorsed_of(actor, next) < next);
        missing.map(str::to_owned).collect()
    }

    /// The highest height that every actor has endorsed that votes about it. Some below may never be sealed: those that
    /// an actor missed which has left the network since.
    pub fn sealed_height(&self) -> u64 {
        let newest = self.sealed_eras.range(..=self.final_height).next_back();
        let from = newest.copied().unwrap_or(0);
        self.endorsed_by_all(from)
            .min(self.final_height)
            .min(self.eras.end(from))
    }

    /// Returns the highest height that every voter of block `height` has endorsed.
    fn endorsed_by_all(&self, height: u64) -> u64 {
        let voters = self.eras.at(height).voters();
        voters
            .map(|(actor, _)| self.endorsed_of(actor, height))
            .min()
            .unwrap_or(0)
    }

    /// Whether every actor that votes about a height has endorsed it.
    pub fn is_sealed(&self, height: u64) -> bool {
        height <= self.final_height.min(self.endorsed_by_all(height))
    }

    /// Actors whose endorsement covers a height, sorted.
    pub fn endorsed_by(&self, height: u64) -> Vec<String> {
        let voters = self.eras.at(height).voters();
        let endorsed = voters.filter(|(actor, _)| self.endorsed_of(actor, height) >= height);
        endorsed.map(|(actor, _)| actor.to_owned()).collect()
    }

    /// How many endorsements make a height final.
    pub fn required(&self, height: u64) -> usize {
        self.eras.at(height).required()
    }

    /// Number of actors that vote about a height.
    pub fn voters(&self, height: u64) -> usize {
        self.eras.at(height).size()
    }

    /// The highest height of this peer's chain that another actor's peer has endorsed.
    pub fn reached(&self, actor: &str) -> u64 {
        self.witnesses.get(actor).map_or(0, |witness| witness.endorsed)
    }
}
