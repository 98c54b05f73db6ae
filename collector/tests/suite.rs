//! The crate's tests are one program: each file would link the collector for itself, which takes longer than the tests.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod blindness;
mod burst;
mod continuity;
mod docker;
mod kept_batches;
mod model;
mod recording;
mod reopening;
mod source_contract;
mod spool;
mod support;
mod trimmed_spool;
