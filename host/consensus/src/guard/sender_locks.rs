//! Limits each sending node to one request in progress.

use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::OwnedMutexGuard;

/// One lock for each Raft id. Only configured peers are senders, so their number is bounded.
#[derive(Default)]
pub(crate) struct SenderLocks(Mutex<BTreeMap<u64, Arc<tokio::sync::Mutex<()>>>>);

impl SenderLocks {
    /// Waits for the sender's lock. Other senders are not affected.
    pub async fn take(&self, sender: u64) -> OwnedMutexGuard<()> {
        let turn = self.0.lock().entry(sender).or_default().clone();
        turn.lock_owned().await
    }
}
