//! The daemon that an actor runs. It takes envelopes, orders them with the other actors' peers, and executes, signs, stores and
//! serves blocks.
//!
//! Each directory is a room, which owns its state. ARCHITECTURE.md lists them, and each room's first comment gives its model.
//! [`Peer`] puts the rooms together, and [`program`] runs it as a process.

#![cfg_attr(test, allow(clippy::unwrap_used, clippy::expect_used, clippy::panic))]
#![warn(clippy::print_stderr, clippy::print_stdout)]

mod api;
mod base;
mod chain;
mod daemon;
mod doctor;
mod enrolment;
mod evidence;
mod intake;
mod integrity;
mod offline;
mod ordering;
mod peer;
mod program;
mod reading;
mod releases;
mod sync;
mod watch;

pub use base::{Connection, Engine, JobQueue, PeerOptions, Platform, ScrubOptions};
pub use e2l_consensus::{Job, Scheduler, System};
pub use peer::Peer;
pub use program::program;
