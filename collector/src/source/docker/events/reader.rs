//! The task that subscribes to events, and resubscribes when a stream fails.
//!
//! A dedicated thread ([`super::follower`]) does the reading, because Docker drops events for a slow
//! subscriber.

use super::backlog::{self, Continuity, fingerprint_of};
use super::batch::LineBatch;
use super::follower::{Follower, Stopped, record_gap};
use super::history::History;
use super::lag::LagDetector;
use super::overlap::Overlap;
use crate::base::clock::now_nano;
use crate::base::stats::SharedStats;
use crate::source::common::identity::EngineIdentity;
use crate::source::common::intake::{Intake, Origin, PUBLISHED_WITHIN};
use crate::source::docker::api::blocking_stream::BlockingStream;
use crate::source::docker::api::dialect::Dialect;
use crate::source::docker::api::endpoint::Endpoint;
use crate::source::docker::api::engine::Engine;
use crate::source::docker::api::error::{EngineError, Fault};
use crate::source::docker::api::http;
use crate::source::engine_event::EngineEvent;
use crate::source::interface::NOT_READ;
use e2l_transport::Backoff;
use futures::FutureExt;
use std::io;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Notify, watch};
use tokio::task::spawn_blocking;
use tokio::time::Instant;

/// After this much silence, Podman's stream is checked against its log.
const CHECK_AFTER: Duration = Duration::from_secs(2);
/// Interval between checks that Podman's clock was not set back.
const CLOCK_CHECK: Duration = Duration::from_secs(15);
/// How far into the past a subscription to Podman begins, in nanoseconds.
const OVERLAP: i64 = 60_000_000_000;

/// If Podman ends this many streams in a row immediately, its log is considered damaged. A restart of
/// Podman's service ends at most one stream that way.
const SHORT_STREAMS: u64 = 4;

/// Why a subscription ended.
enum Ended {
    /// The stream was silent for so long that the container engine may be gone.
    Quiet,
    /// The stream may be skipping events.
    Doubtful,
    /// The container engine closed the stream.
    ByEngine,
}

/// Maintains the subscription to a container engine's events.
pub struct Reader {
    /// The container engine's address.
    pub address: Endpoint,
    /// The queue that receives the events.
    pub intake: Arc<Intake>,
    /// How far the collector had read before its last restart.
    pub history: History,
    /// Whether the collector may have been subscribed before, even before its last restart.
    pub resumed: bool,
    /// If the last subscription was closed only because it was silent: the time up to which it missed no
    /// event, in nanoseconds since the Unix epoch.
    pub quiet_nano: Option<i64>,
    /// Number of consecutive streams that Podman has ended immediately.
    pub short_streams: u64,
    /// The container engine's identity as last recorded.
    pub identity: Option<EngineIdentity>,
    /// The subscription counter: odd while subscribed, even while disconnected. Each new odd value triggers a
    /// snapshot of the container engine's state.
    pub epoch: Arc<watch::Sender<u64>>,
    /// Notified by other tasks when the stream skips events or may be dead.
    pub skips: Arc<Notify>,
    /// A stream that is silent for this long is replaced.
    pub quiet: Duration,
    /// How long events that need no inspection may be delayed to form a batch.
    pub gather: Duration,
    /// Receives the alarm while the container engine is unreachable.
    pub stats: SharedStats,
}

impl Reader {
    /// Reads until the queue is closed. Reconnects with backoff whenever the stream ends.
    pub async fn run(mut self) {
        let mut pauses = Backoff::new(Duration::from_millis(100), Duration::from_secs(10));
        let intake = Arc::clone(&self.intake);
        self.stats.set_alarm(NOT_READ, true);
        loop {
            let ended = tokio::select! {
                ended = self.subscribe(&mut pauses) => ended,
                () = intake.closed() => return,
            };
            self.epoch.send_if_modified(|epoch| {
                let connected = !epoch.is_multiple_of(2);
                *epoch += u64::from(connected);
                connected
            });
            let why = match ended {
                // Resubscribing shows whether the container engine is alive, and loses no events.
                Ok(Ended::Quiet) => {
                    // If a local container engine had gone away, its stream would have closed. So a silent
                    // local stream has missed nothing, even if there is no last event to prove that.
                    self.resumed &= self.intake.newest().is_some() || !self.address.is_local();
                    self.quiet_nano = self.address.is_local().then(|| now_nano() - PUBLISHED_WITHIN);
                    continue;
                }
                Ok(Ended::Doubtful) => continue,
                Ok(Ended::ByEngine) => "the engine ended the stream".to_owned(),
                Err(error) => error.to_string(),
            };
            self.stats.set_alarm_because(NOT_READ, Some(why.clone()));
            let pause = pauses.fail();
            tracing::warn!(
                address = %self.address, %why, retry_ms = pause.as_millis(),
                "the engine's events stopped: connecting again"
            );
            tokio::select! {
                () = tokio::time::sleep(pause) => {}
                () = intake.closed() => return,
            }
        }
    }

    /// Runs one subscription. It begins with all past events that the container engine keeps; those already
    /// read are dropped as duplicates.
    async fn subscribe(&mut self, pauses: &mut Backoff) -> Result<Ended, EngineError> {
        let engine = Engine::or_local_podman(self.greet().await, &self.address).await?;
        // Discard a pending notification that the previous stream skipped events. Reading the past events
        // below handles that.
        let _ = self.skips.notified().now_or_never();
        let reach = self.history.range_on_subscribe(&self.intake, &engine);
        let past_events = backlog::read(&self.address, &engine, reach).await?;
        let overlap = Overlap::new(engine.dialect, &past_events);
        // Queue the past events now: the container engine may discard the oldest before the subscription
        // begins.
        let received_nano = now_nano();
        for event in self.missed(past_events, &engine) {
            self.intake.offer(event, Origin::Stream, received_nano);
        }
        let since_nano = engine.nano(received_nano).saturating_sub(OVERLAP).max(1);
        let wire = http::within(async { Ok(self.address.wire().await?) })
            .await
            .map_err(of_events)?;
        let path = backlog::subscription(engine.dialect, since_nano);
        let follower = Follower {
            stream: BlockingStream::open(wire, &path).map_err(of_events)?,
            overlap,
            batch: LineBatch::within(engine.dialect, self.gather),
            lag: LagDetector::since(self.history.read_nano(&self.intake, &engine)),
            engine: engine.clone(),
            address: self.address.clone(),
            intake: Arc::clone(&self.intake),
            history: self.history,
            epoch: Arc::clone(&self.epoch),
            heard: false,
        };
        self.epoch.send_modify(|epoch| *epoch += 1);
        self.stats.set_alarm(NOT_READ, false);
        let begun = Instant::now();
        let ended = self.follow(follower, since_nano, pauses).await;
        match (&ended, engine.dialect) {
            (Ok(Ended::ByEngine), Dialect::Podman) if begun.elapsed() < CHECK_AFTER => {
                self.note_short_stream(&engine)
            }
            _ => self.short_streams = 0,
        }
        ended
    }

    /// Counts a stream that Podman has ended immediately. If a line of Podman's log is partly written, Podman
    /// ends every stream there, without an error. So after several such streams a gap is recorded, and again
    /// each time their number has doubled.
    fn note_short_stream(&mut self, engine: &Engine) {
        self.short_streams += 1;
        if self.short_streams >= SHORT_STREAMS && self.short_streams.is_power_of_two() {
            let bounds = (
                self.history.read_nano(&self.intake, engine),
                engine.nano(now_nano()),
            );
            record_gap(
                &self.intake,
                &self.address,
                "the engine's log cannot be read to its end",
                bounds,
            );
        }
    }

    /// Runs the reading thread until the subscription ends or must be replaced.
    async fn follow(
        &self,
        mut follower: Follower,
        since_nano: i64,
        pauses: &mut Backoff,
    ) -> Result<Ended, EngineError> {
        let closer = follower.stream.closer().map_err(of_events)?;
        let engine = follower.engine.clone();
        let begun = Instant::now();
        let (mut quiet_since, mut looked) = (begun, false);
        loop {
            let (first, later) = match engine.dialect {
                Dialect::Docker => (self.quiet, self.quiet),
                Dialect::Podman if looked => (CLOCK_CHECK, CHECK_AFTER),
                Dialect::Podman => (CHECK_AFTER, CHECK_AFTER),
            };
            let mut reading = spawn_blocking(move || {
                let stopped = follower.read(first, later);
                (follower, stopped)
            });
            let read = tokio::select! {
                read = &mut reading => read,
                () = self.skips.notified() => {
                    drop(closer);
                    // Wait for the thread, so that none of its events is queued after those of the next
                    // subscription.
                    if let Ok((follower, _)) = reading.await
                        && follower.heard
                    {
                        pauses.reset();
                    }
                    return Ok(Ended::Doubtful);
                }
            };
            let (back, stopped) = read.map_err(io::Error::other).map_err(of_events)?;
            follower = back;
            if std::mem::take(&mut follower.heard) {
                // Reset the backoff only if the stream has lasted a while. If every stream ends at once, the
                // pauses between subscriptions are needed to take snapshots of the state.
                if begun.elapsed() >= CHECK_AFTER {
                    pauses.reset();
                }
                (quiet_since, looked) = (Instant::now() - later, false);
            }
            if stopped.map_err(of_events)? == Stopped::Ended {
                return Ok(Ended::ByEngine);
            }
            if engine.dialect == Dialect::Docker || quiet_since.elapsed() >= self.quiet {
                return Ok(Ended::Quiet);
            }
            let is_doubtful = match looked {
                // If Podman's clock was set back before `since_nano`, the stream would filter out new events.
                true => engine.nano(now_nano()) < since_nano.saturating_add(OVERLAP / 2),
                // After Podman has rotated its log file, the stream stays open but delivers nothing.
                false => self.has_skipped(&engine).await?,
            };
            if is_doubtful {
                return Ok(Ended::Doubtful);
            }
            looked = true;
        }
    }

    async fn greet(&mut self) -> Result<Engine, EngineError> {
        let engine = Engine::ask(&self.address).await?;
        if engine.dialect == Dialect::Podman {
            backlog::check_podman_log(&self.address).await?;
        }
        let identity = &engine.identity;
        tracing::info!(
            address = %self.address, engine = identity.name, version = %identity.version, api = %identity.api,
            clock_ahead_ms = engine.ahead.middle_nano() / 1_000_000,
            "reading the engine's events"
        );
        if self.identity.as_ref() != Some(identity) {
            let (collector, address) = (self.intake.collector(), self.address.to_string());
            self.intake
                .push(identity.statement(collector, &address, now_nano()));
            self.identity = Some(identity.clone());
        }
        Ok(engine)
    }

    /// Returns the past events that may not have been read yet. Records a gap unless `past_events` reach back
    /// to the last event read.
    fn missed(&mut self, mut past_events: Vec<EngineEvent>, engine: &Engine) -> Vec<EngineEvent> {
        let newest = self.intake.newest();
        // Events before this time certainly predate the spool, even allowing for the clocks' offset.
        let floor_nano = self.history.floor_nano(engine);
        let resumed = self.resumed.then_some(floor_nano);
        let quiet_nano = self
            .quiet_nano
            .take()
            .filter(|_| engine.dialect == Dialect::Docker);
        let older = match backlog::continuity(engine.dialect, &past_events, newest, resumed) {
            Continuity::Proven(place) => place + 1,
            Continuity::Fresh => past_events.len(),
            Continuity::Broken(why) => {
                let from_nano = match quiet_nano {
                    Some(quiet) => quiet.saturating_add(engine.ahead.least_nano),
                    None => self.history.read_nano(&self.intake, engine),
                };
                let bounds = (from_nano, engine.nano(now_nano()));
                record_gap(&self.intake, &self.address, why, bounds);
                // Forget the last event, so that this gap is recorded only once.
                self.intake.forget_newest();
                if newest.is_none() { past_events.len() } else { 0 }
            }
        };
        let proven = newest.is_some() && older > 0;
        self.resumed = true;
        if engine.dialect == Dialect::Podman {
            // Podman's log is ordered, so skip everything up to the last event read. Those events were read
            // too, or are older than the spool.
            return if proven {
                past_events.split_off(older)
            } else {
                past_events
            };
        }
        let before = past_events[..older]
            .iter()
            .filter(|event| event.time_nano < floor_nano);
        self.intake
            .leave_out(before.filter_map(|event| fingerprint_of(event.clone())));
        past_events
    }

    /// Returns whether the last event in Podman's log has not arrived on the stream.
    async fn has_skipped(&self, engine: &Engine) -> Result<bool, EngineError> {
        let reach = self.history.range_while_subscribed(&self.intake, engine);
        let past_events = backlog::read(&self.address, engine, reach).await?;
        let last = past_events.last().and_then(|event| fingerprint_of(event.clone()));
        Ok(last.is_some_and(|last| !self.intake.knows([last].into_iter())))
    }
}

/// Wraps an error of the request `/events`.
fn of_events(fault: impl Into<Fault>) -> EngineError {
    fault.into().of("/events")
}
