//! The names in a peer's data directory.

use std::time::Duration;

/// The ledger's database.
pub const LEDGER: &str = "ledger";
/// The Raft log's database.
pub const RAFT_LOG: &str = "raft";
/// The signer file, which [`e2l_store::SignerStore`] reads and writes.
pub const SIGNER_FILE: &str = "signer";
/// The file with the newest resume that an administrator has installed on this peer.
pub const RESUME: &str = "resume";
/// The file with the enrolment tokens, and the names that they have enrolled.
pub const ENROLMENT: &str = "enrolment.json";
/// The directory to which damaged ledgers are moved.
pub const DAMAGED: &str = "damaged";
/// The directory to which a resume moves a ledger with abandoned blocks.
pub const ABANDONED: &str = "abandoned";
/// The directory of the RocksDB checkpoint from which a running backup is read.
pub const CHECKPOINT: &str = "checkpoint";

/// How long a database may take to close before it is moved to [`DAMAGED`] or [`ABANDONED`].
pub const CLOSE_TIMEOUT: Duration = Duration::from_secs(10);
