//! Fakes the system clock of a child process.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::path::PathBuf;
use std::process::Command;

/// The source of a library that `LD_PRELOAD` loads into the process. libfaketime cannot be used, because it
/// deadlocks with jemalloc.
const SOURCE: &str = include_str!("host_clock.c");

/// A fake system clock for processes that are started with [`HostClock::environment`]. Their monotonic clock
/// is not affected.
pub struct HostClock {
    directory: tempfile::TempDir,
    setting: File,
}

impl HostClock {
    /// Creates a clock that shows the true time.
    ///
    /// # Panics
    /// There is no C compiler.
    pub fn new() -> Self {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let source = directory.path().join("host_clock.c");
        std::fs::write(&source, SOURCE).expect("it can be written");
        let clock = Self {
            setting: File::create(directory.path().join("ahead")).expect("a file"),
            directory,
        };
        let compiled = Command::new("cc")
            .args(["-shared", "-fPIC", "-O1", "-o"])
            .arg(clock.library())
            .arg(&source)
            .status();
        assert!(compiled.expect("cc runs").success(), "{SOURCE}");
        clock.set(0);
        clock
    }

    /// Sets the clock `seconds` ahead of the true time.
    pub fn set(&self, seconds: i64) {
        // Overwrite the file in place, because the process has mapped it into memory.
        let written = self.setting.write_all_at(&seconds.to_ne_bytes(), 0);
        written.expect("it can be written");
    }

    /// Returns the environment variables that make a process use this clock.
    pub fn environment(&self) -> Vec<(&'static str, String)> {
        let ahead = self.directory.path().join("ahead");
        vec![
            ("LD_PRELOAD", self.library().display().to_string()),
            ("E2L_CLOCK_AHEAD", ahead.display().to_string()),
        ]
    }

    fn library(&self) -> PathBuf {
        self.directory.path().join("host_clock.so")
    }
}

impl Default for HostClock {
    fn default() -> Self {
        Self::new()
    }
}
