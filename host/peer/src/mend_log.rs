//! Finds out that a leader has left this peer with a Raft log that cannot go on, and rewinds that log to the newest block
//! (docs/decisions/0041-the-ledger-has-the-last-word.md).

use crate::application::is_valid_copy;
use crate::catch_up::ordered_at;
use crate::chain_thread::ChainThread;
use crate::cross_check::ask_all;
use crate::join::fetch_new;
use crate::links::Links;
use crate::node::{Executed, Node};
use e2l_consensus::{ConsensusError, Participation, RaftNode};
use e2l_ledger::{Canonical, PackedProposal};
use std::sync::Arc;
use std::time::Duration;

/// How long no block may come before the log is compared with the ledgers.
const STANDSTILL: Duration = Duration::from_secs(1);
/// How long final blocks are fetched before the log is rewound.
const FETCHING: Duration = Duration::from_secs(3);
/// Cause of the alarm.
const REWOUND: &str = "log rewound";

/// Runs until the process ends.
pub async fn mend_log(node: Arc<Node>, raft: Arc<RaftNode>, links: Arc<Links>, chain: ChainThread) {
    loop {
        let why = tokio::select! {
            why = raft.diverged() => why,
            why = missed_block(&node, &raft, &links) => why,
        };
        // Other peers may have purged the entries of final blocks.
        if let Ok(Err(error)) = tokio::time::timeout(FETCHING, fetch_new(&node, &links, &chain)).await {
            tracing::error!(%error, "what became final without this peer cannot be executed");
        }
        raft.rewind().await;
        let alarm = format!(
            "this peer has given up its Raft entries above the newest block, because {why}: some peer has lied, or has a \
             wrong clock; see `e2l evidence`, and docs/operations/recovery.md if nothing becomes final"
        );
        node.alarms.keep(REWOUND, alarm);
    }
}

/// Waits until the ledger stands still because the log lacks a block, and says which.
async fn missed_block(node: &Node, raft: &RaftNode, links: &Links) -> String {
    // Comparing a large block takes time, and an idle ledger has the same newest block all the time.
    let mut compared = None;
    loop {
        let newest = node.newest();
        tokio::time::sleep(STANDSTILL).await;
        if raft.participation() == Participation::Waiting
            || node.newest().header.height != newest.header.height
        {
            continue;
        }
        let reach = Some(raft.reach());
        let is_new = std::mem::replace(&mut compared, reach.clone()) != reach;
        let found = match is_new.then(|| lacks_own(node, raft, &newest)) {
            Some(Ok(None)) | None => lacks_next(node, raft, links, &newest).await,
            Some(found) => found,
        };
        match found {
            Ok(Some(why)) => return why,
            Ok(None) => {}
            Err(error) => tracing::error!(%error, "the Raft log cannot be compared with the ledger"),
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

/// Whether another peer has executed a next block that will never come of this peer's log.
async fn lacks_next(
    node: &Node,
    raft: &RaftNode,
    links: &Links,
    newest: &Executed,
) -> Result<Option<String>, ConsensusError> {
    let height = newest.header.height + 1;
    for rival in ask_all(node, &links.all(), height, &[]).await {
        if rival.header().height != height
            || !rival.could_follow(node, newest.header.proposal, &newest.ordered)
        {
            continue;
        }
        let (entry, digest) = (ordered_at(&node.anchor, rival.header()), rival.header().digest());
        // The content is not compared. If a leader has changed it, this peer passes over the entry as void.
        let is_meant =
            |payload: &[u8]| PackedProposal::decode(payload).is_ok_and(|held| held.header.digest() == digest);
        let is_missed = raft.applied_index() >= entry.index || raft.lacks(&entry, is_meant)?;
        // Looked at last: the block may have come meanwhile.
        if is_missed && node.newest().header.height == newest.header.height {
            return Ok(Some(format!("{rival}, and this peer's log did not have it")));
        }
    }
    Ok(None)
}
