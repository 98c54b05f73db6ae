//! Contracts as WebAssembly components: loading, admitting and comparing them.

pub(crate) mod component;
pub(crate) mod diff;
pub mod file;
pub mod genesis;
