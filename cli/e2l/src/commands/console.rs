//! `e2l console`: what ran, in a browser that verifies it itself.

use crate::console::{Console, listen, serve};
use crate::error::CliResult;
use crate::output::{Style, Terminal};
use crate::read_limit;
use crate::say;
use crate::session::Session;

/// How the console is served.
#[derive(Debug, Clone, clap::Args)]
pub struct ConsoleArgs {
    /// The port on this machine's loopback address [default: 7700, or a free one if that is taken]
    #[arg(long, value_name = "PORT")]
    port: Option<u16>,
    /// Serve the interface for scripts, without the page
    #[arg(long)]
    api_only: bool,
}

/// Serves until Ctrl-C.
///
/// # Errors
/// The port is taken.
pub async fn run(session: &Session, args: &ConsoleArgs) -> CliResult<()> {
    // Better now than on the page: who cannot be reached, and what is not proven.
    session.current_config().await?;
    session.last_checkpoint()?;
    read_limit::check_actors(session, None)?;
    let listener = listen(args.port).await?;
    let console = Console::new(session.clone(), &listener, !args.api_only)?;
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
        // Without the signal the process ends by it.
        let _ = tokio::signal::ctrl_c().await;
    };
    serve(listener, console, stop).await;
    Ok(())
}
