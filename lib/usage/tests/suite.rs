//! The crate's tests are one program: each file would link the crate for itself, which takes longer than the tests.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod clock_steps;
mod costs;
mod gather;
mod lives;
mod long_texts;
mod missing_facts;
#[path = "../../ledger/tests/support/mod.rs"]
mod support;
