//! The genesis: block 0. Every signed message includes its hash, which identifies the network.

use super::executed::Header;
use crate::config::{ConfigError, InForce, NetworkConfig, Revocations};
use crate::encoding::{Canonical, Digest, Domain, merkle_root};
use crate::pki::{Algorithm, Certificate, CertificateError, Role, Signature, SignatureError, Signer};
use crate::state::{MapChange, StateKey, StateMap};
use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};
use std::collections::BTreeSet;

/// The first configuration of a network, which all founders approve.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Genesis {
    /// The creation time, and the time of block 0, in nanoseconds since the Unix epoch.
    pub created_nano: i64,
    /// Configuration of the first block.
    pub config: NetworkConfig,
}

impl Canonical for Genesis {
    const WHAT: &'static str = "genesis";
}

/// Why a genesis cannot be trusted.
#[derive(Debug, thiserror::Error)]
pub enum GenesisError {
    /// The file has an unknown format version.
    #[error(
        "the genesis file has version {0}, this release reads version {own}: use the release that wrote it, or make the network anew",
        own = GenesisFile::VERSION
    )]
    Version(u32),
    /// The configuration is invalid.
    #[error("the genesis configuration is not usable: {0}")]
    Config(#[from] ConfigError),
    /// An approval's certificate is not acceptable.
    #[error("approval by `{actor}`: {source}")]
    Certificate {
        /// Actor of the approval.
        actor: String,
        /// Why the certificate is refused.
        source: CertificateError,
    },
    /// An approval's signature is invalid.
    #[error("approval by `{actor}`: {source}")]
    Signature {
        /// Actor of the approval.
        actor: String,
        /// Why the signature is refused.
        source: SignatureError,
    },
    /// An approval was signed by this member, which is not an administrator.
    #[error("an approval was signed by {0}, which is not an admin")]
    NotAdmin(String),
    /// These actors have not approved the genesis.
    #[error("actors {0:?} have not approved this genesis: every actor's admin must sign it")]
    NotApproved(Vec<String>),
}

impl Genesis {
    /// Returns the genesis hash, which identifies the network.
    pub fn digest(&self) -> Digest {
        self.digest_as(Domain::Genesis)
    }

    /// Returns the digest that an administrator signs to approve the genesis.
    pub fn approval_digest(&self) -> Digest {
        Domain::GenesisApproval.hash(self.digest().as_bytes())
    }

    /// Returns the first configuration, with no revoked keys.
    pub fn in_force(&self) -> InForce {
        InForce::at_first(self.config.clone())
    }

    /// The state before the first block.
    pub fn initial_state(&self) -> Vec<(StateKey, Vec<u8>)> {
        vec![(StateKey::config(), self.config.encode())]
    }

    /// The leaves of the state's Merkle map before the first block.
    pub fn initial_leaves(&self) -> Vec<MapChange> {
        let state = self.initial_state().into_iter();
        state
            .map(|(key, value)| (key.hash(), Some(Domain::Value.hash(&value))))
            .collect()
    }

    /// The header of block 0.
    pub fn header(&self) -> Header {
        let state_root = StateMap::default().update(self.initial_leaves());
        Header {
            network: self.digest(),
            height: 0,
            previous: Digest::ZERO,
            proposal: self.digest(),
            transactions_root: merkle_root(&[]),
            transactions: 0,
            state_root,
            config_root: self.config.root(),
            next_config_root: self.config.root(),
            time_nano: self.created_nano,
            raft_index: 0,
        }
    }
}

/// An actor's signature over a genesis.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Approval {
    /// The administrator's DER certificate, in hexadecimal.
    pub certificate: String,
    /// Algorithm of the signature.
    pub algorithm: Algorithm,
    /// The 64-byte signature, in hexadecimal.
    pub signature: String,
}

impl Approval {
    /// Approves a genesis in the name of the signer's actor.
    pub fn sign(genesis: &Genesis, signer: &dyn Signer) -> Self {
        let signature = signer.sign(&genesis.approval_digest());
        Self {
            certificate: hex::encode(signer.certificate().der()),
            algorithm: signature.algorithm,
            signature: hex::encode(signature.bytes),
        }
    }

    fn check(&self, genesis: &Genesis, in_force: &InForce) -> Result<String, GenesisError> {
        let unknown = |why: &str| GenesisError::Certificate {
            actor: "unknown".to_owned(),
            source: CertificateError::Malformed(why.to_owned()),
        };
        let der = hex::decode(&self.certificate).map_err(|_| unknown("not hexadecimal"))?;
        let certificate = Certificate::parse(&der).map_err(|source| GenesisError::Certificate {
            actor: "unknown".to_owned(),
            source,
        })?;
        let actor = certificate.member().actor.clone();
        if certificate.member().role != Role::Admin {
            return Err(GenesisError::NotAdmin(certificate.member().to_string()));
        }
        certificate
            .check(in_force, genesis.created_nano)
            .map_err(|source| GenesisError::Certificate {
                actor: actor.clone(),
                source,
            })?;
        let mut bytes = [0; 64];
        hex::decode_to_slice(&self.signature, &mut bytes).map_err(|_| GenesisError::Signature {
            actor: actor.clone(),
            source: SignatureError::Mismatch,
        })?;
        let signature = Signature {
            certificate: certificate.digest(),
            algorithm: self.algorithm,
            bytes,
        };
        signature
            .verify(&genesis.approval_digest(), &certificate)
            .map_err(|source| GenesisError::Signature {
                actor: actor.clone(),
                source,
            })?;
        Ok(actor)
    }
}

/// The file `genesis.json`: the genesis and every actor's approval. The approvals are not part of the genesis
/// hash.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GenesisFile {
    /// The file's format version, [`GenesisFile::VERSION`]. Not signed.
    #[serde(default)]
    pub version: u32,
    /// The genesis.
    pub genesis: Genesis,
    /// One approval for each actor.
    pub approvals: Vec<Approval>,
}

impl GenesisFile {
    /// The format version that this release reads and writes.
    pub const VERSION: u32 = 1;

    /// Validates the configuration, and checks that an administrator of every actor has approved it.
    ///
    /// # Errors
    /// The file's version is unknown, the configuration is invalid, or an approval is missing or invalid.
    pub fn check(&self) -> Result<(), GenesisError> {
        if self.version != Self::VERSION {
            return Err(GenesisError::Version(self.version));
        }
        let config = &self.genesis.config;
        config.check()?;
        if config.revocations != Revocations::default() {
            return Err(
                ConfigError::Missing("no key can be revoked before there is a network".to_owned()).into(),
            );
        }
        if config.epoch != 0 {
            return Err(ConfigError::Missing("a network begins in epoch 0".to_owned()).into());
        }
        let in_force = self.genesis.in_force();
        let mut missing: BTreeSet<&str> = config.actors.iter().map(|actor| actor.name.as_str()).collect();
        for approval in &self.approvals {
            missing.remove(approval.check(&self.genesis, &in_force)?.as_str());
        }
        if missing.is_empty() {
            return Ok(());
        }
        Err(GenesisError::NotApproved(
            missing.into_iter().map(str::to_owned).collect(),
        ))
    }
}
