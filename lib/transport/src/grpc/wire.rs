//! The messages and services generated from `proto/event2ledger.proto`. Fields of type `bytes` are
//! [`bytes::Bytes`], so that envelopes are not copied.

include!("../generated/event2ledger.v1.rs");

impl Final {
    /// Returns whether any transaction of the envelope has failed. An unknown validation code counts as a
    /// failure.
    pub fn has_failures(&self) -> bool {
        use e2l_ledger::ValidationCode;
        let harmless = [ValidationCode::Valid as u8, ValidationCode::Witness as u8];
        self.codes.iter().any(|code| !harmless.contains(code))
    }
}
