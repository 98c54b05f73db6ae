//! Checks at a start whether this peer's files are an old copy.
//!
//! Each other peer shows the newest signature of this key that it has. One above the signer file halts this peer. This is best effort:
//! a rollback that nobody shows counts as one faulty peer (docs/decisions/0020-safety-by-counting.md).

use crate::block_time::other_voters;
use crate::node::Node;
use std::sync::Arc;
use std::time::Duration;

/// Pause between two looks at who has answered.
const TICK: Duration = Duration::from_millis(50);

/// Lets this peer sign and vote when it has heard a majority of the voters, itself included. Without them nothing is ordered anyway.
pub async fn check_own_files(node: Arc<Node>) {
    let answered = || {
        let config = node.config();
        other_voters(&node, &config)
            .filter(|actor| node.heard_peers.is_linked(actor))
            .count()
    };
    while answered() < node.majority_of_others() {
        tokio::time::sleep(TICK).await;
    }
    let signed = tokio::task::spawn_blocking(move || {
        node.agreement.release();
        if let Err(error) = node.sign() {
            node.stopping.demand(error.to_string());
        }
    });
    // It is cut off only when the process ends.
    let _ = signed.await;
}
