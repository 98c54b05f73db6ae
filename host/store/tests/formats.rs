//! Databases of every format that a release has written are read by this one: `tests/data/format-N` keeps one of each. After a
//! change of the format `E2L_BLESS=1` writes that of the newest; those of released formats are never written again.

use crate::common::{Chain, all_log, event, genesis};
use e2l_store::{LedgerStore, RaftLog, StoreOptions, copy_for_reading, wait_until_closed};
use std::path::{Path, PathBuf};
use std::time::Duration;

/// Blocks, and events in each.
const BLOCKS: u64 = 3;
const EVENTS: u64 = 5;
/// Bytes of an event.
const SIZE: usize = 300;

fn kept(format: u32) -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join(format!("tests/data/format-{format}"))
}

fn entries() -> Vec<(u64, Vec<u8>)> {
    (1..=4)
        .map(|index| (index, format!("entry {index}").into_bytes()))
        .collect()
}

fn open(dir: &Path) -> (LedgerStore, RaftLog) {
    let ledger = LedgerStore::open(&dir.join("ledger"), &StoreOptions::default()).unwrap();
    (ledger, RaftLog::open(&dir.join("raft")).unwrap())
}

fn copy(from: &Path, to: &Path) {
    for database in ["ledger", "raft"] {
        copy_for_reading(&from.join(database), &to.join(database)).unwrap();
    }
}

fn write(dir: &Path) {
    let _ = std::fs::remove_dir_all(dir);
    let (ledger, raft) = open(dir);
    let genesis = genesis("format");
    ledger.initialize(&genesis).unwrap();
    let mut chain = Chain::new(&genesis);
    for _ in 0..BLOCKS {
        let tip = ledger.tip().unwrap();
        chain.events(&tip, EVENTS, SIZE).write(&ledger);
    }
    raft.append(&entries()).unwrap();
    raft.flush().unwrap();
    drop((ledger, raft));
    wait_until_closed(Duration::from_secs(10));
    // What RocksDB writes for people, its locks, and the settings of that time.
    for database in ["ledger", "raft"] {
        for entry in std::fs::read_dir(dir.join(database)).unwrap() {
            let entry = entry.unwrap();
            let name = entry.file_name().into_string().unwrap();
            if ["LOG", "LOCK", "OPTIONS"]
                .iter()
                .any(|start| name.starts_with(start))
            {
                std::fs::remove_file(entry.path()).unwrap();
            }
        }
    }
}

#[test]
fn a_ledger_and_a_raft_log_of_format_2_are_read() {
    if std::env::var("E2L_BLESS").is_ok() {
        write(&kept(2));
    }
    let dir = tempfile::tempdir().unwrap();
    copy(&kept(2), dir.path());
    let (ledger, raft) = open(dir.path());
    let (tip, view) = (ledger.tip().unwrap(), ledger.view());
    assert_eq!(
        (tip.height, tip.raft_applied.as_deref()),
        (BLOCKS, Some(b"applied".as_slice()))
    );
    for height in 1..=BLOCKS {
        let block = view.block(height).unwrap().unwrap();
        assert!(block.is_complete());
        let events = block.proposal.envelopes[0].calls();
        let first = (height - 1) * EVENTS;
        let written = (first..first + EVENTS).map(|number| event(number, SIZE));
        assert!(events.iter().map(|call| call.argument.clone()).eq(written));
    }
    let entries_read = view.log_read(&all_log(), 0, 100).unwrap();
    assert_eq!(entries_read.len() as u64, BLOCKS * EVENTS);
    assert_eq!(raft.entries(0..10).unwrap(), entries());
}

/// No release has written format 1: builds before the first release did.
#[test]
fn a_ledger_of_format_1_is_named_and_is_not_taken_for_damage() {
    let dir = tempfile::tempdir().unwrap();
    copy(&kept(1), dir.path());
    let error = LedgerStore::open(&dir.path().join("ledger"), &StoreOptions::default())
        .err()
        .unwrap();
    assert!(
        !error.is_damage() && error.to_string().contains("format 1"),
        "{error}"
    );
}
