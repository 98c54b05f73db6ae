//! Creates a network's directory: keys, certificates and genesis (through `e2l-identity`), and each member's
//! settings file.

use crate::error::{DevnetError, Result};
use crate::files::collector::CollectorFile;
use crate::files::directory::{ActorFile, NEW_ACTOR_FILE, NetworkDir, NetworkFile, write_json, write_toml};
use crate::files::profile::{JoinedPeer, Profile};
use e2l_client::PeerAddress;
use e2l_identity::{ActorPlan, Terms, create_network, create_signer_file, prepare_actor};
use e2l_ledger::Role;
use jiff::Timestamp;
use serde::Serialize;
use std::collections::BTreeMap;
use std::net::SocketAddr;
use std::path::Path;

/// A peer's data directory, relative to its `peer.toml`.
const DATA_DIR: &str = "data";

/// The members of a network whose keys are all generated on this machine.
#[derive(Debug, Clone)]
pub struct NetworkOptions {
    /// The actors' names. The first is the default of `--actor`.
    pub actors: Vec<String>,
    /// The addresses of the actors' peers, in the same order.
    pub addresses: Vec<String>,
    /// The number of collectors of each actor.
    pub collectors: BTreeMap<String, u32>,
    /// Whether collectors get the demo's settings: see [`CollectorFile::of_demo`].
    pub is_demo: bool,
}

/// The content of `peer.toml`. It names no files, because the peer finds them in its directory by default.
#[derive(Debug, Serialize)]
struct PeerFile {
    listen: String,
}

/// Creates a whole network in `directory`, which must be missing or empty.
///
/// # Errors
/// A name or address is invalid, the actors are too few for a policy, or files
/// cannot be written.
pub fn create(directory: &Path, terms: &Terms, options: &NetworkOptions) -> Result<NetworkDir> {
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
    create_network(directory, terms, &actors, Timestamp::now())?;
    let file = NetworkFile {
        network: terms.network.clone(),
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
pub fn prepare(directory: &Path, network: &str, plan: &ActorPlan, joins: bool) -> Result<ActorFile> {
    let now = Timestamp::now();
    let file = ActorFile {
        version: ActorFile::VERSION,
        network: network.to_owned(),
        prepared: now.as_second(),
        actor: prepare_actor(directory, network, plan, now)?,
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

/// Writes the settings files of an actor's members. `joined` is the actor's peer, if the genesis does not
/// name it.
fn write_configurations(
    directory: &Path,
    actor: &ActorPlan,
    joined: Option<PeerAddress>,
    is_demo: bool,
) -> Result<()> {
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

/// Returns the address on which a peer listens, given its public address. The public address may belong to a
/// router or to a container's host, so the peer listens on all interfaces. A loopback address is returned
/// unchanged.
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
/// The file cannot be written, or it already exists and was used with another signing key.
pub fn write_signer_file(directory: &Path) -> Result<()> {
    let data = directory.join(DATA_DIR);
    create_signer_file(&data).map_err(|error| DevnetError::file("write", &data, error))
}

/// Writes a collector's settings file.
///
/// # Errors
/// The file cannot be written.
pub fn write_collector_file(path: &Path, actor: &str, file: &CollectorFile) -> Result<()> {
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
) -> Result<Profile> {
    let profile = Profile {
        genesis: "genesis.json".into(),
        certificate: format!("{role}.pem").into(),
        key: format!("{role}.key").into(),
        peers: vec![actor.to_owned()],
        checkpoint: None,
        customers: None,
        stamp_authorities: Vec::new(),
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
