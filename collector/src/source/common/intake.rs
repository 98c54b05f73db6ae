//! The in-memory queue between reading a container engine and the spool. It drops duplicates and is bounded
//! in bytes. It never blocks reading: when it is full, it drops events and records a gap.

use crate::events::gap;
use crate::events::recent::{Fingerprint, Recent, fingerprint};
use crate::source::engine_event::EngineEvent;
use crate::source::interface::{EngineState, LeftOut, Resume, SourceItem, Sourced};
use e2l_ledger::event::{Event, EventKind};
use parking_lot::Mutex;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use tokio::sync::mpsc;

/// Longest assumed delay between an event's timestamp and its publication, in nanoseconds. A container engine
/// takes the timestamp before it waits for its locks, so events can be published out of order.
pub const PUBLISHED_WITHIN: i64 = 1_000_000_000;
/// Estimated memory of an event apart from its strings, in bytes.
const EVENT_BYTES: usize = 512;
/// Estimated memory of an attribute apart from its strings, in bytes.
const ATTRIBUTE_BYTES: usize = 96;

/// Where an event was read.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Origin {
    /// In the live stream. Such an event advances the read position.
    Stream,
    /// Outside the live stream, such as in the container engine's backlog of past events. Such an event does
    /// not advance the read position.
    Memory,
}

/// The result of [`Intake::offer`].
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Offered {
    /// The event was queued.
    Taken,
    /// The event is a duplicate.
    Repeat,
    /// The event is invalid, or the ledger does not record its kind.
    Other,
    /// The event was dropped because the queue is full. If it came from the live stream, a gap will be
    /// recorded.
    Lost,
}

/// A queued item, which counts against the memory limit until it is [released](Outlet::release).
pub struct Waiting {
    pub given: SourceItem,
    bytes: usize,
}

/// Events that were dropped because the queue was full.
#[derive(Debug)]
struct Lost {
    from_nano: i64,
    to_nano: i64,
    events: u64,
    /// The fingerprints of the most recently dropped events.
    last: LeftOut,
}

struct State {
    recent: Recent,
    number: u64,
    newest: Option<Fingerprint>,
    read_nano: Option<i64>,
    highest_nano: i64,
    bytes: usize,
    lost: Option<Lost>,
}

/// The queue's input, which the reading tasks share.
pub struct Intake {
    state: Mutex<State>,
    queue: mpsc::UnboundedSender<Waiting>,
    max_bytes: usize,
    collector: String,
}

/// The queue's output.
pub struct Outlet {
    queue: mpsc::UnboundedReceiver<Waiting>,
    intake: Arc<Intake>,
}

impl Intake {
    /// Creates a queue of at most `max_bytes`. The events in [`Resume::recent`] count as duplicates.
    pub fn new(resume: &Resume, max_bytes: usize) -> (Arc<Self>, Outlet) {
        let (sender, queue) = mpsc::unbounded_channel();
        let recent = Recent::new(resume.recent.iter().copied());
        let intake = Arc::new(Self {
            state: Mutex::new(State {
                newest: recent.newest(),
                recent,
                number: 0,
                read_nano: resume.read_nano,
                highest_nano: 0,
                bytes: 0,
                lost: None,
            }),
            queue: sender,
            max_bytes,
            collector: resume.collector.clone(),
        });
        let outlet = Outlet {
            queue,
            intake: Arc::clone(&intake),
        };
        (intake, outlet)
    }

    /// Queues a container engine's event, unless it is a duplicate or the queue is full. Never blocks.
    pub fn offer(&self, raw: EngineEvent, origin: Origin, received_nano: i64) -> Offered {
        let action = raw.action.clone();
        let event = match raw.normalise(received_nano) {
            Ok(Some(event)) => event,
            Ok(None) => return Offered::Other,
            Err(error) => {
                tracing::error!(%error, %action, "the engine emitted an event that cannot be recorded");
                return Offered::Other;
            }
        };
        let print = fingerprint(&event);
        let bytes = size(&event);
        let mut state = self.state.lock();
        state.highest_nano = state.highest_nano.max(event.time_nano);
        let repeat = state.recent.contains(&print);
        // After an overflow, accept no event until the gap for the lost events is queued. Otherwise a
        // collector that restarts in between could continue after the lost events, and never record the gap.
        let no_room = state.lost.is_some() || state.bytes + bytes > self.max_bytes;
        if !repeat && no_room {
            // A dropped past event may be offered again later. A dropped live event is covered by the gap, so
            // mark it as seen: accepting it later would put it out of order.
            if origin == Origin::Stream {
                note_lost(&mut state, print, (event.time_nano, received_nano));
                state.recent.insert(print);
            }
            return Offered::Lost;
        }
        if origin == Origin::Stream {
            state.newest = Some(print);
            // Only container events set the read time: a service event's time is from the Swarm leader's
            // clock.
            if event.kind == EventKind::Container {
                state.read_nano = Some(event.time_nano);
            }
        }
        if repeat {
            return Offered::Repeat;
        }
        state.recent.insert(print);
        state.number += 1;
        state.bytes += bytes;
        let sourced = Sourced {
            print: Some(print),
            number: state.number,
            ..Sourced::once(event, received_nano)
        };
        // Send under the lock, so that the queue is in the order of the numbers. Sending fails only at
        // shutdown.
        let _ = self.queue.send(Waiting {
            given: sourced.into(),
            bytes,
        });
        Offered::Taken
    }

    /// Returns whether all these events were recently queued or deliberately skipped.
    pub fn knows(&self, mut prints: impl Iterator<Item = Fingerprint>) -> bool {
        let state = self.state.lock();
        prints.all(|print| state.recent.contains(&print))
    }

    /// Marks events as seen without queuing them. This is for events from before the spool was created.
    pub fn leave_out(&self, prints: impl Iterator<Item = Fingerprint>) {
        let mut state = self.state.lock();
        prints.for_each(|print| {
            state.recent.insert(print);
        });
    }

    /// Queues one of the collector's own events, such as a gap, regardless of the memory limit.
    pub fn push(&self, event: Event) {
        self.put(&mut self.state.lock(), event);
    }

    fn put(&self, state: &mut State, event: Event) {
        let since_nano = event.received_nano;
        let bytes = size(&event);
        state.bytes += bytes;
        let _ = self.queue.send(Waiting {
            given: Sourced::once(event, since_nano).into(),
            bytes,
        });
    }

    /// Queues a snapshot of the container engine's state.
    pub fn push_snapshot(&self, mut asked: EngineState) {
        let state = self.state.lock();
        // If events were lost, their gap is queued after this snapshot and must reach back to them. So the
        // snapshot must not claim that all events up to now were read.
        asked.inventory.read_nano.take_if(|_| state.lost.is_some());
        let _ = self.queue.send(Waiting {
            given: SourceItem::Inventory(Box::new(asked)),
            bytes: 0,
        });
    }

    /// Returns the last event read from the live stream, possibly before the collector restarted. As long as
    /// the container engine's backlog of past events holds that event, it also holds all later ones.
    pub fn newest(&self) -> Option<Fingerprint> {
        self.state.lock().newest
    }

    /// Returns the time of the last container event read from the stream, or of an earlier one. Container
    /// engine's clock, nanoseconds since the Unix epoch.
    pub fn read_nano(&self) -> Option<i64> {
        self.state.lock().read_nano
    }

    /// Forgets the last event read, after a gap has been recorded.
    pub fn forget_newest(&self) {
        self.state.lock().newest = None;
    }

    /// Returns the number of the last event queued.
    pub fn number(&self) -> u64 {
        self.state.lock().number
    }

    /// Returns the highest event time read so far, in nanoseconds since the Unix epoch, or 0.
    pub fn highest_nano(&self) -> i64 {
        self.state.lock().highest_nano
    }

    /// Returns this collector's id, as recorded in gaps.
    pub fn collector(&self) -> &str {
        &self.collector
    }

    /// Waits until the [`Outlet`] is dropped.
    pub async fn closed(&self) {
        self.queue.closed().await;
    }

    fn release(&self, bytes: usize) {
        let mut state = self.state.lock();
        state.bytes -= bytes;
        if state.bytes > self.max_bytes / 2 {
            return;
        }
        let Some(lost) = state.lost.take() else { return };
        let bounds = (lost.from_nano, lost.to_nano);
        // Queue the gap under the lock, so that no later event gets ahead of it.
        self.put(&mut state, gap::overrun(&self.collector, bounds, lost.events));
        let _ = self.queue.send(Waiting {
            given: SourceItem::LeftOut(lost.last),
            bytes: 0,
        });
    }
}

fn note_lost(state: &mut State, print: Fingerprint, (time_nano, received_nano): (i64, i64)) {
    if state.lost.is_none() {
        tracing::error!(
            alarm = true,
            bytes = state.bytes,
            "memory is full of events that wait for the spool: what the engine emits is lost"
        );
    }
    let lost = state.lost.get_or_insert(Lost {
        from_nano: received_nano,
        to_nano: received_nano,
        events: 0,
        last: LeftOut::default(),
    });
    // The event may be older than the time at which it was read.
    lost.from_nano = lost.from_nano.min(time_nano);
    lost.to_nano = lost.to_nano.max(time_nano).max(received_nano);
    lost.events += 1;
    lost.last.add(print);
}

impl Outlet {
    /// Polls for the next item and the number of items behind it. Returns `None` when the queue is closed.
    pub fn poll_next(&mut self, context: &mut Context<'_>) -> Poll<Option<(SourceItem, usize)>> {
        let next = ready!(self.queue.poll_recv(context));
        Poll::Ready(next.map(|waiting| (self.release(waiting), self.queue.len())))
    }

    /// Returns the next item, which still counts against the memory limit. It is safe to cancel this.
    pub async fn take(&mut self) -> Option<Waiting> {
        self.queue.recv().await
    }

    /// Returns whether more than half of the memory limit is used.
    pub fn is_half_full(&self) -> bool {
        self.intake.state.lock().bytes > self.intake.max_bytes / 2
    }

    /// Stops counting an item against the memory limit, and returns its content.
    pub fn release(&self, waiting: Waiting) -> SourceItem {
        self.intake.release(waiting.bytes);
        waiting.given
    }
}

fn size(event: &Event) -> usize {
    let attributes = event.attributes.iter();
    let texts: usize = attributes
        .map(|(name, value)| name.len() + value.len() + ATTRIBUTE_BYTES)
        .sum();
    EVENT_BYTES + event.action.len() + event.actor_id.len() + texts
}

#[cfg(test)]
mod tests {
    use super::*;
    use futures::future::poll_fn;

    fn raw(number: i64) -> EngineEvent {
        EngineEvent {
            kind: "container".to_owned(),
            action: "exec_die".to_owned(),
            actor: crate::source::engine_event::EngineActor {
                id: "a".repeat(64),
                attributes: None,
            },
            scope: "local".to_owned(),
            time: 1,
            time_nano: 1_000_000_000 + number,
            ..EngineEvent::default()
        }
    }

    async fn next(outlet: &mut Outlet) -> Sourced {
        match poll_fn(|context| outlet.poll_next(context)).await {
            Some((SourceItem::Event(sourced), _)) => sourced,
            other => panic!("{other:?}"),
        }
    }

    #[tokio::test]
    async fn what_finds_no_room_is_counted_and_said_once_there_is_room_again() {
        let (intake, mut outlet) = Intake::new(&Resume::default(), 10_000);
        let offered: Vec<_> = (0..100)
            .map(|number| intake.offer(raw(number), Origin::Stream, 7 + number))
            .collect();
        let taken = offered
            .iter()
            .filter(|offered| **offered == Offered::Taken)
            .count();
        assert!((10..25).contains(&taken), "{taken}");
        assert!(offered[taken..].iter().all(|offered| *offered == Offered::Lost));
        assert_eq!(next(&mut outlet).await.number, 1);
        let before_the_gap = intake.offer(raw(100), Origin::Stream, 107);
        assert_eq!(
            before_the_gap,
            Offered::Lost,
            "there is room, and the gap is not said"
        );
        for number in 1..taken {
            assert_eq!(next(&mut outlet).await.number, number as u64 + 1);
        }
        let gap = next(&mut outlet).await.event;
        assert_eq!(gap.attributes["reason"], "memory was full");
        assert_eq!(gap.attributes["events"], (101 - taken).to_string());
        assert_eq!(gap.attributes["from"], (7 + taken).to_string());
        let left_out = poll_fn(|context| outlet.poll_next(context)).await;
        let Some((SourceItem::LeftOut(left_out), _)) = left_out else {
            panic!("{left_out:?}")
        };
        let print = |number| fingerprint(&raw(number).normalise(1).unwrap().unwrap());
        assert_eq!(
            left_out.into_iter().collect::<Vec<_>>(),
            (taken as i64..=100).map(print).collect::<Vec<_>>(),
            "the next start must not take what is lost behind what followed it"
        );
        // Of what was lost the gap speaks: taken now it would come behind what followed it.
        assert_eq!(intake.offer(raw(99), Origin::Memory, 200), Offered::Repeat);
        assert_eq!(intake.offer(raw(0), Origin::Memory, 200), Offered::Repeat);
        assert_eq!(intake.offer(raw(101), Origin::Stream, 200), Offered::Taken);
    }

    #[test]
    fn what_was_taken_in_an_earlier_run_or_is_left_out_is_a_repeat() {
        let print = |number| {
            let event = raw(number).normalise(1).unwrap().unwrap();
            fingerprint(&event)
        };
        let resume = Resume {
            recent: vec![print(1)],
            read_nano: Some(1_000_000_001),
            ..Resume::default()
        };
        let (intake, _outlet) = Intake::new(&resume, 10_000);
        intake.leave_out([print(2)].into_iter());
        assert_eq!(intake.newest(), Some(print(1)));
        assert_eq!(intake.read_nano(), resume.read_nano);
        assert_eq!(
            [1, 2, 3].map(|number| intake.offer(raw(number), Origin::Stream, 1)),
            [Offered::Repeat, Offered::Repeat, Offered::Taken]
        );
        assert_eq!(intake.newest(), Some(print(3)));
        intake.forget_newest();
        assert_eq!((intake.newest(), intake.read_nano()), (None, Some(1_000_000_003)));
    }
}
