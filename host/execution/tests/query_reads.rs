//! What a query reads is noted, and compared with what was executed as of its height: another peer's state, or another
//! height's, is noticed.

use crate::common::members::Members;
use crate::common::peer::{Orderer, Peer, Shelf};
use crate::common::{count, create_event, deep, event, hostile};
use e2l_event::made_up_id;
use e2l_execution::{Components, ExecutionError, Executor, Reads};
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
    assert!(!reads.values.is_empty());
    reads
}

fn is_altered(checked: Result<(), ExecutionError>) -> bool {
    matches!(&checked, Err(error @ ExecutionError::StateValue { .. }) if error.is_damage())
}

#[test]
fn a_value_that_was_not_executed_is_noticed() {
    deep(|| {
        let members = Members::new(Limits::default());
        let honest = peer(&members, vec![vec![count()]]);
        let check = |reads: &Reads| honest.executor.check_values(1, &reads.values);
        let call = ("hostile", "count", "");
        check(&reads(&honest, call)).unwrap();

        // The same height with more, and with nothing.
        for blocks in [
            vec![vec![count(), count()]],
            vec![vec![create_event(&event("c1", 1))]],
        ] {
            let altered = reads(&peer(&members, blocks), call);
            assert!(is_altered(check(&altered)), "{altered:?}");
        }
    });
}

#[test]
fn a_height_below_the_newest_has_its_own_values() {
    deep(|| {
        let members = Members::new(Limits::default());
        let mut peer = Peer::new(&members);
        let mut orderer = Orderer::new(&members);
        let mut views = Vec::new();
        for _ in 0..3 {
            let batch = orderer.batch(vec![count()]);
            let proposal = orderer.propose(&peer, vec![batch]);
            peer.apply(&proposal);
            views.push(peer.store.view());
        }
        for (height, view) in (1..).zip(&views) {
            let (_, reads) = peer.query_of(view, ("hostile", "count", ""));
            for other in 1..=3 {
                let checked = peer.executor.check_values(other, &reads.values);
                assert_eq!(checked.is_ok(), other == height, "{height} as of {other}");
            }
            let unknown = peer.executor.check_values(4, &reads.values);
            assert!(matches!(
                unknown,
                Err(ExecutionError::StateForgotten { height: 4 })
            ));
        }
        peer.restart();
        let (_, reads) = peer.query_of(&views[1], ("hostile", "count", ""));
        let forgotten = peer.executor.check_values(2, &reads.values);
        assert!(matches!(
            forgotten,
            Err(ExecutionError::StateForgotten { height: 2 })
        ));
    });
}

#[test]
fn a_query_ends_when_its_caller_has_gone() {
    deep(|| {
        let members = Members::new(Limits::default());
        let peer = peer(&members, vec![vec![count()]]);
        let (answer, reads) = peer.query_while(
            std::sync::Weak::new(),
            &peer.store.view(),
            ("hostile", "count", ""),
        );
        let why = answer.unwrap_err().to_string();
        assert!(why.contains("its caller has gone"), "{why}");
        assert!(reads.values.is_empty());
    });
}

#[test]
fn a_scan_shows_missing_keys_by_their_number() {
    deep(|| {
        let members = Members::new(Limits::default());
        let honest = peer(&members, vec![vec![hostile("fill", "0 3")]]);
        let read = reads(&honest, ("hostile", "scan", "100"));
        assert!(read.scanned);
        honest.executor.check_values(1, &read.values).unwrap();
        let keys: Vec<_> = read.values.keys().cloned().collect();
        honest.executor.check_keys(1, &keys).unwrap();
        let mut all = 0;
        honest.store.for_each_state(|_, _| all += 1).unwrap();
        assert_eq!(honest.executor.keys_at(1).unwrap(), all);

        let lacking = peer(&members, vec![vec![create_event(&event("c1", 1))]]);
        let refused = lacking.executor.check_keys(1, &keys);
        assert!(is_altered(refused), "a key that was not executed");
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
        peer.executor.check_values(2, &read.values).unwrap();
        let [run] = read.runs.as_slice() else {
            panic!("{} runs", read.runs.len())
        };
        assert_eq!((run.from, run.end, run.head.length), (10, 160, 170));
        assert!(read.heights.iter().eq(&[1, 2]));
        let entries = peer.store.view().log_read(&run.log, 0, 1000).unwrap();
        let digests: Vec<_> = entries.iter().map(|entry| entry.own_digest()).collect();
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
        peer.executor = Executor::new(&peer.store, runtime.into(), Arc::new(once), Arc::default()).unwrap();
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
        assert!(reads.runs.len() < 32_000, "{}", reads.runs.len());
    });
}
