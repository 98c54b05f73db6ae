//! Votes, and what a new ledger takes over from a damaged one.

use crate::common::{Chain, genesis};
use e2l_ledger::{Digest, Domain, SignedVote, SigningKey, Vote};
use e2l_store::{ActorVote, LedgerStore, StoreOptions, condemned};
use std::fs;
use std::path::{Path, PathBuf};

fn open(dir: &Path) -> LedgerStore {
    LedgerStore::open(dir, &StoreOptions::default()).unwrap()
}

fn digest(text: &str) -> Digest {
    Domain::Value.hash(text.as_bytes())
}

fn endorse(signer: &SigningKey, actor: &str, network: Digest, height: u64, header: Digest) -> ActorVote {
    let vote = Vote {
        network,
        height,
        header,
    };
    (actor.into(), SignedVote::sign(vote, signer))
}

#[test]
fn votes_are_kept_by_height_and_contradictions_beside_each_other() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let signer = SigningKey::from_seed(&[1; 32]);
    let first = endorse(&signer, "user", Digest::ZERO, 4, digest("a"));
    let contradiction = endorse(&signer, "user", Digest::ZERO, 4, digest("b"));

    let other = endorse(&signer, "a", Digest::ZERO, 4, digest("a"));
    let older = endorse(&signer, "user", Digest::ZERO, 3, digest("z"));
    let all = [first.clone(), contradiction.clone(), other.clone(), older.clone()];
    store.save_votes(&all).unwrap();
    store.save_votes(&all[..1]).unwrap();
    store.save_final_height(4).unwrap();
    drop(store);
    let store = open(dir.path());
    let votes = store.votes(4).unwrap();
    assert_eq!(votes.len(), 3);
    for vote in &all[..3] {
        assert!(votes.contains(vote));
    }
    assert_eq!(store.votes(3).unwrap(), [older]);
    assert_eq!(store.votes(5).unwrap(), []);
    assert_eq!(
        store.newest_votes(),
        [other, first],
        "the first of a height counts"
    );
    assert_eq!(store.final_height(), 4);
}

#[test]
fn a_new_ledger_takes_over_what_was_found_before() {
    let (dir, other) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let old = open(dir.path());
    old.save_evidence("liar", b"two statements").unwrap();
    old.save_incident("damage", b"what happened").unwrap();

    drop(old);

    let new = open(other.path());
    new.save_incident("another", b"since").unwrap();
    for carried in [2, 0] {
        assert_eq!(new.carry_over(dir.path()).unwrap(), carried);
        assert_eq!(
            new.evidence().unwrap(),
            [("liar".to_owned(), b"two statements".to_vec())]
        );
        assert_eq!(new.incidents().unwrap().len(), 2);
    }
}

#[test]
fn what_is_damaged_in_a_ledger_that_was_set_aside_is_not_taken_over() {
    let (dir, other) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let old = open(dir.path());
    old.save_evidence("altered", b"two statements").unwrap();
    old.save_evidence("whole", b"two statements").unwrap();
    drop(old);
    let intruder = e2l_store::Intruder::open(dir.path()).unwrap();
    let records = intruder.records("meta").unwrap();
    let mut altered = records
        .into_iter()
        .find(|record| record.key == b"evidence/altered")
        .unwrap();
    *altered.value.last_mut().unwrap() ^= 1;
    intruder.put(&altered).unwrap();
    drop(intruder);
    let new = open(other.path());
    assert_eq!(new.carry_over(dir.path()).unwrap(), 1);
    assert_eq!(new.evidence().unwrap()[0].0, "whole");
    // Of what is no database nothing can be read.
    let nothing = tempfile::tempdir().unwrap();
    assert_eq!(new.carry_over(nothing.path()).unwrap(), 0);
}

/// Files of a kind, the oldest first.
fn files(dir: &Path, extension: &str) -> Vec<PathBuf> {
    let entries = fs::read_dir(dir).unwrap().map(|entry| entry.unwrap().path());
    let mut files: Vec<PathBuf> = entries
        .filter(|path| path.extension().is_some_and(|found| found == extension))
        .collect();
    files.sort();
    files
}

/// The largest table file that the database uses. A compaction at its closing may have left others.
fn largest(dir: &Path) -> PathBuf {
    let mut options = rocksdb::Options::default();
    options.set_track_and_verify_wals_in_manifest(true);
    let columns = rocksdb::DB::list_cf(&options, dir).unwrap();
    let database = rocksdb::DB::open_cf_for_read_only(&options, dir, columns, false).unwrap();
    let file = database
        .live_files()
        .unwrap()
        .into_iter()
        .max_by_key(|file| file.size);
    dir.join(file.unwrap().name.trim_start_matches('/'))
}

/// A ledger that has written table files, merged some, and begun one write-ahead log after the other.
fn grown(dir: &Path) {
    let options = StoreOptions {
        write_buffer_bytes: 0,
        ..StoreOptions::default()
    };
    let store = LedgerStore::open(dir, &options).unwrap();
    let genesis = genesis("test");
    store.initialize(&genesis).unwrap();
    store.save_evidence("liar", b"two statements").unwrap();
    let first_log = files(dir, "log").remove(0);
    let mut chain = Chain::new(&genesis);
    while first_log.exists() || files(dir, "log").len() < 3 {
        chain.events(&store.tip().unwrap(), 500, 300).write(&store);
    }
    store.save_incident("newest", b"in the last log").unwrap();
}

#[test]
fn a_grown_ledger_is_read_after_any_damage() {
    let whole = tempfile::tempdir().unwrap();
    grown(whole.path());
    assert!(files(whole.path(), "log").len() > 1);
    type Damage = fn(&Path);
    let damages: [(&str, bool, Damage); 5] = [
        ("nothing", true, |_| {}),
        ("a table file is gone", true, |dir| {
            fs::remove_file(largest(dir)).unwrap();
        }),
        ("a table file has another content", true, |dir| {
            fs::write(largest(dir), b"nothing of use").unwrap();
        }),
        ("a write-ahead log is gone", false, |dir| {
            fs::remove_file(files(dir, "log").remove(0)).unwrap();
        }),
        ("the file that names the others is gone", false, |dir| {
            fs::remove_file(dir.join("CURRENT")).unwrap();
        }),
    ];
    for (what, has_logs, damage) in damages {
        let (old, new) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
        for file in fs::read_dir(whole.path()).unwrap() {
            let file = file.unwrap();
            fs::copy(file.path(), old.path().join(file.file_name())).unwrap();
        }
        damage(old.path());
        if what != "nothing" && condemned(old.path()).unwrap().is_none() {
            let error = LedgerStore::open(old.path(), &StoreOptions::default()).err();
            assert!(
                error.as_ref().is_some_and(|error| error.is_damage()),
                "{what}: {error:?}"
            );
        }
        let new = open(new.path());
        new.carry_over(old.path()).unwrap();
        assert_eq!(new.evidence().unwrap().len(), 1, "{what}");
        if has_logs {
            assert_eq!(new.incidents().unwrap().len(), 1, "{what}");
        }
    }
}
