//! The command line of event2ledger. `main` is all that the program calls; the rest is public for the benchmark and for tests.
//!
//! Modules depend only on those below them, except that the console's API calls the commands whose JSON it serves.
//!
//! ```text
//! run, args
//! commands, demo, console
//! reading
//! session, settings
//! network, process
//! contracts, files, values
//! output, error
//! ```

#![cfg_attr(test, allow(clippy::unwrap_used, clippy::expect_used, clippy::panic))]
#![warn(clippy::print_stderr, clippy::print_stdout)]

mod args;
mod commands;
mod console;
pub mod contracts;
pub mod demo;
pub mod error;
mod files;
pub mod network;
pub mod output;
pub mod process;
mod reading;
mod run;
pub mod session;
pub mod settings;
mod values;

pub use args::{Cli, Command};
pub use contracts::component::Component;
pub use contracts::diff::{BoundsProfile, Change, ComponentDiff, ComponentProfile, FunctionProfile};
pub use error::{CliError, CliResult, Exit};
pub use network::directory::{NetworkDir, NetworkFile};
pub use network::profile::Profile;
pub use reading::event_sink::EventSink;
pub use reading::event_view::{EventView, Lines};
pub use run::{main, run_program};
pub use settings::{Global, Place, Settings, Surroundings};
pub use values::overrides::Override;

/// Returns the system time in nanoseconds since the Unix epoch.
#[must_use]
pub fn unix_now_nano() -> i64 {
    let since = std::time::SystemTime::now().duration_since(std::time::UNIX_EPOCH);
    since
        .ok()
        .and_then(|age| i64::try_from(age.as_nanos()).ok())
        .unwrap_or_default()
}
