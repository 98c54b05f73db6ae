//! Tells another peer this peer's votes and evidence, hears its votes, and compares the two chains: one task per link.

use crate::link::{Announcements, Link};
use crate::node::Node;
use crate::outlook::outlook;
use crate::standpoint::{compare_standpoint, height_to_compare, standpoint};
use crate::vote_log::{KEPT, REPEATED};
use crate::votes_in::take_votes;
use bytes::Bytes;
use e2l_client::wire::{AnnounceReply, AnnounceRequest};
use e2l_consensus::Leadership;
use e2l_store::StoreError;
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::sync::watch;
use tonic::Status;

/// How often a peer says that it is there when it has nothing to say. Well below the time after which a
/// silent peer is suspected.
const IDLE: Duration = Duration::from_millis(300);
/// How long a peer that does not answer is left alone. Short: when a partition heals, the two must compare their chains
/// before either makes more final.
const RETRY: Duration = Duration::from_millis(150);
/// How often chains are compared while the other's votes have not shown that they are the same.
const COMPARE: Duration = Duration::from_millis(250);
/// How often chains are compared again at the same height. A comparison takes over 1 KB each way, and a peer that lags needs its line.
const COMPARE_AGAIN: Duration = Duration::from_secs(2);
/// Most votes in the first message after a failure, about 3 KB. The number doubles with each answer. A backlog that is too large for
/// the line would otherwise be sent again and again.
const FIRST_VOTES: usize = 16;

/// What one peer has been told, and when its chain was compared.
#[derive(Default)]
struct Told {
    votes: u64,
    /// Height that it has executed, by its own word.
    applied: u64,
    /// When the chains were last compared, and the newest height that both peers had then.
    compared: Option<(Instant, u64)>,
}

/// Runs until the process ends.
pub async fn announce(node: Arc<Node>, link: Arc<Link>, leadership: watch::Receiver<Leadership>) {
    let mut newest = node.votes.watch();
    let (mut told, mut queue) = (Told::default(), node.evidence.queue());
    let (mut line, mut most_votes) = (None, FIRST_VOTES);
    let mut connection = link.connection();
    loop {
        // The line of an old certificate ends when that expires.
        if connection.has_changed().unwrap_or(false) {
            connection.mark_unchanged();
            line = None;
        }
        let news = node.votes.since(told.votes, most_votes);
        let (passed_on, evidence) = node.evidence.due(&queue, Instant::now()).unzip();
        let mut request = AnnounceRequest {
            certificate: match news.votes.is_empty() {
                true => Bytes::new(),
                false => news.certificate,
            },
            votes: news.votes,
            applied_height: node.newest().header.height,
            final_height: node.finalized().map_or(0, |finalized| finalized.at.header.height),
            evidence: Vec::from_iter(evidence),
            outlook: Some(outlook(&node, &leadership.borrow())),
            ..AnnounceRequest::default()
        };
        ask_to_compare(&node, &link, &mut told, &mut request);
        let asked = Instant::now();
        match say(&node, &mut line, &link, request).await {
            Ok(reply) => {
                node.clocks
                    .on_answer(&link.actor, reply.clock_nano, asked, Instant::now());
                told.votes = news.last;
                most_votes = KEPT.min(2 * most_votes);
                if let Some(index) = passed_on {
                    queue.sent(index, asked.elapsed(), Instant::now());
                }
                told.applied = reply.applied_height;
                hear(&node, &link, &reply);
                // New votes and further evidence go out at once.
                if node.votes.since(told.votes, 1).votes.is_empty() && passed_on.is_none() {
                    let _ = tokio::time::timeout(IDLE, newest.changed()).await;
                }
            }
            Err(status) => {
                tracing::debug!(peer = %link.actor, status = %status.message(), "no link");
                node.on_link(&link.actor, false);
                told.compared = None;
                (line, most_votes) = (None, FIRST_VOTES);
                tokio::time::sleep(RETRY).await;
            }
        }
    }
}

async fn say(
    node: &Node,
    line: &mut Option<Announcements>,
    link: &Link,
    request: AnnounceRequest,
) -> Result<AnnounceReply, Status> {
    let line = match line {
        Some(line) => line,
        None => line.insert(link.announcements().await?),
    };
    line.announce(request, node.sharing_peers()).await
}

/// Adds a comparison of the chains to the request, if one is due.
fn ask_to_compare(node: &Node, link: &Link, told: &mut Told, request: &mut AnnounceRequest) {
    let common = told.applied.min(request.applied_height);
    let pause = |height| if height == common { COMPARE_AGAIN } else { COMPARE };
    if told
        .compared
        .is_some_and(|(at, height)| at.elapsed() < pause(height))
    {
        return;
    }
    told.compared = Some((Instant::now(), common));
    request.compare_height = height_to_compare(node, &link.actor);
    if request.compare_height > 0 {
        request.standpoint = standpoint(node, told.applied).unwrap_or_else(|error| {
            tracing::warn!(%error, "this peer cannot say how it stands");
            None
        });
    }
}

/// What it says comes first: with the link up it counts as one that is heard.
fn hear(node: &Node, link: &Link, reply: &AnnounceReply) {
    let compared: Result<(), StoreError> = match &reply.standpoint {
        Some(theirs) => compare_standpoint(node, &link.actor, theirs),
        None => Ok(()),
    };
    if let Err(error) = compared {
        tracing::warn!(peer = %link.actor, %error, "its chain cannot be compared with this peer's");
    }
    // An honest answer has at most `REPEATED` votes. Verifying more would occupy a thread that all links share.
    let votes = reply.votes.get(..REPEATED).unwrap_or(&reply.votes);
    if let Err(why) = take_votes(node, &link.actor, &reply.certificate, votes) {
        tracing::warn!(peer = %link.actor, %why, "votes in an answer are not acceptable");
    }
    node.heard_peers.on_outlook(&link.actor, reply.outlook);
    node.on_claim(&link.actor, reply.applied_height);
    node.on_link(&link.actor, true);
}
