//! Answers another peer's cross-check.

use super::MAX_RUN;
use crate::evidence::signed_proposal;
use crate::node::{Executed, Node};
use e2l_client::wire::{CrossCheckReply, CrossCheckRequest};
use e2l_ledger::{Canonical, SignedProposal};
use e2l_store::StoreError;
use tonic::Status;

/// Names the lowest proposal of this peer that is not among those of the peer with this Raft id. It reads at most
/// [`MAX_RUN`] headers and one proposal without its calls.
///
/// # Errors
/// The request names too many proposals; the store cannot be read.
pub fn answer(node: &Node, asker: u64, request: &CrossCheckRequest) -> Result<CrossCheckReply, Status> {
    let count = request.proposals.len();
    if count > MAX_RUN {
        return Err(Status::invalid_argument(format!(
            "{count} proposals in one question, at most {MAX_RUN}"
        )));
    }
    let found = match count {
        0 => executed(node, &node.newest(), request.height),
        _ => first_other(node, asker, request),
    };
    found.map_err(|error| Status::unavailable(error.to_string()))
}

fn first_other(node: &Node, asker: u64, request: &CrossCheckRequest) -> Result<CrossCheckReply, StoreError> {
    let last = request.height.saturating_add(request.proposals.len() as u64 - 1);
    // In this order: a proposal is withdrawn only after its block has become the newest.
    let run = node.intentions.on_question(asker, last);
    let newest = node.newest();
    for (height, digest) in (request.height..=last).zip(&request.proposals) {
        if height <= newest.header.height {
            if newest
                .view
                .header(height)?
                .is_some_and(|header| header.proposal.0 != **digest)
            {
                return executed(node, &newest, height);
            }
        } else if let Some(place) = run.iter().position(|intended| intended.header.height == height)
            && run[place].header.digest().0 != **digest
        {
            let mut intended = run[place].clone();
            // The leader's certificate may have come with an earlier proposal that is not executed yet.
            let earlier = run[..place]
                .iter()
                .flat_map(|earlier| earlier.certificates.clone());
            intended.certificates.extend(earlier);
            return reply(node, &intended, false);
        }
    }
    Ok(CrossCheckReply::default())
}

fn executed(node: &Node, newest: &Executed, height: u64) -> Result<CrossCheckReply, StoreError> {
    let proposal = newest.view.proposal_statement(height)?;
    proposal.map_or(Ok(CrossCheckReply::default()), |proposal| {
        reply(node, &proposal, true)
    })
}

fn reply(node: &Node, rival: &SignedProposal, executed: bool) -> Result<CrossCheckReply, StoreError> {
    let signed = signed_proposal(node, rival)?;
    Ok(CrossCheckReply {
        rival: signed.map(|signed| signed.encode().into()).unwrap_or_default(),
        executed,
    })
}
