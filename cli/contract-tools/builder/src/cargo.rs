//! Runs cargo, optionally with streamed output and cancellation.

use crate::error::BuildError;
use nix::sys::signal::{Signal, killpg};
use nix::unistd::Pid;
use std::io::{BufRead, BufReader, Read};
use std::os::unix::process::CommandExt;
use std::process::{Command, ExitStatus, Stdio};
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::time::Duration;

/// How often a running build checks for cancellation.
const POLL_INTERVAL: Duration = Duration::from_millis(50);

/// Callbacks and options with which a caller follows a build's output and cancels the build.
pub struct BuildObserver<'a> {
    /// Whether cargo's output is coloured.
    pub colour: bool,
    /// Whether cargo prints only warnings and errors, and no progress.
    pub quiet: bool,
    /// Receives each line of cargo's standard error as it is written, without the line break.
    pub line: &'a mut dyn FnMut(&str),
    /// Returns true to cancel the build. It is polled every 50 ms.
    pub stopped: &'a (dyn Fn() -> bool + Sync),
}

/// Cargo's exit status and standard error.
pub(crate) struct CargoOutput {
    pub status: ExitStatus,
    pub text: String,
}

/// Runs cargo and waits until it exits.
///
/// # Errors
/// Cargo cannot be started, or the caller cancels the build.
pub(crate) fn run(
    mut command: Command,
    observer: Option<&mut BuildObserver<'_>>,
) -> Result<CargoOutput, BuildError> {
    let Some(observer) = observer else {
        let output = command.output().map_err(BuildError::NoCargo)?;
        let text = String::from_utf8_lossy(&output.stderr).into_owned();
        return Ok(CargoOutput {
            status: output.status,
            text,
        });
    };
    // Cargo would disable colours, because it writes to a pipe.
    command.env(
        "CARGO_TERM_COLOR",
        if observer.colour { "always" } else { "never" },
    );
    if observer.quiet {
        command.arg("--quiet");
    }
    // Give cargo its own process group. Then one signal stops cargo and its compilers together, and signals
    // to our own group do not reach them.
    command.process_group(0);
    command
        .stdin(Stdio::null())
        .stdout(Stdio::null())
        .stderr(Stdio::piped());
    let mut child = command.spawn().map_err(BuildError::NoCargo)?;
    let group = i32::try_from(child.id()).map(Pid::from_raw);
    let (read, ended) = channel::<()>();
    let stopped = observer.stopped;
    let text = std::thread::scope(|scope| {
        scope.spawn(move || {
            if let Ok(group) = group {
                kill_on_cancel(group, stopped, &ended);
            }
        });
        let text = child
            .stderr
            .take()
            .map(|output| forward_lines(output, &mut *observer.line));
        // End the thread that polls for cancellation before reaping the child. Otherwise the thread could
        // signal a reused process id.
        drop(read);
        text.unwrap_or_default()
    });
    let status = child.wait().map_err(BuildError::NoCargo)?;
    if stopped() && !status.success() {
        return Err(BuildError::Stopped);
    }
    Ok(CargoOutput { status, text })
}

/// Passes each line to `line` until all writers have closed the pipe. Returns the whole text.
fn forward_lines(output: impl Read, line: &mut dyn FnMut(&str)) -> String {
    let (mut text, mut bytes) = (String::new(), Vec::new());
    let mut reader = BufReader::new(output);
    while reader.read_until(b'\n', &mut bytes).is_ok_and(|count| count > 0) {
        let decoded = String::from_utf8_lossy(&bytes);
        line(decoded.trim_end_matches('\n'));
        text.push_str(&decoded);
        bytes.clear();
    }
    text
}

fn kill_on_cancel(group: Pid, stopped: &(dyn Fn() -> bool + Sync), ended: &Receiver<()>) {
    while ended.recv_timeout(POLL_INTERVAL) == Err(RecvTimeoutError::Timeout) {
        if stopped() {
            // This fails only if the process group has just ended, which is the goal.
            let _ = killpg(group, Signal::SIGTERM);
        }
    }
}
