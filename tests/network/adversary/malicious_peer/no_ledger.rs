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

    fn apply(
        &self,
        entries: Vec<Committed>,
        _upcoming: Vec<Committed>,
    ) -> BoxFuture<'_, Result<Applied, ApplicationError>> {
        *self.marker.lock().unwrap() = entries.last().map(|last| last.marker.clone());
        futures::future::ready(Ok(Applied::All)).boxed()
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

    fn is_proposal_of(&self, _height: u64, _payload: &[u8]) -> bool {
        false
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

    fn supporters(&self, _leader: u64, _term: u64) -> BTreeSet<u64> {
        self.voters()
    }

    fn voters(&self) -> BTreeSet<u64> {
        self.voters.clone()
    }

    fn electorates(&self) -> Arc<[Electorate]> {
        let voters = self.voters.clone();
        Arc::new([Electorate { from: 0, voters }])
    }
}
