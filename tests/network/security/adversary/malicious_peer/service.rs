//! What the malicious peer answers when the others call it.

use super::*;

pub struct Service {
    pub lines: Arc<Lines>,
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
        if request.group != self.lines.group() {
            return Err(Status::unavailable("it is in another Raft group"));
        }
        let kind = MessageKind::try_from(request.kind).unwrap();
        let answer = self
            .raft
            .handle(request.sender, request.sender, kind, request.body);
        let body = answer.await;
        let body = body.map_err(|error| Status::failed_precondition(error.to_string()))?;
        Ok(Response::new(RaftReply { body }))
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
        let actor = e2l_transport::caller(&request)?.member().actor.clone();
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
}
