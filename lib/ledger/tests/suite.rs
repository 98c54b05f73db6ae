//! The crate's tests are one program: each file would link the crate for itself, which takes longer than the tests.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod approval_of_collectors;
mod audit;
mod certificates;
mod changes;
mod code_of_collectors;
mod evidence;
mod finality;
mod lists;
mod map;
mod packed;
mod proofs;
mod removals;
mod resumes;
mod support;
mod vectors;
