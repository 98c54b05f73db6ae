//! The network's configuration: actors, policies, limits and contracts.
//!
//! A [`NetworkConfig`] is the value that headers commit to. [`InForce`] adds the revoked keys, and decides
//! which certificates are trusted at a height. Only governance changes either.

mod address;
mod collector_code;
mod contracts;
mod error;
mod in_force;
pub mod limits;
mod network;
mod policy;
mod trust;

pub use address::{InvalidAddress, check_address};
pub use contracts::{COLLECTOR, GOVERNANCE, RECORD, function};
pub use error::ConfigError;
pub use in_force::InForce;
pub use limits::{
    BATCH_MAX_BYTES, BATCH_MAX_TRANSACTIONS, BLOCK_MAX_BYTES, Limits, PROPOSAL_MAX_BYTES,
    REQUEST_LIFETIME_BLOCKS, REQUEST_MAX_BYTES, argument_max_bytes,
};
pub(crate) use network::hex_list;
pub use network::{
    ActorConfig, ChaincodeDefinition, EngineProfile, NetworkConfig, NewPeer, PeerConfig, ReplacedCollector,
    Revocations, Suffrage,
};
pub use policy::Policy;
