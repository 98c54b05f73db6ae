//! Owns what this peer has signed, and which blocks are final and sealed. It runs the rules of [`e2l_core`] on real keys and files.
//!
//! ```text
//!   executed block ──► on_executed ─┐              ┌─► sync the signer file      only in `sign`
//!   verified vote ───► on_vote ─────┼─► Replica ───┼─► sign, store the vote ──► announcers
//!   verified proof ──► on_proof ────┘              └─► save the final height ─► the next configuration comes into force
//! ```
//!
//! Callers verify and store each signature before they pass it in. So whoever learns that a block is final finds its quorum certificate
//! in the store. A vote that comes before its block waits there, and is counted when the block is executed.

mod executed_chain;
mod outbox;

use crate::node::Configs;
use e2l_core::{Action, BlockId, Chain, Halt, Key, Refusal, Replica, SignerFile, Source, Stored, Verdict};
use e2l_ledger::proof::{ConfigVersion, FinalHeaderProof};
use e2l_ledger::{Digest, Header, InForce, PublicKey, SignedVote, SigningKey, Vote};
use e2l_store::{LedgerStore, SignerStore, StoreError};
use executed_chain::ExecutedChain;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tokio::sync::watch;

pub use outbox::{KEPT, Outbox};

/// This peer's part in the agreement.
pub struct Agreement {
    key: SigningKey,
    store: LedgerStore,
    configs: Arc<Configs>,
    /// Locked before `state`, which stays free while the file is synced.
    signer_store: Mutex<SignerStore>,
    state: Mutex<State>,
    outbox: Outbox,
    /// The final height, and whether this peer has halted.
    progress: watch::Sender<(u64, bool)>,
}

struct State {
    replica: Replica,
    chain: ExecutedChain,
    /// For each key, the highest block of this peer's chain that it has signed.
    reached: BTreeMap<PublicKey, u64>,
    /// For each actor, the lowest height at which its peer has another block, unless it has signed this chain there or above.
    conflicts: BTreeMap<String, u64>,
}

impl Agreement {
    /// Goes on from what the stores hold. `versions` are all configurations that the ledger has executed, and `configs` knows the final ones.
    ///
    /// # Errors
    /// The headers from the final block on cannot be read, or are no chain.
    pub fn load(
        (key, signer_store): (SigningKey, SignerStore),
        store: LedgerStore,
        versions: &[ConfigVersion],
        configs: Arc<Configs>,
    ) -> Result<Self, StoreError> {
        let (chain, last_final) = ExecutedChain::load(store.clone(), versions)?;
        // A crash may have lost the final height, and kept a later sealed one.
        let sealed_height = Some(store.sealed_height()).filter(|sealed| *sealed <= last_final.id.height);
        let sealed_height = sealed_height.unwrap_or(0);
        let voters = chain.config_at(sealed_height).voters();
        let reached = voters
            .map(|(_, peer)| (peer.signing_key, sealed_height))
            .collect();
        let stored = Stored {
            signer_file: signer_file(signer_store.signed()),
            last_final,
            sealed_height,
            group: None,
        };
        let mut state = State {
            replica: Replica::start(core_key(key.public_key()), stored),
            chain,
            reached,
            conflicts: BTreeMap::new(),
        };
        for (_, vote) in store.newest_votes() {
            state.count(&vote, key.public_key());
        }
        for height in state.final_height()..=state.chain.height() {
            state.count_stored(&store, height, key.public_key());
        }
        Ok(Self {
            key,
            store,
            configs,
            signer_store: Mutex::new(signer_store),
            state: Mutex::new(state),
            outbox: Outbox::default(),
            progress: watch::Sender::default(),
        })
    }

    /// This peer's signing key. Votes are signed only in this module.
    pub fn key(&self) -> &SigningKey {
        &self.key
    }

    /// This peer's newest votes.
    pub fn outbox(&self) -> &Outbox {
        &self.outbox
    }

    /// Follows the final height, and whether this peer has halted.
    pub fn watch(&self) -> watch::Receiver<(u64, bool)> {
        self.progress.subscribe()
    }

    /// Height of the newest final block.
    pub fn final_height(&self) -> u64 {
        self.state.lock().final_height()
    }

    /// Height of the newest block that every voter has signed.
    pub fn sealed_height(&self) -> u64 {
        self.state.lock().replica.sealed_height()
    }

    /// Whether this peer executes and signs nothing more until the process ends.
    pub fn is_halted(&self) -> bool {
        self.halt().is_some()
    }

    /// Why this peer has halted, if it has.
    pub fn halt(&self) -> Option<Halt> {
        self.state.lock().replica.halt()
    }

    /// The configuration after the newest executed block. It is in force when that block is final.
    pub fn executed_config(&self) -> Arc<InForce> {
        self.state.lock().chain.config_at(u64::MAX).clone()
    }

    /// First height of the [executed configuration](Self::executed_config).
    pub fn executed_config_from(&self) -> u64 {
        self.state.lock().chain.newest_from()
    }

    /// The voters that have signed the block of this height or a descendant, sorted, and the number of all its voters.
    pub fn endorsers(&self, height: u64) -> (Vec<String>, usize) {
        let state = self.state.lock();
        let config = state.chain.config_at(height);
        let signed = config
            .voters()
            .filter(|(_, peer)| state.reached(&peer.signing_key) >= height);
        let actors = signed.map(|(actor, _)| actor.name.clone());
        (actors.collect(), config.voters().count())
    }

    /// The voters that have not signed the first unfinal block; none if every block is final.
    pub fn awaited(&self) -> BTreeSet<String> {
        let state = self.state.lock();
        let next = state.final_height() + 1;
        let voters = state.chain.config_at(next).voters();
        let missing = voters
            .filter(|(_, peer)| state.reached(&peer.signing_key) < next && next <= state.chain.height());
        missing.map(|(actor, _)| actor.name.clone()).collect()
    }

    /// The highest block of this peer's chain that a key has signed; 0 for none.
    pub fn reached(&self, key: &PublicKey) -> u64 {
        self.state.lock().reached(key)
    }

    /// The lowest height at which an actor's peer has another block than this peer.
    pub fn conflict(&self, actor: &str) -> Option<u64> {
        self.state.lock().conflicts.get(actor).copied()
    }

    /// The highest block that this peer's key may have signed, and whether the ledger has it. The key signs only while the ledger has it.
    pub fn signed(&self) -> Option<(BlockId, bool)> {
        let state = self.state.lock();
        let signed = state.replica.signer_file().signed?;
        Some((signed, state.chain.contains(signed)))
    }

    /// Whether the next block may be executed, if Raft has committed it.
    pub fn may_execute(&self) -> bool {
        let State { replica, chain, .. } = &*self.state.lock();
        let source = Source::Raft(chain.tip().next_group());
        replica.may_execute(chain, source).is_ok()
    }

    /// Checks that the next block may be executed under this verified proof. Call [`settle`](Self::settle) afterwards.
    ///
    /// # Errors
    /// Why it may not.
    pub fn admit(&self, proof: &FinalHeaderProof) -> Result<(), Refusal> {
        let mut state = self.state.lock();
        state.judge(proof);
        let source = Source::Fetched(proof.header.digest());
        state.replica.may_execute(&state.chain, source)
    }

    /// A block is executed and durable. `next` is the configuration that it brings, if any. Call [`sign`](Self::sign) afterwards.
    pub fn on_executed(&self, header: &Header, next: Option<InForce>) {
        let state = &mut *self.state.lock();
        state.chain.push(header, next);
        state.replica.on_executed(&state.chain);
        state.count_stored(&self.store, header.height, self.key.public_key());
    }

    /// Counts a vote that is verified, and stored if it fits this peer's chain. Call [`settle`](Self::settle) afterwards.
    pub fn on_vote(&self, vote: &SignedVote) {
        self.state.lock().count(vote, self.key.public_key());
    }

    /// Compares a verified and stored proof with this peer's chain. Call [`settle`](Self::settle) afterwards.
    pub fn on_proof(&self, proof: &FinalHeaderProof) -> Verdict {
        self.state.lock().judge(proof)
    }

    /// An actor's peer has sent a final block whose parent is not this peer's block at `height`.
    pub fn on_conflict(&self, actor: &str, height: u64) {
        self.state.lock().note_conflict(actor, height);
    }

    /// Syncs the signer file for the executed blocks that the key is to sign. Call [`settle`](Self::settle) before and afterwards.
    ///
    /// # Errors
    /// The signer file cannot be written. The peer must stop.
    pub fn sign(&self) -> Result<(), StoreError> {
        self.replace_signer_file(|state| match state.replica.next_action(&state.chain)? {
            Action::SyncSignerFile(file) => Some(file),
            _ => None,
        })
    }

    /// Raises the signer file to a vote of this key that another peer has shown. This peer's files have lost it.
    ///
    /// # Errors
    /// The signer file cannot be written.
    pub fn remember_signed(&self, vote: &Vote) -> Result<(), StoreError> {
        self.replace_signer_file(|state| {
            let known = state.replica.signer_file().signed;
            let is_new = known.is_none_or(|known| known.height < vote.height);
            is_new.then(|| signer_file(Some((vote.height, vote.header))))
        })
    }

    /// Empties the signer file. The caller must know that the ledger will get the signed blocks again.
    ///
    /// # Errors
    /// The signer file cannot be written.
    pub fn forget_signed(&self) -> Result<(), StoreError> {
        self.replace_signer_file(|_| Some(SignerFile::default()))
    }

    fn replace_signer_file(&self, new: impl FnOnce(&State) -> Option<SignerFile>) -> Result<(), StoreError> {
        let mut signer_store = self.signer_store.lock();
        let Some(file) = new(&self.state.lock()) else {
            return Ok(());
        };
        signer_store.save(file.signed.map(|block| (block.height, block.digest)))?;
        let State { replica, chain, .. } = &mut *self.state.lock();
        replica.complete(chain, Action::SyncSignerFile(file));
        Ok(())
    }

    /// Signs what the signer file covers, and makes final what has a quorum. It syncs only for a change of the configuration.
    ///
    /// # Errors
    /// The first write that has failed. The other work is done all the same.
    pub fn settle(&self) -> Result<(), StoreError> {
        let (state, mut written) = (&mut *self.state.lock(), Ok(()));
        while let Some(action) = state.replica.next_action(&state.chain) {
            let done = match &action {
                Action::Sign(block) => self.vote(state, *block),
                Action::StoreCertificate(certificate) => self.finalize(state, certificate.header.id.height),
                // `sign` syncs. One Raft group orders the blocks of all configurations.
                Action::SyncSignerFile(_) | Action::CreateGroup(_) => break,
            };
            written = written.and(done);
            state.replica.complete(&state.chain, action);
        }
        let now = (state.final_height(), state.replica.halt().is_some());
        self.progress
            .send_if_modified(|known| std::mem::replace(known, now) != now);
        let sealed = state.replica.sealed_height();
        if self.store.sealed_height() != sealed {
            written = written.and(self.store.save_sealed_height(sealed));
        }
        written
    }

    fn vote(&self, state: &mut State, block: BlockId) -> Result<(), StoreError> {
        let vote = Vote {
            network: *self.configs.anchor().network(),
            height: block.height,
            header: block.digest,
        };
        let vote = SignedVote::sign(vote, &self.key);
        self.outbox.push(&vote);
        state.note_reached(vote.key, block.height);
        let actor = state.chain.config_at(block.height).voter_with(&vote.key);
        let own = actor.map(|actor| (actor.name.clone(), vote));
        self.store.save_votes(own.as_slice())
    }

    /// The certificate's signatures are in the store already.
    fn finalize(&self, state: &State, height: u64) -> Result<(), StoreError> {
        let mut written = self.store.save_final_height(height);
        for (from, config) in state.chain.changes(state.final_height() + 1..=height) {
            // A signer may leave with this change, and would not send its signature again.
            written = written.and_then(|()| self.store.sync());
            self.configs.on_final(from, config);
        }
        written
    }
}

impl State {
    fn final_height(&self) -> u64 {
        self.replica.last_final().id.height
    }

    fn reached(&self, key: &PublicKey) -> u64 {
        self.reached.get(key).copied().unwrap_or(0)
    }

    fn note_reached(&mut self, key: PublicKey, height: u64) {
        let reached = self.reached.entry(key).or_default();
        *reached = height.max(*reached);
    }

    fn note_conflict(&mut self, actor: &str, height: u64) {
        let known = self.conflicts.entry(actor.to_owned()).or_insert(height);
        *known = height.min(*known);
    }

    /// Votes that cannot be read are damage. The scrubber finds it, and other peers have the quorum certificate.
    fn count_stored(&mut self, store: &LedgerStore, height: u64, own_key: PublicKey) {
        for (_, vote) in store.votes(height).unwrap_or_default() {
            self.count(&vote, own_key);
        }
    }

    /// Counts a voter's signature on an executed block. This peer's own counts when it signs.
    fn count(&mut self, vote: &SignedVote, own_key: PublicKey) {
        let Vote { height, header, .. } = vote.vote;
        let voter = self.chain.config_at(height).voter_with(&vote.key);
        let Some(actor) = voter.map(|actor| actor.name.clone()) else {
            return;
        };
        let Some(own) = self.chain.header(height) else {
            return;
        };
        if own.id.digest != header {
            if height > self.reached(&vote.key) && vote.key != own_key {
                self.note_conflict(&actor, height);
            }
            return;
        }
        self.note_reached(vote.key, height);
        self.conflicts
            .retain(|other, conflict| *other != actor || *conflict > height);
        if vote.key != own_key {
            self.replica.on_signature(&self.chain, core_key(vote.key), own.id);
        }
    }

    fn judge(&mut self, proof: &FinalHeaderProof) -> Verdict {
        let Some(proof) = self.chain.translate(proof) else {
            return Verdict::Ahead;
        };
        self.replica
            .on_proof(&self.chain, proof)
            .unwrap_or(Verdict::Ahead)
    }
}

fn core_key(key: PublicKey) -> Key {
    Key(Digest(key.0))
}

fn signer_file(signed: Option<(u64, Digest)>) -> SignerFile {
    SignerFile {
        signed: signed.map(|(height, digest)| BlockId { height, digest }),
        ..SignerFile::default()
    }
}
