//! A new network's directory: identities and genesis from the identity crate, and every process's
//! configuration beside them.

use crate::collector_file::CollectorFile;
use crate::component::engine;
use crate::contract_file::ContractFile;
use crate::error::{CliError, CliResult};
use crate::network_dir::{NEW_ACTOR_FILE, NetworkDir, NetworkFile, write_toml};
use crate::profile::{JoinedPeer, Profile};
use e2l_client::PeerAddress;
use e2l_identity::{
    ActorPlan, ChaincodePlan, IdentityError, JoinPlan, NetworkPlan, SIGNING_KEY_FILE, create_network,
    create_signer_file, prepare_actor,
};
use e2l_ledger::governance::NewActor;
use e2l_ledger::{ChaincodeDefinition, Domain, GenesisFile, Limits, Policy, Role};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use time::OffsetDateTime;

/// A peer's data directory, relative to its `peer.toml`.
const DATA_DIR: &str = "data";

/// A network to be.
#[derive(Debug, Clone)]
pub struct NetworkOptions {
    /// Its name.
    pub name: String,
    /// Its actors; the first is the default one.
    pub actors: Vec<String>,
    /// Their peers' addresses, in the same order.
    pub addresses: Vec<String>,
    /// Collectors by actor.
    pub collectors: BTreeMap<String, u32>,
    /// How many voters must sign a header to make it final.
    pub finality: Policy,
    /// Approvals that change the network.
    pub lifecycle: Policy,
    /// Bounds that every peer enforces.
    pub limits: Limits,
    /// Keys of labels by which containers are to be found.
    pub labels: BTreeSet<String>,
    /// Component that is active from the first block on, if any.
    pub chaincode: Option<ContractFile>,
    /// Whether it is the demo's: see [`CollectorFile::of_demo`].
    pub is_demo: bool,
}

/// `peer.toml`. The peer's own crate reads it and refuses what it does not know; a test compares the two.
#[derive(Debug, Serialize)]
struct PeerFile<'a> {
    genesis: &'a str,
    certificate: &'a str,
    key: &'a str,
    signing_key: &'a str,
    chaincode_dir: &'a str,
    data_dir: &'a str,
    listen: &'a str,
    log: &'a str,
}

/// Makes the directory. It is not there, or empty.
///
/// # Errors
/// Names or addresses make no sense, the actors are too few for a policy, the component cannot be read, or files cannot be
/// written.
pub fn create(directory: &Path, options: &NetworkOptions) -> CliResult<NetworkDir> {
    let component = options.chaincode.as_ref().map(ContractFile::load).transpose()?;
    let limits = &options.limits;
    if let Some(component) = &component {
        component.fits(limits)?;
    }
    let actors = options
        .actors
        .iter()
        .zip(&options.addresses)
        .map(|(name, address)| ActorPlan {
            name: name.clone(),
            peer_address: address.clone(),
            collectors: options.collectors.get(name).map_or(0, |count| *count as usize),
        });
    let plan = NetworkPlan {
        network: options.name.clone(),
        actors: actors.collect(),
        limits: limits.clone(),
        labels: options.labels.clone(),
        finality: options.finality,
        lifecycle: options.lifecycle,
        chaincode: component.map(|component| ChaincodePlan {
            name: component.name,
            version: component.version,
            component: component.bytes,
        }),
        engine: engine(),
        now: OffsetDateTime::now_utc(),
    };
    create_network(directory, &plan).map_err(refuse)?;
    let file = NetworkFile {
        network: options.name.clone(),
        actors: options.actors.clone(),
    };
    NetworkDir::write_order(directory, &file)?;
    let network = NetworkDir::open(directory)?;
    for (actor, address) in options.actors.iter().zip(&options.addresses) {
        write_configurations(&network, actor, address, options.is_demo)?;
    }
    Ok(network)
}

/// An actor that is to join a network.
#[derive(Debug, Clone)]
pub struct JoinOptions {
    /// Its name.
    pub actor: String,
    /// Its peer's address.
    pub address: String,
    /// How many collectors it gets.
    pub collectors: u32,
    /// Whether it asks for a vote.
    pub votes: bool,
    /// Components of the genesis's contracts.
    pub chaincodes: Vec<ContractFile>,
}

/// Makes the directory of an actor that is to join the network of a genesis, with the file that the network's actors need
/// to agree to it. Also returns the content of that file.
///
/// # Errors
/// The name makes no sense, a component of the genesis is missing, or files cannot be written.
pub fn prepare_to_join(
    directory: &Path,
    genesis: GenesisFile,
    options: &JoinOptions,
) -> CliResult<(NetworkDir, NewActor)> {
    let mut components = Vec::new();
    for definition in &genesis.genesis.config.chaincodes {
        components.push(find_component(definition, &options.chaincodes)?);
    }
    let network = genesis.genesis.config.network.clone();
    let plan = JoinPlan {
        genesis,
        actor: ActorPlan {
            name: options.actor.clone(),
            peer_address: options.address.clone(),
            collectors: options.collectors as usize,
        },
        votes: options.votes,
        components,
        now: OffsetDateTime::now_utc(),
    };
    let new_actor = prepare_actor(directory, &plan).map_err(refuse)?;
    let file = NetworkFile {
        network,
        actors: vec![options.actor.clone()],
    };
    NetworkDir::write_order(directory, &file)?;
    let network = NetworkDir::open(directory)?;
    let path = network.actor_dir(&options.actor).join(NEW_ACTOR_FILE);
    let json = serde_json::to_vec_pretty(&new_actor).map_err(|error| {
        CliError::usage(
            format!("cannot write {} as JSON: {error}", path.display()),
            "report this as a defect",
        )
    })?;
    std::fs::write(&path, json).map_err(|error| CliError::file("write", &path, &error))?;
    write_configurations(&network, &options.actor, &options.address, false)?;
    Ok((network, new_actor))
}

/// The component that a definition names by its digest, among files.
fn find_component(definition: &ChaincodeDefinition, files: &[ContractFile]) -> CliResult<Vec<u8>> {
    for file in files {
        let bytes = file.bytes()?;
        if Domain::Chaincode.hash(&bytes) == definition.digest {
            return Ok(bytes.into_owned());
        }
    }
    Err(CliError::usage(
        format!(
            "the genesis has chaincode `{}` with digest {}, and no file that is named has it",
            definition.name, definition.digest
        ),
        "get the component from another actor (it lies in the directory `chaincode` of its peer), and name it with \
         --chaincode FILE",
    ))
}

fn refuse(error: IdentityError) -> CliError {
    match error {
        IdentityError::Write { path, source } => CliError::file("write", &path, &source),
        IdentityError::NotEmpty(path) => CliError::usage(
            format!("{} is not empty", path.display()),
            "give a new directory, or remove that one first",
        ),
        other => CliError::usage(other, "correct the names and addresses; nothing was written"),
    }
}

fn write_configurations(network: &NetworkDir, actor: &str, address: &str, is_demo: bool) -> CliResult<()> {
    let home = network.actor_dir(actor);
    let peer = PeerFile {
        genesis: "genesis.json",
        certificate: "peer.pem",
        key: "peer.key",
        signing_key: SIGNING_KEY_FILE,
        chaincode_dir: "chaincode",
        data_dir: DATA_DIR,
        listen: address,
        log: "info,openraft=off",
    };
    write_toml(
        &home.join("peer").join("peer.toml"),
        &format!(
            "{actor}'s peer: e2l-peer --config peer.toml\n# If you change data_dir before the first start, move data/signer there."
        ),
        &peer,
    )?;
    write_signer_file(&home.join("peer"))?;
    let joined = network.joined_peer(actor, Role::Admin)?;
    for role in [Role::Client, Role::Admin] {
        write_profile(&home.join(role.as_str()), actor, role, joined.clone())?;
    }
    for directory in network.collector_dirs(actor)? {
        let file = match is_demo {
            true => CollectorFile::of_demo(actor),
            false => CollectorFile::new(actor),
        };
        write_collector_file(
            &directory.join("collector.toml"),
            actor,
            &file.with_contact(joined.as_ref()),
        )?;
    }
    Ok(())
}

/// Creates the empty signer file in the directory of a peer that gets a new signing key.
///
/// # Errors
/// The file cannot be written, or another key has used it.
pub(crate) fn write_signer_file(directory: &Path) -> CliResult<()> {
    let data = directory.join(DATA_DIR);
    create_signer_file(&data).map_err(|error| CliError::file("write", &data, &error))
}

/// Writes a collector's configuration beside its identity.
///
/// # Errors
/// It cannot be written.
pub(crate) fn write_collector_file(path: &Path, actor: &str, file: &CollectorFile) -> CliResult<()> {
    let about = format!("A collector of {actor}: e2l-collector --config collector.toml");
    write_toml(path, &about, file)
}

/// Writes `profile.toml` beside an identity.
///
/// # Errors
/// It cannot be written.
pub fn write_profile(
    directory: &Path,
    actor: &str,
    role: Role,
    joined: Option<PeerAddress>,
) -> CliResult<Profile> {
    let profile = Profile {
        genesis: "genesis.json".into(),
        certificate: format!("{role}.pem").into(),
        key: format!("{role}.key").into(),
        peers: vec![actor.to_owned()],
        checkpoint: None,
        output: None,
        timeout: None,
        joined: joined.map(|peer| JoinedPeer {
            actor: peer.actor,
            name: peer.name,
            address: peer.address,
        }),
    };
    write_toml(
        &directory.join("profile.toml"),
        &format!("Profile of {actor}'s {role}: e2l ... --profile profile.toml"),
        &profile,
    )?;
    Ok(profile)
}
