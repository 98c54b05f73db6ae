//! A contract's component: where it comes from, what it declares, and how two differ.

pub(crate) mod component;
pub(crate) mod diff;
pub mod file;
