//! The crate's tests are one program: each file would link RocksDB and the engine for itself, which takes longer than the tests.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod accounts;
mod common;
mod determinism;
mod events_contract;
mod execution;
mod governance;
mod invoices;
mod large_outputs;
mod large_projects;
mod outlook;
mod preparations;
mod price_lists;
mod private_bills;
mod query_reads;
mod random_bills;
mod readings;
mod stamps;
mod state_in_a_block;
mod statements;
mod terms;
