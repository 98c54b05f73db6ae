//! The changes of the configuration are learned in order, from peers that may lie.

use crate::support::Ledger;
use bytes::Bytes;
use e2l_ledger::Canonical;
use e2l_ledger::proof::{Anchor, ConfigChange};
use e2l_reader::{Keeping, Unproven, learn_changes, learn_changes_from};
use futures::executor::block_on;
use std::cell::RefCell;
use std::collections::BTreeSet;
use std::future::ready;

/// An anchor that has only the genesis, and the changes in blocks 1, 2 and 3. Each sets a label that begins with `prefix`.
fn history(prefix: &str) -> (Anchor, Vec<ConfigChange>) {
    let mut ledger = Ledger::new();
    let anchor = Anchor::new(&ledger.members.genesis).unwrap();
    let peers = ["provider", "user"].map(|actor| ledger.members.peer(actor));
    let changes = (1..=3).map(|number| {
        ledger.change(&peers.each_ref(), |config| {
            config.labels = BTreeSet::from([format!("{prefix}{number}")]).into();
        })
    });
    (anchor, changes.collect())
}

/// Learns from a peer. Returns the result, and the heights after which the peer was asked.
fn learn(anchor: &Anchor, answer: impl Fn(u64) -> Vec<ConfigChange>) -> (Result<bool, Unproven>, Vec<u64>) {
    let asked = RefCell::new(Vec::new());
    let learned = block_on(learn_changes_from(anchor, |after| {
        asked.borrow_mut().push(after);
        let encoded = answer(after)
            .into_iter()
            .map(|change| Bytes::from(change.encode()));
        ready(Ok(encoded.collect()))
    }));
    (learned, asked.into_inner())
}

#[test]
fn changes_are_asked_for_until_none_is_new() {
    let (anchor, changes) = history("team");
    let two_at_once = |after| {
        let next = changes
            .iter()
            .filter(|change| change.finality.header.height >= after);
        next.take(2).cloned().collect()
    };
    let (learned, asked) = learn(&anchor, two_at_once);
    assert_eq!((learned.unwrap(), asked), (true, vec![0, 3, 4]));
    assert_eq!(anchor.changes_up_to(u64::MAX), changes);
    let (learned, asked) = learn(&anchor, two_at_once);
    assert_eq!((learned.unwrap(), asked), (false, vec![4]));
}

#[test]
fn a_change_after_a_withheld_one_is_refused() {
    let (anchor, changes) = history("team");
    let (learned, _) = learn(&anchor, |_| vec![changes[0].clone(), changes[2].clone()]);
    learned.unwrap_err();
    assert_eq!(anchor.newest_from(), 2);
    assert!(learn(&anchor, |_| changes.clone()).0.unwrap());
    assert_eq!(anchor.newest_from(), 4);
}

#[test]
fn changes_below_the_newest_known_one_are_neither_verified_nor_asked_for_again() {
    let (anchor, changes) = history("team");
    learn(&anchor, |_| changes.clone()).0.unwrap();
    // Verifying any of these would fail.
    let mut repeated = [changes.clone(), history("other").1].concat();
    repeated[0].finality.signatures.clear();
    let (learned, asked) = learn(&anchor, |_| repeated.clone());
    assert_eq!((learned.unwrap(), asked), (false, vec![4]));
    assert_eq!(anchor.changes_up_to(u64::MAX), changes);
}

#[test]
fn kept_answers_prove_all_changes_to_somebody_who_has_only_the_genesis() {
    let (anchor, changes) = history("team");
    learn(&anchor, |_| changes.clone()).0.unwrap();
    let stranger = anchor.afresh();
    assert!(block_on(learn_changes(&Keeping::new(()).answers(&anchor), &stranger)).unwrap());
    assert_eq!(stranger.known_changes(), anchor.known_changes());
}
