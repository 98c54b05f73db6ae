//! What peers know of each other's standing. A peer that has just been started asks: its own files may have been
//! lost or replaced by older ones, and only others can tell.

use crate::fetched::has_no_proof;
use crate::finality::Finality;
use crate::links::{Link, Links};
use crate::node::Node;
use crate::told_standing::place_of;
use crate::unfinal::SURPLUS;
use crate::votes_in::now_nano;
use bytes::Bytes;
use e2l_client::wire::StandingReply;
use e2l_consensus::{Participation, Place, RaftNode};
use e2l_ledger::{Canonical, Certificate, Digest, Signature, SignedStanding, SignedVote, Signer, Vote};
use e2l_store::StoreError;
use futures::future::join_all;
use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Pause before the others are asked again.
const PAUSE: Duration = Duration::from_millis(100);
/// Rounds after which the log says that this peer waits.
const ROUNDS_BETWEEN_NOTES: u64 = 100;
/// Most of this peer's own votes in an answer that are looked at: only the newest is kept.
const MAX_VOTES: usize = 1;

/// What another peer answered, checked as far as it can be.
#[derive(Debug)]
pub struct Standing {
    /// Actor of the peer.
    pub actor: String,
    /// Its final height: its word.
    pub final_height: u64,
    /// Votes that this peer has signed, as it heard them, each with the signing certificate.
    /// Call [`drop_retired`](crate::retired_keys::drop_retired) before you rely on them or on `own_standing`.
    pub own_votes: Vec<(Vote, Certificate)>,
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
    pub own_standing: Option<(Place, Certificate)>,
}

impl Standing {
    /// The certificates of this peer's signatures in the answer.
    pub fn certificates(&self) -> impl Iterator<Item = &Certificate> {
        let of_votes = self.own_votes.iter().map(|(_, certificate)| certificate);
        of_votes.chain(self.own_standing.iter().map(|(_, certificate)| certificate))
    }
}

/// Answers another actor's peer.
///
/// # Errors
/// The store cannot be read.
pub fn reply(
    node: &Node,
    raft: &RaftNode,
    (actor, raft_id): (&str, u64),
) -> Result<StandingReply, StoreError> {
    let (mut votes, mut certificates) = (Vec::new(), Vec::new());
    for (voter, vote) in node.store.newest_votes() {
        if voter == actor
            && let Some(certificate) = node.endorsers.get(&vote.signature.certificate)?
        {
            votes.push(vote.encode().into());
            certificates.push(certificate.der().to_vec().into());
        }
    }
    let (mut raft_standing, mut raft_certificate) = (Bytes::new(), Bytes::new());
    if let Some((told, bytes)) = node.standing.heard_of(raft_id)
        && let Some(certificate) = node.endorsers.get(&told.signature.certificate)?
    {
        (raft_standing, raft_certificate) = (bytes, certificate.der().to_vec().into());
    }
    let reach = raft.reach();
    Ok(StandingReply {
        final_height: node.with_finality(Finality::final_height),
        votes,
        certificates,
        term: reach.term,
        leads: raft.leadership().borrow().is_leader(),
        last: reach.last,
        rejoining: raft.participation() == Participation::Following,
        voting: raft.participation() == Participation::Voting,
        raft_standing,
        raft_certificate,
    })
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
    let votes = reply.votes.iter().zip(&reply.certificates).take(MAX_VOTES);
    Some(Standing {
        actor: link.actor.clone(),
        final_height: reply.final_height,
        own_votes: votes
            .filter_map(|(vote, der)| own_vote(node, vote, der))
            .collect(),
        term: reply.term,
        leads: reply.leads,
        last: reply.last,
        rejoining: reply.rejoining,
        voting: reply.voting,
        own_standing: own_standing(node, &reply.raft_standing, &reply.raft_certificate),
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

/// The most executed blocks that can be without a proof. Each leader can leave a run of them unendorsed.
pub fn most_unproven(node: &Node) -> u64 {
    let config = node.config();
    (config.limits.max_unfinal_blocks + SURPLUS).saturating_mul(config.voters().count() as u64)
}

/// Lowers the final heights of peers that cannot prove their last blocks to this peer's height. Call it after fetching their blocks.
///
/// Endorsements of different heights make a block final without a proof. That proof may need this peer's next endorsement, so it must not wait for it.
pub async fn lower_to_proven(node: &Node, links: &Links, answers: &mut [Standing]) {
    let height = node.newest().header.height;
    // A peer that is further ahead only lacks an old proof, and confirms nothing.
    let near = height + 1..=height.saturating_add(most_unproven(node));
    for answer in answers
        .iter_mut()
        .filter(|answer| near.contains(&answer.final_height))
    {
        if let Some(link) = links.of_actor(&answer.actor)
            && has_no_proof(&link, height + 1).await
        {
            answer.final_height = height;
        }
    }
}

/// A vote that bears this peer's own signature; anything else says nothing about this peer.
fn own_vote(node: &Node, vote: &[u8], der: &[u8]) -> Option<(Vote, Certificate)> {
    let certificate = Certificate::parse(der).ok()?;
    let SignedVote { vote, signature } = SignedVote::decode(vote).ok()?;
    let is_mine =
        *vote.network() == node.network && has_signed(node, &vote.digest(), &signature, &certificate);
    is_mine.then_some((vote, certificate))
}

/// How far this peer has said it is in ordering, if it has signed that itself, with the Raft id that it has now.
fn own_standing(node: &Node, told: &[u8], der: &[u8]) -> Option<(Place, Certificate)> {
    let certificate = Certificate::parse(der).ok()?;
    let told = SignedStanding::decode(told).ok()?;
    // No clock gives a higher generation. The bound grows, so a thief of the key cannot use up all generations.
    let highest = (1_u64 << 63).saturating_add_signed(now_nano());
    let is_mine = told.standing.network == node.network
        && told.standing.generation <= highest
        && Some(told.standing.raft_id) == node.me.raft_id()
        && has_signed(node, &told.standing.digest(), &told.signature, &certificate);
    is_mine.then_some((place_of(&told), certificate))
}

/// Whether this peer has signed something, with the key that it has now or had before.
fn has_signed(node: &Node, digest: &Digest, signature: &Signature, certificate: &Certificate) -> bool {
    certificate.member() == node.me.member()
        && (certificate.digest() == node.me.signer().certificate().digest() || was_trusted(node, certificate))
        && node.signatures.verify(digest, signature, certificate).is_ok()
}

/// Whether a certificate is one that this peer may have signed with, as far as is known: it may have another one since,
/// from another authority. What a revoked key has signed may be by others' hands, and says nothing.
fn was_trusted(node: &Node, certificate: &Certificate) -> bool {
    let revoked = node.anchor.newest().revokes(certificate);
    let mut epochs = node.anchor.trust_epochs().into_iter();
    !revoked && epochs.any(|epoch| certificate.check_issued(&epoch.config).is_ok())
}

/// Answers that, with this peer itself, make a majority of the voters.
pub fn majority_of_others(node: &Node) -> usize {
    node.config().voters().count() / 2
}
