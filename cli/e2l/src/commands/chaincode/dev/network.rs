//! The network of `e2l chaincode dev`: either a running local network that the user names, or one that the
//! command starts.

use super::DevArgs;
use crate::commands::demo::{DemoArgs, Narrator, Started, start};
use crate::error::{CliError, CliResult};
use crate::output::Terminal;
use crate::say;
use crate::session::Session;
use crate::settings::{self, Environment, Global};
use e2l_devnet::NetworkDir;
use e2l_devnet::{StopSignal, Supervisor};
use e2l_ledger::{NetworkConfig, Role};
use std::path::Path;
use tokio::sync::oneshot;
use tokio::task::JoinHandle;

/// Directory of the network that `e2l chaincode dev` starts, relative to the contract's crate.
const OWN_DIRECTORY: &str = "target/e2l-network";

/// A network whose actors are all on this machine.
pub(super) struct DevNetwork {
    network: NetworkDir,
    /// The actor that proposes each deployment.
    proposer: String,
    /// The proposer's read-only session.
    pub session: Session,
    own: Option<OwnNetwork>,
}

/// The handle of a network that `e2l chaincode dev` has started and must stop.
struct OwnNetwork {
    stop: oneshot::Sender<()>,
    /// Yields the names of the daemons that did not stop cleanly.
    stopped: JoinHandle<Vec<String>>,
}

impl DevNetwork {
    /// Connects to the named network, or starts one for the crate in `directory`. Returns `None` if `stop`
    /// fires during the start.
    ///
    /// # Errors
    /// The named network is not wholly on this machine or does not run, or the new one does not start.
    pub async fn enter(
        args: &DevArgs,
        global: &Global,
        around: &Environment<'_>,
        directory: &Path,
        stop: &StopSignal,
    ) -> CliResult<Option<Self>> {
        if global.names_a_network(around) {
            return Self::take(global, around).await.map(Some);
        }
        let demo = DemoArgs {
            command: None,
            dir: directory.join(OWN_DIRECTORY),
            source: Some(args.events.clone()),
            no_sample: true,
            duration: None,
        };
        let Some(started) = start(&demo, global, stop).await? else {
            return Ok(None);
        };
        let (network, session) = (started.network.dir.clone(), started.session.clone());
        let proposer = network.actor(global.actor.as_deref())?.to_owned();
        let (sender, asked) = oneshot::channel();
        Ok(Some(Self {
            network,
            proposer,
            session,
            own: Some(OwnNetwork {
                stop: sender,
                stopped: tokio::spawn(supervise(started, asked)),
            }),
        }))
    }

    async fn take(global: &Global, around: &Environment<'_>) -> CliResult<Self> {
        let resolved = global.resolve(around)?;
        let settings::IdentitySource::Network(network) = resolved.place.clone() else {
            return Err(CliError::usage(
                "a profile is one actor's identity, and all actors must approve what is deployed",
                "name a network on this machine with --network DIR, or none to have one started; elsewhere use `e2l chaincode propose`",
            ));
        };
        let proposer = network.actor(resolved.actor.as_deref())?.to_owned();
        let session = Session::open(resolved, Role::Client)?;
        // Check the genesis before contacting any peer, and then the current configuration.
        check_is_local(&network, &session.config())?;
        let config = session.current_config().await?;
        check_is_local(&network, &config)?;
        Ok(Self {
            network,
            proposer,
            session,
            own: None,
        })
    }

    /// The network's directory.
    pub fn directory(&self) -> &Path {
        self.network.path()
    }

    /// Returns the voters, with the proposer first.
    pub fn actors(&self, config: &NetworkConfig) -> Vec<String> {
        let voters = config.voters().map(|(actor, _)| actor.name.clone());
        let others = voters.filter(|actor| *actor != self.proposer);
        std::iter::once(self.proposer.clone()).chain(others).collect()
    }

    /// Stops the network if [`Self::enter`] has started it.
    ///
    /// # Errors
    /// A process had to be killed.
    pub async fn leave(self) -> CliResult<()> {
        let Some(own) = self.own else { return Ok(()) };
        let directory = self.network.path().display().to_string();
        say!("\nStopping the network in {directory}...");
        // Sending fails only if the supervising task has already ended.
        let _ = own.stop.send(());
        let bad = own
            .stopped
            .await
            .unwrap_or_else(|_| vec!["the network".to_owned()]);
        say!("Stopped. Its ledger is kept; remove {directory} to begin with an empty one.");
        if bad.is_empty() {
            return Ok(());
        }
        Err(CliError::refused(
            format!("{} did not stop as it should", bad.join(", ")),
            format!("see {directory}/logs"),
        ))
    }
}

/// Supervises the daemons until a stop is requested, and then stops them.
async fn supervise(mut started: Started, mut asked: oneshot::Receiver<()>) -> Vec<String> {
    let mut supervisor = Supervisor::default();
    let mut narrator = Narrator::new(Terminal::stderr(), None);
    loop {
        tokio::select! {
            _ = &mut asked => break,
            happened = supervisor.next(&mut started.network) => match happened {
                Ok(happened) => say!("{}", narrator.daemon_message(&happened, &started.network)),
                Err(error) => say!("{error}"),
            },
        }
    }
    started.network.stop().await
}

/// Checks that all peers listen on loopback, and that all administrators' keys are on this machine. `e2l
/// chaincode dev` approves unreviewed code in every actor's name, which is only acceptable on such a network.
fn check_is_local(network: &NetworkDir, config: &NetworkConfig) -> CliResult<()> {
    for (actor, peer) in config.voters() {
        if !is_loopback(&peer.address) {
            return Err(CliError::usage(
                format!(
                    "{}'s peer is at {}: contracts are developed on networks that nobody else reaches",
                    actor.name, peer.address
                ),
                "name no network, and one is started here; on this one use `e2l chaincode propose`",
            ));
        }
        let (certificate, _) = network.identity_files(&actor.name, Role::Admin);
        if !certificate.is_file() {
            return Err(missing(&actor.name, &certificate));
        }
    }
    Ok(())
}

fn missing(actor: &str, certificate: &Path) -> CliError {
    CliError::usage(
        format!(
            "{actor}'s admin is not here: there is no {}",
            certificate.display()
        ),
        "name a network that is wholly on this machine, or none, and one is started here",
    )
}

/// Whether the host of `host:port` is a loopback address.
fn is_loopback(address: &str) -> bool {
    let host = address.rsplit_once(':').map_or(address, |(host, _)| host);
    e2l_daemon::is_loopback(host)
}

#[cfg(test)]
mod tests {
    use super::is_loopback;

    #[test]
    fn only_this_machine_check_is_local() {
        for address in ["127.0.0.1:7051", "localhost:1", "[::1]:7051", "127.9.9.9:2"] {
            assert!(is_loopback(address), "{address}");
        }
        for address in [
            "10.0.0.1:7051",
            "peer.example:1",
            "localhost.example:1",
            "[::2]:1",
        ] {
            assert!(!is_loopback(address), "{address}");
        }
    }
}
