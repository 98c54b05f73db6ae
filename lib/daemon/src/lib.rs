//! What `e2l-peer` and `e2l-collector` have in common, in the order of a daemon's life:
//!
//! 1. [`load_settings`] reads defaults, a TOML file and environment variables. [`Checkup`] diagnoses them for `doctor`.
//! 2. [`start_log`] starts the log, and [`say_ready`] tells the parent process that the daemon works.
//! 3. [`serve_metrics`] serves [`Metrics`] and health over plain HTTP.
//! 4. [`asked_to_stop`] waits for a signal.
//!
//! [`engine_of`] and [`pipe`] are how another program on the same machine talks to an `e2l-peer` that it starts.

#![cfg_attr(test, allow(clippy::unwrap_used, clippy::expect_used, clippy::panic))]
#![warn(clippy::print_stderr, clippy::print_stdout)]

mod checkup;
mod engine_of;
pub mod latency_bucket;
mod local_http;
mod log;
mod log_writer;
mod metrics;
mod monitoring;
pub mod pipe;
mod settings;
mod stopping;

pub use checkup::{Checkup, Unwritable, act_as_owner, check_writable};
pub use engine_of::engine_of;
pub use local_http::serve_http;
pub use log::{LogError, exit_code, say_ready, start_log};
pub use log_writer::Log;
pub use metrics::{Metrics, Series};
pub use monitoring::{MetricsError, MetricsOptions, Monitored, ask_health, serve_metrics};
pub use settings::{SettingsError, load_settings};
pub use stopping::{CaughtSignal, asked_to_stop};
