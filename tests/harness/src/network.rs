//! A test network of three actors, whose peers run as child processes.

use crate::binaries::{binary, peer_binary};
use crate::host_clock::HostClock;
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::Value;
use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufRead, BufReader};
use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Output, Stdio};
use std::time::{Duration, Instant};

const ACTORS: [&str; 3] = ["provider", "developer", "user"];

/// The status that a peer reports.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PeerView {
    /// The peer's Raft role, such as `leader` or `follower`.
    pub role: String,
    /// Final height.
    pub final_height: u64,
    /// The number of transactions up to the final height.
    pub transactions: u64,
    /// State root of the newest block.
    pub state_root: String,
}

/// A field of `/proc/ID/status`, such as `VmRSS`, in bytes. `None` if the process has ended.
pub fn process_memory(id: u32, field: &str) -> Option<u64> {
    let status = std::fs::read_to_string(format!("/proc/{id}/status")).ok()?;
    let value = status
        .lines()
        .find_map(|line| line.strip_prefix(field)?.strip_prefix(':'))?;
    Some(value.split_whitespace().next()?.parse::<u64>().ok()? << 10)
}

/// Polls `condition` until it returns a value. `what` describes the condition in the panic message.
///
/// # Panics
/// There is no value after `within`.
pub fn wait_until<T>(what: &str, within: Duration, mut condition: impl FnMut() -> Option<T>) -> T {
    let deadline = Instant::now() + within;
    loop {
        if let Some(value) = condition() {
            return value;
        }
        assert!(Instant::now() < deadline, "not within {within:?}: {what}");
        std::thread::sleep(Duration::from_millis(50));
    }
}

/// A test network of three actors on this machine. Dropping it kills the peers and removes the files.
pub struct Network {
    directory: tempfile::TempDir,
    peers: BTreeMap<String, Child>,
    /// The program that peers are started with, if it is not this release's.
    pub peer_program: Option<PathBuf>,
}

impl Network {
    /// Creates a network without files. The test must put them into [`root`](Self::root).
    pub fn in_new_directory() -> Self {
        Self {
            directory: tempfile::tempdir().expect("a temporary directory"),
            peers: BTreeMap::new(),
            peer_program: None,
        }
    }

    /// Starts all peers, and waits until they have a leader.
    pub fn start_peers(&mut self) {
        for actor in ACTORS {
            self.start_peer(actor);
        }
        self.wait_for_leader();
    }

    /// Makes an actor's peer listen at `address` instead of its address in the genesis.
    pub fn listen_at(&self, actor: &str, address: &str) {
        self.configure_peer(actor, |text| {
            let line = text.lines().find(|line| line.starts_with("listen = "));
            text.replace(line.expect("it listens"), &format!("listen = \"{address}\""))
        });
    }

    /// Rewrites the `peer.toml` of an actor's peer with `change`.
    pub fn configure_peer(&self, actor: &str, change: impl FnOnce(String) -> String) {
        let path = self.root().join("actors").join(actor).join("peer/peer.toml");
        let text = std::fs::read_to_string(&path).expect("a configuration");
        std::fs::write(&path, change(text)).expect("it can be written");
    }

    /// Whether an actor's peer has been started and has not ended.
    pub fn is_running(&mut self, actor: &str) -> bool {
        let child = self.peers.get_mut(actor);
        child.is_some_and(|child| matches!(child.try_wait(), Ok(None)))
    }

    /// The network's directory.
    pub fn root(&self) -> PathBuf {
        self.directory.path().join("network")
    }

    /// Names of the actors.
    pub fn actors() -> [&'static str; 3] {
        ACTORS
    }

    /// Starts an actor's peer and waits until it serves.
    pub fn start_peer(&mut self, actor: &str) {
        if let Err(log) = self.try_start_peer(actor, &[]) {
            panic!("the peer of {actor} does not start:\n{log}");
        }
    }

    /// Starts an actor's peer with extra arguments, and waits until it serves.
    ///
    /// # Errors
    /// The peer exits first. The error is its whole log, including earlier runs.
    pub fn try_start_peer(&mut self, actor: &str, arguments: &[&str]) -> Result<(), String> {
        self.try_start_peer_in(actor, arguments, Vec::new())
    }

    /// Starts an actor's peer with `clock` as its system clock, and waits until it serves.
    ///
    /// # Panics
    /// The peer exits first.
    pub fn start_peer_with_clock(&mut self, actor: &str, clock: &HostClock) {
        if let Err(log) = self.try_start_peer_in(actor, &[], clock.environment()) {
            panic!("the peer of {actor} does not start:\n{log}");
        }
    }

    /// Starts an actor's peer with its log redirected to `log`, and waits until it serves.
    ///
    /// # Panics
    /// The peer exits first.
    pub fn start_peer_logging_to(&mut self, actor: &str, log: Stdio) {
        let serves = self.run_peer(actor, &[], Vec::new(), log);
        assert!(serves, "the peer of {actor} does not start");
    }

    fn try_start_peer_in(
        &mut self,
        actor: &str,
        arguments: &[&str],
        environment: Vec<(&str, String)>,
    ) -> Result<(), String> {
        let path = self.root().join("actors").join(actor).join("peer/log");
        let log = File::options().create(true).append(true).open(&path);
        if self.run_peer(actor, arguments, environment, log.expect("a log").into()) {
            return Ok(());
        }
        Err(std::fs::read_to_string(path).unwrap_or_default())
    }

    /// Starts a peer. Returns true once it serves, or false if it exits first. Panics if it hangs.
    fn run_peer(
        &mut self,
        actor: &str,
        arguments: &[&str],
        environment: Vec<(&str, String)>,
        log: Stdio,
    ) -> bool {
        let home = self.root().join("actors").join(actor).join("peer");
        let mut child = Command::new(self.peer_program.clone().unwrap_or_else(peer_binary))
            .arg("--config")
            .arg(home.join("peer.toml"))
            .args(arguments)
            .envs(environment)
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(log)
            .spawn()
            .expect("e2l-peer starts");
        let mut output = BufReader::new(child.stdout.take().expect("piped")).lines();
        let (sender, first_line) = std::sync::mpsc::channel();
        std::thread::spawn(move || sender.send(output.next().and_then(Result::ok)));
        let Ok(line) = first_line.recv_timeout(5 * crate::TIMEOUT) else {
            child.kill().and_then(|()| child.wait()).expect("it ends");
            panic!(
                "the peer of {actor} hangs at its start:\n{}",
                self.peer_log(actor)
            );
        };
        if !line.is_some_and(|line| line.starts_with("ready ")) {
            child.wait().expect("it ends");
            return false;
        }
        self.peers.insert(actor.to_owned(), child);
        true
    }

    /// Runs `e2l peer replace` for an actor. The new signing key is in [`next_signing_key`](Self::next_signing_key).
    pub fn replace_peer(&self, actor: &str, name: &str, address: &str) -> Output {
        let mut command = self.e2l_command(actor, &["peer", "replace", "--name", name, "--address", address]);
        command.arg("--signing-key").arg(self.next_signing_key(actor));
        command.output().expect("e2l runs")
    }

    /// Returns the path of the signing key for an actor's replacement peer.
    pub fn next_signing_key(&self, actor: &str) -> PathBuf {
        let next = self.root().join("actors").join(actor).join("next-peer");
        next.join(e2l_identity::SIGNING_KEY_FILE)
    }

    /// Completes the directory of an actor's replacement peer, as docs/how-to/restore.md describes, and moves
    /// it over the old peer's directory.
    pub fn replace_peer_files(&self, actor: &str, name: &str) {
        let home = self.root().join("actors").join(actor);
        let (old, new) = (home.join("peer"), home.join("next-peer"));
        let out = new.to_string_lossy();
        self.run(
            actor,
            &[
                "network", "cert", "issue", "--role", "peer", "--name", name, "--out", &out,
            ],
        );
        crate::copy_dir(&old.join("chaincode"), &new.join("chaincode"));
        for file in ["peer.toml", "log"] {
            std::fs::copy(old.join(file), new.join(file)).expect("a copy");
        }
        std::fs::remove_dir_all(&old).expect("it can be removed");
        std::fs::rename(new, old).expect("it can be moved");
    }

    /// Replaces a founder's peer by a new peer called `name` at the same address, and starts the new peer. If
    /// the old peer is running, it is killed after `e2l peer replace`.
    pub fn replace_and_start(&mut self, actor: &str, name: &str) {
        let address = crate::Members::of(self).and_then(|members| members.address(actor));
        assert_success(&self.replace_peer(actor, name, &address.expect("a founder")));
        if self.peers.contains_key(actor) {
            self.kill_peer(actor);
        }
        self.replace_peer_files(actor, name);
        self.start_peer(actor);
    }

    /// Deletes a stopped peer's data directory. Returns its path.
    pub fn lose_data(&self, actor: &str) -> PathBuf {
        let data = self.root().join("actors").join(actor).join("peer/data");
        std::fs::remove_dir_all(&data).expect("it can be removed");
        data
    }

    /// Deletes a stopped peer's data, and gives it an empty signer file, as if its key were new.
    pub fn make_new(&self, actor: &str) {
        e2l_identity::create_signer_file(&self.lose_data(actor)).expect("a file");
    }

    /// Moves a stopped peer's ledger away. The peer restores it at its next start.
    pub fn set_ledger_aside(&self, actor: &str) {
        let data = self.root().join("actors").join(actor).join("peer/data");
        std::fs::create_dir_all(data.join("damaged")).expect("a directory");
        std::fs::rename(data.join("ledger"), data.join("damaged/0-ledger")).expect("a ledger");
    }

    /// Returns the resident memory of an actor's peer, in bytes.
    pub fn peer_memory(&self, actor: &str) -> u64 {
        process_memory(self.peer_process(actor), "VmRSS").expect("the peer runs")
    }

    /// The process id of an actor's peer.
    pub fn peer_process(&self, actor: &str) -> u32 {
        self.peers.get(actor).expect("the peer runs").id()
    }

    /// Kills an actor's peer with SIGKILL, to simulate a crash.
    pub fn kill_peer(&mut self, actor: &str) {
        let mut child = self.peers.remove(actor).expect("the peer runs");
        child.kill().expect("it can be killed");
        child.wait().expect("it ends");
    }

    /// Suspends an actor's peer with SIGSTOP, or resumes it if `frozen` is false. Its connections stay open.
    pub fn freeze_peer(&self, actor: &str, frozen: bool) {
        let signal = if frozen { Signal::SIGSTOP } else { Signal::SIGCONT };
        kill(Pid::from_raw(self.peers[actor].id().cast_signed()), signal).expect("it can be told");
    }

    /// Asks an actor's peer to stop, and waits until it has.
    pub fn stop_peer(&mut self, actor: &str) {
        self.stop_peer_and(actor, || {});
    }

    /// Like [`stop_peer`](Self::stop_peer), and calls `meanwhile` right after the signal.
    pub fn stop_peer_and(&mut self, actor: &str, meanwhile: impl FnOnce()) {
        let mut child = self.peers.remove(actor).expect("the peer runs");
        kill(Pid::from_raw(child.id().cast_signed()), Signal::SIGTERM).expect("it can be told");
        meanwhile();
        let status = child.wait().expect("it ends");
        assert!(status.success(), "the peer of {actor} stopped with {status}");
    }

    /// Runs `e2l` for an actor.
    pub fn e2l(&self, actor: &str, arguments: &[&str]) -> Output {
        self.e2l_command(actor, arguments).output().expect("e2l runs")
    }

    /// Returns an `e2l` command for an actor, without running it.
    pub fn e2l_command(&self, actor: &str, arguments: &[&str]) -> Command {
        let mut command = Command::new(binary("e2l"));
        command.args(arguments).arg("--network").arg(self.root());
        command.args(["--actor", actor]);
        // Keep `e2l`'s cache in the network's directory, so that it is removed with the network.
        command.env("XDG_CACHE_HOME", self.root().join("cache"));
        command
    }

    /// Runs `e2l` for an actor, which must succeed; returns what it prints on standard output.
    pub fn run(&self, actor: &str, arguments: &[&str]) -> String {
        let output = self.e2l(actor, arguments);
        assert!(
            output.status.success(),
            "{actor}: {arguments:?}: {}",
            crate::said(&output)
        );
        let printed = String::from_utf8(output.stdout).expect("text");
        printed.trim().to_owned()
    }

    /// Runs `e2l -o json` for an actor; the program must succeed.
    pub fn json(&self, actor: &str, arguments: &[&str]) -> Value {
        let output = self.e2l(actor, &[arguments, &["-o", "json"]].concat());
        assert_success(&output);
        serde_json::from_slice(&output.stdout).expect("JSON")
    }

    /// Passes a governance proposal: the provider runs `e2l` with `arguments` to propose it, and the other
    /// actors approve.
    pub fn decide(&self, arguments: &[&str]) {
        let id = self.run(ACTORS[0], arguments);
        self.approve(&ACTORS[1..], &id);
    }

    /// Makes each of `actors` approve the governance proposal `id`, and then waits for all peers to catch up.
    pub fn approve(&self, actors: &[&str], id: &str) {
        for actor in actors {
            assert_eq!(self.run(actor, &["proposal", "approve", id]), id);
        }
        self.let_peers_catch_up();
    }

    /// Waits until every peer that answers has the highest final block. A configuration change can be final
    /// before the slowest peer has compiled the new contract. Gives up silently after 20 s, because some
    /// tests disconnect a peer.
    fn let_peers_catch_up(&self) {
        let final_heights = || {
            Vec::from_iter(
                self.peers
                    .keys()
                    .filter_map(|actor| Some(self.view(actor)?.final_height)),
            )
        };
        let (mut heights, began) = (final_heights(), Instant::now());
        let highest = heights.iter().copied().max().unwrap_or(0);
        while heights.iter().any(|height| *height < highest) && began.elapsed() < Duration::from_secs(20) {
            std::thread::sleep(Duration::from_millis(100));
            heights = final_heights();
        }
    }

    /// Deploys a broken contract. Checks that `e2l` first refuses to propose or approve it, because the
    /// contract fails a trial call, and then overrides each refusal with `--allow=untried-contract`.
    pub fn deploy_broken(&self, component: &Path, name: &str) {
        let insist = |actor, arguments: &[&str]| {
            let refused = crate::said(&self.e2l(actor, arguments));
            assert!(refused.contains("fails on an ordinary"), "{refused}");
            self.run(actor, &[arguments, &["--allow=untried-contract"]].concat())
        };
        let id = insist(
            ACTORS[0],
            &[
                "chaincode",
                "propose",
                &component.to_string_lossy(),
                "--name",
                name,
            ],
        );
        insist(ACTORS[1], &["proposal", "approve", &id]);
        insist(ACTORS[2], &["proposal", "approve", &id]);
        self.let_peers_catch_up();
    }

    /// Returns the status of an actor's own peer, or `None` if there is no answer. If that peer refuses the
    /// actor's client, the status may come from another peer.
    pub fn view(&self, actor: &str) -> Option<PeerView> {
        let output = self.e2l(actor, &["status", "peer", "-o", "json"]);
        if !output.status.success() {
            return None;
        }
        let status: Value = serde_json::from_slice(&output.stdout).ok()?;
        let status = status.get(0).unwrap_or(&status);
        let text = |name: &str| status[name].as_str().map(str::to_owned);
        Some(PeerView {
            role: text("raft_role")?,
            final_height: status["final_height"].as_u64()?,
            transactions: status["transactions"].as_u64()?,
            state_root: text("state_root")?,
        })
    }

    /// Waits until a running peer is the leader, and returns its actor's name.
    pub fn wait_for_leader(&self) -> String {
        wait_until("a peer leads", Duration::from_secs(30), || {
            let mut running = self.peers.keys();
            running
                .find(|actor| self.view(actor).is_some_and(|view| view.role == "leader"))
                .cloned()
        })
    }

    /// Waits until `height` is final at every running peer. A write is acknowledged before all peers know
    /// that it is final.
    pub fn wait_until_final(&self, height: u64) {
        for actor in self.peers.keys() {
            wait_until("the height is final everywhere", crate::TIMEOUT, || {
                self.view(actor).filter(|view| view.final_height >= height)
            });
        }
    }

    /// Waits until every running peer has this many transactions, all final, and the same state.
    pub fn wait_for_agreement(&self, transactions: u64) -> PeerView {
        let mut shown = None;
        wait_until(
            &format!("the peers agree on {transactions} transactions"),
            Duration::from_secs(60),
            || {
                let views: Option<Vec<PeerView>> = self.peers.keys().map(|actor| self.view(actor)).collect();
                let views = views?;
                // Print the progress, which the test runner shows only if the test fails.
                let counts = Vec::from_iter(views.iter().map(|view| (view.final_height, view.transactions)));
                if shown.as_ref() != Some(&counts) {
                    println!(
                        "final height and transactions of each peer: {:?}",
                        shown.insert(counts)
                    );
                }
                let first = views.first()?.clone();
                let same = |view: &PeerView| {
                    view.state_root == first.state_root && view.final_height == first.final_height
                };
                (first.transactions == transactions && views.iter().all(same)).then_some(first)
            },
        )
    }

    /// Returns all events from an actor's peer, oldest first.
    pub fn events(&self, actor: &str) -> Vec<Value> {
        let events = self.json(actor, &["events", "--limit", "1000000"]);
        events.as_array().expect("a list").clone()
    }

    /// Directory of one of the provider's collectors.
    pub fn collector_home(&self, number: usize) -> PathBuf {
        self.root()
            .join("actors/provider")
            .join(format!("collector-{number}"))
    }

    /// Rewrites the `collector.toml` of the provider's `collector-NUMBER` with `change`.
    pub fn configure_collector(&self, number: usize, change: impl FnOnce(String) -> String) {
        let path = self.collector_home(number).join("collector.toml");
        let text = std::fs::read_to_string(&path).expect("a configuration");
        std::fs::write(&path, change(text)).expect("it can be written");
    }

    /// Starts the provider's `collector-NUMBER`, and waits until it is ready.
    pub fn collector(&self, number: usize, arguments: &[&str]) -> Child {
        self.collector_in(number, arguments, Vec::new())
    }

    /// Like [`collector`](Self::collector), with extra environment variables.
    pub fn collector_in(&self, number: usize, arguments: &[&str], environment: Vec<(&str, String)>) -> Child {
        let mut command = Command::new(binary("e2l-collector"));
        command.envs(environment);
        self.run_collector(number, command, arguments)
    }

    /// Like [`collector`](Self::collector), but through the wrapper `command`, to which the collector's path
    /// and arguments are appended. The program is first copied to the collector's directory, because the
    /// wrapper may switch to a user who cannot enter the build directory.
    pub fn collector_through(&self, number: usize, mut command: Command, arguments: &[&str]) -> Child {
        let program = self.collector_home(number).join("e2l-collector");
        std::fs::copy(binary("e2l-collector"), &program).expect("a copy");
        command.arg(program);
        self.run_collector(number, command, arguments)
    }

    /// Starts a collector, and does not wait until it is ready.
    pub fn starting_collector(&self, number: usize, arguments: &[&str]) -> Child {
        self.spawn_collector(number, Command::new(binary("e2l-collector")), arguments)
    }

    fn spawn_collector(&self, number: usize, mut command: Command, arguments: &[&str]) -> Child {
        let home = self.collector_home(number);
        let log = File::options()
            .create(true)
            .append(true)
            .open(home.join("log"))
            .expect("a log");
        let mut child = command
            .arg("--config")
            .arg(home.join("collector.toml"))
            .args(arguments)
            .arg("--exit-with-parent")
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(log)
            .spawn()
            .expect("e2l-collector starts");
        // The collector exits when its standard input closes. Leak the pipe, so that it closes only when the
        // test program exits, and not when `Child::wait` is called.
        std::mem::forget(child.stdin.take());
        child
    }

    fn run_collector(&self, number: usize, command: Command, arguments: &[&str]) -> Child {
        let mut child = self.spawn_collector(number, command, arguments);
        let mut line = String::new();
        BufReader::new(child.stdout.take().expect("piped"))
            .read_line(&mut line)
            .expect("a line");
        assert_eq!(line.trim(), "ready", "{}", self.collector_log(number));
        child
    }

    /// Configures a collector's synthetic source to generate `count` events, at `rate` events per second. A
    /// rate of 0 means no limit.
    pub fn configure_synthetic(&self, number: usize, rate: f64, count: u64) {
        let rate = if rate > 0.0 {
            format!("rate = {rate:.1}\n")
        } else {
            String::new()
        };
        let synthetic = format!("\n[testing.synthetic]\n{rate}containers = 20\nevents = {count}\n");
        self.configure_collector(number, |text| {
            let text = text.split("[testing.synthetic]").next().unwrap_or_default();
            format!("{text}{synthetic}")
        });
    }

    /// Returns the log of an actor's peer.
    pub fn peer_log(&self, actor: &str) -> String {
        let path = self.root().join("actors").join(actor).join("peer/log");
        std::fs::read_to_string(path).unwrap_or_default()
    }

    /// Returns the log of the provider's `collector-NUMBER`.
    pub fn collector_log(&self, number: usize) -> String {
        std::fs::read_to_string(self.collector_home(number).join("log")).unwrap_or_default()
    }
}

impl Drop for Network {
    fn drop(&mut self) {
        for child in self.peers.values_mut() {
            // This fails only if the peer has already exited.
            let _ = child.kill();
            let _ = child.wait();
        }
        if std::thread::panicking() {
            for actor in ACTORS {
                show_log(actor, &self.root().join("actors").join(actor).join("peer/log"));
            }
        }
    }
}

fn show_log(actor: &str, path: &Path) {
    let text = std::fs::read_to_string(path).unwrap_or_default();
    let lines: Vec<&str> = text.lines().collect();
    eprintln!("--- the end of the log of {actor}'s peer:");
    for line in &lines[lines.len().saturating_sub(15)..] {
        eprintln!("{line}");
    }
}

/// Returns three loopback addresses with free ports.
pub fn free_addresses() -> [String; 3] {
    free_ports().map(|port| format!("127.0.0.1:{port}"))
}

/// Returns free ports. They lie below the kernel's ephemeral ports, so no outgoing connection can occupy a
/// peer's port while the peer restarts.
pub fn free_ports<const COUNT: usize>() -> [u16; COUNT] {
    // A port looks free while its peer is down. So remember every port returned, and never give it to another
    // test.
    static GIVEN: std::sync::Mutex<std::collections::BTreeSet<u16>> =
        std::sync::Mutex::new(std::collections::BTreeSet::new());
    let mut given = GIVEN.lock().expect("no search has failed");
    // `scripts/suites.sh` runs two test processes at once. Each gets its own range of ports.
    let range = match std::env::var("E2L_LANE").as_deref() {
        Ok("0") => 10_000..21_000,
        Ok("1") => 21_000..32_000,
        _ => 10_000..32_000,
    };
    let listeners = [(); COUNT].map(|()| {
        let mut ports =
            std::iter::repeat_with(|| fastrand::u16(range.clone())).filter(|port| given.insert(*port));
        let bound = ports.find_map(|port| TcpListener::bind(("127.0.0.1", port)).ok());
        bound.expect("a free port")
    });
    listeners.map(|listener| listener.local_addr().expect("an address").port())
}

fn assert_success(output: &Output) {
    let errors = String::from_utf8_lossy(&output.stderr);
    assert!(
        output.status.success(),
        "e2l failed with {}:\n{errors}",
        output.status
    );
}
