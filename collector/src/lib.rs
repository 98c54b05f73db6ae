//! The collector: reads a container engine's events, keeps them in a spool, signs them in batches, and
//! submits those to the ledger. A slow network fills the spool, and never slows the container engine down.
//!
//! A [`Collector`] runs three tasks:
//!
//! ```text
//! source ──events──► pipeline ──batches──► submitter ──► peers
//!                      │   ▲                   │
//!                    spool └───── proofs ──────┘
//! ```
//!
//! Each module uses only those above it:
//!
//! | module | owns |
//! |---|---|
//! | `base` | clock, statistics and alarms |
//! | `events` | gaps, labels, selectors and fingerprints |
//! | [`reconcile`] | the events that are inferred from the container engine's state |
//! | [`source`] | reading each container engine |
//! | [`spool`] | the log on disk, and [what to do](spool::decide) when it disagrees with the ledger |
//! | [`recording`] | the rules that decide what is recorded of an event |
//! | [`submit`] | sending batches until they are proven to be final |
//! | `pipeline` | the task that owns the spool |
//! | `options`, `daemon` | settings, enrolment and start |
//!
//! # Example
//!
//! This runs a collector until the process ends. It needs a container engine and a network.
//!
//! ```no_run
//! use e2l_collector::{Collector, CollectorOptions};
//!
//! # async fn example() -> anyhow::Result<()> {
//! let options = CollectorOptions::load(Some("collector.toml".as_ref()))?;
//! let collector = Collector::open(options).await?;
//! collector.run(std::future::pending()).await?;
//! # Ok(())
//! # }
//! ```

#![cfg_attr(test, allow(clippy::unwrap_used, clippy::expect_used, clippy::panic))]
#![warn(clippy::print_stderr, clippy::print_stdout)]

mod base;
mod daemon;
mod events;
mod options;
mod pipeline;
pub mod reconcile;
pub mod recording;
pub mod source;
pub mod spool;
pub mod submit;

pub use base::histogram::{Histogram, Latency};
pub use base::stats::{SharedStats, Stats};
pub use daemon::{Collector, CollectorError, collect, doctor, privileges};
pub use events::recent::{Fingerprint, fingerprint};
pub use options::{BatchOptions, CollectorOptions};
pub use recording::redact_action;
