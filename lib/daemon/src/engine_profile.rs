//! Asks another `e2l-peer` executable for its engine profile.

use e2l_ledger::EngineProfile;
use std::io::{self, Read};
use std::path::Path;
use std::process::{Command, Stdio};
use std::time::{Duration, Instant};

/// Timeout for the program, and the interval at which its exit is polled.
const TIMEOUT: Duration = Duration::from_secs(10);
const TICK: Duration = Duration::from_millis(10);

/// Runs `program engine`, and returns the engine profile with which that `e2l-peer` executes contracts.
/// Blocks for at most 10 s.
///
/// # Errors
/// The program cannot be run, takes too long, or prints something else.
pub fn engine_of(program: &Path) -> io::Result<EngineProfile> {
    let mut child = Command::new(program)
        .arg("engine")
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .spawn()?;
    let begun = Instant::now();
    while child.try_wait()?.is_none() {
        if begun.elapsed() >= TIMEOUT {
            child.kill()?;
            child.wait()?;
            return Err(io::ErrorKind::TimedOut.into());
        }
        std::thread::sleep(TICK);
    }
    let mut said = String::new();
    // Reading only after the exit is safe: the output is a few hundred bytes, and fits into the pipe's
    // buffer.
    if let Some(output) = child.stdout.take() {
        output.take(4096).read_to_string(&mut said)?;
    }
    Ok(serde_json::from_str(&said)?)
}
