//! Edits of the state, its Merkle map, the newest block and the store's metadata. A peer that starts detects each
//! edit, sets the ledger aside and begins a new one, unless no more is lost than a crash may lose.

use crate::blocks::is_kept;
use crate::edits::{Edited, Kinds, edit};
use crate::fixture::PeerFiles;
use crate::victim::Victim;
use e2l_ledger::Canonical;
use e2l_ledger::proof::FinalHeaderProof;
use e2l_store::RawRecord;
use fastrand::Rng;

/// Columns edited here; of those of blocks only the newest.
const COLUMNS: [(&str, bool); 7] = [
    ("state", false),
    ("map", false),
    ("headers", true),
    ("blocks", true),
    ("transactions", true),
    ("meta", false),
    ("meta", false),
];
/// Records of `meta` without which there is no ledger.
const NEEDED: [&str; 2] = ["genesis", "tip"];

/// Makes so many edits, each with a start of its own; returns how many.
pub fn tamper(fixture: &PeerFiles, random: &mut Rng, edits: u64, kinds: &mut Kinds) -> u64 {
    for _ in 0..edits {
        fixture.renew();
        let intruder = fixture.intruder();
        let (column, forge) = COLUMNS[random.usize(..COLUMNS.len())];
        let newest = fixture.height.to_be_bytes();
        let is_here = |record: &RawRecord| match column {
            "state" | "map" => true,
            "meta" => !is_kept(&record.key),
            _ => record.key.starts_with(&newest),
        };
        let records = intruder.records(column).unwrap();
        let records: Vec<_> = records.into_iter().filter(is_here).collect();
        let edited = edit(&intruder, &records, fixture.older_records(column), random, forge);
        kinds.count(column, edited.kind);
        drop(intruder);
        let victim = fixture.open();
        if victim.peer.restoring().is_some() {
            is_set_aside(fixture, &victim);
        } else if column == "meta" {
            is_no_loss(fixture, &victim, &edited);
        } else {
            // No root covers signatures inside a block; they are checked whenever it is read.
            assert!(
                matches!(column, "blocks" | "transactions"),
                "an edit of {column} is not found"
            );
            assert!(
                victim
                    .block(fixture.height)
                    .is_err_and(|status| status.code() == tonic::Code::DataLoss),
                "an edit of {column} is not found"
            );
        }
        victim.close();
    }
    edits
}

/// Nothing of the old ledger is used, and it is evidence.
pub fn is_set_aside(fixture: &PeerFiles, victim: &Victim) {
    assert_eq!(
        victim.status().applied_height,
        0,
        "nothing of the old ledger is used"
    );
    let kept = std::fs::read_dir(fixture.scratch().join("damaged")).map_or(0, Iterator::count);
    assert_eq!(kept, 1, "the old ledger is evidence");
}

/// A record of the store's own was removed, or is an older valid one: what is shown is true all the same.
fn is_no_loss(fixture: &PeerFiles, victim: &Victim, edited: &Edited) {
    let names: Vec<String> = edited
        .keys
        .iter()
        .map(|key| String::from_utf8_lossy(key).into_owned())
        .collect();
    // A receipt is not read for an older block, and not needed for one that has a quorum certificate.
    let are_receipts = names.iter().all(|name| name.starts_with("tip receipt"));
    assert!(
        are_receipts || matches!(edited.kind, "deletion" | "rollback"),
        "a {} of {names:?} is not found",
        edited.kind
    );
    assert!(
        !names.iter().any(|name| NEEDED.contains(&name.as_str())),
        "{names:?} is not missed"
    );
    for height in 1..=fixture.height {
        let reply = victim.block(height).unwrap().unwrap();
        assert!(
            reply.block == fixture.truth.block(height).encode(),
            "a lie is served"
        );
        FinalHeaderProof::decode(&reply.finality)
            .unwrap()
            .verify(&fixture.truth.anchor)
            .unwrap();
    }
}
