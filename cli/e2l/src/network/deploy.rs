//! Creates a network's directory: keys, certificates and genesis (through `e2l-identity`), and each member's
//! settings file.

use crate::contracts::component::engine;
use crate::contracts::file::ContractFile;
use crate::error::{CliError, CliResult};
use crate::network::collector_file::CollectorFile;
use crate::network::directory::{ActorFile, NEW_ACTOR_FILE, NetworkDir, NetworkFile, write_json, write_toml};
use crate::network::profile::{JoinedPeer, Profile};
use e2l_client::PeerAddress;
use e2l_identity::{
    ActorPlan, ChaincodePlan, IdentityError, Terms, create_network, create_signer_file, prepare_actor,
};
use e2l_ledger::{ChaincodeDefinition, Domain, Limits, Policy, Role};
use serde::Serialize;
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::path::Path;
use time::OffsetDateTime;

/// A peer's data directory, relative to its `peer.toml`.
const DATA_DIR: &str = "data";

/// The terms of a genesis, before its contracts are loaded.
#[derive(Debug, Clone)]
pub struct TermsOptions {
    /// The network's name.
    pub name: String,
    /// How many voters must sign a header to make it final.
    pub finality: Policy,
    /// How many voters must approve a governance proposal.
    pub lifecycle: Policy,
    /// Bounds that every peer enforces.
    pub limits: Limits,
    /// The keys of the labels by which containers are indexed.
    pub labels: BTreeSet<String>,
    /// Contracts that are active from the first block on.
    pub chaincodes: Vec<ContractFile>,
}

impl TermsOptions {
    /// Returns the default terms for a network with this name and these contracts.
    pub fn new(name: &str, chaincodes: Vec<ContractFile>) -> Self {
        Self {
            name: name.to_owned(),
            finality: Policy::TwoThirds,
            lifecycle: Policy::All,
            limits: Limits::default(),
            labels: BTreeSet::new(),
            chaincodes,
        }
    }

    /// Loads the contracts, and adds this release's engine profile.
    ///
    /// # Errors
    /// A contract cannot be read, or peers would refuse it.
    pub fn load(&self) -> CliResult<Terms> {
        let load = |file: &ContractFile| {
            let component = file.load()?;
            Ok(ChaincodePlan {
                name: component.name,
                version: component.version,
                component: component.bytes,
            })
        };
        Ok(Terms {
            network: self.name.clone(),
            limits: self.limits.clone(),
            labels: self.labels.clone(),
            finality: self.finality,
            lifecycle: self.lifecycle,
            chaincodes: self.chaincodes.iter().map(load).collect::<CliResult<_>>()?,
            engine: engine(),
        })
    }
}

/// The description of a network whose keys are all generated on this machine.
#[derive(Debug, Clone)]
pub struct NetworkOptions {
    /// The name, policies, limits and contracts.
    pub terms: TermsOptions,
    /// The actors' names. The first is the default of `--actor`.
    pub actors: Vec<String>,
    /// The addresses of the actors' peers, in the same order.
    pub addresses: Vec<String>,
    /// The number of collectors of each actor.
    pub collectors: BTreeMap<String, u32>,
    /// Whether collectors get the demo's settings: see [`CollectorFile::of_demo`].
    pub is_demo: bool,
}

/// `peer.toml`. The peer's defaults name the other files in its directory.
#[derive(Debug, Serialize)]
struct PeerFile {
    listen: String,
}

/// Creates a whole network in `directory`, which must be missing or empty.
///
/// # Errors
/// A name or address is invalid, the actors are too few for a policy, a component cannot be read, or files
/// cannot be written.
pub fn create(directory: &Path, options: &NetworkOptions) -> CliResult<NetworkDir> {
    let actors = Vec::from_iter(
        options
            .actors
            .iter()
            .zip(&options.addresses)
            .map(|(name, address)| ActorPlan {
                name: name.clone(),
                peer_address: Some(address.clone()),
                votes: true,
                collectors: options.collectors.get(name).map_or(0, |count| *count as usize),
            }),
    );
    create_network(
        directory,
        &options.terms.load()?,
        &actors,
        OffsetDateTime::now_utc(),
    )
    .map_err(refuse)?;
    let file = NetworkFile {
        network: options.terms.name.clone(),
        actors: options.actors.clone(),
    };
    NetworkDir::write_order(directory, &file)?;
    for actor in &actors {
        write_configurations(directory, actor, None, options.is_demo)?;
    }
    NetworkDir::open(directory)
}

/// Creates the directory of one actor, without a genesis. `joins` means that the actor joins an existing
/// network.
///
/// # Errors
/// A name is invalid, or files cannot be written.
pub fn prepare(directory: &Path, network: &str, plan: &ActorPlan, joins: bool) -> CliResult<ActorFile> {
    let now = OffsetDateTime::now_utc();
    let file = ActorFile {
        version: ActorFile::VERSION,
        network: network.to_owned(),
        prepared: now.unix_timestamp(),
        actor: prepare_actor(directory, network, plan, now).map_err(refuse)?,
    };
    write_configurations(directory, plan, file.peer().filter(|_| joins), false)?;
    write_json(
        &directory.join("actors").join(&plan.name).join(NEW_ACTOR_FILE),
        &file,
    )?;
    let order = NetworkFile {
        network: network.to_owned(),
        actors: vec![plan.name.clone()],
    };
    NetworkDir::write_order(directory, &order)?;
    Ok(file)
}

/// Finds the component of each contract in a genesis by its digest, among `files` and the built-in contracts.
///
/// # Errors
/// A file cannot be read, or none has one of the digests.
pub fn find_components(
    definitions: &[ChaincodeDefinition],
    files: &[ContractFile],
) -> CliResult<Vec<Vec<u8>>> {
    let files = files.iter().chain(&ContractFile::OF_RELEASE);
    let known = files.map(ContractFile::bytes).collect::<CliResult<Vec<_>>>()?;
    let find = |ChaincodeDefinition { name, digest, .. }: &ChaincodeDefinition| {
        let found = known
            .iter()
            .find(|bytes| Domain::Chaincode.hash(bytes) == *digest);
        found.map(|bytes| bytes.to_vec()).ok_or_else(|| {
            CliError::usage(
                format!("the genesis has chaincode `{name}` with digest {digest}, and no file that is named has it"),
                "get the component from another actor (it lies in the directory `chaincode` of its peer), and name it with \
                 --chaincode FILE",
            )
        })
    };
    definitions.iter().map(find).collect()
}

/// Converts an error from creating a network's keys and certificates.
pub(crate) fn refuse(error: IdentityError) -> CliError {
    match error {
        IdentityError::Write { path, source } => CliError::file("write", &path, &source),
        IdentityError::NotEmpty(path) => CliError::usage(
            format!("{} is not empty", path.display()),
            "give a new directory, or remove that one first",
        ),
        other => CliError::usage(other, "correct the names and addresses; nothing was written"),
    }
}

/// Writes the settings files of an actor's members. `joined` is the actor's peer, if the genesis does not
/// name it.
fn write_configurations(
    directory: &Path,
    actor: &ActorPlan,
    joined: Option<PeerAddress>,
    is_demo: bool,
) -> CliResult<()> {
    let (name, home) = (&actor.name, directory.join("actors").join(&actor.name));
    if let Some(address) = &actor.peer_address {
        write_toml(
            &home.join("peer/peer.toml"),
            &format!(
                "{name}'s peer: e2l-peer --config peer.toml\n# If you set data_dir before the first start, move data/signer there."
            ),
            &PeerFile {
                listen: listen_address(address),
            },
        )?;
        write_signer_file(&home.join("peer"))?;
    }
    for role in [Role::Client, Role::Admin] {
        write_profile(&home.join(role.as_str()), name, role, joined.clone())?;
    }
    for number in 1..=actor.collectors {
        let file = match is_demo {
            true => CollectorFile::of_demo(name),
            false => CollectorFile::new(name),
        };
        let path = home.join(format!("collector-{number}/collector.toml"));
        write_collector_file(&path, name, &file.with_contact(joined.as_ref()))?;
    }
    Ok(())
}

/// Returns the listen address for a peer's public address. The public address may belong to a router or a
/// container's host, so the peer listens on all interfaces. A loopback address stays as it is.
fn listen_address(address: &str) -> String {
    let (host, port) = address.rsplit_once(':').unwrap_or_default();
    match address.parse::<SocketAddr>() {
        Ok(known) if known.ip().is_loopback() => address.to_owned(),
        Ok(SocketAddr::V6(_)) => format!("[::]:{port}"),
        _ if host == "localhost" => address.to_owned(),
        _ => format!("0.0.0.0:{port}"),
    }
}

/// Creates the empty signer file in the directory of a peer that gets a new signing key.
///
/// # Errors
/// The file cannot be written, or another key has used it.
pub(crate) fn write_signer_file(directory: &Path) -> CliResult<()> {
    let data = directory.join(DATA_DIR);
    create_signer_file(&data).map_err(|error| CliError::file("write", &data, &error))
}

/// Writes a collector's settings file.
///
/// # Errors
/// The file cannot be written.
pub(crate) fn write_collector_file(path: &Path, actor: &str, file: &CollectorFile) -> CliResult<()> {
    let about = format!("A collector of {actor}: e2l-collector --config collector.toml");
    write_toml(path, &about, file)
}

/// Writes `profile.toml` into the directory of a member's certificate and key.
///
/// # Errors
/// The file cannot be written.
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
