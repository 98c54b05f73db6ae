//! Voters whose place or key ends with a block that is not final yet.
//!
//! A block can remove an actor, replace its peer, revoke the peer's key or retire its authority. That block is still endorsed by the
//! voters from before. If the others hung up as soon as they had executed it, it might never get enough endorsements.

use super::Node;
use crate::finality::Finality;
use crate::votes_in::now_nano;
use e2l_ledger::{Certificate, InForce, Role};
use std::sync::Arc;

impl Node {
    /// The configuration that an unfinal change replaces, if this is a valid certificate of one of its voting peers.
    pub fn outgoing_config(&self, certificate: &Certificate) -> Option<Arc<InForce>> {
        if certificate.member().role != Role::Peer {
            return None;
        }
        let next = self.with_finality(Finality::final_height).saturating_add(1);
        if self.anchor.newest_from() <= next {
            return None;
        }
        // A proven change is final, also if this peer has not come so far. A peer that lags must not trust keys that were revoked long ago.
        let mut newest_first = self.anchor.epochs().into_iter().rev();
        let settled = newest_first.find(|epoch| epoch.from <= next || epoch.proven_proposal.is_some())?;
        let votes = settled.config.is_voting_peer(certificate.member());
        (votes && certificate.check(&settled.config, now_nano()).is_ok()).then_some(settled.config)
    }
}
