//! What collectors record by, with proof that the actors have approved it.

use crate::chain::ChainError;
use crate::chain_thread::ChainThread;
use crate::node::Node;
use crate::proofs::{self, NoProof};
use crate::soundness::{Unsound, sound_block};
use e2l_client::blocking;
use e2l_ledger::governance::{ProposalRecord, ProposalStatus, decided_by};
use e2l_ledger::proof::{CollectorApproval, StateValueProof, last_collector_change};
use e2l_ledger::{COLLECTOR, Canonical, ChaincodeDefinition, Digest, Envelope, StateKey};
use std::collections::BTreeSet;
use std::sync::Arc;

/// See the module.
pub struct CollectorCode {
    /// The proof; `None` where the genesis says what is in force.
    pub approval: Option<CollectorApproval>,
    /// Whose component it is; `None` where none is in force.
    pub definition: Option<ChaincodeDefinition>,
}

/// What is in force now.
///
/// # Errors
/// It cannot be read, or not be proven yet.
pub async fn collector_code(node: &Arc<Node>, chain: &ChainThread) -> Result<CollectorCode, Unsound> {
    let versions = node.anchor.versions();
    let newest = versions.last();
    let definition = newest.and_then(|version| version.config.chaincode(COLLECTOR).cloned());
    let approval = match last_collector_change(&versions) {
        Some((_, since)) => approval(node, chain, since.from, since.config.collector_component()).await?,
        None => None,
    };
    Ok(CollectorCode { approval, definition })
}

/// The approval of a change that is in force from a height on. One of the calls in the block before has decided it.
async fn approval(
    node: &Arc<Node>,
    chain: &ChainThread,
    from_height: u64,
    component: Option<Digest>,
) -> Result<Option<CollectorApproval>, Unsound> {
    let reader = node.clone();
    let deciding = blocking(move || deciding_proposal(&reader, from_height, component));
    let Some(id) = deciding.await.map_err(|_| ChainError::Stopped)?? else {
        return Ok(None);
    };
    let record = proofs::state_value(node, chain, StateKey::proposal(&id)).await?;
    let Some(Ok(proposal)) = record.value.as_deref().map(ProposalRecord::decode) else {
        return Ok(None);
    };
    let node = node.clone();
    let approval = blocking(move || with_receipts(&node, &proposal, record));
    approval.await.map_err(|_| ChainError::Stopped)?.map(Some)
}

/// The proposal that has brought this component into force. Nothing is proven here, because a proof waits for a final block, and a
/// leader can put a thousand refused approvals beside the true one.
fn deciding_proposal(
    node: &Node,
    from_height: u64,
    component: Option<Digest>,
) -> Result<Option<Digest>, Unsound> {
    let approved = decided_at(node, from_height.saturating_sub(1))?;
    let newest = node.newest();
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

/// Proposals that a block's calls have approved.
fn decided_at(node: &Node, height: u64) -> Result<BTreeSet<Digest>, Unsound> {
    let Some((block, _)) = sound_block(node, height)? else {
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
    node: &Node,
    proposal: &ProposalRecord,
    record: StateValueProof,
) -> Result<CollectorApproval, Unsound> {
    let mut approvals = Vec::new();
    for vote in proposal.votes.values().filter(|vote| vote.approves) {
        approvals.extend(proofs::receipt(node, &vote.transaction)?);
    }
    Ok(CollectorApproval { record, approvals })
}
