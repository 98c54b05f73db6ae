//! A gRPC channel to one peer, which may be malicious.

use crate::dial::target::Target;
use crate::grpc::error::ClientError;
use crate::grpc::framing::{Framing, has_streamed_response};
use crate::http2::{
    Inbound, LARGE_WINDOW, MAX_KEPT_STREAMS, MAX_STREAMS, Task, broken, keep_alive, send_body,
};
use bytes::Bytes;
use futures::FutureExt;
use futures::future::{BoxFuture, Shared};
use h2::client::{ResponseFuture, SendRequest};
use h2::{Reason, SendStream};
use http::{Request, Response};
use hyper::body::Frame;
use std::io;
use std::pin::Pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll, Waker, ready};
use tokio::runtime::Handle;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, oneshot};
use tonic::Status;
use tonic::body::Body;
use tower::Service;

/// Most bytes of an answer's headers, or of its trailers.
const MAX_HEAD: u32 = 16 << 10;
/// Most bytes of answers that wait unread on one connection.
const CONNECTION_WINDOW: u32 = 2 * LARGE_WINDOW;
/// The error message for a call whose runtime has shut down.
const STOPPING: &str = "this process is stopping";

/// Opens a channel and connects immediately. The channel reconnects by itself when the connection is lost.
///
/// # Errors
/// [`ClientError::Unreachable`] with the reason, which may be a failed TLS handshake. If the peer refuses the
/// *caller's* certificate, TLS 1.3 reveals that only at the first call.
pub async fn connect(target: &Target) -> Result<Channel, ClientError> {
    let channel = connect_lazy(target);
    let connected = channel.0.connection().await;
    connected
        .map(|_| channel)
        .map_err(|why| ClientError::Unreachable {
            address: target.address().to_owned(),
            why,
        })
}

/// A channel that connects at its first call. Must be made inside a Tokio runtime.
pub fn connect_lazy(target: &Target) -> Channel {
    Channel(Arc::new(Dialer {
        target: target.clone(),
        runtime: target.runtime(),
        latest: Mutex::default(),
    }))
}

/// A gRPC channel to one peer. Clones share one connection. Dropping a call frees its memory, even if the
/// peer misbehaves.
#[derive(Clone)]
pub struct Channel(Arc<Dialer>);

impl std::fmt::Debug for Channel {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_tuple("Channel").field(&self.0.target.address()).finish()
    }
}

impl Service<Request<Body>> for Channel {
    type Response = Response<ResponseBody>;
    type Error = Status;
    type Future = BoxFuture<'static, Result<Response<ResponseBody>, Status>>;

    fn poll_ready(&mut self, _: &mut Context<'_>) -> Poll<Result<(), Status>> {
        Poll::Ready(Ok(()))
    }

    fn call(&mut self, request: Request<Body>) -> Self::Future {
        self.0.clone().call(request).boxed()
    }
}

/// A connection attempt that concurrent calls share. Its error is a message for the user.
type Attempt = Shared<BoxFuture<'static, Result<Arc<Connection>, String>>>;

/// Keeps one connection to a target.
struct Dialer {
    target: Target,
    /// Runs the connection and its streams.
    runtime: Handle,
    latest: Mutex<Option<Attempt>>,
}

impl Dialer {
    /// Returns the working connection or the connection attempt in progress, or else starts a new attempt. An
    /// attempt continues after its callers time out, because on a slow network it can take longer than their
    /// timeout.
    fn connection(&self) -> Attempt {
        let mut latest = self.latest.lock().unwrap_or_else(PoisonError::into_inner);
        let is_of_use = |attempt: &&Attempt| match (*attempt).clone().now_or_never() {
            Some(result) => result.is_ok_and(|connection| connection.takes_calls()),
            None => true,
        };
        if let Some(attempt) = latest.as_ref().filter(is_of_use) {
            return attempt.clone();
        }
        let opening = self.runtime.spawn(Connection::open(self.target.clone()));
        let stopping = |_| Err(STOPPING.to_owned());
        let attempt = opening.map(move |opened| opened.unwrap_or_else(stopping));
        latest.insert(attempt.boxed().shared()).clone()
    }

    async fn call(self: Arc<Self>, request: Request<Body>) -> Result<Response<ResponseBody>, Status> {
        let (mut head, body) = request.into_parts();
        let framing = Framing::new(has_streamed_response(head.uri.path()));
        head.uri = self.target.uri(head.uri.path())?;
        let connection = self.connection().await.map_err(unreachable)?;
        let (response, mut request_stream) = connection.begin(Request::from_parts(head, ())).await?;
        let sending = Task::begin(&self.runtime, async move {
            send_body(body, &mut request_stream.stream, request_stream.place.clone()).await;
            request_stream
        });
        // A task receives the answer, so that nothing piles up in `h2` while the caller is busy with other
        // things.
        let (answered, answer) = oneshot::channel();
        let _receiving = Task::spawn(&self.runtime, async move {
            answered.send(receive(response).await).is_ok()
        });
        let response = answer.await.map_err(|_| unreachable(STOPPING.to_owned()))??;
        Ok(response.map(|body| ResponseBody {
            body,
            framing,
            _call: Box::new((sending, connection)),
        }))
    }
}

async fn receive(response: ResponseFuture) -> Result<Response<Inbound>, Status> {
    let mut response = response.await.map_err(broken)?;
    Inbound::clean(response.headers_mut());
    Ok(response.map(|stream| Inbound::new(stream, None)))
}

fn unreachable(why: String) -> Status {
    let mut status = Status::unavailable(why.clone());
    status.set_source(Arc::new(io::Error::other(why)));
    status
}

/// An HTTP/2 connection. It is closed when its channel and its calls have dropped it.
struct Connection {
    sender: SendRequest<Bytes>,
    /// One permit for each call that is open or still has queued bytes.
    places: Arc<Semaphore>,
    _running: Task<()>,
}

impl Connection {
    async fn open(target: Target) -> Result<Arc<Self>, String> {
        let handshake = h2::client::Builder::new()
            .initial_window_size(LARGE_WINDOW)
            .initial_connection_window_size(CONNECTION_WINDOW)
            .initial_max_send_streams(MAX_STREAMS as usize)
            .max_header_list_size(MAX_HEAD)
            .header_table_size(0)
            .enable_push(false)
            .handshake(target.open().await?);
        let (sender, mut connection) = handshake.await.map_err(|error| {
            let noticed = target.diagnosis().get();
            noticed.unwrap_or_else(|| error.to_string())
        })?;
        let pings = keep_alive(connection.ping_pong());
        let running = async move {
            tokio::select! {
                // The result is ignored here: each call gets the error from its own stream.
                _ = connection => {}
                () = pings => {}
            }
        };
        Ok(Arc::new(Self {
            sender,
            places: Arc::new(Semaphore::new(MAX_STREAMS as usize)),
            _running: Task::spawn(&Handle::current(), running),
        }))
    }

    /// Returns whether the connection can take new calls. It cannot after a failure or a GOAWAY frame, or if
    /// streams would pile up in `h2`.
    fn takes_calls(&self) -> bool {
        let mut sender = self.sender.clone();
        let ready = sender.poll_ready(&mut Context::from_waker(Waker::noop()));
        matches!(ready, Poll::Ready(Ok(())))
            && sender.current_max_send_streams() >= MAX_STREAMS as usize
            && sender.num_wired_streams() <= MAX_KEPT_STREAMS
    }

    async fn begin(&self, head: Request<()>) -> Result<(ResponseFuture, RequestStream), Status> {
        let place = Arc::new(self.places.clone().acquire_owned().await.ok());
        let (response, stream) = self.sender.clone().send_request(head, false).map_err(broken)?;
        Ok((response, RequestStream { stream, place }))
    }
}

/// The sending half of a call. Dropping it discards unsent data, because a peer may answer early and never
/// read the rest of the request.
struct RequestStream {
    stream: SendStream<Bytes>,
    /// The call's permit. Each chunk queued in `h2` holds a clone. It is never `None`, because nothing closes
    /// the semaphore.
    place: Arc<Option<OwnedSemaphorePermit>>,
}

impl Drop for RequestStream {
    fn drop(&mut self) {
        // Other owners of the permit are chunks still queued in `h2`, so reset the stream to discard them.
        // `h2` would not do so by itself if the response has ended and the whole request is queued.
        if Arc::strong_count(&self.place) > 1 {
            self.stream.send_reset(Reason::CANCEL);
        }
    }
}

/// The body of a response. Dropping it cancels the call.
pub struct ResponseBody {
    body: Inbound,
    framing: Framing,
    /// Keeps alive the connection and the task that sends the request.
    _call: Box<dyn Send>,
}

impl hyper::body::Body for ResponseBody {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        let frame = ready!(Pin::new(&mut self.body).poll_frame(cx)?);
        if let Some(data) = frame.as_ref().and_then(Frame::data_ref) {
            self.framing.pass(data)?;
        }
        Poll::Ready(frame.map(Ok))
    }
}
