//! What goes wrong in a round.

use super::fixture::FaultyHost;
use e2l_tests::HostClock;
use std::fs::File;
use std::io::Write;
use std::path::Path;
use std::thread::sleep;
use std::time::{Duration, Instant};

/// More than the engine remembers.
pub const BURST: usize = 300;
/// More than it keeps for a reader that is slow.
const FLOOD: usize = 2000;
/// How long a collector is frozen at least.
const FROZEN: Duration = Duration::from_secs(30);
/// How far a clock is set, seconds.
const HOUR: i64 = 3600;

/// See the module.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fault {
    /// SIGKILL of the collector; containers live on, and it is started again.
    CollectorKilled,
    /// SIGKILL of the engine; containers die meanwhile, and it is started again.
    EngineKilled,
    /// Both.
    BothKilled,
    /// More events than the engine remembers while the collector does not run.
    Overrun,
    /// Many more.
    Flooded,
    /// SIGSTOP of the collector during a burst.
    Frozen,
    /// The spool's disk has no room.
    DiskFull,
    /// SIGKILL of the collector while the disk has no room.
    KilledWithDiskFull,
    /// SIGKILL of the peer that it talks to.
    PeerKilled,
    /// The clock of the collector's host is set an hour forward, then an hour back, then right.
    ClockSet,
}

const ALL: [Fault; 10] = [
    Fault::CollectorKilled,
    Fault::EngineKilled,
    Fault::BothKilled,
    Fault::Overrun,
    Fault::Flooded,
    Fault::Frozen,
    Fault::DiskFull,
    Fault::KilledWithDiskFull,
    Fault::PeerKilled,
    Fault::ClockSet,
];

impl Fault {
    /// Each kind once, then any.
    pub fn of_round(round: u64, random: &mut fastrand::Rng) -> Self {
        let number = usize::try_from(round).unwrap_or_default();
        ALL.get(number)
            .copied()
            .unwrap_or_else(|| ALL[random.usize(0..ALL.len())])
    }

    /// Makes it happen, and mends it.
    pub fn happen(self, fixture: &mut FaultyHost) {
        fixture.churn(3);
        match self {
            Self::CollectorKilled => {
                fixture.kill_collector();
                fixture.churn(4);
                fixture.start_collector();
            }
            Self::EngineKilled => {
                engine_dies(fixture);
                fixture.assert_gap("the engine was restarted");
            }
            Self::BothKilled => {
                fixture.kill_collector();
                engine_dies(fixture);
                fixture.start_collector();
            }
            Self::Overrun => overrun(fixture, BURST),
            Self::Flooded => overrun(fixture, FLOOD),
            Self::Frozen => frozen(fixture),
            Self::DiskFull => {
                let ballast = fill(fixture);
                more_than_a_page(fixture);
                fixture.churn(4);
                std::fs::remove_file(ballast).unwrap();
                fixture.assert_gap("disk was full");
            }
            Self::KilledWithDiskFull => {
                let ballast = fill(fixture);
                more_than_a_page(fixture);
                fixture.churn(4);
                fixture.kill_collector();
                std::fs::remove_file(ballast).unwrap();
                fixture.start_collector();
                fixture.assert_gap("disk was full, and the collector ended");
            }
            Self::PeerKilled => {
                fixture.network.kill_peer("provider");
                fixture.churn(4);
                fixture.network.start_peer("provider");
            }
            Self::ClockSet => set_clock(fixture),
        }
        fixture.churn(2);
    }
}

/// The engine is killed, then the process of a container; another lives on until the engine is back.
fn engine_dies(fixture: &mut FaultyHost) {
    let id = fixture.one_alive();
    fixture.create(&["/bin/sleep", "3600"]);
    let pid = fixture.state(&id)["Pid"].as_i64().unwrap();
    fixture.engine.kill();
    fixture.engine.kill_process(pid);
    fixture.engine.restart();
    fixture.settle_all();
}

fn overrun(fixture: &mut FaultyHost, burst: usize) {
    let id = fixture.one_alive();
    fixture.kill_collector();
    fixture.engine.run(&["kill", &id]);
    fixture.settle_all();
    fixture.churn(2);
    let renamed = fixture.truth.there()[0].0.clone();
    fixture.engine.rename_again_and_again(&renamed, burst);
    fixture.start_collector();
    fixture.assert_gap("not read for too long: the engine forgot events");
}

fn frozen(fixture: &mut FaultyHost) {
    let collector = fixture.collector.take().unwrap();
    collector.freeze();
    let until = Instant::now() + FROZEN;
    fixture.churn(3);
    let id = fixture.one_alive();
    fixture.engine.rename_again_and_again(&id, BURST);
    fixture.churn(2);
    sleep(until.saturating_duration_since(Instant::now()));
    collector.go_on();
    fixture.collector = Some(collector);
}

fn set_clock(fixture: &mut FaultyHost) {
    let clock = HostClock::new();
    fixture.kill_collector();
    fixture.start_collector_with(&clock);
    for ahead in [HOUR, -HOUR, 0] {
        fixture.churn(2);
        clock.set(ahead);
        fixture.churn(2);
    }
    // Forward, back by twice as much, and forward again.
    fixture.assert_clock_stepped(HOUR, 2);
    fixture.assert_clock_stepped(-2 * HOUR, 1);
    fixture.kill_collector();
    fixture.start_collector();
}

/// The last page of a full disk's file may have room.
fn more_than_a_page(fixture: &mut FaultyHost) {
    let id = fixture.one_alive();
    fixture.engine.rename_again_and_again(&id, 20);
}

/// Writes to the spool's disk until it takes no more; returns what was written.
fn fill(fixture: &FaultyHost) -> std::path::PathBuf {
    let path = fixture.spool().join("ballast");
    write_until_full(&path);
    path
}

fn write_until_full(path: &Path) {
    let mut file = File::create(path).unwrap();
    for size in [1 << 16, 1 << 12, 1] {
        while file.write_all(&vec![7; size]).is_ok() {}
    }
}
