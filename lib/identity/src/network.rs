//! Founding: each actor prepares its keys, the public halves and the agreed terms make a genesis, and every actor installs that.

use crate::authority::{Authority, Validity};
use crate::error::IdentityError;
use crate::files::replace_file;
use crate::identity::Identity;
use crate::signing_key::{SIGNING_KEY_FILE, create_signing_key};
use e2l_ledger::governance::NewActor;
use e2l_ledger::{
    ActorConfig, Approval, ChaincodeDefinition, Domain, EngineProfile, Genesis, GenesisFile, Limits, Member,
    NetworkConfig, PeerConfig, PeerPlace, Policy, Role, Suffrage, validate_name,
};
use std::collections::BTreeSet;
use std::io;
use std::path::{Path, PathBuf};
use time::OffsetDateTime;

/// The enrolment authority's key in a peer's directory.
pub const ENROLMENT_KEY_FILE: &str = "enrolment.key";

/// How long an authority's certificate holds, days.
const AUTHORITY_DAYS: i64 = 3650;
/// How long a member's first certificate holds at most, days.
const MEMBER_DAYS: i64 = 825;
/// Actors after which the first one's days come again.
const ROUND: usize = 8;
/// Days between the ends of two actors' certificates. Those of one actor end within these days.
const APART: usize = 7;
/// Name of an actor's first peer.
const PEER: &str = "peer";

/// An actor to be.
#[derive(Debug, Clone)]
pub struct ActorPlan {
    /// Its name.
    pub name: String,
    /// `host:port` of its peer, if it runs one.
    pub peer_address: Option<String>,
    /// Whether its peer is to vote.
    pub votes: bool,
    /// How many collectors it gets: `collector-1`, `collector-2`, ...
    pub collectors: usize,
}

/// A contract of the first block.
#[derive(Debug, Clone)]
pub struct ChaincodePlan {
    /// Name that calls use.
    pub name: String,
    /// Version, for people.
    pub version: String,
    /// Bytes of the component.
    pub component: Vec<u8>,
}

/// The terms of a genesis: its configuration without the actors.
#[derive(Debug, Clone)]
pub struct Terms {
    /// The network's name: the trust domain of every certificate.
    pub network: String,
    /// Bounds.
    pub limits: Limits,
    /// How many voters must sign a header to make it final.
    pub finality: Policy,
    /// Approvals that change contracts and configuration.
    pub lifecycle: Policy,
    /// Keys of labels by which containers are to be found.
    pub labels: BTreeSet<String>,
    /// Contracts that are active from the first block on.
    pub chaincodes: Vec<ChaincodePlan>,
    /// Profile of the WebAssembly engine that executes the contracts.
    pub engine: EngineProfile,
}

impl Terms {
    /// The genesis of these founders, at `created_nano` (nanoseconds since the Unix epoch). Their order does not matter, so each founder
    /// computes the same one.
    ///
    /// # Errors
    /// The configuration is not usable.
    pub fn genesis(&self, founders: &[NewActor], created_nano: i64) -> Result<Genesis, IdentityError> {
        let mut founders = founders.to_vec();
        founders.sort_by(|a, b| a.name.cmp(&b.name));
        let mut raft_id = 0;
        let actors = Vec::from_iter(founders.into_iter().map(|actor| ActorConfig {
            name: actor.name,
            authorities: actor.authorities.into(),
            suffrage: if actor.votes {
                Suffrage::Voter
            } else {
                Suffrage::Nonvoter
            },
            peer: actor.peer.map(|peer| {
                raft_id += 1;
                PeerConfig {
                    name: peer.name,
                    raft_id,
                    address: peer.address,
                    signing_key: peer.signing_key,
                }
            }),
        }));
        let mut chaincodes = Vec::from_iter(self.chaincodes.iter().map(|chaincode| ChaincodeDefinition {
            name: chaincode.name.clone(),
            version: chaincode.version.clone(),
            digest: Domain::Chaincode.hash(&chaincode.component),
        }));
        chaincodes.sort_by(|a, b| a.name.cmp(&b.name));
        let config = NetworkConfig {
            network: self.network.clone(),
            epoch: 0,
            actors,
            revocations: Default::default(),
            finality: self.finality,
            lifecycle: self.lifecycle,
            limits: self.limits.clone(),
            chaincodes,
            engine: self.engine.clone(),
            next_raft_id: raft_id + 1,
            executables: Default::default(),
            replaced_collectors: Vec::new(),
            labels: self.labels.clone().into(),
        };
        config.check()?;
        Ok(Genesis { created_nano, config })
    }
}

/// Writes the directory of a network with every actor's keys, and returns its genesis. The directory appears whole or not at all.
///
/// # Errors
/// The directory is not empty, a name or address cannot be used, or a file cannot be written.
pub fn create_network(
    directory: &Path,
    terms: &Terms,
    actors: &[ActorPlan],
    now: OffsetDateTime,
) -> Result<GenesisFile, IdentityError> {
    make_whole(directory, |directory| {
        let founders = actors
            .iter()
            .enumerate()
            .map(|actor| create_keys(directory, &terms.network, now, actor));
        let founders = founders.collect::<Result<Vec<_>, _>>()?;
        let created_nano = i64::try_from(now.unix_timestamp_nanos()).unwrap_or(i64::MAX);
        let genesis = terms.genesis(&founders, created_nano)?;
        let mut approvals = Vec::new();
        for actor in &genesis.config.actors {
            let admin = directory.join("actors").join(&actor.name).join("admin");
            let identity = Identity::load(&admin.join("admin.pem"), &admin.join("admin.key"))?;
            approvals.push(Approval::sign(&genesis, &identity));
        }
        let file = GenesisFile {
            version: GenesisFile::VERSION,
            genesis,
            approvals,
        };
        let components = Vec::from_iter(
            terms
                .chaincodes
                .iter()
                .map(|chaincode| chaincode.component.clone()),
        );
        install_genesis(directory, &file, &components)?;
        Ok(file)
    })
}

/// Writes a directory with one actor's keys for the network of this name, and returns their public halves. The directory appears whole or
/// not at all.
///
/// # Errors
/// As [`create_network`].
pub fn prepare_actor(
    directory: &Path,
    network: &str,
    actor: &ActorPlan,
    now: OffsetDateTime,
) -> Result<NewActor, IdentityError> {
    // It does not know the other actors, so its name staggers the ends of its certificates.
    let place = actor.name.bytes().map(usize::from).sum();
    make_whole(directory, |directory| {
        create_keys(directory, network, now, (place, actor))
    })
}

/// Gives each member in a network's directory its copy of the genesis, and each peer the components that the genesis names. It can be
/// repeated. The directory's own `genesis.json` is written last.
///
/// # Errors
/// A file cannot be read or written.
pub fn install_genesis(
    directory: &Path,
    file: &GenesisFile,
    components: &[Vec<u8>],
) -> Result<(), IdentityError> {
    let path = directory.join("genesis.json");
    let json = serde_json::to_vec_pretty(file).map_err(|error| write_error(&path)(error.into()))?;
    for home in subdirectories(&directory.join("actors"))? {
        for member in subdirectories(&home)?.iter().filter(|path| !path.ends_with("ca")) {
            replace_file(&member.join("genesis.json"), &json, 0o644)?;
            for component in components.iter().filter(|_| member.ends_with(PEER)) {
                let chaincodes = member.join("chaincode");
                std::fs::create_dir_all(&chaincodes).map_err(write_error(&chaincodes))?;
                let digest = Domain::Chaincode.hash(component);
                replace_file(&chaincodes.join(format!("{digest}.wasm")), component, 0o644)?;
            }
        }
    }
    replace_file(&path, &json, 0o644)
}

/// Reads a genesis that every actor has approved.
///
/// # Errors
/// The file cannot be read, is no genesis, or lacks an approval.
pub fn read_genesis(path: &Path) -> Result<GenesisFile, IdentityError> {
    let fail = |why: &dyn std::fmt::Display| IdentityError::Genesis {
        path: path.to_owned(),
        why: why.to_string(),
    };
    let text = std::fs::read_to_string(path).map_err(|error| fail(&error))?;
    let file: GenesisFile = serde_json::from_str(&text).map_err(|error| fail(&error))?;
    file.check().map_err(|error| fail(&error))?;
    Ok(file)
}

fn subdirectories(path: &Path) -> Result<Vec<PathBuf>, IdentityError> {
    let entries = std::fs::read_dir(path).map_err(|source| IdentityError::Read {
        path: path.to_owned(),
        source,
    })?;
    let paths = entries.flatten().map(|entry| entry.path());
    Ok(paths.filter(|path| path.is_dir()).collect())
}

fn write_error(path: &Path) -> impl FnOnce(io::Error) -> IdentityError {
    let path = path.to_owned();
    |source| IdentityError::Write { path, source }
}

/// Makes a directory that appears whole or not at all.
fn make_whole<T>(
    directory: &Path,
    build: impl FnOnce(&Path) -> Result<T, IdentityError>,
) -> Result<T, IdentityError> {
    if std::fs::read_dir(directory).is_ok_and(|mut entries| entries.next().is_some()) {
        return Err(IdentityError::NotEmpty(directory.to_owned()));
    }
    let parent = directory
        .parent()
        .filter(|parent| !parent.as_os_str().is_empty())
        .unwrap_or(Path::new("."));
    std::fs::create_dir_all(parent).map_err(write_error(parent))?;
    let name = directory
        .file_name()
        .map(|name| name.to_string_lossy().into_owned())
        .unwrap_or_default();
    let temporary = parent.join(format!(".{name}.{}.new", std::process::id()));
    let built = match build(&temporary) {
        Ok(built) => built,
        Err(error) => {
            // What was begun is of no use; the error that stopped it is what counts.
            let _ = std::fs::remove_dir_all(&temporary);
            return Err(error);
        }
    };
    if directory.exists() {
        std::fs::remove_dir(directory).map_err(write_error(directory))?;
    }
    std::fs::rename(&temporary, directory).map_err(write_error(directory))?;
    Ok(built)
}

/// How long the certificate of an actor's member holds, days. Certificates that all end in one second would stop the whole
/// network, and every collector of an actor, at once; `place` is the actor's among the actors, `number` the member's among
/// its members, the peer first.
fn member_days(place: usize, number: usize) -> i64 {
    let earlier = APART * (place % ROUND) + number % APART;
    MEMBER_DAYS - i64::try_from(earlier).unwrap_or_default()
}

/// Writes an actor's authorities, and its members' keys and certificates. `place` is the actor's among the actors.
fn create_keys(
    directory: &Path,
    network: &str,
    now: OffsetDateTime,
    (place, actor): (usize, &ActorPlan),
) -> Result<NewActor, IdentityError> {
    validate_name(&actor.name)?;
    let home = directory.join("actors").join(&actor.name);
    let authority = Authority::create(&actor.name, Validity::days(now, AUTHORITY_DAYS))?;
    authority.save(&home.join("ca"))?;
    let mut new = NewActor {
        name: actor.name.clone(),
        authorities: vec![authority.certificate_der().to_vec()],
        peer: None,
        votes: actor.votes && actor.peer_address.is_some(),
    };
    let mut members = Vec::new();
    if let Some(address) = &actor.peer_address {
        let host = address
            .rsplit_once(':')
            .map_or(address.as_str(), |(host, _)| host);
        members.push((
            Role::Peer,
            PEER.to_owned(),
            vec![host.trim_matches(['[', ']']).to_owned()],
        ));
        let enrolment = Authority::create_for_enrolment(&actor.name, Validity::days(now, AUTHORITY_DAYS))?;
        enrolment.save_as(
            &home.join("ca/enrolment.pem"),
            &home.join(PEER).join(ENROLMENT_KEY_FILE),
        )?;
        new.authorities.push(enrolment.certificate_der().to_vec());
        new.peer = Some(PeerPlace {
            name: PEER.to_owned(),
            address: address.clone(),
            signing_key: create_signing_key(&home.join(PEER).join(SIGNING_KEY_FILE))?,
        });
    }
    members.extend([Role::Admin, Role::Client].map(|role| (role, role.to_string(), Vec::new())));
    let collectors = (1..=actor.collectors).map(|number| format!("collector-{number}"));
    members.extend(collectors.map(|name| (Role::Collector, name, Vec::new())));
    for (number, (role, name, addresses)) in members.into_iter().enumerate() {
        let member = Member {
            actor: actor.name.clone(),
            role,
            name,
        };
        let validity = Validity::days(now, member_days(place, number));
        let issued = authority.issue(network, &member, validity, &addresses)?;
        issued.write(&home.join(&member.name), role.as_str())?;
    }
    Ok(new)
}
