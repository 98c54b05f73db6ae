//! Finds out that a leader has left this peer with a Raft log that cannot go on, and rewinds that log to the newest block
//! (docs/decisions/0020-fork-disputes-and-recovery.md).

use crate::application::is_valid_copy;
use crate::catch_up::ordered_at;
use crate::chain_thread::ChainThread;
use crate::cross_check::{Rival, ask_all};
use crate::join::fetch_new;
use crate::links::{Link, Links};
use crate::node::{Executed, Node};
use crate::reach::nobody_calls;
use crate::unproven_blocks::UnprovenBlocks;
use e2l_consensus::{ConsensusError, Participation, RaftNode};
use e2l_ledger::{Canonical, PackedProposal};
use std::sync::Arc;
use std::time::{Duration, Instant};

/// How long no block may come before the log is compared with the ledgers.
const STANDSTILL: Duration = Duration::from_secs(1);
/// How long final blocks are fetched before the log is rewound.
const FETCHING: Duration = Duration::from_secs(3);
/// How long a leader has to bring a block, or its entry, through Raft.
const STUCK: Duration = Duration::from_secs(15);
/// How many of its messages must have come in vain meanwhile.
const IN_VAIN: u64 = 4;
/// Cause of the alarm.
const REWOUND: &str = "log rewound";

/// Why the log must be rewound, and the blocks to execute before that.
type Mending = (String, Option<UnprovenBlocks>);

/// Where this peer waits for the leader.
#[derive(Default)]
struct Waiting<T>(Option<Wait<T>>);

struct Wait<T> {
    place: T,
    began: Instant,
    /// How many messages of leaders had come when the wait began.
    messages: u64,
    /// When this peer last followed a leader.
    followed: Instant,
}

impl<T: PartialEq> Waiting<T> {
    /// Whether this peer has waited at `place` for [`STUCK`]. If it follows a leader whose messages have not come, the line is merely slow.
    fn is_stuck(&mut self, place: T, raft: &RaftNode) -> bool {
        let (now, messages) = (Instant::now(), raft.log_messages());
        let known = self.0.take().filter(|wait| wait.place == place);
        let mut wait = known.unwrap_or(Wait {
            place,
            began: now,
            messages,
            followed: now,
        });
        let leadership = raft.leadership().borrow().clone();
        if leadership.leader.is_some() && !leadership.is_leader() {
            wait.followed = now;
        }
        let since = if messages >= wait.messages + IN_VAIN {
            wait.began
        } else {
            wait.followed
        };
        self.0 = Some(wait);
        now - since >= STUCK
    }

    /// Begins the wait anew.
    fn reset(&mut self) {
        self.0 = None;
    }
}

/// Runs until the process ends.
pub async fn mend_log(node: Arc<Node>, raft: Arc<RaftNode>, links: Arc<Links>, chain: ChainThread) {
    // It outlives a rewind: a peer that cannot get a block may rewind again and again.
    let mut awaited = Waiting::default();
    loop {
        let (why, mut blocks) = tokio::select! {
            why = raft.diverged() => (why, None),
            mending = missed_block(&node, &raft, &links, &mut awaited) => mending,
        };
        if blocks.is_none() {
            // Each leader's log may contradict the same block. Rewinding alone would then never bring it.
            let next = next_blocks(&node, &links, &node.newest()).await;
            blocks = overdue_blocks(&node, &raft, &links, &next, &mut awaited).await;
        }
        // Other peers may have purged the entries of final blocks.
        if blocks.is_none()
            && let Ok(Err(error)) = tokio::time::timeout(FETCHING, fetch_new(&node, &links, &chain)).await
        {
            tracing::error!(%error, "what became final without this peer cannot be executed");
        }
        // Raft brings no block to a peer that cannot be called. That has its own alarm, which ends with its cause.
        // A new peer that has not been in any term gives up nothing.
        let is_explained = (blocks.is_some() && nobody_calls(&node)) || raft.reach().term == 0;
        let take_blocks = async {
            if let Some(blocks) = blocks
                && let Err(error) = blocks.execute(&node, &links, &chain).await
            {
                node.stopping
                    .demand(format!("a block of another peer cannot be executed: {error}"));
            }
        };
        raft.rewind_after(take_blocks).await;
        if is_explained {
            tracing::warn!(
                why,
                "this peer's Raft log goes on from the blocks that it has fetched"
            );
            continue;
        }
        let alarm = format!(
            "this peer has given up its Raft entries above the newest block, because {why}: some peer has lied, or has a \
             wrong clock or address; see `e2l evidence`, and docs/how-to/recovery.md if nothing becomes final"
        );
        node.alarms.keep(REWOUND, alarm);
    }
}

/// Waits until the ledger stands still because the log lacks a block, and says which. `awaited` is the height of a block that another peer has.
async fn missed_block(node: &Node, raft: &RaftNode, links: &Links, awaited: &mut Waiting<u64>) -> Mending {
    // Comparing a large block takes time, and an idle ledger has the same newest block all the time.
    let (mut compared, mut short_log) = (None, Waiting::default());
    loop {
        let newest = node.newest();
        let height = newest.header.height;
        tokio::time::sleep(STANDSTILL).await;
        // An honest leader may have inherited a log that does not fit this one. The others would keep it in office for ever.
        if raft.participation() == Participation::Voting
            && raft.refuses_leader_in_office(STUCK)
            && raft.ends_before(&newest.ordered)
        {
            return (
                format!("it has refused the leader, and fetched block {height} from another peer"),
                None,
            );
        }
        if raft.participation() == Participation::Waiting || node.newest().header.height != height {
            continue;
        }
        let reach = raft.reach();
        if compared.replace(reach.clone()).as_ref() != Some(&reach)
            && let Some(why) = or_log(lacks_own(node, raft, &newest))
        {
            return (why, None);
        }
        // The leader's log may have entries below a fetched block that this peer never takes.
        if reach.leader.is_some()
            && raft.participation() == Participation::Voting
            && raft.ends_before(&newest.ordered)
            && short_log.is_stuck((height, reach.last), raft)
        {
            return (format!("no leader has sent the entry of block {height}"), None);
        }
        let next = next_blocks(node, links, &newest).await;
        if let Some(why) = or_log(lacks_next(node, raft, &next, height)) {
            return (why, None);
        }
        if let Some(blocks) = overdue_blocks(node, raft, links, &next, awaited).await {
            return (
                format!("block {} did not come through Raft", height + 1),
                Some(blocks),
            );
        }
    }
}

/// The blocks that other peers say they have after this peer's newest one. A peer without a vote waits for proofs instead.
async fn next_blocks(node: &Node, links: &Links, newest: &Executed) -> Vec<Rival> {
    if !node.me.votes_under(&node.config()) {
        return Vec::new();
    }
    let height = newest.header.height + 1;
    let mut next = ask_all(node, &links.all(), height, &[]).await;
    next.retain(|rival| {
        rival.header().height == height && rival.could_follow(node, newest.header.proposal, &newest.ordered)
    });
    next
}

/// A log that cannot be read is left as it is.
fn or_log(found: Result<Option<String>, ConsensusError>) -> Option<String> {
    found.unwrap_or_else(|error| {
        tracing::error!(%error, "the Raft log cannot be compared with the ledger");
        None
    })
}

/// The peer from which one of these next blocks may be taken, and that block. The leader comes first.
///
/// An earlier leader may have committed a block only at a peer that cannot be elected, for example because it is rejoining, or because
/// the block has changed the voters. All others give way to that block, so they must get it.
fn holder<'a>(links: &Links, leader: Option<u64>, next: &'a [Rival]) -> Option<(Arc<Link>, &'a Rival)> {
    let leads = |link: &Link| Some(link.peer.raft_id) == leader;
    let holders = links.all().into_iter().filter_map(|link| {
        let block = next.iter().find(|rival| rival.is_executed_by(&link.actor))?;
        Some((link, block))
    });
    holders.max_by_key(|(link, _)| leads(link))
}

/// Another peer's blocks, if it has executed one of these next blocks and this peer has waited long for it.
async fn overdue_blocks(
    node: &Node,
    raft: &RaftNode,
    links: &Links,
    next: &[Rival],
    awaited: &mut Waiting<u64>,
) -> Option<UnprovenBlocks> {
    let leadership = raft.leadership().borrow().clone();
    let (link, block) = holder(links, leadership.leader, next)?;
    let (header, is_from_leader) = (block.header(), Some(link.peer.raft_id) == leadership.leader);
    // A proposal that is cleared is being executed, however long that takes.
    let is_coming =
        || node.intentions.is_cleared(&header.digest()) || node.newest().header.height >= header.height;
    if is_coming() || !awaited.is_stuck(header.height, raft) {
        return None;
    }
    // While only a follower has the block, leaders change all the time. That must not end a long transfer.
    let is_needed = || !is_coming() && (!is_from_leader || *raft.leadership().borrow() == leadership);
    let needless = async {
        while is_needed() {
            tokio::time::sleep(STANDSTILL).await;
        }
    };
    let fetched = tokio::select! {
        fetched = UnprovenBlocks::fetch(node, raft, links, link) => Some(fetched),
        () = needless => None,
    };
    // `mend_log` cancels this future when the log diverges. The block then stays overdue, and is fetched again before the rewind.
    awaited.reset();
    match fetched? {
        Ok(blocks) => is_needed().then_some(blocks),
        Err(why) => {
            tracing::warn!(
                height = header.height,
                why,
                "another peer has a block that does not come here"
            );
            None
        }
    }
}

/// Whether the log contradicts the newest block, which this peer has then fetched from another.
fn lacks_own(node: &Node, raft: &RaftNode, newest: &Executed) -> Result<Option<String>, ConsensusError> {
    let header = &newest.header;
    let lacks = raft.lacks(&newest.ordered, |payload| {
        is_valid_copy(node, payload, header.proposal)
    })?;
    Ok(lacks.then(|| {
        format!(
            "its log had something else in the place of the final block {}",
            header.height
        )
    }))
}

/// Whether one of the blocks that other peers have after this height will never come of this peer's log.
fn lacks_next(
    node: &Node,
    raft: &RaftNode,
    next: &[Rival],
    height: u64,
) -> Result<Option<String>, ConsensusError> {
    for rival in next {
        let (entry, digest) = (ordered_at(&node.anchor, rival.header()), rival.header().digest());
        // The content is not compared. If a leader has changed it, this peer passes over the entry as void.
        let is_meant =
            |payload: &[u8]| PackedProposal::decode(payload).is_ok_and(|held| held.header.digest() == digest);
        let is_missed = raft.applied_index() >= entry.index || raft.lacks(&entry, is_meant)?;
        // Looked at last: the block may have come meanwhile.
        if is_missed && node.newest().header.height == height {
            return Ok(Some(format!("{rival}, and this peer's log did not have it")));
        }
    }
    Ok(None)
}
