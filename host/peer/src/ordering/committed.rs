//! Executes the entries that Raft has committed. A leader may lie, so each entry is checked first. An entry
//! that breaks a rule is *void*: every peer skips it, and it does not become a block.

use super::Ordering;
use super::backdating::report_backdated;
use crate::chain::{BlockExecutor, Chain, ChainError, ordered_at};
use crate::intake::inspect;
use e2l_consensus::{Committed, OrderedAt};
use e2l_core::{Group, Refusal, Source};
use e2l_execution::VoidProposal;
use e2l_ledger::{Canonical, InspectedProposal, PackedProposal, PackedProposalError};
use std::sync::Arc;

/// Why a committed block proposal does not become a block.
#[derive(Debug, thiserror::Error)]
pub enum Void {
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

/// Checks that each envelope's calls match its signed header. Otherwise a leader could give each peer
/// different calls, or cause an honest sender's batch to be refused.
pub fn check_calls(inspected: &InspectedProposal) -> Result<(), Void> {
    match inspected.inspections.iter().all(|envelope| envelope.described) {
        true => Ok(()),
        false => Err(Void::Calls),
    }
}

/// Executes a Raft group's committed entries. An entry waits while too many earlier blocks are not final.
/// Never returns if the peer halts or stops first.
///
/// # Errors
/// The store or the execution engine failed. The peer must stop.
pub async fn execute_committed(
    ordering: &Arc<Ordering>,
    group: Group,
    mut entries: Vec<Committed>,
) -> Result<(), ChainError> {
    loop {
        let (mut progress, owned) = (ordering.peers.chain.agreement.watch(), ordering.clone());
        let executed = ordering
            .peers
            .executor
            .run(move |executor| apply(&owned, executor, group, entries));
        entries = executed.await.map_err(|_| ChainError::Stopped)??;
        if entries.is_empty() {
            return Ok(());
        }
        // The chain has the sender, so the channel stays open.
        let _ = progress.changed().await;
    }
}

/// Executes entries until one must wait, either for earlier blocks to become final or because the peer is
/// stopping. Returns the remaining entries.
fn apply(
    ordering: &Ordering,
    executor: &mut BlockExecutor,
    group: Group,
    entries: Vec<Committed>,
) -> Result<Vec<Committed>, ChainError> {
    let chain = &ordering.peers.chain;
    let mut entries = entries.into_iter();
    while let Some(entry) = entries.next() {
        let is_open = match chain.agreement.may_execute(Source::Raft(group)) {
            // An executed block has changed the configuration and so ended this Raft group. The group's later
            // entries are skipped.
            Err(Refusal::OtherGroup) => break,
            allowed => allowed.is_ok() && !ordering.peers.process.shutdown.has_begun(),
        };
        let (ordered, Some(bytes)) = (entry.ordered, &entry.proposal) else {
            continue;
        };
        if !is_open && !is_executed(chain, bytes) {
            return Ok([entry].into_iter().chain(entries).collect());
        }
        match judge(ordering, executor, bytes, ordered)? {
            Ok(inspected) => {
                report_backdated(&ordering.peers, &inspected.proposal);
                executor.execute(inspected)?;
                continue;
            }
            // After a restore, the ledger is ahead of Raft, so Raft delivers proposals that are already
            // executed.
            Err(_) if is_executed(chain, bytes) => {
                tracing::debug!(%ordered, "a committed proposal is executed already")
            }
            Err(why) => tracing::warn!(%ordered, %why, "a committed proposal is void: no block comes of it"),
        }
        ordering.intake.pool.unpropose();
    }
    Ok(Vec::new())
}

/// Returns whether this peer has already executed the height of the block proposal in `bytes`.
fn is_executed(chain: &Chain, bytes: &[u8]) -> bool {
    PackedProposal::decode(bytes).is_ok_and(|packed| packed.header.height <= chain.newest().header.height)
}

/// Decodes and validates an entry's block proposal as the next block. The inner error says why it is void.
fn judge(
    ordering: &Ordering,
    executor: &BlockExecutor,
    bytes: &[u8],
    appended: OrderedAt,
) -> Result<Result<InspectedProposal, Void>, ChainError> {
    let limits = &executor.config().limits;
    // A cached inspection is used only if the limits are unchanged, because every peer must reach the same
    // verdict.
    let inspected = match ordering.proposals.take(bytes) {
        Some(kept) if kept.limits == *limits => kept.inspected,
        _ => match inspect(&ordering.intake, bytes, limits) {
            Ok(inspected) => inspected,
            Err(error) => return Ok(Err(error.into())),
        },
    };
    let checked = executor.check(&inspected.proposal)?.map_err(Void::from);
    let checked = checked.and_then(|()| check_calls(&inspected));
    Ok(checked
        .and_then(|()| check_entry(&ordering.peers.chain, &inspected, appended))
        .map(|()| inspected))
}

/// Checks that a block proposal was signed for its position in the Raft log, and that this position follows
/// the newest block's.
fn check_entry(chain: &Chain, inspected: &InspectedProposal, appended: OrderedAt) -> Result<(), Void> {
    let (signed, newest) = (
        ordered_at(&chain.anchor, &inspected.proposal.header),
        chain.newest().ordered,
    );
    if signed != appended {
        return Err(Void::Entry { signed, appended });
    }
    if !signed.follows(&newest) {
        return Err(Void::Behind { signed, newest });
    }
    Ok(())
}
