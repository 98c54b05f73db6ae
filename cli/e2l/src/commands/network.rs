//! `e2l network`: planning, founding, joining and resuming a network, and giving members access.

pub mod cert;
pub mod found;
pub mod plan;
pub mod resume;
pub mod token;

use crate::commands::proposal::{parse_finality, parse_policy};
use crate::contracts::file::ContractFile;
use crate::contracts::genesis::TermsOptions;
use crate::error::{CliError, CliResult};
use crate::output::{Cell, Column, Format, Listing, Style, Table};
use crate::say;
use crate::values::limits::{parse_setting, with_settings};
use crate::values::peer_address::peer_address;
use e2l_devnet::NetworkDir;
use e2l_devnet::{NetworkOptions, create};
use e2l_ledger::{Limits, NetworkConfig, Policy, validate_name};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use std::path::PathBuf;

/// Subcommands of `e2l network`.
#[derive(Debug, Clone, clap::Subcommand)]
pub enum NetworkCommand {
    /// Estimate how much disk, memory and spool a network needs
    Plan(plan::PlanArgs),
    /// Create the keys of --actor, and a public file for the others (founding, step 1)
    ///
    /// Each actor runs this on its own machine. With --genesis the actor joins an existing network, and skips
    /// steps 2 and 3.
    Prepare(found::PrepareArgs),
    /// Build the genesis from all actors' files, show it and sign it (founding, step 2)
    ///
    /// It reads every *.actor.json in the directory. All actors must have the same files, and give the same
    /// options.
    Assemble(found::AssembleArgs),
    /// Check that all actors have signed the same genesis, and install it (founding, step 3)
    ///
    /// It reads every *.signed.json in the directory.
    Finish(found::FinishArgs),
    /// Create a trial network, with every actor's keys on this machine
    Init(InitArgs),
    /// Create, list and withdraw the tokens with which collectors enrol
    #[command(subcommand)]
    Token(token::TokenCommand),
    /// Issue and renew certificates
    #[command(subcommand)]
    Cert(cert::CertCommand),
    /// Resume the ledger after a fork, a lying peer or lost disks
    ///
    /// Two thirds of the voters must sign. Each administrator stops its peer, and runs the three steps on
    /// that machine. The files that they exchange hold nothing secret. See docs/how-to/recovery.md.
    Resume(resume::ResumeArgs),
}

/// Arguments of `e2l network init`.
#[derive(Debug, Clone, clap::Args)]
pub struct InitArgs {
    /// Directory to create; it is left unchanged if it already holds the same network
    pub dir: PathBuf,
    /// The actors, separated by commas; each gets an authority and a peer. The first is the default --actor
    #[arg(long, value_name = "NAMES", value_delimiter = ',', required = true, value_parser = name)]
    pub actors: Vec<String>,
    /// Number of collectors of an actor, at most 100 [default: one for the first actor]
    #[arg(long, value_name = "ACTOR=N", value_delimiter = ',', value_parser = count)]
    pub collectors: Vec<(String, u32)>,
    /// Port of the first peer on 127.0.0.1; the others get the following ports
    #[arg(
        long,
        value_name = "PORT",
        default_value_t = 7051,
        conflicts_with = "addresses"
    )]
    pub base_port: u16,
    /// The peers' addresses as HOST:PORT, in the order of --actors
    #[arg(long, value_name = "ADDRESSES", value_delimiter = ',', value_parser = peer_address)]
    pub addresses: Vec<String>,
    #[command(flatten)]
    pub terms: TermsArgs,
    /// Put no contract into the genesis; deploy one later with `e2l chaincode propose`
    #[arg(long, conflicts_with = "chaincode")]
    pub without_chaincode: bool,
    /// Name of the network
    #[arg(long, value_name = "NAME", default_value = "event2ledger", value_parser = name)]
    pub name: String,
}

/// Options that set the policies, limits, labels and contracts of a genesis.
#[derive(Debug, Clone, clap::Args)]
pub struct TermsArgs {
    /// Voters that must endorse a block to make it final: two-thirds, majority or all
    ///
    /// A larger quorum needs more liars to fork the ledger, and lets fewer peers be down. With all, a peer
    /// that is gone for good stops the ledger.
    #[arg(long, value_name = "POLICY", value_parser = parse_finality, default_value = "two-thirds")]
    pub finality: Policy,
    /// Voters that must approve a governance proposal: all, two-thirds, majority or a number
    #[arg(long, value_name = "POLICY", value_parser = parse_policy, default_value = "all")]
    pub lifecycle: Policy,
    /// Set a limit, such as actor_daily_bytes=2GiB; the names are those of `limits` in the genesis.
    /// Repeatable
    #[arg(long, value_name = "NAME=VALUE", value_parser = parse_setting)]
    pub limit: Vec<(String, u64)>,
    /// A label that collectors record and tariffs can select by: a key, or a prefix followed by `*`.
    /// Repeatable
    #[arg(long, value_name = "KEY")]
    pub label: Vec<String>,
    /// A contract's component for the genesis; repeatable [default: the built-in events and billing
    /// contracts]
    #[arg(long, value_name = "FILE")]
    pub chaincode: Vec<PathBuf>,
}

impl TermsArgs {
    fn options(&self, name: &str, voters: usize) -> CliResult<TermsOptions> {
        check_lifecycle(self.lifecycle, voters)?;
        Ok(TermsOptions {
            name: name.to_owned(),
            finality: self.finality,
            lifecycle: self.lifecycle,
            limits: with_settings(&Limits::default(), &self.limit)?,
            labels: self.label.iter().cloned().collect(),
            chaincodes: ContractFile::of_genesis(&self.chaincode)?,
        })
    }
}

fn name(text: &str) -> Result<String, String> {
    validate_name(text)
        .map(|()| text.to_owned())
        .map_err(|error| error.to_string())
}

fn count(text: &str) -> Result<(String, u32), String> {
    let parsed = text
        .split_once('=')
        .and_then(|(actor, count)| Some((actor, count.parse().ok()?)));
    let (actor, count) = parsed.ok_or_else(|| format!("`{text}` is not ACTOR=N, such as provider=2"))?;
    if count > 100 {
        return Err(format!(
            "{count} collectors are too many for one actor: at most 100"
        ));
    }
    Ok((name(actor)?, count))
}

#[derive(Debug, Serialize)]
struct ActorRow {
    actor: String,
    address: String,
    collectors: usize,
    directory: PathBuf,
}

/// Runs `e2l network init`.
///
/// # Errors
/// The options contradict each other, the directory is in use, or a component cannot be read.
pub fn init(args: &InitArgs, format: Format) -> CliResult<()> {
    let (terms, options) = options(args)?;
    let network = match NetworkDir::open(&args.dir) {
        Ok(network) if is_made_by(&network, &terms, &options) => network,
        _ => create(&args.dir, &terms.load()?, &options)?,
    };
    print(&network, format)
}

/// Returns whether an existing network matches these options. Contract versions and the engine profile may
/// differ, because a newer release changes them.
fn is_made_by(network: &NetworkDir, terms: &TermsOptions, options: &NetworkOptions) -> bool {
    let config = &network.genesis().genesis.config;
    let has = |(actor, address): (&String, &String)| {
        let peer = config.actor(actor).and_then(|actor| actor.peer.as_ref());
        let collectors = options.collectors.get(actor).map_or(0, |count| *count as usize);
        peer.is_some_and(|peer| peer.address == *address)
            && network
                .collector_dirs(actor)
                .is_ok_and(|found| found.len() == collectors)
    };
    network.actors() == options.actors
        && options.actors.iter().zip(&options.addresses).all(has)
        && (&config.network, config.finality, config.lifecycle)
            == (&terms.name, terms.finality, terms.lifecycle)
        && (&config.limits, &*config.labels) == (&terms.limits, &terms.labels)
        && config.chaincodes.len() == terms.chaincodes.len()
}

fn options(args: &InitArgs) -> CliResult<(TermsOptions, NetworkOptions)> {
    let mut collectors: BTreeMap<String, u32> = args.collectors.iter().cloned().collect();
    if collectors.is_empty() {
        collectors.extend(args.actors.first().map(|first| (first.clone(), 1)));
    }
    if let Some(unknown) = collectors.keys().find(|actor| !args.actors.contains(actor)) {
        return Err(CliError::usage(
            format!("--collectors names `{unknown}`, which is not among --actors"),
            format!("use one of: {}", args.actors.join(", ")),
        ));
    }
    let mut terms = args.terms.options(&args.name, args.actors.len())?;
    if args.without_chaincode {
        terms.chaincodes.clear();
    }
    let options = NetworkOptions {
        addresses: addresses(args)?,
        actors: args.actors.clone(),
        collectors,
        is_demo: false,
    };
    Ok((terms, options))
}

/// Refuses a lifecycle policy that needs more voters than there are. Building the genesis checks this too,
/// but only after all keys have been created.
fn check_lifecycle(policy: Policy, actors: usize) -> CliResult<()> {
    let required = policy.required(actors);
    if required <= actors {
        return Ok(());
    }
    Err(CliError::usage(
        format!("--lifecycle needs {required} actors, and only {actors} vote"),
        format!("give all, two-thirds, majority, or a number from 1 to {actors}"),
    ))
}

fn addresses(args: &InitArgs) -> CliResult<Vec<String>> {
    if args.addresses.is_empty() {
        let ports = (0..args.actors.len()).map(|i| u16::try_from(i).ok()?.checked_add(args.base_port));
        let made: Option<Vec<String>> = ports.map(|port| Some(format!("127.0.0.1:{}", port?))).collect();
        return made
            .ok_or_else(|| CliError::usage("ports above 65535 do not exist", "choose a lower --base-port"));
    }
    let mut seen = BTreeSet::new();
    if let Some(twice) = args
        .addresses
        .iter()
        .find(|address| !seen.insert(address.to_lowercase().replace("localhost:", "127.0.0.1:")))
    {
        return Err(CliError::usage(
            format!("two peers cannot both be at {twice}"),
            "give each actor's peer an address of its own",
        ));
    }
    if args.addresses.len() == args.actors.len() {
        return Ok(args.addresses.clone());
    }
    Err(CliError::usage(
        format!(
            "{} addresses for {} actors",
            args.addresses.len(),
            args.actors.len()
        ),
        "give one address per actor, in their order",
    ))
}

/// Describes the faults that the finality policy tolerates. With `n` voters and a quorum of `q`, any two
/// quorums share at least `2q - n` voters. For a fork, all of these voters must sign both conflicting blocks.
fn tolerance(config: &NetworkConfig) -> String {
    let (voters, quorum) = (config.voters().count(), config.quorum());
    format!(
        "voters: {voters}, quorum: {quorum}, liars needed to fork: {}, peers that may be down: {}",
        (2 * quorum).saturating_sub(voters),
        voters.saturating_sub(quorum)
    )
}

fn print(network: &NetworkDir, format: Format) -> CliResult<()> {
    let config = &network.genesis().genesis.config;
    let mut items = Vec::new();
    let mut table = Table::new([
        Column::new("ACTOR"),
        Column::new("PEER"),
        Column::new("COLLECTORS").right(),
        Column::new("DIRECTORY"),
    ]);
    for actor in network.actors() {
        let peer = config.actor(actor).and_then(|actor| actor.peer.as_ref());
        let made = ActorRow {
            actor: actor.clone(),
            address: peer.map(|peer| peer.address.clone()).unwrap_or_default(),
            collectors: network.collector_dirs(actor)?.len(),
            directory: network.actor_dir(actor),
        };
        table.push(vec![
            Cell::new(&made.actor, Style::Bold),
            (&made.address).into(),
            made.collectors.to_string().into(),
            made.directory.display().to_string().into(),
        ]);
        items.push(made);
    }
    let listing = Listing {
        columns: &["actor", "address", "collectors", "directory"],
        items: &items,
        table,
    };
    listing.print(format)?;
    say!(
        "\nnetwork {}\ngenesis {}",
        config.network,
        network.genesis().genesis.digest()
    );
    say!("{}", tolerance(config));
    say!("For trials only: whoever has this directory can sign for every actor.");
    say!("Found a real network with `e2l network prepare`.\nStart the processes:");
    say!("  e2l-peer --config DIRECTORY/peer/peer.toml");
    say!("  e2l-collector --config DIRECTORY/collector-1/collector.toml");
    say!("and read with: e2l events --profile DIRECTORY/client/profile.toml");
    Ok(())
}
