//! The crate's tests are one program: each file would link RocksDB for itself, which takes longer than the tests.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod common;
mod crash;
mod crowded_blocks;
mod large_values;
mod ledger_store;
mod mutated_records;
mod raft_log;
mod state;
mod votes;
