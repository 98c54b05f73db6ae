//! Atomic, durable file writes.

use crate::error::IdentityError;
use std::fs::{File, OpenOptions};
use std::io::{self, Write};
use std::os::unix::fs::OpenOptionsExt;
use std::path::{Path, PathBuf};

/// Atomically creates a file with mode 0600. Never overwrites an existing file.
///
/// # Errors
/// The file exists, or cannot be written.
pub fn write_secret(path: &Path, content: &[u8]) -> Result<(), IdentityError> {
    write(path, content, 0o600)
}

/// Atomically creates a file with mode 0644. Never overwrites an existing file.
///
/// # Errors
/// The file exists, or cannot be written.
pub fn write_public(path: &Path, content: &[u8]) -> Result<(), IdentityError> {
    write(path, content, 0o644)
}

fn write(path: &Path, content: &[u8], mode: u32) -> Result<(), IdentityError> {
    create(path, content, mode).map_err(|source| IdentityError::Write {
        path: path.to_owned(),
        source,
    })
}

/// Atomically creates or replaces a file with the given mode. A reader sees either all of the old content or
/// all of the new.
///
/// # Errors
/// The file cannot be written.
pub fn replace_file(path: &Path, content: &[u8], mode: u32) -> Result<(), IdentityError> {
    let replaced = beside(path, content, mode).and_then(|temporary| std::fs::rename(temporary, path));
    replaced
        .and_then(|()| File::open(parent(path))?.sync_all())
        .map_err(|source| IdentityError::Write {
            path: path.to_owned(),
            source,
        })
}

fn parent(path: &Path) -> &Path {
    path.parent()
        .filter(|parent| !parent.as_os_str().is_empty())
        .unwrap_or(Path::new("."))
}

/// Writes a temporary file and hard-links it into place, which fails if the target exists.
fn create(path: &Path, content: &[u8], mode: u32) -> io::Result<()> {
    std::fs::create_dir_all(parent(path))?;
    let temporary = beside(path, content, mode)?;
    let placed = std::fs::hard_link(&temporary, path);
    std::fs::remove_file(&temporary)?;
    placed?;
    File::open(parent(path))?.sync_all()
}

/// Writes and syncs a temporary file in the target's directory, and returns its path.
fn beside(path: &Path, content: &[u8], mode: u32) -> io::Result<PathBuf> {
    let name = path
        .file_name()
        .ok_or(io::ErrorKind::InvalidInput)?
        .to_string_lossy();
    let temporary = parent(path).join(format!(".{name}.{}.new", std::process::id()));
    // Remove a temporary file that a crash has left. In a container, process ids repeat, so its name can be
    // the same.
    let _ = std::fs::remove_file(&temporary);
    let mut file = OpenOptions::new()
        .write(true)
        .create_new(true)
        .mode(mode)
        .open(&temporary)?;
    if let Err(error) = file.write_all(content).and_then(|()| file.sync_all()) {
        std::fs::remove_file(&temporary)?;
        return Err(error);
    }
    Ok(temporary)
}
