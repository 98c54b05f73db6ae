//! The real events contract, on a ledger in memory. Each event has a block of its own.

use super::ledger::{ACTOR, Ledger};
use e2l_ledger::event::Event;
use e2l_ledger::proof::PageEntry;
use e2l_ledger::{Digest, Member, Provenance, Role};
use e2l_runtime::{
    CallContext, CallLimits, HostError, HostState, LogRecord, Outcome, Pairs, Runtime, Session, StaticLimits,
};
use std::collections::BTreeMap;
use std::sync::Arc;

const LIMITS: CallLimits = CallLimits {
    fuel: 50_000_000,
    memory_bytes: 32 << 20,
    output_bytes: 64 << 10,
    writes: 256,
    write_bytes: 1 << 20,
};

pub type Contract = Session<State>;

pub fn contract() -> Contract {
    let runtime = Runtime::new().unwrap();
    let admitted = runtime.admit(
        include_bytes!("../../../chaincode/eventdb.wasm"),
        &StaticLimits::default(),
    );
    runtime.session(&admitted.unwrap(), LIMITS).unwrap()
}

#[derive(Default)]
pub struct State {
    pub ledger: Ledger,
    values: BTreeMap<Vec<u8>, Vec<u8>>,
    argument: Vec<u8>,
    block_time_nano: i64,
}

impl State {
    pub fn record(mut self, contract: &mut Contract, event: &Event, block_time_nano: i64) -> Self {
        let argument = Event {
            sequence: 1,
            ..event.clone()
        }
        .encode();
        self.ledger.height += 1;
        (self.argument, self.block_time_nano) = (argument.clone(), block_time_nano);
        let context = CallContext {
            transaction_id: vec![0; 32],
            sender: "c".into(),
            actor: ACTOR.into(),
            role: "collector".into(),
            height: self.ledger.height,
            block_time_nano,
        };
        let (outcome, state) = contract.invoke(self, &context, "createEvent", &argument).unwrap();
        assert!(matches!(outcome, Outcome::Accepted { .. }), "{outcome:?}");
        state
    }
}

impl HostState for State {
    fn get(&mut self, key: &[u8]) -> Result<Option<Vec<u8>>, HostError> {
        Ok(self.values.get(key).cloned())
    }

    fn put(&mut self, key: &[u8], value: Vec<u8>) -> Result<(), HostError> {
        self.values.insert(key.to_vec(), value);
        Ok(())
    }

    fn delete(&mut self, key: &[u8]) -> Result<(), HostError> {
        self.values.remove(key);
        Ok(())
    }

    fn scan(&mut self, _: &[u8], _: &[u8], _: usize) -> Result<Pairs, HostError> {
        unreachable!()
    }

    fn append(&mut self, log: &[u8], value: Vec<u8>) -> Result<u64, HostError> {
        let provenance = Provenance {
            transaction: Digest::ZERO,
            sender: Arc::new(Member {
                actor: ACTOR.to_owned(),
                role: Role::Collector,
                name: "c".to_owned(),
            }),
            height: self.ledger.height,
            index: 0,
            block_time_nano: self.block_time_nano,
        };
        let entries = self.ledger.logs.entry(log.to_vec()).or_default();
        entries.push(PageEntry { provenance, value });
        Ok(entries.len() as u64 - 1)
    }

    fn append_argument(&mut self, log: &[u8], offset: u32, length: u32) -> Result<u64, HostError> {
        self.append(log, self.argument[offset as usize..][..length as usize].to_vec())
    }

    fn log_length(&mut self, log: &[u8]) -> Result<u64, HostError> {
        Ok(self.ledger.logs.get(log).map_or(0, Vec::len) as u64)
    }

    fn log_read(&mut self, log: &[u8], start: u64, limit: usize) -> Result<Vec<LogRecord>, HostError> {
        let entries = self.ledger.logs.get(log).into_iter().flatten().zip(0..);
        let records = entries
            .skip(start as usize)
            .take(limit)
            .map(|(entry, position)| LogRecord {
                position,
                transaction_id: vec![0; 32],
                sender: "c".into(),
                actor: ACTOR.into(),
                role: "collector".into(),
                height: entry.provenance.height,
                index: 0,
                block_time_nano: entry.provenance.block_time_nano,
                value: entry.value.clone(),
            });
        Ok(records.collect())
    }

    fn label_keys(&mut self) -> Vec<String> {
        Vec::new()
    }

    fn reset(&mut self) {}
}
