//! Every call is bounded in what it takes of the server: how much of its question waits, how many answers wait to be taken.

use crate::caller::Caller;
use crate::outlet::Outlet;
use crate::serve::MAX_MESSAGE_BYTES;
use crate::share::{PLACE, Place};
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
use std::time::Duration;
use tokio::time::Interval;
use tonic::Status;
use tonic::codegen::StdError;

/// Calls whose answer is a stream.
const STREAMS: [&str; 4] = ["/Submit", "/Events", "/Announce", "/FetchBlocks"];
/// A stream whose buffer has more KiB is ended when buffers are scarce.
const LARGE_KIB: usize = 64;
/// How long such a stream lives at least, so that its caller gets work done. After that it is looked at this often.
const TURN: Duration = Duration::from_secs(10);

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
    let request = request.map(|body| Body::new(Question::new(body, place.clone(), longest)));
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
    /// Goes on over a piece. Returns the length of the longest message that begins in it, or 0.
    fn pass(&mut self, mut piece: &[u8]) -> usize {
        let mut longest = 0;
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
                    longest = longest.max(self.left);
                }
                passed
            };
            piece = &piece[passed..];
        }
        longest
    }

    fn is_between_messages(&self) -> bool {
        self.left == 0 && self.known == 0
    }
}

/// What a caller sends. The gRPC library reserves a buffer for a message at its first byte, and never shrinks the buffer of a call. So a
/// call's longest message counts against its caller's quota until the call has ended.
struct Question {
    body: Body,
    place: Place,
    /// Most bytes of one message.
    longest: usize,
    framing: Framing,
    /// Ticks from the time at which the buffer became large.
    turns: Option<Interval>,
}

impl Question {
    fn new(body: Body, place: Place, longest: usize) -> Self {
        Self {
            body,
            place,
            longest,
            framing: Framing::default(),
            turns: None,
        }
    }

    fn pass(&mut self, piece: &[u8]) -> Result<(), Status> {
        let bytes = self.framing.pass(piece);
        if bytes > self.longest {
            return Err(Status::out_of_range(format!(
                "the message is too large: it has {bytes} bytes, the limit is: {} bytes",
                self.longest
            )));
        }
        self.place.make_room(bytes.max(piece.len()))
    }

    /// Whether no more messages are read, so that the call ends and frees its buffer. Otherwise streams that have each had one long
    /// message could keep all room for ever. What was read is still answered, and the caller opens another stream.
    fn must_make_room(&mut self, cx: &mut Context<'_>) -> bool {
        if self.place.buffer_kib() <= LARGE_KIB || !self.framing.is_between_messages() {
            return false;
        }
        let first = || tokio::time::interval_at(tokio::time::Instant::now() + TURN, TURN);
        let turns = self.turns.get_or_insert_with(first);
        // The timer also wakes a stream that is idle.
        while turns.poll_tick(cx).is_ready() {
            if self.place.are_buffers_scarce() {
                return true;
            }
        }
        false
    }
}

impl HttpBody for Question {
    type Data = Bytes;
    type Error = StdError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, StdError>>> {
        if self.must_make_room(cx) {
            return Poll::Ready(None);
        }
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
            let lengths = all.chunks(size).map(|piece| framing.pass(piece));
            let begun: Vec<usize> = lengths.filter(|length| *length > 0).collect();
            assert!(framing.is_between_messages());
            assert!(begun.contains(&200), "{size}: {begun:?}");
            assert!(size > 1 || begun == [3, 200], "{begun:?}");
        }
    }
}
