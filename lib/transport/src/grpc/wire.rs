//! What prost and tonic generate from `proto/event2ledger.proto`. Fields of type `bytes` are
//! [`bytes::Bytes`], so that an envelope is not copied on its way.

include!("../generated/event2ledger.v1.rs");

impl Final {
    /// Whether a transaction of the envelope came to nothing, as this answer says. A code that this release does not know is taken
    /// for a failure.
    pub fn has_failures(&self) -> bool {
        use e2l_ledger::ValidationCode;
        let harmless = [ValidationCode::Valid as u8, ValidationCode::Witness as u8];
        self.codes.iter().any(|code| !harmless.contains(code))
    }
}
