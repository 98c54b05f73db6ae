//! The changes of the configuration that this collector has verified, saved beside the spool.
//!
//! With them a restarted collector finds the peers although none is still at its address in the genesis. Their proofs are not kept,
//! because a liar can pad a valid proof to 64 MiB. So the collector trusts this file, as it trusts its spool. If the file is damaged or
//! belongs to another network, the changes are learned from the peers again.

use e2l_ledger::Canonical;
use e2l_ledger::proof::{Anchor, ConfigChange};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};

/// The file's name has its version. It holds a [`checksum`], then a Borsh list of [`e2l_ledger::proof::KnownChange`].
const FILE: &str = "configuration-2";
/// The version before: a Borsh list of encoded [`ConfigChange`]s, to be verified in that order.
const FORMER_FILE: &str = "configuration-1";

/// The file of one collector.
pub struct SavedChanges {
    path: PathBuf,
    /// How many configurations the file has, that of the genesis included.
    count: usize,
}

impl SavedChanges {
    /// Reads the file in a spool's directory, and gives its changes to `anchor`.
    pub fn load(spool: &Path, anchor: &Anchor) -> Self {
        let (path, former) = (spool.join(FILE), spool.join(FORMER_FILE));
        warn_if_unusable(&path, read(&path, anchor));
        let count = anchor.count();
        // Count first, so that the next update copies the changes from the former file to the new one.
        warn_if_unusable(&former, read_former(&former, anchor));
        Self { path, count }
    }

    /// Frees the proofs in `anchor`, and writes the file if it has learned a change. After an error the next call tries again.
    pub fn update(&mut self, anchor: &Anchor) {
        anchor.forget_proofs();
        let count = anchor.count();
        if count == self.count {
            return;
        }
        match tokio::task::block_in_place(|| write(&self.path, anchor)) {
            Ok(()) => {
                self.count = count;
                tracing::info!(
                    from = anchor.newest_from(),
                    "the network's configuration has changed"
                );
            }
            Err(error) => tracing::warn!(path = %self.path.display(), %error, "changes cannot be saved"),
        }
    }
}

fn warn_if_unusable(path: &Path, read: io::Result<()>) {
    if let Err(error) = read
        && error.kind() != ErrorKind::NotFound
    {
        tracing::warn!(path = %path.display(), %error, "saved changes cannot be used: the peers are asked");
    }
}

/// BLAKE3 of the list, keyed with the network's digest.
fn checksum(anchor: &Anchor, list: &[u8]) -> [u8; 32] {
    *blake3::keyed_hash(&anchor.network().0, list).as_bytes()
}

fn read(path: &Path, anchor: &Anchor) -> io::Result<()> {
    let bytes = std::fs::read(path)?;
    match bytes.split_first_chunk::<32>() {
        Some((sum, list)) if *sum == checksum(anchor, list) => {
            anchor.restore(borsh::from_slice(list)?).map_err(io::Error::other)
        }
        _ => Err(io::Error::other("it is damaged, or belongs to another network")),
    }
}

fn read_former(path: &Path, anchor: &Anchor) -> io::Result<()> {
    for bytes in borsh::from_slice::<Vec<Vec<u8>>>(&std::fs::read(path)?)? {
        let change = ConfigChange::decode(&bytes).map_err(io::Error::other)?;
        anchor.learn(&change).map_err(io::Error::other)?;
    }
    Ok(())
}

fn write(path: &Path, anchor: &Anchor) -> io::Result<()> {
    let list = borsh::to_vec(&anchor.known_changes())?;
    let new = path.with_extension("new");
    let mut file = std::fs::File::create(&new)?;
    file.write_all(&checksum(anchor, &list))?;
    file.write_all(&list)?;
    file.sync_all()?;
    std::fs::rename(new, path)?;
    if let Some(spool) = path.parent() {
        std::fs::File::open(spool)?.sync_all()?;
    }
    match std::fs::remove_file(path.with_file_name(FORMER_FILE)) {
        Err(error) if error.kind() != ErrorKind::NotFound => Err(error),
        _ => Ok(()),
    }
}
