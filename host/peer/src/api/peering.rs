//! The gRPC service `Peering`: Raft messages, forwarding, announcements and fetching between peers.

use super::access::{announcing_peer, current_peer};
use super::announcements::Announcements;
use super::errors::read_error_status;
use super::forwarded::ForwardHandler;
use super::ledger::block_reply;
use crate::chain::{BlockReadError, Chain, verified_proof};
use crate::intake::{Intake, MAX_FORWARDED};
use crate::integrity::Integrity;
use crate::ordering::Ordering;
use crate::sync::Peers;
use e2l_consensus::{MESSAGE_FORMAT, MessageKind};
use e2l_identity::LogLimit;
use e2l_ledger::{Canonical, KeyPrefix, StateKey};
use e2l_transport::wire::peering_server::Peering;
use e2l_transport::wire::refusal::Reason;
use e2l_transport::wire::{
    AnnounceReply, AnnounceRequest, FetchBlocksRequest, FetchLogReply, FetchLogRequest, ForwardReply,
    ForwardRequest, GetBlockReply, RaftReply, RaftRequest,
};
use e2l_transport::{caller, outside_call, refusal, refusal_status};
use futures::StreamExt;
use futures::stream::{BoxStream, try_unfold};
use std::sync::Arc;
use tonic::{Request, Response, Status, Streaming};

/// Most blocks in the reply to one `FetchBlocks` call.
const MAX_BLOCKS: u32 = 512;
/// Most entries of a contract's log in the reply to one `FetchLog` call. Each is a reference to a
/// transaction.
const MAX_REFERENCES: u32 = 32 * 1024;
/// Implements the gRPC service `Peering`.
pub struct PeeringApi {
    chain: Arc<Chain>,
    peers: Arc<Peers>,
    intake: Arc<Intake>,
    ordering: Arc<Ordering>,
    integrity: Arc<Integrity>,
    log: Arc<LogLimit>,
}

impl PeeringApi {
    /// Creates the service.
    pub fn new(
        peers: Arc<Peers>,
        intake: Arc<Intake>,
        ordering: Arc<Ordering>,
        integrity: Arc<Integrity>,
    ) -> Self {
        Self {
            chain: peers.chain.clone(),
            peers,
            intake,
            ordering,
            integrity,
            log: Arc::default(),
        }
    }
}

fn stopping() -> Status {
    Status::unavailable("this peer is stopping: ask another")
}

#[tonic::async_trait]
impl Peering for PeeringApi {
    type AnnounceStream = BoxStream<'static, Result<AnnounceReply, Status>>;
    type FetchBlocksStream = BoxStream<'static, Result<GetBlockReply, Status>>;

    async fn raft(&self, request: Request<RaftRequest>) -> Result<Response<RaftReply>, Status> {
        let caller = caller(&request)?;
        let authenticated = current_peer(&self.peers, &caller)?;
        let RaftRequest {
            sender,
            target,
            kind,
            body,
            format,
            group,
        } = request.into_inner();
        if format != MESSAGE_FORMAT {
            let message = format!(
                "the caller uses format {format} of Raft messages, and event2ledger {} uses format {MESSAGE_FORMAT}: run releases that \
                 follow each other",
                env!("CARGO_PKG_VERSION")
            );
            return Err(Status::failed_precondition(message));
        }
        let mine = self.chain.me.raft_id().unwrap_or_default();
        if target != mine {
            let message = format!("this peer has Raft id {mine}, the message is for {target}");
            return Err(Status::failed_precondition(message));
        }
        let kind = MessageKind::try_from(kind)
            .map_err(|error| Status::invalid_argument(format!("unknown Raft message: {error}")))?;
        let running = self.ordering.running();
        let Some((_, raft)) = running.filter(|(own, _)| own.opened_by.digest.0 == *group) else {
            if !self.chain.agreement.knows_group(&group) {
                self.peers.on_unknown_group();
            }
            return Err(Status::unavailable("this peer does not vote in that Raft group"));
        };
        // If the message is a Raft snapshot, this peer fetches blocks from other peers. Those blocks must not
        // count against the memory limit of the calling leader.
        let body = outside_call(raft.handle(authenticated, sender, kind, body))
            .await
            .map_err(|error| {
                if let Some(suppressed) = self.log.admit("raft") {
                    tracing::warn!(from = authenticated, %error, suppressed, "a Raft message was refused");
                }
                match error.is_unavailable() {
                    true => Status::unavailable(error.to_string()),
                    false => Status::failed_precondition(error.to_string()),
                }
            })?;
        Ok(Response::new(RaftReply { body }))
    }

    async fn forward(&self, request: Request<ForwardRequest>) -> Result<Response<ForwardReply>, Status> {
        current_peer(&self.peers, &caller(&request)?)?;
        if !self.ordering.leadership().borrow().is_leader() {
            return Err(refusal_status(&refusal(
                Reason::Unavailable,
                "this peer does not lead",
            )));
        }
        let envelopes = request.into_inner().envelopes;
        if envelopes.len() > MAX_FORWARDED {
            let message = format!(
                "{} envelopes in one message, at most {MAX_FORWARDED}",
                envelopes.len()
            );
            return Err(refusal_status(&refusal(Reason::Malformed, message)));
        }
        let mut handler = ForwardHandler::new(self.intake.clone());
        let taken = self.chain.process.blocking(move || {
            envelopes
                .into_iter()
                .map(|forwarded| handler.take(forwarded))
                .collect()
        });
        let outcomes = taken.await.map_err(|_| stopping())?;
        Ok(Response::new(ForwardReply { outcomes }))
    }

    async fn announce(
        &self,
        request: Request<Streaming<AnnounceRequest>>,
    ) -> Result<Response<Self::AnnounceStream>, Status> {
        announcing_peer(&self.peers, &caller(&request)?)?;
        let announcements = Announcements {
            peers: self.peers.clone(),
            ordering: self.ordering.clone(),
            log: self.log.clone(),
            certificate: caller(&request)?,
            repeated: None,
            has_answered: false,
        };
        Ok(Response::new(announcements.answers(request.into_inner())))
    }

    async fn fetch_blocks(
        &self,
        request: Request<FetchBlocksRequest>,
    ) -> Result<Response<Self::FetchBlocksStream>, Status> {
        current_peer(&self.peers, &caller(&request)?)?;
        let FetchBlocksRequest {
            from_height,
            limit,
            proofs_only,
            unfinal,
        } = request.into_inner();
        let first = from_height.max(1);
        let (newest, read): (_, fn(&Chain, u64) -> _) = match (proofs_only, unfinal) {
            (true, _) => (self.chain.agreement.final_height(), proof_reply),
            (false, false) => (self.chain.agreement.final_height(), block_reply),
            (false, true) => (self.chain.newest().header.height, executed_reply),
        };
        let last = newest.min(
            first
                .saturating_add(u64::from(limit.min(MAX_BLOCKS)))
                .saturating_sub(1),
        );
        // Read each block only after the caller has taken the previous one.
        let blocks = try_unfold(
            (self.integrity.clone(), first),
            move |(integrity, height)| async move {
                if height > last {
                    return Ok(None);
                }
                let chain = integrity.chain.clone();
                let reply = integrity
                    .chain
                    .process
                    .blocking(move || read(&chain, height))
                    .await;
                let reply = reply
                    .map_err(|_| stopping())?
                    .map_err(|error| read_error_status(&integrity, error))?;
                Ok(reply.map(|reply| (reply, (integrity, height + 1))))
            },
        );
        Ok(Response::new(blocks.boxed()))
    }

    async fn fetch_log(&self, request: Request<FetchLogRequest>) -> Result<Response<FetchLogReply>, Status> {
        current_peer(&self.peers, &caller(&request)?)?;
        let FetchLogRequest { log, from, limit } = request.into_inner();
        if log.first() != Some(&(KeyPrefix::Log as u8)) {
            return Err(Status::invalid_argument("`log` is not the state key of a log"));
        }
        let (chain, key) = (self.chain.clone(), StateKey::from_bytes(log.to_vec()));
        let limit = limit.min(MAX_REFERENCES) as usize;
        let read = self
            .chain
            .process
            .blocking(move || chain.newest().view.log_references(&key, from, limit));
        let references = read.await.map_err(|_| stopping())?;
        let references = references.map_err(|error| Status::internal(error.to_string()))?;
        Ok(Response::new(FetchLogReply {
            references: references.into_iter().map(Into::into).collect(),
        }))
    }
}

/// Returns an executed block, with its finality proof if it is final. Without a proof, the caller must
/// already know the header's digest.
fn executed_reply(chain: &Chain, height: u64) -> Result<Option<GetBlockReply>, BlockReadError> {
    if height <= chain.agreement.final_height() {
        return block_reply(chain, height);
    }
    Ok(chain.newest().view.block(height)?.map(|block| GetBlockReply {
        block: block.encode().into(),
        ..GetBlockReply::default()
    }))
}

/// Returns the finality proof of a block, without the block.
fn proof_reply(chain: &Chain, height: u64) -> Result<Option<GetBlockReply>, BlockReadError> {
    let proof = verified_proof(chain, height)?;
    Ok(Some(GetBlockReply {
        finality: proof.encode().into(),
        ..GetBlockReply::default()
    }))
}
