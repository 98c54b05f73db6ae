//! Sends the body of a request or response.

use crate::grpc::status::shorten_message;
use bytes::Bytes;
use h2::{Reason, SendStream};
use http::{HeaderMap, HeaderValue};
use hyper::body::Body as _;
use std::future::poll_fn;
use std::pin::{Pin, pin};
use std::sync::Arc;
use std::task::Poll;
use tokio::sync::Semaphore;
use tonic::body::Body;

/// The most bytes that one stream may have in `h2`'s send queue. A longer message is queued only when the
/// queue is empty.
const QUEUED: usize = 32 << 10;
/// The memory that `h2` needs for each queued chunk besides the chunk's data, in bytes.
const OVERHEAD: usize = 512;

/// Bytes in `h2`'s send queue, with the permits that they hold. `h2` drops both once the bytes are written or
/// the stream ends.
struct Queued<P> {
    bytes: Bytes,
    _held: P,
}

impl<P> AsRef<[u8]> for Queued<P> {
    fn as_ref(&self) -> &[u8] {
        &self.bytes
    }
}

/// Prepares headers or trailers that may carry a gRPC status. Truncates the status message, because an error
/// can quote megabytes of its request. Attaches `place`, the call's slot in its quota, to the status, so that
/// the slot stays occupied until the status has left `h2`'s queue.
pub(crate) fn bound_status<P: Send + 'static>(headers: &mut HeaderMap, place: P) {
    shorten_message(headers);
    let Some(code) = headers.get_mut("grpc-status") else {
        return;
    };
    let queued = Queued {
        bytes: Bytes::copy_from_slice(code.as_bytes()),
        _held: place,
    };
    // The bytes come from a header, so they are valid.
    if let Ok(same) = HeaderValue::from_maybe_shared(Bytes::from_owner(queued)) {
        *code = same;
        // Otherwise HPACK's table would keep the header value, and the attached `place` would not be
        // released.
        code.set_sensitive(true);
    }
}

/// Sends a body as fast as the other side reads it, until the body ends or the stream is reset.
///
/// The next message is produced only when the send queue has room. Each queued chunk holds a clone of
/// `place`, the call's slot, so the call counts against its limit while any of its bytes are in memory.
pub(crate) async fn send_body<P: Clone + Send + 'static>(
    body: Body,
    stream: &mut SendStream<Bytes>,
    place: P,
) {
    if send_all(body, stream, place).await.is_none() {
        // This does nothing if the stream has failed already.
        stream.send_reset(Reason::INTERNAL_ERROR);
    }
}

/// Sends the body's data and trailers. Returns `None` if the body or the stream fails.
async fn send_all<P: Clone + Send + 'static>(
    mut body: Body,
    stream: &mut SendStream<Bytes>,
    place: P,
) -> Option<()> {
    let room = Arc::new(Semaphore::new(QUEUED));
    loop {
        let next = async {
            drop(room.acquire().await);
            poll_fn(|cx| Pin::new(&mut body).poll_frame(cx)).await
        };
        let Some(frame) = unless_reset(stream, next).await? else {
            return stream.send_data(Bytes::new(), true).ok();
        };
        let bytes = match frame.ok()?.into_data() {
            Ok(bytes) => bytes,
            Err(frame) => {
                let mut trailers = frame.into_trailers().ok()?;
                bound_status(&mut trailers, place);
                return stream.send_trailers(trailers).ok();
            }
        };
        let weight = u32::try_from(QUEUED.min(bytes.len() + OVERHEAD)).ok()?;
        let taken = unless_reset(stream, room.clone().acquire_many_owned(weight)).await?;
        if bytes.len() > QUEUED {
            wait_for_window(stream).await?;
        }
        let queued = Queued {
            bytes,
            _held: (taken.ok()?, place.clone()),
        };
        stream.send_data(Bytes::from_owner(queued), false).ok()?;
    }
}

/// Waits until the stream has flow-control capacity. Large data must not be queued earlier: if the stream is
/// not open yet, `h2` keeps the data even after a reset.
async fn wait_for_window(stream: &mut SendStream<Bytes>) -> Option<()> {
    stream.reserve_capacity(1);
    while stream.capacity() == 0 {
        poll_fn(|cx| stream.poll_capacity(cx)).await?.ok()?;
    }
    Some(())
}

/// The result of `work`, or `None` if the stream is reset or its connection fails first.
async fn unless_reset<T>(stream: &mut SendStream<Bytes>, work: impl Future<Output = T>) -> Option<T> {
    let mut work = pin!(work);
    poll_fn(|cx| match stream.poll_reset(cx).is_ready() {
        true => Poll::Ready(None),
        false => work.as_mut().poll(cx).map(Some),
    })
    .await
}
