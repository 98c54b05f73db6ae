//! Settings of the sources that read a container engine.

use std::time::Duration;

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

/// Intervals for recording a Swarm's tasks.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TaskOptions {
    /// Interval between polls of the manager's tasks.
    pub every: Duration,
    /// Interval between records of the full task list.
    pub restate_every: Duration,
}
