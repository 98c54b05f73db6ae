//! Serves the ledger's events as a stream.
//!
//! Blocks are read in chunks, and only after the caller has taken the previous chunk. So a stream holds
//! little memory whatever the request, and reading stops when the caller hangs up.

use super::errors::read_error_status;
use crate::chain::{BlockReadError, Finalized, verified_block};
use crate::integrity::Integrity;
use e2l_client::{FoundEvents, block_events};
use e2l_reader::Endorsers;
use e2l_store::StoreError;
use e2l_transport::wire::{EventFilter, EventsReply, EventsRequest, LedgerEvent};
use futures::StreamExt;
use futures::stream::{BoxStream, try_unfold};
use std::collections::VecDeque;
use std::mem::replace;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::Instant;
use tonic::Status;

/// Most events in one message.
const PAGE: usize = 500;
/// Most bytes of events in one message, unless a single event is larger. A count alone is not enough: labels
/// can be long, and a message may have at most 64 MiB.
const PAGE_BYTES: usize = 1 << 20;
/// Most blocks in one chunk, so that a caller whose filter rarely matches still sees progress.
const STRIDE: u64 = 256;
/// Longest time spent on one chunk, because other calls wait for the thread.
const TIME_SLICE: Duration = Duration::from_millis(100);

/// Streams the events that `request` selects, in ledger order. With `follow`, continues with new events as
/// their blocks become final.
pub fn event_stream(
    integrity: Arc<Integrity>,
    request: EventsRequest,
) -> BoxStream<'static, Result<EventsReply, Status>> {
    let cursor = Cursor::new(integrity, request);
    try_unfold(cursor, |mut cursor| async move {
        Ok(cursor.next().await?.map(|reply| (reply, cursor)))
    })
    .boxed()
}

/// The last block that a stream reads. This type holds no database snapshot, because a long-lived snapshot
/// keeps old data on the disk.
#[derive(Clone, Copy)]
struct End {
    height: u64,
    time_nano: i64,
}

impl From<Finalized> for End {
    fn from(finalized: Finalized) -> Self {
        let header = &finalized.at.header;
        Self {
            height: header.height,
            time_nano: header.time_nano,
        }
    }
}

/// The position and state of one event stream.
struct Cursor {
    integrity: Arc<Integrity>,
    filter: Arc<EventFilter>,
    follow: bool,
    finalized: watch::Receiver<Option<Finalized>>,
    stopping: watch::Receiver<bool>,
    /// The messages of the current chunk that are not sent yet.
    ready: VecDeque<EventsReply>,
    next: Next,
}

/// The next step of a stream.
enum Next {
    Nothing,
    /// Find this many of the newest events.
    Newest(u64),
    BackwardSearch(BackwardSearch),
    ForwardScan(ForwardScan),
}

/// A backward search, from the newest block, for the block in which the `wanted` newest events begin.
struct BackwardSearch {
    end: End,
    /// The next block to read.
    height: u64,
    wanted: u64,
    count: u64,
    /// The events found so far, or `None` once there are too many to buffer. The buffer needs a bound,
    /// because the search may cross the whole ledger and collect any number of recorded gaps.
    kept: Option<EventBuffer>,
}

/// A forward scan that sends `left` more events, starting at `height`.
struct ForwardScan {
    height: u64,
    left: u64,
    /// Set if the caller asked for the newest events: the last block to read, and how many events to skip
    /// first.
    newest: Option<(End, usize)>,
}

impl Cursor {
    fn new(integrity: Arc<Integrity>, request: EventsRequest) -> Self {
        let next = match request.limit {
            limit if limit > 0 && request.newest => Next::Newest(limit),
            limit => Next::ForwardScan(ForwardScan {
                height: request.from_height.max(1),
                left: if limit == 0 { u64::MAX } else { limit },
                newest: None,
            }),
        };
        Self {
            filter: Arc::new(request.filter.unwrap_or_default()),
            follow: request.follow,
            finalized: integrity.chain.watch_finalized(),
            stopping: integrity.chain.process.shutdown.begun(),
            ready: VecDeque::new(),
            next,
            integrity,
        }
    }

    /// Returns the next message, or `None` at the end of the stream.
    async fn next(&mut self) -> Result<Option<EventsReply>, Status> {
        loop {
            if let Some(reply) = self.ready.pop_front() {
                return Ok(Some(reply));
            }
            let Some(now) = self.finalized.borrow_and_update().clone() else {
                return Ok(None);
            };
            let now = End::from(now);
            self.next = match replace(&mut self.next, Next::Nothing) {
                Next::Nothing => return Ok(None),
                Next::Newest(wanted) => Next::BackwardSearch(BackwardSearch::new(now, wanted)),
                Next::BackwardSearch(down) => self.search_backward(down).await?,
                Next::ForwardScan(up) => self.scan_forward(up, now).await?,
            };
        }
    }

    async fn search_backward(&mut self, mut down: BackwardSearch) -> Result<Next, Status> {
        let filter = self.filter.clone();
        let read = read(self.integrity.clone(), move |integrity| {
            down.read(integrity, &filter)?;
            Ok(down)
        });
        let down = read.await?;
        if !down.is_done() {
            return Ok(Next::BackwardSearch(down));
        }
        let surplus = usize::try_from(down.count.saturating_sub(down.wanted)).unwrap_or(usize::MAX);
        let Some(kept) = down.kept else {
            return Ok(Next::ForwardScan(ForwardScan {
                height: down.height + 1,
                left: u64::MAX,
                newest: Some((down.end, surplus)),
            }));
        };
        let mut found = kept.in_order();
        found.events.drain(..surplus.min(found.events.len()));
        self.ready = pages(found, down.end, (0, down.end.height), true);
        Ok(self.follow_from(down.end.height + 1))
    }

    /// Returns what to do after the newest events are sent: follow the ledger from `height`, or end.
    fn follow_from(&self, height: u64) -> Next {
        if !self.follow {
            return Next::Nothing;
        }
        Next::ForwardScan(ForwardScan {
            height,
            left: u64::MAX,
            newest: None,
        })
    }

    async fn scan_forward(&mut self, up: ForwardScan, now: End) -> Result<Next, Status> {
        if up.left == 0 {
            return Ok(Next::Nothing);
        }
        let ForwardScan {
            height: first,
            left,
            newest,
        } = up;
        let end = newest.map_or(now, |(end, _)| end);
        if first > end.height {
            return match newest {
                Some(_) => Ok(self.follow_from(first)),
                None => {
                    self.wait_for(ForwardScan {
                        height: first,
                        left,
                        newest,
                    })
                    .await
                }
            };
        }
        let filter = self.filter.clone();
        let enough = usize::try_from(left).unwrap_or(usize::MAX).min(PAGE);
        let (mut found, last) = read(self.integrity.clone(), move |integrity| {
            range(integrity, &filter, (first, end.height), enough)
        })
        .await?;
        let (complete, looked_at, newest) = match newest {
            None => (first - 1, last, None),
            Some((end, surplus)) => {
                let left_out = surplus.min(found.events.len());
                found.events.drain(..left_out);
                // Report no progress before the last chunk. If the caller fails over to another peer before
                // then, it must repeat its whole request for the newest events.
                let looked_at = if last == end.height { last } else { 0 };
                (0, looked_at, Some((end, surplus - left_out)))
            }
        };
        let is_cut = found.events.len() as u64 > left;
        found.events.truncate(usize::try_from(left).unwrap_or(usize::MAX));
        let left = left - found.events.len() as u64;
        let looked_at = if is_cut { complete } else { looked_at };
        self.ready = pages(found, end, (complete, looked_at), last == end.height);
        Ok(Next::ForwardScan(ForwardScan {
            height: last + 1,
            left,
            newest,
        }))
    }

    /// Waits for the next final block if the caller follows the ledger. Otherwise ends the stream.
    async fn wait_for(&mut self, up: ForwardScan) -> Result<Next, Status> {
        if !self.follow {
            return Ok(Next::Nothing);
        }
        tokio::select! {
            changed = self.finalized.changed() => Ok(match changed {
                Ok(()) => Next::ForwardScan(up),
                Err(_) => Next::Nothing,
            }),
            // Otherwise this stream would never end, and would delay the shutdown.
            _ = self.stopping.wait_for(|stopping| *stopping) => {
                Err(Status::unavailable("this peer is stopping: ask another"))
            }
        }
    }
}

impl BackwardSearch {
    fn new(end: End, wanted: u64) -> Self {
        Self {
            height: end.height,
            end,
            wanted,
            count: 0,
            kept: Some(EventBuffer::default()),
        }
    }

    fn is_done(&self) -> bool {
        self.height == 0 || self.count >= self.wanted
    }

    /// Reads blocks backwards until enough events are found or the time slice is over.
    fn read(&mut self, integrity: &Integrity, filter: &EventFilter) -> Result<(), BlockReadError> {
        let began = Instant::now();
        while !self.is_done() && began.elapsed() < TIME_SLICE {
            let found = of_block(integrity, filter, self.height)?;
            self.count += found.events.len() as u64;
            self.kept = self.kept.take().and_then(|kept| kept.and(found));
            self.height -= 1;
        }
        Ok(())
    }
}

fn pages(
    found: FoundEvents,
    end: End,
    (complete, looked_at): (u64, u64),
    caught_up: bool,
) -> VecDeque<EventsReply> {
    let FoundEvents { mut events, mut gaps } = found;
    let mut pages = VecDeque::new();
    while fitting(&events) < events.len() || fitting(&gaps) < gaps.len() {
        let page = FoundEvents {
            events: take_page(&mut events),
            gaps: take_page(&mut gaps),
        };
        // A caller reconnects from the height that a message reports. Only the last page raises that height,
        // because the earlier pages may end in the middle of a block.
        pages.push_back(reply(page, end, complete, false));
    }
    pages.push_back(reply(FoundEvents { events, gaps }, end, looked_at, caught_up));
    pages
}

/// Removes and returns the first events that fit into one message.
fn take_page(all: &mut Vec<LedgerEvent>) -> Vec<LedgerEvent> {
    all.drain(..fitting(all)).collect()
}

/// Returns how many of the first events fit into one message: at least one, if there are any.
fn fitting(events: &[LedgerEvent]) -> usize {
    let mut bytes = 0;
    let fits = |event: &&LedgerEvent| {
        bytes += event.event.len();
        bytes <= PAGE_BYTES
    };
    let count = events.iter().take(PAGE).take_while(fits).count();
    count.max(1).min(events.len())
}

fn reply(found: FoundEvents, end: End, as_of_height: u64, caught_up: bool) -> EventsReply {
    EventsReply {
        events: found.events,
        as_of_height,
        as_of_time_nano: end.time_nano,
        caught_up,
        gaps: found.gaps,
    }
}

/// Runs `work` on a blocking thread, and converts its error to a gRPC status.
async fn read<T: Send + 'static>(
    integrity: Arc<Integrity>,
    work: impl FnOnce(&Integrity) -> Result<T, BlockReadError> + Send + 'static,
) -> Result<T, Status> {
    let owned = integrity.clone();
    let done = integrity.chain.process.blocking(move || work(&owned)).await;
    let done = done.map_err(|_| Status::unavailable("this peer is stopping: ask another"))?;
    done.map_err(|error| read_error_status(&integrity, error))
}

/// Reads one chunk of the blocks `first..=end`, stopping early at `enough` events. Returns the events and the
/// height of the last block read.
fn range(
    integrity: &Integrity,
    filter: &EventFilter,
    (first, end): (u64, u64),
    enough: usize,
) -> Result<(FoundEvents, u64), BlockReadError> {
    let began = Instant::now();
    let (mut found, mut last, mut bytes) = (FoundEvents::default(), first, 0);
    for height in first..=end.min(first.saturating_add(STRIDE - 1)) {
        let of_block = of_block(integrity, filter, height)?;
        bytes += bytes_of(&of_block);
        found.append(of_block);
        last = height;
        let is_much = found.events.len() >= enough || found.gaps.len() >= PAGE || bytes >= PAGE_BYTES;
        if is_much || began.elapsed() >= TIME_SLICE {
            break;
        }
    }
    Ok((found, last))
}

fn bytes_of(found: &FoundEvents) -> usize {
    let all = found.events.iter().chain(&found.gaps);
    all.map(|event| event.event.len()).sum()
}

/// A bounded buffer of the events that a backward search has found, newest block first.
#[derive(Default)]
struct EventBuffer {
    blocks: Vec<FoundEvents>,
    count: usize,
    bytes: usize,
}

impl EventBuffer {
    /// Adds the events of the next lower block. Returns `None` if the buffer overflows.
    fn and(mut self, found: FoundEvents) -> Option<Self> {
        self.bytes += bytes_of(&found);
        let count = found.events.len() + found.gaps.len();
        self.count += count;
        if count > 0 {
            self.blocks.push(found);
        }
        (self.count < PAGE && self.bytes < PAGE_BYTES).then_some(self)
    }

    fn in_order(self) -> FoundEvents {
        let mut all = FoundEvents::default();
        self.blocks.into_iter().rev().for_each(|block| all.append(block));
        all
    }
}

fn of_block(integrity: &Integrity, filter: &EventFilter, height: u64) -> Result<FoundEvents, BlockReadError> {
    let chain = &integrity.chain;
    let Some((block, _)) = verified_block(chain, height)? else {
        return Err(StoreError::missing_block(height).into());
    };
    let (actors, voters) = chain.agreement.endorsers(height);
    let sealed = actors.len() == voters;
    let endorsers = Endorsers { actors, sealed };
    let config = chain.anchor.config_at(height);
    Ok(block_events(&block, filter, &config.limits, &endorsers))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn event(bytes: usize) -> LedgerEvent {
        LedgerEvent {
            event: vec![0; bytes].into(),
            ..LedgerEvent::default()
        }
    }

    #[test]
    fn on_the_way_to_the_newest_events_no_number_of_gaps_fills_the_memory() {
        let block = |gaps: usize, bytes: usize| FoundEvents {
            events: vec![event(1)],
            gaps: (0..gaps).map(|_| event(bytes)).collect(),
        };
        let few = EventBuffer::default()
            .and(block(1, 10))
            .and_then(|kept| kept.and(block(2, 10)));
        let few = few.unwrap().in_order();
        assert_eq!((few.events.len(), few.gaps.len()), (2, 3));
        // Each as long as a call's argument may be.
        let mut kept = Some(EventBuffer::default());
        let mut blocks = 0;
        while let Some(more) = kept {
            assert!(more.bytes < PAGE_BYTES);
            kept = more.and(block(1, 250_000));
            blocks += 1;
        }
        assert!(blocks < 100, "{blocks}");
        assert!(EventBuffer::default().and(block(PAGE, 0)).is_none());
    }

    #[test]
    fn long_events_are_sent_in_several_messages() {
        let mut all: Vec<_> = (0..600).map(|_| event(PAGE_BYTES / 100)).collect();
        assert_eq!(fitting(&all), 100);
        assert_eq!((take_page(&mut all).len(), all.len()), (100, 500));
        assert_eq!(
            fitting(&[event(2 * PAGE_BYTES), event(1)]),
            1,
            "one is never held back"
        );
        let short: Vec<_> = (0..600).map(|_| event(10)).collect();
        assert_eq!((fitting(&short), fitting(&[])), (PAGE, 0));
    }
}
