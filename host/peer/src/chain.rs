//! The chain of blocks: turns committed proposals and fetched blocks into executed, durable blocks. All of it
//! runs on one thread with a stack that deep contract calls need.

use crate::admission::inspect;
use crate::alarms::Cause;
use crate::backdating::report_backdated;
use crate::catch_up::ordered_at;
use crate::evidence::check_ledger_batch;
use crate::node::{Executed, HeadError, Node};
use crate::rotation::needs_new_key;
use crate::signed_ahead::{forget_retired_votes, report_signed_ahead};
use crate::signed_tip::sign_receipt;
use e2l_consensus::{Committed, OrderedAt};
use e2l_execution::{
    ChainTip, Execution, ExecutionError, Executor, VoidProposal, check_chain, check_proposal, is_preparing,
};
use e2l_ledger::proof::MapProof;
use e2l_ledger::{
    Block, Canonical, Certificate, Digest, Domain, Endorsement, Envelope, Header, InForce, InspectedProposal,
    PackedProposal, PackedProposalError, ProposalHeader, SignedProposal, SignedVote, StateKey, Vote,
};
use e2l_store::{ActorVote, BlockWrite, StoreError, View};
use std::sync::Arc;

/// Why the chain cannot go on. All but [`ChainError::Foreign`] stop the peer.
#[derive(Debug, thiserror::Error)]
pub enum ChainError {
    /// Execution failed.
    #[error(transparent)]
    Execution(#[from] ExecutionError),
    /// The store failed.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// A block that another peer sent is not acceptable.
    #[error("block {height} that another peer sent is not acceptable: {why}")]
    Foreign {
        /// Its height.
        height: u64,
        /// What is wrong.
        why: String,
    },
    /// The thread is gone.
    #[error("the execution thread has stopped: see the peer's log for the reason")]
    Stopped,
}

impl ChainError {
    /// Whether the ledger on disk is proven not to be what was written.
    pub fn is_damage(&self) -> bool {
        match self {
            Self::Execution(error) => error.is_damage(),
            Self::Store(error) => error.is_damage(),
            Self::Foreign { .. } | Self::Stopped => false,
        }
    }
}

/// Why a committed proposal is void.
#[derive(Debug, thiserror::Error)]
pub(crate) enum Void {
    #[error(transparent)]
    Encoding(#[from] PackedProposalError),
    #[error(transparent)]
    Rule(#[from] VoidProposal),
    #[error("it was signed for {signed}, and appended as {appended}")]
    Entry { signed: OrderedAt, appended: OrderedAt },
    #[error("it was signed for {signed}, which does not come after that of the newest block, {newest}")]
    Behind { signed: OrderedAt, newest: OrderedAt },
    #[error("an envelope has other calls than its sender has signed")]
    Calls,
}

/// Checks that each envelope has the calls that its header names. No signature covers other calls. With them a leader could give each peer
/// another block, or have an honest sender's batch refused.
pub(crate) fn check_calls(inspected: &InspectedProposal) -> Result<(), Void> {
    match inspected.inspections.iter().all(|envelope| envelope.described) {
        true => Ok(()),
        false => Err(Void::Calls),
    }
}

/// Committed entries that are not applied, because the first is a valid proposal that this peer may not execute now.
pub struct Postponed {
    /// Time of that proposal, in nanoseconds since the Unix epoch.
    pub time_nano: i64,
    /// The entries.
    pub entries: Vec<Committed>,
}

/// The chain.
pub struct Chain {
    node: Arc<Node>,
    executor: Executor,
    tip: Header,
    /// Of the next height.
    config: Arc<InForce>,
    marker: Vec<u8>,

    /// Whether the executor is ahead of the store. Nothing is executed any more.
    is_spoiled: bool,
}

impl Chain {
    /// Goes on from the newest executed height.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn new(node: Arc<Node>, executor: Executor) -> Result<Self, StoreError> {
        let tip = node.store.tip()?;
        Ok(Self {
            config: node.config(),
            node,
            executor,
            tip: tip.header,
            marker: tip.raft_applied.unwrap_or_default(),

            is_spoiled: false,
        })
    }

    /// Executes committed entries in order. Stops before the first valid proposal that this peer may not execute now.
    ///
    /// # Errors
    /// The store or the engine failed; the peer must stop.
    pub fn apply(&mut self, entries: Vec<Committed>) -> Result<Option<Postponed>, ChainError> {
        let (mut entries, mut saved, mut postponed) = (entries.into_iter(), true, None);
        while let Some(entry) = entries.next() {
            let valid = self.valid_proposal(&entry)?;
            let header = valid.as_ref().map(|valid| &valid.proposal.header);
            if let Some(header) = header.filter(|header| !self.may_execute(header)) {
                postponed = Some(Postponed {
                    time_nano: header.time_nano,
                    entries: [entry].into_iter().chain(entries).collect(),
                });
                break;
            }
            self.marker = entry.marker;
            // The marker is written with a block.
            saved = valid.is_some();
            if let Some(inspected) = valid {
                self.execute(inspected)?;
            }
        }
        if !saved {
            self.node.store.save_raft_applied(&self.marker)?;
        }
        Ok(postponed)
    }

    /// Whether a proposal is executed now. A voter waits while its key could not endorse the block.
    fn may_execute(&self, header: &ProposalHeader) -> bool {
        let lacks_key = self.node.me.votes_under(&self.config) && needs_new_key(&self.node, header.time_nano);
        !lacks_key && !self.node.stopping.has_begun()
    }

    /// The proposal of an entry, if the next block can come of it.
    fn valid_proposal(&self, entry: &Committed) -> Result<Option<InspectedProposal>, ChainError> {
        let Committed {
            ordered,
            proposal: Some(bytes),
            ..
        } = entry
        else {
            return Ok(None);
        };
        let why = match self.judge(bytes, *ordered) {
            Ok(inspected) => return Ok(Some(inspected)),
            Err(Judged::Failed(error)) => return Err(error),
            Err(Judged::Void(why)) => why,
        };
        // A restored ledger is ahead of Raft, which offers its proposals again.
        if self.is_executed(bytes) {
            tracing::debug!(%ordered, "a committed proposal is executed already");
        } else {
            tracing::warn!(%ordered, %why, "a committed proposal is void: no block comes of it");
        }
        self.node.pool.unpropose();

        Ok(None)
    }

    /// Whether a proposal is of a height that this peer has executed before Raft came to it.
    fn is_executed(&self, bytes: &[u8]) -> bool {
        PackedProposal::decode(bytes).is_ok_and(|packed| packed.header.height <= self.tip.height)
    }

    fn judge(&self, bytes: &[u8], appended: OrderedAt) -> Result<InspectedProposal, Judged> {
        // What was inspected under other limits is inspected again: every peer must come to the same end.
        let inspected = match self.node.proposals.take(bytes) {
            Some(kept) if kept.limits == self.config.limits => kept.inspected,
            _ => inspect(&self.node, bytes, &self.config.limits).map_err(Void::from)?,
        };
        let proposal = &inspected.proposal;
        self.check(proposal)?;
        check_calls(&inspected)?;
        let (signed, newest) = (
            ordered_at(&self.node.anchor, &proposal.header),
            self.node.newest().ordered,
        );
        if signed != appended {
            return Err(Void::Entry { signed, appended }.into());
        }
        if !signed.follows(&newest) {
            return Err(Void::Behind { signed, newest }.into());
        }
        Ok(inspected)
    }

    fn check(&self, proposal: &SignedProposal) -> Result<(), Judged> {
        let node = &self.node;
        let Some(certificate) = leader_certificate(node, proposal)? else {
            let unknown = VoidProposal::UnknownCertificate(proposal.signature.certificate);
            return Err(Void::Rule(unknown).into());
        };
        let tip = ChainTip {
            height: self.tip.height,
            proposal: self.tip.proposal,
            time_nano: self.tip.time_nano,
            preparing: proposal.envelopes.is_empty() && is_preparing(&node.newest().view)?,
            leader: node.quota_use(&proposal.header.leader)?,
        };
        check_proposal(
            proposal,
            &certificate,
            &node.network,
            &self.config,
            &node.signatures,
        )
        .and_then(|()| check_chain(proposal, &tip, &self.config))
        .map_err(|rule| Judged::Void(rule.into()))
    }

    fn check_can_execute(&self) -> Result<(), ChainError> {
        if self.is_spoiled {
            return Err(ChainError::Stopped);
        }
        let checked = self.node.engine.check(&self.config);
        // The release with the demanded engine takes over only when this peer stops.
        Ok(checked.inspect_err(|error| self.node.stopping.demand(error.to_string()))?)
    }

    /// Raises an alarm if this peer has endorsed another header at this height. [`report_signed_ahead`] covers later heights.
    fn signs_not(&self, height: u64, (last, digest): (u64, Digest)) {
        if last == height {
            self.node.alarms.raise_once(
                Cause::SignedOtherwise,
                format!(
                    "this peer's endorsement of height {height} was of {digest}, and its ledger has something else there \
                     now: it signs nothing at this height; compare its ledger with the others' (`e2l audit`)"
                ),
            );
        }
    }

    fn execute(&mut self, inspected: InspectedProposal) -> Result<(), ChainError> {
        self.check_can_execute()?;
        report_backdated(&self.node, &inspected.proposal);
        let base = self.node.newest().view;
        let execution = self.executor.execute(inspected, &self.tip, &self.config, base)?;
        self.write(execution)
    }

    /// Makes a block durable together with this peer's endorsement, and tells the others.
    fn write(&mut self, execution: Execution) -> Result<(), ChainError> {
        let Execution {
            block,
            writes,
            packed,
            next_config,
        } = execution;
        let (height, header) = (block.header.height, block.header.digest());
        if let Some(next) = &next_config {
            forget_retired_votes(&self.node, height, (&self.config, next))?;
        }
        report_signed_ahead(&self.node, height, &self.config)?;
        let vote = self.endorse(height, header)?;
        if vote.is_none() {
            // The next start would take an unsigned tip for damage.
            sign_receipt(&self.node, &block.header)?;
        }
        self.node.store.write_block(&BlockWrite {
            block: &block,
            state: writes.state,
            logs: writes.logs,
            packed,
            raft_applied: &self.marker,
            endorsement: vote.as_ref(),
        })?;
        if let Some((_, vote)) = &vote {
            self.node.votes.push(vote);
        }
        self.tip = block.header.clone();
        if let Some(config) = next_config {
            self.node.on_config(height + 1, config);
            self.config = self.node.config();
            self.node.engine.on_config(&self.config);
        }
        let executed = Executed {
            header: block.header.clone(),
            view: Arc::new(self.node.store.view()),
            ordered: ordered_at(&self.node.anchor, &block.proposal.header),
            transactions: self.node.newest().transactions + u64::from(block.header.transactions),
        };
        for rival in self.node.on_executed(&block, executed, vote.is_some()) {
            if let Envelope::Batch(batch) = &*rival.envelope
                && let Err(error) = check_ledger_batch(&self.node, &block, batch, &rival.certificate)
            {
                tracing::error!(%error, "evidence cannot be kept");
            }
        }
        Ok(())
    }

    /// Signs the header, unless this peer has signed another one at this height or above, or has halted.
    fn endorse(&self, height: u64, header: Digest) -> Result<Option<ActorVote>, ChainError> {
        if !self.node.me.votes_under(&self.config) || self.node.is_halted() {
            return Ok(None);
        }
        let signed = self.node.store.signed();
        let in_the_way =
            |(last, digest): &(u64, Digest)| *last > height || (*last == height && *digest != header);
        if let Some(signed) = signed.filter(in_the_way) {
            self.signs_not(height, signed);
            return Ok(None);
        }
        let vote = Vote::Endorsement(Endorsement {
            network: self.node.network,
            height,
            header,
        });
        let vote = SignedVote::sign(vote, &*self.node.me.signer());
        Ok(Some((self.node.me.member().actor.clone(), vote)))
    }

    /// Endorses the newest block, and with it all below. A peer signs nothing while it joins. Without this, the blocks that it has fetched
    /// would stay unsealed until the next event.
    ///
    /// # Errors
    /// The store failed.
    pub fn endorse_tip(&self) -> Result<(), ChainError> {
        let (height, header) = (self.tip.height, self.tip.digest());
        if height == 0 || !self.node.me.votes_under(&self.node.anchor.config_at(height)) {
            return Ok(());
        }
        if let Some(vote) = self.endorse(height, header)? {
            self.node.store.reserve_endorsement(height, &header)?;
            self.node.store.save_votes(std::slice::from_ref(&vote))?;
            self.node.votes.push(&vote.1);
            self.node.on_endorsed(height);
        }
        Ok(())
    }

    /// Executes a block that another peer has sent. The caller has verified that it is final.
    ///
    /// # Errors
    /// It does not follow, or execution gives another header; store and engine failures.
    pub fn import(&mut self, block: Block) -> Result<(), ChainError> {
        let height = block.header.height;
        if height <= self.tip.height {
            return Ok(());
        }
        self.check_can_execute()?;
        let foreign = |why: String| ChainError::Foreign { height, why };
        match self.check(&block.proposal) {
            Ok(()) => {}
            Err(Judged::Void(why)) => return Err(foreign(why.to_string())),
            Err(Judged::Failed(error)) => return Err(error),
        }
        let base = self.node.newest().view;
        let execution = self.executor.execute(
            InspectedProposal::of(block.proposal),
            &self.tip,
            &self.config,
            base,
        )?;
        if execution.block.header != block.header {
            let why = format!(
                "executing it here gives header {}, the sender's is {}",
                execution.block.header.digest(),
                block.header.digest()
            );
            self.node
                .alarms
                .raise(Cause::Halted, format!("height {height}: {why}"));
            // The executor has gone on with its own result, and cannot go back.
            self.node.stopping.demand(format!(
                "height {height}: {why}; compare releases and engine profiles, and see docs/how-to/recovery.md"
            ));
            self.is_spoiled = true;
            return Err(ChainError::Stopped);
        }
        self.node.heights.on_proven(height);
        self.write(execution)
    }

    /// Proof of what the state holds under a key, and the height as of which.
    ///
    /// # Errors
    /// What is on the disk is not what was executed; the store failed.
    pub fn prove(&self, key: &StateKey) -> Result<(Executed, MapProof), ChainError> {
        let (at, _) = self.value(key)?;
        Ok((at, self.executor.prove(key)))
    }

    /// What the state holds under a key, and the height as of which.
    ///
    /// # Errors
    /// As [`Chain::prove`].
    pub fn value(&self, key: &StateKey) -> Result<(Executed, Option<Vec<u8>>), ChainError> {
        let at = self.node.newest();
        let value = at.view.get(key)?;
        let seen = value.as_deref().map(|value| Domain::Value.hash(value));
        self.executor.check_values(at.header.height, [(key, &seen)])?;
        Ok((at, value))
    }

    /// Compares what was read as of a height with what was executed: see [`Executor::check_values`].
    ///
    /// # Errors
    /// A value is another one; the height is not remembered.
    pub fn check_values(&self, height: u64, values: &[(StateKey, Option<Digest>)]) -> Result<(), ChainError> {
        let values = values.iter().map(|(key, seen)| (key, seen));
        Ok(self.executor.check_values(height, values)?)
    }

    /// Checks that keys were there as of a height: see [`Executor::check_keys`].
    ///
    /// # Errors
    /// One was not; the height is not remembered.
    pub fn check_keys(&self, height: u64, keys: &[StateKey]) -> Result<(), ChainError> {
        Ok(self.executor.check_keys(height, keys)?)
    }

    /// How many keys there were as of a height.
    ///
    /// # Errors
    /// The height is not remembered.
    pub fn keys_at(&self, height: u64) -> Result<usize, ChainError> {
        Ok(self.executor.keys_at(height)?)
    }

    /// Compares a part of the state with what was executed: see [`Executor::check_state`].
    ///
    /// # Errors
    /// A value was altered; the store failed.
    pub fn check_state(
        &self,
        after: Option<&StateKey>,
        limit: usize,
    ) -> Result<Option<StateKey>, ChainError> {
        let view = self.node.newest().view;
        Ok(self.executor.check_state(&view, after, limit)?)
    }

    /// The newest state, and the number of keys that it must have.
    pub fn state(&self) -> (Arc<View>, usize) {
        (self.node.newest().view, self.executor.state_keys())
    }

    /// Raft goes on at `marker`, which no block carries. What it had committed before will not be executed.
    ///
    /// # Errors
    /// The store failed.
    pub fn save_marker(&mut self, marker: Vec<u8>) -> Result<(), ChainError> {
        self.marker = marker;
        Ok(self.node.store.save_raft_applied(&self.marker)?)
    }
}

enum Judged {
    Void(Void),
    Failed(ChainError),
}

impl From<Void> for Judged {
    fn from(void: Void) -> Self {
        Self::Void(void)
    }
}

impl From<StoreError> for Judged {
    fn from(error: StoreError) -> Self {
        Self::Failed(error.into())
    }
}

impl From<HeadError> for Judged {
    fn from(error: HeadError) -> Self {
        Self::Failed(match error {
            HeadError::Store(error) => error.into(),
            HeadError::Record(error) => ExecutionError::from(error).into(),
        })
    }
}

/// The certificate of a proposal's leader: it came with the proposal, or is on the ledger.
///
/// # Errors
/// The store cannot be read.
pub fn leader_certificate(node: &Node, proposal: &SignedProposal) -> Result<Option<Certificate>, StoreError> {
    // Only one is parsed: a proposal may bring thousands.
    match proposal
        .brought_signer()
        .and_then(|der| Certificate::parse(der).ok())
    {
        Some(certificate) => Ok(Some(certificate)),
        None => node.certificate(&proposal.signature.certificate),
    }
}
