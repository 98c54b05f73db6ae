//! Detects at a start whether this peer's files were rolled back to an old copy.
//!
//! Each other peer reports the newest signature that it has of this peer's key. A signature above the signer
//! file halts this peer. This is best effort: a rollback that nobody reveals counts as one faulty peer
//! (docs/decisions/0020-safety-by-counting.md).

use super::Peers;
use std::sync::Arc;
use std::time::Duration;

/// Pause between two checks of how many peers have answered.
const TICK: Duration = Duration::from_millis(50);

/// Lets this peer sign and vote once a majority of the voters, itself included, has answered. Without a
/// majority nothing is ordered anyway.
pub async fn check_for_rollback(peers: Arc<Peers>) {
    let answered = || {
        let config = peers.chain.config();
        peers
            .chain
            .other_voters(&config)
            .filter(|actor| peers.contacts.is_linked(actor))
            .count()
    };
    while answered() < peers.chain.majority_of_others() {
        tokio::time::sleep(TICK).await;
    }
    let owned = peers.clone();
    let signed = peers.process.blocking(move || {
        owned.chain.agreement.release();
        if let Err(error) = owned.chain.sign() {
            owned.process.shutdown.request(error.to_string());
        }
    });
    // The job fails only when the process ends.
    let _ = signed.await;
}
