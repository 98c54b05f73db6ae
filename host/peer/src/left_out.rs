//! `e2l-peer --without ACTOR`: an operator treats another actor's peer as if it were down.
//!
//! A peer that lies can take the lead again and again, or keep a rejoining peer waiting. The others could then never remove its actor. The option
//! only helps where the others are a majority of the voters that the ledger names.

use crate::alarms::Cause;
use crate::node::Node;
use anyhow::{Result, ensure};
use std::collections::BTreeSet;

impl Node {
    /// Leaves these actors out until the process ends. Call it once, before links are made.
    ///
    /// # Errors
    /// A name is this peer's own actor, or is unknown. Unknown names are accepted while the ledger is incomplete.
    pub fn leave_out(&self, actors: BTreeSet<String>, is_incomplete: bool) -> Result<()> {
        for actor in &actors {
            let is_known =
                is_incomplete || self.seat().is_none() || e2l_reader::actors_of(&self.anchor).contains(actor);
            ensure!(
                is_known && *actor != self.me.member().actor,
                "--without: `{actor}` is not another actor of this network; `e2l peer status --all` lists them"
            );
        }
        if !actors.is_empty() {
            let names = Vec::from_iter(actors.iter().map(String::as_str)).join(", ");
            self.alarms.raise(Cause::LeftOut, format!("the operator has left out {names}: drop the option --without when the actors have settled the matter"));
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
