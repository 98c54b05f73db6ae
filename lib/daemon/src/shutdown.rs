//! Shutdown requests: signals, and the end of the parent process.

use std::fs;
use std::future::Future;
use std::io::{self, Read};
use std::thread;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::oneshot;

/// A signal handler that is not installed if the process has inherited the signal as ignored. `nohup` ignores
/// SIGHUP, and shells ignore SIGINT for background jobs, so that the process survives those signals.
pub struct CaughtSignal(Option<Signal>);

impl CaughtSignal {
    /// Installs the handler, unless the signal is ignored. Only the first call for a signal in a process can
    /// detect an ignored signal.
    ///
    /// # Errors
    /// The handler cannot be installed.
    pub fn new(kind: SignalKind) -> io::Result<Self> {
        // Without `/proc`, assume that no signal is ignored.
        let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
        let caught = (!is_ignored(&status, kind)).then(|| signal(kind));
        caught.transpose().map(Self)
    }

    /// Waits for the next signal. Never returns if the signal is ignored.
    pub async fn recv(&mut self) {
        match &mut self.0 {
            Some(signal) => _ = signal.recv().await,
            None => std::future::pending().await,
        }
    }
}

/// Returns whether a signal is ignored, given the text of `/proc/self/status`.
fn is_ignored(status: &str, kind: SignalKind) -> bool {
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    let mask = mask.and_then(|mask| u128::from_str_radix(mask.trim(), 16).ok());
    // Signal 1 has the lowest bit.
    mask.is_some_and(|mask| (mask >> (kind.as_raw_value() - 1)) & 1 == 1)
}

/// Returns a future that completes on SIGTERM or SIGINT. With `with_parent`, it also completes when standard
/// input closes, which happens when the parent process ends.
///
/// The signals are caught from this call on. A signal that was ignored stays ignored.
///
/// # Errors
/// A signal handler or the watching thread cannot be set up.
pub fn asked_to_stop(with_parent: bool) -> io::Result<impl Future<Output = ()> + Send> {
    let mut terminate = CaughtSignal::new(SignalKind::terminate())?;
    let mut interrupt = CaughtSignal::new(SignalKind::interrupt())?;
    let parent = match with_parent {
        true => Some(closed(io::stdin())?),
        false => None,
    };
    Ok(async move {
        let parent_gone = async {
            match parent {
                // An error means that the watching thread has died, which also counts as a request to stop.
                Some(closed) => drop(closed.await),
                None => std::future::pending().await,
            }
        };
        tokio::select! {
            () = terminate.recv() => {}
            () = interrupt.recv() => {}
            () = parent_gone => {}
        }
    })
}

/// Returns a receiver that completes at the end of `input`. Uses a plain thread, because Tokio's shutdown
/// would wait for a blocking task that is still reading.
fn closed(mut input: impl Read + Send + 'static) -> io::Result<oneshot::Receiver<()>> {
    let (end, ended) = oneshot::channel();
    thread::Builder::new().name("parent".to_owned()).spawn(move || {
        // A read error also counts as the end.
        let _ = io::copy(&mut input, &mut io::sink());
        let _ = end.send(());
    })?;
    Ok(ended)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::os::unix::net::UnixStream;
    use std::process::Command;

    #[test]
    fn what_was_ignored_when_a_process_was_started_is_known() {
        let (hangup, interrupt) = (SignalKind::hangup(), SignalKind::interrupt());
        // A program that a shell becomes ignores what the shell does.
        let script = "trap '' HUP INT; exec cat /proc/self/status";
        let status = Command::new("sh").args(["-c", script]).output().unwrap().stdout;
        let status = String::from_utf8(status).unwrap();
        assert!(
            is_ignored(&status, hangup) && is_ignored(&status, interrupt),
            "{status}"
        );
        // These tests may themselves run with signals ignored.
        let status = "SigBlk:\t0000000000000003\nSigIgn:\t0000000000001001\n";
        assert!(is_ignored(status, hangup) && !is_ignored(status, interrupt));
        assert!(!is_ignored("", hangup));
    }

    #[test]
    fn a_runtime_ends_while_the_parent_lives() {
        let (parent, input) = UnixStream::pair().unwrap();
        let runtime = tokio::runtime::Runtime::new().unwrap();
        let mut gone = runtime.block_on(async { closed(input) }).unwrap();
        assert!(
            runtime.block_on(async { gone.try_recv() }).is_err(),
            "the parent lives"
        );
        // Dropping it waits for every thread of its own that is busy, however long.
        drop(runtime);
        drop(parent);
        let runtime = tokio::runtime::Runtime::new().unwrap();
        assert_eq!(runtime.block_on(gone), Ok(()));
    }
}
