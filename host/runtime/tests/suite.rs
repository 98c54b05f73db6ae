//! The crate's tests are one program: each file would link the engine for itself, which takes longer than the tests.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod admission_of_components;
mod anatomy;
mod cached;
mod common;
mod crafted_contracts;
mod hostile_contracts;
mod imports;
mod migration;
mod preparation;
