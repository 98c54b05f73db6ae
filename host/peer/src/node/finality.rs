//! How a peer comes to finality: by what it executes, and what the others endorse.

use super::{Executed, Node};
use crate::alarms::Cause;
use crate::finality::Finality;
use crate::pool::{Pooled, heads_after};
use crate::unfinal_changes::{first_unprovable, unfinal_changes};
use e2l_client::refusal;
use e2l_client::wire::refusal::Reason;
use e2l_ledger::{Block, Digest, Header, InForce, Quorum, SignedVote, Vote};
use e2l_store::StoreError;
use std::sync::Arc;
use std::time::Instant;

impl Node {
    /// Reads what finality knows.
    pub fn with_finality<T>(&self, read: impl FnOnce(&Finality) -> T) -> T {
        read(&self.finality.lock())
    }

    /// Endorses and finalizes nothing more until the process ends.
    pub fn halt(&self) {
        self.finality.lock().halt();
    }

    /// Whether [`halt`](Self::halt) was called.
    pub fn is_halted(&self) -> bool {
        self.with_finality(Finality::is_halted)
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
        finality.executed(height, header);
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
        let own = if forgotten { self.header_at(height) } else { None };
        // Under the lock, a block is either known here or still to be announced by `on_executed`.
        let mut finality = self.finality.lock();
        if let Ok(Some(header)) = self.newest().view.header(height)
            && header.digest() == vote.vote.header()
            && !can_prove(self, actor, &header, finality.final_height())
        {
            return;
        }
        finality.voted(actor, height, vote.vote.header(), own);
    }

    /// Another actor's peer has sent a final block whose parent is not this peer's block at `height`.
    pub fn on_conflict(&self, actor: &str, height: u64) {
        self.finality.lock().compare(actor, height, false);
    }

    /// The digest of this peer's header at a height; `None` above its newest, or if it cannot be read now.
    pub fn header_at(&self, height: u64) -> Option<Digest> {
        let header = self.newest().view.header(height);
        let header = header.inspect_err(|error| tracing::warn!(height, %error, "a header cannot be read"));
        Some(header.ok()??.digest())
    }

    /// Whether a vote names the block that this peer has executed at its height.
    pub fn fits_chain(&self, vote: &Vote) -> bool {
        self.header_at(vote.height()) == Some(vote.header())
    }

    /// The link to another actor's peer came up or went down.
    pub fn on_link(&self, actor: &str, linked: bool) {
        self.heard_peers.on_link(actor, linked);
        if !linked {
            let mut finality = self.finality.lock();
            finality.claims(actor, 0);
            self.missed_proofs.lost(actor, finality.final_height());
        }
    }

    /// Another actor's peer has answered that it has executed this height.
    pub fn on_claim(&self, actor: &str, height: u64) {
        self.finality.lock().claims(actor, height);
    }

    /// Advances finality and saves the sealed height. Called on a timer.
    pub fn tick(&self) {
        // The search for a missing proof is too costly to repeat for each vote.
        if self.change_proofs.is_search_due(Instant::now()) {
            self.stop_below_unprovable(&mut self.finality.lock());
        }
        self.advance();
        self.save_sealed_height();
    }

    fn save_sealed_height(&self) {
        let sealed = self.with_finality(Finality::sealed_height);
        // A start ignores a sealed height above the saved final height.
        if self.store.sealed_height() < sealed && sealed <= self.store.final_height() {
            self.report_write("sealed", self.store.save_sealed_height(sealed));
        }
    }

    /// Raises or ends the alarm that a height cannot be written.
    fn report_write(&self, height: &str, written: Result<(), StoreError>) {
        match written {
            Ok(()) => self.alarms.clear(&Cause::WriteFailed),
            Err(error) => {
                let alarm = format!("the {height} height cannot be written: {error}");
                self.alarms.raise_once(Cause::WriteFailed, alarm);
            }
        }
    }

    /// Makes final what can be made final now.
    pub fn advance(&self) {
        let height = self.advance_finality();
        let Some(at) = self.heights.close(height) else {
            return;
        };
        self.report_write("final", self.store.save_final_height(height));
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

    /// Returns the height that is final by the votes.
    fn advance_finality(&self) -> u64 {
        let mut finality = self.finality.lock();
        if finality.stopped_below().is_none() {
            self.stop_below_unprovable(&mut finality);
        }
        finality.advance()
    }

    /// Answers everyone whose block is final.
    pub fn settle(&self) {
        let height = self.with_finality(Finality::final_height);
        let endorsed_by = |height| self.with_finality(|f| (f.endorsed_by(height), f.voters(height)));
        self.waiters.finalized(height, endorsed_by);
    }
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
    let mut stored = votes
        .iter()
        .filter(|(voter, vote)| voter == actor && vote.vote.header() == digest);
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
