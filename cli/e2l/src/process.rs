//! Other processes on this machine: daemons and commands that `e2l` starts, their ports, and the container engine.

pub(crate) mod as_actor;
pub mod daemon;
pub mod docker;
pub mod ports;
