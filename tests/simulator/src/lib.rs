//! A deterministic simulator: runs a network of three to five peers in one thread, from a seed.
//!
//! ```text
//!   collectors, administrator, auditor ─► Network ◄──► Machine: e2l_peer::Peer ─► RocksDB
//!                  │                         ▲            ▲
//!                  ▼                         └── faults ──┘
//!               Checker
//! ```
//!
//! The peers are the real ones, with the core, openraft, governance and RocksDB. Their clock, threads and
//! connections are simulated. No contract is deployed, so each event is recorded as a failed call. No peer
//! lies: the model check covers that.
//!
//! For some seconds there are crashes, power cuts that lose unsynced writes, partitions, delay, loss, slow
//! disks, destroyed disks and changes of the voters. Then the faults end, and every batch must become final
//! within [`RECOVERY_LIMIT`], even if only a quorum of the voters runs.
//!
//! A crash comes between two jobs of a peer, never within one, and the simulated disk trusts the store's
//! record of what it has synced. Resumes, TLS and HTTP/2 are left to the tests with real processes.
//!
//! # Example
//!
//! ```
//! let report = e2l_simulator::simulate(1)?;
//! assert!(report.recovery <= e2l_simulator::RECOVERY_LIMIT);
//! # anyhow::Ok(())
//! ```

mod checker;
mod clients;
mod disk;
mod faults;
mod machine;
mod members;
mod network;
mod simulation;

pub use simulation::{RECOVERY_LIMIT, Report, simulate};
