//! `e2l network init`: from names to a network that is ready to start; `e2l network join`: an actor that is to join one.

pub mod resume;

use crate::commands::proposal::{authority_digest, parse_finality, parse_policy};
use crate::contract_file::ContractFile;
use crate::deploy::{JoinOptions, NetworkOptions, create, prepare_to_join};
use crate::error::{CliError, CliResult};
use crate::limits::{parse_setting, with_settings};
use crate::network_dir::{NEW_ACTOR_FILE, NetworkDir, read_genesis};
use crate::output::{Cell, Column, Format, Listing, Style, Table, shell_quote};
use crate::peer_address::peer_address;
use crate::say;
use e2l_ledger::{Limits, NetworkConfig, Policy, validate_name};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use std::io::Write;
use std::path::PathBuf;

/// What to do with networks.
#[derive(Debug, Clone, clap::Subcommand)]
pub enum NetworkCommand {
    /// Make keys, certificates, a genesis that every actor's admin signs, and each process's configuration
    Init(InitArgs),
    /// Prepare an actor that is to join a network: its keys, certificates and configurations
    ///
    /// Its admin runs this, on its own machine. The file actor.json that it makes holds nothing secret: an actor of the
    /// network proposes it with `e2l peer join`, and the others approve. The new peer can be started at once: it waits to be
    /// admitted, fetches and executes the whole ledger, and votes when it has caught up.
    Join(JoinArgs),
    /// Go on after a fork, a lying peer or lost disks: two thirds of the voting actors sign together
    ///
    /// Each administrator stops its peer, and runs the three steps on that machine. The files that they exchange hold nothing secret.
    /// See docs/how-to/recovery.md.
    Resume(resume::ResumeArgs),
}

/// An actor that is to join.
#[derive(Debug, Clone, clap::Args)]
pub struct JoinArgs {
    /// Directory to make; must be empty or not exist
    pub dir: PathBuf,
    /// The network's genesis, from one of its actors: compare its hash with others
    #[arg(long, value_name = "FILE")]
    pub genesis: PathBuf,
    /// Name of the new actor (not --actor, which says as whom a command is run)
    #[arg(long, value_name = "NAME", value_parser = name)]
    pub name: String,
    /// Its peer's address, host:port
    #[arg(long, value_name = "ADDRESS", value_parser = peer_address)]
    pub address: String,
    /// How many collectors it gets
    #[arg(long, value_name = "N", default_value_t = 0, value_parser = clap::value_parser!(u32).range(..=100))]
    pub collectors: u32,
    /// An auditor: sees and verifies everything, and has no vote
    #[arg(long)]
    pub observer: bool,
    /// Components of the contracts that the genesis names [default: as for `e2l network init`]
    #[arg(long, value_name = "FILE")]
    pub chaincode: Vec<PathBuf>,
}

/// A new network.
#[derive(Debug, Clone, clap::Args)]
pub struct InitArgs {
    /// Directory to make; must be empty or not exist
    pub dir: PathBuf,
    /// Organisations, each with its own certificate authority and peer; the first is the default of --actor
    #[arg(long, value_name = "NAMES", value_delimiter = ',', required = true, value_parser = name)]
    pub actors: Vec<String>,
    /// Collectors per actor [default: one for the first actor]
    #[arg(long, value_name = "ACTOR=N", value_delimiter = ',', value_parser = count)]
    pub collectors: Vec<(String, u32)>,
    /// Peers listen on 127.0.0.1 at this port and those above it
    #[arg(
        long,
        value_name = "PORT",
        default_value_t = 7051,
        conflicts_with = "addresses"
    )]
    pub base_port: u16,
    /// The peers' addresses, host:port, one per actor in their order
    #[arg(long, value_name = "ADDRESSES", value_delimiter = ',', value_parser = peer_address)]
    pub addresses: Vec<String>,
    /// Voters whose signatures make a block final: two-thirds, majority or all
    ///
    /// A larger quorum needs more liars to fork the ledger, and lets fewer peers be down. With all, a peer that is gone for good stops
    /// the ledger.
    #[arg(long, value_name = "POLICY", value_parser = parse_finality, default_value = "two-thirds")]
    pub finality: Policy,
    /// Approvals that change contracts and configuration: all, two-thirds, majority, or a number of actors
    #[arg(long, value_name = "POLICY", value_parser = parse_policy, default_value = "all")]
    pub lifecycle: Policy,
    /// Chaincode component that is active from the first block on [default: $E2L_CHAINCODE, else the events contract that e2l brings]
    #[arg(long, value_name = "FILE")]
    pub chaincode: Option<PathBuf>,
    /// No chaincode in the genesis: the actors deploy their first with `e2l chaincode propose`
    #[arg(long, conflicts_with = "chaincode")]
    pub without_chaincode: bool,
    /// Set a limit, as in actor_daily_bytes=2GiB; the names are those of `limits` in the genesis
    #[arg(long, value_name = "NAME=VALUE", value_parser = parse_setting)]
    pub limit: Vec<(String, u64)>,
    /// A label's key by which containers are to be found: tariffs can select by what is agreed on from the beginning
    #[arg(long, value_name = "KEY")]
    pub label: Vec<String>,
    /// Name of the network
    #[arg(long, value_name = "NAME", default_value = "event2ledger", value_parser = name)]
    pub name: String,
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
struct Made {
    actor: String,
    address: String,
    collectors: usize,
    directory: PathBuf,
}

/// Runs `e2l network init`.
///
/// # Errors
/// The names make no sense together, the directory is in use, or no component is found.
pub fn init(args: &InitArgs, format: Format) -> CliResult<()> {
    print(&create(&args.dir, &options(args)?)?, format)
}

/// Runs `e2l network join`.
///
/// # Errors
/// The genesis cannot be trusted, the directory is in use, or a component is missing.
pub fn join(args: &JoinArgs) -> CliResult<()> {
    let genesis = read_genesis(&args.genesis)?;
    let named = !args.chaincode.is_empty() || genesis.genesis.config.chaincodes.is_empty();
    let chaincodes = match named {
        true => args.chaincode.iter().cloned().map(ContractFile::Named).collect(),
        false => vec![ContractFile::find(None)?],
    };
    let hash = genesis.genesis.digest();
    let options = JoinOptions {
        actor: args.name.clone(),
        address: args.address.clone(),
        collectors: args.collectors,
        votes: !args.observer,
        chaincodes,
    };
    let (network, actor) = prepare_to_join(&args.dir, genesis, &options)?;
    let home = network.actor_dir(&args.name);
    writeln!(std::io::stdout(), "{}", home.join(NEW_ACTOR_FILE).display())?;
    say!("\ngenesis {hash}: compare it with what the network's actors say");
    say!("Give that file to an actor of the network, who proposes it: e2l peer join {NEW_ACTOR_FILE}");
    say!("Tell every actor yourself which authority `e2l proposal show` must name:");
    for der in actor.authorities.iter() {
        say!("  {}", authority_digest(der));
    }
    if let Some(peer) = &actor.peer {
        say!("and which signing key:\n  {}", peer.signing_key);
    }
    say!("Start the peer; it waits until it is admitted:");
    say!("  e2l-peer --config {}", shell_quote(home.join("peer/peer.toml")));
    Ok(())
}

fn options(args: &InitArgs) -> CliResult<NetworkOptions> {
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
    check_lifecycle(args.lifecycle, args.actors.len())?;
    Ok(NetworkOptions {
        labels: args.label.iter().cloned().collect(),
        name: args.name.clone(),
        addresses: addresses(args)?,
        actors: args.actors.clone(),
        collectors,
        finality: args.finality,
        lifecycle: args.lifecycle,
        limits: with_settings(&Limits::default(), &args.limit)?,
        chaincode: match args.without_chaincode {
            true => None,
            false => Some(ContractFile::find(args.chaincode.as_deref())?),
        },
        is_demo: false,
    })
}

/// Refuses what all actors together could not meet: the genesis's own check comes when all keys are made.
fn check_lifecycle(policy: Policy, actors: usize) -> CliResult<()> {
    let required = policy.required(actors);
    if required <= actors {
        return Ok(());
    }
    Err(CliError::usage(
        format!("--lifecycle wants {required} actors, and --actors names {actors}"),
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

/// What the finality policy tolerates. Any two quorums share `2q - n` voters, and all of those must sign both sides of a fork.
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
        let made = Made {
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
    say!("Give each actor its directory (ca.key stays offline).\nEach starts its own processes:");
    say!("  e2l-peer --config DIRECTORY/peer/peer.toml");
    say!("  e2l-collector --config DIRECTORY/collector-1/collector.toml");
    say!("and reads with: e2l events --profile DIRECTORY/client/profile.toml");
    Ok(())
}
