//! `e2l console`: serves the browser console.

mod backend;

pub use backend::SessionBackend;

use crate::commands::usage::check_recorded_by;
use crate::error::{CliError, CliResult};
use crate::output::{Style, Terminal};
use crate::say;
use crate::session::Session;
use crate::values::collector_name::collector_name;
use e2l_console::{Console, listen, serve};
use e2l_daemon::{CaughtSignal, Protection, TlsFiles};
use std::net::{Ipv4Addr, SocketAddr};
use std::path::PathBuf;
use tokio::signal::unix::SignalKind;

/// The options of `e2l console`.
#[derive(Debug, Clone, clap::Args)]
pub struct ConsoleArgs {
    /// Where it listens. Beyond loopback it needs --tls-certificate or --behind-proxy [default: 127.0.0.1:7700, or a free port]
    #[arg(long, value_name = "ADDRESS:PORT", env = "E2L_CONSOLE_LISTEN")]
    listen: Option<SocketAddr>,
    /// Speak HTTPS with this certificate and its chain, in PEM
    #[arg(
        long,
        value_name = "FILE",
        env = "E2L_CONSOLE_TLS_CERTIFICATE",
        requires = "tls_key"
    )]
    tls_certificate: Option<PathBuf>,
    /// The certificate's private key, in PEM
    #[arg(
        long,
        value_name = "FILE",
        env = "E2L_CONSOLE_TLS_KEY",
        requires = "tls_certificate"
    )]
    tls_key: Option<PathBuf>,
    /// Browsers reach it only through a proxy with HTTPS, or through a port that is forwarded to loopback
    #[arg(long, env = "E2L_CONSOLE_BEHIND_PROXY")]
    behind_proxy: bool,
    /// Serve the interface for scripts, without the page
    #[arg(long)]
    api_only: bool,
    /// Whose recordings count in usage, timelines and searches [default: all]
    #[arg(long, value_name = "ACTOR[/NAME]", value_parser = collector_name)]
    recorded_by: Option<String>,
}

/// Serves until SIGINT or SIGTERM.
///
/// # Errors
/// The port is taken, or nothing would protect the access key there.
pub async fn run(session: &Session, args: &ConsoleArgs) -> CliResult<()> {
    let files = TlsFiles {
        certificate: args.tls_certificate.clone(),
        key: args.tls_key.clone(),
    };
    let address = args.listen.unwrap_or((Ipv4Addr::LOCALHOST, 0).into());
    let protection = Protection::of(address, &files, args.behind_proxy).map_err(|error| {
        CliError::usage(error, "give --tls-certificate and --tls-key in PEM, or add --behind-proxy if a proxy speaks HTTPS for it")
    })?;
    session.wait_for_peers().await;
    // Report unreachable peers and failed proofs here, rather than later in the browser.
    session.current_config().await?;
    session.last_checkpoint()?;
    check_recorded_by(session, args.recorded_by.as_deref())?;
    // As PID 1 of a container, a process ignores SIGTERM unless it catches it.
    let mut terminate = CaughtSignal::new(SignalKind::terminate())?;
    let listener = listen(args.listen).await.map_err(|error| {
        CliError::usage(
            format!("the console cannot listen: {error}"),
            "name another address with --listen",
        )
    })?;
    let console = Console::new(
        SessionBackend(session.clone()),
        &listener,
        protection,
        !args.api_only,
        args.recorded_by.clone(),
    )
    .map_err(|error| CliError::usage(format!("the listener has no address: {error}"), "try again"))?;
    let address = Terminal::stderr().paint(Style::Accent, &console.address());
    match args.api_only {
        true => say!(
            "{address}/api/v1/openapi.json describes the interface; send the header `Authorization: Bearer {}`\nCtrl-C ends it",
            console.key()
        ),
        false => say!(
            "Open {}\nCtrl-C ends it",
            Terminal::stderr().paint(Style::Accent, &console.entrance())
        ),
    }
    let stop = async {
        tokio::select! {
            _ = tokio::signal::ctrl_c() => {}
            () = terminate.recv() => {}
        }
    };
    serve(listener, console, stop).await;
    Ok(())
}
