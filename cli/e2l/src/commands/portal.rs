//! `e2l portal`: serves the customers' page and the provider's API, and manages its keys and unsent messages.

mod backend;
pub mod health;
mod init;
mod installation;
mod keys;
mod outbox;
mod restore;

pub use init::run as init;
pub use restore::run as restore;

use crate::error::{CliError, CliResult};
use crate::session::Session;
use backend::SessionBackend;
use e2l_daemon::{asked_to_stop, say_ready};
use e2l_portal::{Portal, Settings};
use std::path::PathBuf;

/// Arguments of `e2l portal`.
#[derive(Debug, Clone, clap::Args)]
#[command(args_conflicts_with_subcommands = true)]
pub struct PortalArgs {
    /// The subcommand; without one, the portal serves
    #[command(subcommand)]
    pub command: Option<PortalCommand>,
    /// Its settings [default: portal.toml]
    #[arg(long, value_name = "FILE", env = "E2L_PORTAL_CONFIG")]
    config: Option<PathBuf>,
    /// Stop when standard input closes
    #[arg(long, hide = true)]
    exit_with_parent: bool,
}

/// Subcommands of `e2l portal`.
#[derive(Debug, Clone, clap::Subcommand)]
pub enum PortalCommand {
    /// Found a network for a provider alone: a peer, a collector and the portal
    Init(init::InitArgs),
    /// Bring a provider alone back from its keys and its newest backup
    ///
    /// It installs the backup's ledger and customers, and resumes the ledger with a new signing key. The steps are in
    /// deploy/provider/README.md.
    Restore(restore::RestoreArgs),
    /// Create, list and revoke the keys of the API
    #[command(subcommand)]
    Key(keys::KeyCommand),
    /// List the mails and webhooks that are not delivered, and why
    Outbox {
        /// Try them all again now
        #[arg(long)]
        retry: bool,
        /// Give this one up
        #[arg(long, value_name = "ID")]
        dismiss: Option<String>,
    },
}

/// Runs a subcommand that needs a network, or else serves until SIGINT or SIGTERM.
///
/// # Errors
/// A setting, the customers' file or a port cannot be used.
pub async fn run(session: &Session, args: &PortalArgs) -> CliResult<()> {
    match &args.command {
        Some(PortalCommand::Key(command)) => return keys::run(session, command),
        Some(PortalCommand::Outbox { retry, dismiss }) => {
            return outbox::run(session, *retry, dismiss.as_deref());
        }
        Some(PortalCommand::Init(_) | PortalCommand::Restore(_)) | None => {}
    }
    let unusable = |why| {
        CliError::usage(
            why,
            "correct the portal's settings: docs/reference/portal.md lists them",
        )
    };
    let (settings, stop) = (
        Settings::load(args.config.as_deref()).map_err(unusable)?,
        asked_to_stop(args.exit_with_parent)?,
    );
    let (portal, listener) = Portal::open(SessionBackend::new(session), settings)
        .await
        .map_err(unusable)?;
    say_ready(portal.url());
    portal.serve(listener, stop).await;
    // The runtime would wait for a month-end or a backup, and both can be cut off at any moment.
    std::process::exit(0)
}
