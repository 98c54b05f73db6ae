//! A stream of the ledger's events that resumes at another peer after a failure.

use crate::peers::failover::Failover;
use crate::peers::link::{LedgerStub, Link};
use crate::peers::timeout::Wait;
use e2l_transport::{ClientError, wire};
use futures::Stream;
use futures::stream::BoxStream;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use tonic::Streaming;

/// The stream of replies from [`crate::LedgerClient::events`]. It ends when all requested events have
/// arrived, unless the request sets `follow`. An error also ends the stream.
pub struct EventStream(BoxStream<'static, Result<wire::EventsReply, ClientError>>);

impl Stream for EventStream {
    type Item = Result<wire::EventsReply, ClientError>;

    fn poll_next(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Option<Self::Item>> {
        self.0.as_mut().poll_next(cx)
    }
}

impl EventStream {
    pub(crate) async fn open(failover: Failover, request: wire::EventsRequest) -> Result<Self, ClientError> {
        let mut reader = Reader {
            failover,
            position: Position::new(request),
            open: None,
            fruitless: 0,
        };
        reader.connect().await?;
        let stream = futures::stream::try_unfold(reader, |mut reader| async move {
            Ok(reader.next().await?.map(|reply| (reply, reader)))
        });
        Ok(Self(Box::pin(stream)))
    }
}

/// How many streams in a row may break before their first reply until the client gives up. Without a limit, a
/// faulty peer could keep the client reconnecting for ever.
const MAX_FRUITLESS: u32 = 20;

struct Reader {
    failover: Failover,
    position: Position,
    open: Option<(Streaming<wire::EventsReply>, Arc<Link>)>,
    /// Streams in a row that broke before their first reply.
    fruitless: u32,
}

impl Reader {
    async fn connect(&mut self) -> Result<(), ClientError> {
        let request = self.position.request();
        let attempt = |mut stub: LedgerStub, _| {
            let request = request.clone();
            async move { Ok(stub.events(request).await?.into_inner()) }
        };
        let limit = self.failover.options.read_timeout;
        self.open = Some(self.failover.call("events", Wait::Fixed(limit), attempt).await?);
        Ok(())
    }

    async fn next(&mut self) -> Result<Option<wire::EventsReply>, ClientError> {
        loop {
            let Some((replies, link)) = &mut self.open else {
                self.connect().await?;
                continue;
            };
            let broken = match replies.message().await {
                Ok(Some(mut reply)) => {
                    self.fruitless = 0;
                    self.position.take(&mut reply);
                    return Ok(Some(reply));
                }
                Ok(None) if !self.position.wanted.follow => return Ok(None),
                _ if self.position.is_complete() => return Ok(None),
                Ok(None) => ClientError::Disconnected {
                    address: link.address().to_owned(),
                    why: "the peer ended a stream that follows the ledger".to_owned(),
                },
                Err(status) => link.error(&status),
            };
            self.fruitless += 1;
            let resumes = broken.is_transient() && self.position.can_resume();
            if !resumes || self.fruitless > MAX_FRUITLESS {
                return Err(broken);
            }
            tracing::info!(peer = %link.peer.actor, error = %broken, "event stream goes on at another peer");
            link.failed();
            self.open = None;
        }
    }
}

/// The stream's progress, from which it resumes.
struct Position {
    wanted: wire::EventsRequest,
    /// All blocks up to this height were scanned.
    as_of: Option<u64>,
    /// Height and index of the last event returned.
    last: Option<(u64, u32)>,
    taken: u64,
}

impl Position {
    fn new(wanted: wire::EventsRequest) -> Self {
        Self {
            wanted,
            as_of: None,
            last: None,
            taken: 0,
        }
    }

    /// Returns whether the requested number of events has arrived.
    fn is_complete(&self) -> bool {
        self.wanted.limit > 0 && !self.wanted.newest && self.taken >= self.wanted.limit
    }

    /// Returns whether the stream can continue at another peer. A request for the newest N events cannot
    /// continue after its first reply, unless the request sets `follow`.
    fn can_resume(&self) -> bool {
        !self.wanted.newest || self.wanted.follow || (self.last.is_none() && self.as_of.is_none())
    }

    /// Builds the request for the remaining events.
    fn request(&self) -> wire::EventsRequest {
        let mut request = self.wanted.clone();
        let next = match (self.as_of, self.last) {
            (None, None) => return request,
            // The last event's block may be incomplete, so it is read again and duplicates are dropped.
            (as_of, last) => as_of
                .map_or(0, |height| height + 1)
                .max(last.map_or(0, |(height, _)| height)),
        };
        request.from_height = request.from_height.max(next);
        if request.newest {
            request.newest = false;
            request.limit = 0;
        } else if request.limit > 0 {
            // Request at least one, because a limit of 0 means no limit. Surplus events are dropped on
            // arrival.
            request.limit = request.limit.saturating_sub(self.taken).max(1) + self.repeated(next);
        }
        request
    }

    /// Returns an upper bound on the number of events that arrive a second time if the stream restarts at the
    /// height `next`.
    fn repeated(&self, next: u64) -> u64 {
        match self.last {
            Some((height, index)) if height == next => u64::from(index) + 1,
            _ => 0,
        }
    }

    fn take(&mut self, reply: &mut wire::EventsReply) {
        if let Some(last) = self.last {
            reply.events.retain(|event| (event.height, event.index) > last);
        }
        if self.wanted.limit > 0 && !self.wanted.newest {
            let left = self.wanted.limit.saturating_sub(self.taken);
            reply.events.truncate(usize::try_from(left).unwrap_or(usize::MAX));
        }
        if let Some(event) = reply.events.last() {
            self.last = Some((event.height, event.index));
        }
        self.taken += reply.events.len() as u64;
        self.as_of = self.as_of.max(Some(reply.as_of_height));
    }
}
