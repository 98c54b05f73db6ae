//! Classifies failures of RocksDB and the operating system. Only this module decides whether a failure means
//! that the database is damaged. A damaged database is moved away and replaced, so a transient error must
//! never count as damage.

use nix::sys::statvfs::statvfs;
use rocksdb::ErrorKind;
use std::fmt;
use std::io;
use std::path::Path;

/// The message of a failure in RocksDB or the operating system, and its classified cause.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reason {
    text: String,
    cause: Cause,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Cause {
    /// Data on disk is corrupt, or a file of the database is missing.
    Damage,
    /// Somebody else has the database open.
    InUse,
    /// This process has too many files open, or the system has.
    Descriptors,
    Space,
    Memory,
    Permission,
    /// The path leads through a dangling link, probably to a disk that is not mounted.
    NotMounted,
    /// Anything else, such as a disk that cannot be read.
    Other,
}

/// The C library's messages for errors that are no sign of damage. RocksDB quotes them in its own messages.
const SYSTEM_ERRORS: [(&str, Cause); 7] = [
    ("Too many open files", Cause::Descriptors),
    ("No space left on device", Cause::Space),
    ("Disk quota exceeded", Cause::Space),
    ("Cannot allocate memory", Cause::Memory),
    ("Permission denied", Cause::Permission),
    ("Operation not permitted", Cause::Permission),
    ("Read-only file system", Cause::Permission),
];

/// The start of RocksDB's message for a missing file.
const NO_SUCH_FILE: &str = "IO error: No such file or directory";

impl Cause {
    fn of_the_system(text: &str) -> Option<Self> {
        let known = SYSTEM_ERRORS.iter().find(|(words, _)| text.contains(words));
        known.map(|(_, cause)| *cause)
    }
}

impl Reason {
    /// Classifies an error of RocksDB about the database in `dir`.
    pub(crate) fn of_database(error: &rocksdb::Error, dir: &Path) -> Self {
        let text = error.to_string();
        let cause = match Cause::of_the_system(&text) {
            Some(cause) => cause,
            None if text.contains("/LOCK: ") => Cause::InUse,
            None if error.kind() == ErrorKind::Corruption => Cause::Damage,
            // A file that the database lists is missing. That counts as damage only if `CURRENT` exists:
            // otherwise the whole directory may just have been moved.
            None if text.starts_with(NO_SUCH_FILE) && dir.join("CURRENT").exists() => Cause::Damage,
            None => Cause::Other,
        };
        Self { text, cause }.with_free_space(dir)
    }

    /// Classifies an I/O error about a file in `dir`. It never counts as damage.
    pub(crate) fn of_file(error: &io::Error, dir: &Path) -> Self {
        if let Some(text) = dangling_link(dir) {
            let cause = Cause::NotMounted;
            return Self { text, cause };
        }
        let text = error.to_string();
        let cause = Cause::of_the_system(&text).unwrap_or(Cause::Other);
        Self { text, cause }.with_free_space(dir)
    }

    /// Creates a reason with this text that is no sign of damage.
    pub(crate) fn other(text: impl Into<String>) -> Self {
        Self {
            text: text.into(),
            cause: Cause::Other,
        }
    }

    /// Creates a reason for damage that RocksDB does not detect itself.
    pub(crate) fn damage(text: String) -> Self {
        Self {
            text,
            cause: Cause::Damage,
        }
    }

    /// Another process has the database open.
    pub(crate) fn in_use() -> Self {
        Self {
            text: "a peer holds its lock".to_owned(),
            cause: Cause::InUse,
        }
    }

    /// Prefixes the text with the operation that failed.
    pub(crate) fn during(self, what: &str) -> Self {
        Self {
            text: format!("{what}: {}", self.text),
            ..self
        }
    }

    fn with_free_space(mut self, dir: &Path) -> Self {
        if self.cause == Cause::Space
            && let Ok(disk) = statvfs(dir)
        {
            let free = disk.blocks_available() * disk.fragment_size() / 1_000_000;
            self.text = format!("{} ({free} MB are free there)", self.text);
        }
        self
    }

    /// Returns whether the files are damaged, so that retrying is useless.
    pub fn proves_damage(&self) -> bool {
        self.cause == Cause::Damage
    }

    /// Returns whether a retry may succeed once an operator has freed the lock, or provided file descriptors,
    /// space, memory or permissions.
    pub(crate) fn is_transient(&self) -> bool {
        !matches!(self.cause, Cause::Damage | Cause::Other)
    }

    /// Returns the advice for the operator.
    pub(crate) fn advice(&self) -> &'static str {
        match self.cause {
            Cause::Damage => "its files are damaged: see docs/how-to/recovery.md",
            Cause::InUse => "another process has it open: stop that one",
            Cause::Descriptors => {
                "raise the number of files that the peer may open (`ulimit -n`, or LimitNOFILE in its systemd unit)"
            }
            Cause::Space => "free some space on its disk (docs/how-to/found.md says what a peer needs)",
            Cause::Memory => "give the machine more memory, or stop other processes",
            Cause::Permission => "let the user that the peer runs as own and write all files there",
            Cause::NotMounted => "mount the disk that it is on, or make the directory there",
            Cause::Other => "nothing shows that its files are damaged: check the disk and the system's log",
        }
    }
}

/// Describes a dangling symbolic link on the path to `dir`, if there is one. The system's own error would
/// only say that a file exists.
fn dangling_link(dir: &Path) -> Option<String> {
    let link = dir
        .ancestors()
        .find(|path| path.is_symlink() && path.try_exists().is_ok_and(|there| !there))?;
    let target = std::fs::read_link(link).ok()?;
    Some(format!(
        "{} is a link to {}, which is not there",
        link.display(),
        target.display()
    ))
}

impl fmt::Display for Reason {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text)
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rocksdb::{DB, Options};

    fn fail(dir: &Path) -> Reason {
        let error = DB::open(&Options::default(), dir).expect_err("it does not open");
        Reason::of_database(&error, dir)
    }

    #[test]
    fn only_what_the_files_show_is_damage() {
        let dir = tempfile::tempdir().unwrap();
        assert!(!fail(dir.path()).proves_damage(), "there is no database");
        let mut options = Options::default();
        options.create_if_missing(true);
        let open = DB::open(&options, dir.path()).unwrap();
        let in_use = fail(dir.path());
        assert_eq!(in_use.cause, Cause::InUse, "{in_use}");
        drop(open);
        for file in std::fs::read_dir(dir.path()).unwrap() {
            let path = file.unwrap().path();
            if path.to_string_lossy().contains("MANIFEST") {
                std::fs::rename(&path, dir.path().join("away")).unwrap();
                assert!(fail(dir.path()).proves_damage(), "a file is gone");
                std::fs::write(&path, b"nothing of use").unwrap();
                assert!(fail(dir.path()).proves_damage(), "a file has another content");
            }
        }
    }

    #[test]
    fn a_link_to_a_disk_that_is_not_mounted_is_named() {
        let dir = tempfile::tempdir().unwrap();
        let (data, disk) = (dir.path().join("data"), dir.path().join("disk"));
        std::os::unix::fs::symlink(&disk, &data).unwrap();
        let fail = || {
            std::fs::create_dir_all(data.join("ledger"))
                .map_err(|error| Reason::of_file(&error, &data.join("ledger")))
        };
        let reason = fail().unwrap_err();
        let expected = format!(
            "{} is a link to {}, which is not there",
            data.display(),
            disk.display()
        );
        assert_eq!(reason.to_string(), expected);
        assert!(reason.advice().contains("mount") && !reason.proves_damage());
        std::fs::create_dir(disk).unwrap();
        fail().unwrap();
    }

    #[test]
    fn errors_of_the_system_say_what_to_do() {
        for (number, cause) in [
            (nix::libc::EMFILE, Cause::Descriptors),
            (nix::libc::ENFILE, Cause::Descriptors),
            (nix::libc::ENOSPC, Cause::Space),
            (nix::libc::ENOMEM, Cause::Memory),
            (nix::libc::EACCES, Cause::Permission),
            (nix::libc::EROFS, Cause::Permission),
            (nix::libc::EIO, Cause::Other),
            (nix::libc::ENOENT, Cause::Other),
        ] {
            let reason = Reason::of_file(&io::Error::from_raw_os_error(number), Path::new("/"));
            assert_eq!(reason.cause, cause, "{reason}");
            assert!(!reason.proves_damage());
        }
    }
}
