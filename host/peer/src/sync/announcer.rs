//! The client side of `Announce`: sends this peer's votes and evidence to another peer, and handles the
//! replies. One task runs per link.

use super::Peers;
use super::links::{Announcements, Link};
use super::reported_leader::OwnOutlook;
use super::votes::{take_own_vote, take_votes};
use crate::chain::{Chain, MAX_OUTBOX_VOTES, final_header};
use bytes::Bytes;
use e2l_ledger::Canonical;
use e2l_transport::wire::{AnnounceReply, AnnounceRequest};
use std::sync::Arc;
use std::time::Duration;
use tokio::time::Instant;
use tonic::Status;

/// Interval of keep-alive announcements when there is nothing new.
const IDLE: Duration = Duration::from_secs(1);
/// Pause before a peer that has not answered is called again.
const RETRY: Duration = Duration::from_millis(150);
/// Most votes in the first message after a failure, about 3 KB. The limit doubles with each reply. Without
/// it, a backlog that is too large for a slow link would time out and be resent for ever.
const FIRST_VOTES: usize = 16;

/// Announces to the peer behind `link` until the process ends.
pub async fn announce(peers: Arc<Peers>, link: Arc<Link>, outlook: OwnOutlook) {
    let chain = &peers.chain;
    let outbox = chain.agreement.outbox();
    // The height of the last vote that was sent, and the number of pieces of evidence sent.
    let (mut sent_votes, mut sent_evidence) = (0, 0);
    let (mut stream, mut most_votes) = (None, FIRST_VOTES);
    let mut connection = link.connection();
    loop {
        // After a certificate renewal, switch to the new connection. The old connection ends when the old
        // certificate expires.
        if connection.has_changed().unwrap_or(false) {
            connection.mark_unchanged();
            stream = None;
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
        match send(chain, &mut stream, &link, request).await {
            Ok(reply) => {
                peers
                    .clocks
                    .on_answer(&link.actor, reply.clock_nano, asked, Instant::now());
                sent_votes = heights.last().copied().unwrap_or(sent_votes);
                most_votes = MAX_OUTBOX_VOTES.min(2 * most_votes);
                sent_evidence += usize::from(has_evidence);
                handle_reply(&peers, &link, &reply);
                // New votes and further evidence go out at once.
                if !has_evidence {
                    let _ = tokio::time::timeout(IDLE, outbox.wait_above(sent_votes)).await;
                }
            }
            Err(status) => {
                tracing::debug!(peer = %link.actor, status = %status.message(), "no link");
                peers
                    .contacts
                    .on_link(&link.actor, None, peers.process.now_nano());
                (stream, most_votes) = (None, FIRST_VOTES);
                tokio::time::sleep(RETRY).await;
            }
        }
    }
}

/// Returns the votes of a configuration change's quorum certificate, if the other peer has executed that
/// block and waits for it to become final.
///
/// The other peer may be unable to fetch these votes. It would ask the old voters at their old addresses, and
/// the change may have removed those.
fn awaited_certificate(peers: &Peers, link: &Link) -> Vec<Bytes> {
    let chain = &peers.chain;
    let (applied, last_final) = peers.contacts.heights(&link.actor);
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

async fn send(
    chain: &Chain,
    stream: &mut Option<Announcements>,
    link: &Link,
    request: AnnounceRequest,
) -> Result<AnnounceReply, Status> {
    let stream = match stream {
        Some(stream) => stream,
        None => stream.insert(link.announcements().await?),
    };
    stream.announce(request, chain.sharing_peers()).await
}

/// Handles a reply. The link is marked as up only at the end.
/// [`check_for_rollback`](super::check_for_rollback) lets this peer sign once enough links are up, and the
/// reply's votes must be counted before that.
fn handle_reply(peers: &Peers, link: &Link, reply: &AnnounceReply) {
    // An honest reply has at most one vote. Verifying more would occupy a thread that all links share.
    let votes = reply.votes.get(..1).unwrap_or_default();
    if let Err(why) = take_votes(peers, votes) {
        tracing::warn!(peer = %link.actor, %why, "votes in an answer are not acceptable");
    }
    take_own_vote(&peers.chain, &reply.callers_vote);
    peers
        .contacts
        .on_outlook(&link.actor, reply.outlook, peers.process.now_nano());
    let heights = (reply.applied_height, reply.final_height);
    peers
        .contacts
        .on_link(&link.actor, Some(heights), peers.process.now_nano());
}
