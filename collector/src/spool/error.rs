//! The errors of a spool.

use std::io;
use std::path::PathBuf;

/// Why the spool cannot be used.
#[derive(Debug, thiserror::Error)]
pub enum SpoolError {
    /// A file operation failed.
    #[error("cannot {what} {path}: {source}; check the disk and the owner, then start the collector again")]
    Io {
        /// The operation that failed.
        what: &'static str,
        /// The file.
        path: PathBuf,
        /// The operating system's error.
        source: io::Error,
    },
    /// The disk has no room.
    #[error("the disk of {path} is full: make room, the collector goes on by itself")]
    Full {
        /// The file.
        path: PathBuf,
    },
    /// A new incarnation needs a copy of all waiting events, and the disk has no room for it. The spool can
    /// still be used.
    #[error(
        "the waiting events must be recorded anew, and the disk has no room for that: free as much space as {0} takes"
    )]
    NoRoomForCopy(PathBuf),
    /// Another collector holds the spool's lock.
    #[error("the spool {0} is in use by another collector: give every collector a spool of its own")]
    Locked(PathBuf),
    /// A file of the spool is damaged.
    #[error(
        "the spool is damaged in {path} at byte {offset}: {why}; restore it, or move the directory away: the \
         collector then opens a new incarnation and records a gap"
    )]
    Corrupt {
        /// The file.
        path: PathBuf,
        /// Offset of the damage in the file, in bytes.
        offset: u64,
        /// What is wrong.
        why: String,
    },
    /// The spool has a format that this release cannot read.
    #[error(
        "the spool's file {path} has format {found}, and event2ledger {release} reads format {own}: run the collector that wrote it \
         until its events are on the ledger, then move the spool away",
        release = env!("CARGO_PKG_VERSION")
    )]
    Format {
        /// The file.
        path: PathBuf,
        /// The file's format version.
        found: String,
        /// The format version of this release.
        own: String,
    },
    /// The spool belongs to another collector or network.
    #[error("the spool {path} belongs to {found}, this collector is {expected}: correct `spool_dir`")]
    Foreign {
        /// The directory.
        path: PathBuf,
        /// The collector and network that the spool belongs to.
        found: String,
        /// This collector and its network.
        expected: String,
    },
}

impl SpoolError {
    /// Returns a closure for `map_err` that adds the operation and the path.
    pub(crate) fn io(what: &'static str, path: &std::path::Path) -> impl FnOnce(io::Error) -> Self {
        let path = path.to_owned();
        move |source| Self::Io { what, path, source }
    }

    /// Returns whether a full disk has caused this error.
    pub(super) fn is_lack_of_room(&self) -> bool {
        match self {
            Self::Io { source, .. } => is_full(source),
            other => matches!(other, Self::Full { .. }),
        }
    }

    /// Like [`Self::io`], but turns "no space left" into [`Self::Full`].
    pub(super) fn writing(what: &'static str, path: &std::path::Path) -> impl FnOnce(io::Error) -> Self {
        let path = path.to_owned();
        move |source| match is_full(&source) {
            true => Self::Full { path },
            false => Self::Io { what, path, source },
        }
    }
}

fn is_full(error: &io::Error) -> bool {
    matches!(
        error.kind(),
        io::ErrorKind::StorageFull | io::ErrorKind::QuotaExceeded
    )
}
