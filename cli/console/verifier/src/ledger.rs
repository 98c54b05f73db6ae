//! Answers questions about blocks, transactions, evidence and the network's configuration.

use crate::page_source::Failure;
use crate::session::{Session, milliseconds};
use e2l_billing::contract::Message;
use e2l_billing::deed_in_words;
use e2l_ledger::event::Event;
use e2l_ledger::governance::{GOVERNANCE, ProposalIndex, ProposalRecord, function};
use e2l_ledger::{Block, Call, Canonical, Digest, StateKey, TransactionResult};
use futures::future::try_join_all;
use serde_json::{Value, json};

/// Maximum number of blocks in one answer.
const MAX_BLOCKS: u32 = 50;
/// Maximum number of transactions that are shown per block.
const MAX_TRANSACTIONS: usize = 200;
/// How many decided governance proposals are shown.
const CLOSED_SHOWN: usize = 5;

/// Returns up to `count` blocks with their transactions, from height `from` downwards.
pub async fn blocks(session: &Session, from: Option<u64>, count: u32, newest: u64) -> Result<Value, Failure> {
    let from = from.unwrap_or(newest).min(newest);
    let mut blocks = Vec::new();
    let heights = (1..=from).rev().take(count.min(MAX_BLOCKS) as usize);
    for (block, proven) in try_join_all(heights.map(|height| session.verifier.block(height))).await? {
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
            if shown.len() == MAX_TRANSACTIONS {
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

/// Returns the network's actors, contracts and governance proposals.
pub async fn network(session: &Session, height: u64) -> Result<Value, Failure> {
    let config = session.verifier.anchor().newest();
    let actors = config.actors.iter().map(|actor| {
        json!({
            "name": actor.name, "votes": actor.suffrage, "peer": actor.peer.as_ref().map(|peer| &peer.address),
        })
    });
    let contracts = config.chaincodes.iter().map(
        |contract| json!({ "name": contract.name, "version": contract.version, "digest": contract.digest }),
    );
    let (index, _) = session.verifier.state_value(&StateKey::proposals()).await?;
    let index = index
        .and_then(|bytes| ProposalIndex::decode(&bytes).ok())
        .unwrap_or_default();
    let mut proposals = Vec::new();
    for id in index
        .open
        .keys()
        .chain(index.closed.iter().rev().take(CLOSED_SHOWN))
    {
        let (record, _) = session.verifier.state_value(&StateKey::proposal(id)).await?;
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
        "network": config.network, "hash": session.verifier.anchor().network(), "actors": actors.collect::<Vec<_>>(),
        "contracts": contracts.collect::<Vec<_>>(), "proposals": proposals,
    }))
}

/// Returns one transaction. The sender of a refused envelope is omitted, because its signature may be
/// invalid.
pub async fn transaction(session: &Session, id: &Digest) -> Result<Value, Failure> {
    let (_, proven) = session.verifier.receipt(id).await?;
    let sender = proven.call.as_ref().map(|_| proven.sender.to_string());
    let mut object = transaction_object(&proven.result, sender.as_ref(), proven.call.as_ref());
    object["height"] = proven.block.header.height.into();
    object["time"] = milliseconds(proven.block.header.time_nano).into();
    Ok(object)
}

fn transaction_object(result: &TransactionResult, sender: Option<&String>, call: Option<&Call>) -> Value {
    json!({ "id": result.id, "code": result.code.as_str(), "sender": sender, "what": call.map(describe) })
}

/// Describes a call for people. The page puts the returned `words` after the name of a `container` or
/// collector, or before the name of a `tariff`.
fn describe(call: &Call) -> Value {
    let (chaincode, function) = (call.chaincode.as_str(), call.function.as_str());
    if (chaincode, function) == (e2l_usage::EVENTS_CONTRACT, "createEvent")
        && let Ok(event) = Event::decode(&call.argument)
    {
        return json!({ "container": event.actor_id, "name": event.attributes.get("name"), "words": event_in_words(&event.action) });
    }
    if (chaincode, function) == (e2l_billing::CHAINCODE, "say")
        && let Ok(Message { issuer, tariff, deed }) = serde_json::from_slice(&call.argument)
    {
        return json!({ "tariff": format!("{issuer}/{tariff}"), "words": deed_in_words(&deed) });
    }
    let words = match (chaincode, function) {
        (GOVERNANCE, function::PROPOSE) => "proposed a change of the network".to_owned(),
        (GOVERNANCE, function::APPROVE) => "approved a change of the network".to_owned(),
        (GOVERNANCE, function::REJECT) => "rejected a change of the network".to_owned(),
        (GOVERNANCE, function::READY) => "is ready for a change of the network".to_owned(),
        (GOVERNANCE, function::CAN_EXECUTE) => "declared which contract engines it can run".to_owned(),
        (GOVERNANCE, function::RESUME) => "signed the resume of the ledger".to_owned(),
        _ => format!("called the function {function} of the contract {chaincode}"),
    };
    json!({ "words": words })
}

fn event_in_words(action: &str) -> String {
    let words = match action {
        "create" => "was created",
        "start" => "started",
        "restart" => "was restarted",
        "pause" => "was paused",
        "unpause" => "was unpaused",
        "update" => "was updated",
        "rename" => "was renamed",
        "kill" => "was sent a signal",
        "oom" => "ran out of memory",
        "die" => "exited",
        "stop" => "was stopped",
        "destroy" | "remove" => "was removed",
        "labels" => "was described again",
        "tasks" => "had its tasks listed",
        "heartbeat" => "sent a heartbeat",
        "inventory" => "listed the running containers",
        "engine" => "described its host",
        "clock" => "reported a difference of clocks",
        "gap" => "has a gap in its record",
        other => return format!("had the event “{other}”"),
    };
    words.to_owned()
}

/// Returns the evidence that the peer has found. Each piece is verified, but the list may be incomplete.
pub async fn evidence(session: &Session) -> Result<Value, Failure> {
    let found = session.verifier.evidence().await?.into_iter();
    Ok(found
        .map(|(_, guilt)| json!({ "guilty": guilt.member.to_string(), "what": guilt.what }))
        .collect())
}
