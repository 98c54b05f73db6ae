//! A spool's directory, locked against other collectors.

use super::error::SpoolError;
use std::fs::{DirBuilder, File, OpenOptions, TryLockError};
use std::io;
use std::os::unix::fs::{DirBuilderExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;

/// A directory and the lock on it.
#[derive(Debug)]
pub struct Directory {
    path: PathBuf,
    lock: Arc<File>,
}

/// Number of attempts to take the lock. The previous holder may still be exiting, or may have forked a child
/// that briefly inherits the lock.
const TRIES: u32 = 20;
const BETWEEN_TRIES: Duration = Duration::from_millis(50);

impl Directory {
    /// Returns the free bytes of the directory's disk, or `None` if the file system does not report them.
    pub(super) fn free_bytes(&self) -> Option<u64> {
        let disk = nix::sys::statvfs::statvfs(self.path()).ok()?;
        (disk.blocks() > 0).then(|| disk.blocks_available().saturating_mul(disk.fragment_size()))
    }

    /// Creates the directory if necessary, and locks it.
    ///
    /// # Errors
    /// The directory cannot be created, or another collector holds the lock.
    pub fn lock(path: &Path) -> Result<Self, SpoolError> {
        let made = DirBuilder::new().recursive(true).mode(0o700).create(path);
        made.map_err(|error| dangling_link(path).unwrap_or(error))
            .map_err(SpoolError::io("create", path))?;
        let file = path.join("lock");
        let lock = OpenOptions::new()
            .create(true)
            .truncate(false)
            .write(true)
            .mode(0o600)
            .open(&file);
        let lock = lock.map_err(SpoolError::io("open", &file))?;
        for _ in 0..TRIES {
            match lock.try_lock() {
                Ok(()) => {
                    return Ok(Self {
                        path: path.to_owned(),
                        lock: Arc::new(lock),
                    });
                }
                Err(TryLockError::WouldBlock) => std::thread::sleep(BETWEEN_TRIES),
                Err(TryLockError::Error(source)) => return Err(SpoolError::io("lock", &file)(source)),
            }
        }
        Err(SpoolError::Locked(path.to_owned()))
    }

    /// Returns another handle to the directory, which shares the lock.
    pub fn share(&self) -> Self {
        Self {
            path: self.path.clone(),
            lock: Arc::clone(&self.lock),
        }
    }

    /// Returns the directory's path.
    pub fn path(&self) -> &Path {
        &self.path
    }
}

/// Returns a clear error if the path contains a dangling symbolic link. The operating system only reports
/// "file exists".
fn dangling_link(path: &Path) -> Option<io::Error> {
    let link = path
        .ancestors()
        .find(|path| path.is_symlink() && path.try_exists().is_ok_and(|there| !there))?;
    let target = std::fs::read_link(link).ok()?;
    let (link, target) = (link.display(), target.display());
    Some(io::Error::other(format!(
        "{link} is a link to {target}, which is not there: mount the disk that it is on"
    )))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_to_a_disk_that_is_not_mounted_is_named() {
        let root = tempfile::tempdir().unwrap();
        let (spool, disk) = (root.path().join("spool"), root.path().join("disk"));
        std::os::unix::fs::symlink(&disk, &spool).unwrap();
        let said = Directory::lock(&spool).unwrap_err().to_string();
        let expected = format!(
            "{} is a link to {}, which is not there",
            spool.display(),
            disk.display()
        );
        assert!(said.contains(&expected), "{said}");
        std::fs::create_dir(disk).unwrap();
        Directory::lock(&spool).unwrap();
    }
}
