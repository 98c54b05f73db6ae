//! Pins exclude an abandoned chain, whose signatures are all valid.

use crate::support::Ledger;
use e2l_ledger::proof::{Anchor, ConfigChange, FinalHeaderProof, Pin, ProofError};

/// Three blocks. All such ledgers share the first one.
fn ledger_with(container: &str) -> Ledger {
    let mut ledger = Ledger::new();
    for container in ["shared", container, container] {
        ledger.add(&[&[container]]);
    }
    ledger
}

fn proof(ledger: &Ledger, height: u64, endorsed: u64) -> FinalHeaderProof {
    let peers = ["developer", "provider", "user"].map(|actor| ledger.members.peer(actor));
    ledger.finality_by(height, endorsed, &peers.each_ref())
}

fn pin_of(ledger: &Ledger, height: u64) -> Pin {
    let header = proof(ledger, height, height).header;
    Pin {
        from: height,
        time_nano: header.time_nano,
        headers: vec![header.digest()],
    }
}

#[test]
fn a_pin_refuses_other_blocks_at_its_heights_and_none_of_its_own_chain() {
    let (kept, abandoned) = (ledger_with("kept"), ledger_with("abandoned"));
    let pinned = |ledger: &Ledger| {
        Anchor::new(&ledger.members.genesis)
            .unwrap()
            .with_pins(vec![pin_of(&kept, 2)])
            .afresh()
    };
    for height in 1..=3 {
        proof(&kept, height, 3).verify(&pinned(&kept)).unwrap();
    }
    proof(&abandoned, 1, 1).verify(&pinned(&abandoned)).unwrap();
    for height in [1, 2] {
        assert_eq!(
            proof(&abandoned, height, 2).verify(&pinned(&abandoned)),
            Err(ProofError::Abandoned { height: 2 })
        );
    }
}

#[test]
fn above_a_pin_older_blocks_and_their_changes_are_refused() {
    let mut abandoned = ledger_with("abandoned");
    let (before, mut next) = (abandoned.in_force().clone(), abandoned.in_force().clone());
    next.limits.block_max_transactions = 400;
    abandoned.add_change(&next);
    let change = ConfigChange::new(&before, &next, proof(&abandoned, 4, 4));
    let pinned_at = |time_nano| {
        let pin = Pin {
            time_nano,
            ..pin_of(&ledger_with("kept"), 2)
        };
        Anchor::new(&abandoned.members.genesis)
            .unwrap()
            .with_pins(vec![pin])
    };
    let ended = change.finality.header.time_nano;
    pinned_at(ended).learn(&change).unwrap();
    let refusal = ProofError::Abandoned { height: 4 };
    assert_eq!(pinned_at(ended + 1).learn(&change).unwrap_err(), refusal);
    assert_eq!(
        change.finality.verify(&pinned_at(ended + 1)).unwrap_err(),
        refusal
    );
}
