//! Asks the other peers, and decides how long each is waited for.
//!
//! A long wait lets a liar slow the others down. A short one lets a lying leader split peers that are merely slow.

use super::Rival;
use super::relay::answer_relayed;
use super::untrusted::is_not_trusted_yet;
use crate::finality::SUSPECT_AFTER;
use crate::links::Link;
use crate::node::Node;
use bytes::Bytes;
use e2l_client::wire::{CrossCheckReply, CrossCheckRequest, RelayedAnswer, RelayedQuestion};
use e2l_ledger::Digest;
use futures::future::join_all;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Longest wait for a peer whose link is up. For any other it is [`SUSPECT_AFTER`].
const LINKED: Duration = Duration::from_secs(3);
/// Longest wait for a peer that has named another proposal for one of the heights, and for a peer's first answer after a start. That
/// answer needs a new connection, and this peer has not heard yet what the other has signed.
const LONGEST: Duration = Duration::from_secs(15);
/// How often it is looked whether a peer is still worth waiting for.
const LOOK: Duration = Duration::from_millis(100);
/// How often a peer that did not answer is tried again.
const RECALL: Duration = Duration::from_millis(250);
/// How often an empty question keeps the connection for cross-checks open.
const RECONNECT: Duration = Duration::from_secs(1);

/// Asks these peers at once, and returns the rivals that they name. Without `proposals` it asks what they have executed at that
/// height. A peer that did not answer last time is left out, unless it has named another proposal.
pub async fn ask_all(node: &Node, links: &[Arc<Link>], height: u64, proposals: &[Digest]) -> Vec<Rival> {
    let worth_asking = |link: &&Arc<Link>| {
        !node.intentions.is_silent(link.peer.raft_id) || dissents(node, link, height, proposals)
    };
    let answers = links
        .iter()
        .filter(worth_asking)
        .map(|link| ask(node, link, height, proposals));
    join_all(answers).await.into_iter().flatten().collect()
}

/// Whether a peer has acknowledged another proposal for one of the heights, or has asked about one.
fn dissents(node: &Node, link: &Link, height: u64, proposals: &[Digest]) -> bool {
    node.intentions
        .has_asked_about_rival(link.peer.raft_id, height, proposals)
        || node.with_finality(|finality| {
            (height..)
                .zip(proposals)
                .any(|(height, own)| finality.announces_rival(&link.actor, height, own))
        })
}

/// Whether calls get through in at least one direction.
fn is_connected(node: &Node, link: &Link) -> bool {
    node.heard_peers.is_linked(&link.actor) || node.relay.is_one_way(link.peer.raft_id, Instant::now())
}

/// Asks one peer, even a silent one.
pub(super) async fn ask(node: &Node, link: &Link, height: u64, proposals: &[Digest]) -> Option<Rival> {
    let request = CrossCheckRequest {
        height,
        proposals: proposals
            .iter()
            .map(|digest| Bytes::copy_from_slice(&digest.0))
            .collect(),
        answer: None,
    };
    let question = RelayedQuestion {
        height,
        proposals: request.proposals.clone(),
        ..RelayedQuestion::default()
    };
    let relayed = node.relay.offer(link.peer.raft_id, question);
    let given_up = async {
        // The wait is counted in steps. If this peer's own threads stall, that time does not count against the other peer.
        let (mut waited, mut looked) = (Duration::ZERO, Duration::ZERO);
        while waited < SUSPECT_AFTER
            || (waited < LINKED && is_connected(node, link))
            || dissents(node, link, height, proposals)
        {
            tokio::time::sleep(LOOK).await;
            looked += LOOK;
            if !node.intentions.is_new(link.peer.raft_id) {
                waited += LOOK;
            } else if looked == LINKED && proposals.is_empty() {
                tracing::warn!(peer = %link.actor, "no answer since this peer started: blocks wait for it for up to {LONGEST:?}");
            }
        }
    };
    let answered = async {
        loop {
            let reply = link.cross_check(request.clone(), LONGEST).await;
            node.relay.on_outgoing(link.peer.raft_id, reply.is_ok());
            match reply {
                // A flood can make connections fail. A peer that is down and has named another proposal may merely be restarting.
                Err(_)
                    if !link.target().is_down()
                        || is_connected(node, link)
                        || dissents(node, link, height, proposals) =>
                {
                    tokio::time::sleep(LOOK).await
                }
                reply => return reply.ok(),
            }
        }
    };
    // A peer that refuses this one's certificate is not silent. It gets the full wait once the certificate is trusted.
    let may_be_refused = node.intentions.is_new(link.peer.raft_id) && is_not_trusted_yet(node);
    let began = Instant::now();
    let reply = tokio::select! {
        biased;
        reply = tokio::time::timeout(LONGEST, answered) => reply.ok().flatten(),
        Ok(RelayedAnswer { rival, executed, .. }) = relayed => Some(CrossCheckReply { rival, executed, question: None }),
        () = given_up => None,
    };
    if began.elapsed() > LINKED + SUSPECT_AFTER && dissents(node, link, height, proposals) {
        tracing::warn!(peer = %link.actor, height, "a peer has named another block, and has kept this one waiting for its answer");
        if reply.is_none() {
            node.intentions.forget_questions(link.peer.raft_id);
        }
    }
    if reply.is_some() || !may_be_refused {
        node.intentions.on_answer(link.peer.raft_id, reply.is_some());
    }
    Rival::of(link, &reply?)
}

/// Asks one peer empty questions until the process ends. So no block has to wait for a handshake, or to find out that a silent peer
/// answers again.
pub async fn stay_in_touch(node: Arc<Node>, link: Arc<Link>) {
    let recall = async {
        loop {
            if node.intentions.is_silent(link.peer.raft_id) || node.intentions.is_new(link.peer.raft_id) {
                ask(&node, &link, 0, &[]).await;
            }
            tokio::time::sleep(RECALL).await;
        }
    };
    let keep_open = async {
        loop {
            // A failure here does not make the peer silent: a block would then skip it without any wait.
            answer_relayed(&node, &link).await;
            tokio::time::sleep(RECONNECT).await;
        }
    };
    tokio::join!(recall, keep_open);
}
