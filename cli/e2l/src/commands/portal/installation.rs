//! The directories of a provider alone, as the packages and images lay them out.

use std::fs::{self, File};
use std::io;
use std::os::unix::fs::{MetadataExt, lchown};
use std::path::{Path, PathBuf};

/// The paths below one directory, such as `/var/lib/e2l`. Each daemon's directory belongs to its own user.
pub struct Installation {
    pub keys: PathBuf,
    pub peer: PathBuf,
    pub collector: PathBuf,
    pub portal: PathBuf,
}

impl Installation {
    pub fn at(directory: &Path) -> Self {
        let [keys, peer, collector, portal] =
            ["keys", "peer", "collector", "portal"].map(|name| directory.join(name));
        Self {
            keys,
            peer,
            collector,
            portal,
        }
    }

    /// Returns the network directory, which has the administrator's key.
    pub fn network(&self) -> PathBuf {
        self.keys.join("network")
    }

    pub fn portal_settings(&self) -> PathBuf {
        self.portal.join("portal.toml")
    }

    pub fn peer_settings(&self) -> PathBuf {
        self.peer.join("peer.toml")
    }

    /// Returns `true` if the peer has its signing key. A restore installs that last, so a peer without one has never run.
    pub fn peer_can_run(&self) -> bool {
        self.peer
            .join("signing.key")
            .metadata()
            .is_ok_and(|key| key.len() > 0)
    }
}

/// Copies a file or a directory's content, and syncs it. A symbolic link is refused: root must not copy what another user points it to.
pub fn copy(from: &Path, to: &Path) -> io::Result<()> {
    let kind = from.symlink_metadata()?.file_type();
    if kind.is_dir() {
        fs::create_dir_all(to)?;
        for entry in fs::read_dir(from)? {
            let name = entry?.file_name();
            copy(&from.join(&name), &to.join(&name))?;
        }
    } else if kind.is_file() {
        fs::copy(from, to)?;
    } else {
        return Err(io::Error::other(format!("{} is no regular file", from.display())));
    }
    File::open(to)?.sync_all()
}

/// Gives everything below a directory to that directory's owner.
pub fn give_to_owner(directory: &Path) -> io::Result<()> {
    let owner = directory.metadata()?;
    for entry in fs::read_dir(directory)? {
        let entry = entry?;
        let found = entry.metadata()?;
        if found.uid() != owner.uid() {
            lchown(entry.path(), Some(owner.uid()), Some(owner.gid()))?;
        }
        if found.is_dir() {
            give_to_owner(&entry.path())?;
        }
    }
    Ok(())
}
