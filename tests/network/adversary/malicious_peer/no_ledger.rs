//! The application of the malicious peer's Raft node. It executes nothing.

use super::*;

/// The malicious peer needs no ledger, because it signs whatever the others have computed.
pub struct NoLedger {
    pub voters: BTreeSet<u64>,
    pub marker: Mutex<Option<Vec<u8>>>,
}

impl Application for NoLedger {
    fn applied(&self) -> Result<Option<Vec<u8>>, ApplicationError> {
        Ok(self.marker.lock().unwrap().clone())
    }

    fn apply(&self, entries: Vec<Committed>) -> BoxFuture<'_, Result<(), ApplicationError>> {
        *self.marker.lock().unwrap() = entries.last().map(|last| last.marker.clone());
        futures::future::ready(Ok(())).boxed()
    }

    fn snapshot_point(&self) -> Option<SnapshotPoint> {
        None
    }

    fn newest_block(&self) -> SnapshotPoint {
        SnapshotPoint {
            height: 0,
            header: [0; 32],
            ordered: OrderedAt::default(),
        }
    }

    fn go_on_at(&self, _marker: Vec<u8>) -> BoxFuture<'_, Result<(), ApplicationError>> {
        futures::future::ready(Ok(())).boxed()
    }

    fn validate(&self, _leader: u64, _entries: &[Incoming<'_>]) -> Result<(), Refusal> {
        Ok(())
    }

    fn contradiction(&self, _held: &[u8], _sent: &[u8]) {}

    fn catch_up(&self, _height: u64, _header: [u8; 32]) -> BoxFuture<'_, Result<OrderedAt, String>> {
        futures::future::ready(Err("it follows nobody".to_owned())).boxed()
    }

    fn voters(&self) -> BTreeSet<u64> {
        self.voters.clone()
    }

    fn is_voter(&self, node: u64) -> bool {
        self.voters.contains(&node)
    }

    fn founder(&self) -> Option<u64> {
        self.voters.first().copied()
    }
}
