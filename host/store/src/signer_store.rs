//! The signer file: the highest block that a peer's signing key has signed, and the Raft group that the peer
//! votes in. The file lies outside both databases, so it survives their loss.
//!
//! The file is created empty together with the key, so a missing file means that it was lost. It has one
//! record, which is overwritten in place. The record is smaller than a disk sector, so a crash leaves either
//! the old or the new record. PostgreSQL keeps `pg_control` in the same way.

use crate::disk::checksum::{verify_checksum, with_checksum};
use crate::disk::counters::note_sync;
use crate::disk::error::StoreError;
use e2l_core::{BlockId, Group, SignerFile};
use e2l_ledger::{Digest, PublicKey};
use std::fs::File;
use std::io::{self, ErrorKind, Read};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

/// The file's name in a peer's data directory.
const NAME: &str = "signer";
const VERSION: u8 = 1;
const SECTOR_BYTES: u64 = 512;
const REMEDY: &str =
    "so this peer does not know what its key has signed: replace the peer with `e2l peer replace`";

/// A stored Raft [`Group`]: its epoch, and the height and digest of the block that opened it.
pub(crate) type GroupRecord = (u64, u64, Digest);
/// The file's record: format version, signing key, highest signed block, Raft group, and whether the key is
/// retired. The record's size is fixed, so zeros stand for "none".
type Record = (u8, PublicKey, (u64, Digest), GroupRecord, bool);

/// The open signer file of one key.
#[derive(Debug)]
pub struct SignerStore {
    path: PathBuf,
    file: File,
    key: PublicKey,
    content: SignerFile,
}

impl SignerStore {
    /// Opens the signer file in a data directory. The caller must have the ledger open, because the ledger's
    /// lock also protects this file.
    ///
    /// # Errors
    /// The file is missing or damaged, cannot be read, has an unknown version, or belongs to another key.
    pub fn open(data_dir: &Path, key: PublicKey) -> Result<Self, StoreError> {
        let (path, mut bytes) = (data_dir.join(NAME), Vec::new());
        let opened = File::options().read(true).write(true).open(&path);
        let file = opened.map_err(|error| failed(&path, &error))?;
        let read = (&file).take(SECTOR_BYTES).read_to_end(&mut bytes);
        read.map_err(|error| failed(&path, &error))?;
        match decode(&bytes, key) {
            Ok(content) => Ok(Self {
                path,
                file,
                key,
                content,
            }),
            Err(why) => Err(StoreError::SignerFile { path, why }),
        }
    }

    /// Returns the file's current content.
    pub fn content(&self) -> SignerFile {
        self.content
    }

    /// Overwrites the file's content. Durable on return.
    ///
    /// # Errors
    /// The file cannot be written or synced. The peer must then not sign or vote on the basis of the new
    /// content.
    pub fn save(&mut self, content: SignerFile) -> Result<(), StoreError> {
        self.write(content).map_err(|error| failed(&self.path, &error))?;
        self.content = content;
        Ok(())
    }

    fn write(&self, content: SignerFile) -> io::Result<()> {
        let signed = content.signed.map(|block| (block.height, block.digest));
        let (signed, group) = (signed.unwrap_or_default(), content.group.map(group_record));
        let record: Record = (
            VERSION,
            self.key,
            signed,
            group.unwrap_or_default(),
            content.is_retired,
        );
        self.file
            .write_all_at(&with_checksum(NAME, &[], &borsh::to_vec(&record)?), 0)?;
        note_sync();
        self.file.sync_data()
    }
}

pub(crate) fn group_record(group: Group) -> GroupRecord {
    (group.epoch, group.opened_by.height, group.opened_by.digest)
}

pub(crate) fn group_of((epoch, height, digest): GroupRecord) -> Group {
    let opened_by = BlockId { height, digest };
    Group { epoch, opened_by }
}

fn decode(bytes: &[u8], key: PublicKey) -> Result<SignerFile, String> {
    if bytes.is_empty() {
        return Ok(SignerFile::default());
    }
    let content = verify_checksum(NAME, &[], bytes).ok_or_else(|| format!("it is damaged, {REMEDY}"))?;
    match borsh::from_slice::<Record>(content) {
        Ok((VERSION, owner, (height, digest), group, is_retired)) if owner == key => Ok(SignerFile {
            signed: (height > 0).then_some(BlockId { height, digest }),
            group: (group != GroupRecord::default()).then(|| group_of(group)),
            is_retired,
        }),
        Ok((VERSION, owner, ..)) => Err(format!(
            "it belongs to the signing key {owner}: check `signing_key` and `data_dir` in peer.toml. A new peer needs the data \
             directory that was created with its key"
        )),
        _ => Err("another release has written it: use that release".to_owned()),
    }
}

fn failed(path: &Path, error: &io::Error) -> StoreError {
    let why = match error.kind() {
        ErrorKind::NotFound => {
            format!("it is missing, {REMEDY}")
        }
        _ => format!("{error}; check its owner, the disk and the free space"),
    };
    let path = path.to_owned();
    StoreError::SignerFile { path, why }
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: PublicKey = PublicKey([1; 32]);

    fn promises() -> SignerFile {
        SignerFile {
            signed: Some(BlockId {
                height: 7,
                digest: Digest([2; 32]),
            }),
            group: Some(group_of((0, 0, Digest([4; 32])))),
            is_retired: true,
        }
    }

    #[test]
    fn what_was_saved_is_read_again_and_only_for_its_key() {
        let dir = tempfile::tempdir().unwrap();
        let open = |key| SignerStore::open(dir.path(), key);
        assert!(open(KEY).unwrap_err().to_string().contains("it is missing"));
        std::fs::write(dir.path().join(NAME), []).unwrap();
        assert_eq!(open(PublicKey([3; 32])).unwrap().content(), SignerFile::default());
        for content in [SignerFile::default(), promises()] {
            open(KEY).unwrap().save(content).unwrap();
            assert_eq!(open(KEY).unwrap().content(), content);
        }
        let refused = open(PublicKey([3; 32])).unwrap_err().to_string();
        assert!(refused.contains("belongs to the signing key"), "{refused}");
    }

    #[test]
    fn no_altered_or_shortened_record_is_taken() {
        let dir = tempfile::tempdir().unwrap();
        std::fs::write(dir.path().join(NAME), []).unwrap();
        let mut store = SignerStore::open(dir.path(), KEY).unwrap();
        store.save(promises()).unwrap();
        let whole = std::fs::read(&store.path).unwrap();
        for at in 0..whole.len() {
            let mut altered = whole.clone();
            altered[at] ^= 1;
            for bytes in [&altered[..], &whole[..at.max(1)]] {
                std::fs::write(&store.path, bytes).unwrap();
                let refused = SignerStore::open(dir.path(), KEY).unwrap_err().to_string();
                assert!(refused.contains("e2l peer replace"), "{refused}");
            }
        }
    }
}
