//! When a block is final, and when it is sealed. Pure: times are arguments, votes arrive
//! verified.
//!
//! A height is final when endorsements of it, or of a block above it on this peer's own chain, meet the
//! policy of that height ([`Quorum`](e2l_ledger::Quorum)), and every other voting peer that is in step has acknowledged the same
//! proposals. A peer that has no link, or that keeps a height waiting longer than `suspect_after`, is out of step until it has caught up.
//! A change of authorities also waits for its proof: see [`Finality::stop_below`].

mod divergence;
mod eras;
#[cfg(test)]
mod tests;
mod witness;

pub use divergence::{Disputed, Divergence};
pub use eras::Era;

use e2l_ledger::{Digest, Vote};
use eras::Eras;
use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};
use witness::Witness;

/// Votes remembered per peer for heights that this peer has not executed yet.
const AHEAD: usize = 1024;

/// Contradicting votes of a kind remembered per actor, the newest: a liar must not fill the memory. No more than so many
/// raise an alarm.
const DIVERGENCES: usize = 8;

/// How long a linked peer may keep a height waiting.
pub const SUSPECT_AFTER: Duration = Duration::from_secs(1);

/// What this peer got by executing a height.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Own {
    /// Digest of the proposal.
    pub proposal: Digest,
    /// Digest of the header.
    pub header: Digest,
}

/// Follows votes and says which heights are final and sealed.
#[derive(Debug)]
pub struct Finality {
    eras: Eras,
    me: String,
    witnesses: BTreeMap<String, Witness>,
    own: BTreeMap<u64, Own>,
    applied: u64,
    /// Highest height that each peer has endorsed, by its actor and its name, this peer's own among them. Another peer in its place does not
    /// speak about the heights before.
    endorsed: BTreeMap<(String, String), u64>,
    /// Start heights of the eras whose first block all voters have endorsed, except era 0. One actor can add eras that are never sealed, and
    /// [`sealed_height`](Self::sealed_height) must not walk through them for each vote.
    sealed_eras: BTreeSet<u64>,
    final_height: u64,
    divergences: Vec<Divergence>,
    /// What nobody has been told of yet, and how much there was of a kind and actor.
    news: Vec<Divergence>,
    told: BTreeMap<(String, Disputed), usize>,
    /// Actors on another chain, with which the operator has decided to go on without them.
    accepted: BTreeMap<String, u64>,
    /// See [`Finality::release`].
    released: BTreeMap<String, u64>,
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
            divergences: Vec::new(),
            news: Vec::new(),
            told: BTreeMap::new(),
            accepted: BTreeMap::new(),
            released: BTreeMap::new(),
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

    /// What stopped finality before a restart stops it again.
    pub fn dispute(&mut self, divergence: Divergence) {
        self.diverged(divergence);
    }

    /// This peer goes on without an actor that is on another chain: what it says about proposals stops finality no more, until it votes for this
    /// peer's chain at this height or above.
    pub fn accept(&mut self, actor: &str, height: u64) {
        self.accepted.insert(actor.to_owned(), height);
    }

    /// Undoes [`accept`](Self::accept), unless that actor has come back to this peer's chain meanwhile.
    pub fn reopen(&mut self, divergence: Divergence) {
        if self.accepted.remove(&divergence.actor).is_some() {
            self.diverged(divergence);
        }
    }

    /// Disputes with this actor about proposals no longer hold back the era that ends at this height. Later heights still wait.
    /// `None` withdraws that.
    pub fn release(&mut self, actor: &str, era_end: Option<u64>) {
        match era_end {
            Some(height) => self.released.insert(actor.to_owned(), height),
            None => self.released.remove(actor),
        };
    }

    /// Keeps this height and all above it from becoming final, whatever the votes are. `None` withdraws that.
    pub fn stop_below(&mut self, height: Option<u64>) {
        self.ceiling = height.map_or(u64::MAX, |height| height.saturating_sub(1));
    }

    /// The height that [`stop_below`](Self::stop_below) has named.
    pub fn stopped_below(&self) -> Option<u64> {
        self.ceiling.checked_add(1)
    }

    /// The next unfinal height whose block changes the voters or the policy; `u64::MAX` if none is executed.
    pub fn era_end(&self) -> u64 {
        self.eras.end(self.final_height.saturating_add(1))
    }

    /// Whether a dispute keeps the next height from becoming final.
    pub fn is_held_back(&self) -> bool {
        let is_released = |found: &Divergence| {
            found.what == Disputed::Proposal && self.released.get(&found.actor) == Some(&self.era_end())
        };
        !self.disputes().all(is_released)
    }

    /// Actors that [`accept`](Self::accept) still holds for.
    pub fn accepted(&self) -> impl Iterator<Item = &str> {
        self.accepted.keys().map(String::as_str)
    }

    /// Forgets the endorsements of this header that came before its block and do not count. Call it before [`executed`](Self::executed).
    pub fn retain_early(&mut self, height: u64, header: &Digest, counts: impl Fn(&str) -> bool) {
        for (actor, witness) in &mut self.witnesses {
            if witness.endorsed_ahead.get(&height) == Some(header) && !counts(actor) {
                witness.endorsed_ahead.remove(&height);
            }
        }
    }

    /// This peer executed a height.
    pub fn executed(&mut self, height: u64, proposal: Digest, header: Digest) {
        self.own.insert(height, Own { proposal, header });
        self.applied = self.applied.max(height);
        let actors: Vec<String> = self.witnesses.keys().cloned().collect();
        for actor in actors {
            self.match_votes(&actor);
        }
    }

    /// Whether what this peer got at a height is no longer in memory: the caller of [`voted`](Self::voted) reads it.
    pub fn has_forgotten(&self, height: u64) -> bool {
        height <= self.applied && !self.own.contains_key(&height)
    }

    /// Another peer voted. The signature was checked by the caller, who also says what this peer got at that
    /// height if it [has forgotten](Self::has_forgotten).
    pub fn voted(&mut self, actor: &str, vote: &Vote, own: Option<Own>) {
        // The peer that this one has replaced is no witness, but the blocks of its time may need its endorsements.
        if let Vote::Endorsement(vote) = vote
            && actor == self.me
            && own
                .as_ref()
                .or(self.own.get(&vote.height))
                .is_some_and(|own| own.header == vote.header)
        {
            self.has_endorsed(actor, vote.height);
        }
        let Some(witness) = self.witnesses.get_mut(actor) else {
            return;
        };
        if let Some(own) = own {
            self.own.insert(vote.height(), own);
        }
        let (ahead, height, digest) = match vote {
            Vote::Acknowledgement(vote) => (&mut witness.acknowledged_ahead, vote.height, vote.proposal),
            Vote::Endorsement(vote) => (&mut witness.endorsed_ahead, vote.height, vote.header),
        };
        ahead.insert(height, digest);
        // Match before trimming. Otherwise a liar's votes for future heights could push out a vote that counts now.
        self.match_votes(actor);
        if let Some(witness) = self.witnesses.get_mut(actor) {
            for ahead in [&mut witness.acknowledged_ahead, &mut witness.endorsed_ahead] {
                while ahead.len() > AHEAD {
                    ahead.pop_first();
                }
            }
        }
        if own.is_some() {
            self.own.remove(&vote.height());
        }
    }

    /// Another actor's peer has endorsed a header that follows from a proposal; both were checked by the caller. Another
    /// proposal than this peer's is another chain, as if it had acknowledged it.
    pub fn stands_on(&mut self, actor: &str, height: u64, proposal: Digest, own: &Own) {
        if self.witnesses.contains_key(actor) && proposal != own.proposal {
            self.diverged(Divergence {
                actor: actor.to_owned(),
                height,
                what: Disputed::Proposal,
                own: own.proposal,
                other: proposal,
            });
        }
    }

    fn match_votes(&mut self, actor: &str) {
        let Some(witness) = self.witnesses.get_mut(actor) else {
            return;
        };
        let (own, eras) = (&self.own, &self.eras);
        let mut diverged = Vec::new();
        let mut settle = |ahead: &mut BTreeMap<u64, Digest>,
                          reached: &mut u64,
                          what: Disputed,
                          pick: fn(&Own) -> Digest| {
            let mut same = Vec::new();
            ahead.retain(|height, digest| {
                let Some(mine) = own.get(height).map(pick) else {
                    return *height > *reached;
                };
                if !eras.at(*height).has(actor) {
                    // Nobody asked it.
                } else if mine == *digest {
                    *reached = (*reached).max(*height);
                    same.push(*height);
                } else {
                    diverged.push(Divergence {
                        actor: actor.to_owned(),
                        height: *height,
                        what,
                        own: mine,
                        other: *digest,
                    });
                }
                false
            });
            same
        };
        settle(
            &mut witness.acknowledged_ahead,
            &mut witness.acknowledged,
            Disputed::Proposal,
            |own| own.proposal,
        );
        let endorsed = settle(
            &mut witness.endorsed_ahead,
            &mut witness.endorsed,
            Disputed::Header,
            |own| own.header,
        );
        let back = (witness.acknowledged).max(witness.endorsed);
        for height in endorsed {
            self.has_endorsed(actor, height);
        }
        for divergence in diverged {
            self.diverged(divergence);
        }
        if self.accepted.get(actor).is_some_and(|since| back >= *since) {
            self.accepted.remove(actor);
            // Its other headers were those of the chain that it has left.
            self.divergences.retain(|known| known.actor != actor);
        }
    }

    fn diverged(&mut self, divergence: Divergence) {
        if self.divergences.contains(&divergence) {
            return;
        }
        let alike = |known: &Divergence| known.actor == divergence.actor && known.what == divergence.what;
        if self.divergences.iter().filter(|known| alike(known)).count() >= DIVERGENCES
            && let Some(oldest) = self.divergences.iter().position(alike)
        {
            self.divergences.remove(oldest);
        }
        let told = self
            .told
            .entry((divergence.actor.clone(), divergence.what))
            .or_default();
        if *told < DIVERGENCES {
            *told += 1;
            self.news.push(divergence.clone());
        }
        self.divergences.push(divergence);
    }

    /// What was found since the last call, bounded for each actor: to raise alarms about.
    pub fn news(&mut self) -> Vec<Divergence> {
        std::mem::take(&mut self.news)
    }

    /// What says that nothing may become final, oldest first: two stories about what was ordered, or so many who got
    /// another result that the policy cannot be met on this peer's chain. Empty if nothing does.
    pub fn disputes(&self) -> impl Iterator<Item = &Divergence> {
        let era = self.current();
        let others: BTreeSet<&str> = self
            .other_results()
            .map(|found| found.actor.as_str())
            .filter(|actor| era.has(actor))
            .collect();
        let outvoted = others.len() >= era.required();
        self.divergences.iter().filter(move |found| match found.what {
            Disputed::Proposal => !self.accepted.contains_key(&found.actor),
            Disputed::Header => outvoted,
        })
    }

    /// Whether an actor stands on another chain. Its headers then differ, although this peer computes correctly.
    fn has_other_proposals(&self, actor: &str) -> bool {
        self.accepted.contains_key(actor)
            || self
                .divergences
                .iter()
                .any(|found| found.actor == actor && found.what == Disputed::Proposal)
    }

    /// Endorsements of other headers above the sealed height. Up to that height every actor has endorsed this peer's result.
    /// Actors on another chain are left out.
    fn other_results(&self) -> impl Iterator<Item = &Divergence> {
        self.divergences
            .iter()
            .filter(|found| found.what == Disputed::Header && found.height > self.sealed_height())
            .filter(|found| !self.has_other_proposals(&found.actor))
    }

    /// The lowest height at which so many others have one other result that it can be final without this peer: its own
    /// is the wrong one.
    pub fn outvoted(&self) -> Option<u64> {
        let mut results: BTreeMap<(u64, Digest), usize> = BTreeMap::new();
        for divergence in self.other_results() {
            *results.entry((divergence.height, divergence.other)).or_default() += 1;
        }
        // A liar chooses the height, and at an old one it may have been a quorum by itself.
        let required = |height: u64| match height <= self.final_height {
            true => self.required(height).max(self.current().required()),
            false => self.required(height),
        };
        let outvoting = results
            .into_iter()
            .find(|((height, _), actors)| *actors >= required(*height));
        outvoting.map(|((height, _), _)| height)
    }

    /// Whether an actor's peer has acknowledged another proposal for a height that this peer has not executed yet. It is not believed
    /// once it is known to be on another chain.
    pub fn announces_rival(&self, actor: &str, height: u64, own: &Digest) -> bool {
        let acknowledged = self
            .witnesses
            .get(actor)
            .and_then(|witness| witness.acknowledged_ahead.get(&height));
        acknowledged.is_some_and(|other| other != own)
            && self.divergences.iter().all(|known| known.actor != actor)
    }

    /// Whether there is a link to an actor's peer now.
    pub fn linked(&mut self, actor: &str, linked: bool) {
        if let Some(witness) = self.witnesses.get_mut(actor) {
            witness.linked = linked;
            if !linked {
                witness.in_step = false;
            }
        }
    }

    /// An actor's peer says that it has executed this height.
    pub fn claims(&mut self, actor: &str, height: u64) {
        if let Some(witness) = self.witnesses.get_mut(actor) {
            witness.claimed = height;
        }
    }

    /// The height that an actor's peer says it has executed; 0 while it does not answer.
    pub fn claimed(&self, actor: &str) -> u64 {
        let witness = self.witnesses.get(actor).filter(|witness| witness.linked);
        witness.map_or(0, |witness| witness.claimed)
    }

    /// Forgets acknowledgements of future heights that their signers have not stood by for a while. Returns the actors that have lost any.
    /// Call it at least once a second.
    pub fn forget_abandoned(&mut self, now: Instant) -> Vec<String> {
        let witnesses = self.witnesses.iter_mut();
        witnesses
            .filter_map(|(actor, witness)| witness.forget_abandoned(now).then(|| actor.clone()))
            .collect()
    }

    /// Advances as far as the votes allow; returns the final height. Must also be called from time to time
    /// (every [`SUSPECT_AFTER`] or more often), so that a silent peer does not hold finality up.
    pub fn advance(&mut self, now: Instant) -> u64 {
        while !self.is_held_back() && self.advance_in_era(now) {}
        for witness in self.witnesses.values_mut() {
            let reached = witness.acknowledged.max(witness.endorsed);
            witness.in_step = witness.linked && (witness.in_step || reached >= self.final_height);
        }
        self.forget();
        self.final_height
    }

    /// Those who vote about the next height to become final.
    fn current(&self) -> &Era {
        self.eras.at(self.final_height.saturating_add(1))
    }

    /// Advances as far as those who vote about the next height allow; says whether that is where their votes end.
    fn advance_in_era(&mut self, now: Instant) -> bool {
        let end = self.era_end();
        let endorsed = self
            .endorsed_to_policy()
            .min(self.applied)
            .min(end)
            .min(self.ceiling);
        self.judge_pace(endorsed, now);
        let era = self.current();
        let in_step = self
            .witnesses
            .iter()
            .filter(|(actor, witness)| witness.in_step && era.has(actor));
        let acknowledged = in_step.map(|(_, witness)| witness.acknowledged.max(witness.endorsed));
        let reached = endorsed.min(acknowledged.min().unwrap_or(u64::MAX));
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

    fn judge_pace(&mut self, endorsed: u64, now: Instant) {
        let waiting = endorsed > self.final_height;
        let era = self.eras.at(self.final_height.saturating_add(1));
        for (actor, witness) in &mut self.witnesses {
            let behind = era.has(actor) && witness.acknowledged.max(witness.endorsed) <= self.final_height;
            if !(waiting && behind && witness.in_step) {
                witness.blocking_since = None;
                continue;
            }
            let since = *witness.blocking_since.get_or_insert(now);
            if now.duration_since(since) >= SUSPECT_AFTER {
                witness.in_step = false;
                witness.blocking_since = None;
            }
        }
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

    /// The highest height that enough actors have endorsed. It is above the final height during a dispute, or while an acknowledgement or the proof of a change is missing.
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

    /// The highest height of this peer's chain that each actor has endorsed, with any of its peers.
    pub fn highest_endorsed(&self) -> BTreeMap<String, u64> {
        let mut highest = BTreeMap::new();
        for ((actor, _), height) in &self.endorsed {
            let known = highest.entry(actor.clone()).or_default();
            *known = *height.max(known);
        }
        highest
    }

    /// How many endorsements make a height final.
    pub fn required(&self, height: u64) -> usize {
        self.eras.at(height).required()
    }

    /// Number of actors that vote about a height.
    pub fn voters(&self, height: u64) -> usize {
        self.eras.at(height).size()
    }

    /// Heights that an actor's peer has acknowledged and endorsed on our chain.
    pub fn reached(&self, actor: &str) -> (u64, u64) {
        self.witnesses.get(actor).map_or((0, 0), |witness| {
            (witness.acknowledged.max(witness.endorsed), witness.endorsed)
        })
    }

    /// Votes that contradict this peer's own result, the newest of each actor and kind. See [`Disputed`] for which of
    /// them stop finality.
    pub fn divergences(&self) -> &[Divergence] {
        &self.divergences
    }
}
