//! The host's side of a contract call.
//!
//! A contract imports the [`functions`] that `wit/` declares. They charge fuel, check the call's [`access`]
//! and limits, and forward to the caller's [`HostState`](state::HostState). Each call ends in an
//! [`Outcome`](outcome::Outcome).

pub(crate) mod access;
pub(crate) mod bindings;
pub(crate) mod functions;
pub(crate) mod limiter;
pub(crate) mod linked;
pub(crate) mod outcome;
pub(crate) mod state;
