//! `e2l chaincode dev`: builds, tests and deploys a contract to a local network whenever its source changes.
//!
//! This command signs nothing itself. It runs one child process per actor to propose or approve, so no
//! process reads two actors' keys. It approves without review, and therefore accepts only local development
//! networks.

mod deployment;
mod network;
mod report;
mod round;
mod watch;

use super::contract::{SourceArgs, kept};
use crate::commands::demo::{DemoSource, own_name};
use crate::error::{CliError, CliResult};
use crate::output::{Style, Terminal};
use crate::say;
use crate::settings::{Environment, Global, network_flag};
use e2l_chaincode_builder::SourceTree;
use e2l_devnet::StopSignal;
use network::DevNetwork;
use report::Report;
use round::{Pipeline, RoundEnd};
use std::path::Path;
use watch::SourceWatch;

/// The options of `e2l chaincode dev`.
#[derive(Debug, Clone, clap::Args)]
pub struct DevArgs {
    #[command(flatten)]
    source: SourceArgs,
    /// Name to deploy it under; its own unless given
    #[arg(long, value_name = "NAME")]
    name: Option<String>,
    /// Build, test and deploy once, and end
    #[arg(long)]
    once: bool,
    /// Events of the network that is started here, as for `e2l demo`: auto, docker, docker:PATH, replay:FILE, synthetic
    #[arg(long, value_name = "SOURCE", default_value = "auto")]
    events: DemoSource,
}

/// Builds, tests and deploys the contract after each change until Ctrl-C, or just once with `--once`.
///
/// # Errors
/// The directory holds no crate, or the network is not a local development network or does not start. With
/// `--once` also: the contract does not compile, fails its tests, or cannot be deployed.
pub async fn dev(args: &DevArgs, global: &Global, around: &Environment<'_>) -> CliResult<()> {
    let directory = args.source.directory();
    let source = SourceTree::read(&directory).map_err(|error| {
        CliError::usage(
            error,
            "name the directory of a contract's crate, or begin one with `e2l chaincode new`",
        )
    })?;
    let format = global.format(around)?;
    let stop = StopSignal::new(None)?;
    let Some(network) = DevNetwork::enter(args, global, around, &directory, &stop).await? else {
        return Ok(());
    };
    let pipeline = Pipeline {
        network: &network,
        name: args.name.as_deref(),
        kept: kept(),
        directory: &directory,
        report: Report {
            format,
            terminal: Terminal::stdout(),
        },
        stop: &stop,
    };
    let worked = if args.once {
        once(&pipeline, source).await
    } else {
        repeat(&pipeline, source).await
    };
    let left = network.leave().await;
    worked.and(left)
}

async fn once(pipeline: &Pipeline<'_>, source: SourceTree) -> CliResult<()> {
    match pipeline.round(1, source, Vec::new()).await? {
        RoundEnd::Done => Ok(()),
        RoundEnd::Failed(error) => Err(error),
        RoundEnd::Stopped => Err(CliError::refused(
            "it was stopped before it was done",
            "run it again",
        )),
    }
}

async fn repeat(pipeline: &Pipeline<'_>, mut source: SourceTree) -> CliResult<()> {
    let mut watch = SourceWatch::new(pipeline.directory.to_owned(), source.clone());
    let mut changed = Vec::new();
    for number in 1.. {
        match pipeline.round(number, source, changed).await? {
            RoundEnd::Stopped => return Ok(()),
            RoundEnd::Done if number == 1 => hint(pipeline),
            _ => {}
        }
        if number == 1 {
            let text = format!(
                "Watching {}: what is saved is deployed. Ctrl-C ends it.",
                shown(pipeline.directory)
            );
            say!("{}", Terminal::stderr().paint(Style::Dim, &text));
        }
        tokio::select! {
            () = pipeline.stop.wait() => return Ok(()),
            found = watch.changed() => (source, changed) = found,
        }
    }
    Ok(())
}

/// Prints the commands with which the deployed contract can be called.
fn hint(pipeline: &Pipeline<'_>) {
    let (e2l, flag) = (own_name(), network_flag(pipeline.network.directory()));
    let text = format!(
        "Call it in another terminal: {e2l} chaincode list{flag}, then {e2l} chaincode invoke|query{flag} ..."
    );
    say!("{}", Terminal::stderr().paint(Style::Dim, &text));
}

fn shown(directory: &Path) -> String {
    directory
        .canonicalize()
        .unwrap_or_else(|_| directory.to_owned())
        .display()
        .to_string()
}
