//! One simulation run, which steps the network and each machine in turn.

use crate::clients::Clients;
use crate::faults::MIN_VOTERS;
use crate::machine::{Machine, Process, Task};
use crate::members;
use crate::network::{Conditions, Network};
use anyhow::{Result, bail};
use e2l_ledger::proof::Anchor;
use e2l_ledger::{Digest, Policy};
use fastrand::Rng;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;
use tempfile::TempDir;

/// Longest time from the end of the faults until every batch is final, on every peer.
pub const RECOVERY_LIMIT: Duration = Duration::from_secs(60);
/// Possible lengths of the phase with faults, in seconds. The seed chooses one.
const FAULT_SECONDS: [u64; 6] = [4, 4, 6, 8, 10, 24];
/// How long a machine runs before it is the next one's turn. A packet takes at least that long.
const TICK: Duration = Duration::from_millis(5);
const COLLECTORS: usize = 2;

/// The statistics of one run.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Report {
    /// How often each kind of fault has happened.
    pub faults: BTreeMap<&'static str, u64>,
    /// The final height at the end.
    pub blocks: u64,
    /// The time from the end of the faults until every batch was final, on every peer.
    pub recovery: Duration,
    /// A hash of all packets, with their times.
    pub trace: u64,
}

impl Report {
    pub(crate) fn count(&mut self, fault: &'static str) {
        *self.faults.entry(fault).or_default() += 1;
    }
}

/// Runs the simulation for `seed`. The same seed gives the same report.
///
/// # Errors
/// A final block or batch is lost or duplicated, a peer stops or raises a false alarm, or the network does
/// not recover in time.
///
/// # Panics
/// A peer panics.
pub fn simulate(seed: u64) -> Result<Report> {
    Simulation::new(Rng::with_seed(seed))?.run()
}

pub(crate) struct Simulation {
    pub random: Rng,
    pub network: Network,
    pub machines: Vec<Machine>,
    pub clients: Arc<Clients>,
    pub client_process: Process,
    /// The task that is changing the voters, if any.
    pub administrator: Task,
    collectors: Vec<Task>,
    auditors: Vec<Task>,
    genesis: Digest,
    /// When the faults end.
    fault_time: Duration,
    pub report: Report,
    /// The directory of all files. Declared last, so that it is removed after the machines are dropped.
    _files: TempDir,
}

impl Simulation {
    fn new(mut random: Rng) -> Result<Self> {
        // Prefer a memory file system, where syncs cost nothing.
        let files = tempfile::tempdir_in("/dev/shm").or_else(|_| tempfile::tempdir())?;
        let actors = random.usize(MIN_VOTERS..=5);
        let finality = [Policy::Majority, Policy::All]
            .get(random.usize(..6))
            .copied()
            .unwrap_or(Policy::TwoThirds);
        let genesis = members::genesis(actors, random.usize(MIN_VOTERS..=actors), finality)?;
        std::fs::write(files.path().join("genesis.json"), serde_json::to_vec(&genesis)?)?;
        // With a short Raft log, peers that were away get snapshots.
        let keep = 1 << random.u8(..8);
        let settings = format!("testing.raft = {{ keep = {keep}, purge_after = {} }}", 2 * keep);
        tracing::warn!(actors, voters = genesis.genesis.config.voters().count(), %finality, keep);

        let network = Network::new(random.fork());
        let machines = (0..actors).map(|number| Machine::new(number, files.path(), &settings, &network));
        let clients = Arc::new(Clients {
            network: network.clone(),
            anchor: Anchor::new(&genesis)?,
            checker: Mutex::default(),
            statuses: Mutex::new(vec![Default::default(); actors]),
        });
        let process = Process::new(&mut random)?;
        let fault_time = Duration::from_secs(FAULT_SECONDS[random.usize(..FAULT_SECONDS.len())]);
        // The last batches come after the faults.
        let load_time = fault_time + Duration::from_millis(300);
        // Under the highest load, a stall fills the window of unfinal blocks.
        let longest_pause_ms = [150, 1000, 1000, 1000, 1000, 3000, 3000, 3000][random.usize(..8)];
        let collectors = (0..COLLECTORS).map(|actor| {
            let next = |time: &Duration| Some(*time + Duration::from_millis(random.u64(..longest_pause_ms)));
            let times =
                std::iter::successors(Some(Duration::ZERO), next).take_while(|time| *time < load_time);
            let times = times.chain([load_time]).collect();
            process.spawn(clients.clone().collect(actor, times, random.fork()))
        });
        Ok(Self {
            collectors: collectors.collect(),
            auditors: (0..actors)
                .map(|peer| process.spawn(clients.clone().audit(peer)))
                .collect(),
            machines: machines.collect::<Result<_>>()?,
            genesis: genesis.genesis.header().digest(),
            fault_time,
            administrator: Task::default(),
            report: Report::default(),
            client_process: process,
            _files: files,
            random,
            network,
            clients,
        })
    }

    fn run(mut self) -> Result<Report> {
        while self.network.now() < self.fault_time {
            let longest_ms = if self.random.u8(..3) == 0 { 100 } else { 2500 };
            let next = self
                .fault_time
                .min(self.network.now() + Duration::from_millis(self.random.u64(..longest_ms)));
            while self.network.now() < next {
                self.step()?;
            }
            self.inject_fault()?;
        }
        tracing::warn!("the faults end");
        self.network
            .conditions(|conditions| *conditions = Conditions::default());
        self.start_all();
        self.leave_only_a_quorum()?;
        self.step_until(Self::are_clients_done)?;
        self.start_all();
        self.step_until(Self::has_recovered)?;
        self.report.recovery = self.network.now() - self.fault_time;

        let peer = self.random.usize(..self.machines.len());
        let mut checked = self
            .client_process
            .spawn(self.clients.clone().check_ledger(peer, self.genesis));
        self.step_until(|_| checked.is_done())?;
        (self.report.blocks, self.report.trace) =
            (self.clients.checker.lock().final_height(), self.network.trace());
        Ok(self.report)
    }

    fn start_all(&mut self) {
        self.machines
            .iter_mut()
            .for_each(|machine| machine.down_until = Duration::ZERO);
    }

    fn step(&mut self) -> Result<()> {
        self.network.advance(TICK);
        for machine in &mut self.machines {
            machine.step(TICK, &mut self.random)?;
        }
        self.client_process.step(TICK);
        let mut tasks = self
            .collectors
            .iter_mut()
            .chain(&mut self.auditors)
            .chain([&mut self.administrator]);
        tasks.try_for_each(|task| task.is_done().map(drop))
    }

    fn step_until(&mut self, mut holds: impl FnMut(&mut Self) -> Result<bool>) -> Result<()> {
        while !holds(self)? {
            if self.network.now() > self.fault_time + RECOVERY_LIMIT {
                let statuses = self.clients.statuses.lock();
                let peers = statuses.iter().map(|peer| {
                    let (actor, role, term) = (&peer.actor, &peer.raft_role, peer.raft_term);
                    format!(
                        "\n  {actor}: {role} in term {term}, executed {}, final {}",
                        peer.applied_height, peer.final_height
                    )
                });
                bail!("the network has not recovered:{}", String::from_iter(peers));
            }
            self.step()?;
        }
        Ok(())
    }

    /// Returns whether every batch is acknowledged, and the last configuration change is in force.
    fn are_clients_done(&mut self) -> Result<bool> {
        let mut tasks = self.collectors.iter_mut().chain([&mut self.administrator]);
        tasks.try_fold(true, |are_done, task| Ok(are_done && task.is_done()?))
    }

    /// Returns whether every peer has proven the newest final block.
    fn has_recovered(&mut self) -> Result<bool> {
        // The clients may have the proof of a change before any peer has reported the block that makes it.
        let last_change = self.clients.anchor.newest_from().saturating_sub(1);
        let height = self.clients.checker.lock().final_height().max(last_change);
        Ok(self
            .clients
            .statuses
            .lock()
            .iter()
            .all(|peer| peer.final_height == height))
    }
}
