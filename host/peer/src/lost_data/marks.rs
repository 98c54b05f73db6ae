//! The files that tell a peer which has lost its data from a new one, also across restarts.

use anyhow::{Context, Result};
use e2l_identity::{NEW_PEER_FILE, is_new_peer, unix_now};
use e2l_store::is_database;
use std::fs::File;
use std::io;
use std::path::{Path, PathBuf};

/// An empty file that exists until other voters have confirmed this peer's ledger. An operator creates it after restoring a backup.
const UNCONFIRMED_FILE: &str = "unconfirmed";

/// An empty file with which an operator lets the next start go on with databases that have lost their newest writes.
const ACCEPT_LOSS_FILE: &str = "accept-loss";

/// The peer renames [`ACCEPT_LOSS_FILE`] to this when its databases are open, and deletes it when the recovery is over.
const ACCEPTING_FILE: &str = "accepting-loss";

/// The marks in a data directory. Each method fails if that cannot be read or written.
pub struct Marks<'a> {
    /// The peer's data directory.
    pub data_dir: &'a Path,
}

impl Marks<'_> {
    /// Demands confirmation if there is no database, and the peer is not new. Call it before a database is created.
    pub fn note_if_empty(&self) -> Result<()> {
        let has = |name| is_database(&self.data_dir.join(name));
        let is_new = || is_new_peer(self.data_dir, unix_now()).with_context(|| self.unreadable());
        if has("ledger")? || has("raft")? || is_new()? {
            return Ok(());
        }
        self.durably(|| {
            std::fs::create_dir_all(self.data_dir)?;
            File::create(self.data_dir.join(UNCONFIRMED_FILE))?.sync_all()
        })
    }

    /// Whether the ledger needs confirmation. This deletes the [`NEW_PEER_FILE`], so call it only when the ledger exists.
    pub fn needs_confirmation(&self) -> Result<bool> {
        if let Ok(file) = self.new_peer_file().metadata() {
            // An empty file is the operator's decision. A generated one may have been copied by mistake.
            if file.len() == 0 {
                self.note_confirmed()?;
            }
            self.remove(NEW_PEER_FILE)?;
        }
        self.has(UNCONFIRMED_FILE)
    }

    /// Calls `accept` if the operator has accepted a loss of data, and says whether that is so.
    pub fn if_loss_is_accepted(&self, accept: impl FnOnce() -> Result<()>) -> Result<bool> {
        let file = self.data_dir.join(ACCEPT_LOSS_FILE);
        if !self.has(ACCEPT_LOSS_FILE)? {
            return Ok(false);
        }
        accept().with_context(|| {
            format!(
                "cannot follow {}; delete it to restore from the other peers",
                file.display()
            )
        })?;
        Ok(true)
    }

    /// Starts the recovery from an accepted loss. The ledger then needs no confirmation by the other voters.
    pub fn note_loss_accepted(&self) -> Result<()> {
        self.note_confirmed()?;
        self.durably(|| {
            std::fs::rename(
                self.data_dir.join(ACCEPT_LOSS_FILE),
                self.data_dir.join(ACCEPTING_FILE),
            )
        })
    }

    /// Whether the operator has accepted a loss, and this peer has not caught up since.
    pub fn is_accepting_loss(&self) -> Result<bool> {
        self.has(ACCEPTING_FILE)
    }

    /// Notes that this peer has caught up after an accepted loss.
    pub fn note_recovered(&self) -> Result<()> {
        self.remove(ACCEPTING_FILE)
    }

    /// Notes that this peer may take part.
    pub fn note_confirmed(&self) -> Result<()> {
        self.remove(UNCONFIRMED_FILE)
    }

    /// The file with which an operator says that this peer has never run.
    pub fn new_peer_file(&self) -> PathBuf {
        self.data_dir.join(NEW_PEER_FILE)
    }

    fn has(&self, name: &str) -> Result<bool> {
        self.data_dir
            .join(name)
            .try_exists()
            .with_context(|| self.unreadable())
    }

    fn unreadable(&self) -> String {
        format!(
            "cannot read the files in {}: check their owner",
            self.data_dir.display()
        )
    }

    fn remove(&self, name: &str) -> Result<()> {
        self.durably(|| match std::fs::remove_file(self.data_dir.join(name)) {
            Err(error) if error.kind() == io::ErrorKind::NotFound => Ok(()),
            removed => removed,
        })
    }

    fn durably(&self, change: impl FnOnce() -> io::Result<()>) -> Result<()> {
        change()
            .and_then(|()| File::open(self.data_dir)?.sync_all())
            .with_context(|| {
                format!(
                    "cannot write to {}: check its owner and the free space",
                    self.data_dir.display()
                )
            })
    }
}
