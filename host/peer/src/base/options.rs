//! A peer's settings: `peer.toml`, and the variables `E2L_PEER_*`.

use super::engine::Engine;
use e2l_daemon::{MetricsOptions, SettingsError, load_settings};
use e2l_identity::{
    ENROLMENT_KEY_FILE, Identity, IdentityError, IdentityOrigin, SIGNING_KEY_FILE, WorkloadOptions,
};
use e2l_ledger::Genesis;
use e2l_store::StoreOptions;
use e2l_transport::IncomingLimits;
use serde::{Deserialize, Serialize};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

/// Longest pause of the scrubber: a day.
const MAX_REST: Duration = Duration::from_secs(86_400);

/// Settings of a peer. Relative paths start at the directory of the file.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct PeerOptions {
    /// The genesis file.
    pub genesis: PathBuf,
    /// A PEM file. A new one in its place is taken without a restart.
    pub certificate: PathBuf,
    /// The certificate's key, a PEM file.
    pub key: PathBuf,
    /// Instead of both: a SPIFFE Workload API.
    pub identity: Option<WorkloadOptions>,
    /// The key that signs headers: Ed25519, PKCS #8 PEM. Only a resume changes it, also with SPIFFE.
    pub signing_key: PathBuf,
    /// The key of the actor's enrolment authority. Without it, collectors cannot enrol or renew.
    pub enrolment_key: PathBuf,
    /// Directory of the genesis's contracts, each named `DIGEST.wasm`.
    pub chaincode_dir: PathBuf,
    /// Directory of the ledger, the Raft log and the signer file.
    pub data_dir: PathBuf,
    /// Paths of other `e2l-peer` programs, for a [change of execution
    /// engine](../how-to/governance.md#change-the-execution-engine).
    pub releases: Vec<PathBuf>,
    /// [Present addresses of other peers](../how-to/governance.md#moving-a-peer), each with `actor`, `name`,
    /// `address` and `until_height`. Ignored from that height on.
    pub moved: Vec<MovedPeer>,
    /// `HOST:PORT` for peers, collectors and clients.
    pub listen: String,
    /// Log filter. `RUST_LOG` overrides it.
    pub log: String,
    /// The background check of the whole ledger.
    pub scrub: ScrubOptions,
    /// Metrics and health for monitoring.
    pub metrics: MetricsOptions,
    /// Bounds of the pool: no setting.
    #[serde(skip)]
    pub pool: PoolOptions,
    /// Bounds on connections.
    pub connections: ConnectionOptions,
    /// What only tests change.
    pub testing: TestingOptions,
    /// What this program executes contracts with: no setting.
    #[serde(skip)]
    pub engine: Arc<Engine>,
    /// `--accept-time`: blocks dated up to this time are accepted, whatever the clocks show. Nanoseconds
    /// since the Unix epoch.
    #[serde(skip)]
    pub accept_time_nano: Option<i64>,
}

impl Default for PeerOptions {
    fn default() -> Self {
        Self {
            genesis: "genesis.json".into(),
            certificate: "peer.pem".into(),
            key: "peer.key".into(),
            identity: None,
            signing_key: SIGNING_KEY_FILE.into(),
            enrolment_key: ENROLMENT_KEY_FILE.into(),
            chaincode_dir: "chaincode".into(),
            data_dir: "data".into(),
            releases: Vec::new(),
            moved: Vec::new(),
            listen: "0.0.0.0:7051".to_owned(),
            // openraft logs errors at every normal start and change of the configuration. The peer itself
            // logs what needs attention.
            log: "info,openraft=off".to_owned(),
            scrub: ScrubOptions::default(),
            metrics: MetricsOptions::default(),
            pool: PoolOptions::default(),
            connections: ConnectionOptions::default(),
            testing: TestingOptions::default(),
            engine: Arc::default(),
            accept_time_nano: None,
        }
    }
}

/// The section `[testing]`. It is not for operators, and may change in any release.
#[derive(Debug, Clone, Default, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct TestingOptions {
    /// Raft's timeouts and log. The timeouts must be equal on all peers.
    pub raft: RaftSettings,
    /// Bytes of RocksDB's write buffers.
    pub write_buffer_bytes: Option<usize>,
}

/// Bounds of the pool.
#[derive(Debug, Clone)]
pub struct PoolOptions {
    /// Most bytes of envelopes. One sender may hold as many as are free, so that there is always room for
    /// another: alone it fills half, of two each fills a third. All senders of one actor may hold three times
    /// as many as are free. Requests may take as much again, and one actor's large requests an eighth of
    /// that.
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
    /// Percent of a core that the background integrity check takes on average. 0 turns it off.
    pub cpu_percent: f64,
}

impl Default for ScrubOptions {
    fn default() -> Self {
        Self { cpu_percent: 0.1 }
    }
}

impl ScrubOptions {
    /// The pause between two passes, so that a small ledger is not read all the time. By default it is ten
    /// minutes.
    pub fn rest(&self) -> Duration {
        Duration::try_from_secs_f64(60.0 / self.cpu_percent).map_or(MAX_REST, |rest| rest.min(MAX_REST))
    }
}

/// How many connections there may be.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct ConnectionOptions {
    /// Most incoming connections. Each takes a file descriptor and about 100 KB.
    pub total: usize,
}

impl Default for ConnectionOptions {
    fn default() -> Self {
        Self {
            total: IncomingLimits::default().connections,
        }
    }
}

impl ConnectionOptions {
    /// All bounds on incoming connections.
    pub fn limits(&self) -> IncomingLimits {
        IncomingLimits {
            connections: self.total,
            ..IncomingLimits::default()
        }
    }
}

/// Settings of Raft; times in milliseconds.
#[derive(Debug, Clone, Serialize, Deserialize)]
#[serde(deny_unknown_fields, default)]
pub struct RaftSettings {
    /// How often a leader shows that it is alive.
    pub heartbeat_ms: u64,
    /// A follower stands for election `election_max_ms` (the leader's lease) and then a time drawn between
    /// these two after it has last heard the leader.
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
            heartbeat_ms: 300,
            election_min_ms: 400,
            election_max_ms: 700,
            purge_after: 1000,
            keep: 500,
        }
    }
}

/// Another actor's peer that has moved, was replaced, or has joined later. This peer calls it there until it
/// has caught up.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct MovedPeer {
    /// Its actor.
    pub actor: String,
    /// The name in its certificate.
    pub name: String,
    /// `host:port`.
    pub address: String,
    /// A height at which the ledger has that address. Once this peer has executed it, only the ledger says
    /// where the other peer is.
    pub until_height: u64,
}

impl PeerOptions {
    /// Reads the named file, or else `peer.toml` if there is one, and the environment. Resolves the paths.
    ///
    /// # Errors
    /// As [`load_settings`].
    pub fn load(file: Option<&Path>) -> Result<Self, SettingsError> {
        let (mut options, base) = load_settings::<Self>("peer", file)?;
        let paths = [
            &mut options.genesis,
            &mut options.certificate,
            &mut options.key,
            &mut options.signing_key,
            &mut options.enrolment_key,
            &mut options.chaincode_dir,
            &mut options.data_dir,
        ];
        for path in paths.into_iter().chain(&mut options.releases) {
            *path = base.join(&path);
        }
        Ok(options)
    }

    /// Memory and threads of the ledger's database.
    pub fn store(&self) -> StoreOptions {
        let usual = StoreOptions::default();
        StoreOptions {
            write_buffer_bytes: self
                .testing
                .write_buffer_bytes
                .unwrap_or(usual.write_buffer_bytes),
            ..usual
        }
    }

    /// Where this peer's identity comes from.
    pub fn identity_origin(&self) -> IdentityOrigin {
        IdentityOrigin::of(&self.certificate, &self.key, self.identity.as_ref())
    }

    /// The identity in this peer's files.
    ///
    /// # Errors
    /// They do not hold one.
    pub fn identity_in_files(&self) -> Result<Identity, IdentityError> {
        Identity::load(&self.certificate, &self.key)
    }
}

/// Reads a genesis that every actor has approved.
///
/// # Errors
/// The file cannot be read, or an approval is missing.
pub fn read_genesis(path: &Path) -> anyhow::Result<Genesis> {
    Ok(e2l_identity::read_genesis(path)?.genesis)
}
