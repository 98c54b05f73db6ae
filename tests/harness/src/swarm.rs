//! A Docker Swarm of simulated hosts on this machine.

use crate::docker::skip;
use crate::engine_host::{EngineHost, administer, system};
use crate::image::busybox;
use crate::network::wait_until;
use std::os::unix::fs::MetadataExt;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

/// Allows only one Swarm at a time. Two would get the same names, which derive from the process id, and would
/// overload a machine with two cores.
static ONE: Mutex<()> = Mutex::new(());

/// A Swarm of one manager and two workers. Each has its own Docker Engine; they share a network bridge, and
/// have no registry. Dropping the Swarm removes everything.
pub struct Swarm {
    // The fields are declared in the order in which they must be dropped.
    hosts: Vec<EngineHost>,
    _bridge: Bridge,
    image: String,
    directory: tempfile::TempDir,
    _one: MutexGuard<'static, ()>,
}

impl Swarm {
    /// Starts a Swarm. If this machine cannot run one, records `test` as skipped and returns `None`.
    ///
    /// # Panics
    /// The Docker Engines start, but fail to form a Swarm.
    pub fn start(test: &str) -> Option<Self> {
        let one = ONE.lock().unwrap_or_else(PoisonError::into_inner);
        match why_not().map_or_else(|| Self::hosts(one), Err) {
            Ok(swarm) => {
                swarm.form();
                Some(swarm)
            }
            Err(reason) => {
                skip(test, &reason);
                None
            }
        }
    }

    fn hosts(one: MutexGuard<'static, ()>) -> Result<Self, String> {
        let directory = tempfile::tempdir().map_err(|error| error.to_string())?;
        let mut swarm = Self {
            hosts: Vec::new(),
            _bridge: Bridge::new(&format!("{}b", name()))?,
            image: format!("e2l-swarm-{}:1", std::process::id()),
            directory,
            _one: one,
        };
        for _ in 0..3 {
            swarm.start_host()?;
        }
        for host in &mut swarm.hosts {
            host.wait_until_it_serves()?;
        }
        Ok(swarm)
    }

    fn start_host(&mut self) -> Result<(), String> {
        let (name, number) = (name(), self.hosts.len() + 1);
        self.hosts.push(EngineHost::start(
            &format!("{name}n{number}"),
            &format!("{name}b"),
            &format!("192.0.2.{number}/24"),
            &self.directory.path().join(number.to_string()),
        )?);
        Ok(())
    }

    /// Starts one more host, calls `prepare` on it, and joins it to the Swarm as a worker.
    ///
    /// # Panics
    /// The new host's Docker Engine does not start.
    pub fn grow(&mut self, prepare: impl FnOnce(&EngineHost)) {
        let first = self.hosts.len();
        self.start_host()
            .and_then(|()| self.hosts[first].wait_until_it_serves())
            .expect("another engine");
        prepare(&self.hosts[first]);
        self.join(first);
    }

    fn form(&self) {
        let manager = self.manager();
        manager.import(&self.image);
        manager.run(&["swarm", "init", "--advertise-addr", manager.address()]);
        self.join(1);
    }

    /// Joins `hosts[first..]` to the Swarm as workers.
    fn join(&self, first: usize) {
        let manager = self.manager();
        let token = manager.run(&["swarm", "join-token", "-q", "worker"]);
        let address = format!("{}:2377", manager.address());
        for worker in &self.hosts[first..] {
            worker.import(&self.image);
            worker.run(&["swarm", "join", "--token", &token, &address]);
        }
        wait_until("all nodes are ready", Duration::from_secs(60), || {
            let states = manager.run(&["node", "ls", "--format", "{{.Status}}"]);
            (states.lines().filter(|state| *state == "Ready").count() == self.hosts.len()).then_some(())
        });
    }

    /// All hosts, the manager first.
    pub fn all(&self) -> &[EngineHost] {
        &self.hosts
    }

    /// The manager.
    pub fn manager(&self) -> &EngineHost {
        &self.hosts[0]
    }

    /// Returns the name of the test image, which every host has.
    pub fn image(&self) -> &str {
        &self.image
    }
}

impl Drop for Swarm {
    fn drop(&mut self) {
        // Signal all hosts now, so that they stop in parallel. Each host waits for its Docker Engine when it
        // is dropped.
        self.hosts.iter().for_each(EngineHost::ask_to_end);
    }
}

/// Returns the name prefix of the bridge and the hosts. It may have at most 11 characters, because suffixes
/// are added and a network interface's name is limited to 15.
fn name() -> String {
    format!("e2l{}", std::process::id())
}

/// A Linux network bridge. It has no IP address, so several bridges can use the same subnet without conflict.
struct Bridge {
    name: String,
}

impl Bridge {
    fn new(name: &str) -> Result<Self, String> {
        let bridge = Self {
            name: name.to_owned(),
        };
        administer("ip", &format!("link add {name} type bridge"))?;
        administer("ip", &format!("link set {name} up"))?;
        // By default Docker's firewall rules drop forwarded packets, even between two ports of one bridge.
        administer("iptables", &bridge.rule("-I"))?;
        Ok(bridge)
    }

    fn rule(&self, what: &str) -> String {
        let name = &self.name;
        format!("-w {what} FORWARD -i {name} -o {name} -j ACCEPT")
    }
}

impl Drop for Bridge {
    fn drop(&mut self) {
        // Ignore errors, because the rule or the bridge may not exist.
        let _ = administer("iptables", &self.rule("-D"));
        let _ = administer("ip", &format!("link del {}", self.name));
    }
}

/// Returns why this machine cannot run a Swarm, or `None` if it can.
fn why_not() -> Option<String> {
    let own = std::fs::metadata("/proc/self").map(|process| process.uid());
    if own.ok() != Some(0) {
        return Some("network namespaces need root".to_owned());
    }
    let versions = [
        ("docker", "--version"),
        ("dockerd", "--version"),
        ("ip", "-V"),
        ("iptables", "--version"),
        ("unshare", "--version"),
        ("nsenter", "--version"),
        ("setpriv", "--version"),
    ];
    for (program, argument) in versions {
        let found = system(program).arg(argument).output();
        if !found.is_ok_and(|output| output.status.success()) {
            return Some(format!("`{program}` cannot be run"));
        }
    }
    busybox()
        .is_none()
        .then(|| "busybox-static is not installed".to_owned())
}
