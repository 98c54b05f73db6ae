//! How the shared parts of a peer come up from its store.

use super::Node;
use super::callers::Callers;
use super::configs::{Configs, know_configs};
use super::damage_reports::DamageReports;
use super::heard_peers::HeardPeers;
use super::heights::Heights;
use super::me::Me;
use super::stopping::Stopping;
use crate::agreement::Agreement;
use crate::alarms::Alarms;
use crate::clocks::Clocks;
use crate::decision_pace::DecisionPace;
use crate::engine::Engine;
use crate::evidence_book::EvidenceBook;
use crate::header_tree::HeaderTree;
use crate::log_roots::LogRoots;
use crate::pool::Pool;
use crate::proposal_cache::ProposalCache;
use crate::scrubber::ScrubProgress;
use crate::silence::SilentCollectors;
use crate::waiters::Waiters;
use e2l_core::Group;
use e2l_identity::CurrentIdentity;
use e2l_ledger::proof::Anchor;
use e2l_ledger::{Genesis, SigningKey};
use e2l_store::{LedgerStore, SignerStore, StoreError};
use parking_lot::Mutex;
use std::sync::Arc;
use std::time::Instant;

impl Node {
    /// Brings a peer's shared state up from its store.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn new(
        genesis: &Genesis,
        identity: Arc<CurrentIdentity>,
        signer: (SigningKey, SignerStore, Option<Group>),
        store: LedgerStore,
        (pool, engine): (Pool, Arc<Engine>),
    ) -> Result<Arc<Self>, StoreError> {
        let tip = store.tip()?;
        let view = Arc::new(store.view());
        let executed = Anchor::checked(genesis);
        know_configs(&executed, &view)?;
        // The voters of a resume must find each other before its block can become final.
        let in_force = if executed.resumes_at(tip.height) {
            tip.height
        } else {
            store.final_height()
        };
        let anchor = Arc::new(executed.up_to(in_force.saturating_add(1)));
        let heights = Heights::load(store.clone(), tip, view, &executed)?;
        let configs = Arc::new(Configs::new(anchor.clone()));
        let agreement = Agreement::load(signer, store.clone(), &executed.versions(), configs.clone())?;
        let node = Self {
            network: genesis.digest(),
            evidence: EvidenceBook::load(&store, &anchor)?,
            configs,
            anchor,
            me: Me::new(identity, agreement.key().public_key()),
            engine,
            store,
            signatures: Arc::default(),
            pool,
            proposals: ProposalCache::default(),
            decision_pace: DecisionPace::default(),
            waiters: Waiters::default(),
            heard_peers: HeardPeers::default(),
            clocks: Clocks::new(Instant::now()),
            callers: Callers::default(),
            keeping_votes: Mutex::default(),
            headers: HeaderTree::default(),
            log_roots: LogRoots::default(),
            scrub: ScrubProgress::default(),
            damage: DamageReports::default(),
            heights,
            agreement,
            situation: Mutex::default(),
            silent: SilentCollectors::default(),
            alarms: Alarms::default(),
            stopping: Stopping::default(),
        };
        node.advance();
        Ok(Arc::new(node))
    }
}
