//! The configuration changes that this collector has verified, saved beside the spool.
//!
//! They let a restarted collector find the peers even if every peer has left its address in the genesis. The
//! proofs are not saved: the collector trusts this file, as it trusts its spool. If the file is damaged or
//! belongs to another network, the changes are fetched from the peers again.

use e2l_ledger::Digest;
use e2l_ledger::proof::Anchor;
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};

/// The file with the verified configuration changes.
pub struct SavedChanges {
    path: PathBuf,
    /// Root of the newest configuration in the file.
    root: Digest,
}

impl SavedChanges {
    /// The file's name, which ends in the format version. The file holds a [`checksum`], then a Borsh list of
    /// [`e2l_ledger::proof::KnownChange`].
    const FILE: &str = "configuration-1";

    /// Reads the file in a spool's directory, and gives its changes to `anchor`.
    pub fn load(spool: &Path, anchor: &Anchor) -> Self {
        let path = spool.join(Self::FILE);
        if let Err(error) = read(&path, anchor)
            && error.kind() != ErrorKind::NotFound
        {
            tracing::warn!(path = %path.display(), %error, "saved changes cannot be used: the peers are asked");
        }
        let root = anchor.newest().root();
        Self { path, root }
    }

    /// Saves what `anchor` has learned. After an error a later call tries again.
    pub fn update(&mut self, anchor: &Anchor) {
        let root = anchor.newest().root();
        if root == self.root {
            return;
        }
        match tokio::task::block_in_place(|| write(&self.path, anchor)) {
            Ok(()) => {
                self.root = root;
                tracing::info!(
                    from = anchor.newest_from(),
                    "the network's configuration has changed"
                );
            }
            Err(error) => tracing::warn!(path = %self.path.display(), %error, "changes cannot be saved"),
        }
    }
}

/// BLAKE3 of the content, keyed with the network's digest.
fn checksum(anchor: &Anchor, content: &[u8]) -> [u8; 32] {
    *blake3::keyed_hash(&anchor.network().0, content).as_bytes()
}

fn read(path: &Path, anchor: &Anchor) -> io::Result<()> {
    let bytes = std::fs::read(path)?;
    match bytes.split_first_chunk::<32>() {
        Some((sum, content)) if *sum == checksum(anchor, content) => {
            let changes = borsh::from_slice(content)?;
            anchor.restore(changes).map_err(io::Error::other)
        }
        _ => Err(io::Error::other("it is damaged, or belongs to another network")),
    }
}

/// Replaces the file atomically.
fn write(path: &Path, anchor: &Anchor) -> io::Result<()> {
    let content = borsh::to_vec(&anchor.known_changes())?;
    let new = path.with_extension("new");
    let mut file = std::fs::File::create(&new)?;
    file.write_all(&checksum(anchor, &content))?;
    file.write_all(&content)?;
    file.sync_all()?;
    std::fs::rename(new, path)?;
    if let Some(spool) = path.parent() {
        std::fs::File::open(spool)?.sync_all()?;
    }
    Ok(())
}
