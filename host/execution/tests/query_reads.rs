//! A query notes the log entries and scans that must be checked before its answer leaves.

use crate::common::members::Members;
use crate::common::peer::{Orderer, Peer, Shelf};
use crate::common::{count, create_event, deep, event, hostile};
use e2l_event::made_up_id;
use e2l_execution::{Components, Executor, Reads};
use e2l_ledger::proof::{prove_range, verify_range};
use e2l_ledger::{Call, Digest, Limits};
use e2l_runtime::Runtime;
use parking_lot::Mutex;
use std::sync::Arc;

/// A peer after one block per list of calls.
fn peer(members: &Members, blocks: Vec<Vec<Call>>) -> Peer {
    let mut peer = Peer::new(members);
    let mut orderer = Orderer::new(members);
    for calls in blocks {
        let batch = orderer.batch(calls);
        let proposal = orderer.propose(&peer, vec![batch]);
        peer.apply(&proposal);
    }
    peer
}

fn reads(peer: &Peer, call: (&str, &str, &str)) -> Reads {
    let (answer, reads) = peer.query_of(&peer.store.view(), call);
    answer.unwrap();
    reads
}

#[test]
fn a_query_ends_when_its_caller_has_gone() {
    deep(|| {
        let members = Members::new(Limits::default());
        let peer = peer(&members, vec![vec![count()]]);
        let (answer, _) = peer.query_while(
            std::sync::Weak::new(),
            &peer.store.view(),
            ("hostile", "count", ""),
        );
        let why = answer.unwrap_err().to_string();
        assert!(why.contains("its caller has gone"), "{why}");
    });
}

#[test]
fn a_scan_is_noted() {
    deep(|| {
        let peer = peer(
            &Members::new(Limits::default()),
            vec![vec![hostile("fill", "0 3")]],
        );
        assert!(reads(&peer, ("hostile", "scan", "100")).scanned);
        assert!(!reads(&peer, ("hostile", "count", "")).scanned);
    });
}

#[test]
fn the_entries_of_a_page_are_one_run_that_its_head_commits_to() {
    deep(|| {
        let members = Members::new(Limits::default());
        let calls = |from: u64, to: u64| (from..=to).map(|number| create_event(&event("c1", number)));
        let peer = peer(&members, vec![calls(1, 100).collect(), calls(101, 170).collect()]);
        let argument = format!(
            r#"{{"id": "{}", "collector": "provider/collector-1", "from": 10, "limit": 150}}"#,
            made_up_id("c1")
        );
        let read = reads(&peer, ("eventdb", "getHistory", &argument));
        let [run] = read.runs.as_slice() else {
            panic!("{} runs", read.runs.len())
        };
        assert_eq!((run.from, run.end, run.head.length), (10, 160, 170));
        assert!(read.heights.iter().eq(&[1, 2]));
        let entries = peer.store.view().log_read(&run.log, 0, 1000).unwrap();
        let digests: Vec<_> = entries.iter().map(|entry| entry.leaf_digest()).collect();
        let beside = prove_range(&digests, 10..160);
        assert!(verify_range(&run.head, run.from, &run.entries, &beside));
        let mut swapped = run.entries.clone();
        swapped.swap(3, 4);
        assert!(!verify_range(&run.head, run.from, &swapped, &beside));
    });
}

/// Gives each component once.
struct Once(Mutex<Shelf>);

impl Components for Once {
    fn component(&self, digest: &Digest) -> std::io::Result<Option<Vec<u8>>> {
        Ok(self.0.lock().0.remove(digest))
    }
}

#[test]
fn the_first_query_does_not_compile_its_contract_again() {
    deep(|| {
        let members = Members::new(Limits::default());
        let mut peer = Peer::new(&members);
        let (runtime, once) = (Runtime::new().unwrap(), Once(Mutex::new(Shelf::full())));
        peer.executor = Executor::new(runtime.into(), Arc::new(once), Arc::default());
        peer.queries = peer.executor.query_runner();
        let config = &members.genesis.config;
        peer.executor.prepare(config, &peer.store.view()).unwrap();
        peer.query("hostile", "count", "").unwrap();
    });
}

#[test]
fn a_query_ends_before_the_notes_of_its_reads_fill_the_memory() {
    deep(|| {
        let peer = Peer::new(&Members::new(Limits::default()));
        let (answer, reads) = peer.query_of(&peer.store.view(), ("hostile", "read-empty-logs", "100000"));
        let why = answer.unwrap_err().to_string();
        assert!(why.starts_with("the contract failed: it has read more"), "{why}");
        assert!(reads.runs.len() < 60_000, "{}", reads.runs.len());
    });
}
