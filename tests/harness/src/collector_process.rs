//! Runs `e2l-collector` as a child process.

use crate::confinement::{confined, give_away};
use crate::host_clock::HostClock;
use crate::network::Network;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use std::path::Path;
use std::process::Child;

/// A running collector of the provider. Dropping this value kills the process.
pub struct CollectorProcess {
    number: usize,
    child: Child,
}

impl CollectorProcess {
    /// Starts `collector-NUMBER` with the synthetic event source from its settings.
    pub fn synthetic(network: &Network, number: usize) -> Self {
        let child = network.collector(number, &["--source", "synthetic"]);
        Self { number, child }
    }

    /// Starts `collector-NUMBER` on the Docker Engine at `socket`. Returns when the collector has opened its
    /// spool.
    pub fn of_engine(network: &Network, number: usize, socket: &Path) -> Self {
        let source = format!("docker:{}", socket.display());
        let child = network.collector(number, &["--source", &source]);
        Self { number, child }
    }

    /// Starts `collector-NUMBER` with `source` as the value of `--source`.
    pub fn of_source(network: &Network, number: usize, source: &str) -> Self {
        let child = network.collector(number, &["--source", source]);
        Self { number, child }
    }

    /// Like [`of_engine`](Self::of_engine), but the collector sees `clock` as the system clock.
    pub fn with_clock(network: &Network, number: usize, socket: &Path, clock: &HostClock) -> Self {
        let source = format!("docker:{}", socket.display());
        let child = network.collector_in(number, &["--source", &source], clock.environment());
        Self { number, child }
    }

    /// Starts `collector-NUMBER` on the Docker Engine that these environment variables point to.
    pub fn of_environment(network: &Network, number: usize, variables: Vec<(&str, String)>) -> Self {
        let child = network.collector_in(number, &["--source", "docker"], variables);
        Self { number, child }
    }

    /// Like [`of_engine`](Self::of_engine), but the collector runs with minimal privileges: see `confined`.
    pub fn confined(network: &Network, number: usize, socket: &Path) -> Self {
        let home = network.collector_home(number);
        let command = confined(&home, &home.join("spool"), socket);
        let source = format!("docker:{}", socket.display());
        let child = network.collector_through(number, command, &["--source", &source]);
        Self { number, child }
    }

    /// Like [`of_engine`](Self::of_engine), but first makes `nobody` the owner of the collector's files. The
    /// collector starts as root, and its settings name the user to switch to.
    pub fn given_away(network: &Network, number: usize, socket: &Path) -> Self {
        give_away(&network.collector_home(number), socket);
        Self::of_source(network, number, &format!("docker:{}", socket.display()))
    }

    /// Returns the content of the process's `/proc/PID/status`.
    pub fn status(&self) -> String {
        std::fs::read_to_string(format!("/proc/{}/status", self.child.id())).unwrap_or_default()
    }

    /// Kills the collector with SIGKILL, to simulate a crash.
    pub fn kill(mut self) {
        self.child.kill().expect("it can be killed");
        self.child.wait().expect("it ends");
    }

    /// Suspends the collector with SIGSTOP, until [`CollectorProcess::go_on`].
    pub fn freeze(&self) {
        self.signal(Signal::SIGSTOP);
    }

    /// Resumes a suspended collector.
    pub fn go_on(&self) {
        self.signal(Signal::SIGCONT);
    }

    /// Returns the collector's resident memory in KiB.
    pub fn resident_kib(&self) -> u64 {
        let status = self.status();
        let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"));
        let number = line.and_then(|line| line.split_whitespace().next());
        number.and_then(|number| number.parse().ok()).unwrap_or_default()
    }

    fn signal(&self, signal: Signal) {
        kill(Pid::from_raw(self.child.id().cast_signed()), signal).expect("it can be signalled");
    }

    /// Sends SIGTERM, and waits until the collector has exited.
    ///
    /// # Panics
    /// The collector exits with an error.
    pub fn stop(mut self, network: &Network) {
        self.signal(Signal::SIGTERM);
        let status = self.child.wait().expect("it ends");
        let log = network.collector_log(self.number);
        assert!(
            status.success(),
            "collector-{} stopped with {status}:\n{log}",
            self.number
        );
    }
}

impl Drop for CollectorProcess {
    fn drop(&mut self) {
        // This fails only if the process has already exited.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}
