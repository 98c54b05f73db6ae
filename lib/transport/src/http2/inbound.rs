//! Receives the body of a request or response.

use super::{Task, broken};
use crate::grpc::quota::BufferReservation;
use bytes::Bytes;
use h2::{Reason, RecvStream};
use http::HeaderMap;
use hyper::body::{Body, Frame};
use std::collections::VecDeque;
use std::future::poll_fn;
use std::pin::Pin;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::task::{Context, Poll, Waker, ready};
use tokio::runtime::Handle;
use tokio::task::coop;
use tonic::Status;

/// Small frames are joined into chunks of up to this many bytes.
const PIECE: usize = 16 << 10;
/// tonic 0.14 panics if the value of this header is not Base64. No part of event2ledger uses it.
const STATUS_DETAILS: &str = "grpc-status-details-bin";

/// A request or response body that arrives on an HTTP/2 stream.
///
/// A frame in `h2`'s queue keeps alive the whole buffer that it was read into, which can be hundreds of times
/// the frame's size. So a task copies each frame as soon as it arrives. The sender's flow-control window is
/// replenished only when the copy has been read.
#[derive(Debug)]
pub(crate) struct Inbound {
    queue: Arc<Mutex<Queue>>,
    _copying: Task<()>,
}

/// The data that has arrived but has not been read.
#[derive(Debug)]
struct Queue {
    /// `None` after a failure, which makes `h2` discard further data.
    stream: Option<RecvStream>,
    pieces: VecDeque<Vec<u8>>,
    /// Length of all pieces.
    bytes: usize,
    /// The quota that the pieces count against, if any.
    room: Option<BufferReservation>,
    /// The trailers or the error with which the body ended. The reader gets this after all `pieces`.
    last: Option<Result<HeaderMap, Status>>,
    has_ended: bool,
    reader: Option<Waker>,
}

impl Inbound {
    /// Starts receiving. The body fails with `BUSY` if its unread data exceeds the quota behind `room`.
    pub(crate) fn new(stream: RecvStream, room: Option<BufferReservation>) -> Self {
        let queue = Arc::new(Mutex::new(Queue {
            stream: Some(stream),
            pieces: VecDeque::new(),
            bytes: 0,
            room,
            last: None,
            has_ended: false,
            reader: None,
        }));
        let shared = queue.clone();
        let copying = poll_fn(move |cx| lock(&shared).poll_fill(cx));
        Self {
            queue,
            _copying: Task::begin(&Handle::current(), copying),
        }
    }

    /// Removes what tonic cannot parse safely from headers or trailers.
    pub(crate) fn clean(headers: &mut HeaderMap) {
        headers.remove(STATUS_DETAILS);
    }
}

fn lock(queue: &Mutex<Queue>) -> MutexGuard<'_, Queue> {
    queue.lock().unwrap_or_else(PoisonError::into_inner)
}

impl Queue {
    /// Copies all data that has arrived, and wakes the reader. Returns `Ready` at the end of the body.
    fn poll_fill(&mut self, cx: &mut Context<'_>) -> Poll<()> {
        let end = self.poll_copy(cx).map(|end| {
            if end.is_err() {
                self.stream = None;
            }
            self.last = end.transpose();
            self.has_ended = true;
        });
        if (self.has_ended || self.bytes > 0)
            && let Some(reader) = self.reader.take()
        {
            reader.wake();
        }
        end
    }

    fn poll_copy(&mut self, cx: &mut Context<'_>) -> Poll<Result<Option<HeaderMap>, Status>> {
        while let Some(stream) = &mut self.stream {
            let end = match ready!(stream.poll_data(cx)) {
                Some(Ok(data)) => {
                    self.push(&data)?;
                    continue;
                }
                Some(Err(error)) => Err(error),
                None => ready!(stream.poll_trailers(cx)),
            };
            return Poll::Ready(match end {
                // RFC 9113, 8.1: the other side has finished, and does not need the rest of our body.
                Err(error) if error.is_reset() && error.reason() == Some(Reason::NO_ERROR) => Ok(None),
                end => end.map_err(broken),
            });
        }
        Poll::Ready(Ok(None))
    }

    fn push(&mut self, data: &[u8]) -> Result<(), Status> {
        if let Some(room) = &mut self.room {
            room.grow_to(self.bytes + data.len())?;
        }
        self.bytes += data.len();
        match self.pieces.back_mut() {
            Some(last) if last.len() + data.len() <= PIECE => last.extend_from_slice(data),
            _ => self.pieces.push_back(data.to_vec()),
        }
        Ok(())
    }

    fn pop(&mut self) -> Option<Bytes> {
        let piece = self.pieces.pop_front()?;
        self.bytes -= piece.len();
        if let Some(room) = &mut self.room {
            room.shrink_to(self.bytes);
        }
        if let Some(stream) = &mut self.stream {
            // Releasing fails only if the stream is gone, and then the window no longer matters.
            let _ = stream.flow_control().release_capacity(piece.len());
        }
        Some(piece.into())
    }
}

impl Body for Inbound {
    type Data = Bytes;
    type Error = Status;

    fn poll_frame(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Result<Frame<Bytes>, Status>>> {
        // If another thread keeps refilling the queue, the reader never has to wait. Charge Tokio's
        // cooperative budget, so that the reader still yields to other tasks.
        let budget = ready!(coop::poll_proceed(cx));
        let mut queue = lock(&self.queue);
        if let Some(piece) = queue.pop() {
            budget.made_progress();
            return Poll::Ready(Some(Ok(Frame::data(piece))));
        }
        if !queue.has_ended {
            queue.reader = Some(cx.waker().clone());
            return Poll::Pending;
        }
        let trailers = |mut trailers| {
            Self::clean(&mut trailers);
            Frame::trailers(trailers)
        };
        Poll::Ready(queue.last.take().map(|last| last.map(trailers)))
    }
}
