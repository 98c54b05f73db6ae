//! One actor's machine: a peer's files, and the process that runs on them.
//!
//! A process is a tokio runtime with a paused clock. It runs only when it is stepped, and dropping it is a
//! crash.

use crate::disk::lose_unsynced_writes;
use crate::members::{self, START_NANO};
use crate::network::Network;
use anyhow::{Result, bail};
use e2l_identity::{CurrentIdentity, create_signer_file, write_secret};
use e2l_ledger::{Certificate, Role, Signer};
use e2l_peer::{Connection, Job, JobQueue, Peer, PeerOptions, Platform, Scheduler};
use e2l_transport::Target;
use e2l_transport::wire::StatusRequest;
use e2l_transport::wire::ledger_client::LedgerClient;
use fastrand::Rng;
use futures::FutureExt;
use futures::future::BoxFuture;
use parking_lot::Mutex;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::Duration;
use tokio::runtime::{Builder, RngSeed, Runtime, UnhandledPanic};
use tokio::task::JoinHandle;
use tokio::time::{Instant, sleep, sleep_until};

/// Largest error of a machine's wall clock, in nanoseconds.
const MAX_SKEW_NANO: i64 = 200_000_000;

/// A simulated process: a tokio runtime with its own paused clock.
pub struct Process {
    runtime: Runtime,
    now: Instant,
}

impl Process {
    /// Creates a process without tasks.
    pub fn new(random: &mut Rng) -> Result<Self> {
        let runtime = Builder::new_current_thread()
            .enable_time()
            .start_paused(true)
            .rng_seed(RngSeed::from_bytes(&random.u64(..).to_be_bytes()))
            .unhandled_panic(UnhandledPanic::ShutdownRuntime)
            .build()?;
        Ok(Self {
            now: runtime.block_on(async { Instant::now() }),
            runtime,
        })
    }

    /// Spawns a task, which starts at the next step.
    pub fn spawn(&self, task: impl Future<Output = Result<()>> + Send + 'static) -> Task {
        Task(Some(self.runtime.spawn(task)))
    }

    /// Runs the tasks for the simulated `time`. Panics if one of them does.
    pub fn step(&mut self, time: Duration) {
        self.now += time;
        self.runtime.block_on(async { sleep_until(self.now).await });
    }
}

/// A task whose error fails the run.
#[derive(Default)]
pub struct Task(Option<JoinHandle<Result<()>>>);

impl Task {
    /// Returns whether the task has ended. Its error is returned only once.
    pub fn is_done(&mut self) -> Result<bool> {
        if let Some(ended) = self
            .0
            .take_if(|task| task.is_finished())
            .and_then(FutureExt::now_or_never)
        {
            ended??;
        }
        Ok(self.0.is_none())
    }
}

/// One actor's machine: its peer's files, and the process if it is running.
pub struct Machine {
    number: usize,
    /// How often the machine's peer was replaced.
    pub generation: usize,
    /// The time at which the peer restarts after a crash.
    pub down_until: Duration,
    /// The directory that has the genesis, and a subdirectory for each peer.
    root: PathBuf,
    /// Extra lines for `peer.toml`.
    settings: String,
    network: Network,
    running: Option<(Process, Task)>,
}

impl Machine {
    /// Creates the machine of the actor `number`. Its peer starts at the first step.
    pub fn new(number: usize, root: &Path, settings: &str, network: &Network) -> Result<Self> {
        let machine = Self {
            number,
            generation: 0,
            down_until: Duration::ZERO,
            root: root.to_owned(),
            settings: settings.to_owned(),
            network: network.clone(),
            running: None,
        };
        machine.install()?;
        Ok(machine)
    }

    fn home(&self) -> PathBuf {
        self.root.join(format!("{}-{}", self.number, self.generation))
    }

    fn install(&self) -> Result<()> {
        let (home, key) = (self.home(), members::signing_key(self.number, self.generation));
        create_signer_file(&home.join("data"))?;
        write_secret(&home.join("signing.key"), members::pem(&key)?.as_bytes())?;
        let paths = r#"
            genesis = "../genesis.json"
            certificate = "unused"
            key = "unused"
            signing_key = "signing.key"
            chaincode_dir = "unused"
            data_dir = "data"
            listen = "unused"
        "#;
        Ok(std::fs::write(
            home.join("peer.toml"),
            [paths, &self.settings].concat(),
        )?)
    }

    /// Runs the peer for the simulated `time`, booting it first if due. Fails if the peer stops by itself,
    /// which no injected fault justifies.
    pub fn step(&mut self, time: Duration, random: &mut Rng) -> Result<()> {
        if self.running.is_none() && self.down_until <= self.network.now() {
            self.running = Some(self.boot(random)?);
        }
        if let Some((process, peer)) = &mut self.running {
            let _span = tracing::error_span!("peer", actor = self.number, at = ?self.network.now()).entered();
            process.step(time);
            peer.is_done()?;
        }
        Ok(())
    }

    fn boot(&self, random: &mut Rng) -> Result<(Process, Task)> {
        let (number, network) = (self.number, self.network.clone());
        let identity = members::identity(number, Role::Peer, &members::peer(number, self.generation).name)?;
        let options = PeerOptions::load(Some(&self.home().join("peer.toml")))?;
        let platform = Simulated {
            number,
            network: network.clone(),
            certificate: identity.certificate().clone(),
            skew_nano: random.i64(-MAX_SKEW_NANO..=MAX_SKEW_NANO),
            random: Arc::new(Mutex::new(random.fork())),
        };
        // The scrubber is slow, so it runs only after some starts.
        let scrubs = random.u8(..8) == 0;
        let run = async move {
            let mut peer = Peer::open(&options, CurrentIdentity::new(identity), Arc::new(platform))?;
            if let Some(why) = peer.restoring() {
                bail!("its ledger counts as damaged: {why}");
            }
            peer.connect().await?;
            peer.start().await?;
            if scrubs {
                peer.start_scrubber(options.scrub.clone());
            }
            network.listen(number, peer.routes());
            bail!(peer.until_failed().await)
        };
        let process = Process::new(random)?;
        let task = process.spawn(run.map(move |ended: Result<()>| {
            ended.map_err(|error| error.context(format!("peer {number} has stopped")))
        }));
        Ok((process, task))
    }

    /// Kills the process. Written data survives, synced or not.
    pub fn kill(&mut self) {
        self.network.unplug(self.number, true);
        self.running = None;
    }

    /// Kills the process, and loses unsynced writes. Returns whether any were lost.
    pub fn cut_power(&mut self, random: &mut Rng) -> Result<bool> {
        self.network.unplug(self.number, false);
        self.running = None;
        let data = self.home().join("data");
        Ok(lose_unsynced_writes(&data.join("raft"), random)?
            | lose_unsynced_writes(&data.join("ledger"), random)?)
    }

    /// Destroys the disk, and installs a peer with another name and key.
    pub fn replace(&mut self) -> Result<()> {
        self.kill();
        self.generation += 1;
        self.install()
    }
}

impl Drop for Machine {
    /// Breaks a reference cycle: the network holds the peer's services, and the peer holds the network.
    fn drop(&mut self) {
        self.kill();
    }
}

/// The simulated [`Platform`] of one process.
#[derive(Clone)]
struct Simulated {
    number: usize,
    network: Network,
    certificate: Certificate,
    skew_nano: i64,
    random: Arc<Mutex<Rng>>,
}

impl std::fmt::Debug for Simulated {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "machine {}", self.number)
    }
}

impl Simulated {
    /// Runs `job` after a random delay, which stands for the time that it takes.
    async fn run(self, job: Job) {
        let longest_ms = 4 + self.network.conditions(|conditions| conditions.disk_delay_ms);
        let takes = Duration::from_millis(self.random.lock().u64(1..=longest_ms));
        sleep(takes).await;
        job();
    }
}

impl Scheduler for Simulated {
    fn spawn_blocking(&self, job: Job) {
        tokio::spawn(self.clone().run(job));
    }

    fn random(&self) -> f64 {
        self.random.lock().f64()
    }
}

impl Platform for Simulated {
    fn now_nano(&self) -> i64 {
        START_NANO + self.skew_nano + self.network.now().as_nanos() as i64
    }

    fn start_executor(&self) -> std::io::Result<JobQueue> {
        let (platform, (jobs, mut queue)) = (self.clone(), tokio::sync::mpsc::unbounded_channel());
        tokio::spawn(async move {
            while let Some(job) = queue.recv().await {
                platform.clone().run(job).await;
            }
        });
        Ok(Box::new(move |job| drop(jobs.send(job))))
    }

    fn connect(&self, target: &Target) -> Connection {
        let callee = members::actor_at(target.address()).unwrap_or(crate::network::CLIENTS);
        self.network
            .connect((self.number, callee), self.certificate.clone())
    }

    fn probe(&self, target: Target) -> BoxFuture<'static, Result<(), String>> {
        let mut client = LedgerClient::new(self.connect(&target));
        async move {
            client
                .status(StatusRequest {})
                .await
                .map(drop)
                .map_err(|status| status.message().to_owned())
        }
        .boxed()
    }
}
