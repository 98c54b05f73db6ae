//! Ends a dispute about what was ordered when one actor stands alone with its story: otherwise one false acknowledgement would stop finality on all
//! peers until their operators have looked (docs/decisions/0020-fork-disputes-and-recovery.md).
//!
//! A story that two honest peers were told has signatures of others on both sides. So this peer asks the other one which votes it has heard. Those
//! who have signed something else there, too, are not counted on this peer's side. That lasts until the other peer is on this chain itself.

use crate::absence::Absence;
use crate::endorsement_history::{Endorsed, EndorsementHistory};
use crate::finality::{Disputed, Divergence, Finality};
use crate::finalizing_votes::highest_endorsements;
use crate::links::Links;
use crate::node::Node;
use crate::retired_keys::is_retired;
use crate::vote_list::VoteList;
use e2l_client::wire::FetchProposalRequest;
use e2l_ledger::proof::Signed;
use e2l_ledger::{Certificate, Role, Vote};
use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::{Duration, Instant};
use tokio::task::spawn_blocking;

/// How long this peer must have held an endorsement during a dispute, before that helps to end it.
/// Also how long the other peer must have been away, before the dispute can end without its answer.
const PATIENCE: Duration = Duration::from_secs(20);
/// How often it looks.
const TICK: Duration = Duration::from_secs(1);
/// How long this peer waits until it has executed what the other has heard votes about.
const EXECUTES_WITHIN: Duration = Duration::from_secs(5);
/// How long an acknowledgement counts after the other peer has last shown it. That peer may be restarting, or it is the liar and has gone.
/// After a crash an honest peer may have acknowledged a block that it has not executed. It never endorses one, so endorsements do not lapse.
const REMEMBERED: Duration = Duration::from_secs(30);
/// How often an actor that was found alone is asked again.
const REVIEW: Duration = Duration::from_secs(5);
/// For how many heights what the other says about proposals stops nothing more. Twice as many each time.
const HEIGHTS: u64 = 1000;
/// How often that doubles.
const MOST_DOUBLINGS: u32 = 20;

/// What is known of a dispute since this process has seen it.
struct Watched {
    /// The actor with the other story.
    actor: String,
    /// The height that was disputed first.
    first_height: u64,
    history: EndorsementHistory,
    /// Failed questions about the disputed height.
    at_dispute: Absence,
    /// Failed questions about a change of voters below it. A lagging peer can answer only these.
    at_era_end: Absence,
    /// The lowest vote for the other story, and when the other peer last showed it. By actor, and by whether it is an endorsement.
    two_faced: BTreeMap<(String, bool), (Signed<Vote>, Instant)>,
}

/// Runs until the process ends.
pub async fn end_lone_disputes(node: Arc<Node>, links: Arc<Links>) {
    let mut watched: BTreeMap<String, Watched> = BTreeMap::new();
    let mut ended: BTreeMap<String, u32> = BTreeMap::new();
    let mut ticks = tokio::time::interval(TICK);
    ticks.set_missed_tick_behavior(tokio::time::MissedTickBehavior::Delay);
    let mut reviewed = Instant::now();
    loop {
        ticks.tick().await;
        if watched.is_empty() && reviewed.elapsed() >= REVIEW {
            watched = reopen_forks(&node, &links).await;
            reviewed = Instant::now();
        }
        let disputes = open_disputes(&node);
        watched.retain(|actor, _| disputes.contains_key(actor));
        for (actor, dispute) in disputes {
            let watched = watched
                .entry(actor.clone())
                .or_insert_with(|| Watched::new(&dispute));
            if !watched.can_end(&node, &links, &dispute).await {
                continue;
            }
            let times = ended.entry(actor.clone()).or_default();
            let heights = HEIGHTS << *times;
            *times = (*times + 1).min(MOST_DOUBLINGS);
            if let Err(error) = node.go_on_without(&actor, heights) {
                tracing::error!(%error, actor, "that a dispute has ended cannot be noted");
            }
        }
    }
}

/// Opens ended disputes again if the other peer now shows that it was not alone. It may have been out of reach before.
async fn reopen_forks(node: &Arc<Node>, links: &Links) -> BTreeMap<String, Watched> {
    let mut reopened = BTreeMap::new();
    let ended = node.ended_lone_disputes().into_iter();
    for dispute in ended.filter(|dispute| node.heard_peers.is_linked(&dispute.actor)) {
        let Some(mut heard) = heard_by(node, links, &dispute.actor, dispute.height).await else {
            continue;
        };
        if is_on_this_chain(node, &dispute, &heard).await {
            continue;
        }
        // A liar can get honest peers' acknowledgements of abandoned blocks, and their votes above this peer's height. Those prove no fork.
        heard.retain(|vote| is_endorsement(vote) && node.own_at(vote.statement.height()).is_some());
        let mut watched = Watched::new(&dispute);
        watched.learn(node, heard).await;
        if watched.has_company()
            && !watched
                .is_alone(node, dispute.height, &endorsed(node).await)
                .await
        {
            reopened.insert(dispute.actor.clone(), watched);
            node.reopen_dispute(dispute);
        }
    }
    reopened
}

/// The disputes about proposals, one for each actor.
fn open_disputes(node: &Node) -> BTreeMap<String, Divergence> {
    node.with_finality(|finality| {
        let disputes = finality
            .disputes()
            .filter(|found| found.what == Disputed::Proposal);
        disputes
            .map(|found| (found.actor.clone(), found.clone()))
            .collect()
    })
}

impl Watched {
    fn new(dispute: &Divergence) -> Self {
        Self {
            actor: dispute.actor.clone(),
            first_height: dispute.height,
            history: EndorsementHistory::new(PATIENCE),
            at_dispute: Absence::new(PATIENCE),
            at_era_end: Absence::new(PATIENCE),
            two_faced: BTreeMap::new(),
        }
    }

    /// Asks the other peer again, and returns whether the dispute can end. If not, a change of voters below it may still be released.
    async fn can_end(&mut self, node: &Arc<Node>, links: &Links, dispute: &Divergence) -> bool {
        // Read before asking, so that the other peer's answer is newer than every endorsement that counts.
        let endorsed = endorsed(node).await;
        let held = self.history.advance(Instant::now(), endorsed);
        let answered = self.ask(node, links, dispute, dispute.height).await;
        if self.at_dispute.may_judge(Instant::now(), answered)
            && let Some(held) = &held
            && self.is_alone(node, dispute.height, held).await
        {
            return true;
        }
        // The disputed height may need a new voter, and that voter waits until the block that admits it is final.
        let era_end = node.with_finality(Finality::era_end);
        if era_end < dispute.height {
            let answered = self.ask(node, links, dispute, era_end).await;
            let may_judge = self.at_era_end.may_judge(Instant::now(), answered);
            let is_alone = match &held {
                Some(held) if may_judge => self.is_alone(node, era_end, held).await,
                _ => false,
            };
            node.release(&self.actor, is_alone.then_some(era_end));
        }
        false
    }

    /// Asks the other peer which votes it has heard about a height. Returns whether it has answered.
    async fn ask(&mut self, node: &Arc<Node>, links: &Links, dispute: &Divergence, height: u64) -> bool {
        let heard = heard_by(node, links, &self.actor, height).await;
        let (answered, heard) = (heard.is_some(), heard.unwrap_or_default());
        match is_on_this_chain(node, dispute, &heard).await {
            true => self.two_faced.clear(),
            false => self.learn(node, heard).await,
        }
        answered
    }

    /// Adds the votes that the other peer has heard. All are judged anew, because a vote above this peer's chain may fit it later.
    async fn learn(&mut self, node: &Arc<Node>, heard: Vec<Signed<Vote>>) {
        let newest = heard.iter().map(|vote| vote.statement.height()).max();
        let began = Instant::now();
        wait_for_height(node, newest.unwrap_or(0)).await;
        let kept = self
            .two_faced
            .values()
            .filter(|(vote, shown)| is_endorsement(vote) || shown.elapsed() < REMEMBERED);
        let mut votes: Vec<_> = kept
            .cloned()
            .chain(heard.into_iter().map(|vote| (vote, began)))
            .collect();
        // Of each actor and kind the last one is kept. A liar must not replace a real contradiction with a higher vote that fits later.
        votes.sort_by_key(|(vote, _)| Reverse(vote.statement.height()));
        let node = node.clone();
        let judge = move |(vote, shown)| {
            Some((
                (contradictor(&node, &vote)?, is_endorsement(&vote)),
                (vote, shown),
            ))
        };
        // It fails only when the process ends.
        if let Ok(judged) = spawn_blocking(move || votes.into_iter().filter_map(judge).collect()).await {
            self.two_faced = judged;
        }
    }

    /// Whether a third actor has signed the other story.
    fn has_company(&self) -> bool {
        self.two_faced.keys().any(|(actor, _)| *actor != self.actor)
    }

    /// Whether so many are on this peer's side, and there alone, that the height can be final without the other actor.
    /// An actor counts only if it was on this side in `endorsed` already.
    async fn is_alone(&self, node: &Arc<Node>, height: u64, endorsed: &Endorsed) -> bool {
        let node = node.clone();
        // A liar must not prolong the dispute by moving it to newer blocks.
        let needed = height.min(self.first_height);
        let supporters = endorsed.iter().filter(|(_, highest)| **highest >= needed);
        let mut supporters = BTreeSet::from_iter(supporters.map(|(actor, _)| actor.clone()));
        for (actor, _) in self.two_faced.keys() {
            supporters.remove(actor);
        }
        // The chains may have split above the disputed height, where the other actor's earlier endorsement says nothing.
        if self.has_company() {
            supporters.remove(&self.actor);
        }
        // After an outage even the voters of this peer's final height may be gone.
        let mut heights = BTreeSet::from_iter(supporters.iter().map(|actor| endorsed[actor]));
        let judged = spawn_blocking(move || {
            // The liar chooses the height, and its voters may be gone. An endorsement of a later height covers it too.
            let final_height = node.with_finality(Finality::final_height);
            heights.extend([height, final_height, final_height.saturating_add(1)]);
            heights
                .into_iter()
                .any(|later| later >= height && has_quorum(&node, later, &supporters))
        });
        // It fails only when the process ends.
        judged.await.unwrap_or(false)
    }
}

/// Whether the other peer's own newest endorsement in `heard` fits this peer's chain, at the disputed height or above.
///
/// That peer then has no other chain, so the votes that it has heard prove no fork. Any liar can send it a false one.
/// If that peer lies about its endorsement, it could as well have shown no votes.
async fn is_on_this_chain(node: &Node, dispute: &Divergence, heard: &[Signed<Vote>]) -> bool {
    let is_own = |vote: &&Signed<Vote>| {
        Certificate::parse(&vote.certificate).is_ok_and(|signer| signer.member().actor == dispute.actor)
    };
    let own = heard.iter().filter(|vote| is_endorsement(vote)).filter(is_own);
    let newest = own.map(|vote| &vote.statement).max_by_key(|vote| vote.height());
    let Some(newest) = newest.filter(|vote| vote.height() >= dispute.height) else {
        return false;
    };
    wait_for_height(node, newest.height()).await;
    node.fits_chain(newest)
}

/// Waits until this peer has executed a height, for at most [`EXECUTES_WITHIN`].
async fn wait_for_height(node: &Node, height: u64) {
    let began = Instant::now();
    while node.newest().header.height < height && began.elapsed() < EXECUTES_WITHIN {
        tokio::time::sleep(EXECUTES_WITHIN / 50).await;
    }
}

fn is_endorsement(vote: &Signed<Vote>) -> bool {
    matches!(vote.statement, Vote::Endorsement(_))
}

/// How far each actor has endorsed this peer's chain. Above the sealed height, only the endorsements count that this peer shows to others.
async fn endorsed(node: &Arc<Node>) -> Endorsed {
    let node = node.clone();
    let read = spawn_blocking(move || {
        let (mut endorsed, sealed) =
            node.with_finality(|finality| (finality.highest_endorsed(), finality.sealed_height()));
        let others = endorsed
            .iter_mut()
            .filter(|(actor, _)| **actor != node.me.member().actor);
        others.for_each(|(_, height)| *height = sealed.min(*height));
        // What cannot be read is damage, and is repaired elsewhere.
        for (actor, vote) in highest_endorsements(&node).unwrap_or_default() {
            let highest = endorsed.entry(actor).or_default();
            *highest = vote.vote.height().max(*highest);
        }
        endorsed
    });
    // It fails only when the process ends.
    read.await.unwrap_or_default()
}

/// Whether enough of these actors have endorsed this peer's block at a height.
fn has_quorum(node: &Node, height: u64, supporters: &BTreeSet<String>) -> bool {
    let (agree, voters, required) = node.with_finality(|finality| {
        (
            finality.endorsed_by(height),
            finality.voters(height),
            finality.required(height),
        )
    });
    let agree: BTreeSet<String> = agree.into_iter().chain(stored_endorsers(node, height)).collect();
    let only_here = agree
        .iter()
        .filter(|actor| supporters.contains(*actor) && !node.evidence.convicts_peer_of(actor));
    // Where all must endorse, all the others are enough to end the dispute. They can then remove the actor.
    let all_others = voters.saturating_sub(1).max(voters / 2 + 1);
    only_here.count() >= all_others.min(required)
}

/// The voters of a height whose stored endorsement of it, or of a later one, fits this peer's chain. Finality does not count some of
/// these until a change below is final, and that change may wait for the dispute.
fn stored_endorsers(node: &Node, height: u64) -> Vec<String> {
    let config = node.anchor.config_at(height);
    let fits = |vote: &Vote| match vote {
        Vote::Endorsement(vote) if vote.height >= height => node
            .own_at(vote.height)
            .is_some_and(|own| own.header == vote.header),
        _ => false,
    };
    // What cannot be read is damage, and is repaired elsewhere.
    let stored = node.store.votes(height).unwrap_or_default().into_iter();
    stored
        .chain(node.store.newest_votes())
        .filter(|(actor, vote)| config.voters().any(|(voter, _)| voter.name == *actor) && fits(&vote.vote))
        .map(|(actor, _)| actor)
        .collect()
}

/// Votes that the other actor's peer has heard. `None` if it does not answer, or if its answer is malformed.
///
/// The link waits while bytes arrive, for about 35 s at most. A shorter limit would let a liar hide a fork by padding its votes.
async fn heard_by(node: &Node, links: &Links, actor: &str, height: u64) -> Option<Vec<Signed<Vote>>> {
    let link = links.all().into_iter().find(|link| link.actor == actor)?;
    let request = FetchProposalRequest {
        height,
        votes: Vec::new(),
    };
    let reply = link.fetch_proposal(request, 1).await.ok()?;
    VoteList::of(node).decode(&reply.votes).ok()
}

/// The actor whose peer has signed a vote that does not fit this peer's chain. What lies above it does not fit either: it might be of the other one.
fn contradictor(node: &Node, vote: &Signed<Vote>) -> Option<String> {
    let certificate = Certificate::parse(&vote.certificate).ok()?;
    let (signer, said) = (certificate.member(), &vote.statement);
    // A replacement or a revocation may be on only one of the chains, even if it is final. So any name counts, and any key that is not retired.
    let is_other = !node.fits_chain(said)
        && *said.network() == node.network
        && signer.role == Role::Peer
        && node
            .anchor
            .trust_epochs()
            .iter()
            .any(|epoch| certificate.check_issued(&epoch.config).is_ok())
        && !is_retired(node, &certificate)
        && node
            .signatures
            .verify(&said.digest(), &vote.signature, &certificate)
            .is_ok();
    is_other.then(|| signer.actor.clone())
}
