//! Answers another peer's cross-check. A late answer counts as none, so nothing that a leader puts into a block may delay it.

use super::MAX_RUN;
use crate::evidence::signed_proposal;
use crate::node::Node;
use bytes::Bytes;
use e2l_client::blocking;
use e2l_client::wire::{CrossCheckReply, CrossCheckRequest};
use e2l_ledger::proof::Signed;
use e2l_ledger::{Canonical, Digest, ProposalHeader};
use e2l_store::StoreError;
use std::sync::Arc;
use std::time::Instant;
use tonic::Status;

/// Answers the call of the peer with this Raft id.
///
/// # Errors
/// The request names too many proposals; the store cannot be read.
pub async fn answer(
    node: &Arc<Node>,
    asker: u64,
    request: CrossCheckRequest,
) -> Result<CrossCheckReply, Status> {
    let question = node.relay.on_incoming(asker, request.answer, Instant::now());
    Ok(CrossCheckReply {
        question: question.filter(|_| request.height == 0),
        ..find_rival(node, asker, request.height, &request.proposals).await?
    })
}

/// Names the lowest proposal of this peer that is not among those of the peer with this Raft id. It reads at most
/// [`MAX_RUN`] headers. For an older block it also reads the proposal without its calls, on one of the caller's threads.
pub(super) async fn find_rival(
    node: &Arc<Node>,
    asker: u64,
    first: u64,
    proposals: &[Bytes],
) -> Result<CrossCheckReply, Status> {
    let count = proposals.len();
    if count > MAX_RUN {
        return Err(Status::invalid_argument(format!(
            "{count} proposals in one question, at most {MAX_RUN}"
        )));
    }
    let last = first.saturating_add(count.saturating_sub(1) as u64);
    node.intentions.on_sign_of_life(asker);
    let digests = (first..=last).zip(proposals);
    let digests = digests.filter_map(|(height, digest)| Some((height, Digest(digest[..].try_into().ok()?))));
    node.intentions.on_question(asker, digests.collect());
    for (place, height) in (first..=last).enumerate() {
        // In this order: a proposal is never withdrawn between the two steps because it was executed.
        let intended = node.intentions.at(height);
        let executed = executed_at(node, height).map_err(unreadable)?;
        let own = executed.or(intended
            .as_ref()
            .filter(|_| count > 0)
            .map(|intended| intended.digest));
        let Some(own) = own else { break };
        if proposals.get(place).is_some_and(|asked| **asked == own.0) {
            continue;
        }
        let rival = match intended.filter(|intended| intended.digest == own) {
            Some(intended) => Some(intended.signed.clone()),
            None => stored(node.clone(), height).await?,
        };
        return Ok(CrossCheckReply {
            rival: rival.map(|rival| rival.encode().into()).unwrap_or_default(),
            executed: executed.is_some(),
            question: None,
        });
    }
    Ok(CrossCheckReply::default())
}

/// Digest of the proposal that was executed at a height.
fn executed_at(node: &Node, height: u64) -> Result<Option<Digest>, StoreError> {
    let header = node.newest().view.header(height)?;
    Ok(header.filter(|_| height > 0).map(|header| header.proposal))
}

async fn stored(node: Arc<Node>, height: u64) -> Result<Option<Signed<ProposalHeader>>, Status> {
    let read = blocking(move || match node.newest().view.proposal_statement(height)? {
        Some(proposal) => signed_proposal(&node, &proposal),
        None => Ok(None),
    });
    read.await.map_err(unreadable)?.map_err(unreadable)
}

fn unreadable(error: impl std::fmt::Display) -> Status {
    Status::unavailable(error.to_string())
}
