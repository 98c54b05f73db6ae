//! How a program learns that it is to stop.

use std::fs;
use std::future::Future;
use std::io::{self, Read};
use std::thread;
use tokio::signal::unix::{Signal, SignalKind, signal};
use tokio::sync::oneshot;

/// A signal that this process catches, unless it was started with that signal ignored: `nohup` does so with SIGHUP, and a shell
/// script with the SIGINT of what it starts in the background. Whoever did wants the process to live on.
pub struct CaughtSignal(Option<Signal>);

impl CaughtSignal {
    /// Catches it from now on. Only the first call in a process can tell whether it was ignored.
    ///
    /// # Errors
    /// The system gives no signals.
    pub fn new(kind: SignalKind) -> io::Result<Self> {
        // Where the kernel does not tell, none is.
        let status = fs::read_to_string("/proc/self/status").unwrap_or_default();
        let caught = (!is_ignored(&status, kind)).then(|| signal(kind));
        caught.transpose().map(Self)
    }

    /// Waits for the next one; for ever, if it is ignored.
    pub async fn recv(&mut self) {
        match &mut self.0 {
            Some(signal) => _ = signal.recv().await,
            None => std::future::pending().await,
        }
    }
}

/// Whether a process ignores a signal, by its `status` in /proc.
fn is_ignored(status: &str, kind: SignalKind) -> bool {
    let mask = status.lines().find_map(|line| line.strip_prefix("SigIgn:"));
    let mask = mask.and_then(|mask| u128::from_str_radix(mask.trim(), 16).ok());
    // Signal 1 has the lowest bit.
    mask.is_some_and(|mask| (mask >> (kind.as_raw_value() - 1)) & 1 == 1)
}

/// Resolves when this process is asked to stop: by SIGTERM or SIGINT, and, if `with_parent`, when standard input is closed, as
/// it is when the program that holds its other end has ended, however it did. The signals are caught from this call on; one that
/// was ignored stays so.
///
/// # Errors
/// The system gives no signals, or no thread.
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
                // The thread says it, or is gone itself.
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

/// Resolves when `input` has come to its end. A thread reads that no runtime knows of: a runtime waits at its end for its own
/// threads, and this one goes on for as long as the other side lives.
fn closed(mut input: impl Read + Send + 'static) -> io::Result<oneshot::Receiver<()>> {
    let (end, ended) = oneshot::channel();
    thread::Builder::new().name("parent".to_owned()).spawn(move || {
        // An error is an end, too.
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
