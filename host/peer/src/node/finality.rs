//! How a peer comes to finality: by what it executes, what the others say, and what the operator decides.

use super::{Executed, Node};
use crate::dispute::{AcceptError, Dispute};
use crate::finality::{Divergence, Finality, Own};
use crate::pool::{Pooled, heads_after};
use crate::unfinal_changes::{first_unprovable, unfinal_changes};
use e2l_client::refusal;
use e2l_client::wire::refusal::Reason;
use e2l_ledger::{Block, Header, InForce, Quorum, SignedVote, Vote};
use e2l_store::{StoreError, View};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Instant;

impl Node {
    /// Reads what finality knows.
    pub fn with_finality<T>(&self, read: impl FnOnce(&Finality) -> T) -> T {
        read(&self.finality.lock())
    }

    /// Whether nothing more becomes final until the actors have decided.
    pub fn is_disputed(&self) -> bool {
        self.with_finality(|finality| finality.disputes().next().is_some())
    }

    /// The configurations whose actors have still to vote: that of the next height to be final, and the newest if that is
    /// another.
    pub fn deciding(&self) -> Vec<Arc<InForce>> {
        let next = self.with_finality(Finality::final_height).saturating_add(1);
        let (deciding, newest) = (self.anchor.config_at(next), self.config());
        match Arc::ptr_eq(&deciding, &newest) || *deciding == *newest {
            true => vec![newest],
            false => vec![deciding, newest],
        }
    }

    /// The Raft id of this peer: in the newest configuration, or else in the one whose actors have still to vote. `None` if the network
    /// does not have this peer.
    pub fn seat(&self) -> Option<u64> {
        let configs = self.deciding();
        configs.iter().rev().find_map(|config| self.me.raft_id_in(config))
    }

    /// Whether this peer votes, or has lost its vote by a block that is not final yet.
    pub fn is_voter(&self) -> bool {
        self.deciding().iter().any(|config| self.me.votes_under(config))
    }

    /// A block was executed and is durable, together with this peer's endorsement if it gave one. Returns envelopes that
    /// waited under a number that the block gives to another.
    pub fn on_executed(&self, block: &Block, executed: Executed, endorsed: bool) -> Vec<Pooled> {
        let height = block.header.height;
        self.heights.on_executed(executed);
        let left = self.pool.executed(block, heads_after(block));
        let refused = block.outcomes().filter(|outcome| outcome.refused);
        // This list includes the refused envelope: the block does not answer callers that sent it with another signature.
        let chained: Vec<_> = refused
            .flat_map(|outcome| self.pool.drop_envelope(outcome.envelope))
            .collect();
        self.waiters.executed(block);
        // Callers of batches that the block holds have their answer already.
        let why = "it does not follow its sender's last batch on the ledger any more: send it again";
        let dropped = refusal(Reason::Unavailable, why);
        for batch in chained.iter().chain(&left.batches) {
            self.waiters.refuse(batch, &dropped);
        }
        let mut finality = self.finality.lock();
        let header = block.header.digest();
        let final_height = finality.final_height();
        finality.retain_early(height, &header, |actor| {
            can_prove(self, actor, &block.header, final_height)
        });
        finality.executed(height, block.header.proposal, header);
        if endorsed {
            finality.endorsed(height);
        }
        drop(finality);
        self.advance();
        left.rivals
    }

    /// This peer has endorsed a block that it had executed earlier.
    pub fn on_endorsed(&self, height: u64) {
        self.finality.lock().endorsed(height);
        self.advance();
    }

    /// Another actor's peer voted. Its signature was checked, and it is stored unless there are too many.
    pub fn on_vote(&self, actor: &str, vote: &SignedVote) {
        let height = vote.vote.height();
        let forgotten = self.with_finality(|finality| finality.has_forgotten(height));
        let own = if forgotten { self.own_at(height) } else { None };
        // Under the lock, a block is either known here or still to be announced by `on_executed`.
        let mut finality = self.finality.lock();
        if let Vote::Endorsement(endorsement) = &vote.vote
            && let Ok(Some(header)) = self.newest().view.header(height)
            && header.digest() == endorsement.header
            && !can_prove(self, actor, &header, finality.final_height())
        {
            return;
        }
        finality.voted(actor, &vote.vote, own);
    }

    /// Another actor's peer has endorsed this header; its signature was checked.
    pub fn on_standpoint(&self, actor: &str, header: &Header, own: &Own) {
        let mut finality = self.finality.lock();
        finality.stands_on(actor, header.height, header.proposal, own);
    }

    /// What this peer got at a height; `None` above its newest, or if it cannot be read now.
    pub fn own_at(&self, height: u64) -> Option<Own> {
        own_at(&self.newest().view, height).unwrap_or_else(|error| {
            tracing::warn!(height, %error, "a vote cannot be compared with what is here");
            None
        })
    }

    /// Whether a vote names the block that this peer has executed at its height.
    pub fn fits_chain(&self, vote: &Vote) -> bool {
        self.own_at(vote.height()).is_some_and(|own| match vote {
            Vote::Acknowledgement(vote) => vote.proposal == own.proposal,
            Vote::Endorsement(vote) => vote.header == own.header,
        })
    }

    /// The link to another actor's peer came up or went down.
    pub fn on_link(&self, actor: &str, linked: bool) {
        self.heard_peers.on_link(actor, linked);
        let mut finality = self.finality.lock();
        finality.linked(actor, linked);
        if !linked {
            self.missed_proofs.lost(actor, finality.final_height());
        }
        drop(finality);
        self.advance();
    }

    /// Another actor's peer has answered that it has executed this height.
    pub fn on_claim(&self, actor: &str, height: u64) {
        self.finality.lock().claims(actor, height);
    }

    /// Forgets lapsed acknowledgements, advances finality and saves the sealed height. Called on a timer.
    pub fn tick(&self) {
        // The search for a missing proof is too costly to repeat for each vote.
        if self.change_proofs.is_search_due(Instant::now()) {
            self.stop_below_unprovable(&mut self.finality.lock());
        }
        let actors = self.finality.lock().forget_abandoned(Instant::now());
        for actor in actors {
            tracing::info!(
                peer = actor,
                "its acknowledgements of future heights are forgotten: it is away, or has not come so far"
            );
            // If it comes back and repeats them, they count again.
            self.heard_votes.forget(&actor);
        }
        self.advance();
        self.save_sealed_height();
    }

    fn save_sealed_height(&self) {
        let sealed = self.with_finality(Finality::sealed_height);
        // A start ignores a sealed height above the saved final height.
        if self.store.sealed_height() < sealed
            && sealed <= self.store.final_height()
            && let Err(error) = self.store.save_sealed_height(sealed)
        {
            self.alarms.tell_first(
                "sealed height",
                format!("the sealed height cannot be written: {error}"),
            );
        }
    }

    /// The operator has decided, about the disputes of a height, that this peer goes on on its own chain. Recorded as an
    /// incident.
    ///
    /// # Errors
    /// There is none, or this peer alone is on its side.
    pub fn accept_dispute(&self, height: u64) -> Result<(), AcceptError> {
        // This drops saved disputes that are over.
        self.advance();
        let mut finality = self.finality.lock();
        for actor in self.disputes.accept(self, height)? {
            finality.accept(&actor, height);
        }
        drop(finality);
        self.advance();
        Ok(())
    }

    /// One actor stands alone with what it says about proposals: for so many heights that stops nothing more.
    ///
    /// # Errors
    /// The store cannot be written.
    pub fn go_on_without(&self, actor: &str, heights: u64) -> Result<(), StoreError> {
        let heard_from = self.newest().header.height.saturating_add(heights);
        let mut finality = self.finality.lock();
        if self.disputes.go_on_without(self, actor, heard_from)? {
            finality.accept(actor, heard_from);
        }
        drop(finality);
        self.advance();
        Ok(())
    }

    /// The disputes that [`go_on_without`](Self::go_on_without) has ended, until their actors are heard again.
    pub fn ended_lone_disputes(&self) -> Vec<Divergence> {
        self.disputes.ended_without_operator()
    }

    /// Lets a dispute that had ended stop finality again.
    pub fn reopen_dispute(&self, divergence: Divergence) {
        self.finality.lock().reopen(divergence);
        self.advance();
    }

    /// Lets the era that ends at this height become final, although a dispute with this actor goes on. `None` withdraws that.
    pub fn release(&self, actor: &str, era_end: Option<u64>) {
        self.finality.lock().release(actor, era_end);
        self.advance();
    }

    /// Makes final what can be made final now.
    pub fn advance(&self) {
        let height = self.advance_finality();
        let Some(at) = self.heights.close(height) else {
            return;
        };
        if let Err(error) = self.store.save_final_height(height) {
            self.alarms
                .raise(format!("the final height cannot be written: {error}"));
        }
        self.anchor.know_final(&at.header);
        self.heights.finalize(at);
        self.settle();
    }

    /// Searches for a change that must not become final yet, because it has no proof.
    fn stop_below_unprovable(&self, finality: &mut Finality) {
        let can_advance = finality.endorsed_height() > finality.final_height();
        let unprovable = can_advance.then(|| first_unprovable(self, finality.final_height()));
        finality.stop_below(unprovable.flatten());
    }

    /// Returns the height that is final by the votes. Disputes are reported and saved first.
    fn advance_finality(&self) -> u64 {
        let mut finality = self.finality.lock();
        if finality.stopped_below().is_none() {
            self.stop_below_unprovable(&mut finality);
        }
        let height = finality.advance(Instant::now());
        let disputes: Vec<Divergence> = finality.disputes().cloned().collect();
        // A dispute has an alarm that says more. What an actor's peer says of later heights follows from the first.
        for divergence in finality.news().iter().filter(|found| !disputes.contains(found)) {
            self.alarms
                .tell_first(&Dispute::name(divergence), divergence.alarm());
        }
        let accepted: BTreeSet<String> = finality.accepted().map(str::to_owned).collect();
        // Still under the lock: a dispute that ends meanwhile must not be written down again.
        self.disputes.keep(self, disputes, &accepted);
        height
    }

    /// Answers everyone whose block is final.
    pub fn settle(&self) {
        let height = self.with_finality(Finality::final_height);
        let endorsed_by = |height| self.with_finality(|f| (f.endorsed_by(height), f.voters(height)));
        self.waiters.finalized(height, endorsed_by);
    }
}

/// What this peer got at a height; `None` above its newest.
pub(super) fn own_at(view: &View, height: u64) -> Result<Option<Own>, StoreError> {
    let header = view.header(height)?;
    Ok(header.map(|header| Own {
        proposal: header.proposal,
        header: header.digest(),
    }))
}

/// Whether an actor's endorsement of this header can be part of a proof. It cannot if it was not stored, its certificate does not hold at the block's
/// time, or its signer is not the actor's peer at that height. With such votes a liar could make blocks final that nobody can prove.
///
/// What cannot be read counts: it is damage, and is repaired elsewhere.
fn can_prove(node: &Node, actor: &str, header: &Header, final_height: u64) -> bool {
    let Ok(votes) = node.store.votes(header.height) else {
        return true;
    };
    let (config, digest) = (node.anchor.config_at(header.height), header.digest());
    // The vote would make these changes final, and each is proven by the configuration before it.
    let changes = unfinal_changes(node, final_height).take_while(|height| *height <= header.height);
    let changes: Vec<_> = changes.map(|height| node.anchor.config_at(height)).collect();
    if !changes
        .iter()
        .all(|before| is_provable_at(node, before, header.height))
    {
        return false;
    }
    let mut stored = votes.iter().filter(|(voter, vote)| {
        voter == actor && matches!(&vote.vote, Vote::Endorsement(endorsement) if endorsement.header == digest)
    });
    stored.any(
        |(_, vote)| match node.endorsers.get(&vote.signature.certificate) {
            Ok(Some(certificate)) => {
                let holds = |config: &InForce| certificate.check_since(config, header.time_nano).is_ok();
                // An honest peer signs its last vote again when it has a new authority, which only a later configuration trusts.
                config.is_voting_peer(certificate.member())
                    && (holds(&config) || holds(&node.configs.trusted()))
                    && changes
                        .iter()
                        .all(|before| !before.is_voting_peer(certificate.member()) || holds(before))
            }
            Ok(None) | Err(_) => true,
        },
    )
}

/// Whether enough voters of an earlier configuration still vote at this height to prove their blocks there. A proof needs all its
/// endorsements at one height, and a peer endorses nothing above the block that takes its vote.
fn is_provable_at(node: &Node, earlier: &InForce, height: u64) -> bool {
    let quorum = Quorum::of(earlier);
    let [here, after] =
        [height, height.saturating_add(1)].map(|height| Quorum::of(&node.anchor.config_at(height)));
    quorum.is_met(&after, |actor| {
        here.voters()
            .any(|voter| voter.0 == actor && quorum.voters().any(|same| same == voter))
    })
}
