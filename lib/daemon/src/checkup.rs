//! Diagnostic checks that the `doctor` commands share. The report has one finding for each topic. A finding
//! about a problem says how to fix it.

use e2l_client::{ClientOptions, Introduction, LedgerClient, PeerAddress};
use e2l_identity::{EndsIn, ExpectedPeer, Expiry, Identity, client_config, introduction_config, unix_now};
use e2l_ledger::proof::Anchor;
use e2l_ledger::{Certificate, GenesisFile, InForce, Signer};
use e2l_transport::ClientError;
use futures::future::join_all;
use nix::unistd::{AccessFlags, Uid, User, access, geteuid, initgroups, setgid, setuid};
use std::error::Error;
use std::fmt::Display;
use std::io::{self, Write};
use std::net::TcpListener;
use std::os::unix::fs::MetadataExt;
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

/// Width of the report, and indentation of a finding's text, in columns.
const WIDTH: usize = 80;
const INDENT: usize = 20;
/// A disk with fewer free bytes gets a warning.
const LOW_DISK_BYTES: u64 = 1 << 30;
/// A clock that differs from a peer's by more than this many seconds gets a warning.
const CLOCK_TOLERANCE_S: f64 = 1.0;

/// The error for a daemon's directory that is not writable.
#[derive(Debug, thiserror::Error)]
#[error(
    "user {user} cannot write to {path} ({why}): mount a writable volume there, and run `chown -R {user}` on it"
)]
pub struct Unwritable {
    path: PathBuf,
    user: Uid,
    why: &'static str,
}

/// Checks that this process may write to a directory, or create it. Returns the directory, or its nearest
/// ancestor that exists.
///
/// # Errors
/// The process lacks write or search permission there.
pub fn check_writable(directory: &Path) -> Result<PathBuf, Unwritable> {
    let absolute = std::path::absolute(Path::new(".").join(directory)).unwrap_or_default();
    let path = absolute
        .ancestors()
        .find(|path| path.exists())
        .unwrap_or(&absolute)
        .to_owned();
    match access(&path, AccessFlags::W_OK | AccessFlags::X_OK) {
        Ok(()) => Ok(path),
        Err(errno) => Err(Unwritable {
            path,
            user: geteuid(),
            why: errno.desc(),
        }),
    }
}

/// If running as root, switches to the user who owns a daemon's directory. As root, permission checks would
/// always pass.
///
/// # Errors
/// Looking up or switching the user fails.
pub fn act_as_owner(directory: &Path) -> io::Result<()> {
    let owner = std::fs::metadata(Path::new(".").join(directory)).map(|found| Uid::from_raw(found.uid()));
    if let Ok(owner) = owner
        && geteuid().is_root()
        && !owner.is_root()
        && let Some(user) = User::from_uid(owner)?
    {
        initgroups(&std::ffi::CString::new(user.name)?, user.gid)?;
        setgid(user.gid)?;
        setuid(user.uid)?;
    }
    Ok(())
}

/// A report on standard output. Each finding is written at once.
#[derive(Debug, Default)]
pub struct Checkup {
    failures: usize,
}

impl Checkup {
    /// Reports a check that has passed.
    pub fn pass(&mut self, topic: &str, text: impl Display) {
        write_finding("ok", topic, &text);
    }

    /// Reports a problem that needs attention but does not stop the daemon.
    pub fn warn(&mut self, topic: &str, text: impl Display) {
        write_finding("warn", topic, &text);
    }

    /// Reports a problem that keeps the daemon from working.
    pub fn fail(&mut self, topic: &str, text: impl Display) {
        self.failures += 1;
        write_finding("FAIL", topic, &text);
    }

    /// Returns the value of `result`, or reports its error as a failure and returns `None`.
    pub fn require<T>(&mut self, topic: &str, result: Result<T, impl Display>) -> Option<T> {
        result.map_err(|error| self.fail(topic, error)).ok()
    }

    /// Returns whether no check has failed.
    pub fn is_passed(&self) -> bool {
        self.failures == 0
    }

    /// Checks that a directory is writable, and has room.
    pub fn check_disk(&mut self, directory: &Path) {
        let Some(path) = self.require("disk", check_writable(directory)) else {
            return;
        };
        let Some(disk) = self.require("disk", nix::sys::statvfs::statvfs(&path)) else {
            return;
        };
        let free = disk.blocks_available().saturating_mul(disk.fragment_size());
        let text = format!(
            "{:.1} GiB free in {}",
            free as f64 / f64::from(1 << 30),
            path.display()
        );
        match free {
            0 => self.fail("disk", format!("{text}: make room")),
            1..LOW_DISK_BYTES => self.warn("disk", format!("only {text}: make room")),
            _ => self.pass("disk", text),
        }
    }

    /// Checks that the listening address of `setting` is free. If the daemon `is_running`, an address in use
    /// passes too.
    pub fn check_port(&mut self, setting: &str, address: &str, is_running: bool) {
        match TcpListener::bind(address) {
            Ok(_) => self.pass("port", format!("{address} is free")),
            Err(error) if is_running && error.kind() == io::ErrorKind::AddrInUse => {
                self.pass("port", format!("{address} is served"));
            }
            Err(error) => self.fail(
                "port",
                format!(
                    "cannot listen on {address}: {error}; stop what listens there, or change `{setting}`"
                ),
            ),
        }
    }

    /// Checks a member's certificate, its connections to the peers, and its clock against theirs. `contacts`
    /// are addresses besides those in the genesis. Returns the newest proven configuration.
    pub async fn check_member(
        &mut self,
        genesis: &GenesisFile,
        identity: &Identity,
        contacts: Vec<String>,
    ) -> Option<Arc<InForce>> {
        let (network, genesis) = (genesis.genesis.digest(), &genesis.genesis);
        self.pass(
            "genesis",
            format!("network {}, {}", genesis.config.network, network.short()),
        );
        let anchor = Arc::new(Anchor::checked(genesis));
        let client = self.require("certificate", client_of(identity, &anchor, contacts))?;
        client.find_peers().await;
        if let Err(refused @ ClientError::CertificateRefused { .. }) = client.status().await {
            self.fail("certificate", refused);
            return None;
        }
        let config = anchor.newest();
        self.check_certificate(identity.certificate(), &config);
        let answers = join_all(PeerAddress::voters(&config, None).into_iter().map(async |peer| {
            let ask = async {
                let one = client.with_peers(vec![peer.clone()])?;
                // The first call only sets up the connection. The second measures the clock offset, assuming
                // that the peer reads its clock halfway through the round trip.
                one.status().await?;
                let (before, status, after) = (now_seconds(), one.status().await?, now_seconds());
                Ok::<_, ClientError>((
                    status.clock_nano as f64 / 1e9 - before.midpoint(after),
                    status.network_hash,
                ))
            };
            let answer = ask.await;
            (peer, answer)
        }));
        let mut offsets = Vec::new();
        for (PeerAddress { actor, address, .. }, answer) in answers.await {
            match answer {
                Ok((offset, hash)) if hash == network.0[..] => {
                    self.pass("peer", format!("{actor} answers at {address}"));
                    offsets.push((actor, offset));
                }
                Ok(_) => self.fail(
                    "peer",
                    format!("{actor} at {address} has another genesis: compare their hashes"),
                ),
                Err(error) => self.warn("peer", format!("{actor}: {error}")),
            }
        }
        if offsets.len() < config.quorum() {
            let text = format!(
                "{} peers answer, and the ledger needs {}: start them, and open their ports",
                offsets.len(),
                config.quorum()
            );
            self.fail("quorum", text);
        }
        self.check_clock(&offsets, config.limits.clock_drift_ms as f64 / 1e3);
        Some(config)
    }

    fn check_certificate(&mut self, certificate: &Certificate, config: &InForce) {
        let (Expiry { ends, due }, now) = (Expiry::of(certificate), unix_now());
        let text = format!("{} {}", certificate.member(), EndsIn { ends, now });
        match certificate.check_trusted(config) {
            Err(error) => self.fail(
                "certificate",
                format!("{error}; check that genesis and certificate are of one network"),
            ),
            Ok(()) if now < certificate.not_before() => {
                self.fail("certificate", "it is not valid yet: correct this machine's clock")
            }
            Ok(()) if now > ends => {
                self.fail("certificate", format!("{text}: renew it (docs/how-to/renew.md)"))
            }
            Ok(()) if now >= due => {
                self.warn("certificate", format!("{text}: renew it (docs/how-to/renew.md)"))
            }
            Ok(()) => self.pass("certificate", text),
        }
    }

    /// Checks the local clock. `offsets` are the seconds by which each actor's peer is ahead. Peers refuse
    /// blocks that are more than `limit` seconds ahead.
    fn check_clock(&mut self, offsets: &[(String, f64)], limit: f64) {
        let Some((actor, offset)) = offsets.iter().max_by(|a, b| a.1.abs().total_cmp(&b.1.abs())) else {
            return;
        };
        let side = if *offset > 0.0 { "behind" } else { "ahead of" };
        let text = format!(
            "{:.1} s {side} {actor}'s peer: run NTP on both machines",
            offset.abs()
        );
        match offset.abs() {
            ..=CLOCK_TOLERANCE_S => self.pass(
                "clock",
                format!("within {CLOCK_TOLERANCE_S} s of the peers' clocks"),
            ),
            difference if difference <= limit => self.warn("clock", text),
            _ => self.fail("clock", text),
        }
    }
}

/// A client that tries each call once.
fn client_of(
    identity: &Identity,
    anchor: &Arc<Anchor>,
    contacts: Vec<String>,
) -> Result<LedgerClient, Box<dyn Error>> {
    let config = anchor.newest();
    let tls = client_config(identity, anchor.clone(), ExpectedPeer::Any)?;
    let introduction = Introduction::new(introduction_config(identity, &config.network)?, anchor.clone());
    let options = ClientOptions {
        failover_timeout: Duration::ZERO,
        ..ClientOptions::default()
    };
    let peers = PeerAddress::voters(&config, None);
    Ok(LedgerClient::following(
        peers,
        &tls,
        options,
        introduction.with_contacts(contacts),
    )?)
}

fn now_seconds() -> f64 {
    SystemTime::now()
        .duration_since(UNIX_EPOCH)
        .unwrap_or_default()
        .as_secs_f64()
}

fn write_finding(level: &str, topic: &str, text: &dyn Display) {
    let mut report = format!("{level:5} {topic:width$}", width = INDENT - 7);
    let mut column = INDENT - 1;
    // The text may quote a peer, so control characters are removed.
    for word in text.to_string().replace(char::is_control, " ").split_whitespace() {
        if column >= INDENT && column + 1 + word.len() > WIDTH {
            report += &format!("\n{:1$}", "", INDENT - 1);
            column = INDENT - 1;
        }
        report += &format!(" {word}");
        column += 1 + word.len();
    }
    // A write error is ignored: the exit code also carries the result.
    let _ = writeln!(io::stdout(), "{report}");
}
