//! Tells another peer this peer's votes and evidence, and hears its votes: one task per link.

use super::Peers;
use super::link::{Announcements, Link};
use super::outlook::OwnOutlook;
use super::votes::{take_own_vote, take_votes};
use crate::chain::{Chain, KEPT, final_header};
use bytes::Bytes;
use e2l_ledger::Canonical;
use e2l_transport::wire::{AnnounceReply, AnnounceRequest};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;
use tonic::Status;

/// How often a peer says that it is there when it has nothing to say.
const IDLE: Duration = Duration::from_secs(1);
/// How long a peer that does not answer is left alone.
const RETRY: Duration = Duration::from_millis(150);
/// Most votes in the first message after a failure, about 3 KB. The number doubles with each answer. A backlog that is too large for
/// the line would otherwise be sent again and again.
const FIRST_VOTES: usize = 16;

/// Runs until the process ends.
pub async fn announce(peers: Arc<Peers>, link: Arc<Link>, outlook: OwnOutlook) {
    let chain = &peers.chain;
    let outbox = chain.agreement.outbox();
    // The height of the last vote that was sent, and how many pieces of evidence were.
    let (mut sent_votes, mut sent_evidence) = (0, 0);
    let (mut line, mut most_votes) = (None, FIRST_VOTES);
    let mut connection = link.connection();
    loop {
        // The line of an old certificate ends when that expires.
        if connection.has_changed().unwrap_or(false) {
            connection.mark_unchanged();
            line = None;
        }
        let (heights, mut votes): (Vec<_>, Vec<_>) = outbox.above(sent_votes, most_votes).into_iter().unzip();
        votes.extend(awaited_certificate(&peers, &link));
        let evidence = peers.evidence_pool.book.get(sent_evidence);
        let has_evidence = evidence.is_some();
        let request = AnnounceRequest {
            votes,
            applied_height: chain.newest().header.height,
            final_height: chain.agreement.final_height(),
            evidence: Vec::from_iter(evidence),
            outlook: Some(outlook()),
        };
        let asked = Instant::now();
        match say(chain, &mut line, &link, request).await {
            Ok(reply) => {
                peers
                    .clocks
                    .on_answer(&link.actor, reply.clock_nano, asked, Instant::now());
                sent_votes = heights.last().copied().unwrap_or(sent_votes);
                most_votes = KEPT.min(2 * most_votes);
                sent_evidence += usize::from(has_evidence);
                hear(&peers, &link, &reply);
                // New votes and further evidence go out at once.
                if !has_evidence {
                    let _ = tokio::time::timeout(IDLE, outbox.wait_above(sent_votes)).await;
                }
            }
            Err(status) => {
                tracing::debug!(peer = %link.actor, status = %status.message(), "no link");
                peers.heard.on_link(&link.actor, None, peers.process.now_nano());
                (line, most_votes) = (None, FIRST_VOTES);
                tokio::time::sleep(RETRY).await;
            }
        }
    }
}

/// The votes of a change's quorum certificate, if the other peer has executed that block and waits at the barrier.
///
/// It could fetch them only from the old voters, at their old addresses. The change may have taken those away.
fn awaited_certificate(peers: &Peers, link: &Link) -> Vec<Bytes> {
    let chain = &peers.chain;
    let (applied, last_final) = peers.heard.heights(&link.actor);
    let waits = last_final < applied
        && applied <= chain.agreement.final_height()
        && chain.anchor.version_at(applied + 1).from == applied + 1;
    let proof = waits.then(|| final_header(chain, applied).ok()).flatten();
    let votes = proof.map(|proof| proof.votes(&chain.anchor.signers_at(applied)));
    votes
        .into_iter()
        .flatten()
        .map(|(_, vote)| vote.encode().into())
        .collect()
}

async fn say(
    chain: &Chain,
    line: &mut Option<Announcements>,
    link: &Link,
    request: AnnounceRequest,
) -> Result<AnnounceReply, Status> {
    let line = match line {
        Some(line) => line,
        None => line.insert(link.announcements().await?),
    };
    line.announce(request, chain.sharing_peers()).await
}

/// What it says comes first: with the link up it counts as one that is heard.
fn hear(peers: &Peers, link: &Link, reply: &AnnounceReply) {
    // An honest answer has one vote at most. Verifying more would occupy a thread that all links share.
    let votes = reply.votes.get(..1).unwrap_or_default();
    if let Err(why) = take_votes(peers, votes) {
        tracing::warn!(peer = %link.actor, %why, "votes in an answer are not acceptable");
    }
    take_own_vote(&peers.chain, &reply.callers_vote);
    peers
        .heard
        .on_outlook(&link.actor, reply.outlook, peers.process.now_nano());
    let heights = (reply.applied_height, reply.final_height);
    peers
        .heard
        .on_link(&link.actor, Some(heights), peers.process.now_nano());
}
