//! An actor that is not in the genesis, with a directory and a peer of its own.

use crate::binaries::{binary, component};
use crate::network::{Network, free_ports};
use e2l_ledger::governance::NewActor;
use serde_json::Value;
use std::fs::File;
use std::path::PathBuf;
use std::process::{Child, Command, Output, Stdio};

/// An actor that joins a network after the genesis. Dropping this value kills the actor's peer.
pub struct Newcomer {
    name: String,
    directory: tempfile::TempDir,
    peer: Option<Child>,
}

impl Newcomer {
    /// Runs `e2l network prepare` for an actor that will join `network`.
    pub fn of(network: &Network, name: &str, arguments: &[&str]) -> Self {
        let directory = tempfile::tempdir().expect("a temporary directory");
        let [port] = free_ports();
        let made = Command::new(binary("e2l"))
            .args(["network", "prepare"])
            .arg(directory.path().join("network"))
            .arg("--genesis")
            .arg(network.root().join("genesis.json"))
            .args(["--actor", name, "--address", &format!("127.0.0.1:{port}")])
            .arg("--chaincode")
            .arg(component())
            .args(arguments)
            .output()
            .expect("e2l runs");
        let said = String::from_utf8_lossy(&made.stderr);
        assert!(made.status.success(), "e2l network prepare: {said}");
        Self {
            name: name.to_owned(),
            directory,
            peer: None,
        }
    }

    fn home(&self) -> PathBuf {
        self.directory.path().join("network/actors").join(&self.name)
    }

    /// Returns the path of the newcomer's public actor file, which the existing actors must approve.
    pub fn file(&self) -> String {
        let file = format!("network/{}.actor.json", self.name);
        self.directory.path().join(file).to_string_lossy().into_owned()
    }

    /// Reads the actor's description from the [actor file](Self::file).
    pub fn actor(&self) -> NewActor {
        serde_json::from_value(self.content()["actor"].take()).expect("an actor")
    }

    /// Replaces the actor's description in the [actor file](Self::file).
    pub fn set_actor(&self, actor: &NewActor) {
        let mut content = self.content();
        content["actor"] = serde_json::to_value(actor).expect("JSON");
        std::fs::write(self.file(), content.to_string()).expect("it can be written");
    }

    fn content(&self) -> Value {
        serde_json::from_slice(&std::fs::read(self.file()).expect("a file")).expect("JSON")
    }

    /// Starts the newcomer's peer. Does not wait until the peer serves, which may take long.
    pub fn start_peer(&mut self) {
        let home = self.home().join("peer");
        let log = File::options()
            .create(true)
            .append(true)
            .open(home.join("log"))
            .expect("a log");
        let child = Command::new(crate::binaries::peer_binary())
            .arg("--config")
            .arg(home.join("peer.toml"))
            .stdin(Stdio::null())
            .stdout(Stdio::null())
            .stderr(log)
            .spawn()
            .expect("e2l-peer starts");
        self.peer = Some(child);
    }

    /// Whether the newcomer's peer has been started and has not exited.
    pub fn is_running(&mut self) -> bool {
        let peer = self.peer.as_mut();
        peer.is_some_and(|child| matches!(child.try_wait(), Ok(None)))
    }

    /// Returns the log of the newcomer's peer.
    pub fn log(&self) -> String {
        std::fs::read_to_string(self.home().join("peer/log")).unwrap_or_default()
    }

    /// Runs `e2l` as the newcomer.
    pub fn e2l(&self, arguments: &[&str]) -> Output {
        Command::new(binary("e2l"))
            .args(arguments)
            .arg("--network")
            .arg(self.directory.path().join("network"))
            .output()
            .expect("e2l runs")
    }

    /// Runs `e2l -o json` as the newcomer, and parses the output. Returns `None` if the command fails.
    pub fn json(&self, arguments: &[&str]) -> Option<Value> {
        let output = self.e2l(&[arguments, &["-o", "json"]].concat());
        output
            .status
            .success()
            .then(|| serde_json::from_slice(&output.stdout).ok())?
    }
}

impl Drop for Newcomer {
    fn drop(&mut self) {
        if std::thread::panicking() {
            let log = self.log();
            let lines: Vec<&str> = log.lines().collect();
            eprintln!("--- the end of the log of {}'s peer:", self.name);
            for line in &lines[lines.len().saturating_sub(25)..] {
                eprintln!("{line}");
            }
        }
        if let Some(child) = self.peer.as_mut() {
            // This fails only if the peer has already exited.
            let _ = child.kill();
            let _ = child.wait();
        }
    }
}
