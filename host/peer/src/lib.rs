//! The peer: the daemon that each actor runs. It admits envelopes, orders them into blocks with the other
//! actors' peers, and executes, signs, stores and serves those blocks.
//!
//! ```text
//!   caller ─► api ─► intake ─► ordering ─► chain ─► reading ─► api ─► reader
//!                    (pool)    (Raft)      │  ▲
//!                                    votes ▼  │ votes, fetched blocks
//!                                          sync ◄──► other peers
//! ```
//!
//! Each directory is a *room*, which owns its state and uses only the rooms before it: `base`, `chain`,
//! `evidence`, `sync`, `intake`, `ordering`, `integrity`, `enrolment`, `reading`, `watch`, `api`. Each room's
//! module comment gives its model.
//!
//! [`program()`] is the whole of `e2l-peer`. [`Peer`] is the same peer without its ports, on any [`Platform`];
//! the simulator runs it that way.
//!
//! # Example
//!
//! Starts a peer from its settings. This needs the files that `e2l network` creates, and the other peers.
//!
//! ```no_run
//! use e2l_identity::CurrentIdentity;
//! use e2l_peer::{Peer, PeerOptions, System};
//! use std::sync::Arc;
//!
//! # async fn run() -> anyhow::Result<()> {
//! let options = PeerOptions::load(Some("peer.toml".as_ref()))?;
//! let identity = CurrentIdentity::new(options.identity_in_files()?);
//! let mut peer = Peer::open(&options, identity, Arc::new(System))?;
//! peer.connect().await?;
//! peer.start().await?;
//! // Serve `peer.routes()` over mutual TLS here, so that the other peers reach this one.
//! peer.until_failed().await;
//! peer.stop().await
//! # }
//! ```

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
