//! A backup of a running peer: a RocksDB checkpoint of its ledger, with the genesis and the components that
//! the genesis names.
//!
//! A backup has no key, Raft log or signer file. So it can give a new peer its first blocks, but cannot bring
//! the old peer back.

use crate::base::{PeerOptions, data_dir};
use crate::chain::Chain;
use anyhow::{Context, Result};
use e2l_transport::wire::BackupReply;
use futures::stream::{self, BoxStream, StreamExt, TryStreamExt};
use std::io;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use tokio::io::AsyncReadExt;
use tokio::sync::{Mutex, OwnedMutexGuard};

/// Most bytes of a file in one message.
const PIECE_BYTES: u64 = 256 << 10;

/// Makes one backup at a time.
pub struct Backups {
    chain: Arc<Chain>,
    options: PeerOptions,
    turn: Arc<Mutex<()>>,
}

/// The directory of a RocksDB checkpoint. It is removed on drop, because its hard links keep compacted files
/// on the disk.
struct Checkpoint {
    directory: PathBuf,
    _turn: OwnedMutexGuard<()>,
}

impl Drop for Checkpoint {
    fn drop(&mut self) {
        // If this fails, the next backup tries again.
        let _ = std::fs::remove_dir_all(&self.directory);
    }
}

impl Backups {
    /// Prepares for backups, and removes a checkpoint that a crash has left behind.
    pub fn new(chain: Arc<Chain>, options: &PeerOptions) -> Self {
        let _ = std::fs::remove_dir_all(options.data_dir.join(data_dir::CHECKPOINT));
        Self {
            chain,
            options: options.clone(),
            turn: Arc::default(),
        }
    }

    /// Takes a checkpoint, and streams the backup's files in chunks. Returns `None` while another backup is
    /// running.
    ///
    /// # Errors
    /// The checkpoint cannot be written, or a directory cannot be read.
    pub async fn start(&self) -> Result<Option<BoxStream<'static, io::Result<BackupReply>>>> {
        let Ok(turn) = self.turn.clone().try_lock_owned() else {
            return Ok(None);
        };
        let checkpoint = Checkpoint {
            directory: self.options.data_dir.join(data_dir::CHECKPOINT),
            _turn: turn,
        };
        let (store, height) = (self.chain.store.clone(), self.chain.store.tip()?.height);
        let take = move || {
            std::fs::create_dir(&checkpoint.directory)?;
            store.checkpoint(&checkpoint.directory.join("ledger"))?;
            anyhow::Ok(checkpoint)
        };
        let checkpoint = self.chain.process.blocking(take).await??;
        let mut files = vec![("genesis.json".to_owned(), self.options.genesis.clone())];
        if self.options.chaincode_dir.exists() {
            files.extend(files_in(&self.options.chaincode_dir, "chaincode")?);
        }
        files.extend(files_in(&checkpoint.directory.join("ledger"), "data/ledger")?);
        let pieces = stream::iter(files).flat_map(move |(name, path)| {
            // Move the checkpoint into the stream, so that its directory exists until the stream is dropped.
            let _ = &checkpoint;
            pieces_of(path).map_ok(move |piece| BackupReply {
                path: name.clone(),
                piece: piece.into(),
                height,
            })
        });
        Ok(Some(pieces.boxed()))
    }
}

/// Lists the files in `directory`, each with its path in the backup.
fn files_in(directory: &Path, prefix: &str) -> Result<Vec<(String, PathBuf)>> {
    let entries = std::fs::read_dir(directory).and_then(Iterator::collect::<io::Result<Vec<_>>>);
    let entries = entries.with_context(|| format!("cannot read {}", directory.display()))?;
    let named = entries
        .iter()
        .map(|entry| (format!("{prefix}/{}", entry.file_name().display()), entry.path()));
    Ok(named.filter(|(_, path)| path.is_file()).collect())
}

/// Streams a file in chunks. The last chunk is short, and may be empty.
fn pieces_of(path: PathBuf) -> impl stream::Stream<Item = io::Result<Vec<u8>>> {
    let opened = stream::once(tokio::fs::File::open(path));
    let pieces = opened.map_ok(|file| {
        stream::try_unfold(Some(file), |file| async {
            let Some(mut file) = file else { return Ok(None) };
            let mut piece = Vec::new();
            let length = (&mut file).take(PIECE_BYTES).read_to_end(&mut piece).await?;
            io::Result::Ok(Some((piece, (length as u64 == PIECE_BYTES).then_some(file))))
        })
    });
    pieces.try_flatten()
}
