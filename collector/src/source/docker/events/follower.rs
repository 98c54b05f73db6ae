//! The blocking thread that reads a subscription's events into the queue.
//!
//! It is a thread, not an async task: waking the runtime for each event was most of a collector's CPU time,
//! and a busy runtime must not delay reading. hyper cannot run on such a thread, so it uses `ureq-proto`.

use super::batch::{LineBatch, ReadLine};
use super::history::History;
use super::lag::LagDetector;
use super::overlap::{Continuation, Overlap};
use crate::base::clock::now_nano;
use crate::events::gap;
use crate::source::common::intake::{Intake, Origin};
use crate::source::docker::api::blocking_stream::{BlockingStream, Next};
use crate::source::docker::api::dialect::Dialect;
use crate::source::docker::api::endpoint::Endpoint;
use crate::source::docker::api::engine::Engine;
use crate::source::docker::api::error::Fault;
use crate::source::docker::api::event_lines;
use crate::source::engine_event::EngineEvent;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::watch;

/// Why [`Follower::read`] returned.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Stopped {
    /// No event arrived within the timeout.
    Quiet,
    /// The engine ended the stream.
    Ended,
}

/// The state of one subscription, which the reading thread owns.
pub struct Follower {
    /// The event stream.
    pub stream: BlockingStream,
    /// Checks that no event was lost between reading the past events and the start of this stream.
    pub overlap: Overlap,
    /// Detects that the stream is read too late.
    pub lag: LagDetector,
    /// The container engine's dialect and clock offset.
    pub engine: Engine,
    /// The container engine's address, for log messages.
    pub address: Endpoint,
    /// The queue that receives the events.
    pub intake: Arc<Intake>,
    /// How far the collector had read before its last restart.
    pub history: History,
    /// The subscription counter, which is odd while subscribed. Adding 2 keeps it odd, and triggers a
    /// snapshot of the container engine's state.
    pub epoch: Arc<watch::Sender<u64>>,
    /// Lines that were read but not parsed yet.
    pub batch: LineBatch,
    /// Whether an event has arrived since `Reader` last reset this flag.
    pub heard: bool,
}

impl Follower {
    /// Reads until the stream ends or falls silent. Waits up to `first` for the first event, and up to
    /// `later` for each further one.
    ///
    /// # Errors
    /// [`BlockingStream::next`] fails, or a line is not an event.
    pub fn read(&mut self, first: Duration, later: Duration) -> Result<Stopped, Fault> {
        let mut max_wait = first;
        loop {
            match self.stream.next(self.batch.max_wait().unwrap_or(max_wait)) {
                Ok(Next::Line(text)) => {
                    max_wait = later;
                    let received_nano = now_nano();
                    let line = ReadLine { text, received_nano };
                    if self.batch.add(line, Instant::now()) {
                        self.take_all()?;
                    }
                }
                // No further line arrived in time to join the batch.
                Ok(Next::Quiet) if self.batch.max_wait().is_some() => self.take_all()?,
                other => {
                    // Queue the lines already read, also before returning an error.
                    self.take_all()?;
                    return match other? {
                        Next::Quiet => Ok(Stopped::Quiet),
                        _ => Ok(Stopped::Ended),
                    };
                }
            }
        }
    }

    fn take_all(&mut self) -> Result<(), Fault> {
        for line in self.batch.take(Instant::now()) {
            if let Some(event) = event_lines::event(self.engine.dialect, &line.text)? {
                self.heard = true;
                self.take(event, line.received_nano);
            }
        }
        Ok(())
    }

    fn take(&mut self, event: EngineEvent, received_nano: i64) {
        match self.overlap.join(&event) {
            Continuation::Continues => {}
            Continuation::Repeats => return,
            Continuation::Broken => self.record_gap(
                "not read for too long: the engine forgot events",
                self.history.read_nano(&self.intake, &self.engine),
                self.engine.nano(received_nano),
            ),
        }
        if self.engine.dialect == Dialect::Podman {
            // Podman serves events from its log and waits for a slow subscriber, so reading late loses no
            // events.
            self.intake.offer(event, Origin::Stream, received_nano);
            return;
        }
        let late = match event.kind == "container" {
            true => self.lag.read(event.time_nano, self.engine.nano(received_nano)),
            // A service event's time is from the Swarm leader's clock, so it cannot show a delay.
            false => None,
        };
        self.intake.offer(event, Origin::Stream, received_nano);
        if let Some((from_nano, to_nano)) = late {
            self.record_gap(
                "read too late: the engine may have skipped events",
                from_nano,
                to_nano,
            );
            // Trigger a snapshot of the state, from which the collector infers the dropped events as far as
            // possible.
            self.epoch.send_modify(|epoch| *epoch += 2);
        }
    }

    fn record_gap(&self, reason: &str, from_nano: i64, to_nano: i64) {
        record_gap(&self.intake, &self.address, reason, (from_nano, to_nano));
    }
}

/// Logs an alarm and queues a gap between two times (container engine's clock, nanoseconds since the Unix
/// epoch).
pub fn record_gap(intake: &Intake, address: &Endpoint, reason: &str, (from_nano, to_nano): (i64, i64)) {
    tracing::error!(
        alarm = true, %address, %reason,
        "events of the engine may be missing: a gap is recorded"
    );
    let bounds = (from_nano.min(to_nano), to_nano);
    let mut gap = gap::unproven(intake.collector(), reason, bounds);
    gap.received_nano = now_nano();
    intake.push(gap);
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::base::clock::Ahead;
    use crate::source::common::identity::{EngineHost, EngineIdentity};
    use crate::source::common::intake::Outlet;
    use crate::source::docker::api::endpoint::{Address, BlockingConnection};
    use crate::source::{Resume, SourceItem};
    use futures::future::poll_fn;
    use std::io::{Read, Write};
    use std::os::unix::net::UnixStream;
    use std::path::Path;

    const LONG: Duration = Duration::from_secs(60);
    const SHORT: Duration = Duration::from_millis(20);

    fn line(action: &str, number: usize) -> String {
        format!(
            r#"{{"Type":"container","Action":"{action}","Actor":{{"ID":"a"}},"scope":"local","timeNano":{}}}"#,
            now_nano() + number as i64
        ) + "\n"
    }

    /// A subscription whose lines wait for each other for so long, the engine's end of it, and what is taken.
    fn open(gather: Duration) -> (Follower, UnixStream, Outlet) {
        let (wire, mut engine) = BlockingConnection::pair();
        let stream = BlockingStream::open(wire, "/events").unwrap();
        assert!(engine.read(&mut [0; 4096]).unwrap() > 0);
        engine.write_all(b"HTTP/1.1 200 OK\r\n\r\n").unwrap();
        let (intake, outlet) = Intake::new(&Resume::default(), 1 << 20);
        let follower = Follower {
            stream,
            overlap: Overlap::new(Dialect::Docker, &[]),
            lag: LagDetector::since(0),
            engine: Engine {
                identity: EngineIdentity {
                    name: "fake",
                    version: "1".to_owned(),
                    api: "1".to_owned(),
                    host: EngineHost::default(),
                },
                dialect: Dialect::Docker,
                ahead: Ahead::shown_between(0, 0, 0),
                manages: false,
            },
            address: Endpoint::open(&Address::socket(Path::new("/none"))).unwrap(),
            intake,
            history: History {
                floor_nano: 0,
                newest_nano: 0,
            },
            epoch: Arc::new(watch::channel(1).0),
            batch: LineBatch::within(Dialect::Docker, gather),
            heard: false,
        };
        (follower, engine, outlet)
    }

    async fn taken(outlet: &mut Outlet, count: usize) -> Vec<(u64, String)> {
        let mut taken = Vec::new();
        while taken.len() < count {
            match poll_fn(|context| outlet.poll_next(context)).await {
                Some((SourceItem::Event(sourced), _)) => taken.push((sourced.number, sourced.event.action)),
                other => panic!("{other:?}"),
            }
        }
        taken
    }

    #[tokio::test]
    async fn lines_that_waited_are_taken_when_it_is_quiet_and_at_the_end() {
        let (mut follower, mut engine, mut outlet) = open(SHORT);
        for number in 0..3 {
            engine.write_all(line("rename", number).as_bytes()).unwrap();
        }
        assert_eq!(follower.read(LONG, SHORT * 5).unwrap(), Stopped::Quiet);
        assert!(follower.heard);
        let renamed = |number| (number, "rename".to_owned());
        assert_eq!(taken(&mut outlet, 3).await, [1, 2, 3].map(renamed));
        let (mut follower, mut engine, mut outlet) = open(LONG);
        for number in 0..3 {
            engine.write_all(line("rename", number).as_bytes()).unwrap();
        }
        drop(engine);
        assert_eq!(follower.read(LONG, LONG).unwrap(), Stopped::Ended);
        assert_eq!(taken(&mut outlet, 3).await, [1, 2, 3].map(renamed));
    }

    #[tokio::test]
    async fn lines_before_one_that_makes_no_sense_are_taken() {
        let (mut follower, mut engine, mut outlet) = open(LONG);
        for number in 0..2 {
            engine.write_all(line("rename", number).as_bytes()).unwrap();
        }
        engine.write_all(b"what?\n").unwrap();
        engine.write_all(line("die", 2).as_bytes()).unwrap();
        let error = follower.read(LONG, LONG).unwrap_err().to_string();
        assert!(error.contains("JSON object"), "{error}");
        assert_eq!(taken(&mut outlet, 2).await.len(), 2);
    }

    #[test]
    fn what_is_no_event_is_not_heard() {
        let (mut follower, mut engine, _outlet) = open(Duration::ZERO);
        engine.write_all(b"\n").unwrap();
        assert_eq!(follower.read(SHORT, SHORT).unwrap(), Stopped::Quiet);
        assert!(!follower.heard);
    }
}
