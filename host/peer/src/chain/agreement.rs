//! Tracks what this peer has signed, and which blocks are final and sealed. It runs the rules of [`e2l_core`]
//! on real keys and files.
//!
//! ```text
//!   executed block ─► on_executed ─┐             ┌─► sign: sync the signer file
//!   verified vote ──► on_vote ─────┼─► Replica ──┼─► settle: sign and store the vote ─► Outbox
//!   verified proof ─► on_proof ────┘             └─► settle: save the final height ─► Configs
//! ```
//!
//! Callers verify and store each signature before they pass it in. So the quorum certificate of a final block
//! is always in the store. A vote that arrives before its block waits in the store, and is counted when the
//! block is executed.

use super::configs::Configs;
use super::executed_chain::{ExecutedChain, core_key};
use super::outbox::Outbox;
use e2l_core::{Action, BlockId, Chain, Group, Halt, Refusal, Replica, Source, Stored, Verdict};
use e2l_ledger::proof::{ConfigVersion, FinalHeaderProof};
use e2l_ledger::{Header, InForce, PublicKey, SignedVote, SigningKey, Vote};
use e2l_store::{LedgerStore, RaftLog, SignerStore, StoreError};
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tokio::sync::watch;

/// This peer's signing and finality state: the [`Replica`] of [`e2l_core`], with its key and stores.
pub struct Agreement {
    key: SigningKey,
    store: LedgerStore,
    configs: Arc<Configs>,
    /// Locked before `state`, so that `state` stays unlocked while the signer file is synced.
    signer_store: Mutex<SignerStore>,
    state: Mutex<State>,
    outbox: Outbox,
    /// The final height, and whether this peer has halted. Also notifies on [`release`](Self::release).
    progress: watch::Sender<(u64, bool)>,
}

struct State {
    replica: Replica,
    chain: ExecutedChain,
    /// For each key, the highest block of this peer's chain that it has signed.
    reached: BTreeMap<PublicKey, u64>,
    /// For each actor, the lowest height at which its peer has signed a conflicting block. The entry is
    /// removed when that peer signs this peer's chain at or above that height.
    conflicts: BTreeMap<String, u64>,
}

impl Agreement {
    /// Loads the state from the stores. Until [`release`](Self::release) is called, this peer signs nothing
    /// new and joins no Raft group.
    ///
    /// `versions` are all configurations that the ledger has executed, and `configs` has the final ones.
    /// `group` is the Raft group that the Raft log belongs to.
    ///
    /// # Errors
    /// The headers from the final block on cannot be read, or do not form a chain.
    pub fn load(
        (key, signer_store, group): (SigningKey, SignerStore, Option<Group>),
        store: LedgerStore,
        versions: &[ConfigVersion],
        configs: Arc<Configs>,
    ) -> Result<Self, StoreError> {
        let (chain, last_final) = ExecutedChain::load(store.clone(), versions)?;
        // After a crash, the stored sealed height may be above the stored final height. Ignore it then.
        let sealed_height = Some(store.sealed_height()).filter(|sealed| *sealed <= last_final.id.height);
        let sealed_height = sealed_height.unwrap_or(0);
        let voters = chain.signers_at(sealed_height).voters();
        let reached = voters
            .map(|(_, peer)| (peer.signing_key, sealed_height))
            .collect();
        let stored = Stored {
            signer_file: signer_store.content(),
            last_final,
            sealed_height,
            group,
        };
        let mut state = State {
            replica: Replica::start(core_key(key.public_key()), stored),
            chain,
            reached,
            conflicts: BTreeMap::new(),
        };
        state.replica.hold(true);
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

    /// Returns this peer's signing key. Only this module may sign votes with it.
    pub fn key(&self) -> &SigningKey {
        &self.key
    }

    /// Returns this peer's newest votes.
    pub fn outbox(&self) -> &Outbox {
        &self.outbox
    }

    /// Subscribes to the final height and to whether this peer has halted.
    pub fn watch(&self) -> watch::Receiver<(u64, bool)> {
        self.progress.subscribe()
    }

    /// Waits until `holds` returns true. The condition may depend on the final height, on whether this peer
    /// has halted, and on its Raft group.
    pub async fn until(&self, holds: impl Fn(&Self) -> bool) {
        let mut progress = self.watch();
        while !holds(self) {
            // The sender is a part of `self`, so the channel stays open.
            let _ = progress.changed().await;
        }
    }

    /// Allows the key to sign. Call it once other peers have reported what the key signed before this process
    /// started, and call [`sign`](Self::sign) afterwards.
    pub fn release(&self) {
        self.state.lock().replica.hold(false);
        self.progress.send_modify(|_| {});
    }

    /// Returns the Raft group in which this peer may vote now.
    pub fn group(&self) -> Option<Group> {
        self.state.lock().replica.group()
    }

    /// Returns the Raft group that orders the next block.
    pub fn next_group(&self) -> Group {
        self.state.lock().chain.tip().next_group()
    }

    /// Returns whether `opener` is the header digest of an executed block that introduces a configuration,
    /// and so starts a Raft group.
    pub fn knows_group(&self, opener: &[u8]) -> bool {
        self.state.lock().chain.has_opener(opener)
    }

    /// Returns whether [`join_group`](Self::join_group) has work to do.
    pub fn can_join(&self) -> bool {
        self.state.lock().replica.join_group().is_some()
    }

    /// Assigns the Raft log to the current group, and records that in the signer file. No Raft node may be
    /// running.
    ///
    /// # Errors
    /// The log or the signer file cannot be written. The peer must stop.
    pub fn join_group(&self, log: &RaftLog) -> Result<(), StoreError> {
        let mut signer_store = self.signer_store.lock();
        loop {
            let Some(action) = self.state.lock().replica.join_group() else {
                return Ok(());
            };
            match &action {
                Action::CreateGroup(group) => log.begin_group(*group)?,
                Action::SyncSignerFile(file) => signer_store.save(*file)?,
                Action::Sign(_) | Action::StoreCertificate(_) => return Ok(()),
            }
            self.complete(action);
        }
    }

    /// Returns the height of the newest final block.
    pub fn final_height(&self) -> u64 {
        self.state.lock().final_height()
    }

    /// Returns the height of the newest block that every voter has signed.
    pub fn sealed_height(&self) -> u64 {
        self.state.lock().replica.sealed_height()
    }

    /// Returns whether this peer has halted: it then executes and signs nothing until the process ends.
    pub fn is_halted(&self) -> bool {
        self.halt().is_some()
    }

    /// Returns why this peer has halted, if it has.
    pub fn halt(&self) -> Option<Halt> {
        self.state.lock().replica.halt()
    }

    /// Returns the configuration after the newest executed block. It comes into force when that block is
    /// final.
    pub fn executed_config(&self) -> Arc<InForce> {
        self.state.lock().chain.config_at(u64::MAX).clone()
    }

    /// Returns the newest epoch that this peer has executed or voted in.
    pub fn newest_epoch(&self) -> u64 {
        let state = self.state.lock();
        let joined = state.replica.signer_file().group.map_or(0, |group| group.epoch);
        joined.max(state.chain.config_at(u64::MAX).epoch)
    }

    /// Returns the first height of the [executed configuration](Self::executed_config).
    pub fn executed_config_from(&self) -> u64 {
        self.state.lock().chain.newest_from()
    }

    /// Returns the sorted voters that have signed the block at `height` or a descendant, and the total number
    /// of that block's voters.
    pub fn endorsers(&self, height: u64) -> (Vec<String>, usize) {
        let state = self.state.lock();
        let config = state.chain.signers_at(height);
        let signed = config
            .voters()
            .filter(|(_, peer)| state.reached(&peer.signing_key) >= height);
        let actors = signed.map(|(actor, _)| actor.name.clone());
        (actors.collect(), config.voters().count())
    }

    /// Returns the voters that have not signed the first block above the final height. Empty if every block
    /// is final.
    pub fn awaited(&self) -> BTreeSet<String> {
        let state = self.state.lock();
        let next = state.final_height() + 1;
        let voters = state.chain.signers_at(next).voters();
        let missing = voters
            .filter(|(_, peer)| state.reached(&peer.signing_key) < next && next <= state.chain.height());
        missing.map(|(actor, _)| actor.name.clone()).collect()
    }

    /// Returns the highest height of this peer's chain that `key` has signed, or 0.
    pub fn reached(&self, key: &PublicKey) -> u64 {
        self.state.lock().reached(key)
    }

    /// Returns the lowest height at which `actor`'s peer has a block that conflicts with this peer's chain.
    pub fn conflict(&self, actor: &str) -> Option<u64> {
        self.state.lock().conflicts.get(actor).copied()
    }

    /// Returns the highest block in the signer file, and whether the ledger contains that block. If the
    /// ledger lacks it, the key signs nothing.
    pub fn signed(&self) -> Option<(BlockId, bool)> {
        let state = self.state.lock();
        let signed = state.replica.signer_file().signed?;
        Some((signed, state.chain.contains(signed)))
    }

    /// Checks that the next block may be executed. For a fetched block, use [`admit`](Self::admit).
    ///
    /// # Errors
    /// The rule that forbids it.
    pub fn may_execute(&self, source: Source) -> Result<(), Refusal> {
        let State { replica, chain, .. } = &*self.state.lock();
        replica.may_execute(chain, source)
    }

    /// Checks that the next block may be executed under the verified `proof`. Call [`settle`](Self::settle)
    /// afterwards.
    ///
    /// # Errors
    /// The rule that forbids it.
    pub fn admit(&self, proof: &FinalHeaderProof) -> Result<(), Refusal> {
        self.on_proof(proof);
        self.may_execute(match self.is_of_resume(proof) {
            true => Source::Base,
            false => Source::Fetched(proof.header.digest()),
        })
    }

    /// Returns whether `proof` certifies a resume block. Its signatures count as votes only once that block
    /// is executed.
    fn is_of_resume(&self, proof: &FinalHeaderProof) -> bool {
        self.configs.anchor().resumes_at(proof.certified_header().height)
    }

    /// Records that a block is executed and durable. `next` is the configuration that the block introduces,
    /// if any. Call [`sign`](Self::sign) afterwards.
    pub fn on_executed(&self, header: &Header, next: Option<InForce>) {
        let state = &mut *self.state.lock();
        state.chain.push(header, next);
        state.replica.on_executed(&state.chain);
        let brought = state.chain.config_at(header.height + 1);
        // After a resume, put its configuration in force at once: the new voters must connect to each other
        // before the resume block can become final.
        if brought.epoch > state.chain.config_at(header.height).epoch {
            for (from, config) in state.chain.changes(state.final_height() + 1..=header.height) {
                self.configs.enter(from, config);
            }
        }
        state.count_stored(&self.store, header.height, self.key.public_key());
    }

    /// Counts a vote. The caller has verified it, and has stored it if it fits this peer's chain. Call
    /// [`settle`](Self::settle) afterwards.
    pub fn on_vote(&self, vote: &SignedVote) {
        self.state.lock().count(vote, self.key.public_key());
    }

    /// Compares a verified and stored proof with this peer's chain. Call [`settle`](Self::settle) afterwards.
    pub fn on_proof(&self, proof: &FinalHeaderProof) -> Verdict {
        match self.is_of_resume(proof) {
            true => Verdict::Ahead,
            false => self.state.lock().judge(proof),
        }
    }

    /// Records that `actor`'s peer has sent a final block whose parent is not this peer's block at `height`.
    pub fn on_conflict(&self, actor: &str, height: u64) {
        self.state.lock().note_conflict(actor, height);
    }

    /// Syncs the signer file so that it covers the executed blocks. Returns whether there is work for
    /// [`settle`](Self::settle); if so, call both again.
    ///
    /// # Errors
    /// The signer file cannot be written. The peer must stop.
    pub fn sign(&self) -> Result<bool, StoreError> {
        let mut signer_store = self.signer_store.lock();
        let action = {
            let state = self.state.lock();
            state.replica.next_action(&state.chain)
        };
        if let Some(Action::SyncSignerFile(file)) = action {
            signer_store.save(file)?;
            self.complete(Action::SyncSignerFile(file));
        }
        Ok(!matches!(action, None | Some(Action::CreateGroup(_))))
    }

    fn complete(&self, action: Action) {
        let State { replica, chain, .. } = &mut *self.state.lock();
        replica.complete(chain, action);
    }

    /// Signs the blocks that the signer file covers, and finalizes the blocks that have a quorum. Syncs the
    /// store only for a configuration change.
    ///
    /// # Errors
    /// The first write that has failed. The remaining work is still done.
    pub fn settle(&self) -> Result<(), StoreError> {
        let (state, mut written) = (&mut *self.state.lock(), Ok(()));
        while let Some(action) = state.replica.next_action(&state.chain) {
            let done = match &action {
                Action::Sign(block) => self.vote(state, *block),
                Action::StoreCertificate(certificate) => self.finalize(state, certificate.header.id.height),
                // These actions block on the disk, so they are left to `sign` and `join_group`.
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
        let actor = state.chain.signers_at(block.height).voter_with(&vote.key);
        let own = actor.map(|actor| (actor.name.clone(), vote));
        self.store.save_votes(own.as_slice())
    }

    /// Saves the final height, and puts newly final configurations in force. The quorum certificate's votes
    /// are already stored.
    fn finalize(&self, state: &State, height: u64) -> Result<(), StoreError> {
        let mut written = self.store.save_final_height(height);
        for (from, config) in state.chain.changes(state.final_height() + 1..=height) {
            // Sync the votes first. This change may remove one of its signers, who would not send its vote
            // again after a crash here.
            written = written.and_then(|()| self.store.sync());
            self.configs.enter(from, config);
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

    /// Counts the stored votes of `height`. Unreadable votes are skipped: the background integrity check
    /// finds that damage, and other peers have the quorum certificate.
    fn count_stored(&mut self, store: &LedgerStore, height: u64, own_key: PublicKey) {
        for (_, vote) in store.votes(height).unwrap_or_default() {
            self.count(&vote, own_key);
        }
    }

    /// Counts a voter's signature on an executed block.
    ///
    /// This peer's own vote is counted when it is signed, not here. But if this peer's key has voted for a
    /// higher block than the signer file records, then the peer runs on an old copy of its files, and halts.
    fn count(&mut self, vote: &SignedVote, own_key: PublicKey) {
        let Vote { height, header, .. } = vote.vote;
        let signed = self
            .replica
            .signer_file()
            .signed
            .map_or(0, |signed| signed.height);
        // Verify the signature again: a stored vote may have been altered, and this vote halts the peer.
        if vote.key == own_key && height > signed && vote.is_authentic() {
            let block = BlockId {
                height,
                digest: header,
            };
            self.replica.on_signature(&self.chain, core_key(own_key), block);
            return;
        }
        let voter = self.chain.signers_at(height).voter_with(&vote.key);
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
