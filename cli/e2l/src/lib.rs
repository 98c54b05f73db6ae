//! The command line of event2ledger. `main` is all that the program calls; the rest is public for the
//! benchmark and for tests.

#![cfg_attr(test, allow(clippy::unwrap_used, clippy::expect_used, clippy::panic))]
#![warn(clippy::print_stderr, clippy::print_stdout)]

mod actor_process;
mod args;
mod cache_dir;
mod checkpoint_file;
pub mod collector_file;
mod collector_name;
mod commands;
mod component;
mod component_diff;
mod console;
pub mod contract_file;
pub mod daemon;
pub mod demo;
pub mod deploy;
pub mod docker;
pub mod entry_value;
pub mod error;
mod event_sink;
mod event_view;
mod events_contract;
mod file_digest;
mod gaps;
mod history_read;
mod limits;
mod lookup;
pub mod network_dir;
pub mod output;
mod overrides;
mod peer_address;
mod peer_name;
pub mod ports;
mod profile;
mod progress;
mod proof_file;
mod replace_file;
mod request;
mod run;
#[cfg(test)]
mod sample_event;
pub mod session;
pub mod settings;
mod shelf;
mod strict_json;
mod swarm_check;

pub use args::{Cli, Command};
pub use component::Component;
pub use component_diff::{BoundsProfile, Change, ComponentDiff, ComponentProfile, FunctionProfile};
pub use error::{CliError, CliResult, Exit};
pub use event_sink::EventSink;
pub use event_view::{EventView, Lines};
pub use network_dir::{NetworkDir, NetworkFile};
pub use overrides::Override;
pub use profile::Profile;
pub use run::{main, run_program};
pub use settings::{Global, Place, Settings, Surroundings};

/// This machine's clock, nanoseconds since the Unix epoch.
#[must_use]
pub fn unix_now_nano() -> i64 {
    let since = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
    since
        .ok()
        .and_then(|age| i64::try_from(age.as_nanos()).ok())
        .unwrap_or_default()
}
