//! Log entries in blocks with many envelopes.

use crate::common::{Chain, Prepared, all_log, bytes_read, call, event, genesis, open};
use e2l_ledger::{Block, Canonical, Envelope, LogEntry, LogHead, Provenance};
use e2l_store::{Intruder, LogItem, LogRun, LogValue, RawRecord};
use std::sync::Arc;

/// A closed ledger with one block of 1,000 batches, and a small one after it. Two batches are refused.
struct Crowded {
    dir: tempfile::TempDir,
    block: Block,
    /// One entry for each executed call.
    entries: Vec<LogEntry>,
}

impl Crowded {
    fn new() -> Self {
        let dir = tempfile::tempdir().unwrap();
        let (store, genesis) = (open(dir.path()).unwrap(), genesis("test"));
        store.initialize(&genesis).unwrap();
        let mut chain = Chain::new(&genesis);
        let calls = |number: u64| vec![call(event(number, 80)); 1 + number as usize % 3];
        let batches = (0..1000)
            .map(|number| Envelope::Batch(chain.batch(calls(number))))
            .collect();
        let block = chain.block(&store.tip().unwrap(), batches, &[0, 17]);
        let entries = entries_of(&block);
        let block = with_log(block, &entries).write(&store);
        let next = chain.block(&store.tip().unwrap(), vec![chain.request(1, b"x")], &[]);
        Prepared {
            block: next,
            state: Vec::new(),
            logs: Vec::new(),
        }
        .write(&store);
        drop(store);
        // Opening moves the write-ahead log into data files.
        open(dir.path()).unwrap();
        Self { dir, block, entries }
    }

    fn edit_pages(&self, edit: impl FnOnce(&Intruder, Vec<RawRecord>)) {
        let intruder = Intruder::open(self.dir.path()).unwrap();
        let mut pages = intruder.records("blocks").unwrap();
        pages.retain(|record| record.key.len() == 12);
        assert_eq!(pages.len(), 63);
        edit(&intruder, pages);
    }

    fn assert_sound(&self) {
        let store = open(self.dir.path()).unwrap();
        assert_eq!(
            store.view().log_read(&all_log(), 0, usize::MAX).unwrap(),
            self.entries
        );
        assert_eq!(store.view().index_fault(&self.block).unwrap(), None);
    }
}

fn entries_of(block: &Block) -> Vec<LogEntry> {
    let mut entries = Vec::new();
    for outcome in block.outcomes().filter(|outcome| !outcome.refused) {
        for (number, call) in outcome.envelope.calls().iter().enumerate() {
            entries.push(LogEntry {
                position: entries.len() as u64,
                provenance: Provenance {
                    transaction: outcome.results[number].id,
                    sender: Arc::new(outcome.envelope.sender().clone()),
                    height: block.header.height,
                    index: (outcome.first + number) as u32,
                    block_time_nano: block.header.time_nano,
                },
                value: call.argument.clone(),
            });
        }
    }
    entries
}

fn with_log(block: Block, entries: &[LogEntry]) -> Prepared {
    let (mut head, mut items) = (LogHead::default(), Vec::new());
    for entry in entries {
        head.append_with(entry.leaf_digest(), |_, _| {});
        items.push(LogItem {
            index: entry.provenance.index,
            value: LogValue::Whole,
        });
    }
    Prepared {
        block,
        state: vec![(all_log(), Some(head.encode()))],
        logs: vec![LogRun {
            log: all_log().hash(),
            first: 0,
            items,
            nodes: Vec::new(),
        }],
    }
}

#[test]
fn a_log_entry_is_read_without_the_other_envelopes_of_its_block() {
    let ledger = Crowded::new();
    ledger.assert_sound();
    for position in [0, 777, ledger.entries.len() - 1] {
        let store = open(ledger.dir.path()).unwrap();
        let before = bytes_read();
        let read = store.view().log_read(&all_log(), position as u64, 1).unwrap();
        let bytes = bytes_read() - before;
        assert_eq!(read, ledger.entries[position..=position]);
        // The block's signatures alone take 64,000 bytes.
        assert!(bytes < 64_000, "{bytes}");
    }
}

#[test]
fn a_block_from_a_build_without_the_index_is_read_and_is_no_damage() {
    let ledger = Crowded::new();
    ledger.edit_pages(|intruder, pages| pages.iter().for_each(|page| intruder.delete(page).unwrap()));
    ledger.assert_sound();
}

#[test]
fn a_broken_forged_or_added_page_is_found_and_repaired() {
    let ledger = Crowded::new();
    ledger.edit_pages(|intruder, mut pages| {
        pages[1].value[20] ^= 1;
        intruder.put(&pages[1]).unwrap();
        pages[2].value[20] ^= 1;
        intruder.put_with_checksum(&pages[2]).unwrap();
        pages[3].key[11] += 1;
        intruder.put_with_checksum(&pages[3]).unwrap();
    });
    let store = open(ledger.dir.path()).unwrap();
    let fault = store.view().index_fault(&ledger.block).unwrap().unwrap();
    assert!(fault.contains("3 of its pages"), "{fault}");
    store.rewrite_indexes(&ledger.block).unwrap();
    drop(store);
    ledger.assert_sound();
}
