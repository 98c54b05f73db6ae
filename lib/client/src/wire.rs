//! What prost and tonic generate from `proto/event2ledger.proto`. Fields of type `bytes` are
//! [`bytes::Bytes`], so that an envelope is not copied on its way.

include!("generated/event2ledger.v1.rs");

impl Incident {
    /// The `found_by` of a loss that the operator has accepted. Its `height` is the first one that may be lost.
    pub const ACCEPTED_LOSS: &'static str = "accept-loss";
}
