//! The client of the `Ledger` service.
//!
//! [`client`] has one method for each call; [`submit`] and [`event_stream`] are its two streams. Its answers
//! are unverified. [`verifier`] checks their proofs, and [`agreement`] compares queries, which have no proof.

pub(crate) mod agreement;
pub(crate) mod client;
pub(crate) mod event_stream;
pub(crate) mod submit;
pub(crate) mod verifier;
