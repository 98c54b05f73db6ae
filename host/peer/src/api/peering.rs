//! The `Peering` service: what peers say to each other.

use super::access::{announcing_peer, current_peer};
use super::announcements::Announcements;
use super::ledger::{block_reply, unsound};
use crate::admission::{self, Brought};
use crate::evidence::check_ledger_batch;
use crate::node::Node;
use crate::ordering::Ordering;
use crate::pool::{MAX_FORWARDED, Pooled, Taken};
use crate::soundness::{Unsound, verified_proof};
use e2l_client::wire::peering_server::Peering;
use e2l_client::wire::refusal::Reason;
use e2l_client::wire::{
    AnnounceReply, AnnounceRequest, FetchBlocksRequest, FetchLogReply, FetchLogRequest, ForwardReply,
    ForwardRequest, ForwardedEnvelope, GetBlockReply, RaftReply, RaftRequest, Refusal,
};
use e2l_client::{blocking, caller, outside_call, refusal, refusal_status};
use e2l_consensus::{MESSAGE_FORMAT, MessageKind};
use e2l_identity::LogLimit;
use e2l_ledger::{Canonical, Certificate, Envelope, KeyPrefix, SignedBatch, StateKey};
use e2l_store::StoreError;
use futures::StreamExt;
use futures::stream::{BoxStream, try_unfold};
use std::sync::Arc;
use tonic::{Request, Response, Status, Streaming};

/// Most blocks in answer to one question.
const MAX_BLOCKS: u32 = 512;
/// Most references of a log in one message.
const MAX_REFERENCES: u32 = 32 * 1024;
/// Bytes of calls in one message at which no more of it is taken: several times what a peer sends.
const MAX_FORWARDED_BYTES: usize = 16 << 20;

/// The service.
pub struct PeeringApi {
    node: Arc<Node>,
    ordering: Arc<Ordering>,
    log: Arc<LogLimit>,
}

impl PeeringApi {
    /// Serves a node.
    pub fn new(node: Arc<Node>, ordering: Arc<Ordering>) -> Self {
        Self {
            node,
            ordering,
            log: Arc::default(),
        }
    }
}

fn stopping() -> Status {
    Status::unavailable("this peer is stopping: ask another")
}

/// Takes the envelopes of one message that another peer forwards to the leader.
struct Taker {
    node: Arc<Node>,
    /// Unpacked bytes that may still be checked. Refused envelopes count too.
    room: usize,
    /// Evidence of a conflict needs a whole block from the disk, so only the message's first conflict is kept.
    has_read_block: bool,
}

impl Taker {
    fn new(node: Arc<Node>) -> Self {
        Self {
            node,
            room: MAX_FORWARDED_BYTES,
            has_read_block: false,
        }
    }

    fn take(&mut self, forwarded: ForwardedEnvelope) -> Refusal {
        if self.room == 0 {
            return refusal(Reason::Busy, "too much in one message: send the rest again");
        }
        let certificate = match Certificate::parse(&forwarded.certificate) {
            Ok(certificate) => certificate,
            Err(error) => return refusal(Reason::Unauthentic, error.to_string()),
        };
        let brought = Brought::of(forwarded.envelope, forwarded.packed);
        let pooled = match admission::check(&self.node, &brought, certificate) {
            Ok(pooled) => pooled,
            Err(refused) => {
                self.room = self.room.saturating_sub(brought.unpacked_len());
                return refused;
            }
        };
        self.room = self.room.saturating_sub(pooled.envelope.size());
        let taken = admission::take(&self.node, pooled.clone());
        match taken {
            Ok(Taken::Waiting) => Refusal::default(),
            Ok(Taken::OnLedger) => self.compare_with_ledger(&pooled),
            Err(refused) => refused,
        }
    }

    /// The height at which the ledger has another batch with this one's number, if it has one.
    fn conflict(
        &mut self,
        batch: &SignedBatch,
        certificate: &Certificate,
    ) -> Result<Option<u64>, StoreError> {
        let (view, header) = (self.node.newest().view, &batch.header);
        let place = view.batch(&header.sender, header.incarnation, header.sequence)?;
        let Some(place) = place.filter(|place| place.digest != header.digest()) else {
            return Ok(None);
        };
        if !std::mem::replace(&mut self.has_read_block, true)
            && let Some(block) = view.block(place.height)?
        {
            check_ledger_batch(&self.node, &block, batch, certificate)?;
        }
        Ok(Some(place.height))
    }

    /// A batch whose number is on the ledger is the same one, or its collector has numbered two alike.
    fn compare_with_ledger(&mut self, pooled: &Pooled) -> Refusal {
        let Envelope::Batch(batch) = &*pooled.envelope else {
            return Refusal::default();
        };
        match self.conflict(batch, &pooled.certificate) {
            Ok(None) => Refusal::default(),
            Ok(Some(height)) => refusal(
                Reason::Conflict,
                format!(
                    "batch {} of incarnation {} is on the ledger at height {height} with another content: two batches \
                     may never have one number",
                    batch.header.sequence, batch.header.incarnation
                ),
            ),
            Err(error) => {
                tracing::error!(%error, "a forwarded batch cannot be compared with the ledger");
                refusal(
                    Reason::Unavailable,
                    "this peer cannot read its ledger: try another peer",
                )
            }
        }
    }
}

#[tonic::async_trait]
impl Peering for PeeringApi {
    type AnnounceStream = BoxStream<'static, Result<AnnounceReply, Status>>;
    type FetchBlocksStream = BoxStream<'static, Result<GetBlockReply, Status>>;

    async fn raft(&self, request: Request<RaftRequest>) -> Result<Response<RaftReply>, Status> {
        let caller = caller(&request)?;
        let authenticated = current_peer(&self.node, &caller)?;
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
                "it speaks form {format} of Raft messages, and event2ledger {} speaks form {MESSAGE_FORMAT}: run releases that \
                 follow each other",
                env!("CARGO_PKG_VERSION")
            );
            return Err(Status::failed_precondition(message));
        }
        let mine = self.node.me.raft_id().unwrap_or_default();
        if target != mine {
            let message = format!("this peer has Raft id {mine}, the message is for {target}");
            return Err(Status::failed_precondition(message));
        }
        let kind = MessageKind::try_from(kind)
            .map_err(|error| Status::invalid_argument(format!("unknown Raft message: {error}")))?;
        let running = self.ordering.running();
        let Some((_, raft)) = running.filter(|(own, _)| own.opened_by.digest.0 == *group) else {
            if !self.node.agreement.knows_group(&group) {
                self.ordering.on_unknown_group();
            }
            return Err(Status::unavailable("this peer does not vote in that Raft group"));
        };
        // A pointer makes this peer fetch blocks from others. Their answers must not use up the leader's quota.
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
        current_peer(&self.node, &caller(&request)?)?;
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
        let mut taker = Taker::new(self.node.clone());
        let taken = blocking(move || {
            envelopes
                .into_iter()
                .map(|forwarded| taker.take(forwarded))
                .collect()
        });
        let outcomes = taken.await.map_err(|_| stopping())?;
        Ok(Response::new(ForwardReply { outcomes }))
    }

    async fn announce(
        &self,
        request: Request<Streaming<AnnounceRequest>>,
    ) -> Result<Response<Self::AnnounceStream>, Status> {
        announcing_peer(&self.node, &caller(&request)?)?;
        let announcements = Announcements {
            node: self.node.clone(),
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
        current_peer(&self.node, &caller(&request)?)?;
        let FetchBlocksRequest {
            from_height,
            limit,
            proofs_only,
            unfinal,
        } = request.into_inner();
        let first = from_height.max(1);
        let (newest, read): (_, fn(&Node, u64) -> _) = match (proofs_only, unfinal) {
            (true, _) => (self.node.agreement.final_height(), proof_reply),
            (false, false) => (self.node.agreement.final_height(), block_reply),
            (false, true) => (self.node.newest().header.height, executed_reply),
        };
        let last = newest.min(
            first
                .saturating_add(u64::from(limit.min(MAX_BLOCKS)))
                .saturating_sub(1),
        );
        // Each is read when the caller has taken the one before.
        let blocks = try_unfold((self.node.clone(), first), move |(node, height)| async move {
            if height > last {
                return Ok(None);
            }
            let reader = node.clone();
            let reply = blocking(move || read(&reader, height).map_err(|error| unsound(&reader, error)));
            let reply = reply.await.map_err(|_| stopping())??;
            Ok(reply.map(|reply| (reply, (node, height + 1))))
        });
        Ok(Response::new(blocks.boxed()))
    }

    async fn fetch_log(&self, request: Request<FetchLogRequest>) -> Result<Response<FetchLogReply>, Status> {
        current_peer(&self.node, &caller(&request)?)?;
        let FetchLogRequest { log, from, limit } = request.into_inner();
        if log.first() != Some(&(KeyPrefix::Log as u8)) {
            return Err(Status::invalid_argument("`log` is not the state key of a log"));
        }
        let (node, key) = (self.node.clone(), StateKey::from_bytes(log.to_vec()));
        let limit = limit.min(MAX_REFERENCES) as usize;
        let read = blocking(move || node.newest().view.log_references(&key, from, limit));
        let references = read.await.map_err(|_| stopping())?;
        let references = references.map_err(|error| Status::internal(error.to_string()))?;
        Ok(Response::new(FetchLogReply {
            references: references.into_iter().map(Into::into).collect(),
        }))
    }
}

/// An executed block, with its proof if it is final. The caller must know its header's digest.
fn executed_reply(node: &Node, height: u64) -> Result<Option<GetBlockReply>, Unsound> {
    if height <= node.agreement.final_height() {
        return block_reply(node, height);
    }
    Ok(node.newest().view.block(height)?.map(|block| GetBlockReply {
        block: block.encode().into(),
        ..GetBlockReply::default()
    }))
}

/// The proof of a final block, without the block.
fn proof_reply(node: &Node, height: u64) -> Result<Option<GetBlockReply>, Unsound> {
    let proof = verified_proof(node, height)?;
    Ok(Some(GetBlockReply {
        finality: proof.encode().into(),
        ..GetBlockReply::default()
    }))
}
