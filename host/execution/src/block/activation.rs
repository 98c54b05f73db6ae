//! The last stage of executing a block. Each governance proposal that was approved in the block comes into
//! force, or begins its preparation.

use crate::block::run::{Approved, BlockRun, code_of, context};
use crate::contracts::limits::migration_limits;
use crate::error::ExecutionError;
use crate::governance::former_members;
use crate::governance::{apply, cannot_apply};
use crate::state::call_host::CallHost;
use crate::state::overlay::SharedArgument;
use e2l_ledger::governance::{
    CannotApply, GovernanceProposal, ProposalIndex, ProposalRecord, ProposalStatus, Resume, may_decide,
};
use e2l_ledger::{
    ActorConfig, Canonical, ChaincodeDefinition, Digest, Envelope, InForce, Limits, Refused, SignedProposal,
    StateKey, Suffrage, TransactionResult, ValidationCode,
};
use e2l_runtime::{Admitted, Outcome};
use std::sync::Arc;

impl BlockRun<'_> {
    /// Puts this block's approved governance proposals in force from the next height on, in order. A proposal
    /// whose contracts need a preparation is queued instead.
    ///
    /// Also advances the current preparation by one step, and promotes new actors whose peers have caught up
    /// to voters. Returns the next configuration if it has changed.
    pub(crate) fn put_in_force(&mut self) -> Result<Option<InForce>, ExecutionError> {
        let mut changed: Option<InForce> = None;
        for approved in std::mem::take(&mut self.approved) {
            let Some(mut record) = self.proposal_record(&approved.proposal)? else {
                continue;
            };
            let before = changed.clone().unwrap_or_else(|| self.config.clone());
            record.outcome = match self.must_prepare(&before, &record.proposal)? {
                Err(refused) => self.failed(refused),
                Ok(true) => self.begin_preparation(&approved)?,
                Ok(false) => self.activate(&approved, &record, &mut changed)?,
            };
            self.put_record(&approved.proposal, &record);
        }
        self.advance_preparation(&mut changed)?;
        self.promote_ready_actors(&mut changed);
        if let Some(next) = &mut changed {
            next.note_replaced_collector(self.config, self.time_nano);
            // Verifiers tell configurations apart by their digests. If an earlier configuration came back
            // unchanged, a peer could hide the changes in between. So make the digest differ by skipping a
            // Raft id.
            if self.overlay().was_in_force(next)? {
                next.next_raft_id = next.next_raft_id.saturating_add(1);
            }
        }
        if let Some(next) = &changed {
            self.put_config(next)?;
        }
        Ok(changed)
    }

    /// Executes a resume block, whose transactions are the administrators' approvals. Returns the next
    /// configuration.
    pub(crate) fn resume(&mut self, proposal: &SignedProposal) -> Result<InForce, ExecutionError> {
        let (before, (_, next)) = (self.config, Resume::verify(proposal, self.config)?);
        for envelope in &proposal.envelopes {
            if let Envelope::Request(request) = &**envelope {
                self.results.push(TransactionResult {
                    id: request.header.transaction_id(),
                    code: ValidationCode::Valid,
                    fuel: 0,
                    output: Vec::new(),
                });
            }
        }
        for (key, value) in former_members::records(before, &next) {
            self.overlay().put_system(key, value);
        }
        self.put_config(&next)?;
        Ok(next)
    }

    /// Stores the next height's configuration. Also records the keys that it revokes, resets the affected
    /// quotas, and closes the governance proposals that it makes obsolete.
    fn put_config(&mut self, next: &InForce) -> Result<(), ExecutionError> {
        let known = self.config.revocations.count;
        for (key, number) in next.revoked_since(known).iter().zip(known..) {
            let number = number.to_be_bytes().to_vec();
            self.overlay().put_system(StateKey::revoked(key), number);
        }
        self.reset_quotas(next)?;
        self.close_obsolete(next)?;
        let from = self.height + 1;
        Ok(self.overlay().put_config(from, next.config())?)
    }

    /// Closes the open proposals that the next configuration makes [obsolete](why_obsolete).
    fn close_obsolete(&mut self, next: &InForce) -> Result<(), ExecutionError> {
        let Some(bytes) = self.overlay().get(&StateKey::proposals())? else {
            return Ok(());
        };
        let (mut index, height) = (ProposalIndex::decode(&bytes)?, self.height);
        for id in Vec::from_iter(index.open.keys().copied()) {
            if let Some(mut record) = self.proposal_record(&id)?
                && record.is_open(height + 1)
                && let Some(why) = why_obsolete(&record, self.config, next)
            {
                record.outcome = self.failed(why);
                self.chaincodes.forget_proposed(&record.proposal);
                self.put_record(&id, &record);
                index.close(&id);
                self.overlay().put_system(StateKey::proposals(), index.encode());
            }
        }
        Ok(())
    }

    pub(crate) fn proposal_record(&mut self, id: &Digest) -> Result<Option<ProposalRecord>, ExecutionError> {
        let bytes = self.overlay().get(&StateKey::proposal(id))?;
        Ok(bytes.map(|bytes| ProposalRecord::decode(&bytes)).transpose()?)
    }

    pub(crate) fn put_record(&mut self, id: &Digest, record: &ProposalRecord) {
        self.overlay().put_system(StateKey::proposal(id), record.encode());
    }

    pub(crate) fn failed(&self, refused: Refused) -> ProposalStatus {
        ProposalStatus::Failed {
            height: self.height,
            code: refused.code,
            why: refused.reason,
        }
    }

    /// Applies a governance proposal on top of the block's earlier changes in `changed`. Returns the
    /// proposal's new status.
    pub(crate) fn activate(
        &mut self,
        approved: &Approved,
        record: &ProposalRecord,
        changed: &mut Option<InForce>,
    ) -> Result<ProposalStatus, ExecutionError> {
        let before = changed.clone().unwrap_or_else(|| self.config.clone());
        Ok(match self.next_config(&before, approved, &record.proposal)? {
            Ok(next) => {
                *changed = Some(next);
                ProposalStatus::Active {
                    from_height: self.height + 1,
                }
            }
            Err(refused) => self.failed(refused),
        })
    }

    /// Promotes to voter each actor whose peer has reported in this block that it has caught up. Skips an
    /// actor that this block has changed or removed.
    fn promote_ready_actors(&mut self, changed: &mut Option<InForce>) {
        for ready in std::mem::take(&mut self.ready) {
            let mut next = changed.clone().unwrap_or_else(|| self.config.clone());
            let actor = next.actors.iter_mut().find(|actor| actor.name == ready);
            let before = self.config.actor(&ready);
            let same = |actor: &&mut ActorConfig| before.is_some_and(|before| *before == **actor);
            let Some(actor) = actor.filter(same) else {
                continue;
            };
            actor.suffrage = Suffrage::Voter;
            if next.check().is_ok() {
                *changed = Some(next);
            }
        }
    }

    /// Computes the configuration that results from a governance proposal. Also runs the contracts'
    /// migrations, and tests the contracts under the new limits (see [`super::trial`]).
    fn next_config(
        &mut self,
        before: &InForce,
        approved: &Approved,
        proposal: &GovernanceProposal,
    ) -> Result<Result<InForce, Refused>, ExecutionError> {
        let next = match apply(self.overlay(), before, proposal)? {
            Ok(next) => next,
            Err(refused) => return Ok(Err(refused)),
        };
        let trials = self.plan_trials(approved, before, &next)?;
        let mut outcome = self.try_contracts(approved, &trials.before_migrations, &next)?;
        for definition in proposal.definitions() {
            if outcome.is_ok() {
                let from = before.chaincode(&definition.name);
                let from = from.map_or("", |replaced| replaced.version.as_str());
                outcome = self.migrate(approved, definition, from, &next.limits)?;
            }
        }
        if outcome.is_ok() {
            outcome = self.try_contracts(approved, &trials.after_migrations, &next)?;
        }
        if let Err(refused) = outcome {
            self.overlay().reset_call();
            return Ok(Err(refused));
        }
        self.migrated = self.overlay().written_by_call().plus(self.migrated);
        for (key, value) in former_members::records(before, &next) {
            self.overlay().set(key, Some(value));
        }
        self.overlay().keep_call(&approved.caller);
        Ok(Ok(next))
    }

    /// Runs a contract's migration, if it has one. The migration's writes are kept only if the whole
    /// governance proposal comes into force.
    fn migrate(
        &mut self,
        approved: &Approved,
        definition: &ChaincodeDefinition,
        from: &str,
        limits: &Limits,
    ) -> Result<Result<(), Refused>, ExecutionError> {
        let admitted = self.component_of(definition)?;
        let Some(overlay) = self.overlay.take_if(|_| admitted.migrates()) else {
            return Ok(Ok(()));
        };
        let limits = migration_limits(limits, self.migrated.plus(overlay.written_by_call()));
        let mut session = self.chaincodes.runtime.session(&admitted, limits)?;
        let caller = &approved.caller;
        let argument = approved.argument.clone();
        let name: Arc<str> = definition.name.as_str().into();
        let whole = (
            argument.clone().unwrap_or_else(SharedArgument::none),
            Digest::ZERO,
        );
        let host = CallHost::new(overlay, name, caller.clone(), whole);
        let (outcome, host) = match argument {
            Some(_) => session.migrate(host, &context(caller), from)?,
            None => session.migrate_keys(host, &context(caller), from)?,
        };
        self.overlay = Some(host.into_overlay());
        Ok(refusal(outcome, "migration", definition))
    }

    /// Returns the compiled contract of an approved definition.
    pub(crate) fn component_of(
        &mut self,
        definition: &ChaincodeDefinition,
    ) -> Result<Arc<Admitted>, ExecutionError> {
        let overlay = &self.overlay;
        let state = |key: &StateKey| overlay.as_ref().map_or(Ok(None), |overlay| overlay.get(key));
        self.chaincodes.of(definition, &state)
    }
}

/// Returns why an open governance proposal must be closed when the configuration changes from `before` to
/// `next`, if it must. There are two reasons:
///
/// - The proposer is no longer a voter. Former voters could otherwise fill the list of open proposals.
/// - Another change had superseded the proposal, and it would apply again under `next`. For example, an actor
///   leaves and later rejoins. An old proposal to remove that actor must not become valid again.
fn why_obsolete(record: &ProposalRecord, before: &InForce, next: &InForce) -> Option<Refused> {
    if let Err(refused) = may_decide(&record.proposer, next) {
        return Some(refused);
    }
    let changes = &record.proposal.changes;
    let stale = changes.iter().find(|one| one.is_superseded_in(before))?;
    let fits_again = !changes.iter().any(|one| one.is_superseded_in(next));
    fits_again.then(|| cannot_apply(CannotApply::Superseded(stale.change.to_string())))
}

/// Converts the outcome of a preparation or migration into a refusal, unless the contract accepted.
pub(crate) fn refusal(outcome: Outcome, what: &str, definition: &ChaincodeDefinition) -> Result<(), Refused> {
    let why = |text: String| format!("the {what} of chaincode `{}`: {text}", definition.name);
    match outcome {
        Outcome::Accepted { .. } => Ok(()),
        Outcome::Rejected { message, .. } => Err(Refused {
            code: ValidationCode::ContractRejected,
            reason: why(message),
        }),
        Outcome::Failed { kind, detail, .. } => Err(Refused {
            code: code_of(kind),
            reason: why(detail),
        }),
    }
}
