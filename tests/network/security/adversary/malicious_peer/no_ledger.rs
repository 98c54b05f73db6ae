//! The application of the malicious peer's Raft node. It executes nothing.

use super::*;

/// The malicious peer needs no ledger, because it signs whatever the others have computed.
pub struct NoLedger;

impl Application for NoLedger {
    fn apply(&self, _entries: Vec<Committed>) -> BoxFuture<'_, Result<(), ApplicationError>> {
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

    fn validate(&self, _leader: u64, _entries: &[Incoming<'_>]) -> Result<(), Refusal> {
        Ok(())
    }

    fn contradiction(&self, _held: &[u8], _sent: &[u8]) {}

    fn catch_up(&self, _height: u64, _header: [u8; 32]) -> BoxFuture<'_, Result<OrderedAt, String>> {
        futures::future::ready(Err("it follows nobody".to_owned())).boxed()
    }
}
