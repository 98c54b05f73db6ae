//! Edits of the Raft log and vote: a peer with a damaged log does not start, and one without a log halts.

use crate::edits::{Kinds, Older, edit};
use crate::fixture::PeerFiles;
use crate::victim::Victim;
use e2l_store::{Intruder, RawRecord, wait_until_closed};
use e2l_tests::{TIMEOUT, copy_dir};
use fastrand::Rng;

/// Makes so many edits, each with a start of its own; returns how many.
pub fn tamper(fixture: &PeerFiles, random: &mut Rng, edits: u64, kinds: &mut Kinds) -> u64 {
    fixture.renew();
    let log = fixture.scratch().join("raft");
    for _ in 0..edits {
        std::fs::remove_dir_all(&log).unwrap();
        copy_dir(&fixture.pristine().join("raft"), &log);
        let intruder = Intruder::open(&log).unwrap();
        let column = if random.bool() { "entries" } else { "meta" };
        let records: Vec<RawRecord> = intruder.records(column).unwrap();
        let edited = edit(&intruder, &records, &Older::new(), random, false);
        kinds.count(&format!("raft {column}"), edited.kind);
        drop(intruder);
        // Without one of these records the log is an older valid one, and that is not found.
        let last_entry = &fixture.raft_entries.last().unwrap().key;
        let newest: [&[u8]; 2] = [b"committed", last_entry];
        let is_older = edited.kind == "deletion" && newest.contains(&edited.keys[0].as_slice());
        assert_eq!(
            is_used(fixture),
            is_older,
            "a {} in {column} at {:02x?}",
            edited.kind,
            edited.keys
        );
    }
    std::fs::remove_dir_all(&log).unwrap();
    assert!(!is_used(fixture), "a log that is gone as a whole is no new one");
    edits
}

/// Whether a start would vote with the Raft log. If it refuses, it must say what to do.
pub fn is_used(fixture: &PeerFiles) -> bool {
    match Victim::open(fixture.options()) {
        Ok(victim) => {
            let is_halted = victim
                .status()
                .alarms
                .iter()
                .any(|alarm| alarm.code == "not-voting");
            victim.close();
            !is_halted
        }
        Err(error) => {
            let said = format!("{error:#}");
            assert!(
                said.contains("Raft log") && said.contains("e2l peer replace"),
                "{said}"
            );
            assert!(wait_until_closed(TIMEOUT), "a database stays open");
            false
        }
    }
}
