//! openraft's own suite, on the log and the state machine that peers run.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

use crate::support;

use e2l_consensus::conformance::{LogStore, StateMachine, TypeConfig};
use e2l_store::RaftLog;
use openraft::StorageError;
use openraft::testing::log::{StoreBuilder, Suite};
use parking_lot::Mutex;
use std::sync::{Arc, Weak};
use support::MemoryLedger;

/// Stores that exist at the same time share a ledger, because a node has a snapshot's blocks before it installs the snapshot.
#[derive(Default)]
struct Stores(Mutex<Weak<MemoryLedger>>);

impl StoreBuilder<TypeConfig, LogStore, StateMachine, tempfile::TempDir> for Stores {
    async fn build(&self) -> Result<(tempfile::TempDir, LogStore, StateMachine), StorageError<TypeConfig>> {
        let directory = tempfile::tempdir().unwrap();
        let log = RaftLog::open(&directory.path().join("log")).unwrap();
        let ledger = self.0.lock().upgrade().unwrap_or_default();
        *self.0.lock() = Arc::downgrade(&ledger);
        let machine = StateMachine::new(ledger, log.clone());
        Ok((
            directory,
            LogStore::new(log, Arc::new(e2l_consensus::System)),
            machine,
        ))
    }
}

#[tokio::test]
async fn stores_keep_the_contract_of_openraft() {
    Suite::test_all(Stores::default()).await.unwrap();
}
