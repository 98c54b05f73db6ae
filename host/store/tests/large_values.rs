//! Large values have files of their own, so that they do not slow down reads of the keys beside them.

use crate::common::{Chain, all_log, bytes_read, genesis, open};
use e2l_ledger::{Domain, LogHead, StateKey};
use e2l_store::{LogItem, LogValue};
use std::path::Path;

const LARGE: usize = 4 << 20;

fn key(name: &[u8]) -> StateKey {
    StateKey::value("events", name)
}

/// A closed ledger whose files hold a small value under `a` and a large one under `b`.
fn ledger() -> tempfile::TempDir {
    let dir = tempfile::tempdir().unwrap();
    let (store, genesis) = (open(dir.path()).unwrap(), genesis("test"));
    store.initialize(&genesis).unwrap();
    let mut block = Chain::new(&genesis).events(&store.tip().unwrap(), 1, 100);
    // Digests do not compress.
    let large = (0..LARGE / 32)
        .flat_map(|number| Domain::Value.hash(&number.to_be_bytes()).0)
        .collect();
    block
        .state
        .extend([(key(b"a"), Some(vec![1])), (key(b"b"), Some(large))]);
    block.write(&store);
    drop(store);
    // Opening moves the write-ahead log into data files.
    open(dir.path()).unwrap();
    dir
}

#[test]
fn a_small_value_is_read_without_its_large_neighbour() {
    let dir = ledger();
    let store = open(dir.path()).unwrap();
    let (view, before) = (store.view(), bytes_read());
    assert_eq!(view.get(&key(b"a")).unwrap(), Some(vec![1]));
    assert_eq!(view.scan(&key(b"a"), &key(b"c"), 1).unwrap().len(), 1);
    assert!(bytes_read() - before < 64 << 10);
    assert_eq!(view.get(&key(b"b")).unwrap().unwrap().len(), LARGE);
    assert!(bytes_read() - before > LARGE);
}

#[test]
fn a_changed_cut_or_missing_blob_file_is_damage() {
    type Edit = fn(&Path, Vec<u8>) -> std::io::Result<()>;
    let edits: [Edit; 3] = [
        |path, mut bytes| {
            bytes[LARGE / 2] ^= 1;
            std::fs::write(path, bytes)
        },
        |path, bytes| std::fs::write(path, &bytes[..LARGE / 2]),
        |path, _| std::fs::remove_file(path),
    ];
    for edit in edits {
        let dir = ledger();
        let mut files = std::fs::read_dir(dir.path())
            .unwrap()
            .map(|file| file.unwrap().path());
        let blob = files
            .find(|path| path.extension() == Some("blob".as_ref()))
            .unwrap();
        edit(&blob, std::fs::read(&blob).unwrap()).unwrap();
        let by_key = open(dir.path()).and_then(|store| store.view().get(&key(b"b")).map(drop));
        let by_walk = open(dir.path()).and_then(|store| e2l_store::StateCheck::new(store.view()).finish());
        for error in [by_key.unwrap_err(), by_walk.unwrap_err()] {
            assert!(error.is_damage(), "{error}");
        }
    }
}

#[test]
fn a_page_of_references_to_a_large_value_is_followed_only_in_part() {
    let dir = tempfile::tempdir().unwrap();
    let (store, genesis) = (open(dir.path()).unwrap(), genesis("test"));
    store.initialize(&genesis).unwrap();
    Chain::new(&genesis)
        .events(&store.tip().unwrap(), 1, 1 << 20)
        .write(&store);
    let (view, mut head) = (store.view(), LogHead::default());
    let reference = view.log_references(&all_log(), 0, 1).unwrap().remove(0);
    assert!(view.append_references(&mut head, &vec![reference; 1000]).unwrap());
    assert!((1..=64).contains(&head.length), "{}", head.length);
}

#[test]
fn a_repair_stores_no_copy_of_an_argument() {
    let dir = tempfile::tempdir().unwrap();
    let (store, genesis) = (open(dir.path()).unwrap(), genesis("test"));
    store.initialize(&genesis).unwrap();
    Chain::new(&genesis)
        .events(&store.tip().unwrap(), 1, 1000)
        .write(&store);
    let references = || store.view().log_references(&all_log(), 0, 1).unwrap();
    let (view, before) = (store.view(), references());
    let value = LogValue::Inline(view.log_read(&all_log(), 0, 1).unwrap().remove(0).value);
    let copy = borsh::to_vec(&(1_u64, LogItem { index: 0, value })).unwrap();
    assert!(store.rewrite_log(&view, &all_log(), &[copy]).unwrap());
    assert_eq!(references(), before);
}
