//! A simulated host with its own Docker Engine. It shares no network, host name, processes or mounts with
//! this machine.

use crate::image::image_archive;
use crate::recording::Recording;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::time::{Duration, Instant};

/// Longest wait for a Docker Engine to start serving or to exit.
const TIMEOUT: Duration = Duration::from_secs(60);
/// Longest time one `docker` command may take, seconds.
const COMMAND_SECONDS: &str = "180";

/// A simulated host: a network namespace, a Docker Engine in it, and a directory for their files. Dropping it
/// stops Docker and all its containers, and removes the namespace.
pub struct EngineHost {
    name: String,
    address: String,
    directory: PathBuf,
    /// The `unshare` process. Its only child is `dockerd`, the first process of a PID namespace, so all
    /// containers die when `dockerd` does.
    engine: Option<Child>,
}

impl EngineHost {
    /// Creates a host on the network bridge `bridge`, and starts its Docker Engine without waiting until it
    /// serves. `address` is in CIDR notation.
    ///
    /// # Errors
    /// A message that says why this machine cannot run the host.
    pub(crate) fn start(name: &str, bridge: &str, address: &str, directory: &Path) -> Result<Self, String> {
        std::fs::create_dir(directory).map_err(|error| error.to_string())?;
        let mut host = Self {
            name: name.to_owned(),
            address: address.split('/').next().unwrap_or(address).to_owned(),
            directory: directory.to_owned(),
            engine: None,
        };
        let cable = format!("{name}v");
        // The host gets no default route, so an attempt to pull an image from a registry fails immediately.
        for line in [
            format!("netns add {name}"),
            format!("link add {cable} type veth peer name eth0 netns {name}"),
            format!("link set {cable} master {bridge} up"),
            format!("-n {name} link set lo up"),
            format!("-n {name} addr add {address} dev eth0"),
            format!("-n {name} link set eth0 up"),
        ] {
            administer("ip", &line)?;
        }
        host.engine = Some(host.spawn_engine().map_err(|error| error.to_string())?);
        Ok(host)
    }

    fn spawn_engine(&self) -> std::io::Result<Child> {
        // Use an empty settings file: `dockerd` refuses to start if the machine's file sets an option that a
        // flag also sets.
        std::fs::write(self.directory.join("daemon.json"), "{}")?;
        let log = File::create(self.directory.join("log"))?;
        // Use `nsenter`, because `ip netns exec` would hide the cgroups. `--pdeathsig` kills `dockerd` when
        // the test ends, even by a crash.
        let script = "hostname \"$1\" && cd \"$2\" && exec nsenter --net=\"/run/netns/$1\" dockerd \
            --config-file \"$2/daemon.json\" --data-root \"$2/root\" --exec-root \"$2/exec\" \
            --pidfile \"$2/pid\" -H \"unix://$2/docker.sock\"";
        system("setpriv")
            .args([
                "--pdeathsig",
                "KILL",
                "unshare",
                "--uts",
                "--mount",
                "--pid",
                "--fork",
            ])
            .args([
                "--kill-child",
                "--mount-proc",
                "sh",
                "-c",
                script,
                "sh",
                &self.name,
            ])
            .arg(&self.directory)
            .stdin(Stdio::null())
            .stdout(log.try_clone()?)
            .stderr(log)
            .spawn()
    }

    /// Waits until the Docker Engine serves.
    ///
    /// # Errors
    /// Docker has exited, or does not serve in time. The message includes the last line of its log.
    pub(crate) fn wait_until_it_serves(&mut self) -> Result<(), String> {
        let deadline = Instant::now() + TIMEOUT;
        loop {
            let ended = match &mut self.engine {
                Some(engine) => engine.try_wait().map_err(|error| error.to_string())?.is_some(),
                None => true,
            };
            if !ended && self.docker(&["version"]).status.success() {
                return Ok(());
            }
            if ended || Instant::now() > deadline {
                return Err(format!("dockerd does not start here: {}", self.last_words()));
            }
            std::thread::sleep(Duration::from_millis(100));
        }
    }

    fn last_words(&self) -> String {
        let log = std::fs::read_to_string(self.directory.join("log")).unwrap_or_default();
        log.lines().last().unwrap_or("it said nothing").to_owned()
    }

    /// Returns the host's name, which is also its node name in the Swarm.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns the host's IP address on the network bridge.
    pub fn address(&self) -> &str {
        &self.address
    }

    /// Returns the path of the socket of this host's Docker Engine.
    pub fn socket(&self) -> PathBuf {
        self.directory.join("docker.sock")
    }

    /// Returns a `docker` command that talks to this host's Docker Engine.
    pub(crate) fn command(&self) -> Command {
        let mut command = Command::new("docker");
        command
            .arg("-H")
            .arg(format!("unix://{}", self.socket().display()));
        command
    }

    /// Returns a command that runs `script` with `bash` on this host, where `/var/run/docker.sock` is the
    /// host's own Docker socket. Processes that the script starts die with the host's Docker Engine.
    pub fn shell(&self, script: &str) -> Command {
        let mut command = system("nsenter");
        command.args([
            "--target",
            &self.engine_processes()[0].to_string(),
            "--net",
            "--mount",
            "--uts",
            "--pid",
        ]);
        let (own, usual) = (self.socket(), "/var/run/docker.sock");
        let own = own.display();
        command.args([
            "bash",
            "-c",
            &format!("[ {own} -ef {usual} ] || mount --bind {own} {usual}\n{script}"),
        ]);
        command
    }

    /// Returns the process id of `dockerd`, or an empty list if it has exited.
    fn engine_processes(&self) -> Vec<i32> {
        let id = self.engine.as_ref().map_or(0, Child::id);
        let children = std::fs::read_to_string(format!("/proc/{id}/task/{id}/children"));
        children
            .unwrap_or_default()
            .split_whitespace()
            .flat_map(str::parse)
            .collect()
    }

    /// Runs `docker` against this host, without checking the exit status.
    fn docker(&self, arguments: &[&str]) -> Output {
        let docker = self.command();
        Command::new("timeout")
            .arg(COMMAND_SECONDS)
            .arg(docker.get_program())
            .args(docker.get_args())
            .args(arguments)
            .output()
            .expect("docker runs")
    }

    /// Runs `docker` against this host, and returns its standard output.
    ///
    /// # Panics
    /// The command fails.
    pub fn run(&self, arguments: &[&str]) -> String {
        let output = self.docker(arguments);
        let errors = String::from_utf8_lossy(&output.stderr);
        let name = &self.name;
        assert!(
            output.status.success(),
            "docker {arguments:?} on {name}: {errors}"
        );
        String::from_utf8_lossy(&output.stdout).trim().to_owned()
    }

    /// Imports the test image into this host's Docker Engine under the name `image`.
    pub(crate) fn import(&self, image: &str) {
        let root = tempfile::tempdir().expect("a temporary directory");
        let archive = image_archive(root.path());
        self.run(&["import", archive.to_str().expect("a path"), image]);
    }

    /// Starts recording the events of this host's Docker Engine, including those since Docker started.
    pub fn record(&self) -> Recording {
        Recording::start(self.command(), &self.directory.join("recording.jsonl"))
    }

    /// Returns the number of containers on this host, running or not.
    pub fn containers(&self) -> usize {
        self.run(&["ps", "-aq"]).lines().count()
    }

    /// Sends SIGTERM to the Docker Engine, so that it stops its containers and cleans up after them.
    pub(crate) fn ask_to_end(&self) {
        for engine in self.engine_processes() {
            let _ = kill(Pid::from_raw(engine), Signal::SIGTERM);
        }
    }
}

impl Drop for EngineHost {
    fn drop(&mut self) {
        if std::thread::panicking() {
            let log = std::fs::read_to_string(self.directory.join("log")).unwrap_or_default();
            let lines: Vec<&str> = log.lines().collect();
            eprintln!("--- the end of the log of the engine {}:", self.name);
            for line in &lines[lines.len().saturating_sub(10)..] {
                eprintln!("{line}");
            }
        }
        self.ask_to_end();
        if let Some(engine) = &mut self.engine {
            let deadline = Instant::now() + TIMEOUT;
            while Instant::now() < deadline && matches!(engine.try_wait(), Ok(None)) {
                std::thread::sleep(Duration::from_millis(50));
            }
            let _ = engine.kill();
            let _ = engine.wait();
        }
        // Deleting the namespace also deletes the veth pair. Ignore errors, because either may not exist.
        let _ = administer("ip", &format!("netns del {}", self.name));
        let _ = administer("ip", &format!("link del {}v", self.name));
    }
}

/// Returns a command whose `PATH` includes the `sbin` directories, which some users' `PATH` lacks.
pub(crate) fn system(program: &str) -> Command {
    let path = std::env::var("PATH").unwrap_or_default();
    let mut command = Command::new(program);
    command.env("PATH", format!("{path}:/usr/local/sbin:/usr/sbin:/sbin"));
    command
}

/// Runs a [`system`] command with the space-separated arguments in `line`.
///
/// # Errors
/// The command fails. The message includes its standard error.
pub(crate) fn administer(program: &str, line: &str) -> Result<(), String> {
    let output = system(program)
        .args(line.split(' '))
        .output()
        .map_err(|error| format!("{program} cannot be run: {error}"))?;
    if output.status.success() {
        return Ok(());
    }
    let errors = String::from_utf8_lossy(&output.stderr);
    Err(format!("{program} {line}: {}", errors.trim()))
}
