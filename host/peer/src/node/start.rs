//! How the shared parts of a peer come up from its store.

use super::callers::Callers;
use super::configs::{Configs, know_configs};
use super::damage_reports::DamageReports;
use super::endorsers::Endorsers;
use super::heard_peers::HeardPeers;
use super::heights::{Executed, Heights};
use super::me::Me;
use super::stopping::Stopping;
use super::{Node, missing};
use crate::alarms::Alarms;
use crate::change_proofs::ChangeProofs;
use crate::clocks::Clocks;
use crate::decision_pace::DecisionPace;
use crate::engine::Engine;
use crate::evidence_book::EvidenceBook;
use crate::finality::{Era, Finality};
use crate::header_tree::HeaderTree;
use crate::log_roots::LogRoots;
use crate::long_proofs::LongProofs;
use crate::missed_proofs::MissedProofs;
use crate::pool::Pool;
use crate::proposal_cache::ProposalCache;
use crate::scrubber::ScrubProgress;
use crate::silence::SilentCollectors;
use crate::told_standing::ToldStanding;
use crate::vote_log::VoteLog;
use crate::waiters::Waiters;
use e2l_identity::CurrentIdentity;
use e2l_ledger::proof::{Anchor, Pin};
use e2l_ledger::{Endorsement, Genesis, SignedVote, Signer, Vote};
use e2l_store::{LedgerStore, StoreError};
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Instant;

/// How many of the newest blocks are searched for stored endorsements.
const SEARCHED: usize = 8192;
/// Most memory for the proofs of changes that other peers have sent. A peer needs only those of the newest changes, while it catches up.
const CHANGE_PROOF_BYTES: usize = 8 << 20;

impl Node {
    /// Brings a peer's shared state up from its store.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn new(
        genesis: &Genesis,
        pins: &[Pin],
        identity: Arc<CurrentIdentity>,
        store: LedgerStore,
        (pool, engine): (Pool, Arc<Engine>),
    ) -> Result<Arc<Self>, StoreError> {
        let tip = store.tip()?;
        let view = Arc::new(store.view());
        let anchor = Anchor::checked(genesis).with_pins(pins.to_vec());
        anchor.limit_proofs(CHANGE_PROOF_BYTES);
        know_configs(&anchor, &view)?;
        let final_height = store.final_height().min(tip.height);
        let heights = Heights::load(store.clone(), tip, view, &anchor)?;
        let newest = heights.newest();
        let mut finality = Finality::new(
            Era::of(0, &genesis.config),
            &identity.member().actor,
            final_height,
        );
        for epoch in anchor.epochs() {
            finality.begin(Era::of(epoch.from, &epoch.config));
        }
        recall(&mut finality, &newest)?;
        finality.was_sealed(store.sealed_height());
        if let Some(header) = newest.view.header(final_height)? {
            anchor.know_final(&header);
        }
        let node = Self {
            network: genesis.digest(),
            evidence: EvidenceBook::load(&store, &anchor)?,
            configs: Configs::new(anchor.newest()),
            anchor,
            votes: VoteLog::new(identity.get()),
            me: Me::new(identity),
            engine,
            endorsers: Endorsers::new(store.clone()),
            store,
            signatures: Arc::default(),
            pool,
            proposals: ProposalCache::default(),
            decision_pace: DecisionPace::default(),
            waiters: Waiters::default(),

            heard_peers: HeardPeers::default(),
            clocks: Clocks::new(Instant::now()),
            callers: Callers::default(),
            standing: ToldStanding::default(),
            missed_proofs: MissedProofs::default(),
            change_proofs: ChangeProofs::default(),
            left_out: Default::default(),
            keeping_votes: Mutex::default(),
            headers: HeaderTree::default(),
            log_roots: LogRoots::default(),
            long_proofs: LongProofs::default(),
            scrub: ScrubProgress::default(),
            damage: DamageReports::default(),
            heights,
            finality: Mutex::new(finality),
            situation: Mutex::default(),
            silent: SilentCollectors::default(),
            alarms: Alarms::default(),
            stopping: Stopping::default(),
        };
        for (actor, _) in node.config().voters() {
            node.missed_proofs.lost(&actor.name, final_height);
        }
        let node = Arc::new(node);
        node.endorsers.remember(node.me.signer().certificate())?;
        node.repeat_vote()?;

        node.count_stored_endorsements();
        Ok(node)
    }

    /// Height and header digest of this peer's last endorsement, if its ledger has that block.
    pub fn last_endorsed_block(&self) -> Option<(u64, e2l_ledger::Digest)> {
        let (height, header) = self.store.signed()?;
        (self.header_at(height)? == header).then_some((height, header))
    }

    /// Counts everyone's newest endorsements in the store. They are from before the start, or came with fetched blocks.
    pub fn count_stored_endorsements(&self) {
        if let Some((height, _)) = self.last_endorsed_block() {
            self.finality.lock().endorsed(height);
        }
        for (actor, vote) in self.store.newest_votes() {
            self.on_vote(&actor, &vote);
        }
        self.advance();
        // Some endorsements count only when a change below them is final.
        loop {
            let before = self.with_finality(Finality::final_height);
            self.count_matching_endorsements();
            if self.with_finality(Finality::final_height) == before {
                return;
            }
        }
    }

    /// Counts the stored endorsements of this peer's newest unfinal blocks. A liar's newest vote may be a false one that hides them.
    fn count_matching_endorsements(&self) {
        let heights = (1..=self.newest().header.height).rev().take(SEARCHED);
        for height in heights.take_while(|height| *height > self.with_finality(Finality::final_height)) {
            // What cannot be read is damage, and is repaired elsewhere.
            let (Some(own), Ok(votes)) = (self.header_at(height), self.store.votes(height)) else {
                continue;
            };
            for (actor, vote) in votes {
                if vote.vote.header() == own {
                    self.on_vote(&actor, &vote);
                }
            }
            self.advance();
        }
    }

    /// Says again what was signed last, so that the others hear it after a restart.
    /// A vote that only others have shown must match the ledger. Otherwise a new key could sign what a thief has made up.
    fn repeat_vote(&self) -> Result<(), StoreError> {
        if let Some((height, header)) = self.last_endorsed_block().or(self.store.signed_itself()?) {
            let vote = Vote::Endorsement(Endorsement {
                network: self.network,
                height,
                header,
            });
            self.votes.push(&SignedVote::sign(vote, &*self.me.signer()));
        }
        Ok(())
    }
}

/// Tells finality what was executed from the last final height on.
fn recall(finality: &mut Finality, newest: &Executed) -> Result<(), StoreError> {
    for height in finality.final_height()..=newest.header.height {
        let header = newest.view.header(height)?.ok_or_else(|| missing(height))?;
        finality.executed(height, header.digest());
    }
    Ok(())
}
