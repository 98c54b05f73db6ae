//! The members' keys and the genesis. Each key is derived from its owner's name, so that runs repeat byte for
//! byte.

use anyhow::{Result, anyhow};
use e2l_identity::{Authority, Identity, Validity};
use e2l_ledger::{
    ActorConfig, Approval, Certificate, Domain, Genesis, GenesisFile, Limits, Member, NetworkConfig, NewPeer,
    PeerConfig, Policy, Role, SigningKey, Suffrage,
};
use e2l_peer::Engine;
use ed25519_dalek::pkcs8::{EncodePrivateKey, KeypairBytes};
use jiff::Timestamp;

/// When every run begins, in nanoseconds since the Unix epoch.
pub const START_NANO: i64 = 1_800_000_000_000_000_000;
const NETWORK: &str = "simulated";

/// Returns the name of the actor `number`.
pub fn actor(number: usize) -> String {
    format!("actor-{number}")
}

/// Returns the number of the actor whose peer has `address`.
pub fn actor_at(address: &str) -> Option<usize> {
    address
        .strip_prefix("actor-")?
        .strip_suffix(":7051")?
        .parse()
        .ok()
}

/// Returns the name, address and signing key of an actor's peer. `generation` counts its replacements.
pub fn peer(number: usize, generation: usize) -> NewPeer {
    NewPeer {
        name: format!("peer-{generation}"),
        address: format!("{}:7051", actor(number)),
        signing_key: SigningKey::from_seed(&signing_key(number, generation).secret_key).public_key(),
    }
}

/// Returns the key with which an actor's peer of this `generation` signs blocks.
pub fn signing_key(number: usize, generation: usize) -> KeypairBytes {
    key(&format!("signing key {number} {generation}"))
}

fn key(name: &str) -> KeypairBytes {
    KeypairBytes {
        secret_key: Domain::Value.hash(name.as_bytes()).0,
        public_key: None,
    }
}

/// Encodes a key as PKCS #8 PEM.
pub fn pem(key: &KeypairBytes) -> Result<String> {
    let pem = key
        .to_pkcs8_pem(Default::default())
        .map_err(|error| anyhow!("{error}"))?;
    Ok(pem.as_str().to_owned())
}

fn validity() -> Result<Validity> {
    Ok(Validity::days(Timestamp::from_nanosecond(START_NANO.into())?, 1))
}

fn authority(number: usize) -> Result<Authority> {
    Ok(Authority::with_key(
        &actor(number),
        &pem(&key(&actor(number)))?,
        validity()?,
    )?)
}

/// Issues the identity of a member of the actor `number`.
pub fn identity(number: usize, role: Role, name: &str) -> Result<Identity> {
    let member = Member {
        actor: actor(number),
        role,
        name: name.to_owned(),
    };
    let key = key(&member.to_string());
    let issued = authority(number)?.issue_for_key(&pem(&key)?, NETWORK, &member, validity()?, &[])?;
    let der = key.to_pkcs8_der().map_err(|error| anyhow!("{error}"))?;
    Ok(Identity::new(
        Certificate::parse(&issued.certificate_der)?,
        der.as_bytes(),
    )?)
}

/// Builds the genesis of `actors` actors that each run a peer. The first `voters` of them vote, and any one
/// voter can change the configuration.
pub fn genesis(actors: usize, voters: usize, finality: Policy) -> Result<GenesisFile> {
    let configure = |number: usize| {
        let NewPeer {
            name,
            address,
            signing_key,
        } = peer(number, 0);
        anyhow::Ok(ActorConfig {
            name: actor(number),
            authorities: vec![authority(number)?.certificate_der().to_vec()].into(),
            peer: Some(PeerConfig {
                name,
                raft_id: number as u64 + 1,
                address,
                signing_key,
            }),
            suffrage: if number < voters {
                Suffrage::Voter
            } else {
                Suffrage::Nonvoter
            },
        })
    };
    let config = NetworkConfig {
        network: NETWORK.to_owned(),
        epoch: 0,
        actors: (0..actors).map(configure).collect::<Result<_>>()?,
        revocations: Default::default(),
        finality,
        lifecycle: Policy::AtLeast(1),
        limits: Limits::default(),
        chaincodes: Vec::new(),
        engine: Engine::default().profile().clone(),
        next_raft_id: actors as u64 + 1,
        executables: Default::default(),
        replaced_collectors: Vec::new(),
        labels: Default::default(),
    };
    let genesis = Genesis {
        created_nano: START_NANO,
        config,
    };
    let approve = |number| anyhow::Ok(Approval::sign(&genesis, &identity(number, Role::Admin, "admin")?));
    let approvals = (0..actors).map(approve).collect::<Result<_>>()?;
    Ok(GenesisFile {
        version: GenesisFile::VERSION,
        genesis,
        approvals,
    })
}
