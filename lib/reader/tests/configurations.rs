//! How the configuration's changes are learned from peers that may leave some out.

use e2l_ledger::proof::Anchor;
use e2l_ledger::{GenesisFile, Header};
use e2l_reader::learn_changes_from;
use futures::executor::block_on;
use serde_json::Value;
use std::cell::RefCell;

const VECTORS: &str = include_str!("../../../docs/spec/vectors.json");

fn bytes(hexadecimal: &Value) -> bytes::Bytes {
    hex::decode(hexadecimal.as_str().unwrap()).unwrap().into()
}

#[test]
fn who_was_told_the_newest_change_alone_learns_those_before_it_from_others() {
    let vectors: Value = serde_json::from_str(VECTORS).unwrap();
    let proofs = &vectors["proofs"];
    let genesis = &proofs["genesis_files"]["three-actors"];
    let genesis: GenesisFile = serde_json::from_value(genesis.clone()).unwrap();
    let anchor = Anchor::new(&genesis).unwrap();
    let asked = RefCell::new(Vec::new());
    let peer = |changes: Vec<bytes::Bytes>| {
        let asked = &asked;
        move |after| {
            asked.borrow_mut().push(after);
            let changes = changes.clone();
            async move { Ok::<_, Box<dyn std::error::Error>>(changes) }
        }
    };

    // Heights 1, 2 and 3 change something.
    let vectors = proofs["vectors"].as_array().unwrap();
    let vector = |name| vectors.iter().find(|vector| vector["name"] == name).unwrap();
    let newest = bytes(&vector("one that skips two others")["encoding"]);
    assert!(block_on(learn_changes_from(&anchor, peer(vec![newest]))).unwrap());
    assert_eq!(
        (anchor.count(), anchor.known_from(), anchor.newest_from()),
        (2, 0, 4)
    );

    let rest = vector("the rest, after the first");
    let others = vec![bytes(&rest["after"][0]), bytes(&rest["encoding"])];
    asked.borrow_mut().clear();
    assert!(block_on(learn_changes_from(&anchor, peer(others.clone()))).unwrap());
    assert_eq!(*asked.borrow(), [0, 2], "for all after the first that is missing");
    assert_eq!((anchor.count(), anchor.known_from()), (3, 2));
    assert!(
        !block_on(learn_changes_from(&anchor, peer(others))).unwrap(),
        "nothing is new"
    );
}

#[test]
fn a_former_quorum_adds_no_change_below_those_that_are_known() {
    let vectors: Value = serde_json::from_str(VECTORS).unwrap();
    let genesis = &vectors["proofs"]["genesis_files"]["three-actors"];
    let anchor = Anchor::new(&serde_json::from_value(genesis.clone()).unwrap()).unwrap();
    // A peer has executed ten blocks, and only the last has changed anything.
    anchor.know(11, (*anchor.newest()).clone());
    let mut vectors = vectors["proofs"]["vectors"].as_array().unwrap().iter();
    let signed = vectors.find(|vector| vector["name"] == "one that skips two others");
    let signed = bytes(&signed.unwrap()["encoding"]);
    let liar = |_| std::future::ready(Ok::<_, Box<dyn std::error::Error>>(vec![signed.clone()]));
    assert!(!block_on(learn_changes_from(&anchor, liar)).unwrap());
    assert_eq!(anchor.count(), 2);
}

#[test]
fn a_past_change_that_contradicts_a_final_header_is_refused() {
    let vectors: Value = serde_json::from_str(VECTORS).unwrap();
    let file: GenesisFile =
        serde_json::from_value(vectors["proofs"]["genesis_files"]["three-actors"].clone()).unwrap();
    let anchor = Anchor::new(&file).unwrap();
    // Block 10 still has the configuration of the genesis.
    anchor.know_final(&Header {
        height: 10,
        ..file.genesis.header()
    });
    let mut vectors = vectors["proofs"]["vectors"].as_array().unwrap().iter();
    let signed = vectors.find(|vector| vector["name"] == "one that skips two others");
    let signed = bytes(&signed.unwrap()["encoding"]);
    let liar = |_| std::future::ready(Ok::<_, Box<dyn std::error::Error>>(vec![signed.clone()]));
    assert!(block_on(learn_changes_from(&anchor, liar)).is_err());
    assert!(block_on(learn_changes_from(&anchor.afresh(), liar)).unwrap());
}

#[test]
fn a_change_may_repeat_revoked_keys_that_another_peer_has_shown() {
    let vectors: Value = serde_json::from_str(VECTORS).unwrap();
    let genesis = &vectors["proofs"]["genesis_files"]["three-actors"];
    let anchor = Anchor::new(&serde_json::from_value(genesis.clone()).unwrap()).unwrap();
    let vectors = vectors["proofs"]["vectors"].as_array().unwrap();
    let vector = |name| vectors.iter().find(|vector| vector["name"] == name).unwrap();
    // Both proofs are made for the genesis, so both name the key that the first change revokes.
    for signed in [
        &vector("the rest, after the first")["after"][0],
        &vector("one that skips two others")["encoding"],
    ] {
        let peer = |_| std::future::ready(Ok::<_, Box<dyn std::error::Error>>(vec![bytes(signed)]));
        assert!(block_on(learn_changes_from(&anchor, peer)).unwrap());
    }
    assert_eq!(anchor.newest_from(), 4);
}
