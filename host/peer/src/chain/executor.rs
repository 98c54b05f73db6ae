//! Turns block proposals and fetched blocks into executed, durable blocks.

use super::Chain;
use super::error::ChainError;
use super::heights::Executed;
use super::proposals::leader_certificate;
use super::proposals::ordered_at;
use super::tip_receipt::sign_receipt;
use crate::base::Cause;
use e2l_core::{Refusal, Source};
use e2l_execution::{ChainTip, Execution, Executor, VoidProposal, check_chain, check_proposal, is_preparing};
use e2l_ledger::governance::Resume;
use e2l_ledger::proof::FinalHeaderProof;
use e2l_ledger::{Block, Header, InForce, InspectedProposal, SignedProposal};
use e2l_store::StoreError;
use std::sync::Arc;

/// An observer that gets each block once it is durable, and before it can become final.
pub trait BlockListener: Send + Sync {
    /// Handles an executed block. Runs on the executor thread.
    fn on_executed(&self, block: &Block);
}

/// Appends blocks to the chain. It lives on the [`ExecutorThread`](super::ExecutorThread).
pub struct BlockExecutor {
    chain: Arc<Chain>,
    listener: Arc<dyn BlockListener>,
    executor: Executor,
    tip: Header,
    /// The configuration of the next height.
    config: Arc<InForce>,
    /// Whether a block was executed but not stored, so that the executor's state is ahead of the store. No
    /// further block is executed then.
    is_spoiled: bool,
}

impl BlockExecutor {
    /// Continues from the newest executed block, and signs it in case a crash left it unsigned.
    ///
    /// # Errors
    /// The store cannot be read, or the signer file cannot be written.
    pub fn new(
        chain: Arc<Chain>,
        executor: Executor,
        listener: Arc<dyn BlockListener>,
    ) -> Result<Self, StoreError> {
        chain.sign()?;
        let tip = chain.store.tip()?;
        Ok(Self {
            config: chain.agreement.executed_config(),
            chain,
            listener,
            executor,
            tip: tip.header,
            is_spoiled: false,
        })
    }

    /// Returns the configuration of the next block.
    pub fn config(&self) -> &InForce {
        &self.config
    }

    /// Checks that `proposal` is valid as the next block. The inner error is the rule that it breaks.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn check(&self, proposal: &SignedProposal) -> Result<Result<(), VoidProposal>, ChainError> {
        let chain = &self.chain;
        let Some(certificate) = leader_certificate(chain, proposal)? else {
            return Ok(Err(VoidProposal::UnknownCertificate(
                proposal.signature.certificate,
            )));
        };
        let tip = ChainTip {
            height: self.tip.height,
            proposal: self.tip.proposal,
            time_nano: self.tip.time_nano,
            preparing: proposal.envelopes.is_empty() && is_preparing(&chain.newest().view)?,
            leader: chain.quota_use(&proposal.header.leader)?,
        };
        let checked = check_proposal(
            proposal,
            &certificate,
            &chain.network,
            &self.config,
            &chain.signatures,
        );
        Ok(checked.and_then(|()| check_chain(proposal, &tip, &self.config)))
    }

    fn check_can_execute(&self) -> Result<(), ChainError> {
        if self.is_spoiled {
            return Err(ChainError::Stopped);
        }
        let checked = self.chain.engine.check(&self.config);
        // If the network requires another execution engine, stop: only then can the `e2l-peer` program with
        // that engine take over.
        Ok(checked.inspect_err(|error| self.chain.process.shutdown.request(error.to_string()))?)
    }

    /// Executes a block proposal that has passed [`check`](Self::check).
    ///
    /// # Errors
    /// The store or the execution engine failed. The peer must stop.
    pub fn execute(&mut self, inspected: InspectedProposal) -> Result<(), ChainError> {
        self.check_can_execute()?;
        let base = self.chain.newest().view;
        let execution = self.executor.execute(inspected, &self.tip, &self.config, base)?;
        self.write(execution)
    }

    /// Makes a block durable, and then signs it.
    fn write(&mut self, mut execution: Execution) -> Result<(), ChainError> {
        sign_receipt(
            &self.chain.store,
            self.chain.agreement.key(),
            &execution.block.header,
        )?;
        self.chain.store.write_block(execution.take_write())?;
        let Execution {
            block, next_config, ..
        } = execution;
        self.tip = block.header.clone();
        let executed = Executed {
            header: block.header.clone(),
            view: Arc::new(self.chain.store.view()),
            ordered: ordered_at(&self.chain.anchor, &block.proposal.header),
            transactions: self.chain.newest().transactions + u64::from(block.header.transactions),
        };
        self.chain.heights.on_executed(executed);
        self.listener.on_executed(&block);
        self.chain.agreement.on_executed(&block.header, next_config);
        if block.header.next_config_root != block.header.config_root {
            self.config = self.chain.agreement.executed_config();
            self.chain.engine.on_config(&self.config);
        }
        Ok(self.chain.sign()?)
    }

    /// Executes a resume whose base is the newest block.
    ///
    /// # Errors
    /// The resume is invalid or has another base, this peer has halted, or the store or the execution engine
    /// failed.
    pub fn resume(&mut self, proposal: SignedProposal) -> Result<(), ChainError> {
        self.check_foreign(&proposal, self.chain.agreement.may_execute(Source::Resume))?;
        let (inspected, base) = (InspectedProposal::of(proposal), self.chain.newest().view);
        let execution = self.executor.execute(inspected, &self.tip, &self.config, base)?;
        self.write(execution)
    }

    /// Checks a block proposal that did not come through Raft. `admitted` is the result of asking the
    /// agreement rules whether the block may be executed now.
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
        self.check(proposal)?.map_err(|rule| foreign(rule.to_string()))
    }

    /// Executes a block that another peer has sent. The caller has verified and stored `proof`. A block
    /// without a proof must be a resume's base or an ancestor of that base.
    ///
    /// # Errors
    /// The block does not continue the chain, executing it gives another header, or the store or the
    /// execution engine failed.
    pub fn import(&mut self, block: Block, proof: Option<&FinalHeaderProof>) -> Result<(), ChainError> {
        let (height, agreement) = (block.header.height, &self.chain.agreement);
        if height <= self.tip.height {
            return Ok(());
        }
        let admitted = match proof {
            // A resume needs no proof: the administrators have signed it.
            _ if block.proposal.is_resume() => agreement.may_execute(Source::Resume),
            Some(proof) => agreement.admit(proof),
            None => agreement.may_execute(Source::Base),
        };
        self.chain.advance();
        self.check_foreign(&block.proposal, admitted)?;
        let base = self.chain.newest().view;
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
            self.chain
                .process
                .alarms
                .raise(Cause::Halted, format!("height {height}: {why}"));
            // The executor has already applied its own result, and cannot roll back.
            self.chain.process.shutdown.request(format!(
                "height {height}: {why}; compare releases and engine profiles, and see docs/how-to/recovery.md"
            ));
            self.is_spoiled = true;
            return Err(ChainError::Stopped);
        }
        self.write(execution)
    }
}
