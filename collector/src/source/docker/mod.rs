//! Events of an engine with Docker's interface, Docker itself or [Podman](dialect), as they happen, and its state, to find
//! out what did not come as an event.
//!
//! A thread that does nothing but read into memory ([`following`]), because the engine skips a subscriber that does not, and five
//! tasks: one subscribes and sees to that thread ([`reader`]); one asks for the engine's state ([`inspector`]), one for a Swarm's tasks ([`tasks`]); one adds facts to
//! the events and counts health probes ([`enrichment`]); the last drops the labels of images ([`ImageLabels`]).

mod behind;
mod conflict;
mod dialect;
mod doubt;
mod endpoint;
mod engine;
mod enrichment;
mod facts;
mod fault;
mod following;
mod gathered;
mod history;
mod images;
mod inspection_queue;
mod inspector;
mod lines;
mod list;
mod log;
mod memory;
mod overlap;
mod probes;
mod pulse;
mod raw;
mod reader;
mod tail;
mod tasks;
mod tls;
mod told;
mod trimmed;

use super::image_labels::{ImageLabels, QUEUE};
use super::intake::Intake;
use super::unknown::{Unknown, feel_pulse};
use super::{Given, Resume, Source, SourceError, SourceSpec};
use crate::stats::SharedStats;
use endpoint::{Address, Endpoint};
use futures::future::BoxFuture;
use history::History;
use images::DockerImages;
use inspector::Inspector;
use probes::Probes;
use reader::Reader;
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Notify, Semaphore, mpsc, watch};
use tokio::task::JoinSet;

pub(super) use dialect::Dialect;
pub(super) use engine::nano;
pub use tasks::TaskOptions;
use tasks::TaskWatch;

/// Most state snapshots that may wait in the queue. Each covers one chunk of containers.
const ANSWERS: usize = 4;

/// Settings for reading a container engine.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct EngineOptions {
    /// Interval between comparisons of the container engine's state with the record. With `None`, they happen
    /// only when a subscription begins.
    pub reconcile_every: Option<Duration>,
    /// Bytes of memory for events that wait for the spool.
    pub memory_max_bytes: usize,
    /// How often a Swarm manager's tasks are polled. With `None`, they are not recorded.
    pub tasks: Option<TaskOptions>,
    /// How long events that need no inspection may be delayed to form a batch.
    pub gather: Duration,
    /// An event stream that is silent for this long is replaced, because the container engine may be gone.
    pub quiet: Duration,
    /// Interval and timeout of the pings that check that the container engine responds.
    pub pulse: Duration,
    /// Whether the events of health probes are recorded. Otherwise they are counted.
    pub record_probes: bool,
}

impl Default for EngineOptions {
    fn default() -> Self {
        Self {
            reconcile_every: Some(Duration::from_secs(60)),
            memory_max_bytes: 32 << 20,
            tasks: None,
            gather: Duration::ZERO,
            quiet: Duration::from_secs(300),
            pulse: Duration::from_secs(10),
            record_probes: false,
        }
    }
}

/// The source that records Docker or Podman.
pub struct DockerSource {
    family: &'static str,
    address: Address,
    options: EngineOptions,
    stats: SharedStats,
}

impl DockerSource {
    /// Creates a source for the container engine that `spec` names. Alarms go to `stats`.
    pub fn new(spec: &SourceSpec, options: EngineOptions, stats: SharedStats) -> Self {
        let variable = |name: &str| std::env::var(name).ok();
        let (family, address) = match spec {
            SourceSpec::Socket(path) => ("docker", Address::socket(path)),
            SourceSpec::Podman(Some(path)) => ("podman", Address::socket(path)),
            SourceSpec::Podman(None) => ("podman", Address::of_podman(variable, Path::exists)),
            _ => ("docker", Address::from_environment(variable)),
        };
        Self {
            family,
            address,
            options,
            stats,
        }
    }
}

impl Source for DockerSource {
    fn name(&self) -> String {
        format!("{} at {}", self.family, self.address.url)
    }

    fn probe(&self) -> BoxFuture<'_, Result<Option<String>, SourceError>> {
        Box::pin(async {
            let endpoint = Endpoint::open(&self.address)?;
            endpoint
                .connect()
                .await
                .map_err(|source| SourceError::Unreachable {
                    address: self.address.url.clone(),
                    source,
                })?;
            let info = async { endpoint.client().ok()?.info().await.ok() };
            Ok(info.await.and_then(|info| info.name))
        })
    }

    fn repeats(&self) -> bool {
        true
    }

    fn waits(&self) -> bool {
        false
    }

    fn is_read_apart(&self) -> bool {
        true
    }

    fn run(
        self: Box<Self>,
        resume: Resume,
        events: mpsc::Sender<Given>,
    ) -> BoxFuture<'static, Result<(), SourceError>> {
        Box::pin(async move {
            let engine = Endpoint::open(&self.address)?;
            let (intake, outlet) = Intake::new(&resume, self.options.memory_max_bytes);
            let (epoch, epochs) = watch::channel(0);
            let skips = Arc::new(Notify::new());
            let unknown = Unknown::new(self.stats.clone());
            let history = History {
                floor_nano: resume.floor_nano,
                newest_nano: resume.newest_nano,
            };
            let watch = TaskWatch {
                address: engine.clone(),
                intake: intake.clone(),
                options: self.options.tasks,
                epoch: epochs.clone(),
                unknown: unknown.clone(),
            };
            let pulse = {
                let (engine, skips, every) = (engine.clone(), Arc::clone(&skips), self.options.pulse);
                let ask = move || pulse::ask(engine.clone(), every, Arc::clone(&skips));
                feel_pulse(unknown.clone(), every, epochs.clone(), ask)
            };
            let inspector = Inspector {
                address: engine.clone(),
                intake: intake.clone(),
                every: self.options.reconcile_every,
                checked: Default::default(),
                epoch: epochs,
                places: Arc::new(Semaphore::new(ANSWERS)),
                history,
                skips: Arc::clone(&skips),
                unknown: unknown.clone(),
            };
            let reader = Reader {
                address: engine.clone(),
                intake,
                history,
                resumed: resume.resumed,
                quiet_nano: None,
                short_streams: 0,
                identity: None,
                epoch: Arc::new(epoch),
                skips,
                quiet: self.options.quiet,
                gather: self.options.gather,
                stats: self.stats.clone(),
            };
            // Dropping the set aborts all its tasks, also when this task is aborted.
            let mut tasks = JoinSet::new();
            let (enriched, to_clean) = mpsc::channel(QUEUE);
            let images = DockerImages {
                engine: engine.clone(),
                unknown: unknown.clone(),
            };
            let probes = (!self.options.record_probes).then(|| Probes::new(self.stats.clone()));
            tasks.spawn(ImageLabels::new(images, self.stats.clone()).run(to_clean, events));
            tasks.spawn(enrichment::run(engine, unknown, probes, outlet, enriched));
            tasks.spawn(reader.run());
            tasks.spawn(inspector.run());
            tasks.spawn(pulse);
            tasks.spawn(watch.run());
            while tasks.join_next().await.is_some() {}
            Ok(())
        })
    }
}
