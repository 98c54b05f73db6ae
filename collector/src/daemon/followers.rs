//! Background tasks that follow the network's configuration, the sealing of batches, and the collector's own
//! certificate.

use super::saved_changes::SavedChanges;
use crate::base::clock::now_nano;
use crate::base::peers::{each_in_turn, epoch_of};
use crate::submit::Progress;
use e2l_client::{LedgerClient, Verifier};
use e2l_identity::{CurrentIdentity, IdentitySource};
use e2l_ledger::Member;
use e2l_ledger::proof::Anchor;
use e2l_reader::learn_changes;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::{Notify, mpsc};
use tokio::time::sleep;

/// Interval between two polls for configuration changes. Together with the periodic check of open
/// connections, it makes the collector leave a revoked peer within 5 s.
const ASK_EVERY: Duration = Duration::from_secs(3);
/// Least time between two searches for peers that have moved. Each opens a connection to every known address.
const SEARCH_PAUSE: Duration = Duration::from_secs(30);
/// Interval between two polls for a sealed block. Rare polls suffice: a sealed block covers all earlier
/// batches, and the spool keeps those for days anyway.
const SEAL_EVERY: Duration = Duration::from_secs(600);

/// Fetches and verifies configuration changes, saves them for the next start, and notifies `progress` of
/// each. Never returns.
pub async fn follow_configuration(
    client: LedgerClient,
    anchor: Arc<Anchor>,
    mut saved: SavedChanges,
    progress: mpsc::WeakUnboundedSender<Progress>,
) {
    let unanswered = Notify::new();
    let save = async {
        loop {
            saved.update(&anchor);
            sleep(ASK_EVERY).await;
        }
    };
    // A peer that does not answer may have moved.
    let search = async {
        loop {
            unanswered.notified().await;
            client.find_peers().await;
            sleep(SEARCH_PAUSE).await;
        }
    };
    let ask = async {
        for (actor, peer) in each_in_turn(&client) {
            let known = anchor.newest_from();
            if let Err(error) = learn_changes(&peer, &anchor).await {
                tracing::debug!(peer = %actor, %error, "cannot fetch configuration changes from this peer");
                unanswered.notify_one();
            }
            if let Some(progress) = progress.upgrade().filter(|_| anchor.newest_from() != known) {
                // This fails only when the collector stops.
                let _ = progress.send(Progress::Configured);
            }
            sleep(ASK_EVERY).await;
        }
    };
    tokio::join!(save, search, ask);
}

/// Tells the pipeline which batches are sealed. The submitter's proofs show only that a batch is final,
/// because they arrive before the slowest voter has endorsed the block.
pub async fn follow_seals(
    client: LedgerClient,
    anchor: Arc<Anchor>,
    sender: Member,
    progress: mpsc::WeakUnboundedSender<Progress>,
) {
    for (_, peer) in each_in_turn(&client) {
        if let Ok((head, Some(block))) = Verifier::new(peer, anchor.clone()).sender_head_at(&sender).await
            && block.is_sealed()
            && let Some(progress) = progress.upgrade()
        {
            // This fails only when the collector stops.
            let _ = progress.send(Progress::Sealed(head, epoch_of(&anchor, &block.header)));
        }
        sleep(SEAL_EVERY).await;
    }
}

/// Adopts each valid new certificate from `source`, and makes `client` reconnect with it.
pub async fn rotate(
    client: LedgerClient,
    identity: Arc<CurrentIdentity>,
    anchor: Arc<Anchor>,
    source: IdentitySource,
) {
    let take = |candidate| {
        let judged = identity.judge(candidate, &anchor.newest(), now_nano());
        if let Some(successor) = judged.map_err(|error| error.to_string())? {
            identity.publish(successor);
            client.renew();
        }
        Ok(())
    };
    source.follow(take).await;
}
