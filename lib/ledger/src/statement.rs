//! What a sender's signature covers.

use crate::batch::BatchHeader;
use crate::proposal::{Envelope, EnvelopeSource};
use crate::request::RequestHeader;
use borsh::{BorshDeserialize, BorshSerialize};

/// The signed header of an envelope, without its calls.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum StatementHeader {
    /// The header of a collector's batch.
    Batch(BatchHeader),
    /// The header of a request.
    Request(RequestHeader),
}

impl StatementHeader {
    /// Copies the header of an envelope.
    pub fn of(envelope: &Envelope) -> Self {
        match envelope {
            Envelope::Batch(batch) => Self::Batch(batch.header.clone()),
            Envelope::Request(request) => Self::Request(request.header.clone()),
        }
    }

    /// Returns the key that identifies the envelope, for detecting duplicates.
    pub fn source(&self) -> EnvelopeSource {
        match self {
            Self::Batch(header) => header.source(),
            Self::Request(header) => header.source(),
        }
    }
}
