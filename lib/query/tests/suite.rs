//! Tests of the crate, in one program.
#![allow(
    clippy::disallowed_methods,
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic
)]

mod changed_bills;
mod changed_statements;
mod json;
mod kept;
mod packed_proofs;
mod released_bills;
