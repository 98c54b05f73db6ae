//! `e2l demo`: the same daemons as in a real deployment, all on this machine.
//!
//! `start` runs a local network with the chosen event `source`, the `sample` shop and the `hosting` customers. `overview` prints the
//! introduction. `live` then prints events, and the `narrator`'s messages about the daemons, until the demo
//! is stopped. `tamper` runs in a second terminal.

mod as_actor;
mod hosting;
mod live;
mod narrator;
mod overview;
mod sample;
mod source;
mod start;
mod tamper;

pub(crate) use as_actor::run_as;
pub(crate) use narrator::Narrator;
pub(crate) use overview::own_name;
pub use source::DemoSource;
pub(crate) use start::{Started, start};

use crate::commands::console::SessionBackend;
use crate::error::{CliError, CliResult};
use crate::output::Terminal;
use crate::say;
use crate::session::Session;
use crate::settings::{DEMO_DIR, Global, directory_flag};
use e2l_console::{Console, listen, serve};
use e2l_daemon::Protection;
use e2l_devnet::StopSignal;
use std::path::PathBuf;
use std::time::Duration;

/// The options of `e2l demo`.
#[derive(Debug, Clone, clap::Args)]
#[command(args_conflicts_with_subcommands = true)]
pub struct DemoArgs {
    /// What to do with a demo that runs in another terminal
    #[command(subcommand)]
    pub command: Option<DemoCommand>,
    /// Where keys, configurations and ledgers are kept; a directory that exists is started again
    #[arg(long, value_name = "DIR", default_value = DEMO_DIR)]
    pub dir: PathBuf,
    /// Where events come from: auto (Docker if it answers); docker, podman, containerd or kubernetes, each also with :PATH of a socket;
    /// replay:FILE; synthetic. This leaves out the sample
    #[arg(long, value_name = "SOURCE")]
    pub source: Option<DemoSource>,
    /// Leave out the sample customers, their bills and the portal
    #[arg(long)]
    pub no_sample: bool,
    /// Stop after so many seconds
    #[arg(long, value_name = "SECS")]
    pub duration: Option<u64>,
}

/// The commands that act on a running demo.
#[derive(Debug, Clone, clap::Subcommand)]
pub enum DemoCommand {
    /// Edit a record in an actor's database, and show how it is found, refused and repaired
    Tamper(tamper::TamperArgs),
}

/// Runs until Ctrl-C, SIGTERM or the end of `--duration`.
///
/// # Errors
/// A program is missing, an address is taken, the directory cannot be used, or a process does not start.
pub async fn run(args: &DemoArgs, global: &Global) -> CliResult<()> {
    if let Some(DemoCommand::Tamper(tamper)) = &args.command {
        return tamper::run(tamper, global).await;
    }
    if global.network.is_some() || global.profile.is_some() {
        return Err(CliError::usage(
            "the demo keeps its network in --dir",
            "use --dir DIR in place of --network",
        ));
    }
    let stop = StopSignal::new(args.duration.map(Duration::from_secs))?;
    let mut started = match start(args, global, &stop).await? {
        Some(started) => started,
        None => return Ok(()),
    };
    let console = open_console(&started.session, &stop).await;
    say!(
        "{}",
        overview::render(&started, console.as_deref(), Terminal::stderr())
    );
    let shown = live::show(&mut started, &stop).await;
    say!("\nStopping the collectors, then the peers...");
    drop(started.portal.take());
    let bad = started.network.stop().await;
    shown?;
    say!("{}", Terminal::stderr().wrap(&goodbye(args), ""));
    if bad.is_empty() {
        return Ok(());
    }
    Err(CliError::refused(
        format!("{} did not stop as it should", bad.join(", ")),
        format!("see {}", args.dir.join("logs").display()),
    ))
}

/// Serves the console in the background, and returns its address. Returns `None` if no port is free; the demo
/// then runs without the console.
async fn open_console(session: &Session, stop: &StopSignal) -> Option<String> {
    let listener = listen(None).await.ok()?;
    let console = Console::new(
        SessionBackend(session.clone()),
        &listener,
        Protection::NONE,
        true,
        None,
    )
    .ok()?;
    let (entrance, stop) = (console.entrance(), stop.clone());
    tokio::spawn(serve(listener, console, async move { stop.wait().await }));
    Some(entrance)
}

fn goodbye(args: &DemoArgs) -> String {
    format!(
        "Stopped. The ledger is kept in {}; `{} demo{}` starts it again.",
        args.dir.display(),
        own_name(),
        directory_flag("--dir", &args.dir)
    )
}
