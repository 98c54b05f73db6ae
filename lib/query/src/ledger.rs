//! Answers questions about blocks, transactions, evidence and the network's configuration.

use crate::error::QueryResult;
use crate::json::{self, Time};
use crate::reader::Reader;
use e2l_billing::contract::Message;
use e2l_billing::deed_in_words;
use e2l_ledger::event::Event;
use e2l_ledger::governance::{GOVERNANCE, ProposalIndex, ProposalRecord, function};
use e2l_ledger::{
    Block, Call, Canonical, ChaincodeDefinition, Digest, Member, StateKey, Suffrage, TransactionResult,
};
use e2l_reader::Source;
use futures::future::try_join_all;
use serde::Serialize;

/// Maximum number of blocks in one answer.
const MAX_BLOCKS: u32 = 50;
/// Maximum number of transactions that are shown per block.
const MAX_TRANSACTIONS: usize = 200;
/// How many decided governance proposals are shown.
const CLOSED_SHOWN: usize = 5;

/// Consecutive final blocks.
#[derive(Debug, Clone, Serialize)]
pub struct Blocks {
    /// The blocks, highest first.
    pub blocks: Vec<BlockSummary>,
    /// The newest final height.
    pub newest: u64,
}

/// A final block.
#[derive(Debug, Clone, Serialize)]
pub struct BlockSummary {
    /// The block's height.
    pub height: u64,
    /// The block's time.
    pub time: Time,
    /// The digest of its header.
    pub block: Digest,
    /// The digest of the header before it.
    pub previous: Digest,
    /// The actor whose peer has proposed it.
    pub leader: String,
    /// That leader's Raft term.
    pub term: u64,
    /// The actors who have signed it.
    pub endorsed_by: Vec<String>,
    /// How many actors vote at its height.
    pub voters: usize,
    /// Whether it resumes the ledger.
    pub is_resume: bool,
    /// The number of its transactions.
    pub transactions: u32,
    /// Its first 200 transactions.
    pub shown: Vec<Transaction>,
}

/// A transaction and its outcome.
#[derive(Debug, Clone, Serialize)]
pub struct Transaction {
    /// The transaction's id.
    pub id: Digest,
    /// Its validation code.
    pub code: &'static str,
    /// The member who has signed it; `None` for a refused envelope, whose signature may be invalid.
    pub sender: Option<String>,
    /// Its call, if the ledger has it.
    pub what: Option<CallSummary>,
}

/// A transaction and its place on the ledger.
#[derive(Debug, Clone, Serialize)]
pub struct IncludedTransaction {
    /// The transaction.
    #[serde(flatten)]
    pub transaction: Transaction,
    /// The height of its block.
    pub height: u64,
    /// The time of its block.
    pub time: Time,
}

/// A call, described for people.
#[derive(Debug, Clone, Serialize)]
#[serde(untagged)]
pub enum CallSummary {
    /// A collector has recorded an event.
    Event {
        /// The id of the container, service or collector.
        container: String,
        /// Its name, if the event has one.
        name: Option<String>,
        /// The words that follow the name.
        words: String,
    },
    /// An actor has said something about a tariff.
    Tariff {
        /// The tariff's name, as `ISSUER/NAME`.
        tariff: String,
        /// The words that precede the name.
        words: String,
    },
    /// Any other call.
    Other {
        /// The sender's action.
        words: String,
    },
}

/// The current configuration, and the governance proposals.
#[derive(Debug, Clone, Serialize)]
pub struct Network {
    /// The network's name.
    pub network: String,
    /// The digest that identifies the network.
    pub hash: Digest,
    /// The actors.
    pub actors: Vec<Actor>,
    /// The deployed contracts.
    pub contracts: Vec<ChaincodeDefinition>,
    /// The open proposals, then the five most recently decided ones.
    pub proposals: Vec<Proposal>,
}

/// An actor of the network.
#[derive(Debug, Clone, Serialize)]
pub struct Actor {
    /// The actor's name.
    pub name: String,
    /// Whether its peer votes.
    pub votes: Suffrage,
    /// The address of its peer, if it has one.
    pub peer: Option<String>,
}

/// A governance proposal.
#[derive(Debug, Clone, Serialize)]
pub struct Proposal {
    /// The proposal's id.
    pub id: Digest,
    /// The administrator who has proposed it.
    #[serde(serialize_with = "json::text")]
    pub proposer: Member,
    /// The proposer's note.
    pub note: String,
    /// Each change in words.
    pub changes: Vec<String>,
    /// The votes so far.
    pub votes: Vec<Ballot>,
    /// Whether it can still be voted on.
    pub is_open: bool,
    /// Its status in words.
    pub status: String,
}

/// An actor's vote on a proposal.
#[derive(Debug, Clone, Serialize)]
pub struct Ballot {
    /// The actor's name.
    pub actor: String,
    /// Whether it approves.
    pub approves: bool,
}

/// A proven pair of contradictory signatures.
#[derive(Debug, Clone, Serialize)]
pub struct Evidence {
    /// The member who has signed both.
    #[serde(serialize_with = "json::text")]
    pub guilty: Member,
    /// The contradiction in words.
    pub what: String,
}

impl<S: Source> Reader<'_, S> {
    /// Returns up to `count` blocks, and at most 50, from height `from` downwards. `newest` is the
    /// [newest height](Self::newest_height).
    pub async fn blocks(&self, from: Option<u64>, count: u32, newest: u64) -> QueryResult<Blocks, S> {
        let from = from.unwrap_or(newest).min(newest);
        let mut blocks = Vec::new();
        let heights = (1..=from).rev().take(count.min(MAX_BLOCKS) as usize);
        for (block, proven) in try_join_all(heights.map(|height| self.verifier.block(height))).await? {
            let (header, proposed) = (&block.header, &block.proposal.header);
            blocks.push(BlockSummary {
                height: header.height,
                time: Time(header.time_nano),
                block: header.digest(),
                previous: header.previous,
                leader: proposed.leader.actor.clone(),
                term: proposed.term,
                endorsed_by: proven.endorsed_by,
                voters: proven.voters,
                is_resume: block.proposal.is_resume(),
                transactions: header.transactions,
                shown: transactions(&block),
            });
        }
        Ok(Blocks { blocks, newest })
    }

    /// Returns one transaction.
    pub async fn transaction(&self, id: &Digest) -> QueryResult<IncludedTransaction, S> {
        let (_, proven) = self.verifier.receipt(id).await?;
        let sender = proven.call.as_ref().map(|_| proven.sender.to_string());
        Ok(IncludedTransaction {
            transaction: transaction(&proven.result, sender, proven.call.as_ref()),
            height: proven.block.header.height,
            time: Time(proven.block.header.time_nano),
        })
    }

    /// Returns the network's actors, contracts and governance proposals. `newest` is the
    /// [newest height](Self::newest_height).
    pub async fn network(&self, newest: u64) -> QueryResult<Network, S> {
        let config = self.verifier.anchor().newest();
        let actors = Vec::from_iter(config.actors.iter().map(|actor| Actor {
            name: actor.name.clone(),
            votes: actor.suffrage,
            peer: actor.peer.as_ref().map(|peer| peer.address.clone()),
        }));
        let (index, _) = self.verifier.state_value(&StateKey::proposals()).await?;
        let index = index
            .and_then(|bytes| ProposalIndex::decode(&bytes).ok())
            .unwrap_or_default();
        let mut proposals = Vec::new();
        for id in index
            .open
            .keys()
            .chain(index.closed.iter().rev().take(CLOSED_SHOWN))
        {
            let (record, _) = self.verifier.state_value(&StateKey::proposal(id)).await?;
            let Some(record) = record.and_then(|bytes| ProposalRecord::decode(&bytes).ok()) else {
                continue;
            };
            let (changes, votes) = (record.proposal.changes.iter(), record.votes.iter());
            let votes = votes.map(|(actor, vote)| Ballot {
                actor: actor.clone(),
                approves: vote.approves,
            });
            proposals.push(Proposal {
                id: *id,
                proposer: record.proposer.clone(),
                note: record.proposal.note.clone(),
                changes: changes.map(|proposed| proposed.change.to_string()).collect(),
                votes: votes.collect(),
                is_open: record.is_open(newest),
                status: record.status_at(newest).to_string(),
            });
        }
        Ok(Network {
            network: config.network.clone(),
            hash: *self.verifier.anchor().network(),
            actors,
            contracts: config.chaincodes.clone(),
            proposals,
        })
    }

    /// Returns the evidence that the peer has found. Each piece is verified, but the list may be incomplete.
    pub async fn evidence(&self) -> QueryResult<Vec<Evidence>, S> {
        let found = self.verifier.evidence().await?.into_iter();
        Ok(found
            .map(|(_, guilt)| Evidence {
                guilty: guilt.member,
                what: guilt.what,
            })
            .collect())
    }
}

fn transactions(block: &Block) -> Vec<Transaction> {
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
            shown.push(transaction(
                result,
                (!outcome.refused).then(|| sender.clone()),
                call,
            ));
        }
    }
    shown
}

fn transaction(result: &TransactionResult, sender: Option<String>, call: Option<&Call>) -> Transaction {
    Transaction {
        id: result.id,
        code: result.code.as_str(),
        sender,
        what: call.map(describe),
    }
}

fn describe(call: &Call) -> CallSummary {
    let (chaincode, function) = (call.chaincode.as_str(), call.function.as_str());
    if (chaincode, function) == (e2l_usage::EVENTS_CONTRACT, "createEvent")
        && let Ok(event) = Event::decode(&call.argument)
    {
        return CallSummary::Event {
            name: event.attributes.get("name").cloned(),
            words: event_in_words(&event.action),
            container: event.actor_id,
        };
    }
    if (chaincode, function) == (e2l_billing::CHAINCODE, "say")
        && let Ok(Message { issuer, tariff, deed }) = serde_json::from_slice(&call.argument)
    {
        return CallSummary::Tariff {
            tariff: format!("{issuer}/{tariff}"),
            words: deed_in_words(&deed),
        };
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
    CallSummary::Other { words }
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
