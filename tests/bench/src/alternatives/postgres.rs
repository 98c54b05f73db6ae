//! PostgreSQL stores a load's events: a primary and two synchronous replicas, with TLS, fsync and an index by container.

use crate::probe::process::{cpu_with_children, program};
use crate::stage::load_args::LoadArgs;
use crate::stage::network::temporary_directory;
use e2l_cli::error::{CliError, CliResult};
use e2l_devnet::free_addresses;
use futures::future::try_join_all;
use nix::sys::signal::{Signal, kill};
use nix::unistd::{Pid, User, geteuid};
use rand::rngs::StdRng;
use rand::{RngExt, SeedableRng};
use serde::Serialize;
use std::fmt::Display;
use std::io::Write;
use std::os::unix::fs::{OpenOptionsExt, chown};
use std::os::unix::process::CommandExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, Stdio};
use std::time::Duration;
use tempfile::TempDir;
use tokio::io::AsyncWriteExt;
use tokio::time::{Instant, sleep, sleep_until};

/// The events of one commit at saturation. At a fixed rate, each event has its own.
const BATCH: u64 = 1000;
/// How long the servers may take to start.
const START: Duration = Duration::from_secs(60);

const SETTINGS: &str = "
listen_addresses = '127.0.0.1'
unix_socket_directories = ''
ssl = on
shared_buffers = 256MB
max_wal_size = 4GB
wal_compression = lz4
synchronous_commit = remote_apply
synchronous_standby_names = '2 (*)'
";
const SCHEMA: &str = "
    CREATE TABLE events (id bigserial PRIMARY KEY, container text, action text, attributes text, at timestamptz DEFAULT now());
    CREATE INDEX ON events (container)";

/// PostgreSQL's throughput and CPU time under a load.
#[derive(Debug, Clone, Copy, Serialize)]
pub struct PostgresReport {
    /// The events that all three servers have stored.
    pub events: u64,
    /// The throughput, in events per second.
    pub events_per_second: f64,
    /// The servers' CPU time, in microseconds per event.
    pub cpu_us_per_event: f64,
}

/// Returns the directory of PostgreSQL's programs. Debian keeps them off the `PATH`.
pub fn installed() -> Option<PathBuf> {
    let debian = || {
        let versions = Path::new("/usr/lib/postgresql").read_dir().ok()?.flatten();
        versions
            .map(|version| version.path().join("bin/initdb"))
            .filter(|path| path.exists())
            .max()
    };
    Some(
        program("initdb")
            .or_else(debian)?
            .canonicalize()
            .ok()?
            .parent()?
            .to_owned(),
    )
}

/// Starts three servers, and sends them the load with a client for each of its collectors.
///
/// # Errors
/// A server does not start, or a client fails.
pub async fn run_load(programs: &Path, args: &LoadArgs) -> CliResult<PostgresReport> {
    let cluster = Cluster::start(programs).await?;
    let cpu = || -> Duration {
        cluster
            .servers
            .iter()
            .map(|one| cpu_with_children(one.id()))
            .sum()
    };
    let (began, cpu_before) = (Instant::now(), cpu());
    try_join_all((0..args.collectors).map(|index| cluster.send(args, index))).await?;
    let (seconds, cpu) = (began.elapsed().as_secs_f64(), cpu().saturating_sub(cpu_before));
    let count = cluster.query("SELECT count(*) FROM events").await?;
    let events: u64 = count.trim().parse().map_err(failed)?;
    Ok(PostgresReport {
        events,
        events_per_second: events as f64 / seconds,
        cpu_us_per_event: cpu.as_secs_f64() * 1e6 / events as f64,
    })
}

fn failed(error: impl Display) -> CliError {
    CliError::refused(format!("PostgreSQL: {error}"), "check its installation")
}

/// The servers, which end when this is dropped.
struct Cluster {
    programs: PathBuf,
    directory: TempDir,
    /// The user that runs the programs if the benchmark runs as root, which PostgreSQL refuses.
    user: Option<User>,
    password: String,
    /// The primary's port, and then the replicas'.
    ports: Vec<String>,
    servers: Vec<Child>,
}

impl Cluster {
    async fn start(programs: &Path) -> CliResult<Self> {
        let addresses = free_addresses(3)?;
        let mut cluster = Self {
            programs: programs.to_owned(),
            directory: temporary_directory()?,
            user: User::from_name("nobody")
                .map_err(failed)?
                .filter(|_| geteuid().is_root()),
            password: format!("{:x}", rand::random::<u128>()),
            ports: Vec::from_iter(
                addresses
                    .iter()
                    .filter_map(|one| Some(one.rsplit_once(':')?.1.to_owned())),
            ),
            servers: Vec::new(),
        };
        cluster.hand_over(cluster.directory.path())?;
        cluster.append("password", &cluster.password)?;
        let arguments = [
            "--pgdata=0",
            "--auth=scram-sha-256",
            "--username=bench",
            "--pwfile=password",
        ];
        cluster.run("initdb", &arguments).await?;
        let identity = rcgen::generate_simple_self_signed(["localhost".to_owned()]).map_err(failed)?;
        cluster.append("0/server.crt", &identity.cert.pem())?;
        cluster.append("0/server.key", &identity.signing_key.serialize_pem())?;
        cluster.append("0/postgresql.conf", SETTINGS)?;
        cluster.serve()?;
        let began = Instant::now();
        // The server signals its readiness only by accepting connections, so poll.
        while let Err(error) = cluster.query("SELECT 1").await {
            if began.elapsed() > START {
                return Err(error);
            }
            sleep(Duration::from_millis(100)).await;
        }
        for replica in ["--pgdata=1", "--pgdata=2"] {
            let arguments = [replica, "--write-recovery-conf", "--checkpoint=fast"];
            cluster.run("pg_basebackup", &arguments).await?;
            cluster.serve()?;
        }
        // This commit waits for both replicas.
        tokio::time::timeout(START, cluster.query(SCHEMA))
            .await
            .map_err(failed)??;
        Ok(cluster)
    }

    fn hand_over(&self, path: &Path) -> std::io::Result<()> {
        chown(path, self.user.as_ref().map(|user| user.uid.as_raw()), None)
    }

    fn append(&self, file: &str, text: &str) -> std::io::Result<()> {
        let path = self.directory.path().join(file);
        let mut file = std::fs::File::options()
            .create(true)
            .append(true)
            .mode(0o600)
            .open(&path)?;
        file.write_all(text.as_bytes())?;
        self.hand_over(&path)
    }

    fn command(&self, program: &str, arguments: &[&str]) -> Command {
        let mut command = Command::new(self.programs.join(program));
        command
            .args(arguments)
            .current_dir(&self.directory)
            .env_clear()
            .envs([
                ("PGHOST", "127.0.0.1"),
                ("PGPORT", &self.ports[0]),
                ("PGSSLMODE", "require"),
                ("PGDATABASE", "postgres"),
                ("PGUSER", "bench"),
                ("PGPASSWORD", &self.password),
            ]);
        if let Some(user) = &self.user {
            command.uid(user.uid.as_raw()).gid(user.gid.as_raw());
        }
        command
    }

    /// Starts the next server.
    fn serve(&mut self) -> std::io::Result<()> {
        let number = self.servers.len();
        let mut command = self.command(
            "postgres",
            &["-D", &number.to_string(), "-p", &self.ports[number]],
        );
        self.servers.push(command.stderr(Stdio::null()).spawn()?);
        Ok(())
    }

    async fn run(&self, program: &str, arguments: &[&str]) -> CliResult<String> {
        let mut command = tokio::process::Command::from(self.command(program, arguments));
        let output = command.kill_on_drop(true).output().await.map_err(failed)?;
        match output.status.success() {
            true => Ok(String::from_utf8_lossy(&output.stdout).into_owned()),
            false => Err(failed(String::from_utf8_lossy(&output.stderr))),
        }
    }

    async fn query(&self, sql: &str) -> CliResult<String> {
        self.run("psql", &["--no-psqlrc", "--tuples-only", "--command", sql])
            .await
    }

    /// Sends one collector's share of the load.
    async fn send(&self, args: &LoadArgs, index: u32) -> CliResult<()> {
        let psql = self.command("psql", &["--no-psqlrc", "--quiet", "--set=ON_ERROR_STOP=1"]);
        let mut psql = tokio::process::Command::from(psql);
        let mut psql = psql
            .stdin(Stdio::piped())
            .kill_on_drop(true)
            .spawn()
            .map_err(failed)?;
        let mut input = psql.stdin.take().ok_or_else(|| failed("psql has no input"))?;
        let (mut rows, began) = (Rows::new(args, index), Instant::now());
        let rate = args.rate_of_each();
        let all = args.share(index).unwrap_or(u64::MAX);
        while rows.count < all && args.time().is_none_or(|time| began.elapsed() < time) {
            let commit = rows.copy(if rate.is_some() {
                1
            } else {
                BATCH.min(all - rows.count)
            });
            input.write_all(commit.as_bytes()).await.map_err(failed)?;
            if let Some(rate) = rate {
                sleep_until(began + Duration::from_secs_f64(rows.count as f64 / rate)).await;
            }
        }
        drop(input);
        let status = psql.wait().await?;
        status.success().then_some(()).ok_or_else(|| failed(status))
    }
}

impl Drop for Cluster {
    fn drop(&mut self) {
        for server in &mut self.servers {
            // After SIGQUIT a server ends its children at once. One that has ended by itself needs neither call.
            let _ = kill(Pid::from_raw(server.id().cast_signed()), Signal::SIGQUIT);
            let _ = server.wait();
        }
    }
}

/// One client's events, of about 600 bytes each.
struct Rows {
    /// The number of events generated so far.
    count: u64,
    /// The number of containers that live for ever. Otherwise each has four events.
    lasting: Option<u64>,
    /// Makes the containers' ids differ from those of other clients.
    salt: u128,
    attributes: Vec<String>,
}

impl Rows {
    fn new(args: &LoadArgs, index: u32) -> Self {
        let mut random = StdRng::seed_from_u64(index.into());
        let mut attributes =
            || String::from_iter((0..16).map(|_| format!("{:032x}", random.random::<u128>())));
        Self {
            count: 0,
            lasting: args.containers.map(|_| args.containers_of_each().into()),
            attributes: Vec::from_iter((0..BATCH).map(|_| attributes())),
            salt: random.random::<u128>() | 1,
        }
    }

    /// Returns the statement that copies the next events.
    fn copy(&mut self, events: u64) -> String {
        let mut text = "COPY events (container, action, attributes) FROM STDIN;\n".to_owned();
        for number in self.count..self.count + events {
            let container = self.lasting.map_or(number / 4, |all| number % all);
            let id = u128::from(container + 1).wrapping_mul(self.salt);
            text += &format!(
                "{id:032x}{id:032x}\tstart\t{}\n",
                self.attributes[(number % BATCH) as usize]
            );
        }
        self.count += events;
        text + "\\.\n"
    }
}
