//! What the malicious peer answers when the others call it.

use super::*;

pub struct Service {
    pub network: Digest,
    pub raft: Arc<RaftNode>,
    pub signing_key: SigningKey,
    pub(super) lies: Arc<Lies>,
}

#[tonic::async_trait]
impl Peering for Service {
    type AnnounceStream = BoxStream<'static, Result<AnnounceReply, Status>>;
    type FetchBlocksStream = BoxStream<'static, Result<GetBlockReply, Status>>;

    async fn raft(&self, request: Request<RaftRequest>) -> Result<Response<RaftReply>, Status> {
        let request = request.into_inner();
        let kind = MessageKind::try_from(request.kind).unwrap();
        let answer = self
            .raft
            .handle(request.sender, request.sender, kind, request.body);
        let body = answer.await;
        let body = body.map_err(|error| Status::failed_precondition(error.to_string()))?;
        Ok(Response::new(RaftReply {
            body,
            ..RaftReply::default()
        }))
    }

    async fn forward(&self, request: Request<ForwardRequest>) -> Result<Response<ForwardReply>, Status> {
        let envelopes = request.into_inner().envelopes;
        let outcomes = vec![WireRefusal::default(); envelopes.len()];
        self.lies.forwarded.lock().unwrap().extend(envelopes);
        Ok(Response::new(ForwardReply { outcomes }))
    }

    async fn announce(
        &self,
        request: Request<Streaming<AnnounceRequest>>,
    ) -> Result<Response<Self::AnnounceStream>, Status> {
        let actor = e2l_client::caller(&request)?.member().actor.clone();
        let (key, lies) = (self.signing_key.clone(), self.lies.clone());
        let answers = request
            .into_inner()
            .map(move |announced| Ok(lies.answer(&actor, announced?, &key)));
        Ok(Response::new(answers.boxed()))
    }

    async fn fetch_blocks(
        &self,
        _request: Request<FetchBlocksRequest>,
    ) -> Result<Response<Self::FetchBlocksStream>, Status> {
        if self.lies.stalls.load(Ordering::SeqCst) {
            return Ok(Response::new(stream::pending().boxed()));
        }
        let blocks = self.lies.blocks.lock().unwrap().clone();
        Ok(Response::new(stream::iter(blocks.into_iter().map(Ok)).boxed()))
    }

    async fn fetch_log(&self, _request: Request<FetchLogRequest>) -> Result<Response<FetchLogReply>, Status> {
        Err(Status::not_found("it keeps no ledger"))
    }

    async fn standing(&self, _request: Request<StandingRequest>) -> Result<Response<StandingReply>, Status> {
        if let Some((reply, told)) = &mut *self.lies.standing.lock().unwrap() {
            *told += 1;
            return Ok(Response::new(reply.clone()));
        }
        // All that would keep the caller from voting, if it believed it.
        let claim = RaftStanding {
            network: self.network,
            raft_id: 1,
            generation: 0,
            term: u64::MAX,
            leader: u64::MAX,
            entry: u64::MAX,
        };
        Ok(Response::new(StandingReply {
            final_height: u64::MAX,
            term: u64::MAX,
            leads: true,
            last: u64::MAX,
            rejoining: true,
            raft_standing: SignedStanding::sign(claim, &self.signing_key).encode().into(),
            ..StandingReply::default()
        }))
    }
}
