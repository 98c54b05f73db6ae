//! The baseline for a collector's CPU use: a thread that only reads Docker's event stream and counts its
//! lines. Absolute CPU figures vary between machines and days, but the ratio to this baseline hardly does.

use crate::collector::usage::percent;
use e2l_cli::error::{CliError, CliResult};
use procfs::FromRead;
use procfs::process::Schedstat;
use serde::Serialize;
use std::io::{Read, Write};
use std::net::Shutdown;
use std::os::unix::net::UnixStream;
use std::path::Path;
use std::time::{Duration, Instant};

/// The request for new container and service events, as collectors send it.
const REQUEST: &str = "GET /events?filters=%7B%22type%22%3A%5B%22container%22%2C%22service%22%5D%7D HTTP/1.1\r\nHost: engine\r\n\r\n";

/// The baseline reader's result.
#[derive(Debug, Clone, Copy, Default, Serialize)]
pub struct BareReader {
    /// The number of events read.
    pub events: u64,
    /// User and system time, percent of one core.
    pub cpu_percent: f64,
}

impl BareReader {
    /// Reads the events of the container engine at `socket` while `what` runs. Returns the output of `what`
    /// and the reader's cost.
    ///
    /// # Errors
    /// The container engine does not answer, or the kernel does not report a thread's CPU time.
    pub async fn during<T>(socket: &Path, what: impl Future<Output = T>) -> CliResult<(T, Self)> {
        let fail = |error: std::io::Error| {
            CliError::usage(
                format!("cannot read the events of {}: {error}", socket.display()),
                "see that the engine runs: `docker info`",
            )
        };
        let mut stream = UnixStream::connect(socket).map_err(fail)?;
        stream.write_all(REQUEST.as_bytes()).map_err(fail)?;
        let closer = Closer(stream.try_clone().map_err(fail)?);
        let reading = std::thread::spawn(move || read(stream));
        let given = what.await;
        drop(closer);
        let read = reading
            .join()
            .map_err(|_| fail(std::io::Error::other("the reading thread panicked")))?;
        Ok((given, read.map_err(fail)?))
    }
}

/// Shuts the connection down when dropped, which ends the reading thread.
struct Closer(UnixStream);

impl Drop for Closer {
    fn drop(&mut self) {
        // The container engine may have closed the connection already.
        let _ = self.0.shutdown(Shutdown::Both);
    }
}

fn read(mut stream: UnixStream) -> std::io::Result<BareReader> {
    let mut piece = vec![0; 64 << 10];
    let (began, before) = (Instant::now(), own_time()?);
    let (mut events, mut last) = (0, 0);
    loop {
        let length = stream.read(&mut piece)?;
        if length == 0 {
            break;
        }
        // An event's line ends with a brace; the lines of HTTP around it have a carriage return.
        for byte in &piece[..length] {
            events += u64::from(last == b'}' && *byte == b'\n');
            last = *byte;
        }
    }
    let used = own_time()?.saturating_sub(before);
    Ok(BareReader {
        events,
        cpu_percent: percent(used, began.elapsed()),
    })
}

/// Returns the CPU time of the calling thread.
fn own_time() -> std::io::Result<Duration> {
    let scheduler = Schedstat::from_file("/proc/thread-self/schedstat").map_err(std::io::Error::other)?;
    Ok(Duration::from_nanos(scheduler.sum_exec_runtime))
}
