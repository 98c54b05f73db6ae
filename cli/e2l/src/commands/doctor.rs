//! `e2l doctor`: checks the caller's own access to the network, and has each daemon on this machine check
//! itself.

use crate::commands::portal::health;
use crate::commands::statement::stamp;
use crate::error::{CliError, CliResult};
use crate::session::Session;
use crate::settings::Settings;
use e2l_daemon::Checkup;
use e2l_devnet::sibling;
use e2l_ledger::Role;
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Where the Debian packages keep each daemon's directory.
const INSTALLED: [&str; 2] = ["/var/lib/e2l/peer", "/var/lib/e2l/collector"];

/// Arguments of `e2l doctor`.
#[derive(Debug, Clone, clap::Args)]
pub struct DoctorArgs {
    /// Directories of the peers and collectors to check [default: those in /var/lib/e2l]
    #[arg(value_name = "DIR")]
    directories: Vec<PathBuf>,
}

/// Runs the checks and reports on standard output. `settings` is `None` if no network is named.
///
/// # Errors
/// A check has failed, or there is nothing to check.
pub async fn run(args: &DoctorArgs, settings: Option<CliResult<Settings>>) -> CliResult<()> {
    let mut directories = args.directories.clone();
    if directories.is_empty() {
        // Skip a missing or empty directory, because its daemon is not in use. Keep an unreadable directory,
        // so that the check advises `sudo`.
        let is_unused =
            |path: &Path| !path.exists() || path.read_dir().is_ok_and(|mut files| files.next().is_none());
        directories.extend(
            INSTALLED
                .map(PathBuf::from)
                .into_iter()
                .filter(|path| !is_unused(path)),
        );
    }
    if directories.is_empty() && settings.is_none() {
        return Err(CliError::usage(
            "no network is named, and no peer or collector is set up here",
            "add --network DIR, or name the directory of a peer or collector. A provider alone begins with `e2l portal init`",
        ));
    }
    let (mut checkup, mut is_passed) = (Checkup::default(), true);
    if let Some(settings) = settings {
        writeln!(std::io::stdout(), "e2l")?;
        let session = settings.and_then(|settings| Session::open(settings, Role::Client));
        let session = session.map_err(|error| format!("{error}; {}", error.next_step()));
        if let Some(session) = checkup.require("settings", session) {
            let contacts = session.client().peers().map(|peer| peer.address).collect();
            checkup
                .check_member(session.genesis_file(), session.identity(), contacts)
                .await;
            stamp::try_authorities(&session, &mut checkup).await;
            health::check(&session, &mut checkup);
        }
    }
    for directory in &directories {
        writeln!(std::io::stdout(), "\n{}", directory.display())?;
        let passed = ask_daemon(directory).map_err(|error| format!("{error}; {}", error.next_step()));
        is_passed &= checkup.require("settings", passed).unwrap_or(false);
    }
    match is_passed && checkup.is_passed() {
        true => Ok(()),
        false => Err(CliError::refused(
            "something needs attention",
            "do what the lines with FAIL say",
        )),
    }
}

/// Runs `e2l-peer doctor` or `e2l-collector doctor` in a daemon's directory. Returns whether the checks
/// passed.
fn ask_daemon(directory: &Path) -> CliResult<bool> {
    if let Err(error) = std::fs::read_dir(directory) {
        return Err(CliError::usage(
            format!("cannot read it: {error}"),
            "check the path, or run `sudo e2l doctor`",
        ));
    }
    let is_peer = directory.ends_with("peer")
        || ["peer.toml", "peer.pem"]
            .iter()
            .any(|name| directory.join(name).exists());
    let program = sibling(if is_peer { "e2l-peer" } else { "e2l-collector" })?;
    let status = Command::new(&program)
        .arg("doctor")
        .current_dir(directory)
        .status();
    Ok(status
        .map_err(|error| CliError::file("run", &program, &error))?
        .success())
}
