//! Loads, checks and compares contracts, which are WebAssembly components.

pub(crate) mod component;
pub(crate) mod diff;
pub mod file;
pub mod genesis;
