//! The signer file: the highest block that a peer's key may have signed. It lies outside both databases, so it survives their loss.
//!
//! It has one record, which is overwritten in place. The record is smaller than a sector, so a crash leaves the old or the new one.
//! PostgreSQL keeps `pg_control` in the same way.

use crate::error::StoreError;
use crate::seal::{seal, unseal};
use crate::syncs::note_sync;
use e2l_ledger::{Digest, PublicKey};
use std::fs::File;
use std::io::{self, ErrorKind, Read};
use std::os::unix::fs::FileExt;
use std::path::{Path, PathBuf};

/// The file's name in a peer's data directory.
const NAME: &str = "signer";
const VERSION: u8 = 1;
const SECTOR_BYTES: u64 = 512;

/// Version, key, height and header digest. Height 0 means that the key has signed nothing.
type Record = (u8, PublicKey, u64, Digest);

/// The open signer file of one key.
#[derive(Debug)]
pub struct SignerStore {
    path: PathBuf,
    file: File,
    key: PublicKey,
    signed: Option<(u64, Digest)>,
}

impl SignerStore {
    /// Opens the signer file in a data directory, or creates it. The caller must have the ledger open, whose lock covers this file too.
    ///
    /// # Errors
    /// It cannot be read or created, is damaged, has an unknown version, or belongs to another key.
    pub fn open(data_dir: &Path, key: PublicKey) -> Result<Self, StoreError> {
        let path = data_dir.join(NAME);
        let open = || File::options().read(true).write(true).open(&path);
        let file = match open() {
            Err(error) if error.kind() == ErrorKind::NotFound => create(data_dir, key).and_then(|()| open()),
            opened => opened,
        };
        let (file, mut bytes) = (file.map_err(|error| failed(&path, &error))?, Vec::new());
        let read = (&file).take(SECTOR_BYTES).read_to_end(&mut bytes);
        read.map_err(|error| failed(&path, &error))?;
        match decode(&bytes, key) {
            Ok(signed) => Ok(Self {
                path,
                file,
                key,
                signed,
            }),
            Err(why) => Err(StoreError::SignerFile { path, why }),
        }
    }

    /// Height and header digest of the highest block that the key may have signed.
    pub fn signed(&self) -> Option<(u64, Digest)> {
        self.signed
    }

    /// Replaces that block. Durable on return.
    ///
    /// # Errors
    /// The file cannot be written or synced. The key must not sign that block then.
    pub fn save(&mut self, signed: Option<(u64, Digest)>) -> Result<(), StoreError> {
        write(&self.file, self.key, signed).map_err(|error| failed(&self.path, &error))?;
        self.signed = signed;
        Ok(())
    }
}

fn create(data_dir: &Path, key: PublicKey) -> io::Result<()> {
    let temporary = data_dir.join(format!("{NAME}.new"));
    write(&File::create(&temporary)?, key, None)?;
    std::fs::rename(temporary, data_dir.join(NAME))?;
    File::open(data_dir)?.sync_all()
}

fn write(file: &File, key: PublicKey, signed: Option<(u64, Digest)>) -> io::Result<()> {
    let (height, header) = signed.unwrap_or_default();
    let record: Record = (VERSION, key, height, header);
    file.write_all_at(&seal(NAME, &[], &borsh::to_vec(&record)?), 0)?;
    note_sync();
    file.sync_data()
}

fn decode(bytes: &[u8], key: PublicKey) -> Result<Option<(u64, Digest)>, String> {
    let content = unseal(NAME, &[], bytes).ok_or(
        "it is damaged, so this peer does not know what its key has signed: replace the peer with `e2l peer replace`",
    )?;
    match borsh::from_slice::<Record>(content) {
        // A start with a wrong key must not claim the file.
        Ok((VERSION, _, 0, _)) => Ok(None),
        Ok((VERSION, owner, height, header)) if owner == key => Ok(Some((height, header))),
        Ok((VERSION, owner, ..)) => Err(format!(
            "it belongs to the signing key {owner}: check `signing_key` and `data_dir` in peer.toml. A new peer needs an empty data directory"
        )),
        _ => Err("another release has written it: use that release".to_owned()),
    }
}

fn failed(path: &Path, error: &io::Error) -> StoreError {
    StoreError::SignerFile {
        path: path.to_owned(),
        why: format!("{error}; check its owner, the disk and the free space"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEY: PublicKey = PublicKey([1; 32]);

    #[test]
    fn what_was_saved_is_read_again_and_only_for_its_key() {
        let dir = tempfile::tempdir().unwrap();
        let open = |key| SignerStore::open(dir.path(), key);
        assert_eq!(open(PublicKey([3; 32])).unwrap().signed(), None);
        for signed in [None, Some((7, Digest([2; 32])))] {
            open(KEY).unwrap().save(signed).unwrap();
            assert_eq!(open(KEY).unwrap().signed(), signed);
        }
        let refused = open(PublicKey([3; 32])).unwrap_err().to_string();
        assert!(refused.contains("belongs to the signing key"), "{refused}");
    }

    #[test]
    fn no_altered_or_shortened_file_is_taken() {
        let dir = tempfile::tempdir().unwrap();
        let mut store = SignerStore::open(dir.path(), KEY).unwrap();
        store.save(Some((7, Digest([2; 32])))).unwrap();
        let whole = std::fs::read(&store.path).unwrap();
        for at in 0..whole.len() {
            let mut altered = whole.clone();
            altered[at] ^= 1;
            for bytes in [&altered[..], &whole[..at]] {
                std::fs::write(&store.path, bytes).unwrap();
                let refused = SignerStore::open(dir.path(), KEY).unwrap_err().to_string();
                assert!(refused.contains("e2l peer replace"), "{refused}");
            }
        }
    }
}
