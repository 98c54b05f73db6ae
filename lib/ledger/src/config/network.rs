//! The configuration under which a block is executed. `config_root` in the header commits to it.

use super::error::ConfigError;
use super::limits::Limits;
use super::policy::Policy;
use crate::encoding::{Canonical, Digest, Domain, Shared};
use crate::pki::{Member, PublicKey, Role, check_authority, is_enrolment_authority, validate_name};
use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::fmt;

/// Serde adapter that writes a list of byte strings as hexadecimal text.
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

/// An actor's peer, as the configuration records it.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PeerConfig {
    /// The member name in the peer's certificate.
    pub name: String,
    /// The peer's Raft node id. A replacement peer gets a new one.
    pub raft_id: u64,
    /// `host:port` at which other peers and clients reach the peer.
    pub address: String,
    /// The key with which the peer signs headers. No other peer of the network has ever had this key.
    pub signing_key: PublicKey,
}

/// A new peer: a [`PeerConfig`] without the Raft id, which is assigned when the peer is added to the
/// configuration.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewPeer {
    /// The member name in the peer's certificate.
    pub name: String,
    /// `host:port` at which other peers and clients reach the peer.
    pub address: String,
    /// The key with which the peer signs headers.
    pub signing_key: PublicKey,
}

/// An actor, as the configuration records it.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ActorConfig {
    /// The actor's name.
    pub name: String,
    /// The DER certificates of the actor's authorities: 1 to 8.
    #[serde(with = "hex_list")]
    pub authorities: Shared<Vec<Vec<u8>>>,
    /// The actor's peer. An actor without one submits and reads through other actors' peers.
    pub peer: Option<PeerConfig>,
    /// Whether the actor votes.
    pub suffrage: Suffrage,
}

/// An active contract's name, version and code digest.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ChaincodeDefinition {
    /// The name by which calls address the contract.
    pub name: String,
    /// A human-readable version.
    pub version: String,
    /// Digest of the component ([`Domain::Chaincode`]).
    pub digest: Digest,
}

/// The execution engine's version, settings and architecture. A peer with a different profile refuses to
/// execute and endorse blocks.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct EngineProfile {
    /// Name and version of the execution engine.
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
    /// The epoch: 0 at the genesis, and raised by each resume.
    pub epoch: u64,
    /// The actors, sorted by name.
    pub actors: Vec<ActorConfig>,
    /// Commitment to the keys that are revoked so far. [`InForce`](crate::InForce) holds the keys themselves.
    #[serde(default)]
    pub revocations: Revocations,
    /// How many voters must sign a header to make it final. Never [`Policy::AtLeast`].
    pub finality: Policy,
    /// How many voters must approve a governance proposal.
    pub lifecycle: Policy,
    /// The network's limits.
    pub limits: Limits,
    /// The active contracts, sorted by name.
    pub chaincodes: Vec<ChaincodeDefinition>,
    /// The engine profile with which peers execute contracts.
    pub engine: EngineProfile,
    /// The Raft id for the next new peer. Ids are never reused: a replacement peer has an empty disk, and
    /// would not remember the Raft votes cast under the old id.
    pub next_raft_id: u64,
    /// BLAKE3 hashes of the allowed collector executables. An empty set allows any.
    #[serde(default)]
    pub executables: Shared<BTreeSet<Digest>>,
    /// Former collector components whose batches are accepted until a grace period ends, the newest last.
    #[serde(default)]
    pub replaced_collectors: Vec<ReplacedCollector>,
    /// The labels that collectors record and tariffs can select by: keys, or prefixes followed by `*`.
    #[serde(default)]
    pub labels: Shared<BTreeSet<String>>,
}

/// Maximum number of recorded labels. Each costs a write whenever a container is indexed.
const MAX_LABELS: usize = 32;

impl Canonical for NetworkConfig {
    const WHAT: &'static str = "network configuration";
}

impl NetworkConfig {
    /// Returns the configuration's digest, which headers carry as `config_root`.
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

    /// An active contract by name.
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

    /// Returns the voter whose peer has this signing key.
    pub fn voter_with(&self, key: &PublicKey) -> Option<&ActorConfig> {
        let (actor, _) = self.voters().find(|(_, peer)| peer.signing_key == *key)?;
        Some(actor)
    }

    /// Returns the actor and peer entries for `member`, or `None` if it is not its actor's configured peer.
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

    /// Whether this member is the peer of an actor that will get its vote once the peer has caught up.
    pub fn is_staging_peer(&self, member: &Member) -> bool {
        self.peer_of(member)
            .is_some_and(|(actor, _)| actor.suffrage == Suffrage::Staging)
    }

    /// Returns the peer with this Raft id, and its actor.
    pub fn actor_of_raft_id(&self, id: u64) -> Option<(&ActorConfig, &PeerConfig)> {
        self.actors
            .iter()
            .filter_map(|a| a.peer.as_ref().map(|p| (a, p)))
            .find(|(_, peer)| peer.raft_id == id)
    }

    /// Gives the next Raft id to a new peer.
    pub(crate) fn admit_peer(&mut self, place: &NewPeer) -> PeerConfig {
        let raft_id = self.next_raft_id;
        self.next_raft_id = raft_id.saturating_add(1);
        PeerConfig {
            name: place.name.clone(),
            raft_id,
            address: place.address.clone(),
            signing_key: place.signing_key,
        }
    }

    /// After an actor's removal, the lifecycle policy may require more voters than are left. If so, changes
    /// it to [`Policy::All`]. Lowering the number instead would let fewer actors decide than was ever agreed,
    /// once the network grows again.
    pub(crate) fn lower_lifecycle(&mut self) {
        let voters = self.voters().count();
        if !self.lifecycle.is_met(voters, voters) {
            self.lifecycle = Policy::All;
        }
    }

    /// Validates the configuration.
    ///
    /// # Errors
    /// A name is invalid or repeated; a Raft id or signing key is repeated; a Raft id is not below
    /// `next_raft_id`; there is no voter, or one without a peer; an actor has no authority, or an invalid
    /// one; a label key is invalid; a limit is out of range; or a policy can never be met.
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

    /// Validates the recorded labels. A key may not contain `=`, which separates key and value in an index's
    /// name.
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

/// Maximum number of an actor's authorities. Refusing a forged certificate costs one signature check per
/// authority.
const MAX_AUTHORITIES: usize = 8;

/// Checks that an actor has 1 to [`MAX_AUTHORITIES`] authorities, and that their certificates follow the
/// ledger's strict X.509 profile.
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

/// Checks that names are strictly ascending, so that none is repeated and the list has only one encoding.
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

/// Whether an actor votes: its peer orders and endorses blocks, and its administrators vote on governance
/// proposals. The variants' names are the usual ones in Raft implementations.
#[derive(Debug, Clone, Copy, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Suffrage {
    /// An auditor, which reads and verifies everything but does not vote.
    Nonvoter,
    /// A voter.
    Voter,
    /// A future voter. Once its peer reports that it has caught up, the actor votes from the next height on.
    Staging,
}

/// A configuration's commitment to the list of revoked keys.
#[derive(
    Debug, Clone, Copy, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize,
)]
#[serde(deny_unknown_fields)]
pub struct Revocations {
    /// Number of keys that were ever revoked.
    pub count: u64,
    /// Head of the hash chain over the revoked keys, in order of revocation. Zero if there are none.
    pub digest: Digest,
}

impl Revocations {
    /// Returns the commitment after revoking one more key, given by its digest.
    #[must_use]
    pub fn with(self, key: &Digest) -> Self {
        Self {
            count: self.count.saturating_add(1),
            digest: Domain::Revocation.hash_pair(&self.digest, key),
        }
    }
}

/// A collector component that was replaced, and whose batches are still accepted for a grace period.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ReplacedCollector {
    /// The component's digest, or `None` for the collectors' built-in rules.
    pub component: Option<Digest>,
    /// End of the grace period (inclusive), as block time in nanoseconds since the Unix epoch.
    pub until_nano: i64,
}
