//! Provides compiled contracts, and the limits of their calls.
//!
//! The [`cache`] compiles each component once, for the executor and all queries. Proposed components are
//! compiled in the [`background`] while the actors vote.

pub(crate) mod background;
pub(crate) mod cache;
pub(crate) mod limits;
