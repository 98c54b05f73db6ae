//! Runs the simulator over a range of seeds.
//!
//! `E2L_SEEDS` (default 30) says how many seeds run, and `E2L_SEED` (default 1) is the first.
//! `RUST_LOG=info` shows the peers' logs.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

use e2l_simulator::{Report, simulate};
use std::collections::BTreeMap;
use std::sync::Mutex;
use tracing_subscriber::EnvFilter;

fn setting(name: &str, default: u64) -> u64 {
    std::env::var(name).map_or(default, |text| text.parse().expect(name))
}

/// Runs seeds until none is left. Returns the reports of those that pass, and prints the failures.
fn run(seeds: &Mutex<std::ops::Range<u64>>) -> Vec<(u64, Report)> {
    let seeds = std::iter::from_fn(|| seeds.lock().unwrap().next());
    let passed = seeds.filter_map(|seed| {
        let ended =
            std::panic::catch_unwind(|| simulate(seed)).unwrap_or_else(|_| Err(anyhow::anyhow!("a panic")));
        let ended = ended.inspect_err(|error| println!("E2L_SEED={seed} E2L_SEEDS=1 fails: {error:#}"));
        Some((seed, ended.ok()?))
    });
    passed.collect()
}

#[test]
fn nothing_final_is_lost_and_the_network_recovers() {
    let log = tracing_subscriber::fmt()
        .without_time()
        .with_ansi(false)
        .with_test_writer();
    log.with_env_filter(EnvFilter::new(
        std::env::var("RUST_LOG").unwrap_or("off".to_owned()),
    ))
    .init();
    let (first, count) = (setting("E2L_SEED", 1), setting("E2L_SEEDS", 30));
    let seeds = Mutex::new(first..first + count);
    let reports: Vec<_> = std::thread::scope(|scope| {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        let threads = Vec::from_iter((0..cores).map(|_| scope.spawn(|| run(&seeds))));
        threads
            .into_iter()
            .flat_map(|thread| thread.join().unwrap())
            .collect()
    });
    let mut faults = BTreeMap::<_, u64>::new();
    for (fault, times) in reports.iter().flat_map(|(_, report)| &report.faults) {
        *faults.entry(fault).or_default() += times;
    }
    let blocks: u64 = reports.iter().map(|(_, report)| report.blocks).sum();
    let slowest = reports.iter().map(|(seed, report)| (report.recovery, seed)).max();
    println!(
        "seed {first} and on: {} pass, {blocks} blocks, slowest recovery and its seed {slowest:?}, {faults:?}",
        reports.len()
    );
    assert_eq!(reports.len() as u64, count, "some seeds fail");
    let rare = [
        "destroyed disks",
        "leaving voters",
        "new voters",
        "voters that stay down",
        "losses of unsynced writes",
    ];
    assert!(
        count < 100 || rare.iter().all(|fault| faults.contains_key(fault)),
        "some faults never happen"
    );
}

#[test]
fn a_seed_repeats_its_run() {
    let reports = [1, 2, 3, 4].map(|seed| simulate(seed).unwrap());
    assert_eq!(reports, [1, 2, 3, 4].map(|seed| simulate(seed).unwrap()));
    assert_ne!(reports[0].trace, reports[1].trace);
}
