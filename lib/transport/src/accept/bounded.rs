//! Serves one call within its caller's share: how much of its question may wait, and how many answers may wait to be taken.

use crate::accept::caller::Caller;
use crate::accept::serve::MAX_MESSAGE_BYTES;
use crate::grpc::framing::{Framing, has_streamed_answer, has_streamed_question};
use crate::grpc::share::Place;
use crate::grpc::status::{refusal, refusal_status};
use crate::http2::{Inbound, bound_status, send_body};
use crate::wire::refusal::Reason;
use bytes::Bytes;
use h2::RecvStream;
use h2::server::SendResponse;
use http::{Request, Response, Uri};
use hyper::body::{Body as HttpBody, Frame};
use std::future::poll_fn;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use std::time::Duration;
use tokio::time::Interval;
use tonic::Status;
use tonic::body::Body;
use tonic::service::Routes;
use tower::ServiceExt;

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

/// Answers a call within its caller's share, or refuses it with `BUSY`. Ends when the answer is queued, or the caller has gone.
pub(crate) async fn serve_call(
    routes: Routes,
    caller: Caller,
    request: Request<RecvStream>,
    mut respond: SendResponse<Bytes>,
) {
    let is_stream = has_streamed_answer(request.uri().path());
    let (place, kind) = match is_stream {
        true => (caller.share.stream(), "streams"),
        false => (caller.share.call(), "calls"),
    };
    let Some(place) = place else {
        let message = format!(
            "its caller, or the other members of its actor, have too many {kind} open here: end some, or ask another peer"
        );
        let refused = refusal_status(&refusal(Reason::Busy, message));
        // It fails if the caller has gone.
        return drop(respond.send_response(refused.into_http::<()>(), true));
    };
    let request = question(request, caller, &place);
    let answer = async {
        if !is_stream {
            place.wait_for_turn().await;
        }
        routes.oneshot(request).await
    };
    let Ok(response) = tokio::select! {
        biased;
        _ = poll_fn(|cx| respond.poll_reset(cx)) => return,
        response = place.scope(answer) => response,
    };
    let (mut head, body) = response.into_parts();
    bound_status(&mut head.headers, place.clone());
    let is_empty = body.is_end_stream();
    if let Ok(mut stream) = respond.send_response(Response::from_parts(head, ()), is_empty)
        && !is_empty
    {
        place.scope(send_body(body, &mut stream, place.clone())).await;
    }
}

/// The request as the services get it. Its body is received and counted from now on, also while the call waits.
fn question(request: Request<RecvStream>, caller: Caller, place: &Place) -> Request<Body> {
    let (mut head, stream) = request.into_parts();
    // The original keeps the whole buffer that it was read into.
    head.uri = Uri::try_from(head.uri.path()).unwrap_or_default();
    let body = Question {
        body: Inbound::new(stream, Some(caller.share.room())),
        place: place.clone(),
        longest: longest_message(head.uri.path()),
        framing: Framing::new(has_streamed_question(head.uri.path())),
        turns: None,
    };
    if let Some(certificate) = caller.certificate {
        head.extensions.insert(certificate);
    }
    Request::from_parts(head, Body::new(body))
}

/// What a caller sends. The gRPC library reserves a buffer for a message at its first byte, and never shrinks the buffer of a call. So a
/// call's longest message counts against its caller's quota until the call has ended.
struct Question {
    body: Inbound,
    place: Place,
    /// Most bytes of one message.
    longest: usize,
    framing: Framing,
    /// Ticks from the time at which the buffer became large.
    turns: Option<Interval>,
}

impl Question {
    fn pass(&mut self, piece: &[u8]) -> Result<(), Status> {
        let bytes = self.framing.pass(piece)?;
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
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        if self.must_make_room(cx) {
            return Poll::Ready(None);
        }
        let frame = ready!(Pin::new(&mut self.body).poll_frame(cx));
        if let Some(Ok(frame)) = &frame
            && let Some(data) = frame.data_ref()
            && let Err(refused) = self.pass(data)
        {
            return Poll::Ready(Some(Err(refused)));
        }
        Poll::Ready(frame)
    }
}
