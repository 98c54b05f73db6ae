//! The builder for all test networks.

use crate::binaries::{binary, component};
use crate::network::{Network, free_addresses};
use crate::output::succeed;
use std::path::{Path, PathBuf};
use std::process::Command;

/// Describes a network for `e2l network init`. By default three actors listen on free ports, the provider has one
/// collector, and the genesis has the shipped events contract.
#[must_use]
pub struct NetworkBuilder {
    addresses: Vec<String>,
    collectors: usize,
    contract: PathBuf,
    arguments: Vec<String>,
    peer_settings: String,
}

impl Network {
    /// Returns a builder with the default settings.
    pub fn builder() -> NetworkBuilder {
        NetworkBuilder {
            addresses: free_addresses().into(),
            collectors: 1,
            contract: component().to_owned(),
            arguments: Vec::new(),
            peer_settings: String::new(),
        }
    }

    /// Starts the default network, with files for `collectors` collectors of the provider. No collector runs
    /// yet.
    pub fn start(collectors: usize) -> Self {
        Self::builder().collectors(collectors).start()
    }
}

impl NetworkBuilder {
    /// Sets the peers' addresses in the genesis. Each address gets one founding actor; at most three are
    /// allowed.
    pub fn addresses(mut self, addresses: &[String]) -> Self {
        self.addresses = addresses.to_vec();
        self
    }

    /// Keeps only the first `count` of [`Network::actors`] as founders.
    pub fn founders(mut self, count: usize) -> Self {
        self.addresses.truncate(count);
        self
    }

    /// Sets how many collectors the provider has.
    pub fn collectors(mut self, count: usize) -> Self {
        self.collectors = count;
        self
    }

    /// Puts this contract into the genesis, instead of the events contract.
    pub fn contract(mut self, component: &Path) -> Self {
        component.clone_into(&mut self.contract);
        self
    }

    /// Adds these container label keys to the genesis, as `e2l network init --label` does.
    pub fn labels(self, keys: &[&str]) -> Self {
        self.arguments(&Vec::from_iter(keys.iter().flat_map(|key| ["--label", key])))
    }

    /// Adds arguments of `e2l network init`.
    pub fn arguments(mut self, arguments: &[&str]) -> Self {
        self.arguments.extend(arguments.iter().map(ToString::to_string));
        self
    }

    /// Appends TOML to each founder's `peer.toml`.
    pub fn peer_settings(mut self, toml: &str) -> Self {
        self.peer_settings += &format!("\n{toml}\n");
        self
    }

    /// Writes the network's files, and starts nothing.
    pub fn create(self) -> Network {
        let network = Network::in_new_directory();
        let founders = &Network::actors()[..self.addresses.len()];
        succeed(
            Command::new(binary("e2l"))
                .args(["network", "init"])
                .arg(network.root())
                .args(["--actors", &founders.join(",")])
                .args(["--addresses", &self.addresses.join(",")])
                .args(["--collectors", &format!("provider={}", self.collectors)])
                .arg("--chaincode")
                .arg(&self.contract)
                // Tests wait for each of their events, so the leader should propose blocks without waiting
                // for more.
                .args(["--limit", "block_timeout_ms=0"])
                .args(&self.arguments),
        );
        for actor in founders {
            network.configure_peer(actor, |settings| settings + &self.peer_settings);
        }
        network
    }

    /// Writes the files, starts the founders' peers, and waits until they have a leader.
    pub fn start(self) -> Network {
        let founders = &Network::actors()[..self.addresses.len()];
        let mut network = self.create();
        for actor in founders {
            network.start_peer(actor);
        }
        network.wait_for_leader();
        network
    }
}
