//! The chain of blocks: turns committed proposals and fetched blocks into executed, durable blocks. All of it
//! runs on one thread with a stack that deep contract calls need.

use crate::admission::inspect;
use crate::alarms::Cause;
use crate::backdating::report_backdated;
use crate::catch_up::ordered_at;
use crate::evidence::check_ledger_batch;
use crate::node::{Executed, HeadError, Node};
use crate::signed_tip::sign_receipt;
use e2l_consensus::{Committed, OrderedAt};
use e2l_core::{Group, Refusal, Source};
use e2l_execution::{
    ChainTip, Execution, ExecutionError, Executor, VoidProposal, check_chain, check_proposal, is_preparing,
};
use e2l_ledger::governance::Resume;
use e2l_ledger::proof::{FinalHeaderProof, MapProof};
use e2l_ledger::{
    Block, Canonical, Certificate, Digest, Domain, Envelope, Header, InForce, InspectedProposal,
    PackedProposal, PackedProposalError, SignedProposal, StateKey,
};
use e2l_store::{BlockWrite, StoreError, View};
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

/// The chain.
pub struct Chain {
    node: Arc<Node>,
    executor: Executor,
    tip: Header,
    /// Of the next height.
    config: Arc<InForce>,
    /// Whether the executor is ahead of the store. Nothing is executed any more.
    is_spoiled: bool,
}

impl Chain {
    /// Goes on from the newest executed height, which a crash may have left unsigned.
    ///
    /// # Errors
    /// The store cannot be read, or the signer file cannot be written.
    pub fn new(node: Arc<Node>, executor: Executor) -> Result<Self, StoreError> {
        node.sign()?;
        let tip = node.store.tip()?;
        Ok(Self {
            config: node.agreement.executed_config(),
            node,
            executor,
            tip: tip.header,
            is_spoiled: false,
        })
    }

    /// Executes a group's committed entries in order. Returns those from the first proposal on that must wait, for finality or for the next start.
    ///
    /// # Errors
    /// The store or the engine failed; the peer must stop.
    pub fn apply(&mut self, group: Group, entries: Vec<Committed>) -> Result<Vec<Committed>, ChainError> {
        let mut entries = entries.into_iter();
        while let Some(entry) = entries.next() {
            let is_open = match self.node.agreement.may_execute(Source::Raft(group)) {
                // A block has closed the group, so its later entries are void.
                Err(Refusal::OtherGroup) => break,
                allowed => allowed.is_ok() && !self.node.stopping.has_begun(),
            };
            if !is_open
                && entry
                    .proposal
                    .as_ref()
                    .is_some_and(|bytes| !self.is_executed(bytes))
            {
                return Ok([entry].into_iter().chain(entries).collect());
            }
            if let Some(inspected) = self.valid_proposal(&entry)? {
                self.execute(inspected)?;
            }
        }
        Ok(Vec::new())
    }

    /// The proposal of an entry, if the next block can come of it.
    fn valid_proposal(&self, entry: &Committed) -> Result<Option<InspectedProposal>, ChainError> {
        let Committed {
            ordered,
            proposal: Some(bytes),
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

    fn execute(&mut self, inspected: InspectedProposal) -> Result<(), ChainError> {
        self.check_can_execute()?;
        report_backdated(&self.node, &inspected.proposal);
        let base = self.node.newest().view;
        let execution = self.executor.execute(inspected, &self.tip, &self.config, base)?;
        self.write(execution)
    }

    /// Makes a block durable, and then signs it.
    fn write(&mut self, execution: Execution) -> Result<(), ChainError> {
        let Execution {
            block,
            writes,
            packed,
            next_config,
        } = execution;
        sign_receipt(&self.node.store, self.node.agreement.key(), &block.header)?;
        self.node.store.write_block(&BlockWrite {
            block: &block,
            state: writes.state,
            logs: writes.logs,
            packed,
        })?;
        self.tip = block.header.clone();
        let executed = Executed {
            header: block.header.clone(),
            view: Arc::new(self.node.store.view()),
            ordered: ordered_at(&self.node.anchor, &block.proposal.header),
            transactions: self.node.newest().transactions + u64::from(block.header.transactions),
        };
        for rival in self.node.on_executed(&block, executed, next_config) {
            if let Envelope::Batch(batch) = &*rival.envelope
                && let Err(error) = check_ledger_batch(&self.node, &block, batch, &rival.certificate)
            {
                tracing::error!(%error, "evidence cannot be kept");
            }
        }
        if block.header.next_config_root != block.header.config_root {
            self.config = self.node.agreement.executed_config();
            self.node.engine.on_config(&self.config);
        }
        Ok(self.node.sign()?)
    }

    /// Executes a resume whose base is the newest block.
    ///
    /// # Errors
    /// It does not hold, or has another base; this peer has halted; store and engine failures.
    pub fn resume(&mut self, proposal: SignedProposal) -> Result<(), ChainError> {
        self.check_foreign(&proposal, self.node.agreement.may_execute(Source::Resume))?;
        let (inspected, base) = (InspectedProposal::of(proposal), self.node.newest().view);
        let execution = self.executor.execute(inspected, &self.tip, &self.config, base)?;
        self.write(execution)
    }

    /// Checks a proposal that Raft has not brought. `admitted` is what the agreement says of it.
    fn check_foreign(
        &self,
        proposal: &SignedProposal,
        admitted: Result<(), Refusal>,
    ) -> Result<(), ChainError> {
        let height = proposal.header.height;
        let foreign = |why: String| ChainError::Foreign { height, why };
        admitted.map_err(|refusal| foreign(format!("it may not be executed now ({refusal:?})")))?;
        self.check_can_execute()?;
        if proposal.is_resume() {
            let (resume, _) =
                Resume::verify(proposal, &self.config).map_err(|error| foreign(error.to_string()))?;
            return (resume.base == self.tip)
                .then_some(())
                .ok_or_else(|| foreign("it resumes another chain".to_owned()));
        }
        self.check(proposal).map_err(|judged| match judged {
            Judged::Void(why) => foreign(why.to_string()),
            Judged::Failed(error) => error,
        })
    }

    /// Executes a block that another peer has sent. The caller has verified and stored its proof. A block without one must be the
    /// base of a resume, or an ancestor of that.
    ///
    /// # Errors
    /// It does not follow, or execution gives another header; store and engine failures.
    pub fn import(&mut self, block: Block, proof: Option<&FinalHeaderProof>) -> Result<(), ChainError> {
        let (height, agreement) = (block.header.height, &self.node.agreement);
        if height <= self.tip.height {
            return Ok(());
        }
        let admitted = match proof {
            // The administrators' signatures admit it.
            _ if block.proposal.is_resume() => agreement.may_execute(Source::Resume),
            Some(proof) => agreement.admit(proof),
            None => agreement.may_execute(Source::Base),
        };
        self.node.advance();
        self.check_foreign(&block.proposal, admitted)?;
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
