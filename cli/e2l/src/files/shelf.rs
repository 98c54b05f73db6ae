//! The on-disk cache of contracts' logs that have already been verified.

use crate::files::user_dir::cache_dir;
use e2l_ledger::Digest;
use e2l_reader::VerifiedCache;
use std::io::Write;
use std::path::PathBuf;

/// A [`VerifiedCache`] in the user's cache directory, for one contract of one network.
#[derive(Clone)]
pub struct CacheShelf(Option<PathBuf>);

impl CacheShelf {
    /// Opens the cache. If its directory cannot be created, nothing is cached.
    pub fn new(network: &Digest, chaincode: &str) -> Self {
        Self(cache_dir(&format!("usage/{network}/{chaincode}")))
    }
}

impl VerifiedCache for CacheShelf {
    fn get(&self, name: &str) -> Option<Vec<u8>> {
        let bytes = std::fs::read(self.0.as_ref()?.join(name)).ok()?;
        let (checksum, packed) = bytes.split_first_chunk::<32>()?;
        (*checksum == checksum_of(packed)).then_some(())?;
        lz4_flex::block::decompress_size_prepended(packed).ok()
    }

    fn put(&self, name: &str, content: &[u8]) {
        let Some(directory) = &self.0 else { return };
        let write = || {
            let packed = lz4_flex::block::compress_prepend_size(content);
            let mut file = tempfile::NamedTempFile::new_in(directory)?;
            file.write_all(&checksum_of(&packed))?;
            file.write_all(&packed)?;
            file.persist(directory.join(name)).map_err(|error| error.error)?;
            Ok(())
        };
        if let Err(error) = write() {
            let error: std::io::Error = error;
            tracing::info!(directory = %directory.display(), %error, "what was read is not kept");
        }
    }
}

#[expect(
    clippy::disallowed_methods,
    reason = "a checksum of a file that nobody else reads"
)]
fn checksum_of(content: &[u8]) -> [u8; 32] {
    *blake3::hash(content).as_bytes()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_damaged_file_is_as_none() {
        let directory = tempfile::tempdir().unwrap();
        let shelf = CacheShelf(Some(directory.path().to_owned()));
        assert_eq!(shelf.get("day"), None);
        shelf.put("day", b"content");
        assert_eq!(shelf.get("day").as_deref(), Some(&b"content"[..]));
        let path = directory.path().join("day");
        let mut bytes = std::fs::read(&path).unwrap();
        let last = bytes.len() - 1;
        bytes[last] ^= 1;
        std::fs::write(&path, bytes).unwrap();
        assert_eq!(shelf.get("day"), None);
    }
}
