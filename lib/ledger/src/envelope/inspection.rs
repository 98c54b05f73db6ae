//! The cached result of hashing an envelope's calls.

use super::kinds::Envelope;
use super::packed::{PackedCalls, pack_calls};
use crate::encoding::{Digest, Domain};
use std::sync::Arc;

/// The cached result of hashing and compressing an envelope's calls.
///
/// That work costs more than all other checks of an envelope together. A peer therefore does it only once,
/// when it receives the envelope, either directly or in a block proposal.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Inspection {
    /// Whether the envelope's header matches its calls.
    pub described: bool,
    /// Digests ([`Domain::Value`]) of the calls' arguments.
    pub arguments: Vec<Digest>,
    /// The calls in compressed groups, as they are stored.
    pub groups: Arc<Vec<PackedCalls>>,
}

impl Inspection {
    /// Hashes and compresses the envelope's calls.
    pub fn of(envelope: &Envelope) -> Self {
        Self::with_groups(envelope, pack_calls(envelope.calls()).into())
    }

    /// Hashes the envelope's calls. `groups` must be the same calls, already compressed.
    pub fn with_groups(envelope: &Envelope, groups: Arc<Vec<PackedCalls>>) -> Self {
        let calls = envelope.calls();
        let arguments: Vec<Digest> = calls
            .iter()
            .map(|call| Domain::Value.hash(&call.argument))
            .collect();
        let digests = calls.iter().zip(&arguments);
        let digests = digests.map(|(call, argument)| call.digest_with(argument));
        Self {
            described: envelope.is_consistent_with(digests),
            arguments,
            groups,
        }
    }
}
