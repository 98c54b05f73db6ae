//! Owns the executed chain: its blocks, its state, its configurations, and which blocks are final.
//!
//! ```text
//!   committed proposal ─┐                                          ┌─► heights: the state at each recent height
//!   fetched block ──────┼─► executor thread ─► store (synced) ─────┼─► agreement: signs, counts votes, finalizes
//!   resume ─────────────┘                                          └─► listener: the pool drops what is executed
//! ```
//!
//! Only the [`BlockExecutor`] appends blocks, on one thread. Everything else reads snapshots. A configuration is in force when
//! the block that brings it is final. Nothing here calls another peer.

mod agreement;
mod config_changes;
mod configs;
mod executed_chain;
mod executor;
mod executor_thread;
mod finality_proofs;
mod heights;
mod me;
mod outbox;
mod own_request;
mod proposals;
mod signer_history;
mod soundness;
mod tip_receipt;

pub use config_changes::{change_of, config_changes};
pub use configs::know_configs;
pub use executor::{BlockExecutor, BlockListener, ChainError};
pub use executor_thread::ExecutorThread;
pub use finality_proofs::{NoProof, final_header, not_proven, stored_proof};
pub use heights::{Executed, Finalized};
pub use outbox::KEPT;
pub use own_request::own_request;
pub use proposals::{check_certificates, check_signed, leader_certificate, ordered_at};
pub use signer_history::check_signer_was_known;
pub use soundness::{Unsound, check_block, leader_fault, sound_block, verified_proof, vote_holds};
pub use tip_receipt::{sign_receipt, unendorsed};

use crate::base::{Cause, Engine, Process};
use agreement::Agreement;
use configs::Configs;
use e2l_core::{Group, Halt};
use e2l_execution::SignatureCache;
use e2l_identity::{CurrentIdentity, Identity};
use e2l_ledger::proof::Anchor;
use e2l_ledger::{
    Canonical, Certificate, DecodeError, Digest, Genesis, InForce, Member, NetworkConfig, QuotaUse,
    SenderHead, Signer, SigningKey, StateKey,
};
use e2l_store::{LedgerStore, SignerStore, StoreError};
use heights::Heights;
use me::Me;
use std::sync::Arc;
use tokio::sync::watch;

/// This peer's chain.
pub struct Chain {
    /// The process that it runs in.
    pub process: Arc<Process>,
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
    /// Signatures that were verified.
    pub signatures: Arc<SignatureCache>,
    /// Snapshots of the recent heights.
    pub heights: Heights,
    /// What this peer has signed, and which blocks are final.
    pub agreement: Agreement,
}

impl Chain {
    /// Goes on from what a store holds. `signer` is the key, its signer file, and the group of the Raft log.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn load(
        process: Arc<Process>,
        genesis: &Genesis,
        identity: Arc<CurrentIdentity>,
        signer: (SigningKey, SignerStore, Option<Group>),
        store: LedgerStore,
        engine: Arc<Engine>,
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
        let chain = Self {
            process,
            network: genesis.digest(),
            anchor,
            configs,
            me: Me::new(identity, agreement.key().public_key()),
            engine,
            store,
            signatures: Arc::default(),
            heights,
            agreement,
        };
        chain.advance();
        Ok(Arc::new(chain))
    }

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

    /// The voting actors of a configuration, without this peer's own.
    pub fn other_voters<'a>(&'a self, config: &'a NetworkConfig) -> impl Iterator<Item = &'a str> {
        let voters = config.voters().map(|(actor, _)| actor.name.as_str());
        voters.filter(|actor| *actor != self.me.member().actor)
    }

    /// The Raft id of this peer in the configuration in force; `None` if the network does not have this peer.
    pub fn seat(&self) -> Option<u64> {
        self.me.raft_id_in(&self.config())
    }

    /// Whether this peer takes part in ordering.
    pub fn is_voter(&self) -> bool {
        self.me.votes_under(&self.config()) && !self.agreement.is_halted()
    }

    /// Whether the newest block changes the configuration, and is not final yet.
    pub fn is_at_barrier(&self) -> bool {
        let tip = self.newest().header;
        tip.next_config_root != tip.config_root && self.agreement.final_height() < tip.height
    }

    /// Uses another X.509 key from now on, if it is this peer's and the configuration in force trusts its certificate;
    /// says whether it is another. Its signing key stays.
    ///
    /// # Errors
    /// Why it does not fit.
    pub fn take_identity(&self, candidate: Identity) -> Result<bool, String> {
        // A peer that the others refuse cannot fetch blocks, so it must not wait until it has executed the change.
        let proven = self.configs.trusted();
        let is_refused = self
            .me
            .signer()
            .certificate()
            .check(&proven, self.process.now_nano())
            .is_err();
        let config = if is_refused { proven } else { self.config() };
        let judged = self
            .me
            .identity
            .judge(candidate, &config, self.process.now_nano());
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

    /// The digest of this peer's header at a height; `None` above its newest, or if it cannot be read now.
    pub fn header_at(&self, height: u64) -> Option<Digest> {
        let header = self.newest().view.header(height);
        let header = header.inspect_err(|error| tracing::warn!(height, %error, "a header cannot be read"));
        Some(header.ok()??.digest())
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

    /// Signs the executed blocks, if the signing rule allows that. It waits for the disk.
    ///
    /// # Errors
    /// The signer file cannot be written. The peer must stop.
    pub fn sign(&self) -> Result<(), StoreError> {
        self.advance();
        while self.agreement.sign()? {
            self.advance();
        }
        let Some((signed, false)) = self.agreement.signed() else {
            self.process.alarms.clear(&Cause::CannotSign);
            return Ok(());
        };
        let height = signed.height;
        let alarm = match height > self.newest().header.height {
            true => format!(
                "this peer's key has signed block {height}: it signs nothing until it has that block again"
            ),
            false => format!(
                "this peer's key has signed another block {height} than its ledger has, and signs nothing more: replace the peer with \
                 `e2l peer replace`"
            ),
        };
        self.process.alarms.raise(Cause::CannotSign, alarm);
        Ok(())
    }

    /// Makes final what has a quorum, and shows it to readers.
    pub fn advance(&self) {
        if let Err(error) = self.agreement.settle() {
            let alarm = format!("a vote or the final height cannot be written: {error}");
            self.process.alarms.raise_once(Cause::WriteFailed, alarm);
        }
        if let Some(why) = self.why_halted() {
            self.process.alarms.raise_once(Cause::Halted, why);
        }
        if let Some(at) = self.heights.close(self.agreement.final_height()) {
            self.heights.finalize(at);
        }
    }

    /// Why this peer has halted and what its operator must do, if it has.
    pub fn why_halted(&self) -> Option<String> {
        let halt = self.agreement.halt()?;
        let remedy = match halt {
            Halt::Retired => "stop it, and run `e2l network resume finish`",
            _ => "replace it with `e2l peer replace`",
        };
        Some(format!("this peer has halted, because {halt}: {remedy}"))
    }

    /// The ledger can only be mended by a restore: the peer stops, and restores it when it is started again.
    pub fn must_restore(&self, why: &str) {
        self.process.alarms.raise(
            Cause::CorruptLedger,
            format!("the ledger is damaged and must be restored: {why}"),
        );
        if let Err(error) = self.store.condemn(why) {
            tracing::error!(%error, "that it must be restored cannot be noted");
        }
        self.process.shutdown.demand(format!(
            "the ledger is damaged: {why}; start this peer again, and it restores its ledger from the others"
        ));
    }
}

/// Reads a sender's head from its state record.
///
/// # Errors
/// The record is not a sender head.
pub fn decode_head(record: Option<Vec<u8>>) -> Result<SenderHead, DecodeError> {
    record.map_or_else(|| Ok(SenderHead::default()), |bytes| SenderHead::decode(&bytes))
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
