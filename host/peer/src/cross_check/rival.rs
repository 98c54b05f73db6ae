//! A proposal that another peer names in its answer, and whether to believe it.

use crate::catch_up::ordered_at;
use crate::links::Link;
use crate::node::Node;
use e2l_client::wire::CrossCheckReply;
use e2l_consensus::OrderedAt;
use e2l_ledger::proof::Signed;
use e2l_ledger::{Canonical, Certificate, Digest, ProposalHeader};
use std::fmt;

/// A proposal that another peer says it has executed, or is about to. Nothing of it is checked yet.
pub struct Rival {
    /// The actor whose peer says so.
    actor: String,
    pub(super) proposal: Signed<ProposalHeader>,
    pub(super) is_executed: bool,
}

impl Rival {
    /// The rival that an answer names, if it names one.
    pub(super) fn of(link: &Link, reply: &CrossCheckReply) -> Option<Self> {
        Some(Self {
            actor: link.actor.clone(),
            proposal: Signed::decode(&reply.rival).ok()?,
            is_executed: reply.executed,
        })
    }

    /// Whether the peer of this actor says that it has executed it.
    pub fn is_executed_by(&self, actor: &str) -> bool {
        self.is_executed && self.actor == actor
    }

    /// What its leader is said to have signed.
    pub fn header(&self) -> &ProposalHeader {
        &self.proposal.statement
    }

    /// Whether an honest peer could execute it after the proposal with this digest and entry. Only then does it hold this peer up.
    ///
    /// A peer may have signed the rival itself, and need not prove that it was elected. An honest leader cannot always prove that,
    /// and ignoring its block would fork the ledger.
    pub fn could_follow(&self, node: &Node, previous: Digest, below: &OrderedAt) -> bool {
        let (header, entry) = (self.header(), ordered_at(&node.anchor, self.header()));
        (header.network, header.previous) == (node.network, previous)
            && entry.follows(below)
            && self.is_signed(node)
    }

    fn is_signed(&self, node: &Node) -> bool {
        let Signed {
            statement,
            signature,
            certificate,
        } = &self.proposal;
        let config = node.anchor.config_at(statement.height);
        Certificate::parse(certificate).is_ok_and(|certificate| {
            *certificate.member() == statement.leader
                && config.is_voting_peer(&statement.leader)
                && certificate.check(&config, statement.time_nano).is_ok()
                && node
                    .signatures
                    .verify(&statement.digest(), signature, &certificate)
                    .is_ok()
        })
    }
}

impl fmt::Display for Rival {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ProposalHeader {
            leader, term, height, ..
        } = self.header();
        let state = if self.is_executed {
            "has executed"
        } else {
            "is about to execute"
        };
        write!(
            f,
            "the peer of {} says that it {state} a block {height} that {leader} proposed in term {term}",
            self.actor
        )
    }
}
