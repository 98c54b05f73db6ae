//! Every call is bounded in what it takes of the server: how much of its question waits, how many answers wait to be taken.

use crate::caller::Caller;
use crate::outlet::Outlet;
use crate::serve::MAX_MESSAGE_BYTES;
use crate::share::{PLACE, Place, Share, Taken};
use crate::status::{refusal, refusal_status};
use crate::wire::refusal::Reason;
use axum::body::{Body, Bytes, HttpBody};
use axum::extract::Request;
use axum::middleware::Next;
use axum::response::Response;
use futures::FutureExt;
use futures::future::BoxFuture;
use hyper::body::{Frame, SizeHint};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use tonic::Status;
use tonic::codegen::StdError;

/// Calls whose answer is a stream.
const STREAMS: [&str; 4] = ["/Submit", "/Events", "/Announce", "/FetchBlocks"];

/// Longest message of a call, bytes. A question stays in memory as long as it is answered, so only calls that bring data may be long.
fn longest_message(path: &str) -> usize {
    match path.rsplit('/').next() {
        Some("Submit" | "Raft" | "Forward" | "Announce") => MAX_MESSAGE_BYTES,
        Some("Query") => 4 << 20,
        _ => 512 << 10,
    }
}

/// Answers a call within its caller's share.
pub(crate) async fn bounded(request: Request, next: Next) -> Response {
    let Some(caller) = request.extensions().get::<Caller>().cloned() else {
        return next.run(request).await;
    };
    let Caller { share, outlet, .. } = caller;
    let is_stream = STREAMS.iter().any(|name| request.uri().path().ends_with(name));
    let place = if is_stream {
        share.stream()
    } else {
        Some(share.call().await)
    };
    let Some(place) = place else {
        let message = "its caller, or the other members of its actor, have too many streams open here: end some, or ask \
                       another peer";
        return refusal_status(&refusal(Reason::Busy, message)).into_http();
    };
    let longest = longest_message(request.uri().path());
    let request = request.map(|body| Body::new(Question::new(body, share, longest)));
    let response = PLACE.scope(place.clone(), next.run(request)).await;
    response.map(|body| Body::new(Answer::new(body, place, outlet)))
}

/// gRPC's frames: a byte, a length, and as many bytes.
#[derive(Debug, Default)]
struct Framing {
    head: [u8; 5],
    known: usize,
    left: usize,
}

impl Framing {
    /// Goes on over a piece; returns the length of a message that begins in it and does not end there.
    fn pass(&mut self, mut piece: &[u8]) -> Option<usize> {
        let mut begun = None;
        while !piece.is_empty() {
            let passed = if self.left > 0 {
                let passed = self.left.min(piece.len());
                self.left -= passed;
                passed
            } else {
                let passed = piece.len().min(self.head.len() - self.known);
                for (to, from) in self.head.iter_mut().skip(self.known).zip(piece) {
                    *to = *from;
                }
                self.known += passed;
                if self.known == self.head.len() {
                    let [_, length @ ..] = self.head;
                    self.left = u32::from_be_bytes(length) as usize;
                    self.known = 0;
                    begun = Some(self.left);
                }
                passed
            };
            piece = &piece[passed..];
        }
        begun.filter(|_| self.left > 0)
    }
}

/// What a caller sends. A message takes memory from its first byte on, and its caller may never send the last.
struct Question {
    body: Body,
    share: Share,
    /// Most bytes of one message.
    longest: usize,
    framing: Framing,
    coming: Option<Taken>,
}

impl Question {
    fn new(body: Body, share: Share, longest: usize) -> Self {
        Self {
            body,
            share,
            longest,
            framing: Framing::default(),
            coming: None,
        }
    }

    fn pass(&mut self, piece: &[u8]) -> Result<(), Status> {
        let begun = self.framing.pass(piece);
        if begun.is_some() || self.framing.left == 0 {
            self.coming = None;
        }
        let Some(bytes) = begun else { return Ok(()) };
        if bytes > self.longest {
            return Err(Status::out_of_range(format!(
                "the message is too large: it has {bytes} bytes, the limit is: {} bytes",
                self.longest
            )));
        }
        self.coming = self.share.message(bytes);
        if self.coming.is_none() {
            let message = "too many bytes of unfinished messages of its caller wait here: send fewer at once";
            return Err(refusal_status(&refusal(Reason::Busy, message)));
        }
        Ok(())
    }
}

impl HttpBody for Question {
    type Data = Bytes;
    type Error = StdError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, StdError>>> {
        let frame = ready!(Pin::new(&mut self.body).poll_frame(cx));
        if let Some(Ok(frame)) = &frame
            && let Some(data) = frame.data_ref()
            && let Err(refused) = self.pass(data)
        {
            return Poll::Ready(Some(Err(refused.into())));
        }
        Poll::Ready(frame.map(|frame| frame.map_err(Into::into)))
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

/// What a caller is answered. It is made piece by piece, as the caller takes it, and keeps the call's place until then.
struct Answer {
    body: Body,
    place: Place,
    outlet: Arc<Outlet>,
    waiting: Option<BoxFuture<'static, ()>>,
}

impl Answer {
    fn new(body: Body, place: Place, outlet: Arc<Outlet>) -> Self {
        Self {
            body,
            place,
            outlet,
            waiting: None,
        }
    }

    /// Goes on only when all that waits on the connection has been taken.
    fn wait(&mut self) {
        let outlet = self.outlet.clone();
        let flushes = outlet.flushes();
        self.waiting = Some(async move { outlet.flushed_since(flushes).await }.boxed());
    }
}

impl HttpBody for Answer {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let this = &mut *self;
        if this.waiting.is_none() && this.outlet.is_full() {
            this.wait();
        }
        if let Some(waiting) = &mut this.waiting {
            ready!(waiting.as_mut().poll(cx));
            this.waiting = None;
        }
        let (place, body) = (this.place.clone(), Pin::new(&mut this.body));
        let frame = ready!(PLACE.sync_scope(place, || body.poll_frame(cx)));
        let data = frame.as_ref().and_then(|frame| frame.as_ref().ok()?.data_ref());
        if data.is_some_and(|data| this.outlet.pass(data.len())) {
            this.wait();
        }
        Poll::Ready(frame)
    }

    fn is_end_stream(&self) -> bool {
        self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_message_is_known_by_its_first_bytes_however_it_is_cut() {
        let message = |length: u8| [&[0, 0, 0, 0, length][..], &vec![7; usize::from(length)]].concat();
        let all = [message(3), message(0), message(200)].concat();
        for size in 1..=all.len() {
            let mut framing = Framing::default();
            let begun: Vec<usize> = all.chunks(size).filter_map(|piece| framing.pass(piece)).collect();
            assert_eq!((framing.left, framing.known), (0, 0));
            // Whole ones in one piece need no room of their own.
            assert!(size >= all.len() || begun.contains(&200), "{size}: {begun:?}");
            assert!(size > 1 || begun == [3, 200], "{begun:?}");
        }
    }
}
