//! Detects at a start whether this peer's files were rolled back to an old copy.
//!
//! Each other peer reports the newest signature that it has seen from this peer's key. If that signature is
//! for a higher block than the signer file records, this peer halts. This is best effort: if no peer reveals
//! the rollback, the safety argument counts this peer as a faulty one
//! (docs/decisions/0020-safety-by-counting.md).

use super::Peers;
use std::sync::Arc;
use std::time::Duration;

/// Pause between two checks of how many peers have answered.
const TICK: Duration = Duration::from_millis(50);

/// Lets this peer sign and vote once a majority of the voters, counting this peer, has answered. Waiting
/// costs nothing, because no block can be ordered without a majority.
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
