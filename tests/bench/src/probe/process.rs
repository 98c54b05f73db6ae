//! Reads a process's resource use, and the machine's load, from `/proc`.

use procfs::process::Process;
use procfs::{Current, LoadAverage};
use std::path::PathBuf;
use std::time::Duration;

/// One sample of a process's resource use.
#[derive(Debug, Clone, Copy, Default, PartialEq)]
pub struct ProcSample {
    /// User and system time so far.
    pub cpu: Duration,
    /// The resident set in bytes; 0 once the process has exited.
    pub rss: u64,
    /// The part of the resident set that is not backed by a file, in bytes.
    pub private: u64,
    /// The largest resident set so far, in bytes; 0 once the process has exited.
    pub peak_rss: u64,
    /// The bytes written to disk; 0 if the kernel does not report them.
    pub written: u64,
    /// Whether the process has exited and waits to be reaped.
    pub ended: bool,
}

impl ProcSample {
    /// Samples a process. Returns `None` if it does not exist.
    pub fn read(pid: u32) -> Option<Self> {
        let process = open(pid)?;
        let stat = process.stat().ok()?;
        let (rss, private, peak_rss) = process.status().map_or((None, None, None), |status| {
            (status.vmrss, status.rssanon, status.vmhwm)
        });
        let bytes = |kibibytes: Option<u64>| kibibytes.unwrap_or_default() * 1024;
        Some(Self {
            cpu: duration(stat.utime + stat.stime),
            rss: bytes(rss),
            private: bytes(private),
            peak_rss: bytes(peak_rss),
            written: process.io().map_or(0, |io| io.write_bytes),
            ended: matches!(stat.state, 'Z' | 'X'),
        })
    }
}

/// Returns the CPU time of a process and its children, including those that have ended.
pub fn cpu_with_children(pid: u32) -> Duration {
    let all = procfs::process::all_processes().into_iter().flatten();
    let stats = all.filter_map(|process| process.ok()?.stat().ok());
    let family = stats.filter(|stat| [stat.pid, stat.ppid].contains(&pid.cast_signed()));
    duration(
        family
            .map(|stat| stat.utime + stat.stime + (stat.cutime + stat.cstime).unsigned_abs())
            .sum(),
    )
}

fn duration(ticks: u64) -> Duration {
    Duration::from_nanos(ticks * 1_000_000_000 / procfs::ticks_per_second())
}

/// Finds a program on the `PATH`.
pub fn program(name: &str) -> Option<PathBuf> {
    let directories = std::env::var_os("PATH")?;
    std::env::split_paths(&directories)
        .map(|directory| directory.join(name))
        .find(|path| path.is_file())
}

/// Opens a process's directory in `/proc`.
pub fn open(pid: u32) -> Option<Process> {
    Process::new(pid.try_into().ok()?).ok()
}

/// Returns the one-minute load average.
pub fn load_average() -> Option<f64> {
    // The kernel gives two decimals, which the conversion from `f32` would blur.
    Some((f64::from(LoadAverage::current().ok()?.one) * 100.0).round() / 100.0)
}

/// Returns the number of CPUs that this process may use.
pub fn cpus() -> usize {
    std::thread::available_parallelism().map_or(1, usize::from)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn this_process_is_there() {
        let sample = ProcSample::read(std::process::id()).unwrap();
        assert!(sample.peak_rss > 100_000 && sample.rss > 100_000 && sample.private > 0);
        assert!(!sample.ended);
    }

    #[test]
    fn a_child_that_is_not_reaped_has_ended() {
        let mut child = std::process::Command::new("true").spawn().unwrap();
        let deadline = std::time::Instant::now() + Duration::from_secs(30);
        while !ProcSample::read(child.id()).unwrap().ended {
            assert!(std::time::Instant::now() < deadline);
            std::thread::yield_now();
        }
        child.wait().unwrap();
    }
}
