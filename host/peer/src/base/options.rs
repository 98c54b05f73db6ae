//! `peer.toml`.

use super::engine::Engine;
use anyhow::Context;
use e2l_client::{IncomingLimits, MetricsOptions};
use e2l_identity::{Identity, IdentityOrigin, WorkloadOptions};
use e2l_ledger::{Genesis, GenesisFile};
use e2l_store::StoreOptions;
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};
use std::sync::Arc;

/// Settings of a peer. Relative paths start at the directory of the file.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct PeerOptions {
    /// The network's genesis.
    pub genesis: PathBuf,
    /// This peer's certificate. A new one that is put in its place is taken while the peer runs.
    #[serde(default)]
    pub certificate: Option<PathBuf>,
    /// Its key; mode 0600.
    #[serde(default)]
    pub key: Option<PathBuf>,
    /// Instead of both: a SPIFFE Workload API.
    #[serde(default)]
    pub identity: Option<WorkloadOptions>,
    /// The key with which this peer signs blocks; mode 0600. It never changes.
    pub signing_key: PathBuf,
    /// Components of chaincodes, each `<digest>.wasm`.
    pub chaincode_dir: PathBuf,
    /// Ledger, Raft log and signer file.
    pub data_dir: PathBuf,
    /// Other releases of `e2l-peer` that are installed beside this one. One of them takes over where the network has agreed on an engine that
    /// it has, and this one does not.
    #[serde(default)]
    pub releases: Vec<PathBuf>,
    /// Where other actors' peers are now, for a peer whose ledger does not have their moves yet.
    #[serde(default)]
    pub moved: Vec<MovedPeer>,
    /// `host:port` to listen on.
    pub listen: String,
    /// Log filter, as `RUST_LOG` has it.
    #[serde(default = "default_log")]
    pub log: String,
    /// Ordering.
    #[serde(default)]
    pub raft: RaftSettings,
    /// The background check of the whole ledger.
    #[serde(default)]
    pub scrub: ScrubOptions,
    /// Metrics and health for monitoring.
    #[serde(default)]
    pub metrics: MetricsOptions,
    /// Bounds of the pool.
    #[serde(default)]
    pub pool: PoolOptions,
    /// Bounds on connections.
    #[serde(default)]
    pub connections: ConnectionOptions,
    /// Memory and threads of the ledger's database.
    #[serde(default)]
    pub store: StoreSettings,
    /// What this program executes contracts with: no setting.
    #[serde(skip)]
    pub engine: Arc<Engine>,
    /// `--accept-time`: blocks dated up to this time are accepted, whatever the clocks show. Nanoseconds since the Unix epoch.
    #[serde(skip)]
    pub accept_time_nano: Option<i64>,
}

/// Bounds of the pool.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct PoolOptions {
    /// Most bytes of envelopes. One sender may hold as many as are free, so that there is always room for
    /// another: alone it fills half, of two each fills a third. All senders of one actor may hold three times as many as are free.
    /// Requests may take as much again, and one actor's large requests an eighth of that.
    pub max_bytes: usize,
    /// Most batches of one collector.
    pub max_batches_per_sender: usize,
    /// Most requests of all admins together.
    pub max_requests: usize,
}

impl Default for PoolOptions {
    fn default() -> Self {
        Self {
            max_bytes: 64 << 20,
            max_batches_per_sender: 256,
            max_requests: 1024,
        }
    }
}

/// Settings of the scrubber.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct ScrubOptions {
    /// Blocks, and pieces of logs and of the state, checked a second at most; 0 turns the scrubber off.
    pub blocks_per_second: u32,
    /// Transactions and log entries checked a second at most, on average. One costs about as much as it cost to
    /// execute it, so this bounds what the scrubber takes from a busy peer; at least 1.
    pub records_per_second: u32,
    /// Seconds between the end of one walk over everything and the next, so that a small ledger is not read all the time;
    /// at least 1.
    pub rest_seconds: u32,
}

impl Default for ScrubOptions {
    fn default() -> Self {
        Self {
            blocks_per_second: 50,
            records_per_second: 500,
            rest_seconds: 600,
        }
    }
}

/// How many connections there may be.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct ConnectionOptions {
    /// Of all members. Each takes a file descriptor and some 100 KB.
    pub total: usize,
    /// Of one member: who opens too many shuts out itself.
    pub per_member: usize,
}

impl Default for ConnectionOptions {
    fn default() -> Self {
        let limits = IncomingLimits::default();
        Self {
            total: limits.connections,
            per_member: limits.connections_per_member,
        }
    }
}

impl ConnectionOptions {
    /// As the door wants them.
    pub fn limits(&self) -> IncomingLimits {
        IncomingLimits {
            connections: self.total,
            connections_per_member: self.per_member,
            ..IncomingLimits::default()
        }
    }
}

/// What the ledger's database may use.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct StoreSettings {
    /// Bytes of blocks, indexes and filters kept for reading.
    pub cache_bytes: usize,
    /// Bytes of new records in memory before they become files; twice as much while files are written.
    pub write_buffer_bytes: usize,
    /// Threads that write and merge files.
    pub background_jobs: u16,
}

impl Default for StoreSettings {
    fn default() -> Self {
        let options = StoreOptions::default();
        Self {
            cache_bytes: options.block_cache_bytes,
            write_buffer_bytes: options.write_buffer_bytes,
            background_jobs: options.background_jobs,
        }
    }
}

impl StoreSettings {
    /// As the store wants them.
    pub fn options(&self) -> StoreOptions {
        StoreOptions {
            block_cache_bytes: self.cache_bytes,
            write_buffer_bytes: self.write_buffer_bytes,
            background_jobs: self.background_jobs,
            ..StoreOptions::default()
        }
    }
}

/// openraft logs errors at every normal start and change of the configuration. The peer itself logs what needs attention.
fn default_log() -> String {
    "info,openraft=off".to_owned()
}

/// Settings of Raft; times in milliseconds.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct RaftSettings {
    /// How often a leader shows that it is alive.
    pub heartbeat_ms: u64,
    /// A follower stands for election `election_max_ms` (the leader's lease) and then a time drawn between these two
    /// after it has last heard the leader.
    pub election_min_ms: u64,
    /// See [`election_min_ms`](Self::election_min_ms).
    pub election_max_ms: u64,
    /// Entries after which the log is purged up to the newest final height; the blocks are the archive.
    pub purge_after: u64,
    /// Entries kept below that height, so that a peer that was away briefly needs no blocks.
    pub keep: u64,
}

impl Default for RaftSettings {
    fn default() -> Self {
        Self {
            heartbeat_ms: 150,
            election_min_ms: 300,
            election_max_ms: 500,
            purge_after: 1000,
            keep: 500,
        }
    }
}

/// Why the options cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum OptionsError {
    /// The file cannot be read.
    #[error("cannot read {path}: {source}")]
    Read {
        /// The file.
        path: PathBuf,
        /// Why.
        source: std::io::Error,
    },
    /// It is not what is expected.
    #[error("{path} is not a peer configuration: {message}")]
    Parse {
        /// The file.
        path: PathBuf,
        /// Where and why.
        message: String,
    },
}

/// Another actor's peer that has moved, was replaced, or has joined later. This peer calls it there until it has caught up.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MovedPeer {
    /// Its actor.
    pub actor: String,
    /// The name in its certificate.
    pub name: String,
    /// `host:port`.
    pub address: String,
    /// A height at which the ledger has that address. Once this peer has executed it, only the ledger says where the other peer is.
    pub until_height: u64,
}

impl PeerOptions {
    /// Reads a file and resolves its paths.
    ///
    /// # Errors
    /// It cannot be read, is not TOML, or holds a field that is not known.
    pub fn load(path: &Path) -> Result<Self, OptionsError> {
        let text = std::fs::read_to_string(path).map_err(|source| OptionsError::Read {
            path: path.to_owned(),
            source,
        })?;
        let mut options: Self = toml::from_str(&text).map_err(|error| OptionsError::Parse {
            path: path.to_owned(),
            message: error.to_string(),
        })?;
        let base = path.parent().unwrap_or(Path::new("."));
        for field in [
            &mut options.genesis,
            &mut options.signing_key,
            &mut options.chaincode_dir,
            &mut options.data_dir,
        ] {
            *field = base.join(&field);
        }
        for release in &mut options.releases {
            *release = base.join(&release);
        }
        for field in [&mut options.certificate, &mut options.key] {
            *field = field.take().map(|path| base.join(path));
        }
        let origin = options.identity_origin();
        origin.map_err(|message| OptionsError::Parse {
            path: path.to_owned(),
            message: message.to_owned(),
        })?;
        Ok(options)
    }

    /// Where this peer's identity comes from.
    ///
    /// # Errors
    /// It names none, or two.
    pub fn identity_origin(&self) -> Result<IdentityOrigin, &'static str> {
        IdentityOrigin::of(
            self.certificate.as_ref(),
            self.key.as_ref(),
            self.identity.as_ref(),
        )
    }

    /// The identity in this peer's files.
    ///
    /// # Errors
    /// It is not in files, or they do not hold it.
    pub fn identity_in_files(&self) -> anyhow::Result<Identity> {
        match (&self.certificate, &self.key) {
            (Some(certificate), Some(key)) => Ok(Identity::load(certificate, key)?),
            _ => anyhow::bail!("this peer's identity is not in files"),
        }
    }
}

/// Reads a genesis that every actor has approved.
///
/// # Errors
/// The file cannot be read, or an approval is missing.
pub fn read_genesis(path: &Path) -> anyhow::Result<Genesis> {
    let text = std::fs::read_to_string(path).with_context(|| format!("cannot read {}", path.display()))?;
    let file: GenesisFile =
        serde_json::from_str(&text).with_context(|| format!("{} is not a genesis file", path.display()))?;
    file.check()
        .with_context(|| format!("{} cannot be trusted", path.display()))?;
    Ok(file.genesis)
}
