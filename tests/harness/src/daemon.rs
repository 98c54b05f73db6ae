//! Runs a container engine's daemon so that it can be killed and restarted while its containers keep running.

use crate::engine_host::system;
use crate::network::wait_until;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use std::fs::File;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;

/// Longest wait for a daemon to start serving or to exit.
pub(crate) const TIMEOUT: Duration = Duration::from_secs(60);

/// A daemon in its own PID, mount and network namespaces. The first process there is a shell that restarts
/// the daemon when it dies, except after [`kill`](Self::kill). Dropping this value kills all processes in the
/// namespaces.
pub(crate) struct Daemon {
    directory: tempfile::TempDir,
    mark: &'static str,
    tree: Child,
}

impl Daemon {
    /// Starts a daemon with the shell command `command`, in which `$1` is a temporary directory that
    /// `prepare` fills first. `mark` identifies the daemon's process: it must occur in the daemon's command
    /// line, and in that of no other child of the supervising shell.
    pub(crate) fn start(mark: &'static str, command: &str, prepare: impl FnOnce(&Path)) -> Self {
        let directory = tempfile::tempdir().expect("a temporary directory");
        prepare(directory.path());
        let tree = spawn(directory.path(), command);
        let daemon = Self {
            directory,
            mark,
            tree,
        };
        // Until the daemon runs, the namespaces may have no first process yet, or `/proc` may not be mounted
        // in them.
        wait_until("it runs", TIMEOUT, || daemon.process());
        daemon
    }

    /// Returns the daemon's temporary directory.
    pub(crate) fn path(&self) -> &Path {
        self.directory.path()
    }

    /// Kills only the daemon's process. It stays down until [`go_on`](Self::go_on) is called.
    ///
    /// # Panics
    /// The daemon is not running.
    pub(crate) fn kill(&self) {
        std::fs::write(self.hold(), "").expect("a file");
        let process = self.process().expect("it runs");
        kill(process, Signal::SIGKILL).expect("it can be killed");
        wait_until("it is gone", TIMEOUT, || self.process().is_none().then_some(()));
    }

    /// Stops the daemon's process without ending it, or lets it go on.
    pub(crate) fn freeze(&self, frozen: bool) {
        let signal = if frozen { Signal::SIGSTOP } else { Signal::SIGCONT };
        kill(self.process().expect("it runs"), signal).expect("it can be signalled");
    }

    /// Lets the supervising shell restart the daemon after [`kill`](Self::kill).
    ///
    /// # Panics
    /// The daemon was not killed.
    pub(crate) fn go_on(&self) {
        std::fs::remove_file(self.hold()).expect("it was killed");
    }

    /// Returns a command that runs `program` in the daemon's PID, mount and network namespaces.
    pub(crate) fn inside(&self, program: &str) -> Command {
        let tree = self.first_process().expect("the tree runs");
        let mut command = system("nsenter");
        command.args([
            "--target",
            &tree.to_string(),
            "--pid",
            "--mount",
            "--net",
            program,
        ]);
        command
    }

    /// Kills the process that has the id `pid` in the daemon's PID namespace.
    ///
    /// # Panics
    /// There is no such process.
    pub(crate) fn kill_process(&self, pid: i64) {
        let mut command = self.inside("sh");
        let killed = command.args(["-c", &format!("kill -9 {pid}")]).status();
        assert!(
            killed.expect("nsenter runs").success(),
            "process {pid} cannot be killed"
        );
    }

    fn hold(&self) -> PathBuf {
        self.path().join("hold")
    }

    /// Returns the process id of the shell that starts and restarts the daemon.
    fn first_process(&self) -> Option<Pid> {
        children(Pid::from_raw(self.tree.id().cast_signed()))
            .first()
            .copied()
    }

    fn process(&self) -> Option<Pid> {
        // A zombie's command line is empty, so a dead daemon never matches.
        let line = |pid: &Pid| std::fs::read(format!("/proc/{pid}/cmdline")).unwrap_or_default();
        let is_it = |pid: &Pid| {
            String::from_utf8_lossy(&line(pid))
                .replace('\0', " ")
                .contains(self.mark)
        };
        children(self.first_process()?).into_iter().find(is_it)
    }
}

impl Drop for Daemon {
    fn drop(&mut self) {
        if std::thread::panicking() {
            let log = std::fs::read_to_string(self.path().join("log")).unwrap_or_default();
            let lines: Vec<&str> = log.lines().collect();
            eprintln!("--- the end of the log of `{}`:", self.mark);
            lines[lines.len().saturating_sub(10)..]
                .iter()
                .for_each(|line| eprintln!("{line}"));
        }
        // This kills the first process of the PID namespace, and the kernel then kills all others in it.
        let _ = self.tree.kill();
        let _ = self.tree.wait();
    }
}

fn children(of: Pid) -> Vec<Pid> {
    let found = std::fs::read_to_string(format!("/proc/{of}/task/{of}/children")).unwrap_or_default();
    found
        .split_whitespace()
        .filter_map(|pid| pid.parse().ok().map(Pid::from_raw))
        .collect()
}

fn spawn(directory: &Path, command: &str) -> Child {
    let log = File::create(directory.join("log")).expect("a log");
    let script = format!(
        "while :; do while [ -e \"$1/hold\" ]; do sleep 0.05; done; rm -f \"$1/pid\"; {command}; sleep 0.1; done"
    );
    system("setpriv")
        .args([
            "--pdeathsig",
            "KILL",
            "unshare",
            // In a shared network namespace, one container engine would remove another's network setup.
            "--net",
            "--mount",
            "--pid",
            "--fork",
            "--kill-child",
        ])
        .args(["--mount-proc", "sh", "-c", &script, "sh"])
        .arg(directory)
        .stdin(Stdio::null())
        .stdout(log.try_clone().expect("a log"))
        .stderr(log)
        .spawn()
        .expect("setpriv runs")
}

/// Returns why this machine cannot run a [`Daemon`], or `None` if it can. `programs` are further programs
/// that must be installed.
pub(crate) fn why_not(programs: &[&str]) -> Option<String> {
    let own = std::fs::metadata("/proc/self").map(|process| process.uid());
    if own.ok() != Some(0) {
        return Some("an engine of its own needs root".to_owned());
    }
    for program in ["unshare", "nsenter", "setpriv"].iter().chain(programs) {
        let found = system(program).arg("--version").output();
        if !found.is_ok_and(|output| output.status.success()) {
            return Some(format!("`{program}` cannot be run"));
        }
    }
    let apart = system("unshare")
        .args(["--net", "--mount", "--pid", "--fork", "true"])
        .status();
    if !apart.is_ok_and(|status| status.success()) {
        return Some("namespaces of its own are not allowed".to_owned());
    }
    crate::image::busybox()
        .is_none()
        .then(|| "busybox-static is not installed".to_owned())
}
