//! The proofs of the configuration's changes, saved beside the spool.
//!
//! With them a restarted collector finds the peers although none is still at its address in the genesis. The file is only a cache. Each
//! proof is verified when it is read, and what does not verify is learned from the peers again.

use e2l_ledger::Canonical;
use e2l_ledger::proof::{Anchor, ConfigChange};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};

/// The file's name has its version. It holds a Borsh list of encoded [`ConfigChange`]s. They must be verified in that order.
const FILE: &str = "configuration-1";

/// The file of one collector.
pub struct SavedChanges {
    path: PathBuf,
    /// How many configurations were known when the file was last read or written.
    count: usize,
}

impl SavedChanges {
    /// Reads the file in a spool's directory, and gives its changes to `anchor`.
    pub fn load(spool: &Path, anchor: &Anchor) -> Self {
        let path = spool.join(FILE);
        match read(&path, anchor) {
            Err(error) if error.kind() != ErrorKind::NotFound => {
                tracing::warn!(path = %path.display(), %error, "saved changes cannot be used: the peers are asked");
            }
            _ => {}
        }
        let count = anchor.count();
        Self { path, count }
    }

    /// Writes the file if `anchor` has learned a change. After an error the next call tries again.
    pub fn update(&mut self, anchor: &Anchor) {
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

fn read(path: &Path, anchor: &Anchor) -> io::Result<()> {
    for bytes in borsh::from_slice::<Vec<Vec<u8>>>(&std::fs::read(path)?)? {
        let change = ConfigChange::decode(&bytes).map_err(io::Error::other)?;
        anchor.learn(&change).map_err(io::Error::other)?;
    }
    Ok(())
}

fn write(path: &Path, anchor: &Anchor) -> io::Result<()> {
    // A received proof depends on the changes that were known then. Rebuild the proofs so that they verify from the genesis.
    let proven = anchor.epochs().into_iter().filter_map(|epoch| {
        let finality = epoch.proof.as_ref()?.finality.clone();
        Some((epoch, finality))
    });
    let proofs = anchor.afresh().reach_all(proven.collect());
    let new = path.with_extension("new");
    let mut file = std::fs::File::create(&new)?;
    file.write_all(&borsh::to_vec(&Vec::from_iter(
        proofs.iter().map(Canonical::encode),
    ))?)?;
    file.sync_all()?;
    std::fs::rename(new, path)
}
