//! What the parts of a peer share.

mod callers;
mod configs;
mod damage_reports;
mod finality;
mod heard_peers;
mod heights;
mod me;
mod start;
mod stopping;

use crate::agreement::Agreement;
use crate::alarms::{Alarms, Cause};
use crate::clocks::Clocks;
use crate::decision_pace::DecisionPace;
use crate::engine::Engine;
use crate::evidence_book::EvidenceBook;
use crate::header_tree::HeaderTree;
use crate::log_roots::LogRoots;
use crate::pool::{Pool, decode_head};
use crate::proposal_cache::ProposalCache;
use crate::scrubber::ScrubProgress;
use crate::silence::SilentCollectors;
use crate::situation::Situation;
use crate::votes_in::now_nano;
use crate::waiters::Waiters;
use callers::Callers;
use damage_reports::DamageReports;
use e2l_execution::SignatureCache;
use e2l_identity::{Identity, Trust};
use e2l_ledger::proof::Anchor;
use e2l_ledger::{
    Canonical, Certificate, DecodeError, Digest, InForce, Member, QuotaUse, SenderHead, Signer, StateKey,
};
use e2l_store::{LedgerStore, StoreError};
use heard_peers::HeardPeers;
use heights::Heights;
use me::Me;
use parking_lot::Mutex;
use std::sync::Arc;
use stopping::Stopping;
use tokio::sync::watch;

pub(crate) use configs::{Configs, know_configs};
pub use heights::{Executed, Finalized};

/// The shared parts of a peer.
pub struct Node {
    /// Hash of the genesis.
    pub network: Digest,
    /// What proofs of other peers are checked against.
    pub anchor: Arc<Anchor>,
    /// The configurations that this peer goes by now.
    pub configs: Arc<Configs>,
    /// Who this peer is.
    pub me: Me,
    /// What it executes contracts with.
    pub engine: Arc<Engine>,
    /// Blocks and state.
    pub store: LedgerStore,
    /// Signatures found good.
    pub signatures: Arc<SignatureCache>,
    /// Envelopes on their way to the ledger.
    pub pool: Pool,
    /// Proposals on their way to execution.
    pub proposals: ProposalCache,
    /// Recent decisions of admins whose quota is used up.
    pub decision_pace: DecisionPace,
    /// Callers that wait.
    pub waiters: Waiters,
    /// When the others were last heard.
    pub heard_peers: HeardPeers,
    /// What the others' clocks show.
    pub clocks: Clocks,
    /// Who has called this peer.
    pub callers: Callers,
    /// Held while a vote is compared with what is kept of its signer, and until it is kept itself.
    pub keeping_votes: Mutex<()>,
    /// What convicts others.
    pub evidence: EvidenceBook,
    /// Roots over runs of headers.
    pub headers: HeaderTree,
    /// Roots over parts of logs.
    pub log_roots: LogRoots,
    /// How far the scrubber is.
    pub scrub: ScrubProgress,
    /// What the repairer is told.
    pub damage: DamageReports,
    /// What was executed here, and what of it is final.
    pub heights: Heights,
    /// What this peer has signed, and which blocks are final.
    pub agreement: Agreement,
    /// Whether the ledger moves, who is away, and who leads.
    pub situation: Mutex<Situation>,
    /// Collectors that do not keep their promise of heartbeats.
    pub silent: SilentCollectors,
    /// What needs somebody's attention.
    pub alarms: Alarms,
    /// Why and when this peer stops.
    pub stopping: Stopping,
}

/// A peer that lags trusts the newest proven configuration. Otherwise it could not reach the others to catch up.
impl Trust for Node {
    fn config(&self) -> Arc<InForce> {
        self.configs.trusted()
    }
}

impl Node {
    /// The configuration in force: that of the height after the final one.
    pub fn config(&self) -> Arc<InForce> {
        self.configs.next()
    }

    /// How many voters may send to one peer at the same time, and so share its line. At least 1.
    pub fn sharing_peers(&self) -> usize {
        self.config().voters().count().saturating_sub(1).max(1)
    }

    /// How many other voters make a majority with this peer.
    pub fn majority_of_others(&self) -> usize {
        self.config().voters().count() / 2
    }

    /// Uses another X.509 key from now on, if it is this peer's and the configuration in force trusts its certificate;
    /// says whether it is another. Its signing key stays.
    ///
    /// # Errors
    /// Why it does not fit.
    pub fn take_identity(&self, candidate: Identity) -> Result<bool, String> {
        // A peer that the others refuse cannot fetch blocks, so it must not wait until it has executed the change.
        let proven = self.configs.trusted();
        let is_refused = self.me.signer().certificate().check(&proven, now_nano()).is_err();
        let config = if is_refused { proven } else { self.config() };
        let judged = self.me.identity.judge(candidate, &config, now_nano());
        let Some(successor) = judged.map_err(|error| error.to_string())? else {
            return Ok(false);
        };
        self.me.identity.publish(successor);
        Ok(true)
    }

    /// The newest height executed here.
    pub fn newest(&self) -> Executed {
        self.heights.newest()
    }

    /// The newest final height; `None` until one is known after a start.
    pub fn finalized(&self) -> Option<Finalized> {
        self.heights.finalized()
    }

    /// Follows the newest final height.
    pub fn watch_finalized(&self) -> watch::Receiver<Option<Finalized>> {
        self.heights.watch_finalized()
    }

    /// Waits until a height is final.
    pub async fn until_final(&self, height: u64) {
        let is_final = |known: &Option<Finalized>| {
            known
                .as_ref()
                .is_some_and(|known| known.at.header.height >= height)
        };
        // The sender is a part of `self`, so the channel stays open.
        let _ = self.watch_finalized().wait_for(is_final).await;
    }

    /// Where a sender of batches stands on the ledger, executed heights included.
    ///
    /// # Errors
    /// The store cannot be read, or the record is corrupt.
    pub fn ledger_head(&self, sender: &Member) -> Result<SenderHead, HeadError> {
        let record = self.newest().view.get(&StateKey::sender(sender))?;
        Ok(decode_head(record)?)
    }

    /// What the members of an actor that have this one's role have used of their quota.
    ///
    /// # Errors
    /// The store cannot be read, or the record is corrupt.
    pub fn quota_use(&self, sender: &Member) -> Result<QuotaUse, HeadError> {
        let record = self.newest().view.get(&StateKey::quota(sender))?;
        let used = record.map(|bytes| QuotaUse::decode(&bytes)).transpose()?;
        Ok(used.unwrap_or_default())
    }

    /// A certificate that is on the ledger.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn certificate(&self, digest: &Digest) -> Result<Option<Certificate>, StoreError> {
        let der = self.newest().view.get(&StateKey::certificate(digest))?;
        Ok(der.and_then(|der| Certificate::parse(&der).ok()))
    }

    /// Whether something waits here to become final: an envelope in the pool, or a block.
    pub fn has_work(&self) -> bool {
        let (envelopes, _) = self.pool.load();
        envelopes > 0 || self.newest().header.height > self.agreement.final_height()
    }

    /// The ledger can only be mended by a restore: the peer stops, and restores it when it is started again.
    pub fn must_restore(&self, why: &str) {
        self.alarms.raise(
            Cause::CorruptLedger,
            format!("the ledger is damaged and must be restored: {why}"),
        );
        if let Err(error) = self.store.condemn(why) {
            tracing::error!(%error, "that it must be restored cannot be noted");
        }
        self.stopping.demand(format!(
            "the ledger is damaged: {why}; start this peer again, and it restores its ledger from the others"
        ));
    }
}

/// A block below the newest one is not in the store.
pub fn missing(height: u64) -> StoreError {
    StoreError::missing_block(height)
}

/// Why a sender's head cannot be read.
#[derive(Debug, thiserror::Error)]
pub enum HeadError {
    /// The store.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The record.
    #[error(transparent)]
    Record(#[from] DecodeError),
}
