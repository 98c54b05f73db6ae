//! Runs a peer or collector as a child process, with its own log file and process group. It exits when the
//! parent does.

use crate::error::{DevnetError, Result};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use std::fs::{File, OpenOptions};
use std::io::Write;
use std::path::{Path, PathBuf};
use std::process::{ExitStatus, Stdio};
use std::time::Duration;
use tokio::io::{AsyncBufReadExt, BufReader};
use tokio::process::{Child, ChildStdin, ChildStdout, Command};
use tokio::sync::watch;
use tokio::time::{Instant, timeout};

/// The environment variables that a daemon inherits. None of them is a secret.
const PASSED_ON: [&str; 12] = [
    "PATH",
    "HOME",
    "TZ",
    "RUST_LOG",
    "RUST_BACKTRACE",
    "DOCKER_HOST",
    "CONTAINER_HOST",
    "CONTAINERD_ADDRESS",
    "KUBECONFIG",
    "NODE_NAME",
    "XDG_RUNTIME_DIR",
    "TMPDIR",
];
/// After this long a daemon that was asked to stop is killed.
const STOP_TIMEOUT: Duration = Duration::from_secs(20);
/// The number of log lines that are shown when a daemon exits during its start.
const LOG_LINES: usize = 5;

/// The two programs that run as daemons.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum DaemonKind {
    /// `e2l-peer`.
    Peer,
    /// `e2l-collector`.
    Collector,
}

/// The command line and log file of a daemon.
#[derive(Debug, Clone)]
pub struct DaemonSpec {
    /// The name in messages, such as `provider's peer`.
    pub name: String,
    /// The actor that the daemon belongs to.
    pub actor: String,
    /// The program. It must be in the directory of the running executable.
    pub kind: DaemonKind,
    /// The daemon's directory, which holds its `peer.toml` or `collector.toml`.
    pub directory: PathBuf,
    /// Arguments after `--config FILE --exit-with-parent`.
    pub arguments: Vec<String>,
    /// The file to which the daemon's output is appended.
    pub log: PathBuf,
}

/// A running daemon.
pub struct Daemon {
    spec: DaemonSpec,
    child: Child,
    pid: u32,
    started: Instant,
    ready: watch::Receiver<Option<String>>,
    /// The pipe to the daemon's standard input. When this process ends, even by a crash, the pipe closes and
    /// the daemon stops.
    _lifeline: Option<ChildStdin>,
}

/// Returns the path of `program` in the directory of the running executable.
///
/// # Errors
/// The program is not there.
pub fn sibling(program: &str) -> Result<PathBuf> {
    let own = std::env::current_exe().map_err(|error| {
        DevnetError::unusable(format!("cannot tell where e2l itself is: {error}"), "check /proc")
    })?;
    let path = own.with_file_name(program);
    if path.is_file() {
        return Ok(path);
    }
    Err(DevnetError::unusable(
        format!(
            "{program} is missing: it must lie beside e2l, at {}",
            path.display()
        ),
        "build all programs with `make build`, or install them in one directory",
    ))
}

impl Daemon {
    /// Spawns the daemon, without waiting until it is [`ready`](Self::ready).
    ///
    /// # Errors
    /// The program is missing, or its log cannot be written.
    pub fn start(spec: DaemonSpec) -> Result<Self> {
        let (program, config) = match spec.kind {
            DaemonKind::Peer => ("e2l-peer", "peer.toml"),
            DaemonKind::Collector => ("e2l-collector", "collector.toml"),
        };
        let program = sibling(program)?;
        let log = open_log(&spec.log)?;
        let copy = log
            .try_clone()
            .map_err(|error| DevnetError::file("write", &spec.log, error))?;
        let mut command = Command::new(&program);
        command
            .arg("--config")
            .arg(spec.directory.join(config))
            .arg("--exit-with-parent")
            .args(&spec.arguments);
        command.env_clear().envs(
            PASSED_ON
                .iter()
                .filter_map(|name| Some((name, std::env::var_os(name)?))),
        );
        // Users see only the last lines of a failed daemon's log, where a backtrace would push out the error
        // message. Panics still print backtraces.
        command.env("RUST_LIB_BACKTRACE", "0");
        // With its own process group the daemon does not get Ctrl-C, so the parent can stop all daemons in
        // order.
        command.process_group(0).kill_on_drop(true);
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(log);
        let mut child = command
            .spawn()
            .map_err(|error| DevnetError::file("run", &program, error))?;
        let (sender, ready) = watch::channel(None);
        if let Some(output) = child.stdout.take() {
            tokio::spawn(read_output(output, copy, sender));
        }
        Ok(Self {
            pid: child.id().unwrap_or_default(),
            _lifeline: child.stdin.take(),
            child,
            started: Instant::now(),
            ready,
            spec,
        })
    }

    /// Returns the daemon's name in messages.
    pub fn name(&self) -> &str {
        &self.spec.name
    }

    /// Returns the specification from which the daemon was started.
    pub fn spec(&self) -> &DaemonSpec {
        &self.spec
    }

    /// Returns the process id.
    pub fn pid(&self) -> u32 {
        self.pid
    }

    /// Returns the time since the daemon was started.
    pub fn age(&self) -> Duration {
        self.started.elapsed()
    }

    /// Waits until the daemon prints a line that begins with `ready`, and returns the rest of that line.
    ///
    /// # Errors
    /// The daemon exits first, or is not ready within `max_wait`.
    pub async fn ready(&mut self, max_wait: Duration) -> Result<String> {
        let mut ready = self.ready.clone();
        let announced = async {
            match ready.wait_for(Option::is_some).await {
                Ok(text) => text.clone().unwrap_or_default(),
                // The output closed without `ready`, so the daemon is exiting. The branch below reports its
                // exit status.
                Err(_) => std::future::pending().await,
            }
        };
        tokio::select! {
            text = announced => Ok(text),
            status = self.child.wait() => Err(self.ended_early(status)),
            () = tokio::time::sleep(max_wait) => Err(DevnetError::unusable(
                format!("{} is not ready after {} s", self.spec.name, max_wait.as_secs()),
                format!("see {}", self.spec.log.display()),
            )),
        }
    }

    /// Returns the daemon's fatal error: the newest line that begins with `error:` among the last
    /// [`LOG_LINES`] lines of its log.
    pub(crate) fn last_error(&self) -> Option<DevnetError> {
        let log = std::fs::read_to_string(&self.spec.log).ok()?;
        let error = log
            .lines()
            .rev()
            .take(LOG_LINES)
            .find_map(|line| line.strip_prefix("error: "))?;
        Some(DevnetError::unusable(
            format!("{} has failed: {}", self.spec.name, e2l_text::sanitise(error)),
            format!(
                "correct that and start again; its log is {}",
                self.spec.log.display()
            ),
        ))
    }

    fn ended_early(&self, status: std::io::Result<ExitStatus>) -> DevnetError {
        let how = status.map_or_else(|error| error.to_string(), describe);
        let tail = log_tail(&self.spec.log);
        DevnetError::unusable(
            format!("{} {how} before it was ready{tail}", self.spec.name),
            format!("see {}", self.spec.log.display()),
        )
    }

    /// Waits until the daemon exits.
    ///
    /// # Errors
    /// The operating system cannot report the exit status.
    pub async fn ended(&mut self) -> std::io::Result<ExitStatus> {
        self.child.wait().await
    }

    /// Sends SIGTERM, waits for the exit, and kills the daemon after 20 seconds. Returns whether it exited
    /// with code 0.
    pub async fn stop(mut self) -> bool {
        self.signal(Signal::SIGTERM);
        match timeout(STOP_TIMEOUT, self.child.wait()).await {
            Ok(status) => status.is_ok_and(|status| status.success()),
            Err(_) => {
                // The child has not been reaped, so its process id cannot have been reused.
                let _ = self.child.kill().await;
                false
            }
        }
    }

    /// Kills the daemon with SIGKILL, to simulate a crash.
    ///
    /// # Errors
    /// The operating system refuses.
    pub async fn kill(mut self) -> std::io::Result<()> {
        self.child.kill().await
    }

    fn signal(&self, signal: Signal) {
        if let Some(pid) = self.child.id().and_then(|pid| i32::try_from(pid).ok()) {
            // This fails only if the daemon has just exited.
            let _ = kill(Pid::from_raw(pid), signal);
        }
    }
}

/// A guard that keeps daemons suspended with SIGSTOP until it is dropped.
pub struct Paused<'a>(Vec<&'a Daemon>);

impl<'a> Paused<'a> {
    /// Suspends the daemons.
    pub fn all(daemons: Vec<&'a Daemon>) -> Self {
        daemons.iter().for_each(|daemon| daemon.signal(Signal::SIGSTOP));
        Self(daemons)
    }
}

impl Drop for Paused<'_> {
    fn drop(&mut self) {
        self.0.iter().for_each(|daemon| daemon.signal(Signal::SIGCONT));
    }
}

/// Describes an exit status, as in `failed with exit code 2` or `was killed by SIGKILL`.
pub(crate) fn describe(status: ExitStatus) -> String {
    use std::os::unix::process::ExitStatusExt;
    match (status.code(), status.signal()) {
        (Some(0), _) => "ended".to_owned(),
        (Some(code), _) => format!("failed with exit code {code}"),
        (None, Some(number)) => {
            let name =
                Signal::try_from(number).map_or_else(|_| format!("signal {number}"), |s| s.to_string());
            format!("was killed by {name}")
        }
        (None, None) => "ended".to_owned(),
    }
}

fn open_log(path: &Path) -> Result<File> {
    if let Some(directory) = path.parent() {
        std::fs::create_dir_all(directory).map_err(|error| DevnetError::file("create", directory, error))?;
    }
    let opened = OpenOptions::new().create(true).append(true).open(path);
    opened.map_err(|error| DevnetError::file("write", path, error))
}

/// Copies a daemon's standard output to its log. If a line begins with `ready`, sends the rest of the line to
/// the `ready` channel.
async fn read_output(output: ChildStdout, mut log: File, ready: watch::Sender<Option<String>>) {
    let mut lines = BufReader::new(output).lines();
    while let Ok(Some(line)) = lines.next_line().await {
        if let Some(rest) = line.strip_prefix("ready") {
            ready.send_replace(Some(rest.trim().to_owned()));
        }
        // Ignore write errors, such as a full disk. If we stopped reading, the daemon would block on its
        // output.
        let _ = writeln!(log, "{line}");
    }
}

/// Returns the last lines of a log, sanitised and indented for an error message.
fn log_tail(path: &Path) -> String {
    let Ok(text) = std::fs::read_to_string(path) else {
        return String::new();
    };
    let lines: Vec<&str> = text.lines().collect();
    let from = lines.len().saturating_sub(LOG_LINES);
    let lines = lines[from..]
        .iter()
        .map(|line| format!("\n       | {}", e2l_text::sanitise(line)));
    lines.collect()
}
