//! The processes of this machine: daemons that run as children, their ports, signals, and the Docker Engine.

pub(crate) mod daemon;
pub(crate) mod docker;
pub(crate) mod ports;
pub(crate) mod stop_signal;
