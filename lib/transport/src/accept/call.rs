//! Serves one call within its caller's quota, which bounds buffered request bytes and unread responses.

use crate::accept::caller::Caller;
use crate::grpc::framing::{Framing, MAX_MESSAGE_BYTES, has_streamed_request, has_streamed_response};
use crate::grpc::quota::CallSlot;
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

/// A stream with a buffer above this many KiB is ended when buffer memory is scarce.
const LARGE_KIB: usize = 64;
/// How long a stream with a large buffer may run before it can be ended for lack of memory, so that its
/// caller makes progress. Also the interval between later checks.
const TURN: Duration = Duration::from_secs(10);

/// Returns the size limit of a call's request messages, in bytes. A request stays in memory until it is
/// answered, so only calls that carry data may be large.
fn longest_message(path: &str) -> usize {
    match path.rsplit('/').next() {
        Some("Submit" | "Raft" | "Forward" | "Announce") => MAX_MESSAGE_BYTES,
        Some("Query") => 4 << 20,
        _ => 512 << 10,
    }
}

/// Serves a call within its caller's quota, or refuses it with `BUSY`. Returns when the response is queued,
/// or the caller has gone.
pub(crate) async fn serve_call(
    routes: Routes,
    caller: Caller,
    request: Request<RecvStream>,
    mut respond: SendResponse<Bytes>,
) {
    let is_stream = has_streamed_response(request.uri().path());
    let (place, kind) = match is_stream {
        true => (caller.share.stream(), "streams"),
        false => (caller.share.call(), "calls"),
    };
    let Some(place) = place else {
        let message = format!(
            "the caller, or other members of its actor, have too many {kind} open here: end some, or ask another peer"
        );
        let refused = refusal_status(&refusal(Reason::Busy, message));
        // Sending fails only if the caller has gone.
        return drop(respond.send_response(refused.into_http::<()>(), true));
    };
    let request = counted_request(request, caller, &place);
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

/// Converts a request for the services. Its body is received and counted from now on, even while the call
/// waits.
fn counted_request(request: Request<RecvStream>, caller: Caller, place: &CallSlot) -> Request<Body> {
    let (mut head, stream) = request.into_parts();
    // Copy the URI: the original keeps its whole read buffer alive.
    head.uri = Uri::try_from(head.uri.path()).unwrap_or_default();
    let body = RequestBody {
        body: Inbound::new(stream, Some(caller.share.room())),
        place: place.clone(),
        longest: longest_message(head.uri.path()),
        framing: Framing::new(has_streamed_request(head.uri.path())),
        turns: None,
    };
    if let Some(certificate) = caller.certificate {
        head.extensions.insert(certificate);
    }
    Request::from_parts(head, Body::new(body))
}

/// A request body that is counted against its caller's quota.
///
/// tonic reserves a message's buffer at its first byte, and never shrinks a call's buffer. So a call's
/// longest message counts until the call ends.
struct RequestBody {
    body: Inbound,
    place: CallSlot,
    /// Most bytes of one message.
    longest: usize,
    framing: Framing,
    /// Timer for the periodic check in `must_make_room`. It starts when the call's buffer becomes large.
    turns: Option<Interval>,
}

impl RequestBody {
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

    /// Returns whether to stop reading messages, so that the call ends and frees its buffer. That happens if
    /// the buffer is large and buffer memory is scarce. Otherwise streams that once had a long message could
    /// hold all buffer memory for ever. Messages already read are answered, and the caller opens a new
    /// stream.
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

impl HttpBody for RequestBody {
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
