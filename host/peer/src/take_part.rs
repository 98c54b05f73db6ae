//! When a peer that was started may take part in ordering. Its Raft log and vote are promises to the others: if it
//! may have lost any of them, it follows without voting until it holds again all that was committed with its help
//! (docs/decisions/0020-safety-by-counting.md).

use crate::alarms::Cause;
use crate::incident::Incident;
use crate::links::Links;
use crate::lost_data::Marks;
use crate::node::Node;
use crate::standing::{Standing, are_all_heard, ask_all, ask_until, majority_of_others};
use crate::votes_in::now_nano;
use e2l_consensus::{ConsensusError, Participation, RaftNode};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Pause before the others are asked again.
const PAUSE: Duration = Duration::from_millis(100);
/// How long all the others are waited for at a start; then a majority is enough. Longer than an answer may take, and short
/// enough for a network in which one peer is down.
const PATIENCE: Duration = Duration::from_secs(3);
/// Pause before those that were not heard are asked again.
const LATE_PAUSE: Duration = Duration::from_secs(1);

/// Pause before a founder looks again whether others vote, and how often it does.
const FOUNDING_PAUSE: Duration = Duration::from_millis(20);
const FOUNDING_TRIES: usize = 100;

/// Checks whether this peer has lost promises, and lets it vote. Returns when it votes and has heard all the others.
/// It does not wait long for a silent peer, but checks that peer's answer when it comes.
///
/// After an accepted loss, most peers may have gone back to older copies. This peer then waits for all others, because any of them may have the newest copy.
///
/// # Errors
/// The log or the ledger cannot be written.
pub async fn take_part(
    node: Arc<Node>,
    raft: Arc<RaftNode>,
    links: Arc<Links>,
    marks: &Marks<'_>,
) -> anyhow::Result<()> {
    let accepts_loss = marks.is_accepting_loss()?;
    let answers = match accepts_loss {
        true => wait_for_newest_copy(&node, &links).await,
        false => ask_until(&node, &links, PATIENCE).await,
    };
    if compare(&node, &raft, &answers)? || raft.is_rejoining()? || accepts_loss {
        follow_until_whole(&node, &raft, &links, accepts_loss).await?;
        begin_generation(&raft, &answers)?;
    }
    raft.participate(Participation::Voting)?;
    if accepts_loss {
        marks.note_recovered()?;
    }
    wait_for_voters(&node, &raft, &links).await;
    raft.initialize().await?;
    Ok(hear_the_late(&node, &raft, &links, &answers).await?)
}

/// Ends the recovery of a peer without a vote, once it has the voters' blocks. Returns early if those blocks give it a vote.
///
/// # Errors
/// The data directory cannot be read or written.
pub async fn recover_without_vote(node: &Node, links: &Links, marks: &Marks<'_>) -> anyhow::Result<()> {
    while !node.is_voter() && marks.is_accepting_loss()? {
        let answers = ask_all(node, links).await;
        // On a busy ledger, this peer needs a moment to reach the heights in the answers.
        tokio::time::sleep(LATE_PAUSE).await;
        if answers.len() >= links.count() && has_their_blocks(node, &answers) && !node.is_voter() {
            marks.note_recovered()?;
        }
    }
    Ok(())
}

/// Makes the promises of all earlier logs obsolete. A liar could otherwise show one at each start, and make it look like another loss.
///
/// The clock covers lost logs that no answer shows. If it was wrong, such a log's promise causes one more recovery.
fn begin_generation(raft: &RaftNode, answers: &[Standing]) -> Result<(), ConsensusError> {
    let shown = answers.iter().flat_map(|answer| &answer.own_standing);
    let now = u64::try_from(now_nano()).unwrap_or(0);
    raft.begin_generation(shown.map(|told| told.generation).fold(now, u64::max))
}

/// Remembers what others show that this peer has signed; says whether it has lost anything.
fn compare(node: &Node, raft: &RaftNode, answers: &[Standing]) -> Result<bool, ConsensusError> {
    let lost = what_is_lost(node, raft, answers);
    for vote in answers.iter().flat_map(|answer| &answer.own_vote) {
        node.agreement.remember_signed(vote)?;
    }
    if let Some(why) = &lost {
        note_loss(node, why)?;
    }
    Ok(lost.is_some())
}

/// The others that had not answered when this peer began to vote: the one that did may be the liar.
async fn hear_the_late(
    node: &Node,
    raft: &RaftNode,
    links: &Links,
    answers: &[Standing],
) -> Result<(), ConsensusError> {
    let mut heard: BTreeSet<String> = answers.iter().map(|answer| answer.actor.clone()).collect();
    while !are_all_heard(links, |actor| heard.contains(actor)) {
        tokio::time::sleep(LATE_PAUSE).await;
        let late = ask_all(node, links).await;
        let late: Vec<Standing> = late
            .into_iter()
            .filter(|answer| heard.insert(answer.actor.clone()))
            .collect();
        if compare(node, raft, &late)? {
            follow_until_whole(node, raft, links, false).await?;
            begin_generation(raft, &late)?;
            raft.participate(Participation::Voting)?;
        }
    }
    Ok(())
}

/// Waits a little for others that vote: a group that is founded before has its first election in vain, and waits for
/// the next.
async fn wait_for_voters(node: &Node, raft: &RaftNode, links: &Links) {
    if raft.reach().last > 0 {
        return;
    }
    for _ in 0..FOUNDING_TRIES {
        let answers = ask_all(node, links).await;
        if answers.iter().filter(|answer| answer.voting).count() >= majority_of_others(node) {
            return;
        }
        tokio::time::sleep(FOUNDING_PAUSE).await;
    }
}

/// What others show that this peer has said and does not know of.
fn what_is_lost(node: &Node, raft: &RaftNode, answers: &[Standing]) -> Option<String> {
    // Read after the answers came: what this peer knows only grows.
    let (signed, place) = (node.agreement.signed(), raft.place());
    for answer in answers {
        if let Some(vote) = answer.own_vote
            && signed.is_none_or(|(signed, _)| signed.height < vote.height)
        {
            return Some(format!(
                "the peer of {} has this peer's signature for height {}, which is unknown here",
                answer.actor, vote.height
            ));
        }
        let Some(told) = answer.own_standing.filter(|told| *told > place) else {
            continue;
        };
        return Some(match told.generation > place.generation {
            true => format!(
                "the peer of {} has this peer's signature from after a recovery that its Raft log does not know",
                answer.actor
            ),
            false => format!(
                "this peer has told the peer of {} that it is in term {} and holds the Raft log up to entry {}: here it is in term {} and \
                 ends at entry {}",
                answer.actor, told.term, told.entry, place.term, place.entry
            ),
        });
    }
    None
}

/// Raises the alarm and records the incident that this peer has lost promises.
///
/// # Errors
/// The store cannot be written.
pub fn note_loss(node: &Node, why: &str) -> Result<(), ConsensusError> {
    let now = now_nano();
    node.alarms.raise(
        Cause::Rejoining,
        not_voting(&format!(
            ": its files are older than what it has said, because {why}"
        )),
    );
    let incident = Incident::at_start("Raft log", why.to_owned(), now);
    Ok(incident.save(&node.store, &format!("{now:020}-raft"))?)
}

/// What the operator is told meanwhile; the incident that stays says what was lost.
fn not_voting(why: &str) -> String {
    format!("this peer does not vote until it has caught up and heard every other voting peer{why}")
}

/// Appends and executes without voting until all the others have answered since this peer's start, so that its term
/// is above any it may have voted in, and its log holds all that the leader's held then.
async fn follow_until_whole(
    node: &Node,
    raft: &RaftNode,
    links: &Links,
    accepts_loss: bool,
) -> Result<(), ConsensusError> {
    node.alarms.raise_once(Cause::Rejoining, not_voting(""));
    raft.participate(Participation::Following)?;
    loop {
        tokio::time::sleep(PAUSE).await;
        let answers = ask_all(node, links).await;
        let others: Vec<&Standing> = answers.iter().filter(|answer| !answer.rejoining).collect();
        // Several peers may rejoin at once, if a majority has kept its logs.
        let voting = others.iter().filter(|answer| answer.voting).count();
        let are_enough = others.len() == answers.len() || voting > majority_of_others(node);
        if answers.len() < links.count() {
            continue;
        }
        let others_can_elect = are_enough && answers.len() > 1;
        if accepts_loss && !others_can_elect {
            break;
        }
        if !are_enough {
            continue;
        }
        if needs_every_vote(node, &answers) {
            break;
        }
        let newest_term = others.iter().map(|answer| answer.term).max().unwrap_or(0);
        let leader = others
            .iter()
            .find(|answer| answer.leads && answer.term == newest_term);
        let Some(needed) = leader.map(|leader| leader.last) else {
            continue;
        };
        // The log grows on; what it held when it was asked is what counts. The answer may be a lie, so it does not count for long.
        let asked = Instant::now();
        while raft.reach().applied < needed && asked.elapsed() < PATIENCE {
            if raft.fatal().borrow().is_some() {
                // The peer is stopping. It must still be rejoining at its next start.
                return std::future::pending().await;
            }
            tokio::time::sleep(PAUSE).await;
        }
        if raft.reach().applied >= needed && raft.reach().term >= newest_term {
            break;
        }
    }
    node.alarms.clear(&Cause::Rejoining);
    tracing::warn!("this peer has caught up and votes again");
    close_notes(node)
}

/// Whether an election needs the vote of every voter that is not left out. This peer must then vote without waiting for a leader.
/// The winner still has every committed entry that a remaining voter holds, because each of them voted for it.
fn needs_every_vote(node: &Node, answers: &[Standing]) -> bool {
    let left_out = node.left_out_voters();
    // Two voters always need both votes. But a ledger that lags may not know the present voters, so the other one must confirm its height.
    let height = node.newest().header.height;
    // An only voter has nobody to ask. Its ledger must reach as far as it has signed.
    let has_all_signed = node
        .agreement
        .signed()
        .is_some_and(|(_, is_executed)| is_executed);
    let is_current = (!answers.is_empty() || has_all_signed) && height > 0 && has_their_blocks(node, answers);
    (left_out > 0 || is_current) && node.config().voters().count() - left_out == majority_of_others(node) + 1
}

/// Whether no answer names a final block that this peer lacks.
fn has_their_blocks(node: &Node, answers: &[Standing]) -> bool {
    let height = node.newest().header.height;
    answers.iter().all(|answer| answer.final_height <= height)
}

/// Returns the answers of all other voters once this peer has their final blocks. Call it before this peer follows a leader,
/// which could otherwise make it endorse other blocks at those heights.
async fn wait_for_newest_copy(node: &Node, links: &Links) -> Vec<Standing> {
    node.alarms.raise_once(Cause::Rejoining, not_voting(""));
    loop {
        let answers = ask_until(node, links, Duration::MAX).await;
        let has_blocks = gets_their_blocks(node, &answers).await;
        // These blocks may have brought further voters.
        links.follow_configuration();
        if has_blocks && are_all_heard(links, |actor| answers.iter().any(|answer| answer.actor == actor)) {
            return answers;
        }
    }
}

/// Waits up to [`PATIENCE`] for the final blocks that the answers name. Logs the peers that are still ahead then.
async fn gets_their_blocks(node: &Node, answers: &[Standing]) -> bool {
    let began = Instant::now();
    while !has_their_blocks(node, answers) && began.elapsed() < PATIENCE {
        tokio::time::sleep(PAUSE).await;
    }
    let height = node.newest().header.height;
    for answer in answers.iter().filter(|answer| answer.final_height > height) {
        tracing::warn!(peer = %answer.actor, height, its_height = answer.final_height, "waiting for the blocks of a newer copy");
    }
    has_their_blocks(node, answers)
}

/// Whatever was lost of the log is here again.
fn close_notes(node: &Node) -> Result<(), ConsensusError> {
    for (name, record) in node.store.incidents()? {
        let Ok(mut incident) = serde_json::from_slice::<Incident>(&record) else {
            continue;
        };
        if incident.what == "Raft log" && incident.repaired_nano.is_none() {
            incident.repaired_nano = Some(now_nano());
            incident.repaired_from = Some("the leader".to_owned());
            incident.save(&node.store, &name)?;
        }
    }
    Ok(())
}
