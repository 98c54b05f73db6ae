//! What a collector follows while it runs: the network's configuration, and its own certificate.

use crate::clock::now_nano;
use crate::saved_changes::SavedChanges;
use e2l_client::LedgerClient;
use e2l_identity::{CurrentIdentity, IdentitySource};
use e2l_ledger::proof::Anchor;
use e2l_reader::learn_changes;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::Notify;
use tokio::time::sleep;

/// Between two questions for changes of the configuration. With the time until an open connection is looked at anew, a
/// revoked peer is left within 5 s.
const ASK_EVERY: Duration = Duration::from_secs(3);
/// Least time between two searches for peers that have moved. Each opens a connection to every known address.
const SEARCH_PAUSE: Duration = Duration::from_secs(30);

/// Learns the changes of the configuration, verifies each, and saves them for the next start. It never returns.
pub async fn follow_configuration(client: LedgerClient, anchor: Arc<Anchor>, mut saved: SavedChanges) {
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
    tokio::join!(save, search, ask_in_turn(&client, &anchor, &unanswered));
}

/// Asks one peer after the other for changes, because one alone might keep a change to itself.
async fn ask_in_turn(client: &LedgerClient, anchor: &Anchor, unanswered: &Notify) {
    loop {
        for peer in client.peers() {
            if let Some(one) = client.only(&peer.actor)
                && let Err(error) = learn_changes(&one, anchor).await
            {
                tracing::debug!(peer = %peer.actor, %error, "it does not say how the configuration has changed");
                unanswered.notify_one();
            }
            sleep(ASK_EVERY).await;
        }
    }
}

/// Takes every new certificate that fits, and has `client` connect with it.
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
