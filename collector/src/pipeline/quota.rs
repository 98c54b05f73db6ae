//! Follows how much of their shared quota the actor's collectors have used.

use crate::base::peers::{each_in_turn, epoch_of};
use crate::base::stats::SharedStats;
use e2l_client::{LedgerClient, Verifier};
use e2l_ledger::proof::Anchor;
use e2l_ledger::{Canonical, Member, QuotaUse, StateKey};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::watch;
use tokio::time::{sleep, timeout};

/// Pause between two polls of the peers.
const ASK_EVERY: Duration = Duration::from_secs(5);
/// Longest wait for one peer.
const TIMEOUT: Duration = Duration::from_secs(10);

/// The use of the quota, as a final block proves it.
#[derive(Debug, Clone, Copy)]
struct Reading {
    used: QuotaUse,
    /// Epoch and height of the proving block.
    block: (u64, u64),
    block_time_nano: i64,
    arrived: Instant,
}

/// Estimates the use of the quota from the newest proof.
pub struct QuotaWatch {
    newest: watch::Receiver<Option<Reading>>,
    /// Bytes that this collector has recorded since the newest proof arrived.
    recorded: u64,
}

impl QuotaWatch {
    /// Returns the watch, and the endless task that keeps it up to date.
    pub fn new(
        client: LedgerClient,
        anchor: Arc<Anchor>,
        collector: &Member,
        stats: SharedStats,
    ) -> (Self, impl Future<Output = ()> + use<>) {
        let (sender, newest) = watch::channel(None);
        let task = follow(client, anchor, StateKey::quota(collector), stats, sender);
        (Self { newest, recorded: 0 }, task)
    }

    /// Counts bytes that this collector has just recorded.
    pub fn add(&mut self, bytes: u64) {
        self.recorded = self.recorded.saturating_add(bytes);
    }

    /// Estimates how many bytes of `quota` will be used once the spool's `backlog` (bytes) is on the ledger.
    pub fn used(&mut self, quota: u64, backlog: u64) -> u64 {
        let newest = self.newest.borrow_and_update();
        if newest.has_changed() {
            self.recorded = 0;
        }
        // No peer has proven the used quota yet.
        let Some(reading) = *newest else { return backlog };
        // The quota refills with block time, and this host's wall clock may be wrong. So add the time elapsed
        // since the proof to the block's time.
        let elapsed = i64::try_from(reading.arrived.elapsed().as_nanos()).unwrap_or(i64::MAX);
        let then = reading.block_time_nano;
        let used = reading.used.after(self.recorded.max(backlog), quota, then);
        used.at(quota, then.saturating_add(elapsed))
    }
}

/// Polls the peers in turn for the use of the quota. An idle collector does not poll.
async fn follow(
    client: LedgerClient,
    anchor: Arc<Anchor>,
    key: StateKey,
    stats: SharedStats,
    newest: watch::Sender<Option<Reading>>,
) {
    let mut taken_at_proof = None;
    for (_, peer) in each_in_turn(&client) {
        let taken = Some(stats.get().taken);
        if taken != taken_at_proof
            && let Some(reading) = read(&Verifier::new(peer, anchor.clone()), &key).await
            && newest.borrow().is_none_or(|known| known.block < reading.block)
        {
            taken_at_proof = taken;
            newest.send_replace(Some(reading));
        }
        sleep(ASK_EVERY).await;
    }
}

/// Reads the use of the quota from one peer. Returns `None` if the peer proves nothing in time.
async fn read(peer: &Verifier, key: &StateKey) -> Option<Reading> {
    let answer = timeout(TIMEOUT, peer.state_value(key)).await.ok()?;
    let (value, block) = answer
        .inspect_err(|error| tracing::debug!(%error, "a peer does not prove the use of the quota"))
        .ok()?;
    let used = value.map(|bytes| QuotaUse::decode(&bytes)).transpose().ok()?;
    Some(Reading {
        used: used.unwrap_or_default(),
        block: (epoch_of(peer.anchor(), &block.header), block.header.height),
        block_time_nano: block.header.time_nano,
        arrived: Instant::now(),
    })
}
