//! The gRPC service `Ledger`: submission, queries, proofs and status.

use super::access::{Action, authorize, permit};
use super::collectors::collectors_reply;
use super::errors::{internal, read_error_status};
use super::events::event_stream;
use super::query::checked_query;
use super::records::{evidence, incidents};
use super::submit::Submission;
use crate::chain::{
    BlockReadError, Chain, Executed, Finalized, config_changes, is_valid_vote, verified_block,
};
use crate::evidence::signed_batch;
use crate::intake::Intake;
use crate::integrity::Integrity;
use crate::reading::{
    Reader, checked_head, collector_code, newest_value, prove_ancestry, prove_log_pages, prove_receipt,
    prove_sender_head, prove_value,
};
use crate::sync::Peers;
use crate::watch::{Monitor, status};
use bytes::Bytes;
use e2l_execution::QueryCall;
use e2l_ledger::{Canonical, Digest, Envelope, InvalidName, Member, SenderHead, StateKey};
use e2l_transport::wire::ledger_server::Ledger;
use e2l_transport::wire::refusal::Reason;
use e2l_transport::wire::{
    Chaincode, ChaincodeFunction, ChaincodesReply, ChaincodesRequest, CollectorCodeReply,
    CollectorCodeRequest, CollectorsReply, CollectorsRequest, ConfigChangesReply, ConfigChangesRequest,
    EventsReply, EventsRequest, EvidenceReply, EvidenceRequest, GetAncestryReply, GetAncestryRequest,
    GetBlockReply, GetBlockRequest, GetLogPageReply, GetLogPageRequest, GetReceiptReply, GetReceiptRequest,
    GetStateReply, GetStateRequest, IncidentsReply, IncidentsRequest, QueryReply, QueryRequest,
    SenderHeadReply, SenderHeadRequest, StatusReply, StatusRequest, SubmitReply, SubmitRequest,
};
use e2l_transport::{halted, refusal, refusal_status, spawn_for_call};
use futures::stream::BoxStream;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio_stream::wrappers::ReceiverStream;
use tonic::{Request, Response, Status, Streaming};

/// Most height ranges in an ancestry proof, and most headers in each range.
const MAX_RANGES: usize = 4;
const MAX_HEADERS: u32 = 4096;
/// Most container and service ids in an event filter.
const MAX_IDS: usize = 4096;
/// How long a query waits for its requested height to become final.
const HEIGHT_WAIT: Duration = Duration::from_secs(5);
/// Shortest accepted prefix of a transaction id, in bytes.
const MIN_PREFIX_BYTES: usize = 4;

/// Implements the gRPC service `Ledger`.
pub struct LedgerApi {
    /// The chain that is served.
    pub chain: Arc<Chain>,
    /// Makes proofs and runs queries.
    pub reader: Arc<Reader>,
    /// Receives reports of damaged records.
    pub integrity: Arc<Integrity>,
    /// Provides the status.
    pub monitor: Arc<Monitor>,
    /// Admits submitted envelopes.
    pub intake: Arc<Intake>,
    /// Used to check that the peer of an actor that is about to become a voter can be reached.
    pub peers: Arc<Peers>,
}

impl LedgerApi {
    /// Resolves a unique prefix of a transaction id.
    async fn resolve_id_prefix(&self, start: Bytes) -> Result<Digest, Status> {
        if !(MIN_PREFIX_BYTES..32).contains(&start.len()) {
            return Err(Status::invalid_argument(format!(
                "a transaction id has 32 bytes, and a prefix of one at least {MIN_PREFIX_BYTES}, not {}",
                start.len()
            )));
        }
        let chain = self.chain.clone();
        let found = self
            .chain
            .process
            .blocking(move || chain.store.view().transactions_beginning(&start, 2))
            .await;
        let found = found.map_err(|error| internal(&error))?;
        match found
            .map_err(|error| read_error_status(&self.integrity, error.into()))?
            .as_slice()
        {
            [only] => Ok(*only),
            [] => Err(Status::not_found(
                "this peer knows no transaction whose id starts with these digits",
            )),
            _ => Err(Status::invalid_argument(
                "several transaction ids start with these digits: give more digits",
            )),
        }
    }

    fn finalized(&self) -> Result<Finalized, Status> {
        self.chain.finalized().ok_or_else(|| {
            refusal_status(&refusal(
                Reason::Unavailable,
                "this peer has started and waits for other peers to confirm its newest block: try again, or ask \
                 another peer",
            ))
        })
    }

    /// Refuses a read of the present state if this peer has halted. Its proofs would verify, but the ledger
    /// may have gone on without it. Its blocks stay readable, for audits and resumes.
    fn refuse_if_halted(&self) -> Result<(), Status> {
        match self.chain.agreement.is_halted() {
            false => Ok(()),
            true => Err(refusal_status(&halted(&self.chain.me.member().actor))),
        }
    }

    /// Returns the snapshot of a recent final height, waiting briefly for it. Height 0 means the newest.
    async fn final_at(&self, height: u64) -> Result<Arc<Executed>, Status> {
        let newest = self.finalized()?.at;
        if height == 0 {
            return Ok(newest);
        }
        let mut finalized = self.chain.watch_finalized();
        let reached = finalized.wait_for(|known| {
            known
                .as_ref()
                .is_some_and(|known| known.at.header.height >= height)
        });
        // Ignore a timeout: the lookup below then finds no snapshot, and reports the error.
        let _ = tokio::time::timeout(HEIGHT_WAIT, reached).await;
        self.chain.heights.final_at(height).ok_or_else(|| {
            refusal_status(&refusal(
                Reason::Unavailable,
                format!(
                    "this peer cannot answer as of height {height}: its newest final height is {}, and it keeps only \
                     the last ones: ask as of another height",
                    newest.header.height
                ),
            ))
        })
    }
}

fn head_reply(head: &SenderHead, height: u64) -> SenderHeadReply {
    SenderHeadReply {
        incarnation: head.incarnation,
        sequence: head.sequence,
        digest: head.digest.0.to_vec().into(),
        height,
        ..SenderHeadReply::default()
    }
}

/// Returns the signed header of `sender`'s last batch in the pool, or empty bytes if there is none. The
/// sender needs it if it has forgotten that it signed that batch.
fn waiting_batch(intake: &Intake, sender: &Member) -> bytes::Bytes {
    let Some(pooled) = intake.pool.last_of(sender) else {
        return bytes::Bytes::new();
    };
    match &*pooled.envelope {
        Envelope::Batch(batch) => signed_batch((batch, &pooled.certificate)).encode().into(),
        Envelope::Request(_) => bytes::Bytes::new(),
    }
}

#[tonic::async_trait]
impl Ledger for LedgerApi {
    type SubmitStream = ReceiverStream<Result<SubmitReply, Status>>;
    type EventsStream = BoxStream<'static, Result<EventsReply, Status>>;

    async fn submit(
        &self,
        request: Request<Streaming<SubmitRequest>>,
    ) -> Result<Response<Self::SubmitStream>, Status> {
        let certificate = authorize(&self.chain, &request, Action::Submit)?;
        let (replies, receiver) = mpsc::channel(1);
        let (intake, integrity) = (self.intake.clone(), self.integrity.clone());
        let submission = Submission {
            intake,
            integrity,
            certificate,
            replies,
        };
        spawn_for_call(submission.serve(self.peers.clone(), request.into_inner()));
        Ok(Response::new(ReceiverStream::new(receiver)))
    }

    async fn sender_head(
        &self,
        request: Request<SenderHeadRequest>,
    ) -> Result<Response<SenderHeadReply>, Status> {
        let certificate = authorize(&self.chain, &request, Action::Ask)?;
        let SenderHeadRequest { sender: named, prove } = request.into_inner();
        let sender = if named.is_empty() {
            certificate.member().clone()
        } else {
            parse_member(&named)?
        };
        // Read the pool before the ledger, so that a batch that is executed in between is not missed.
        let waiting = waiting_batch(&self.intake, &sender);
        // An empty ledger has no block with which to prove the sender's last batch.
        if prove && self.chain.newest().header.height > 0 {
            let proven = prove_sender_head(&self.reader, sender).await;
            let proven = proven.map_err(|error| read_error_status(&self.integrity, error.into()))?;
            let reply = head_reply(&proven.head, proven.finality.header.height);
            return Ok(Response::new(SenderHeadReply {
                proof: proven.encode().into(),
                waiting,
                ..reply
            }));
        }
        let head = checked_head(&self.reader, &sender).await;
        let (height, head) = head.map_err(|error| read_error_status(&self.integrity, error.into()))?;
        Ok(Response::new(SenderHeadReply {
            waiting,
            ..head_reply(&head, height)
        }))
    }

    async fn events(&self, request: Request<EventsRequest>) -> Result<Response<Self::EventsStream>, Status> {
        authorize(&self.chain, &request, Action::Read)?;
        self.refuse_if_halted()?;
        self.finalized()?;
        let filter = request.get_ref().filter.as_ref();
        if filter.is_some_and(|filter| filter.container_ids.len() + filter.service_ids.len() > MAX_IDS) {
            return Err(Status::invalid_argument(format!(
                "a filter may name at most {MAX_IDS} ids"
            )));
        }
        Ok(Response::new(event_stream(
            self.integrity.clone(),
            request.into_inner(),
        )))
    }

    async fn query(&self, request: Request<QueryRequest>) -> Result<Response<QueryReply>, Status> {
        let certificate = authorize(&self.chain, &request, Action::Read)?;
        self.refuse_if_halted()?;
        let QueryRequest {
            chaincode,
            function,
            argument,
            at_height,
        } = request.into_inner();
        let at = self.final_at(at_height).await?;
        let call = QueryCall {
            chaincode,
            function,
            argument: argument.to_vec(),
        };
        let member = certificate.member().clone();
        let output = checked_query(&self.reader, &at, member, call).await?;
        Ok(Response::new(QueryReply {
            output: output.into(),
            height: at.header.height,
            time_nano: at.header.time_nano,
            header: at.header.digest().0.to_vec().into(),
        }))
    }

    async fn get_block(&self, request: Request<GetBlockRequest>) -> Result<Response<GetBlockReply>, Status> {
        authorize(&self.chain, &request, Action::Read)?;
        let at = self.finalized()?.at;
        let height = request.into_inner().height;
        if height > at.header.height {
            self.refuse_if_halted()?;
        }
        if height == 0 || height > at.header.height {
            let message = format!(
                "there is no block {height}: final heights are 1 to {}",
                at.header.height
            );
            return Err(Status::not_found(message));
        }
        let chain = self.chain.clone();
        let reply = self
            .chain
            .process
            .blocking(move || block_reply(&chain, height))
            .await;
        let reply = reply.map_err(|error| internal(&error))?;
        let reply = reply.map_err(|error| read_error_status(&self.integrity, error))?;
        reply
            .map(Response::new)
            .ok_or_else(|| Status::not_found(format!("block {height} is not here")))
    }

    async fn get_receipt(
        &self,
        request: Request<GetReceiptRequest>,
    ) -> Result<Response<GetReceiptReply>, Status> {
        authorize(&self.chain, &request, Action::Read)?;
        self.finalized()?;
        let id = request.into_inner().transaction_id;
        let id = match <[u8; 32]>::try_from(id.as_ref()) {
            Ok(id) => Digest(id),
            Err(_) => self.resolve_id_prefix(id).await?,
        };
        let integrity = self.integrity.clone();
        let found = self
            .chain
            .process
            .blocking(move || prove_receipt(&integrity, &id))
            .await;
        let found = found.map_err(|error| internal(&error))?;
        let found = found.map_err(|error| read_error_status(&self.integrity, error))?;
        let receipt = found.ok_or_else(|| match self.chain.agreement.is_halted() {
            true => Status::unavailable("this peer has halted, and may lack that transaction: ask another"),
            false => Status::not_found(format!("this peer knows no final transaction with the id {id}")),
        })?;
        Ok(Response::new(GetReceiptReply {
            receipt: receipt.encode().into(),
        }))
    }

    async fn get_log_page(
        &self,
        request: Request<GetLogPageRequest>,
    ) -> Result<Response<GetLogPageReply>, Status> {
        authorize(&self.chain, &request, Action::Read)?;
        self.refuse_if_halted()?;
        let GetLogPageRequest {
            chaincode,
            log,
            from,
            limit,
            more_logs,
        } = request.into_inner();
        if self.chain.config().chaincode(&chaincode).is_none() {
            return Err(Status::not_found(format!("no chaincode `{chaincode}` is active")));
        }
        let logs = std::iter::once(log).chain(more_logs).map(Vec::from);
        let pages = prove_log_pages(&self.reader, chaincode, logs, from, limit as usize).await;
        let pages = pages.map_err(|error| read_error_status(&self.integrity, error.into()))?;
        let mut proofs = pages.iter().map(|page| Bytes::from(page.encode()));
        Ok(Response::new(GetLogPageReply {
            proof: proofs.next().unwrap_or_default(),
            more_proofs: proofs.collect(),
        }))
    }

    async fn get_ancestry(
        &self,
        request: Request<GetAncestryRequest>,
    ) -> Result<Response<GetAncestryReply>, Status> {
        authorize(&self.chain, &request, Action::Read)?;
        let asked = request.into_inner().ranges;
        if asked.len() > MAX_RANGES {
            return Err(Status::invalid_argument(format!(
                "{} ranges of heights: at most {MAX_RANGES} are answered",
                asked.len()
            )));
        }
        let ranges = asked.iter().map(|range| {
            let count = range.count.min(MAX_HEADERS);
            range.from..range.from.saturating_add(u64::from(count))
        });
        let proof = prove_ancestry(&self.reader, ranges.collect()).await;
        Ok(Response::new(GetAncestryReply {
            proof: proof
                .map_err(|error| read_error_status(&self.integrity, error.into()))?
                .encode()
                .into(),
        }))
    }

    async fn incidents(
        &self,
        request: Request<IncidentsRequest>,
    ) -> Result<Response<IncidentsReply>, Status> {
        authorize(&self.chain, &request, Action::Read)?;
        let (integrity, request) = (self.integrity.clone(), request.into_inner());
        let reply = self
            .chain
            .process
            .blocking(move || incidents(&integrity, &request))
            .await;
        let reply = reply.map_err(|error| internal(&error))?;
        reply.map(Response::new).map_err(|error| internal(&error))
    }

    async fn evidence(&self, request: Request<EvidenceRequest>) -> Result<Response<EvidenceReply>, Status> {
        authorize(&self.chain, &request, Action::Read)?;
        let (evidence_pool, integrity) = (self.peers.evidence_pool.clone(), self.integrity.clone());
        let reply = self
            .chain
            .process
            .blocking(move || evidence(&evidence_pool, &integrity))
            .await;
        let reply = reply.map_err(|error| internal(&error))?;
        reply.map(Response::new).map_err(|error| internal(&error))
    }

    async fn status(&self, request: Request<StatusRequest>) -> Result<Response<StatusReply>, Status> {
        authorize(&self.chain, &request, Action::Ask)?;
        Ok(Response::new(status(&self.monitor)))
    }

    async fn collectors(
        &self,
        request: Request<CollectorsRequest>,
    ) -> Result<Response<CollectorsReply>, Status> {
        authorize(&self.chain, &request, Action::Read)?;
        self.refuse_if_halted()?;
        let (monitor, at) = (self.monitor.clone(), self.finalized()?.at);
        let reply = self
            .chain
            .process
            .blocking(move || collectors_reply(&monitor, &at, &request.get_ref().actor))
            .await;
        let reply = reply.map_err(|error| internal(&error))?;
        reply.map(Response::new).map_err(|error| internal(&error))
    }

    async fn config_changes(
        &self,
        request: Request<ConfigChangesRequest>,
    ) -> Result<Response<ConfigChangesReply>, Status> {
        authorize(&self.chain, &request, Action::Ask)?;
        let (chain, ConfigChangesRequest { after, epoch }) = (self.chain.clone(), request.into_inner());
        let found = self
            .chain
            .process
            .blocking(move || config_changes(&chain, after, epoch))
            .await;
        let found = found.map_err(|error| internal(&error))?;
        let found = found.map_err(|error| read_error_status(&self.integrity, error.into()))?;
        let changes = found.iter().map(|change| change.encode().into());
        Ok(Response::new(ConfigChangesReply {
            changes: changes.collect(),
        }))
    }

    async fn get_state(&self, request: Request<GetStateRequest>) -> Result<Response<GetStateReply>, Status> {
        let caller = e2l_transport::caller(&request)?;
        let GetStateRequest { key, newest } = request.into_inner();
        let key = StateKey::from_bytes(key.to_vec());
        // A collector may read its own quota, and nothing else.
        let is_own_quota = key == StateKey::quota(caller.member());
        permit(
            &self.chain,
            &caller,
            if is_own_quota { Action::Ask } else { Action::Read },
        )?;
        if newest {
            let read = newest_value(&self.reader, key).await;
            let (at, value) = read.map_err(|error| read_error_status(&self.integrity, error.into()))?;
            return Ok(Response::new(GetStateReply {
                height: at.header.height,
                value: value.map(Into::into),
                ..GetStateReply::default()
            }));
        }
        self.refuse_if_halted()?;
        self.finalized()?;
        let proof = prove_value(&self.reader, key).await;
        let proof = proof.map_err(|error| read_error_status(&self.integrity, error.into()))?;
        Ok(Response::new(GetStateReply {
            proof: proof.encode().into(),
            ..GetStateReply::default()
        }))
    }

    async fn collector_code(
        &self,
        request: Request<CollectorCodeRequest>,
    ) -> Result<Response<CollectorCodeReply>, Status> {
        authorize(&self.chain, &request, Action::Ask)?;
        self.finalized()?;
        let known = request.into_inner().known;
        let code = collector_code(&self.reader).await;
        let code = code.map_err(|error| read_error_status(&self.integrity, error))?;
        let component = match code.definition {
            Some(definition) if definition.digest.0 != *known => {
                self.reader.queries.component(definition).await?
            }
            _ => Vec::new(),
        };
        Ok(Response::new(CollectorCodeReply {
            approval: code
                .approval
                .map(|proof| proof.encode().into())
                .unwrap_or_default(),
            component: component.into(),
        }))
    }

    async fn chaincodes(
        &self,
        request: Request<ChaincodesRequest>,
    ) -> Result<Response<ChaincodesReply>, Status> {
        authorize(&self.chain, &request, Action::Read)?;
        self.refuse_if_halted()?;
        let height = self.finalized()?.at.header.height;
        let mut chaincodes = Vec::new();
        for definition in &self.chain.config().chaincodes {
            // If a contract cannot describe itself, list it without functions, so that the other contracts
            // stay usable.
            let description = self.reader.queries.describe(&definition.name).await?;
            chaincodes.push(Chaincode {
                name: definition.name.clone(),
                version: definition.version.clone(),
                digest: definition.digest.0.to_vec().into(),
                functions: description
                    .into_iter()
                    .flat_map(|description| description.functions)
                    .map(|function| ChaincodeFunction {
                        name: function.name,
                        kind: function.kind.to_string(),
                        argument: function.argument.to_string(),
                        summary: function.summary,
                    })
                    .collect(),
            });
        }
        Ok(Response::new(ChaincodesReply { chaincodes, height }))
    }
}

/// Most endorsements in a `GetBlockReply`. The finality proof is a separate field, and is never cut.
const MAX_VOTES: usize = 64;

/// Returns a verified final block with its endorsements and finality proof, or `None` above the newest
/// height.
///
/// # Errors
/// The block is damaged, or cannot be proven.
pub fn block_reply(chain: &Chain, height: u64) -> Result<Option<GetBlockReply>, BlockReadError> {
    let Some((block, finality)) = verified_block(chain, height)? else {
        return Ok(None);
    };
    let votes = chain.store.votes(height)?.into_iter();
    // Invalid votes are only skipped here. The background integrity check reports them.
    let votes = votes.filter(|(actor, vote)| is_valid_vote(chain, height, actor, vote));
    let votes = votes.take(MAX_VOTES);
    let endorsements = votes.map(|(_, vote)| vote.encode().into()).collect();
    Ok(Some(GetBlockReply {
        block: block.encode().into(),
        endorsements,
        finality: finality.encode().into(),
    }))
}

fn parse_member(text: &str) -> Result<Member, Status> {
    text.parse()
        .map_err(|error: InvalidName| Status::invalid_argument(error.to_string()))
}
