//! Who has voted for a leader. Any peer can say that it leads; the others follow it when it shows the signed votes of a majority.

use crate::node::Node;
use bytes::Bytes;
use e2l_ledger::proof::Signed;
use e2l_ledger::{Canonical, Certificate, PeerConfig, RaftStanding, SignedStanding};
use std::collections::BTreeSet;

/// Raft ids of the peers that have voted for this leader in this term, or followed it. Another leader shows the votes itself; for its own lead this
/// peer has kept them. An honest leader shows no vote that is not valid, so reading ends at the first that is not.
pub fn supporters(node: &Node, leader: u64, term: u64) -> BTreeSet<u64> {
    let voter = |vote: &Bytes| {
        let vote = Signed::decode(vote).ok()?;
        is_vote(node, &vote, leader, term).then_some(vote.statement.raft_id)
    };
    if node.me.raft_id() != Some(leader) {
        return node.standing.shown(leader).iter().map_while(voter).collect();
    }
    // A key may have been revoked since it has voted.
    node.standing.retain_support(term, |vote| voter(vote).is_some())
}

/// Keeps the answer of the peer with the Raft id `asked` to a request for its vote, if it has voted for this one.
pub fn hear_vote(node: &Node, asked: u64, standing: &Bytes, certificate: &Bytes) {
    let Ok(SignedStanding { standing, signature }) = SignedStanding::decode(standing) else {
        return;
    };
    // Votes under an actor's former ids could make the election too large to be shown.
    if standing.raft_id != asked {
        return;
    }
    // A vote for a term in which this peer has not stood would hide the true ones.
    let term = node.standing.reached().get().term;
    let vote = Signed {
        statement: standing,
        signature,
        certificate: certificate.to_vec(),
    };
    if let Some(me) = node.me.raft_id()
        && is_vote(node, &vote, me, term)
    {
        node.standing.support(&vote);
    }
}

/// Whether a certificate is that of such a peer in some configuration that is known here.
pub fn is_of_peer(node: &Node, certificate: &Certificate, is_meant: impl Fn(&PeerConfig) -> bool) -> bool {
    let mut epochs = node.anchor.epochs();
    epochs.retain(|epoch| {
        let peer = epoch.config.peer_of(certificate.member());
        peer.is_some_and(|(_, peer)| is_meant(peer))
    });
    epochs.dedup_by(|epoch, before| epoch.trusts_like(before));
    epochs
        .iter()
        .any(|epoch| certificate.check_issued(&epoch.config).is_ok())
}

/// Whether a voter's peer has signed that it has voted for this leader in this term.
fn is_vote(node: &Node, vote: &Signed<RaftStanding>, leader: u64, term: u64) -> bool {
    let said = &vote.statement;
    if (said.network, said.leader, said.term) != (node.network, leader, term) {
        return false;
    }
    let Ok(certificate) = Certificate::parse(&vote.certificate) else {
        return false;
    };
    is_of_peer(node, &certificate, |peer| peer.raft_id == said.raft_id)
        && !node.anchor.newest().revokes(&certificate)
        && node
            .signatures
            .verify(&said.digest(), &vote.signature, &certificate)
            .is_ok()
}
