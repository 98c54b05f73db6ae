//! Preparations: if an approved contract exports `prepare`, that function is called once per block until it
//! reports that it is done. Each such call is a *step*. The contract's previous version stays active
//! meanwhile.
//!
//! The queue of preparations is part of the state. So every peer takes the same step in the same block, even
//! after a restart or when it executes the block years later.

use crate::block::activation::refusal;
use crate::block::run::{Approved, BlockRun, context};
use crate::contracts::limits::preparation_limits;
use crate::error::ExecutionError;
use crate::governance::{cannot_apply, refuse};
use crate::state::call_host::CallHost;
use crate::state::key_space::KeySpace;
use crate::state::overlay::SharedArgument;
use e2l_ledger::governance::{
    GovernanceProposal, KEYS_PER_CLEARING, Preparation, PreparationPhase, Preparations, ProposalRecord,
    ProposalStatus, Written, check_prepared_version, prepared_prefix,
};
use e2l_ledger::{
    COLLECTOR, Canonical, ChaincodeDefinition, Digest, InForce, Limits, Provenance, Refused, StateKey,
    ValidationCode,
};
use std::sync::Arc;

type Judged<T> = Result<Result<T, Refused>, ExecutionError>;

impl BlockRun<'_> {
    /// Returns whether a governance proposal's contracts need a preparation, or a refusal if the proposal
    /// cannot come into force.
    pub(crate) fn must_prepare(&mut self, before: &InForce, proposal: &GovernanceProposal) -> Judged<bool> {
        let prepared = match self.prepared_by(proposal) {
            Ok(prepared) => prepared,
            // Only compilation can still refuse the component: everything else was checked when it was
            // proposed.
            Err(ExecutionError::Admission { name, source }) if source.is_verdict() => {
                // The compiler's text may differ between peers, so it goes into the log only.
                tracing::warn!(name, %source, "an approved component is refused");
                let reason =
                    format!("chaincode `{name}` cannot be compiled as a contract: the peers' logs say why");
                return Ok(Err(refuse(ValidationCode::NotAContract, reason)));
            }
            Err(error) => return Err(error),
        };
        if prepared.is_empty() {
            return Ok(Ok(false));
        }
        Ok(may_prepare(before, proposal, &prepared).map(|()| true))
    }

    /// Returns the governance proposal's contracts that export `prepare`, in the proposal's order.
    fn prepared_by(
        &mut self,
        proposal: &GovernanceProposal,
    ) -> Result<Vec<ChaincodeDefinition>, ExecutionError> {
        let mut found = Vec::new();
        for definition in proposal.definitions() {
            if self.component_of(definition)?.prepares() {
                found.push(definition.clone());
            }
        }
        Ok(found)
    }

    /// Appends an approved governance proposal to the queue of preparations.
    pub(crate) fn begin_preparation(
        &mut self,
        approved: &Approved,
    ) -> Result<ProposalStatus, ExecutionError> {
        let mut preparations = self.preparations()?;
        preparations.queue.push(Preparation {
            proposal: approved.proposal,
            approver: (*approved.caller.sender).clone(),
            transaction: approved.caller.transaction,
            contract: 0,
            phase: PreparationPhase::Clear,
            steps: 0,
        });
        self.put_preparations(&preparations);
        Ok(ProposalStatus::Preparing {
            since: self.height,
            steps: 0,
        })
    }

    fn preparations(&mut self) -> Result<Preparations, ExecutionError> {
        self.value_or_default(&StateKey::preparations())
    }

    fn value_or_default<T: Canonical + Default>(&mut self, key: &StateKey) -> Result<T, ExecutionError> {
        let bytes = self.overlay().get(key)?;
        let decoded = bytes.map(|bytes| T::decode(&bytes)).transpose()?;
        Ok(decoded.unwrap_or_default())
    }

    fn put_preparations(&mut self, preparations: &Preparations) {
        if preparations.queue.is_empty() {
            self.overlay().remove_system(StateKey::preparations());
        } else {
            self.overlay()
                .put_system(StateKey::preparations(), preparations.encode());
        }
    }

    /// Advances the first queued preparation by one step. If its governance proposal then comes into force,
    /// puts the new configuration into `changed`.
    pub(crate) fn advance_preparation(
        &mut self,
        changed: &mut Option<InForce>,
    ) -> Result<(), ExecutionError> {
        let mut preparations = self.preparations()?;
        let Some(first) = preparations.queue.first_mut() else {
            return Ok(());
        };
        let id = first.proposal;
        let Some(mut record) = self.proposal_record(&id)? else {
            return Ok(());
        };
        let goes_on = self.take_step(first, &mut record, changed)?;
        if !goes_on {
            preparations.queue.remove(0);
            self.overlay().remove_system(StateKey::prepared());
        }
        self.put_record(&id, &record);
        self.put_preparations(&preparations);
        Ok(())
    }

    /// Runs one step of a preparation. Returns whether it needs more steps.
    fn take_step(
        &mut self,
        preparation: &mut Preparation,
        record: &mut ProposalRecord,
        changed: &mut Option<InForce>,
    ) -> Result<bool, ExecutionError> {
        let prepared = self.prepared_by(&record.proposal)?;
        let now = changed.clone().unwrap_or_else(|| self.config.clone());
        if preparation.phase == PreparationPhase::Undo {
            return self.undo(preparation, &prepared, &now);
        }
        if matches!(record.outcome, ProposalStatus::Rejected { .. }) {
            begin_undo(preparation, &prepared);
            return Ok(true);
        }
        let judged = match may_prepare(&now, &record.proposal, &prepared) {
            Ok(()) => self.prepare(preparation, &prepared, &now)?,
            Err(refused) => Err(refused),
        };
        if let ProposalStatus::Preparing { steps, .. } = &mut record.outcome {
            *steps = preparation.steps;
        }
        match judged {
            Ok(false) => return Ok(true),
            Ok(true) => {
                let approved = Approved {
                    proposal: preparation.proposal,
                    caller: self.approver(preparation),
                    argument: None,
                };
                record.outcome = self.activate(&approved, record, changed)?;
            }
            Err(refused) => record.outcome = self.failed(refused),
        }
        begin_undo(preparation, &prepared);
        Ok(!matches!(record.outcome, ProposalStatus::Active { .. }))
    }

    /// First removes keys left over under the new versions' key prefixes, then calls each contract's
    /// `prepare`. Returns whether all contracts are prepared now.
    fn prepare(
        &mut self,
        preparation: &mut Preparation,
        prepared: &[ChaincodeDefinition],
        now: &InForce,
    ) -> Judged<bool> {
        while preparation.phase == PreparationPhase::Clear {
            let Some(definition) = contract(preparation, prepared) else {
                preparation.contract = 0;
                preparation.phase = PreparationPhase::Prepare;
                break;
            };
            let removed = self.clear(definition)?;
            if removed < KEYS_PER_CLEARING {
                preparation.contract += 1;
            }
            // Removing keys is all the work for this block. Usually there are no keys to remove, and
            // `prepare` is called in the same block.
            if removed > 0 {
                return Ok(Ok(false));
            }
        }
        // Also call the contracts that were done in an earlier block. New transactions may have given them
        // more work, and all contracts must be done in the same block.
        for definition in prepared {
            let limit = self.config.limits.preparation_steps();
            if preparation.steps >= limit {
                let reason = format!(
                    "the preparation of chaincode `{}`: it is not done after {limit} steps",
                    definition.name
                );
                return Ok(Err(refuse(ValidationCode::OutOfFuel, reason)));
            }
            preparation.steps += 1;
            match self.call_prepare(preparation, definition, now)? {
                Ok(true) => {}
                going_on => return Ok(going_on),
            }
        }
        Ok(Ok(true))
    }

    fn call_prepare(
        &mut self,
        preparation: &Preparation,
        definition: &ChaincodeDefinition,
        now: &InForce,
    ) -> Judged<bool> {
        let limits = &self.config.limits;
        let admitted = self.component_of(definition)?;
        let from = now.chaincode(&definition.name);
        let from = from.map_or("", |replaced| replaced.version.as_str());
        let caller = self.approver(preparation);
        let Some(overlay) = self.overlay.take() else {
            return Ok(Ok(false));
        };
        let mut session = self
            .chaincodes
            .runtime
            .session(&admitted, preparation_limits(limits))?;
        let argument = (SharedArgument::none(), Digest::ZERO);
        let name: Arc<str> = definition.name.as_str().into();
        let host = CallHost::new(overlay, name, caller.clone(), argument);
        let prefix = prepared_prefix(&definition.version);
        let (outcome, done, host) = session.prepare(host, &context(&caller), from, &prefix)?;
        self.overlay = Some(host.into_overlay());
        let earlier: Written = self.value_or_default(&StateKey::prepared())?;
        let total = earlier.plus(self.overlay().written_by_call());
        let refused =
            refusal(outcome, "preparation", definition).and_then(|()| check_total(total, limits, definition));
        if refused.is_ok() {
            self.overlay().keep_call(&caller);
            self.overlay().put_system(StateKey::prepared(), total.encode());
        }
        self.overlay().reset_call();
        Ok(refused.map(|()| done))
    }

    /// Removes some of the keys that a failed preparation has written, starting with the last contract.
    /// Returns whether more keys remain.
    ///
    /// If a contract of the same name and version has become active meanwhile, the keys under the version's
    /// prefix belong to that contract and are kept.
    fn undo(
        &mut self,
        preparation: &mut Preparation,
        prepared: &[ChaincodeDefinition],
        now: &InForce,
    ) -> Result<bool, ExecutionError> {
        let Some(definition) = contract(preparation, prepared) else {
            return Ok(false);
        };
        let removed = match is_active(now, definition) {
            true => 0,
            false => self.clear(definition)?,
        };
        if removed == KEYS_PER_CLEARING {
            return Ok(true);
        }
        let more = preparation.contract > 0;
        preparation.contract = preparation.contract.saturating_sub(1);
        Ok(more)
    }

    /// Removes up to [`KEYS_PER_CLEARING`] keys under the prefix where a contract version prepares its state.
    /// Returns how many were removed.
    fn clear(&mut self, definition: &ChaincodeDefinition) -> Result<usize, ExecutionError> {
        let keys = KeySpace::new(definition.name.as_str().into());
        let range = keys.below(&prepared_prefix(&definition.version));
        let found = self.overlay().keys(&range, KEYS_PER_CLEARING)?;
        let removed = found.len();
        for key in found {
            self.overlay().remove_system(key);
        }
        Ok(removed)
    }

    /// Returns the caller that a contract sees during its preparation and migration: the administrator who
    /// gave the deciding approval, with this block's height and time.
    fn approver(&self, preparation: &Preparation) -> Provenance {
        Provenance {
            transaction: preparation.transaction,
            sender: Arc::new(preparation.approver.clone()),
            height: self.height,
            index: 0,
            block_time_nano: self.time_nano,
        }
    }
}

/// Switches a preparation to its undo phase, in which the next blocks remove what it has written.
fn begin_undo(preparation: &mut Preparation, prepared: &[ChaincodeDefinition]) {
    preparation.phase = PreparationPhase::Undo;
    preparation.contract = prepared.len().saturating_sub(1) as u32;
}

/// Checks the total that a preparation has written. No quota is charged for a preparation, so all its steps
/// together may write only as much as one migration.
fn check_total(total: Written, limits: &Limits, definition: &ChaincodeDefinition) -> Result<(), Refused> {
    if total.writes <= limits.migration_writes && total.bytes <= limits.migration_write_bytes() {
        return Ok(());
    }
    let reason = format!(
        "the preparation of chaincode `{}`: its steps together write more than `migration_writes` ({}) allows. Check that the preparation can end before you raise that limit",
        definition.name, limits.migration_writes
    );
    Err(refuse(ValidationCode::WriteLimit, reason))
}

/// Returns the contract that a preparation is clearing or undoing; `None` after the last.
fn contract<'a>(
    preparation: &Preparation,
    prepared: &'a [ChaincodeDefinition],
) -> Option<&'a ChaincodeDefinition> {
    prepared.get(preparation.contract as usize)
}

fn is_active(config: &InForce, definition: &ChaincodeDefinition) -> bool {
    let active = config.chaincode(&definition.name);
    active.is_some_and(|active| active.version == definition.version)
}

/// Checks that the governance proposal can be applied to `config`, and that its contracts may be prepared
/// under `config`.
fn may_prepare(
    config: &InForce,
    proposal: &GovernanceProposal,
    prepared: &[ChaincodeDefinition],
) -> Result<(), Refused> {
    proposal.apply(config).map_err(cannot_apply)?;
    let bad = |why: String| refuse(ValidationCode::BadConfiguration, why);
    if proposal.collector().is_some() {
        // A change of the collector component is proven by the block with the deciding approval (see
        // `CollectorApproval`). So the change cannot wait for a preparation.
        return Err(bad(format!(
            "it changes chaincode `{COLLECTOR}`, which comes into force at once: deploy what prepares itself by another proposal"
        )));
    }
    for definition in prepared {
        let ChaincodeDefinition { name, version, .. } = definition;
        check_prepared_version(version).map_err(|why| bad(format!("chaincode `{name}`: {why}")))?;
        if is_active(config, definition) {
            return Err(bad(format!(
                "version {version} of chaincode `{name}` is active, and the new one would prepare itself under the same name: \
                 give it a version of its own"
            )));
        }
    }
    Ok(())
}
