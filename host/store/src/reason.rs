//! Why a database or a file could not be used, and what that proves. Whether files are damaged is judged here alone: what
//! is damaged is set aside and replaced, so an error that may pass must never be taken for damage.

use nix::sys::statvfs::statvfs;
use rocksdb::ErrorKind;
use std::fmt;
use std::io;
use std::path::Path;

/// What RocksDB or the system said, and what kind of failure it is.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reason {
    text: String,
    cause: Cause,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Cause {
    /// What is on the disk is not what was written, or a file of the database is not there any more.
    Damage,
    /// Somebody else has the database open.
    InUse,
    /// This process has too many files open, or the system has.
    Descriptors,
    Space,
    Memory,
    Permission,
    /// It is on a disk that is not there.
    NotMounted,
    /// Anything else, such as a disk that cannot be read.
    Other,
}

/// How the C library names errors that say nothing about the content of files. RocksDB passes its words on.
const OF_THE_SYSTEM: [(&str, Cause); 7] = [
    ("Too many open files", Cause::Descriptors),
    ("No space left on device", Cause::Space),
    ("Disk quota exceeded", Cause::Space),
    ("Cannot allocate memory", Cause::Memory),
    ("Permission denied", Cause::Permission),
    ("Operation not permitted", Cause::Permission),
    ("Read-only file system", Cause::Permission),
];

/// What RocksDB begins with when a file is not there.
const NO_SUCH_FILE: &str = "IO error: No such file or directory";

impl Cause {
    fn of_the_system(text: &str) -> Option<Self> {
        let known = OF_THE_SYSTEM.iter().find(|(words, _)| text.contains(words));
        known.map(|(_, cause)| *cause)
    }
}

impl Reason {
    /// What RocksDB says about the database in `dir`.
    pub(crate) fn of_database(error: &rocksdb::Error, dir: &Path) -> Self {
        let text = error.to_string();
        let cause = match Cause::of_the_system(&text) {
            Some(cause) => cause,
            None if text.contains("/LOCK: ") => Cause::InUse,
            None if error.kind() == ErrorKind::Corruption => Cause::Damage,
            // A file that the database lists is gone. Not so when the whole directory was moved away.
            None if text.starts_with(NO_SUCH_FILE) && dir.join("CURRENT").exists() => Cause::Damage,
            None => Cause::Other,
        };
        Self { text, cause }.with_free_space(dir)
    }

    /// What the system says about a file in `dir`. It never proves damage.
    pub(crate) fn of_file(error: &io::Error, dir: &Path) -> Self {
        if let Some(text) = nowhere(dir) {
            let cause = Cause::NotMounted;
            return Self { text, cause };
        }
        let text = error.to_string();
        let cause = Cause::of_the_system(&text).unwrap_or(Cause::Other);
        Self { text, cause }.with_free_space(dir)
    }

    /// Something that is no damage, in own words.
    pub(crate) fn other(text: impl Into<String>) -> Self {
        Self {
            text: text.into(),
            cause: Cause::Other,
        }
    }

    /// Damage that RocksDB does not notice itself.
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

    /// The same, with what was being done before it.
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

    /// Whether files are not what was written, so that trying again is of no use.
    pub fn proves_damage(&self) -> bool {
        self.cause == Cause::Damage
    }

    /// Whether the same may succeed once somebody has seen to the system: more files, space, memory or rights.
    pub(crate) fn may_pass(&self) -> bool {
        !matches!(self.cause, Cause::Damage | Cause::Other)
    }

    /// What to do.
    pub(crate) fn advice(&self) -> &'static str {
        match self.cause {
            Cause::Damage => "its files are damaged: see docs/how-to/recovery.md",
            Cause::InUse => "another process has it open: stop that one",
            Cause::Descriptors => {
                "raise the number of files that the peer may open (`ulimit -n`, or LimitNOFILE in its systemd unit)"
            }
            Cause::Space => "free some space on its disk (docs/how-to/found.md says what a peer needs)",
            Cause::Memory => "give the machine more memory, or end what takes it",
            Cause::Permission => "let the user that the peer runs as own and write all files there",
            Cause::NotMounted => "mount the disk that it is on, or make the directory there",
            Cause::Other => "nothing shows that its files are damaged: check the disk and the system's log",
        }
    }
}

/// The link on the way to a directory that leads nowhere. What the system says of it is that there is a file.
fn nowhere(dir: &Path) -> Option<String> {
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
