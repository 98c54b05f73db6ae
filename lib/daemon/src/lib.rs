//! The parts that `e2l-peer` and `e2l-collector` share, in the order in which a daemon uses them:
//!
//! 1. [`load_settings`] reads defaults, a TOML file and environment variables. [`Checkup`] checks them for
//!    `doctor`.
//! 2. [`start_log`] starts the log, and [`say_ready`] tells the parent process that the daemon is ready.
//! 3. [`serve_metrics`] serves [`Metrics`] and health over plain HTTP.
//! 4. [`asked_to_stop`] waits for a signal.
//!
//! Programs that start an `e2l-peer` as a child process talk to it with [`engine_of`] and [`pipe`].
//!
//! ```
//! # fn main() -> Result<(), String> {
//! let mut metrics = e2l_daemon::Metrics::new("e2l_peer");
//! metrics.gauge("final_height", "Height of the newest final block.", 42.0);
//! assert!(metrics.text()?.contains("e2l_peer_final_height 42"));
//! # Ok(())
//! # }
//! ```

#![cfg_attr(test, allow(clippy::unwrap_used, clippy::expect_used, clippy::panic))]
#![warn(clippy::print_stderr, clippy::print_stdout)]

mod checkup;
mod engine_profile;
mod http_server;
mod https;
mod log;
mod log_writer;
mod metrics;
mod monitoring;
pub mod pipe;
mod settings;
mod shutdown;

pub use checkup::{Checkup, Unwritable, act_as_owner, check_writable};
pub use engine_profile::engine_of;
pub use http_server::serve_browsers;
pub use https::{HttpsError, Protection, TlsFiles, is_loopback};
pub use log::{LogError, exit_code, say_ready, start_log};
pub use log_writer::Log;
pub use metrics::{Metrics, Series};
pub use monitoring::{MetricsError, MetricsOptions, Monitored, ask_health, serve_metrics};
pub use settings::{SettingsError, load_settings};
pub use shutdown::{CaughtSignal, asked_to_stop};
