//! The disputes of a peer, in memory and in its store.

use crate::dispute::{AcceptError, Dispute};
use crate::finality::{Disputed, Divergence, Finality, Own};
use crate::incident::Incident;
use crate::node::Node;
use crate::votes_in::now_nano;
use e2l_store::{LedgerStore, StoreError};
use parking_lot::Mutex;
use std::collections::{BTreeMap, BTreeSet};

/// All disputes, by name; with each actor at most one over proposals and one over headers.
pub struct DisputeBook(Mutex<BTreeMap<String, Dispute>>);

impl DisputeBook {
    /// What a store holds, told to finality. A dispute about a chain that this peer no longer has is over.
    ///
    /// # Errors
    /// The store cannot be read or written.
    pub fn load(
        store: &LedgerStore,
        finality: &mut Finality,
        own_at: impl Fn(u64) -> Result<Option<Own>, StoreError>,
    ) -> Result<Self, StoreError> {
        let mut known = BTreeMap::new();
        for dispute in Dispute::load(store)? {
            let name = Dispute::name(&dispute.divergence);
            let Divergence { actor, height, .. } = &dispute.divergence;
            // A header that cannot be read now says nothing.
            if matches!(own_at(*height), Ok(own) if !dispute.is_about(own.as_ref())) {
                tracing::warn!(
                    actor,
                    height,
                    "this peer's ledger was replaced: a dispute is over"
                );
                store.end_dispute(&name)?;
                continue;
            }
            match dispute.accepted_nano {
                Some(_) => finality.accept(actor, dispute.heard_from),
                None => finality.dispute(dispute.divergence.clone()),
            }
            known.insert(name, dispute);
        }
        Ok(Self(Mutex::new(known)))
    }

    /// Says again what is still open.
    pub fn alarm(&self, node: &Node) {
        for dispute in self.0.lock().values() {
            if dispute.accepted_nano.is_none() {
                node.alarms
                    .tell(&Dispute::name(&dispute.divergence), dispute.alarm());
            }
        }
    }

    /// Saves what stops finality. Forgets accepted disputes whose actors are no longer in `accepted`, and disputes about results that a fork explains.
    pub fn keep(&self, node: &Node, found: Vec<Divergence>, accepted: &BTreeSet<String>) {
        let mut known = self.0.lock();
        let is_outvoted = found.iter().any(|found| found.what == Disputed::Header);
        known.retain(|name, dispute| {
            let over = match dispute.divergence.what {
                Disputed::Proposal => {
                    dispute.accepted_nano.is_some() && !accepted.contains(&dispute.divergence.actor)
                }
                Disputed::Header => !is_outvoted,
            };
            if over && dispute.accepted_nano.is_none() {
                node.alarms.end(name);
            }
            if over && let Err(error) = node.store.end_dispute(name) {
                tracing::error!(%error, name, "that a dispute is over cannot be noted");
            }
            !over
        });
        for divergence in found {
            let name = Dispute::name(&divergence);
            if known.contains_key(&name) {
                continue;
            }
            let divergence_height = divergence.height;
            let dispute = Dispute {
                divergence,
                found_nano: now_nano(),
                accepted_nano: None,
                heard_from: divergence_height,
            };
            node.alarms.tell(&name, dispute.alarm());
            if let Err(error) = dispute.save(&node.store) {
                node.alarms
                    .raise(format!("what stopped finality cannot be kept: {error}"));
            }
            known.insert(name, dispute);
        }
    }

    /// Accepts the disputes of a height; returns the actors that they are with. Durable on return.
    ///
    /// # Errors
    /// There is none, it is of a kind that cannot be accepted, or the store cannot be written.
    pub fn accept(&self, node: &Node, height: u64) -> Result<Vec<String>, AcceptError> {
        let mut known = self.0.lock();
        let mut open: Vec<&mut Dispute> = known
            .values_mut()
            .filter(|dispute| dispute.accepted_nano.is_none())
            .collect();
        let heights = open.iter().map(|dispute| dispute.divergence.height).collect();
        open.retain(|dispute| dispute.divergence.height == height);
        if open.is_empty() {
            return Err(AcceptError::None { height, heights });
        }
        if open
            .iter()
            .any(|dispute| dispute.divergence.what == Disputed::Header)
        {
            return Err(AcceptError::Outvoted(height));
        }
        let mut actors = Vec::new();
        for dispute in open {
            go_on(node, dispute, OPERATOR)?;
            actors.push(dispute.divergence.actor.clone());
        }
        Ok(actors)
    }

    /// The disputes that [`go_on_without`](Self::go_on_without) has ended. After an operator's decision, the actor is heard from the disputed height on.
    pub fn ended_without_operator(&self) -> Vec<Divergence> {
        let known = self.0.lock();
        let ended = known
            .values()
            .filter(|dispute| dispute.heard_from > dispute.divergence.height);
        ended.map(|dispute| dispute.divergence.clone()).collect()
    }

    /// Ends the dispute about proposals with an actor that stands alone: it is heard again from a height on. Says whether there was one.
    ///
    /// # Errors
    /// The store cannot be written.
    pub fn go_on_without(&self, node: &Node, actor: &str, heard_from: u64) -> Result<bool, StoreError> {
        let mut known = self.0.lock();
        let mut open = known.values_mut().filter(|dispute| {
            let about = &dispute.divergence;
            dispute.accepted_nano.is_none() && about.what == Disputed::Proposal && about.actor == actor
        });
        let Some(dispute) = open.next() else {
            return Ok(false);
        };
        dispute.heard_from = heard_from;
        go_on(node, dispute, OTHERS)?;
        Ok(true)
    }
}

/// Who has decided that this peer goes on on its own chain, and how an incident says it.
type Decider = (&'static str, &'static str);
const OPERATOR: Decider = (
    "operator",
    "the operator has decided that this peer goes on on its own chain",
);
const OTHERS: Decider = (
    "other peers",
    "so many others have signed what this peer has, and nothing else, that it goes on without that actor; ask it why its peer says so",
);

fn go_on(node: &Node, dispute: &mut Dispute, decider: Decider) -> Result<(), StoreError> {
    node.alarms.end(&Dispute::name(&dispute.divergence));
    dispute.accepted_nano = Some(now_nano());
    dispute.save(&node.store)?;
    record(node, dispute, decider)
}

fn record(node: &Node, dispute: &Dispute, (found_by, why): Decider) -> Result<(), StoreError> {
    let (divergence, now) = (&dispute.divergence, now_nano());
    let incident = Incident {
        found_nano: dispute.found_nano,
        what: format!("dispute with {}", divergence.actor),
        height: divergence.height,
        last_height: divergence.height,
        found_by: found_by.to_owned(),
        why: format!("{}; {why}", divergence.alarm()),
        quarantined: 0,
        repaired_from: Some(node.me.member().actor.clone()),
        repaired_nano: Some(now),
    };
    incident.save(&node.store, &format!("{now:020}-dispute-{}", divergence.actor))
}
