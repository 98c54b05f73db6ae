//! What peers know of each other's standing. A peer that has just been started asks: its own files may have been
//! lost or replaced by older ones, and only others can tell.

use crate::links::{Link, Links};
use crate::node::Node;
use crate::told_standing::place_of;
use e2l_client::wire::StandingReply;
use e2l_consensus::{Participation, Place, RaftNode};
use e2l_ledger::{Canonical, SignedStanding, SignedVote, Vote};
use futures::future::join_all;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Pause before the others are asked again.
const PAUSE: Duration = Duration::from_millis(100);
/// Rounds after which the log says that this peer waits.
const ROUNDS_BETWEEN_NOTES: u64 = 100;

/// What another peer answered, checked as far as it can be.
#[derive(Debug)]
pub struct Standing {
    /// Actor of the peer.
    pub actor: String,
    /// Its final height: its word.
    pub final_height: u64,
    /// The newest vote of this peer's key that it has heard.
    pub own_vote: Option<Vote>,
    /// Its term.
    pub term: u64,
    /// Whether it leads.
    pub leads: bool,
    /// Last index of its log.
    pub last: u64,
    /// Whether it is on its way back.
    pub rejoining: bool,
    /// Whether it votes.
    pub voting: bool,
    /// How far this peer has told it that it is in ordering: proven by this peer's own signature.
    pub own_standing: Option<Place>,
}

/// Answers another actor's peer.
pub fn reply(node: &Node, raft: &RaftNode, (actor, raft_id): (&str, u64)) -> StandingReply {
    let vote = node
        .store
        .newest_votes()
        .into_iter()
        .find(|(voter, _)| voter == actor);
    let reach = raft.reach();
    StandingReply {
        final_height: node.agreement.final_height(),
        vote: vote.map(|(_, vote)| vote.encode().into()).unwrap_or_default(),
        term: reach.term,
        leads: raft.leadership().borrow().is_leader(),
        last: reach.last,
        rejoining: raft.participation() == Participation::Following,
        voting: raft.participation() == Participation::Voting,
        raft_standing: node.standing.heard_of(raft_id).unwrap_or_default(),
    }
}

/// Asks all other peers at once; those that do not answer are left out.
pub async fn ask_all(node: &Node, links: &Links) -> Vec<Standing> {
    let answers = join_all(links.all().into_iter().map(|link| ask(node, link))).await;
    answers.into_iter().flatten().collect()
}

async fn ask(node: &Node, link: Arc<Link>) -> Option<Standing> {
    let reply = match link.standing().await {
        Ok(reply) => reply,
        Err(status) => {
            tracing::debug!(peer = %link.actor, status = %status.message(), "it does not say where it stands");
            return None;
        }
    };
    Some(Standing {
        actor: link.actor.clone(),
        final_height: reply.final_height,
        own_vote: own_vote(node, &reply.vote),
        term: reply.term,
        leads: reply.leads,
        last: reply.last,
        rejoining: reply.rejoining,
        voting: reply.voting,
        own_standing: own_standing(node, &reply.raft_standing),
    })
}

/// Asks all other peers again and again, until each has answered once, or `patience` is over and a majority has: a single
/// liar must not be the only one who is heard. Returns the newest answer of each.
pub async fn ask_until(node: &Node, links: &Links, patience: Duration) -> Vec<Standing> {
    let began = Instant::now();
    let mut heard: BTreeMap<String, Standing> = BTreeMap::new();
    for round in 1_u64.. {
        for answer in ask_all(node, links).await {
            heard.insert(answer.actor.clone(), answer);
        }
        let all = are_all_heard(links, |actor| heard.contains_key(actor));
        if all || (began.elapsed() >= patience && heard.len() >= majority_of_others(node)) {
            break;
        }
        if round.is_multiple_of(ROUNDS_BETWEEN_NOTES) {
            tracing::warn!(
                answered = heard.len(),
                "waiting for the other peers to say where they stand. If they have moved or left, name a present one with `moved` in peer.toml"
            );
        }
        tokio::time::sleep(PAUSE).await;
    }
    heard.into_values().collect()
}

/// Whether all other current voters have answered. Answers of former voters do not count.
pub fn are_all_heard(links: &Links, is_heard: impl Fn(&str) -> bool) -> bool {
    links.all().iter().filter(|link| is_heard(&link.actor)).count() >= links.count()
}

/// A vote that bears this peer's own signature; anything else says nothing about this peer.
fn own_vote(node: &Node, bytes: &[u8]) -> Option<Vote> {
    let signed = SignedVote::decode(bytes).ok()?;
    let is_mine = signed.vote.network == node.network && signed.key == node.agreement.key().public_key();
    (is_mine && signed.is_authentic()).then_some(signed.vote)
}

/// How far this peer has said it is in ordering, if it has signed that itself, with the Raft id that it has now.
fn own_standing(node: &Node, bytes: &[u8]) -> Option<Place> {
    let (told, key) = (
        SignedStanding::decode(bytes).ok()?,
        node.agreement.key().public_key(),
    );
    let is_mine = told.standing.network == node.network
        && Some(told.standing.raft_id) == node.me.raft_id()
        && key.verifies(&told.standing.digest(), &told.signature);
    is_mine.then_some(place_of(&told))
}

/// Answers that, with this peer itself, make a majority of the voters.
pub fn majority_of_others(node: &Node) -> usize {
    node.config().voters().count() / 2
}
