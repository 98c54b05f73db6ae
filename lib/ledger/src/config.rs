//! The configuration under which a block is executed. `config_root` in the header commits to it.

use crate::address::InvalidAddress;
use crate::canonical::Canonical;
use crate::certificate::{check_authority, is_enrolment_authority};
use crate::collector_code::ReplacedCollector;
use crate::hash::{Digest, Domain};
use crate::in_force::Revocations;
use crate::limits::Limits;
use crate::member::{InvalidName, Member, Role, validate_name};
use crate::policy::Policy;
use crate::shared::Shared;
use crate::signing_key::PublicKey;
use crate::suffrage::Suffrage;
use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::fmt;

/// Bytes as hexadecimal text in JSON.
pub(crate) mod hex_list {
    use serde::{Deserialize, Deserializer, Serialize, Serializer};

    pub fn serialize<S: Serializer>(list: &[Vec<u8>], serializer: S) -> Result<S::Ok, S::Error> {
        list.iter()
            .map(hex::encode)
            .collect::<Vec<_>>()
            .serialize(serializer)
    }

    pub fn deserialize<'de, D: Deserializer<'de>, T: From<Vec<Vec<u8>>>>(
        deserializer: D,
    ) -> Result<T, D::Error> {
        Vec::<String>::deserialize(deserializer)?
            .iter()
            .map(|text| hex::decode(text).map_err(serde::de::Error::custom))
            .collect::<Result<Vec<_>, _>>()
            .map(T::from)
    }
}

/// Why a configuration cannot be used.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ConfigError {
    /// A name is not a name.
    #[error(transparent)]
    Name(#[from] InvalidName),
    /// Two things that must differ are the same.
    #[error("{what} `{name}` stands twice in the configuration")]
    Twice {
        /// Kind of thing.
        what: &'static str,
        /// Its name.
        name: String,
    },
    /// Something that must be there is not.
    #[error("{0}")]
    Missing(String),
    /// A peer cannot be reached at what is said to be its address.
    #[error(transparent)]
    Address(#[from] InvalidAddress),
    /// What should be a certificate authority is none.
    #[error("certificate authority {number} of actor `{actor}` cannot be used: {why}")]
    Authority {
        /// The actor.
        actor: String,
        /// Its place in the list, from 1.
        number: usize,
        /// What is wrong.
        why: &'static str,
    },
    /// A limit is outside its range.
    #[error("limit `{name}` is {value}, it must be from {min} to {max}")]
    Limit {
        /// Field.
        name: &'static str,
        /// Value found.
        value: u64,
        /// Smallest allowed.
        min: u64,
        /// Largest allowed.
        max: u64,
    },
}

/// The peer an actor runs.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PeerConfig {
    /// Name in its certificate.
    pub name: String,
    /// Raft node id; a replaced disk gets a new one.
    pub raft_id: u64,
    /// `host:port` that other peers and clients reach it at.
    pub address: String,
    /// The key with which it signs headers. No other peer of the network has ever had it.
    pub signing_key: PublicKey,
}

/// A peer that is to be admitted. Its Raft id is given when it is.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PeerPlace {
    /// Name in its certificate.
    pub name: String,
    /// `host:port` that other peers and clients reach it at.
    pub address: String,
    /// The key with which it signs headers.
    pub signing_key: PublicKey,
}

/// A member organisation.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ActorConfig {
    /// Its name.
    pub name: String,
    /// DER bytes of its certificate authorities.
    #[serde(with = "hex_list")]
    pub authorities: Shared<Vec<Vec<u8>>>,
    /// Its peer; an actor without one submits and reads through others'.
    pub peer: Option<PeerConfig>,
    /// Whether it votes.
    pub suffrage: Suffrage,
}

/// An active chaincode.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ChaincodeDefinition {
    /// Name that calls use.
    pub name: String,
    /// Version, for people.
    pub version: String,
    /// Digest of the component ([`Domain::Chaincode`]).
    pub digest: Digest,
}

/// What executes chaincode: peers with another engine refuse to execute and endorse.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EngineProfile {
    /// Name and version of the engine.
    pub engine: String,
    /// Processor architecture: stack use of compiled code depends on it.
    pub architecture: String,
    /// Digest of every setting that can change a result.
    pub configuration: Digest,
}

impl Canonical for EngineProfile {
    const WHAT: &'static str = "engine profile";
}

impl fmt::Display for EngineProfile {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            engine,
            architecture,
            configuration,
        } = self;
        write!(f, "{engine} on {architecture} ({})", configuration.short())
    }
}

/// The configuration of a network at some height.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NetworkConfig {
    /// The network's name: the trust domain of its SPIFFE ids.
    pub network: String,
    /// 0 at the genesis. Only a resume of the ledger raises it.
    pub epoch: u64,
    /// Members, sorted by name.
    pub actors: Vec<ActorConfig>,
    /// Which keys were revoked up to it: [`InForce`](crate::InForce) has them.
    #[serde(default)]
    pub revocations: Revocations,
    /// How many voters must sign a header to make it final. Never [`Policy::AtLeast`].
    pub finality: Policy,
    /// Approvals that change chaincode and configuration.
    pub lifecycle: Policy,
    /// Bounds.
    pub limits: Limits,
    /// Active chaincodes, sorted by name.
    pub chaincodes: Vec<ChaincodeDefinition>,
    /// What executes them.
    pub engine: EngineProfile,
    /// Raft id of the next peer that is admitted: none is ever given twice, since a peer without its disk must not
    /// speak for what it has promised before.
    pub next_raft_id: u64,
    /// BLAKE3 of the executables that collectors may have; none: any.
    #[serde(default)]
    pub executables: Shared<BTreeSet<Digest>>,
    /// Components of collectors that were replaced, and how long batches that name them are taken; the newest last.
    #[serde(default)]
    pub replaced_collectors: Vec<ReplacedCollector>,
    /// The labels that collectors record and tariffs can select by: keys, or prefixes followed by `*`.
    #[serde(default)]
    pub labels: Shared<BTreeSet<String>>,
}

/// Most entries of the list of labels. Each label costs a write when a container is filed.
const MAX_LABELS: usize = 32;

impl Canonical for NetworkConfig {
    const WHAT: &'static str = "network configuration";
}

impl NetworkConfig {
    /// Commitment to the configuration.
    pub fn root(&self) -> Digest {
        self.digest_as(Domain::Config)
    }

    /// An actor by name.
    pub fn actor(&self, name: &str) -> Option<&ActorConfig> {
        self.actors.iter().find(|actor| actor.name == name)
    }

    /// An actor's enrolment authorities (DER), in the order of its `authorities`. Empty for an unknown actor.
    pub fn enrolment_authorities(&self, actor: &str) -> Vec<Vec<u8>> {
        let authorities = self
            .actor(actor)
            .into_iter()
            .flat_map(|actor| actor.authorities.iter());
        authorities
            .filter(|der| is_enrolment_authority(der))
            .cloned()
            .collect()
    }

    /// An active chaincode by name.
    pub fn chaincode(&self, name: &str) -> Option<&ChaincodeDefinition> {
        self.chaincodes.iter().find(|chaincode| chaincode.name == name)
    }

    /// The actors that vote, with their peers.
    pub fn voters(&self) -> impl Iterator<Item = (&ActorConfig, &PeerConfig)> {
        self.actors
            .iter()
            .filter(|actor| actor.suffrage == Suffrage::Voter)
            .filter_map(|a| a.peer.as_ref().map(|p| (a, p)))
    }

    /// How many voters' signatures make a header final.
    pub fn quorum(&self) -> usize {
        self.finality.required(self.voters().count())
    }

    /// The voting actor whose peer has this signing key.
    pub fn voter_with(&self, key: &PublicKey) -> Option<&ActorConfig> {
        let (actor, _) = self.voters().find(|(_, peer)| peer.signing_key == *key)?;
        Some(actor)
    }

    /// The actor whose peer this member is, and that peer; `None` if it is no actor's.
    pub fn peer_of(&self, member: &Member) -> Option<(&ActorConfig, &PeerConfig)> {
        let actor = self.actor(&member.actor)?;
        let peer = actor.peer.as_ref()?;
        (member.role == Role::Peer && peer.name == member.name).then_some((actor, peer))
    }

    /// Whether this member is the peer of a voting actor.
    pub fn is_voting_peer(&self, member: &Member) -> bool {
        self.peer_of(member)
            .is_some_and(|(actor, _)| actor.suffrage == Suffrage::Voter)
    }

    /// Whether this member is the peer of an actor that is to vote and does not yet.
    pub fn is_staging_peer(&self, member: &Member) -> bool {
        self.peer_of(member)
            .is_some_and(|(actor, _)| actor.suffrage == Suffrage::Staging)
    }

    /// The actor whose peer has this Raft id.
    pub fn actor_of_raft_id(&self, id: u64) -> Option<(&ActorConfig, &PeerConfig)> {
        self.actors
            .iter()
            .filter_map(|a| a.peer.as_ref().map(|p| (a, p)))
            .find(|(_, peer)| peer.raft_id == id)
    }

    /// Gives the next Raft id to a new peer.
    pub(crate) fn admit_peer(&mut self, place: &PeerPlace) -> PeerConfig {
        let raft_id = self.next_raft_id;
        self.next_raft_id = raft_id.saturating_add(1);
        PeerConfig {
            name: place.name.clone(),
            raft_id,
            address: place.address.clone(),
            signing_key: place.signing_key,
        }
    }

    /// After a removal, a lifecycle policy that demands more actors than are left becomes [`Policy::All`]. A lower number would let a
    /// later newcomer decide with fewer actors than anybody has agreed to.
    pub(crate) fn lower_lifecycle(&mut self) {
        let voters = self.voters().count();
        if !self.lifecycle.is_met(voters, voters) {
            self.lifecycle = Policy::All;
        }
    }

    /// Checks that the configuration makes sense.
    ///
    /// # Errors
    /// Bad or repeated names, repeated Raft ids or signing keys, Raft ids that are still to be given, no voter, a voter without a peer, an actor
    /// without authority or with one that cannot be used, a limit out of range, a policy that can never be met.
    pub fn check(&self) -> Result<(), ConfigError> {
        validate_name(&self.network)?;
        strictly_sorted("actor", self.actors.iter().map(|actor| actor.name.as_str()))?;
        strictly_sorted(
            "chaincode",
            self.chaincodes.iter().map(|chaincode| chaincode.name.as_str()),
        )?;
        let (mut ids, mut keys) = (BTreeSet::new(), BTreeSet::new());
        for actor in &self.actors {
            validate_name(&actor.name)?;
            check_authorities(actor)?;
            let Some(peer) = &actor.peer else {
                if actor.suffrage == Suffrage::Nonvoter {
                    continue;
                }
                return Err(ConfigError::Missing(format!(
                    "actor `{}` is to vote and has no peer",
                    actor.name
                )));
            };
            validate_name(&peer.name)?;
            if peer.raft_id >= self.next_raft_id {
                return Err(ConfigError::Missing(format!(
                    "the peer of `{}` has Raft id {}, and the next one to be given is {}",
                    actor.name, peer.raft_id, self.next_raft_id
                )));
            }
            if !ids.insert(peer.raft_id) {
                return Err(ConfigError::Twice {
                    what: "Raft id",
                    name: peer.raft_id.to_string(),
                });
            }
            if !keys.insert(peer.signing_key) {
                return Err(ConfigError::Twice {
                    what: "signing key",
                    name: peer.signing_key.to_string(),
                });
            }
        }
        for chaincode in &self.chaincodes {
            validate_name(&chaincode.name)?;
        }
        if let Policy::AtLeast(_) = self.finality {
            return Err(ConfigError::Missing(
                "the finality policy cannot be a number: choose two thirds, a majority or all".to_owned(),
            ));
        }
        let voters = self.voters().count();
        for (name, policy) in [("finality", self.finality), ("lifecycle", self.lifecycle)] {
            if voters == 0 || policy.required(voters) > voters {
                return Err(ConfigError::Missing(format!(
                    "the {name} policy needs {} voting actors with a peer, there are {voters}",
                    policy.required(voters)
                )));
            }
        }
        self.check_labels()?;
        self.limits.check()
    }

    /// A key becomes part of a log's name, where it ends at the first `=`.
    fn check_labels(&self) -> Result<(), ConfigError> {
        use e2l_event::labels::MAX_KEY;
        if self.labels.len() > MAX_LABELS {
            return Err(ConfigError::Missing(format!(
                "the list has {} labels, at most {MAX_LABELS} are allowed",
                self.labels.len()
            )));
        }
        let is_key = |key: &str| {
            (1..=MAX_KEY).contains(&key.len())
                && key.bytes().all(|byte| byte.is_ascii_graphic() && byte != b'=')
        };
        match self.labels.iter().find(|key| !is_key(key)) {
            None => Ok(()),
            Some(key) => Err(ConfigError::Missing(format!(
                "`{}` cannot be the key of a label: it must have 1 to {MAX_KEY} letters, digits and signs of ASCII, and no `=`",
                key.escape_debug()
            ))),
        }
    }
}

/// Most authorities of an actor. Checking a false certificate costs a signature check for each.
const MAX_AUTHORITIES: usize = 8;

/// An actor needs an authority. Each must have the one form that all verifiers read alike.
fn check_authorities(actor: &ActorConfig) -> Result<(), ConfigError> {
    if actor.authorities.is_empty() {
        return Err(ConfigError::Missing(format!(
            "actor `{}` has no certificate authority",
            actor.name
        )));
    }
    if actor.authorities.len() > MAX_AUTHORITIES {
        return Err(ConfigError::Missing(format!(
            "actor `{}` has {} certificate authorities, at most {MAX_AUTHORITIES} are allowed",
            actor.name,
            actor.authorities.len()
        )));
    }
    for (number, der) in (1..).zip(actor.authorities.iter()) {
        check_authority(der).map_err(|why| ConfigError::Authority {
            actor: actor.name.clone(),
            number,
            why,
        })?;
    }
    Ok(())
}

/// Names must be in strict order: then none stands twice, and there is one encoding of a set.
fn strictly_sorted<'a>(what: &'static str, names: impl Iterator<Item = &'a str>) -> Result<(), ConfigError> {
    let names: Vec<&str> = names.collect();
    match names.windows(2).find(|pair| pair[0] >= pair[1]) {
        None => Ok(()),
        Some(pair) if pair[0] == pair[1] => Err(ConfigError::Twice {
            what,
            name: pair[0].to_owned(),
        }),
        Some(pair) => Err(ConfigError::Missing(format!(
            "{what}s must be sorted by name: `{}` stands before `{}`",
            pair[0], pair[1]
        ))),
    }
}
