//! Bounds the blocks that wait to be final where all actors must endorse.
//!
//! A leader could order any number of blocks there and endorse none. Only its removal would make them final, and the proof of
//! each would hold all headers up to that removal.

use crate::catch_up::{fetch_block, keep_endorsements};
use crate::finality::Finality;
use crate::links::Links;
use crate::node::Node;
use crate::proofs::DESCENDANTS;
use crate::standing::ask_all;
use bytes::Bytes;
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use std::time::Duration;

/// Pause before the others are asked again what is final.
const PAUSE: Duration = Duration::from_secs(2);

/// Heights of the proposals that each actor's peer has signed and sent itself, and that are not final.
#[derive(Default)]
pub struct Unfinal(Mutex<BTreeMap<String, BTreeSet<u64>>>);

impl Unfinal {
    /// Counts a proposal that the leader with this Raft id sends. Proposals of other actors are not counted: an honest leader
    /// must be able to pass on all that it has taken.
    ///
    /// # Errors
    /// The leader has more proposals waiting than an honest one ever has.
    pub fn take(&self, node: &Node, leader: u64, payload: &Bytes) -> Result<(), String> {
        let (config, next) = (node.config(), node.newest().header.height + 1);
        let voters = config.voters().count();
        if config.finality.required(voters) < voters {
            return Ok(());
        }
        let Some(header) = node
            .proposals
            .outline(payload)
            .map(|outline| outline.statement.header)
        else {
            return Ok(());
        };
        let actor = header.leader.actor;
        let is_own = config
            .voters()
            .any(|(voter, peer)| peer.raft_id == leader && voter.name == actor);
        if !is_own || header.height < next {
            return Ok(());
        }
        let final_height = node.with_finality(Finality::final_height);
        let most = config.limits.max_unfinal_blocks.saturating_add(DESCENDANTS);
        let mut all = self.0.lock();
        let heights = all.entry(actor).or_default();
        *heights = heights.split_off(&final_height.saturating_add(1));
        if heights.len() as u64 >= most && !heights.contains(&header.height) {
            return Err(format!("{most} blocks of its leader wait to be final already"));
        }
        heights.insert(header.height);
        Ok(())
    }
}

/// Asks the other peers for endorsements while many blocks wait to be final here. An actor may give its endorsements to the
/// leader alone, and this peer would then refuse an honest leader. Runs until the process ends.
pub async fn learn_finality(node: Arc<Node>, links: Arc<Links>) {
    loop {
        let known = node.with_finality(Finality::final_height);
        let moves = tokio::time::timeout(PAUSE, node.until_final(known + 1))
            .await
            .is_ok();
        let newest = node.newest().header.height;
        if moves
            || newest.saturating_sub(known) < node.config().limits.max_unfinal_blocks
            || node.is_disputed()
        {
            tokio::time::sleep(PAUSE).await;
            continue;
        }
        for answer in ask_all(&node, &links).await {
            let height = answer.final_height.min(newest);
            if height <= node.with_finality(Finality::final_height) {
                continue;
            }
            let mut from = links.all();
            from.retain(|link| link.actor == answer.actor);
            let Ok((_, _, proof)) = fetch_block(&node, from, height).await else {
                continue;
            };
            // The heights below need proofs of their own.
            node.missed_proofs.want(known + 1, height);
            match keep_endorsements(&node, &proof) {
                Ok(()) => node.count_stored_votes(),
                Err(error) => tracing::error!(%error, "endorsements cannot be kept"),
            }
        }
    }
}
