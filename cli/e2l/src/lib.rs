//! `e2l`, the command line of event2ledger. It parses arguments, calls the libraries, and prints their results.
//!
//! [`main`] parses a [`Cli`], resolves its [`Settings`], opens a [`Session`](session::Session) with the peers, and runs one
//! command. A failure is a [`CliError`]: a message, a next step and an exit code. The other public items are for the
//! benchmark and for tests. Modules depend only on those below them:
//!
//! ```text
//! run, args
//! commands
//! reading
//! session, settings
//! contracts, files, values
//! output, error
//! ```
//!
//! Local networks are in `e2l-devnet`, the console's server in `e2l-console`, and exports in `e2l-export`.
//!
//! ```
//! use clap::Parser;
//! use e2l_cli::{Cli, Command};
//!
//! let cli = Cli::parse_from(["e2l", "events", "--actor", "user"]);
//! assert!(matches!(cli.command, Command::Events(_)));
//! assert_eq!(cli.global.actor.as_deref(), Some("user"));
//! ```

#![cfg_attr(test, allow(clippy::unwrap_used, clippy::expect_used, clippy::panic))]
#![warn(clippy::print_stderr, clippy::print_stdout)]

mod args;
mod commands;
pub mod contracts;
pub mod error;
mod files;
pub mod output;
mod reading;
mod run;
pub mod session;
pub mod settings;
mod values;

pub use args::{Cli, Command};
pub use contracts::component::Component;
pub use contracts::diff::{BoundsProfile, Change, ComponentDiff, ComponentProfile, FunctionProfile};
pub use error::{CliError, CliResult, Exit};
pub use reading::event_sink::EventSink;
pub use reading::event_view::{EventView, Lines};
pub use run::{main, run_program};
pub use settings::{Environment, Global, IdentitySource, Settings};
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
