//! The calls of the `Ledger` service that the malicious peer answers: `ConfigChanges` and `SenderHead`.

use super::*;
use e2l_client::wire::{
    ConfigChangesReply, ConfigChangesRequest, SenderHeadReply, SenderHeadRequest, ledger_server,
};
use std::convert::Infallible;
use std::future::{Ready, ready};
use std::task::{Context, Poll};
use tonic::body::Body;
use tonic::server::{Grpc, NamedService, UnaryService};

#[derive(Clone)]
pub struct Changes(pub(super) Arc<Lies>);

impl UnaryService<ConfigChangesRequest> for Changes {
    type Response = ConfigChangesReply;
    type Future = Ready<Result<Response<ConfigChangesReply>, Status>>;

    fn call(&mut self, request: Request<ConfigChangesRequest>) -> Self::Future {
        ready(e2l_client::caller(&request).map(|caller| {
            let mut queue = self.0.changes.lock().unwrap();
            let place = queue
                .iter()
                .position(|(actor, _)| *actor == caller.member().actor);
            let change = place.map(|place| queue.remove(place).1);
            Response::new(ConfigChangesReply {
                changes: change.into_iter().collect(),
            })
        }))
    }
}

struct Head(Bytes);

impl UnaryService<SenderHeadRequest> for Head {
    type Response = SenderHeadReply;
    type Future = Ready<Result<Response<SenderHeadReply>, Status>>;

    fn call(&mut self, _: Request<SenderHeadRequest>) -> Self::Future {
        ready(Ok(Response::new(SenderHeadReply {
            proof: self.0.clone(),
            ..SenderHeadReply::default()
        })))
    }
}

impl NamedService for Changes {
    const NAME: &'static str = ledger_server::SERVICE_NAME;
}

impl tonic::codegen::Service<http::Request<Body>> for Changes {
    type Response = http::Response<Body>;
    type Error = Infallible;
    type Future = BoxFuture<'static, Result<Self::Response, Infallible>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Infallible>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: http::Request<Body>) -> Self::Future {
        if request.uri().path().ends_with("/SenderHead")
            && let Some(proof) = self.0.head.lock().unwrap().clone()
        {
            let mut grpc = Grpc::new(tonic_prost::ProstCodec::default());
            return async move { Ok(grpc.unary(Head(proof), request).await) }.boxed();
        }
        if !request.uri().path().ends_with("/ConfigChanges") || self.0.changes.lock().unwrap().is_empty() {
            return ready(Ok(Status::unimplemented("").into_http())).boxed();
        }
        let this = self.clone();
        async move {
            Ok(Grpc::new(tonic_prost::ProstCodec::default())
                .unary(this, request)
                .await)
        }
        .boxed()
    }
}
