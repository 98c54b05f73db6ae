//! `e2l-peer --without ACTOR`: an operator treats another actor's peer as if it were down.
//!
//! A peer that lies can take the lead again and again, or keep a rejoining peer waiting. The others could then never remove its actor. The option
//! only helps where the others are a majority of the voters that the ledger names.

use crate::application::voters;
use crate::chain_thread::ChainThread;
use crate::node::Node;
use anyhow::{Result, ensure};
use e2l_consensus::force_voters;
use std::collections::BTreeSet;
use std::path::Path;

impl Node {
    /// Leaves these actors out until the process ends. Call it once, before links are made.
    ///
    /// # Errors
    /// One is this peer's own actor, or was never an actor. A ledger that is being restored does not know all actors yet.
    pub fn leave_out(&self, actors: BTreeSet<String>, is_restoring: bool) -> Result<()> {
        for actor in &actors {
            let is_known = is_restoring || e2l_reader::actors_of(&self.anchor).contains(actor);
            ensure!(
                is_known && *actor != self.me.member().actor,
                "--without: `{actor}` is not another actor of this network; `e2l peer status --all` lists them"
            );
        }
        if !actors.is_empty() {
            let names = Vec::from_iter(actors.iter().map(String::as_str)).join(", ");
            self.alarms.tell("left out", format!("the operator has left out {names}: drop the option --without when the actors have settled the matter"));
        }
        self.left_out.get_or_init(|| actors);
        Ok(())
    }

    /// How many of the present voters are left out.
    pub fn left_out_voters(&self) -> usize {
        self.config()
            .voters()
            .filter(|(actor, _)| self.is_left_out(&actor.name))
            .count()
    }

    /// Whether this peer refuses an actor's peer and its requests. Its collectors and readers are still served.
    pub fn is_left_out(&self, actor: &str) -> bool {
        self.left_out.get().is_some_and(|actors| actors.contains(actor))
    }
}

/// Gives Raft the ledger's voters, if it could not elect a leader otherwise. Does nothing unless an actor is left out. Call it before Raft starts.
///
/// # Errors
/// The ledger, or the Raft log in `dir`, cannot be read or written.
pub async fn adopt_voters(node: &Node, chain: &ChainThread, dir: &Path) -> Result<()> {
    if node.left_out.get().is_none_or(BTreeSet::is_empty) {
        return Ok(());
    }
    let marker = node.store.tip()?.raft_applied.unwrap_or_default();
    let forced = force_voters(dir, &marker, &voters(&node.config()), |voter| {
        !node.is_left_out(&voter.actor)
    })?;
    if let Some(marker) = forced {
        chain.run(move |chain| chain.save_marker(marker)).await??;
        tracing::warn!("the last leader did not finish a change of voters: Raft now has those of the ledger");
    }
    Ok(())
}
