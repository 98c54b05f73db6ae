//! Drops envelopes whose certificates expire while they wait in the pool.
//!
//! A block would refuse them, and charge their bytes to the leader's quota. An actor issues its own certificates, so it could use up that quota.

use crate::forwarder::refuse;
use crate::node::Node;
use crate::pool::Pooled;
use crate::votes_in::now_nano;
use e2l_client::refusal;
use e2l_client::wire::refusal::Reason;
use e2l_ledger::Envelope;
use std::collections::HashSet;
use std::sync::Arc;
use std::time::Duration;

/// How often the pool is searched.
const TICK: Duration = Duration::from_secs(1);

/// Runs until the process ends. Followers need it: no block tells them what the leader has dropped.
pub async fn drop_expired(node: Arc<Node>) {
    loop {
        tokio::time::sleep(TICK).await;
        let time_nano = now_nano().max(node.newest().header.time_nano);
        for pooled in node.pool.waiting(|pooled| has_expired(pooled, time_nano)) {
            send_back(&node, &pooled);
        }
    }
}

/// Drops envelopes whose certificates have expired at the block's time. The same collector's later batches are dropped too.
pub fn without_expired(node: &Node, mut cut: Vec<Pooled>, time_nano: i64) -> Vec<Pooled> {
    let mut interrupted = HashSet::new();
    cut.retain(|pooled| {
        let sender = pooled.envelope.sender();
        if !has_expired(pooled, time_nano) {
            return !interrupted.contains(sender);
        }
        if matches!(*pooled.envelope, Envelope::Batch(_)) {
            interrupted.insert(sender.clone());
        }
        send_back(node, pooled);
        false
    });
    cut
}

fn has_expired(pooled: &Pooled, time_nano: i64) -> bool {
    time_nano.div_euclid(1_000_000_000) > pooled.certificate.not_after()
}

fn send_back(node: &Node, pooled: &Pooled) {
    let why = "its certificate expired while it waited: send it again with a new one";
    refuse(node, pooled, &refusal(Reason::Unavailable, why));
}
