//! Creates or reopens the demo's network, starts it, and adds the sample.

use crate::commands::demo::DemoArgs;
use crate::commands::demo::hosting::DemoPortal;
use crate::commands::demo::sample::{Sample, SampleBill};
use crate::commands::demo::source::{ChosenSource, choose};
use crate::contracts::file::ContractFile;
use crate::contracts::genesis::TermsOptions;
use crate::error::CliResult;
use crate::output::Style;
use crate::session::{Session, say_wrapped};
use crate::settings::{Environment, Global, IdentitySource, Settings};
use e2l_devnet::{ACTORS, DaemonSpec, LocalNetwork, NetworkDir, StopSignal};
use e2l_ledger::Role;
use e2l_transport::wire::StatusReply;
use std::path::Path;
use std::time::Duration;

/// A running demo.
pub struct Started {
    /// The network's directory and daemons.
    pub network: LocalNetwork,
    /// The source of this machine's events; `None` if there is only the sample.
    pub source: Option<ChosenSource>,
    /// The sample's bill; `None` without a sample.
    pub bill: Option<SampleBill>,
    /// The portal of the sample's hosted customers.
    pub portal: Option<DemoPortal>,
    /// A session with the role `client`. By default it belongs to the first actor.
    pub session: Session,
    /// A peer's status at the time when startup finished.
    pub status: StatusReply,
}

/// Starts the demo. Returns `None` if `stop` fires during the start.
///
/// # Errors
/// See [`super::run`]. Nothing is left running.
pub async fn start(args: &DemoArgs, global: &Global, stop: &StopSignal) -> CliResult<Option<Started>> {
    let again = NetworkDir::exists(&args.dir);
    // The sample's dates follow from the network's creation time, so a sample cannot be added to an existing
    // network.
    let may_have_sample = !again || Sample(&NetworkDir::open(&args.dir)?).collector_dir().exists();
    let has_sample = args.source.is_none() && !args.no_sample && may_have_sample;
    let source = choose(args.source.as_ref(), has_sample)?;
    let mut network = open_or_create(&args.dir, again)?;
    if has_sample && !again {
        Sample(&network.dir).enrol().await?;
    }
    let session = Session::open(settings(&network.dir, global)?, Role::Client)?;
    let running = tokio::select! {
        status = run_all(&mut network, (source.as_ref(), has_sample), &session) => Some(status),
        () = stop.wait() => None,
    };
    match running.transpose() {
        Ok(Some((status, bill, portal))) => Ok(Some(Started {
            network,
            source,
            session,
            status,
            bill,
            portal,
        })),
        interrupted => {
            network.stop().await;
            interrupted.map(|_| None)
        }
    }
}

pub(super) fn settings(network: &NetworkDir, global: &Global) -> CliResult<Settings> {
    let variable = |name: &str| std::env::var(name).ok().filter(|_| name == "E2L_OUTPUT");
    let around = Environment {
        variable: &variable,
        directory: Path::new("."),
    };
    Ok(Settings {
        place: IdentitySource::Network(network.clone()),
        actor: global.actor.clone(),
        format: global.format(&around)?,
        timeout: Duration::from_secs(5),
        checkpoint: None,
        customers: None,
        authorities: Vec::new(),
        read_limit: global.read_limit(&around)?,
        allowed: Vec::new(),
    })
}

fn open_or_create(directory: &Path, again: bool) -> CliResult<LocalNetwork> {
    if again {
        say_wrapped(
            Style::Dim,
            &format!("Starting the network in {} again...", directory.display()),
        );
        return Ok(LocalNetwork::open(directory)?);
    }
    say_wrapped(
        Style::Dim,
        &format!("Making a network in {}...", directory.display()),
    );
    let terms = TermsOptions::new("demo", ContractFile::of_genesis(&[])?).load()?;
    let collectors = [(ACTORS[0].to_owned(), 1)].into();
    Ok(LocalNetwork::create(directory, &terms, collectors, true)?)
}

async fn run_all(
    network: &mut LocalNetwork,
    (source, has_sample): (Option<&ChosenSource>, bool),
    session: &Session,
) -> CliResult<(StatusReply, Option<SampleBill>, Option<DemoPortal>)> {
    say_wrapped(Style::Dim, "Waiting for the peers...");
    network.start_peers(session.client()).await?;
    let dir = network.dir.clone();
    let (sample, began_nano) = (Sample(&dir), crate::unix_now_nano());
    for actor in dir.actors() {
        for directory in dir.collector_dirs(actor)? {
            let source = match sample.source(&directory) {
                Some(own) => has_sample.then_some(own),
                None => source.map(|source| source.argument.clone()),
            };
            let Some(source) = source else { continue };
            network.start(DaemonSpec {
                arguments: vec!["--source".to_owned(), source],
                ..network.collector_spec(actor, directory)
            })?;
        }
    }
    if !has_sample {
        return Ok((session.status().await?, None, None));
    }
    say_wrapped(Style::Dim, "Recording and billing the sample...");
    let bill = sample.bill(session, began_nano).await?;
    let portal = match sample.has_hosting() {
        true => Some(sample.host(session, began_nano).await?),
        false => None,
    };
    Ok((session.status().await?, Some(bill), portal))
}
