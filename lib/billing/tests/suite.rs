//! Tests of the crate, in one program.
#![allow(
    clippy::disallowed_methods,
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic
)]

mod exchange;
mod foreign_bills;
mod kept;
