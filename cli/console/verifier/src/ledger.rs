//! Blocks, and how the network is set up.

use crate::page_source::Failure;
use crate::question::milliseconds;
use crate::reading::Desk;
use e2l_ledger::event::Event;
use e2l_ledger::governance::{ProposalIndex, ProposalRecord};
use e2l_ledger::{Block, Call, Canonical, Digest, StateKey, TransactionResult};
use futures::future::try_join_all;
use serde_json::{Value, json};

/// Most blocks of an answer.
const MOST_BLOCKS: u32 = 50;
/// Most transactions of a block that are shown.
const MOST_TRANSACTIONS: usize = 200;
/// Decided proposals that are shown.
const CLOSED_SHOWN: usize = 5;

/// Blocks one below the other, each with its transactions.
pub async fn blocks(desk: &Desk, from: Option<u64>, count: u32, newest: u64) -> Result<Value, Failure> {
    let from = from.unwrap_or(newest).min(newest);
    let mut blocks = Vec::new();
    let heights = (1..=from).rev().take(count.min(MOST_BLOCKS) as usize);
    for (block, proven) in try_join_all(heights.map(|height| desk.verifier.block(height))).await? {
        let height = block.header.height;
        blocks.push(json!({
            "height": height, "time": milliseconds(block.header.time_nano), "block": block.header.digest(),
            "previous": block.header.previous, "leader": block.proposal.header.leader.actor, "term": block.proposal.header.term,
            "transactions": block.header.transactions, "endorsed_by": proven.endorsed_by, "voters": proven.voters,
            "is_resume": block.proposal.is_resume(), "shown": transactions(&block),
        }));
    }
    Ok(json!({ "blocks": blocks, "newest": newest }))
}

fn transactions(block: &Block) -> Vec<Value> {
    let mut shown = Vec::new();
    for outcome in block.outcomes() {
        let sender = outcome.envelope.sender().to_string();
        let calls = outcome
            .envelope
            .calls()
            .iter()
            .map(Some)
            .chain(std::iter::repeat(None));
        for (result, call) in outcome.results.iter().zip(calls) {
            if shown.len() == MOST_TRANSACTIONS {
                return shown;
            }
            shown.push(transaction_object(
                result,
                (!outcome.refused).then_some(&sender),
                call,
            ));
        }
    }
    shown
}

/// Who takes part, what executes, and what is proposed.
pub async fn network(desk: &Desk, height: u64) -> Result<Value, Failure> {
    let config = desk.verifier.anchor().newest();
    let actors = config.actors.iter().map(|actor| {
        json!({
            "name": actor.name, "votes": actor.suffrage, "peer": actor.peer.as_ref().map(|peer| &peer.address),
        })
    });
    let contracts = config.chaincodes.iter().map(
        |contract| json!({ "name": contract.name, "version": contract.version, "digest": contract.digest }),
    );
    let (index, _) = desk.verifier.state_value(&StateKey::proposals()).await?;
    let index = index
        .and_then(|bytes| ProposalIndex::decode(&bytes).ok())
        .unwrap_or_default();
    let mut proposals = Vec::new();
    for id in index
        .open
        .keys()
        .chain(index.closed.iter().rev().take(CLOSED_SHOWN))
    {
        let (record, _) = desk.verifier.state_value(&StateKey::proposal(id)).await?;
        let Some(record) = record.and_then(|bytes| ProposalRecord::decode(&bytes).ok()) else {
            continue;
        };
        let changes = record
            .proposal
            .changes
            .iter()
            .map(|proposed| proposed.change.to_string());
        let votes = record
            .votes
            .iter()
            .map(|(actor, vote)| json!({ "actor": actor, "approves": vote.approves }));
        proposals.push(json!({
            "id": id, "proposer": record.proposer.to_string(), "note": record.proposal.note,
            "changes": changes.collect::<Vec<_>>(), "votes": votes.collect::<Vec<_>>(), "is_open": record.is_open(height),
            "status": record.status_at(height).to_string(),
        }));
    }
    Ok(json!({
        "network": config.network, "hash": desk.verifier.anchor().network(), "actors": actors.collect::<Vec<_>>(),
        "contracts": contracts.collect::<Vec<_>>(), "proposals": proposals,
    }))
}

fn is_event(call: &Call) -> bool {
    call.chaincode == e2l_reader::EVENTS_CONTRACT && call.function == "createEvent"
}

/// One transaction. A refused envelope has no sender: its signature may be the reason for the refusal.
pub async fn transaction(desk: &Desk, id: &Digest) -> Result<Value, Failure> {
    let (_, proven) = desk.verifier.receipt(id).await?;
    let sender = proven.call.as_ref().map(|_| proven.sender.to_string());
    let mut object = transaction_object(&proven.result, sender.as_ref(), proven.call.as_ref());
    object["height"] = proven.block.header.height.into();
    object["time"] = milliseconds(proven.block.header.time_nano).into();
    Ok(object)
}

fn transaction_object(result: &TransactionResult, sender: Option<&String>, call: Option<&Call>) -> Value {
    let event = call
        .filter(|call| is_event(call))
        .and_then(|call| Event::decode(&call.argument).ok());
    json!({
        "id": result.id, "code": result.code.as_str(), "sender": sender, "chaincode": call.map(|call| &call.chaincode),
        "function": call.map(|call| &call.function), "action": event.as_ref().map(|event| &event.action),
        "subject": event.as_ref().map(|event| &event.actor_id), "name": event.as_ref().and_then(|event| event.attributes.get("name")),
    })
}

/// The contradictions that the peer has found. Each is proven; that there are no others is the peer's word.
pub async fn evidence(desk: &Desk) -> Result<Value, Failure> {
    let found = desk.verifier.evidence().await?.into_iter();
    Ok(found
        .map(|(_, guilt)| json!({ "guilty": guilt.member.to_string(), "what": guilt.what }))
        .collect())
}
