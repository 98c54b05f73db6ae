//! A ledger in memory, for tests of readers.

use bytes::Bytes;
use e2l_ledger::event::logs::{Recording, collectors, days, of_day};
use e2l_ledger::event::{Day, Event, Subject};
use e2l_ledger::proof::{Anchor, FinalHeaderProof, LogPageProof, MapProof, PageEntry};
use e2l_ledger::{Canonical, Digest, GenesisFile, Header, LogEntry, LogHead, Member, Provenance, Role};
use e2l_reader::{Source, Unproven, Verifier};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex};

pub const SECOND: i64 = 1_000_000_000;
pub const DAY: i64 = 86_400 * SECOND;
pub const BEGINNING: i64 = 20_000 * DAY;
/// An actor of the genesis.
pub const ACTOR: &str = "actor-a";

/// Logs as the events contract keeps them, without any proof.
#[derive(Default)]
pub struct Ledger {
    pub logs: BTreeMap<Vec<u8>, Vec<PageEntry>>,
    pub height: u64,
    /// How long ago the blocks of new entries were made, nanoseconds.
    pub age: i64,
    /// The logs and positions at which pages were asked for.
    pub asked: Mutex<Vec<(String, u64)>>,
}

impl Ledger {
    pub fn append(&mut self, log: Vec<u8>, value: Vec<u8>, sender: &Arc<Member>) -> bool {
        let entries = self.logs.entry(log).or_default();
        entries.push(PageEntry {
            provenance: Provenance {
                transaction: Digest::ZERO,
                sender: Arc::clone(sender),
                height: self.height,
                index: 0,
                block_time_nano: BEGINNING + 30 * DAY - self.age,
            },
            value,
        });
        entries.len() == 1
    }

    pub fn record(&mut self, collector: &str, event: &Event) {
        self.record_as((ACTOR, collector), event);
    }

    pub fn record_as(&mut self, (actor, collector): (&str, &str), event: &Event) {
        let sender = Arc::new(Member {
            actor: actor.to_owned(),
            role: Role::Collector,
            name: collector.to_owned(),
        });
        self.height += 1;
        let subject = Subject::of(&event.actor_id).unwrap();
        let history = Recording::by(actor, collector, subject).log();
        self.append(history, event.encode(), &sender);
        let id = Recording::Collector { actor, collector }.id().into_bytes();
        if self
            .logs
            .get(&collectors(actor))
            .is_none_or(|list| list.iter().all(|entry| entry.value != id))
        {
            self.append(collectors(actor), id, &sender);
        }
        let day = Day::of(event.time_nano);
        if self.append(of_day(actor, day), event.encode(), &sender) {
            self.append(days(actor), day.text().to_vec(), &sender);
        }
    }

    fn page(&self, log: &[u8], from: u64) -> LogPageProof {
        let entries = self.logs.get(log).map_or(&[][..], Vec::as_slice);
        let mut head = LogHead::default();
        for (entry, position) in entries.iter().zip(0..) {
            let entry = LogEntry {
                position,
                provenance: entry.provenance.clone(),
                value: entry.value.clone(),
            };
            head.append(entry.leaf_digest());
        }
        let header = Header {
            network: Digest::ZERO,
            height: self.height,
            previous: Digest::ZERO,
            proposal: Digest::ZERO,
            transactions_root: Digest::ZERO,
            transactions: 0,
            state_root: Digest::ZERO,
            config_root: Digest::ZERO,
            next_config_root: Digest::ZERO,
            time_nano: BEGINNING + 30 * DAY,
            raft_index: self.height,
        };
        LogPageProof {
            chaincode: "eventdb".to_owned(),
            log: log.to_vec(),
            head,
            head_proof: MapProof {
                siblings: Vec::new(),
                other: None,
            },
            from,
            entries: entries
                .iter()
                .skip(from as usize)
                .take(3.max(entries.len() / 8))
                .cloned()
                .collect(),
            beside: Vec::new(),
            finality: FinalHeaderProof {
                header,
                descendants: Vec::new(),
                signatures: BTreeMap::new(),
            },
        }
    }
}

/// Nobody asks it for anything but logs.
impl Source for &Ledger {
    type Error = Unproven;

    async fn log_page(&self, _: &str, log: &[u8], from: u64, _: u32) -> Result<Bytes, Unproven> {
        self.asked
            .lock()
            .unwrap()
            .push((String::from_utf8_lossy(log).into_owned(), from));
        Ok(self.page(log, from).encode().into())
    }

    async fn config_changes(&self, _: u64, _: u64) -> Result<Vec<Bytes>, Unproven> {
        unreachable!()
    }
}

pub fn verifier(ledger: &Ledger) -> Verifier<&Ledger> {
    let genesis = include_str!("../../../../cli/e2l/tests/proof_files/genesis.json");
    let genesis: GenesisFile = serde_json::from_str(genesis).unwrap();
    Verifier::new(ledger, Arc::new(Anchor::checked(&genesis.genesis))).believing()
}
