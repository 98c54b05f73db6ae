//! Runs a program in the background, and captures its output.

use crate::network::wait_until;
use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use std::os::unix::process::CommandExt;
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use tempfile::NamedTempFile;

/// Longest wait for a program's output or exit. It is long because a script may first load images and found a
/// network.
const TIMEOUT: Duration = Duration::from_secs(240);

/// A program that runs in the background. Dropping it kills the program and its children, and prints the end
/// of their output if the test is failing.
pub struct Background {
    child: Child,
    output: NamedTempFile,
}

impl Background {
    /// Starts the command in its own process group.
    pub fn start(command: &mut Command) -> Self {
        let output = NamedTempFile::new().expect("a temporary file");
        let file = || output.as_file().try_clone().expect("a descriptor");
        let command = command
            .process_group(0)
            .stdin(Stdio::null())
            .stdout(file())
            .stderr(file());
        let child = command.spawn().expect("it starts");
        Self { child, output }
    }

    /// Returns the program's standard output and standard error so far.
    pub fn output(&self) -> String {
        String::from_utf8_lossy(&std::fs::read(self.output.path()).expect("its output")).into_owned()
    }

    /// Waits until the program has printed `text`.
    ///
    /// # Panics
    /// The program exits first, or takes too long.
    pub fn wait_for(&mut self, text: &str) {
        wait_until(&format!("it prints `{text}`"), TIMEOUT, || {
            let ended = self.child.try_wait().expect("its status");
            let has_printed = self.output().contains(text);
            assert!(
                has_printed || ended.is_none(),
                "it has ended without printing `{text}`"
            );
            has_printed.then_some(())
        });
    }

    /// Waits until a daemon exits with code 1, and returns its one-line error message.
    ///
    /// # Panics
    /// The daemon keeps running, exits with another code, or prints anything but log lines and one error.
    pub fn failure(mut self) -> String {
        let status = wait_until("it ends", TIMEOUT, || self.child.try_wait().expect("its status"));
        assert_eq!(status.code(), Some(1));
        let output = self.output();
        let lines = output
            .lines()
            .filter(|line| !line.starts_with(|first: char| first.is_ascii_digit()));
        let [line] = Vec::from_iter(lines)[..] else {
            panic!("not one line")
        };
        line.strip_prefix("error: ").expect("an error").to_owned()
    }
}

impl Drop for Background {
    fn drop(&mut self) {
        // Kill the process group only while its leader is not reaped. After that, the group's id could be
        // reused.
        if matches!(self.child.try_wait(), Ok(None)) {
            let _ = killpg(Pid::from_raw(self.child.id().cast_signed()), Signal::SIGKILL);
            let _ = self.child.wait();
        }
        if std::thread::panicking() {
            let output = self.output();
            let lines = Vec::from_iter(output.lines());
            eprintln!(
                "--- the end of a program's output:\n{}",
                lines[lines.len().saturating_sub(40)..].join("\n")
            );
        }
    }
}
