//! The kinds of configuration change, and how each is applied.

use crate::config::{
    ActorConfig, ChaincodeDefinition, ConfigError, EngineProfile, GOVERNANCE, InForce, Limits, NetworkConfig,
    NewPeer, PeerConfig, Policy, Suffrage, check_address,
};
use crate::encoding::{Digest, Domain};
use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;
use std::fmt;

/// One change of the configuration.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Change {
    /// Deploys a contract, replacing any contract of the same name.
    Chaincode(ChaincodeDefinition),
    /// Deactivates a contract. Its state is kept.
    RemoveChaincode(String),
    /// Sets all limits.
    Limits(Limits),
    /// Revokes public keys, by digest, with all their certificates. Earlier signatures stay valid.
    Revoke(BTreeSet<Digest>),
    /// Replaces an actor's authorities. Certificates from authorities that are not in the new list are no
    /// longer trusted.
    Authorities {
        /// The actor.
        actor: String,
        /// The DER certificates of the actor's new authorities.
        #[serde(with = "crate::config::hex_list")]
        authorities: Vec<Vec<u8>>,
    },
    /// Admits an actor.
    AddActor(NewActor),
    /// Removes an actor. Its signatures are refused from the next height on.
    RemoveActor(String),
    /// Replaces an actor's peer by one with an empty disk, a new signing key and a new Raft id.
    ReplacePeer {
        /// The actor.
        actor: String,
        /// The new peer.
        peer: NewPeer,
    },
    /// Changes the address of an actor's peer.
    MovePeer {
        /// The actor.
        actor: String,
        /// The new `host:port`.
        address: String,
    },
    /// Grants or withdraws an actor's vote. A granted vote takes effect once the actor's peer has caught up.
    Vote {
        /// The actor.
        actor: String,
        /// True to grant the vote, false to withdraw it.
        votes: bool,
    },
    /// Sets the finality and lifecycle policies.
    Policies {
        /// How many voters must endorse a block.
        finality: Policy,
        /// How many voters must approve a governance proposal.
        lifecycle: Policy,
    },
    /// Sets the engine profile. Peers whose release has another execution engine stop at that height.
    Engine(EngineProfile),
    /// Sets the BLAKE3 hashes of the allowed collector executables. An empty set allows any.
    Executables(BTreeSet<Digest>),
    /// Sets the labels that collectors record and tariffs can select by.
    Labels(BTreeSet<String>),
}

/// An actor that is to be admitted.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct NewActor {
    /// The actor's name.
    pub name: String,
    /// The DER certificates of the actor's authorities.
    #[serde(with = "crate::config::hex_list")]
    pub authorities: Vec<Vec<u8>>,
    /// The actor's peer, if it runs one.
    pub peer: Option<NewPeer>,
    /// Whether the actor gets a vote once its peer has caught up.
    pub votes: bool,
}

impl Change {
    /// Returns the digest of the part of `config` that this change replaces. It is zero if that part does not
    /// exist, and for a revocation, which replaces nothing.
    pub fn replaced_in(&self, config: &NetworkConfig) -> Digest {
        let part = match self {
            Self::Chaincode(ChaincodeDefinition { name, .. }) | Self::RemoveChaincode(name) => {
                config.chaincode(name).and_then(|known| borsh::to_vec(known).ok())
            }
            Self::Limits(_) => borsh::to_vec(&config.limits).ok(),
            Self::Revoke(_) => None,
            // For a removal, hash only the actor's authorities. A proposal is void if this digest changes, so
            // the actor could otherwise prevent its removal by a change that it can make alone, such as
            // moving its peer.
            Self::Authorities { actor, .. } | Self::RemoveActor(actor) => {
                return config
                    .actor(actor)
                    .map_or(Digest::ZERO, |actor| authorities_digest(&actor.authorities));
            }
            Self::AddActor(NewActor { name: actor, .. }) => {
                config.actor(actor).and_then(|actor| borsh::to_vec(actor).ok())
            }
            Self::ReplacePeer { actor, .. } | Self::MovePeer { actor, .. } => {
                let actor = config.actor(actor);
                actor.and_then(|actor| borsh::to_vec(&actor.peer).ok())
            }
            Self::Vote { actor, .. } => {
                let actor = config.actor(actor);
                actor.and_then(|actor| borsh::to_vec(&actor.suffrage).ok())
            }
            Self::Policies { .. } => borsh::to_vec(&(config.finality, config.lifecycle)).ok(),
            Self::Engine(_) => borsh::to_vec(&config.engine).ok(),
            Self::Executables(_) => borsh::to_vec(&config.executables).ok(),
            Self::Labels(_) => borsh::to_vec(&config.labels).ok(),
        };
        part.map_or(Digest::ZERO, |part| Domain::ConfigPart.hash(&part))
    }

    /// Applies the change. The caller must then validate the result with [`NetworkConfig::check`].
    ///
    /// # Errors
    /// The actor, peer or contract does not exist, or the change is not allowed.
    pub fn apply(&self, in_force: &mut InForce) -> Result<(), ConfigError> {
        let config: &mut NetworkConfig = in_force;
        match self {
            Self::Chaincode(definition) => {
                if definition.name == GOVERNANCE {
                    return Err(ConfigError::Missing(format!(
                        "no contract can be deployed as `{GOVERNANCE}`: choose another name"
                    )));
                }
                let place = config
                    .chaincodes
                    .binary_search_by(|known| known.name.cmp(&definition.name));
                match place {
                    Ok(at) => config.chaincodes[at] = definition.clone(),
                    Err(at) => config.chaincodes.insert(at, definition.clone()),
                }
            }
            Self::RemoveChaincode(name) => {
                let count = config.chaincodes.len();
                config.chaincodes.retain(|known| known.name != *name);
                if config.chaincodes.len() == count {
                    return Err(ConfigError::Missing(format!("no chaincode `{name}` is active")));
                }
            }
            Self::Limits(limits) => {
                config.limits = limits.clone();
            }
            Self::Revoke(keys) => in_force.revoke(keys),
            Self::Authorities { actor, authorities } => {
                found(config, actor)?.authorities = authorities.clone().into();
            }
            Self::AddActor(actor) => actor.admit(config)?,
            Self::RemoveActor(actor) => {
                found(config, actor)?;
                config.actors.retain(|known| known.name != *actor);
                config.lower_lifecycle();
            }
            Self::ReplacePeer { actor, peer } => {
                check_address(&peer.address)?;
                if found(config, actor)?
                    .peer
                    .as_ref()
                    .is_some_and(|old| old.name == peer.name)
                {
                    return Err(ConfigError::Missing(format!(
                        "the peer of `{actor}` is named `{}` already: a new one needs a certificate of another name",
                        peer.name
                    )));
                }
                let peer = config.admit_peer(peer);
                found(config, actor)?.peer = Some(peer);
            }
            Self::MovePeer { actor, address } => {
                check_address(address)?;
                peer_of(config, actor)?.address.clone_from(address);
            }
            Self::Vote { actor, votes } => {
                let actor = found(config, actor)?;
                actor.suffrage = match (votes, actor.suffrage) {
                    (false, _) => Suffrage::Nonvoter,
                    (true, Suffrage::Voter) => Suffrage::Voter,
                    (true, _) => Suffrage::Staging,
                };
            }
            Self::Policies { finality, lifecycle } => {
                config.finality = *finality;
                config.lifecycle = *lifecycle;
            }
            Self::Engine(engine) => config.engine = engine.clone(),
            Self::Executables(executables) => config.executables = executables.clone().into(),
            Self::Labels(labels) => config.labels = labels.clone().into(),
        }
        Ok(())
    }
}

/// Returns the digest of an actor's list of authorities (DER).
pub fn authorities_digest(authorities: &[Vec<u8>]) -> Digest {
    borsh::to_vec(authorities).map_or(Digest::ZERO, |bytes| Domain::ConfigPart.hash(&bytes))
}

fn found<'a>(config: &'a mut NetworkConfig, name: &str) -> Result<&'a mut ActorConfig, ConfigError> {
    let found = config.actors.iter_mut().find(|known| known.name == name);
    found.ok_or_else(|| ConfigError::Missing(format!("`{name}` is not an actor of the network")))
}

fn peer_of<'a>(config: &'a mut NetworkConfig, actor: &str) -> Result<&'a mut PeerConfig, ConfigError> {
    let found = found(config, actor)?.peer.as_mut();
    found.ok_or_else(|| ConfigError::Missing(format!("actor `{actor}` has no peer")))
}

impl NewActor {
    fn admit(&self, config: &mut NetworkConfig) -> Result<(), ConfigError> {
        let place = config.actors.binary_search_by(|known| known.name.cmp(&self.name));
        let Err(at) = place else {
            return Err(ConfigError::Twice {
                what: "actor",
                name: self.name.clone(),
            });
        };
        if let Some(place) = &self.peer {
            check_address(&place.address)?;
        }
        let peer = self.peer.as_ref().map(|place| config.admit_peer(place));
        config.actors.insert(
            at,
            ActorConfig {
                name: self.name.clone(),
                authorities: self.authorities.clone().into(),
                peer,
                suffrage: if self.votes {
                    Suffrage::Staging
                } else {
                    Suffrage::Nonvoter
                },
            },
        );
        Ok(())
    }
}

impl fmt::Display for Change {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Chaincode(ChaincodeDefinition {
                name,
                version,
                digest,
            }) => {
                write!(
                    f,
                    "chaincode {name} becomes version {version} ({})",
                    digest.short()
                )
            }
            Self::RemoveChaincode(name) => write!(f, "chaincode {name} ends"),
            Self::Limits(_) => f.write_str("limits change"),
            Self::Revoke(keys) => {
                let shown: Vec<String> = keys.iter().map(Digest::short).collect();
                write!(f, "keys are revoked: {}", shown.join(", "))
            }
            Self::Authorities { actor, authorities } => {
                write!(
                    f,
                    "{actor} has {} certificate {} from now on",
                    authorities.len(),
                    if authorities.len() == 1 {
                        "authority"
                    } else {
                        "authorities"
                    }
                )
            }
            Self::AddActor(actor) => write!(f, "{actor}"),
            Self::RemoveActor(actor) => write!(f, "actor {actor} leaves the network"),
            Self::ReplacePeer { actor, peer } => {
                write!(f, "{actor} gets a new peer `{}` at {}", peer.name, peer.address)
            }
            Self::MovePeer { actor, address } => write!(f, "{actor}'s peer moves to {address}"),
            Self::Vote { actor, votes: true } => write!(f, "{actor} gets a vote"),
            Self::Vote { actor, votes: false } => write!(f, "{actor} loses its vote"),
            Self::Policies { finality, lifecycle } => {
                write!(
                    f,
                    "blocks are final by {finality}, changes are made by {lifecycle}"
                )
            }
            Self::Engine(engine) => write!(f, "contracts are executed by {engine}"),
            Self::Executables(executables) if executables.is_empty() => {
                f.write_str("collectors may have any executable")
            }
            Self::Executables(executables) => {
                let shown: Vec<String> = executables.iter().map(Digest::short).collect();
                write!(
                    f,
                    "collectors may have these executables alone: {}",
                    shown.join(", ")
                )
            }
            Self::Labels(labels) if labels.is_empty() => f.write_str("collectors record no agreed labels"),
            Self::Labels(labels) => {
                let shown: Vec<&str> = labels.iter().map(String::as_str).collect();
                write!(f, "collectors record the labels {}", shown.join(", "))
            }
        }
    }
}

impl fmt::Display for NewActor {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Self {
            name, peer, votes, ..
        } = self;
        let what = if *votes { "with a vote" } else { "without a vote" };
        write!(f, "{name} joins the network {what}")?;
        match peer {
            Some(peer) => write!(f, ", its peer `{}` is at {}", peer.name, peer.address),
            None => f.write_str(", without a peer"),
        }
    }
}

/// A change with a compare-and-swap guard: the change is void if the part of the configuration that it
/// replaces has changed since it was proposed.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct ProposedChange {
    /// The result of [`Change::replaced_in`] for the configuration that the proposer saw.
    pub replaces: Digest,
    /// The change.
    pub change: Change,
}

impl ProposedChange {
    /// Whether the part of `config` that the change replaces differs from what the proposer saw.
    pub fn is_superseded_in(&self, config: &NetworkConfig) -> bool {
        self.change.replaced_in(config) != self.replaces
    }

    /// Pairs a change with the digest of the part of `config` that it replaces.
    pub fn of(config: &NetworkConfig, change: Change) -> Self {
        Self {
            replaces: change.replaced_in(config),
            change,
        }
    }
}
