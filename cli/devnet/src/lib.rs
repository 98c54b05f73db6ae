//! Network directories, and whole networks on one machine. The demo, `e2l chaincode dev` and the benchmark all run
//! a [`LocalNetwork`]; `e2l network` writes the same directories for real deployments.
//!
//! Each room uses only those above it:
//!
//! 1. `files`: [`create`] writes a [`NetworkDir`], with a [`Profile`] or [`CollectorFile`] for each member.
//! 2. `process`: a [`Daemon`] is an `e2l-peer` or `e2l-collector` that runs as a child process.
//! 3. `network`: a [`LocalNetwork`] starts and stops the daemons of one directory, and a [`Supervisor`] restarts them.
//!
//! ```no_run
//! # async fn example(client: e2l_client::LedgerClient) -> Result<(), e2l_devnet::DevnetError> {
//! let mut network = e2l_devnet::LocalNetwork::open("e2l-demo".as_ref())?;
//! network.start_peers(&client).await?;
//! for directory in network.dir.collector_dirs("provider")? {
//!     network.start(network.collector_spec("provider", directory))?;
//! }
//! assert!(network.stop().await.is_empty());
//! # Ok(())
//! # }
//! ```

#![cfg_attr(test, allow(clippy::unwrap_used, clippy::expect_used, clippy::panic))]
#![warn(clippy::print_stderr, clippy::print_stdout)]

mod error;
mod files;
mod network;
mod process;

pub use error::DevnetError;
pub use files::collector::{CollectorFile, SyntheticFile};
pub use files::create::{
    NetworkOptions, create, prepare, write_collector_file, write_profile, write_signer_file,
};
pub use files::directory::{
    ActorFile, NEW_ACTOR_FILE, NetworkDir, NetworkFile, read_genesis, write_json, write_toml,
};
pub use files::profile::{JoinedPeer, Profile};
pub use network::local::{ACTORS, LocalNetwork, READY_TIMEOUT};
pub use network::status::{NetworkStatus, poll_status, wait_for_all, wait_for_peers, watch_status};
pub use network::supervisor::{DaemonEvent, Supervisor};
pub use process::daemon::{Daemon, DaemonKind, DaemonSpec, Paused, sibling};
pub use process::docker::{DockerAddress, find_docker, ping_socket};
pub use process::ports::free_addresses;
pub use process::stop_signal::StopSignal;
