//! The changes of the configuration that this collector has verified, saved beside the spool.
//!
//! With them a restarted collector finds the peers although none is still at its address in the genesis. Their proofs are not kept,
//! because a liar can pad a valid proof to 64 MiB. So the collector trusts this file, as it trusts its spool. If the file is damaged or
//! belongs to another network, the changes are learned from the peers again.
//!
//! A second file has a recent final header, so that expired keys prove no change after a restart.

use e2l_ledger::proof::Anchor;
use e2l_ledger::{Canonical, Header};
use std::io::{self, ErrorKind, Write};
use std::path::{Path, PathBuf};

/// The file's name has its version. It holds a [`checksum`], then a Borsh list of [`e2l_ledger::proof::KnownChange`].
const FILE: &str = "configuration-1";
/// It holds a [`checksum`], then an encoded [`Header`].
const HEADER_FILE: &str = "final-header-1";
/// The header is saved again when the ledger's time has advanced by this many nanoseconds.
const HEADER_INTERVAL: i64 = 60_000_000_000;

/// The files of one collector.
pub struct SavedChanges {
    path: PathBuf,
    /// How many configurations the file has, that of the genesis included.
    count: usize,
    /// Block time at which the header is saved next, in nanoseconds since the Unix epoch.
    header_due: i64,
}

impl SavedChanges {
    /// The names of all its files.
    pub const FILES: [&str; 2] = [FILE, HEADER_FILE];

    /// Reads the file in a spool's directory, and gives its changes to `anchor`.
    pub fn load(spool: &Path, anchor: &Anchor) -> Self {
        let path = spool.join(FILE);
        warn_if_unusable(&path, read(&path, anchor));
        let count = anchor.count();
        let header = spool.join(HEADER_FILE);
        warn_if_unusable(&header, read_header(&header, anchor));
        Self {
            path,
            count,
            header_due: next_due(anchor.latest_final().as_ref()),
        }
    }

    /// Saves what `anchor` has learned. After an error a later call tries again.
    pub fn update(&mut self, anchor: &Anchor) {
        self.update_changes(anchor);
        self.update_header(anchor);
    }

    fn update_header(&mut self, anchor: &Anchor) {
        let Some(header) = anchor
            .latest_final()
            .filter(|header| header.time_nano >= self.header_due)
        else {
            return;
        };
        let path = self.path.with_file_name(HEADER_FILE);
        self.header_due = next_due(Some(&header));
        if let Err(error) = tokio::task::block_in_place(|| write_checked(&path, anchor, &header.encode())) {
            tracing::warn!(path = %path.display(), %error, "the newest final header cannot be saved");
        }
    }

    fn update_changes(&mut self, anchor: &Anchor) {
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

fn next_due(saved: Option<&Header>) -> i64 {
    saved.map_or(i64::MIN, |header| {
        header.time_nano.saturating_add(HEADER_INTERVAL)
    })
}

fn warn_if_unusable(path: &Path, read: io::Result<()>) {
    if let Err(error) = read
        && error.kind() != ErrorKind::NotFound
    {
        tracing::warn!(path = %path.display(), %error, "saved changes cannot be used: the peers are asked");
    }
}

/// BLAKE3 of the content, keyed with the network's digest.
fn checksum(anchor: &Anchor, content: &[u8]) -> [u8; 32] {
    *blake3::keyed_hash(&anchor.network().0, content).as_bytes()
}

fn read(path: &Path, anchor: &Anchor) -> io::Result<()> {
    let changes = borsh::from_slice(&read_checked(path, anchor)?)?;
    anchor.restore(changes).map_err(io::Error::other)
}

fn read_header(path: &Path, anchor: &Anchor) -> io::Result<()> {
    anchor.know_final(&Header::decode(&read_checked(path, anchor)?).map_err(io::Error::other)?);
    Ok(())
}

fn read_checked(path: &Path, anchor: &Anchor) -> io::Result<Vec<u8>> {
    let bytes = std::fs::read(path)?;
    match bytes.split_first_chunk::<32>() {
        Some((sum, content)) if *sum == checksum(anchor, content) => Ok(content.to_vec()),
        _ => Err(io::Error::other("it is damaged, or belongs to another network")),
    }
}

/// Replaces a file, whole or not at all.
fn write_checked(path: &Path, anchor: &Anchor, content: &[u8]) -> io::Result<()> {
    let new = path.with_extension("new");
    let mut file = std::fs::File::create(&new)?;
    file.write_all(&checksum(anchor, content))?;
    file.write_all(content)?;
    file.sync_all()?;
    std::fs::rename(new, path)?;
    if let Some(spool) = path.parent() {
        std::fs::File::open(spool)?.sync_all()?;
    }
    Ok(())
}

fn write(path: &Path, anchor: &Anchor) -> io::Result<()> {
    write_checked(path, anchor, &borsh::to_vec(&anchor.known_changes())?)
}
