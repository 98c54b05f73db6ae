//! Before a peer executes a committed proposal, it asks the other peers whether they were told another one.
//!
//! Raft takes the leader's word for what is committed, and a block cannot be taken back. So each peer first publishes what
//! it is about to execute, and then asks. Of two peers that answer each other, at least one sees the other's proposal
//! (docs/decisions/0041-the-ledger-has-the-last-word.md).

mod answer;
mod intentions;
mod rival;

pub use answer::answer;
pub use intentions::Intentions;
pub use rival::Rival;

use crate::catch_up::ordered_at;
use crate::evidence::{convict, signed_proposal};
use crate::finality::SUSPECT_AFTER;
use crate::links::{Link, Links};
use crate::node::{Executed, Node};
use bytes::Bytes;
use e2l_client::wire::CrossCheckRequest;
use e2l_consensus::Committed;
use e2l_execution::is_preparing;
use e2l_ledger::proof::Evidence;
use e2l_ledger::{Digest, ProposalHeader, SignedProposal};
use futures::future::join_all;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Most proposals that are checked at once.
const MAX_RUN: usize = 256;
/// How long a peer waits for another one to give way, before it gives way itself.
const STANDOFF: Duration = Duration::from_secs(2);
/// Pause before that peer is asked again.
const AGAIN: Duration = Duration::from_millis(50);
/// How often a peer that did not answer is tried again.
const RECALL: Duration = Duration::from_millis(250);

/// What one round of questions has shown, from the best to the worst.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Verdict {
    /// The first proposal may be executed.
    Go,
    /// Another peer has a rival, and is the one to give way.
    Wait,
    /// This peer gives way.
    Yield,
}

/// Asks the other peers about the proposals among `entries` that continue the chain, and clears them in this peer's
/// [`Intentions`]. Returns the digest of the next proposal if it must not be executed.
///
/// The same question covers the `upcoming` entries, so a distant peer delays blocks and does not limit their rate.
pub async fn cross_check(
    node: &Node,
    links: &Links,
    entries: &[Committed],
    upcoming: &[Committed],
) -> Option<Digest> {
    let newest = node.newest();
    let next = run_of(node, &newest, entries.iter());
    if next
        .iter()
        .all(|proposal| node.intentions.is_cleared(&proposal.header.digest()))
    {
        return None;
    }
    let run = if upcoming.is_empty() {
        next
    } else {
        run_of(node, &newest, entries.iter().chain(upcoming))
    };
    let first = run.first()?;
    let mut digests: Vec<Digest> = run.iter().map(|proposal| proposal.header.digest()).collect();
    let asked = publish(node, links, &newest, &run);
    let began = Instant::now();
    loop {
        let mut verdict = Verdict::Go;
        for rival in ask_all(node, &asked, first.header.height, &digests).await {
            match place_of(node, &rival, &newest, &run) {
                Some(0) => verdict = verdict.max(judge(node, first, &rival)),
                // The proposals below it are not contested.
                Some(place) => digests.truncate(place),
                None => {}
            }
        }
        match verdict {
            Verdict::Go => {
                node.intentions.clear(digests);
                return None;
            }
            Verdict::Wait if began.elapsed() < STANDOFF => tokio::time::sleep(AGAIN).await,
            Verdict::Wait | Verdict::Yield => {
                node.intentions.withdraw();
                return Some(first.header.digest());
            }
        }
    }
}

/// The proposals that become the next blocks if they are valid, without their envelopes. The run ends with one that may change
/// the configuration: rivals of later ones could not be judged yet.
fn run_of<'a>(
    node: &Node,
    newest: &Executed,
    entries: impl Iterator<Item = &'a Committed>,
) -> Vec<SignedProposal> {
    let (mut height, mut previous) = (newest.header.height, newest.header.proposal);
    let mut run = Vec::new();
    for Committed {
        ordered, proposal, ..
    } in entries
    {
        let Some(outline) = proposal.as_ref().and_then(|bytes| node.proposals.outline(bytes)) else {
            continue;
        };
        let header = &outline.statement.header;
        let is_in_place = (header.term, header.raft_index) == (ordered.term, ordered.index);
        if !is_in_place || (header.height, header.previous) != (height + 1, previous) {
            continue;
        }
        (height, previous) = (header.height, header.digest());
        run.push(outline.statement);
        if outline.has_request || run.len() == MAX_RUN || is_preparing(&newest.view).unwrap_or(true) {
            break;
        }
    }
    run
}

/// The place in the run of the proposal that a rival contests; `None` unless an honest peer could execute the rival there.
fn place_of(node: &Node, rival: &Rival, newest: &Executed, run: &[SignedProposal]) -> Option<usize> {
    let place = run
        .iter()
        .position(|own| own.header.height == rival.header().height)?;
    let own = &run[place].header;
    let below = match place {
        0 => newest.ordered,
        _ => ordered_at(&node.anchor, &run[place - 1].header),
    };
    (rival.header() != own && rival.could_follow(node, own.previous, &below)).then_some(place)
}

/// Publishes the run, and returns the peers that must be asked about it.
///
/// While one leader goes on in its term, it and a follower need not ask each other: an honest leader signs one proposal for
/// each height. A peer that is told anything else asks everybody, and is then asked in return.
fn publish(node: &Node, links: &Links, newest: &Executed, run: &[SignedProposal]) -> Vec<Arc<Link>> {
    let leader = newest.ordered.leader;
    let goes_on = run.iter().all(|proposal| {
        let signed = ordered_at(&node.anchor, &proposal.header);
        (signed.term, signed.leader) == (newest.ordered.term, leader)
    });
    let is_own = node.me.raft_id() == Some(leader);
    node.intentions.publish(run);
    let mut asked = links.all();
    asked.retain(|link| {
        let peer = link.peer.raft_id;
        let agrees = goes_on && (is_own || peer == leader);
        !agrees || node.intentions.has_asked_above(peer, newest.header.height)
    });
    asked
}

/// Asks these peers at once, except those that did not answer last time, and returns the rivals that they name. Without
/// `proposals` it asks what they have executed at that height.
pub async fn ask_all(node: &Node, links: &[Arc<Link>], height: u64, proposals: &[Digest]) -> Vec<Rival> {
    let request = CrossCheckRequest {
        height,
        proposals: proposals
            .iter()
            .map(|digest| Bytes::copy_from_slice(&digest.0))
            .collect(),
    };
    let answering = links
        .iter()
        .filter(|link| !node.intentions.is_silent(link.peer.raft_id));
    let answers = join_all(answering.map(|link| ask(node, link, request.clone()))).await;
    answers.into_iter().flatten().collect()
}

async fn ask(node: &Node, link: &Link, request: CrossCheckRequest) -> Option<Rival> {
    let reply = link.cross_check(request, SUSPECT_AFTER).await;
    node.intentions.on_answer(link.peer.raft_id, reply.is_ok());
    Rival::of(link, &reply.ok()?)
}

/// Decides who gives way, and keeps the two proposals as evidence if one leader has signed both in one term.
fn judge(node: &Node, own: &SignedProposal, rival: &Rival) -> Verdict {
    let kept = signed_proposal(node, own).and_then(|signed| {
        signed.map_or(Ok(()), |own| {
            convict(node, &Evidence::Proposals(own, rival.proposal.clone()))
        })
    });
    if let Err(error) = kept {
        tracing::error!(%error, "evidence cannot be kept");
    }
    let rank = |header: &ProposalHeader| (header.term, header.digest());
    if !rival.is_executed && rank(&own.header) > rank(rival.header()) {
        return Verdict::Wait;
    }
    tracing::warn!("{rival}, and this peer was told another one");
    Verdict::Yield
}

/// Finds out when a silent peer answers again, so that no block has to wait for that. Runs until the process ends.
pub async fn recall_silent(node: Arc<Node>, links: Arc<Links>) {
    loop {
        tokio::time::sleep(RECALL).await;
        let links = links.all();
        let silent = links
            .iter()
            .filter(|link| node.intentions.is_silent(link.peer.raft_id));
        join_all(silent.map(|link| ask(&node, link, CrossCheckRequest::default()))).await;
    }
}
