//! The task that reads containerd's events into memory.
//!
//! containerd buffers events for a connected subscriber, but keeps no history. So each subscription begins
//! with a gap, and earlier changes are inferred from the state.

use super::api::events::Envelope;
use super::client::{Client, ContainerdError};
use super::host::own_host;
use super::selection::ContainerdOptions;
use super::task_table::TaskTable;
use super::translate;
use crate::base::clock::now_nano;
use crate::base::stats::SharedStats;
use crate::events::gap;
use crate::source::common::identity::EngineIdentity;
use crate::source::common::intake::{Intake, Origin, PUBLISHED_WITHIN};
use crate::source::interface::NOT_READ;
use e2l_ledger::event::report::EngineReport;
use e2l_transport::Backoff;
use parking_lot::Mutex;
use std::path::PathBuf;
use std::pin::pin;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::sleep;
use tonic::Streaming;

/// The reason recorded in the gap that begins each subscription.
const GAP_REASON: &str = "containerd remembers no events, and the collector was not connected";
/// containerd confirms a subscription only by sending the first event. If none arrives within this time, the
/// subscription is assumed to be active.
const BEGUN: Duration = Duration::from_millis(500);
/// Name and version of the event API, as recorded in the engine report.
const API: &str = "containerd.services.events.v1";

/// Subscribes to containerd's events, and reconnects when the stream ends.
pub struct Reader {
    /// containerd's socket.
    pub socket: PathBuf,
    /// The namespaces to record.
    pub selection: ContainerdOptions,
    /// The Kubernetes node's name, if this reader serves the Kubernetes source.
    pub node: Option<String>,
    /// The queue that receives the events.
    pub intake: Arc<Intake>,
    /// The containers' main processes, which the events update.
    pub task_table: Arc<Mutex<TaskTable>>,
    /// Events up to this time were already read, or are older than the spool. Nanoseconds since the Unix
    /// epoch.
    pub read_nano: i64,
    /// The container engine's identity as last recorded.
    pub identity: Option<EngineIdentity>,
    /// The subscription counter: odd while subscribed, even while disconnected.
    pub epoch: watch::Sender<u64>,
    /// Receives the alarm while containerd is unreachable.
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
                Ok(()) => "it ended the stream".to_owned(),
                Err(error) => error.to_string(),
            };
            self.stats.set_alarm_because(NOT_READ, Some(why.clone()));
            let pause = pauses.fail();
            tracing::warn!(
                socket = %self.socket.display(), %why, retry_ms = pause.as_millis(),
                "containerd's events stopped: connecting again"
            );
            tokio::select! {
                () = sleep(pause) => {}
                () = intake.closed() => return,
            }
        }
    }

    /// Subscribes, and reads until the stream ends.
    async fn subscribe(&mut self, pauses: &mut Backoff) -> Result<(), ContainerdError> {
        let client = Client::connect(&self.socket).await?;
        self.greet(&client).await?;
        let mut begin = pin!(client.subscribe());
        let early = tokio::select! {
            stream = &mut begin => Some(stream?),
            () = sleep(BEGUN) => None,
        };
        // Check that containerd has not gone away during the wait.
        client.version().await?;
        let begun_nano = now_nano();
        self.record_gap(begun_nano);
        self.epoch.send_modify(|epoch| *epoch += 1);
        self.stats.set_alarm(NOT_READ, false);
        pauses.reset();
        let stream = match early {
            Some(stream) => stream,
            None => begin.await?,
        };
        self.read(stream).await
    }

    async fn greet(&mut self, client: &Client) -> Result<(), ContainerdError> {
        let mut host = own_host();
        host.name = self.node.clone().or(host.name);
        let identity = EngineIdentity {
            name: self
                .node
                .as_ref()
                .map_or("containerd", |_| EngineReport::KUBERNETES),
            version: client.version().await?,
            api: API.to_owned(),
            host,
        };
        tracing::info!(
            socket = %self.socket.display(), version = %identity.version, "reading containerd's events"
        );
        if self.identity.as_ref() != Some(&identity) {
            let address = format!("unix://{}", self.socket.display());
            self.intake
                .push(identity.statement(self.intake.collector(), &address, now_nano()));
            self.identity = Some(identity);
        }
        Ok(())
    }

    /// Records a gap from the last event read up to `to_nano`.
    fn record_gap(&mut self, to_nano: i64) {
        tracing::warn!(
            alarm = true, socket = %self.socket.display(),
            "containerd remembers no events: a gap is recorded, and what its state shows is inferred"
        );
        let from_nano = self.read_nano.saturating_sub(PUBLISHED_WITHIN);
        let bounds = (from_nano.min(to_nano), to_nano);
        self.intake
            .push(gap::unproven(self.intake.collector(), GAP_REASON, bounds));
        self.read_nano = to_nano;
    }

    async fn read(&mut self, mut stream: Streaming<Envelope>) -> Result<(), ContainerdError> {
        loop {
            let message = stream.message().await;
            let Some(envelope) = message.map_err(ContainerdError::interrupted)? else {
                return Ok(());
            };
            if !self.selection.selects(&envelope.namespace) {
                continue;
            }
            let event = translate::event(&envelope, &mut self.task_table.lock());
            match event {
                Ok(Some(event)) => {
                    self.read_nano = event.time_nano;
                    self.intake.offer(event, Origin::Stream, now_nano());
                }
                Ok(None) => {}
                Err(error) => tracing::error!(
                    %error, topic = %envelope.topic, "containerd emitted an event that cannot be read"
                ),
            }
        }
    }
}
