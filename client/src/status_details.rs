//! Removes the header `grpc-status-details-bin` from answers. tonic 0.14 panics if its value is not Base64, so one answer of a malicious peer
//! would end its caller. No part of event2ledger uses that header.

use bytes::Bytes;
use futures::future::{MapOk, TryFutureExt};
use hyper::body::{Frame, SizeHint};
use hyper::{Request, Response};
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use tonic::Status;
use tonic::body::Body;
use tonic::transport::channel::ResponseFuture;
use tower::Service;

const DETAILS: &str = "grpc-status-details-bin";

/// A gRPC channel to a peer that may be malicious. Clones share one connection.
#[derive(Debug, Clone)]
pub struct Channel(pub(crate) tonic::transport::Channel);

impl Service<Request<Body>> for Channel {
    type Response = Response<Answer>;
    type Error = tonic::transport::Error;
    type Future = MapOk<ResponseFuture, fn(Response<Body>) -> Response<Answer>>;

    fn poll_ready(&mut self, context: &mut Context<'_>) -> Poll<Result<(), Self::Error>> {
        self.0.poll_ready(context)
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        self.0.call(request).map_ok(|mut response| {
            response.headers_mut().remove(DETAILS);
            response.map(Answer)
        })
    }
}

/// The body of an answer, without that header among its trailers.
#[derive(Debug)]
pub struct Answer(Body);

impl hyper::body::Body for Answer {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        context: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let mut next = ready!(Pin::new(&mut self.0).poll_frame(context));
        if let Some(Ok(frame)) = &mut next
            && let Some(trailers) = frame.trailers_mut()
        {
            trailers.remove(DETAILS);
        }
        Poll::Ready(next)
    }

    fn is_end_stream(&self) -> bool {
        self.0.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.0.size_hint()
    }
}
