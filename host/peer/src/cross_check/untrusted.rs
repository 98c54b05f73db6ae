//! A peer may be started with a certificate that is not trusted yet. Honest peers then refuse its cross-checks, and a lying leader could fork it.
//!
//! The peer cannot simply wait for trust, because the next block may approve its authority. So it goes on if every other voter answers.

use super::ask::ask;
use crate::chain::ChainError;
use crate::chain_thread::ChainThread;
use crate::join::fetch_new;
use crate::links::Links;
use crate::node::Node;
use crate::rotation::needs_new_key;
use crate::votes_in::now_nano;
use e2l_ledger::Signer;
use futures::future::join_all;
use std::sync::Arc;
use std::time::Duration;

/// Pause between two rounds of questions.
const PAUSE: Duration = Duration::from_millis(250);
/// Cause of the alarm that blocks wait for trust.
const UNTRUSTED: &str = "not trusted yet";

/// Whether this peer's certificate is not valid yet, or is from an authority that no final block has approved.
pub(super) fn is_not_trusted_yet(node: &Node) -> bool {
    let (signer, now) = (node.me.signer(), now_nano());
    node.deciding()
        .first()
        .is_some_and(|config| signer.certificate().check(config, now).is_err())
        && !needs_new_key(node, now)
}

/// The actor of a voter that has not answered, if this peer's certificate is not trusted yet.
fn awaited_actor(node: &Node, links: &Links) -> Option<String> {
    let mut voters = links.all().into_iter();
    let silent = voters.find(|link| !node.intentions.has_answered(link.peer.raft_id))?;
    is_not_trusted_yet(node).then(|| silent.actor.clone())
}

/// Waits while this peer's certificate is not trusted yet and some voter does not answer. Call it before a cross-check.
/// Final blocks are fetched meanwhile, because one of them may approve the authority.
///
/// # Errors
/// The store or the engine failed.
pub async fn wait_for_trust(node: &Arc<Node>, links: &Links, chain: &ChainThread) -> Result<(), ChainError> {
    while let Some(actor) = awaited_actor(node, links) {
        let alarm = format!(
            "this peer's certificate is not trusted yet, and the peer of {actor} does not answer: blocks wait; check this host's \
             clock, or run `e2l cert renew` with an approved authority"
        );
        node.alarms.tell(UNTRUSTED, alarm);
        fetch_new(node, links, chain).await?;
        // Nothing else asks while Raft replays its log at the start.
        join_all(links.all().iter().map(|link| ask(node, link, 0, &[]))).await;
        tokio::time::sleep(PAUSE).await;
    }
    node.alarms.end(UNTRUSTED);
    Ok(())
}
