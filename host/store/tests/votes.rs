//! Votes and the sign-once record.

use crate::common::{Chain, TestSigner, genesis};
use e2l_ledger::{Digest, Domain, Endorsement, Role, SignedVote, Vote};
use e2l_store::{ActorVote, BlockWrite, LedgerStore, StoreError, StoreOptions, condemned};
use std::fs;
use std::path::{Path, PathBuf};

fn open(dir: &Path) -> LedgerStore {
    LedgerStore::open(dir, &StoreOptions::default()).unwrap()
}

fn digest(text: &str) -> Digest {
    Domain::Value.hash(text.as_bytes())
}

fn endorse(signer: &TestSigner, actor: &str, network: Digest, height: u64, header: Digest) -> ActorVote {
    let vote = Endorsement {
        network,
        height,
        header,
    };
    (actor.into(), SignedVote::sign(Vote::Endorsement(vote), signer))
}

#[test]
fn nothing_is_signed_twice_or_downwards_even_after_a_restart() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    store.reserve_endorsement(5, &digest("a")).unwrap();

    for _ in 0..2 {
        let (_copy, store) = open_again(&store, dir.path());
        store.reserve_endorsement(5, &digest("a")).unwrap();
        for (height, proposal) in [(5, "b"), (4, "a"), (4, "b"), (0, "a")] {
            let error = store.reserve_endorsement(height, &digest(proposal)).unwrap_err();
            let StoreError::SignOnce(refused) = &error else {
                panic!("{error}")
            };
            assert_eq!(refused.signed_height, 5);
            let text = error.to_string();
            assert!(text.contains(&digest(proposal).to_string()) && text.contains(&digest("a").to_string()));
        }
        assert_eq!(store.signed(), Some((5, digest("a"))));
    }
    store.reserve_endorsement(7, &digest("b")).unwrap();
    assert!(
        store.reserve_endorsement(6, &digest("c")).is_err(),
        "a height that was left out stays out"
    );
}

/// A copy of the files as they are now, opened: what a crash at this moment would leave.
fn open_again(_running: &LedgerStore, dir: &Path) -> (tempfile::TempDir, LedgerStore) {
    // RocksDB replaces files in the background. A copy counts only if none has changed meanwhile.
    let files = || -> Vec<(PathBuf, Option<u64>)> {
        let size = |path: PathBuf| (path.clone(), fs::metadata(path).ok().map(|file| file.len()));
        let mut files: Vec<_> = fs::read_dir(dir)
            .unwrap()
            .map(|file| size(file.unwrap().path()))
            .collect();
        files.sort();
        files
    };
    loop {
        let (copy, before) = (tempfile::tempdir().unwrap(), files());
        let mut paths = before
            .iter()
            .map(|(path, _)| path)
            .filter(|path| !path.ends_with("LOCK"));
        let copied = paths.all(|path| fs::copy(path, copy.path().join(path.file_name().unwrap())).is_ok());
        if copied && files() == before {
            let store = open(copy.path());
            return (copy, store);
        }
    }
}

#[test]
fn an_endorsement_is_recorded_with_its_block_or_not_at_all() {
    let dir = tempfile::tempdir().unwrap();
    let genesis = genesis("test");
    let store = open(dir.path());
    store.initialize(&genesis).unwrap();
    let mut chain = Chain::new(&genesis);
    let block = chain.events(&store.tip().unwrap(), 2, 100).block;
    let header = block.header.digest();
    let write = |vote: &ActorVote| {
        store.write_block(&BlockWrite {
            block: &block,
            state: vec![],
            logs: vec![],
            packed: Vec::new(),
            raft_applied: b"",
            endorsement: Some(vote),
        })
    };
    let peer = &chain.peer;
    let network = genesis.digest();
    for wrong in [
        endorse(peer, "provider", network, 2, header),
        endorse(peer, "provider", network, 1, digest("other")),
        endorse(peer, "provider", Digest::ZERO, 1, header),
    ] {
        assert!(matches!(write(&wrong), Err(StoreError::BadBlock { .. })));
    }
    assert_eq!((store.tip().unwrap().height, store.signed()), (0, None));
    let own = endorse(peer, "provider", network, 1, header);
    write(&own).unwrap();
    assert_eq!(store.signed(), Some((1, header)));
    assert_eq!(store.votes(1).unwrap(), std::slice::from_ref(&own));
    drop(store);
    let store = open(dir.path());
    assert_eq!(store.signed(), Some((1, header)));
    assert_eq!(store.newest_votes(), [own]);
    store.reserve_endorsement(1, &header).unwrap();
    // Another header at a height that was signed: the block is not written either.
    store.reserve_endorsement(2, &digest("forged")).unwrap();
    let block = chain.events(&store.tip().unwrap(), 2, 100).block;
    let vote = endorse(&chain.peer, "provider", network, 2, block.header.digest());
    let write = BlockWrite {
        block: &block,
        state: vec![],
        logs: vec![],
        packed: Vec::new(),
        raft_applied: b"",
        endorsement: Some(&vote),
    };
    assert!(matches!(store.write_block(&write), Err(StoreError::SignOnce(_))));
    assert_eq!(store.tip().unwrap().height, 1);
}

#[test]
fn votes_are_kept_by_height_and_contradictions_beside_each_other() {
    let dir = tempfile::tempdir().unwrap();
    let store = open(dir.path());
    let signer = TestSigner::new("user", Role::Peer, "peer");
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
fn a_new_ledger_takes_over_what_was_signed_and_found_before() {
    let (dir, other) = (tempfile::tempdir().unwrap(), tempfile::tempdir().unwrap());
    let old = open(dir.path());
    old.reserve_endorsement(5, &digest("a")).unwrap();

    old.save_evidence("liar", b"two statements").unwrap();
    old.save_incident("damage", b"what happened").unwrap();

    drop(old);

    let new = open(other.path());
    new.reserve_endorsement(4, &digest("earlier")).unwrap();
    new.save_incident("another", b"since").unwrap();
    for carried in [3, 1] {
        assert_eq!(new.carry_over(dir.path()).unwrap(), carried);
        assert_eq!(new.signed(), Some((5, digest("a"))), "the highest counts");
        assert!(new.reserve_endorsement(5, &digest("b")).is_err());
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

fn largest(dir: &Path) -> PathBuf {
    let files = files(dir, "sst").into_iter();
    files.max_by_key(|path| path.metadata().unwrap().len()).unwrap()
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
    store.reserve_endorsement(1_000_000, &digest("newest")).unwrap();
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
            assert!(error.is_some_and(|error| error.is_damage()), "{what}");
        }
        let new = open(new.path());
        new.carry_over(old.path()).unwrap();
        assert_eq!(new.evidence().unwrap().len(), 1, "{what}");
        if has_logs {
            assert_eq!(new.signed(), Some((1_000_000, digest("newest"))), "{what}");
        }
    }
}

#[test]
fn only_shown_votes_of_a_void_certificate_are_forgotten() {
    let dir = tempfile::tempdir().unwrap();
    let (network, header) = (digest("network"), digest("header"));
    let store = open(dir.path());
    store.reserve_endorsement(3, &header).unwrap();
    for (height, certificate) in [(900, "stolen"), (7, "lost"), (5, "lost"), (2, "old")] {
        let vote = Vote::Endorsement(Endorsement {
            network,
            height,
            header,
        });
        store.remember_signed(&vote, certificate.as_bytes()).unwrap();
    }
    drop(store);
    for (above, void, left) in [(900, "stolen", 900), (4, "stolen", 7), (0, "lost", 3)] {
        let store = open(dir.path());
        store.forget_shown(above, |der| der == void.as_bytes()).unwrap();
        assert_eq!(store.signed(), Some((left, header)));
        assert_eq!(store.signed_itself().unwrap(), Some((3, header)));
    }
}
