//! A block fits into a message and into memory, whatever its calls return or write.

use crate::common::members::Members;
use crate::common::peer::{Orderer, Peer, apply_alike};
use crate::common::{call, count, deep, hostile};
use e2l_ledger::{Canonical, Limits, LogHead, StateKey, ValidationCode};

/// The calls of one of three actors can return 64 KiB this often in a block.
const FITTING: usize = 42;

#[test]
fn an_actor_gets_only_its_share_of_a_blocks_output() {
    deep(|| {
        let members = Members::new(Limits::default());
        let mut peers = [Peer::new(&members), Peer::new(&members)];
        let mut orderer = Orderer::new(&members);
        let large = hostile("oversized", "65536");
        let mut second = vec![hostile("reject-at-length", "32768"); 497];
        second.extend([hostile("oversized", "128"), count()]);
        let envelopes = vec![
            orderer.batch(vec![large.clone(); 500]),
            orderer.batch(second),
            orderer.request_by(&members.others[0], 1, 100, large.clone()),
        ];
        let proposal = orderer.propose(&peers[0], envelopes);
        let block = apply_alike(&mut peers, &proposal);
        assert!(block.encode().len() < 4 << 20, "{} bytes", block.encode().len());

        let codes = Vec::from_iter(block.results.iter().map(|result| result.code));
        use ValidationCode::{ContractRejected, OutputTooLarge, Valid};
        assert_eq!(codes[..FITTING], [Valid; FITTING]);
        assert_eq!(codes[FITTING..500], [OutputTooLarge; 500 - FITTING]);
        assert_eq!(codes[500..997], [ContractRejected; 497]);
        assert_eq!(block.results[500].output, "ä".repeat(64).as_bytes());
        assert_eq!(codes[997..], [Valid; 3], "short outputs, and another actor's");

        let again = orderer.batch(vec![large]);
        let proposal = orderer.propose(&peers[0], vec![again]);
        assert_eq!(apply_alike(&mut peers, &proposal).results[0].code, Valid);
    });
}

#[test]
fn a_call_whose_output_does_not_fit_writes_nothing() {
    deep(|| {
        let members = Members::new(Limits::default());
        let mut peer = Peer::new(&members);
        let mut orderer = Orderer::new(&members);
        let batch = orderer.batch(vec![hostile("oversized", "65536"); FITTING + 5]);
        peer.apply(&orderer.propose(&peer, vec![batch]));
        // Each call of the hostile contract appends one entry to this log.
        let head = peer.state(&StateKey::log("hostile", b"calls")).unwrap();
        assert_eq!(LogHead::decode(&head).unwrap().length, FITTING as u64);
    });
}

#[test]
fn a_result_keeps_no_memory_for_the_part_of_a_rejection_that_was_cut_off() {
    deep(|| {
        let members = Members::new(Limits::default());
        let mut peer = Peer::new(&members);
        let mut orderer = Orderer::new(&members);
        let batch = orderer.batch(vec![hostile("reject-at-length", "200000"); FITTING + 5]);
        let block = peer.apply(&orderer.propose(&peer, vec![batch]));
        for result in &block.results {
            assert_eq!(result.code, ValidationCode::ContractRejected);
            assert!(result.output.capacity() <= 2 * result.output.len());
        }
    });
}

#[test]
fn an_actor_gets_only_its_share_of_a_blocks_writes() {
    use ValidationCode::{Valid, WriteLimit};
    deep(|| {
        let members = Members::new(Limits::default());
        let mut peer = Peer::new(&members);
        let mut orderer = Orderer::new(&members);
        let large = hostile("many-bytes", "1000000");
        let mut calls = vec![large.clone(); 20];
        calls.push(hostile("many-bytes", "32000"));
        let envelopes = vec![
            orderer.batch(calls),
            orderer.request_by(&members.others[0], 1, 100, large.clone()),
        ];
        let block = peer.apply(&orderer.propose(&peer, envelopes));
        let codes = Vec::from_iter(block.results.iter().map(|result| result.code));
        assert_eq!(codes[..17], [Valid; 17]);
        assert_eq!(codes[17..20], [WriteLimit; 3]);
        assert_eq!(codes[20..], [Valid; 2], "small writes, and another actor's");

        let again = orderer.batch(vec![large]);
        let block = peer.apply(&orderer.propose(&peer, vec![again]));
        assert_eq!(block.results[0].code, Valid);
    });
}

#[test]
fn long_names_and_outputs_burden_neither_results_nor_log_entries() {
    deep(|| {
        let members = Members::new(Limits::default());
        let (mut peer, mut orderer) = (Peer::new(&members), Orderer::new(&members));
        let padded = format!("count-and-return{}", "x".repeat(100_000));
        let batch = orderer.batch(vec![
            hostile("count-and-return", "00100"),
            hostile("count-and-return", "60000"),
            hostile(&padded, "00100"),
            call(&padded, "any", b""),
        ]);
        let block = peer.apply(&orderer.propose(&peer, vec![batch]));
        assert!(block.results[3].output.len() < 100);
        let log = StateKey::log("hostile", b"calls");
        let stored = peer.store.view().log_references(&log, 0, 3).unwrap();
        let is_copy = stored.iter().map(|entry| entry.ends_with(b"00"));
        assert_eq!(Vec::from_iter(is_copy), [false, true, true]);
    });
}
