//! The executed chain: its blocks, state, configurations and finality.
//!
//! ```text
//!   committed proposal ─┐                              ┌─► Heights: a snapshot of each recent height
//!   fetched block ──────┼─► BlockExecutor ─► store ────┼─► Agreement: signs, counts votes, finalizes
//!   resume ─────────────┘   (one thread)     (synced)  └─► BlockListener: cleans the pool
//! ```
//!
//! All rooms share one [`Chain`]. Only the [`BlockExecutor`] appends blocks; everything else reads snapshots
//! ([`Executed`]). A configuration comes into force when the block that introduces it is final. A stored
//! block is verified against its endorsements before it is served. Nothing here calls another peer.

mod agreement;
mod config_changes;
mod configs;
mod error;
mod executed_chain;
mod executor;
mod executor_thread;
mod finality_proofs;
mod heights;
mod local_peer;
mod outbox;
mod own_request;
mod proposals;
mod signer_history;
mod tip_receipt;
mod verified_blocks;

pub use config_changes::{change_of, config_changes};
pub use configs::load_configs;
pub use error::{ChainError, HeadError};
pub use executor::{BlockExecutor, BlockListener};
pub use executor_thread::ExecutorThread;
pub use finality_proofs::{NoProof, final_header, not_proven, stored_proof};
pub use heights::{Executed, Finalized};
pub use outbox::MAX_OUTBOX_VOTES;
pub use own_request::own_request;
pub use proposals::{check_certificates, check_signed, leader_certificate, ordered_at};
pub use signer_history::check_signer_was_known;
pub use tip_receipt::{sign_receipt, tip_fault};
pub use verified_blocks::{
    BlockReadError, check_block, is_valid_vote, leader_fault, verified_block, verified_proof,
};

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
use local_peer::LocalPeer;
use std::sync::Arc;
use tokio::sync::watch;

/// This peer's executed chain: store, snapshots, configurations and finality.
pub struct Chain {
    /// The process-wide services.
    pub process: Arc<Process>,
    /// The digest of the genesis, which identifies the network.
    pub network: Digest,
    /// The genesis and the final configuration changes, against which proofs are verified.
    pub anchor: Arc<Anchor>,
    /// The configuration in force, and the trusted configuration.
    pub configs: Arc<Configs>,
    /// This peer's own identity.
    pub me: LocalPeer,
    /// The execution engine.
    pub engine: Arc<Engine>,
    /// Blocks and state.
    pub store: LedgerStore,
    /// A cache of verified signatures.
    pub signatures: Arc<SignatureCache>,
    /// Snapshots of the recent heights.
    pub heights: Heights,
    /// The signing and finality state.
    pub agreement: Agreement,
}

impl Chain {
    /// Loads the chain from `store`. `signer` is the signing key, its signer file, and the Raft group that
    /// the Raft log belongs to.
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
        load_configs(&executed, &view)?;
        // If the newest block is a resume, put its configuration in force at once: the new voters must
        // connect to each other before that block can become final.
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
            me: LocalPeer::new(identity, agreement.key().public_key()),
            engine,
            store,
            signatures: Arc::default(),
            heights,
            agreement,
        };
        chain.advance();
        Ok(Arc::new(chain))
    }

    /// Returns the configuration in force, which applies to the block after the newest final one.
    pub fn config(&self) -> Arc<InForce> {
        self.configs.next()
    }

    /// Returns how many voters may send to one peer at the same time, sharing its bandwidth. At least 1.
    pub fn sharing_peers(&self) -> usize {
        self.config().voters().count().saturating_sub(1).max(1)
    }

    /// Returns how many other voters this peer needs for a majority.
    pub fn majority_of_others(&self) -> usize {
        self.config().voters().count() / 2
    }

    /// Returns the voting actors of `config`, except this peer's own.
    pub fn other_voters<'a>(&'a self, config: &'a NetworkConfig) -> impl Iterator<Item = &'a str> {
        let voters = config.voters().map(|(actor, _)| actor.name.as_str());
        voters.filter(|actor| *actor != self.me.member().actor)
    }

    /// Returns this peer's Raft id in the configuration in force, or `None` if it is not in that
    /// configuration.
    pub fn raft_id_in_force(&self) -> Option<u64> {
        self.me.raft_id_in(&self.config())
    }

    /// Returns whether this peer takes part in ordering.
    pub fn is_voter(&self) -> bool {
        self.me.votes_under(&self.config()) && !self.agreement.is_halted()
    }

    /// Returns whether the newest block changes the configuration and is not final yet. No further block is
    /// executed until it is.
    pub fn is_at_barrier(&self) -> bool {
        let tip = self.newest().header;
        tip.next_config_root != tip.config_root && self.agreement.final_height() < tip.height
    }

    /// Switches to the X.509 identity `candidate`, and returns whether it differs from the current one. The
    /// signing key does not change.
    ///
    /// # Errors
    /// `candidate` is not this peer's, or the configuration does not trust its certificate.
    pub fn take_identity(&self, candidate: Identity) -> Result<bool, String> {
        // Usually the candidate is checked against the configuration in force. But if a newer configuration
        // refuses the current certificate, this peer cannot fetch the blocks that lead to it. So use that
        // newer configuration then.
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

    /// Returns the snapshot of the newest executed height.
    pub fn newest(&self) -> Executed {
        self.heights.newest()
    }

    /// Returns the newest final snapshot, or `None` until one is known after a start.
    pub fn finalized(&self) -> Option<Finalized> {
        self.heights.finalized()
    }

    /// Subscribes to the newest final snapshot.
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

    /// Returns the digest of this peer's header at `height`, or `None` if there is none or it cannot be read.
    pub fn header_at(&self, height: u64) -> Option<Digest> {
        let header = self.newest().view.header(height);
        let header = header.inspect_err(|error| tracing::warn!(height, %error, "a header cannot be read"));
        Some(header.ok()??.digest())
    }

    /// Returns `sender`'s head: its last executed batch, whether final or not.
    ///
    /// # Errors
    /// The store cannot be read, or the record is corrupt.
    pub fn ledger_head(&self, sender: &Member) -> Result<SenderHead, HeadError> {
        let record = self.newest().view.get(&StateKey::sender(sender))?;
        Ok(decode_head(record)?)
    }

    /// Returns how much of `sender`'s quota is used. All members with the same actor and role share one
    /// quota.
    ///
    /// # Errors
    /// The store cannot be read, or the record is corrupt.
    pub fn quota_use(&self, sender: &Member) -> Result<QuotaUse, HeadError> {
        let record = self.newest().view.get(&StateKey::quota(sender))?;
        let used = record.map(|bytes| QuotaUse::decode(&bytes)).transpose()?;
        Ok(used.unwrap_or_default())
    }

    /// Returns the certificate with `digest`, if it is on the ledger.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn certificate(&self, digest: &Digest) -> Result<Option<Certificate>, StoreError> {
        let der = self.newest().view.get(&StateKey::certificate(digest))?;
        Ok(der.and_then(|der| Certificate::parse(&der).ok()))
    }

    /// Signs the executed blocks as far as the signer file allows, and raises an alarm if the key cannot
    /// sign. Does blocking disk I/O.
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

    /// Finalizes the blocks that have a quorum, and publishes the new final snapshot to readers.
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

    /// Returns a message with the reason and the remedy, if this peer has halted.
    pub fn why_halted(&self) -> Option<String> {
        let halt = self.agreement.halt()?;
        let remedy = match halt {
            Halt::Retired => "stop it, and run `e2l network resume finish`",
            _ => "replace it with `e2l peer replace`",
        };
        Some(format!("this peer has halted, because {halt}: {remedy}"))
    }

    /// Marks the ledger as damaged beyond repair, and stops the peer. The next start restores the ledger from
    /// the other peers.
    pub fn must_restore(&self, why: &str) {
        self.process.alarms.raise(
            Cause::CorruptLedger,
            format!("the ledger is damaged and must be restored: {why}"),
        );
        if let Err(error) = self.store.condemn(why) {
            tracing::error!(%error, "cannot mark the ledger for a restore");
        }
        self.process.shutdown.request(format!(
            "the ledger is damaged: {why}; start this peer again, and it restores its ledger from the others"
        ));
    }
}

/// Decodes a sender's head, the record of its last executed batch, from the state.
///
/// # Errors
/// The record is not a sender head.
pub fn decode_head(record: Option<Vec<u8>>) -> Result<SenderHead, DecodeError> {
    record.map_or_else(|| Ok(SenderHead::default()), |bytes| SenderHead::decode(&bytes))
}
