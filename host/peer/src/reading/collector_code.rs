//! Finds the approved collector component, and proves that the actors have approved it.

use super::Reader;
use super::proofs::{prove_receipt, prove_value};
use crate::chain::{BlockReadError, Chain, ChainError, NoProof, verified_block};
use crate::integrity::Integrity;
use e2l_ledger::governance::{ProposalRecord, ProposalStatus, decided_by};
use e2l_ledger::proof::{CollectorApproval, StateValueProof, last_collector_change};
use e2l_ledger::{COLLECTOR, Canonical, ChaincodeDefinition, Digest, Envelope, StateKey};
use std::collections::BTreeSet;
use std::sync::Arc;

/// The collector component in force, with the proof of its approval.
pub struct CollectorCode {
    /// The proof of approval, or `None` if the genesis defines the component.
    pub approval: Option<CollectorApproval>,
    /// The component's definition, or `None` if no component is in force.
    pub definition: Option<ChaincodeDefinition>,
}

/// Returns the collector component that is in force now.
///
/// # Errors
/// The ledger cannot be read, or the approval cannot be proven yet.
pub async fn collector_code(reader: &Arc<Reader>) -> Result<CollectorCode, BlockReadError> {
    let versions = reader.chain.anchor.versions();
    let newest = versions.last();
    let definition = newest.and_then(|version| version.config.chaincode(COLLECTOR).cloned());
    let approval = match last_collector_change(&versions) {
        Some((_, since)) => approval(reader, since.from, since.config.collector_component()).await?,
        None => None,
    };
    Ok(CollectorCode { approval, definition })
}

/// Proves the approval of the change that is in force from `from_height`. The deciding approval is in the
/// block at `from_height - 1`.
async fn approval(
    reader: &Arc<Reader>,
    from_height: u64,
    component: Option<Digest>,
) -> Result<Option<CollectorApproval>, BlockReadError> {
    let owned = reader.clone();
    let deciding = reader
        .process
        .blocking(move || deciding_proposal(&owned.chain, from_height, component));
    let Some(id) = deciding.await.map_err(|_| ChainError::Stopped)?? else {
        return Ok(None);
    };
    let record = prove_value(reader, StateKey::proposal(&id)).await?;
    let Some(Ok(proposal)) = record.value.as_deref().map(ProposalRecord::decode) else {
        return Ok(None);
    };
    let owned = reader.clone();
    let approval = reader
        .process
        .blocking(move || with_receipts(&owned.integrity, &proposal, record));
    approval.await.map_err(|_| ChainError::Stopped)?.map(Some)
}

/// Finds the governance proposal that has put `component` in force.
///
/// The candidates are read without proofs. Each proof waits for a final block, and a leader could put a
/// thousand refused approvals into the same block as the real one.
fn deciding_proposal(
    chain: &Chain,
    from_height: u64,
    component: Option<Digest>,
) -> Result<Option<Digest>, BlockReadError> {
    let approved = decided_at(chain, from_height.saturating_sub(1))?;
    let newest = chain.newest();
    for id in approved {
        let record = newest.view.get(&StateKey::proposal(&id))?;
        if let Some(Ok(record)) = record.as_deref().map(ProposalRecord::decode)
            && record.outcome == (ProposalStatus::Active { from_height })
            && record.proposal.collector() == Some(component)
        {
            return Ok(Some(id));
        }
    }
    Ok(None)
}

/// Returns the governance proposals that the calls in the block at `height` approve.
fn decided_at(chain: &Chain, height: u64) -> Result<BTreeSet<Digest>, BlockReadError> {
    let Some((block, _)) = verified_block(chain, height)? else {
        return Err(NoProof::NotFinal(height).into());
    };
    let calls = block
        .proposal
        .envelopes
        .iter()
        .filter_map(|envelope| match &**envelope {
            Envelope::Request(request) => decided_by(&request.call),
            Envelope::Batch(_) => None,
        });
    Ok(calls
        .filter_map(|(id, approves)| approves.then_some(id))
        .collect())
}

fn with_receipts(
    integrity: &Integrity,
    proposal: &ProposalRecord,
    record: StateValueProof,
) -> Result<CollectorApproval, BlockReadError> {
    let mut approvals = Vec::new();
    for vote in proposal.votes.values().filter(|vote| vote.approves) {
        approvals.extend(prove_receipt(integrity, &vote.transaction)?);
    }
    Ok(CollectorApproval { record, approvals })
}
