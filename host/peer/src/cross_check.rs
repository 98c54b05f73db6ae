//! Before a peer executes a committed proposal, it asks the other peers whether they were told another one.
//!
//! Raft takes the leader's word for what is committed, and a block cannot be taken back. So each peer first publishes what
//! it is about to execute, and then asks. Of two peers that answer each other, at least one sees the other's proposal
//! (docs/decisions/0020-fork-disputes-and-recovery.md).

mod answer;
mod ask;
mod intentions;
mod relay;
mod relayed_blocks;
mod rival;
mod untrusted;

pub use answer::answer;
pub use ask::{ask_all, stay_in_touch};
pub use intentions::Intentions;
pub use relay::Relay;
pub use relayed_blocks::fetch_relayed;
pub use rival::Rival;
pub use untrusted::wait_for_trust;

use crate::catch_up::ordered_at;
use crate::evidence::{convict, signed_proposal};
use crate::links::{Link, Links};
use crate::node::{Executed, Node};
use e2l_consensus::Committed;
use e2l_execution::is_preparing;
use e2l_ledger::proof::Evidence;
use e2l_ledger::{Digest, ProposalHeader};
use intentions::Intention;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Most proposals that are checked at once.
const MAX_RUN: usize = 256;
/// How long a peer waits for another one to give way, before it gives way itself.
const STANDOFF: Duration = Duration::from_secs(2);
/// Pause before that peer is asked again.
const AGAIN: Duration = Duration::from_millis(50);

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
/// The question also covers the `upcoming` entries. So a distant peer adds latency, but does not limit throughput.
pub async fn cross_check(
    node: &Node,
    links: &Links,
    entries: &[Committed],
    upcoming: &[Committed],
) -> Option<Digest> {
    let newest = node.newest();
    let cleared = node
        .intentions
        .at(newest.header.height + 1)
        .filter(|next| node.intentions.is_cleared(&next.digest));
    // The chain stops by itself where the cleared proposals end.
    if cleared.is_some_and(|next| next.signed.statement.previous == newest.header.proposal) {
        return None;
    }
    let run = run_of(node, &newest, entries.iter().chain(upcoming));
    let first = run.first()?;
    let mut digests: Vec<Digest> = run.iter().map(|proposal| proposal.digest).collect();
    let asked = publish(node, links, &newest, &run);
    let began = Instant::now();
    loop {
        let mut verdict = Verdict::Go;
        for rival in ask_all(node, &asked, newest.header.height + 1, &digests).await {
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
                node.intentions.withdraw(newest.header.height);
                return Some(first.digest);
            }
        }
    }
}

/// The proposals that become the next blocks if they are valid. The run ends with one that may change the configuration: rivals of
/// later ones could not be judged yet.
fn run_of<'a>(
    node: &Node,
    newest: &Executed,
    entries: impl Iterator<Item = &'a Committed>,
) -> Vec<Arc<Intention>> {
    let mut run: Vec<Arc<Intention>> = Vec::new();
    for Committed {
        ordered, proposal, ..
    } in entries
    {
        let Some(outline) = proposal.as_ref().and_then(|bytes| node.proposals.outline(bytes)) else {
            continue;
        };
        let header = &outline.statement.header;
        let previous = run.last().map_or(newest.header.proposal, |below| below.digest);
        let height = newest.header.height + 1 + run.len() as u64;
        if (header.height, header.previous) != (height, previous)
            || ordered_at(&node.anchor, header) != *ordered
        {
            continue;
        }
        // An earlier proposal of the run may bring its leader's certificate. Then it is checked in the next run.
        let Ok(Some(signed)) = signed_proposal(node, &outline.statement) else {
            continue;
        };
        run.push(Arc::new(Intention {
            digest: header.digest(),
            signed,
        }));
        if outline.has_request || run.len() == MAX_RUN || is_preparing(&newest.view).unwrap_or(true) {
            break;
        }
    }
    run
}

/// The place in the run of the proposal that a rival contests; `None` unless an honest peer could execute the rival there.
fn place_of(node: &Node, rival: &Rival, newest: &Executed, run: &[Arc<Intention>]) -> Option<usize> {
    let place = run
        .iter()
        .position(|own| own.signed.statement.height == rival.header().height)?;
    let own = &run[place].signed.statement;
    let below = match place {
        0 => newest.ordered,
        _ => ordered_at(&node.anchor, &run[place - 1].signed.statement),
    };
    (rival.header() != own && rival.could_follow(node, own.previous, &below)).then_some(place)
}

/// Publishes the run, and returns the peers that must be asked about it.
///
/// While one leader goes on in its term, it and a follower need not ask each other: an honest leader signs one proposal for
/// each height. A peer that is told anything else asks everybody, and is then asked in return.
fn publish(node: &Node, links: &Links, newest: &Executed, run: &[Arc<Intention>]) -> Vec<Arc<Link>> {
    let leader = newest.ordered.leader;
    // A later leader may pass on this one's proposals, and after a restart this peer has forgotten who has asked it.
    let followed = node.standing.reached().get();
    let is_followed = (followed.term, followed.leader) == (newest.ordered.term, leader);
    let goes_on = is_followed
        && run.iter().all(|proposal| {
            let signed = ordered_at(&node.anchor, &proposal.signed.statement);
            (signed.term, signed.leader) == (newest.ordered.term, leader)
        });
    let is_own = node.me.raft_id() == Some(leader);
    node.intentions.publish(newest.header.height, run);
    let mut asked = links.all();
    asked.retain(|link| {
        let peer = link.peer.raft_id;
        let agrees = goes_on && (is_own || peer == leader);
        !agrees || node.intentions.has_asked_above(peer, newest.header.height)
    });
    asked
}

/// Decides who gives way, and keeps the two proposals as evidence if one leader has signed both in one term.
fn judge(node: &Node, own: &Intention, rival: &Rival) -> Verdict {
    if let Err(error) = convict(
        node,
        &Evidence::Proposals(own.signed.clone(), rival.proposal.clone()),
    ) {
        tracing::error!(%error, "evidence cannot be kept");
    }
    let rank = |header: &ProposalHeader| (header.term, header.digest());
    if !rival.is_executed && rank(&own.signed.statement) > rank(rival.header()) {
        return Verdict::Wait;
    }
    tracing::warn!("{rival}, and this peer was told another one");
    Verdict::Yield
}
