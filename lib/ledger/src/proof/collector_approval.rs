//! Proofs that the actors have approved the collector component.

use super::anchor::Anchor;
use super::config_version::ConfigVersion;
use super::error::ProofError;
use super::receipt::{Receipt, VerifiedTransaction};
use super::state_value::StateValueProof;
use crate::config::InForce;
use crate::encoding::{Canonical, Digest};
use crate::envelope::ValidationCode;
use crate::governance::{ProposalRecord, ProposalStatus, Verdict, decided_by};
use crate::pki::{Certificate, Role};
use crate::state::StateKey;
use borsh::{BorshDeserialize, BorshSerialize};

/// Proof that the actors have approved the active collector component: the governance proposal, and each
/// approval with its administrator's signature. The peers' endorsements of the block do not prove the
/// administrators' approval.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct CollectorApproval {
    /// The governance proposal's record, proven at a final block.
    pub record: StateValueProof,
    /// Receipts of the approvals.
    pub approvals: Vec<Receipt>,
}

impl Canonical for CollectorApproval {
    const WHAT: &'static str = "proof of approval of the collectors' component";

    fn size_hint(&self) -> usize {
        self.approvals.len() * 65_536 + 65_536
    }
}

/// Returns the configurations before and after the last change of the collector component. `None` if the
/// component is still that of the genesis, which every actor has signed.
pub fn last_collector_change(versions: &[ConfigVersion]) -> Option<(&ConfigVersion, &ConfigVersion)> {
    let pairs = versions.windows(2).rev();
    let mut changes =
        pairs.filter(|pair| pair[0].config.collector_component() != pair[1].config.collector_component());
    changes.next().map(|pair| (&pair[0], &pair[1]))
}

impl CollectorApproval {
    /// Verifies that the actors have approved the last known change of the collector component. A removal
    /// counts as a change.
    ///
    /// The approvals must meet the lifecycle policy of the configuration before the change, and the
    /// governance proposal must replace that configuration's component. The last approval must be in the
    /// block that made the change.
    ///
    /// # Errors
    /// The first check that fails.
    pub fn verify(&self, anchor: &Anchor) -> Result<(), ProofError> {
        let versions = anchor.versions();
        let Some((before, since)) = last_collector_change(&versions) else {
            return Ok(());
        };
        self.record.verify(anchor)?;
        let record = self.record.value.as_deref().map(ProposalRecord::decode);
        let Some(Ok(record)) = record else {
            return inconsistent("it shows no proposal");
        };
        let id = record.proposal.id();
        if self.record.key != StateKey::proposal(&id).as_bytes() {
            return inconsistent("its record is not under the proposal's id");
        }
        let from_height = since.from;
        if record.outcome != (ProposalStatus::Active { from_height })
            || record.proposal.collector() != Some(since.config.collector_component())
            || !record.proposal.replaces_collector_of(&before.config)
        {
            return inconsistent("its proposal is not the one that brought what is in force");
        }
        self.check_approvals(anchor, record, &id, (&before.config, from_height))
    }

    /// Tallies the approvals. An approval counts only if this proof has its receipt, and its certificate was
    /// still trusted at the time of the last approval.
    fn check_approvals(
        &self,
        anchor: &Anchor,
        mut record: ProposalRecord,
        id: &Digest,
        (config, from_height): (&InForce, u64),
    ) -> Result<(), ProofError> {
        let votes = std::mem::take(&mut record.votes);
        let mut last = 0;
        for receipt in &self.approvals {
            let shown = receipt.verify(anchor)?;
            last = last.max(shown.block.header.height);
            let actor = &shown.sender.actor;
            let certificate = Certificate::parse(&receipt.certificate)?;
            if let Some(vote) = votes.get(actor)
                && vote.approves
                && vote.transaction == shown.result.id
                && approves(&shown, id)
                && certificate.check_trusted(config).is_ok()
            {
                record.votes.insert(actor.clone(), vote.clone());
            }
        }
        if record.verdict(config, false) != Verdict::Approved {
            return inconsistent("the approvals that it shows do not meet the policy");
        }
        // The change must directly follow its last approval. Otherwise old approvals could be replayed to
        // bring back an earlier component.
        if last.checked_add(1) != Some(from_height) {
            return inconsistent("it came into force later than its last approval");
        }
        Ok(())
    }
}

fn approves(shown: &VerifiedTransaction, proposal: &Digest) -> bool {
    let decided = shown.call.as_ref().and_then(decided_by);
    shown.sender.role == Role::Admin
        && shown.result.code == ValidationCode::Valid
        && decided == Some((*proposal, true))
}

fn inconsistent<T>(why: &str) -> Result<T, ProofError> {
    Err(ProofError::Inconsistent(format!(
        "the collectors' component is not proven to be approved: {why}"
    )))
}
