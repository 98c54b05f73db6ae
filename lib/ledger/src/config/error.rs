//! The error type of a configuration's validation.

use super::address::InvalidAddress;
use crate::pki::InvalidName;

/// Why a configuration cannot be used.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum ConfigError {
    /// The name of the network, an actor, a peer or a contract is invalid.
    #[error(transparent)]
    Name(#[from] InvalidName),
    /// A name, Raft id or signing key occurs twice.
    #[error("{what} `{name}` stands twice in the configuration")]
    Twice {
        /// The kind of the duplicate, such as "actor".
        what: &'static str,
        /// The duplicated value.
        name: String,
    },
    /// Something is missing, or another rule is violated. The text says which.
    #[error("{0}")]
    Missing(String),
    /// A peer's address is invalid.
    #[error(transparent)]
    Address(#[from] InvalidAddress),
    /// An authority's certificate is invalid.
    #[error("certificate authority {number} of actor `{actor}` cannot be used: {why}")]
    Authority {
        /// The actor.
        actor: String,
        /// The authority's position in the actor's list, counted from 1.
        number: usize,
        /// The rule that the certificate violates.
        why: &'static str,
    },
    /// A limit is outside its range.
    #[error("limit `{name}` is {value}, it must be from {min} to {max}")]
    Limit {
        /// The limit's name.
        name: &'static str,
        /// The configured value.
        value: u64,
        /// The smallest allowed value.
        min: u64,
        /// The largest allowed value.
        max: u64,
    },
}
