//! Contradictions of others: found, verified as any third party would, kept, and passed on to the other peers.

use crate::alarms::Cause;
use crate::chain::leader_certificate;
use crate::evidence_book::Piece;
use crate::node::Node;
use crate::obsolete_votes::discard_obsolete;
use crate::retired_keys::is_retired;
use bytes::Bytes;
use e2l_ledger::proof::{Evidence, Signed};
use e2l_ledger::{
    BatchHeader, Block, Canonical, Certificate, Envelope, ProposalHeader, SignedBatch, SignedProposal,
    SignedVote, Vote,
};
use e2l_store::{ActorVote, StoreError};

/// Different statements of one actor about one height that are kept: two are the evidence.
const MAX_STATEMENTS: usize = 2;
/// Most pieces that are taken from one message.
pub const MAX_PASSED_ON: usize = 16;

/// Compares a vote with its signer's earlier ones, stored or in `heard`, and keeps a contradiction as evidence. Returns whether the
/// vote is to be stored: it is new, and it fits this peer's chain or is among the first two.
/// The caller holds [`Node::keeping_votes`] until it is stored.
///
/// # Errors
/// The store cannot be read or written.
pub fn check_vote(
    node: &Node,
    (actor, vote): (&str, &SignedVote),
    certificate: &Certificate,
    heard: &[ActorVote],
) -> Result<bool, StoreError> {
    let digest = vote.vote.digest();
    // Honest peers vote upwards: there is nothing to read for what is above all that is kept.
    let newest = node.store.newest_vote_height(actor);
    let mut stored = match newest {
        Some(newest) if newest >= vote.vote.height() => node.store.votes(vote.vote.height())?,
        _ => Vec::new(),
    };
    discard_obsolete(node, (actor, vote), &mut stored)?;
    let alike = stored
        .iter()
        .chain(heard)
        .filter(|(other_actor, other)| other_actor == actor && other.vote.height() == vote.vote.height());
    let alike: Vec<&SignedVote> = alike.map(|(_, other)| other).collect();
    if alike.iter().any(|other| other.vote.digest() == digest) {
        return Ok(false);
    }
    // The others may come from a stolen key. They must not take the place of the true vote.
    if alike.len() >= MAX_STATEMENTS {
        return Ok(node.fits_chain(&vote.vote));
    }
    // Verifying evidence takes a millisecond, so it is skipped where the evidence would not be kept.
    if let Some(other) = alike
        .first()
        .filter(|_| node.evidence.has_room(certificate.member()))
        && let Some(earlier) = node.endorsers.get(&other.signature.certificate)?
    {
        let evidence = Evidence::Votes(signed_vote(other, &earlier), signed_vote(vote, certificate));
        convict(node, &evidence)?;
    }
    Ok(true)
}

/// A vote in the form in which it is passed on.
fn signed_vote(vote: &SignedVote, certificate: &Certificate) -> Signed<Vote> {
    Signed {
        statement: vote.vote.clone(),
        signature: vote.signature.clone(),
        certificate: certificate.der().to_vec(),
    }
}

/// Two batches of one collector with one number: keeps both as evidence.
///
/// # Errors
/// The store cannot be written.
pub fn check_batches(
    node: &Node,
    one: (&SignedBatch, &Certificate),
    other: (&SignedBatch, &Certificate),
) -> Result<(), StoreError> {
    convict(node, &Evidence::Batches(signed_batch(one), signed_batch(other)))
}

/// A batch's header, for whoever is to check who has signed it.
pub fn signed_batch((batch, certificate): (&SignedBatch, &Certificate)) -> Signed<BatchHeader> {
    Signed {
        statement: batch.header.clone(),
        signature: batch.signature.clone(),
        certificate: certificate.der().to_vec(),
    }
}

/// A batch contradicts one that this block has executed: keeps both as evidence.
///
/// # Errors
/// The store cannot be read or written.
pub fn check_ledger_batch(
    node: &Node,
    block: &Block,
    batch: &SignedBatch,
    certificate: &Certificate,
) -> Result<(), StoreError> {
    if node.evidence.has_room(certificate.member())
        && let Some(stored) = executed_batch(block, &batch.header)
        && let Some(known) = node.certificate(&stored.signature.certificate)?
    {
        check_batches(node, (stored, &known), (batch, certificate))?;
    }
    Ok(())
}

/// The batch with the sender and number of `header` that a block has executed.
pub fn executed_batch<'a>(block: &'a Block, header: &BatchHeader) -> Option<&'a SignedBatch> {
    block
        .outcomes()
        .filter(|outcome| !outcome.refused)
        .find_map(|outcome| {
            let Envelope::Batch(batch) = outcome.envelope else {
                return None;
            };
            let found = &batch.header;
            let alike = (&found.sender, found.incarnation, found.sequence)
                == (&header.sender, header.incarnation, header.sequence);
            alike.then_some(batch)
        })
}

/// A proposal with its leader's certificate, as proof of what that leader said; `None` if the certificate is not
/// known here.
///
/// # Errors
/// The store cannot be read.
fn signed_proposal(
    node: &Node,
    proposal: &SignedProposal,
) -> Result<Option<Signed<ProposalHeader>>, StoreError> {
    let certificate = leader_certificate(node, proposal)?;
    Ok(certificate.map(|certificate| Signed {
        statement: proposal.header.clone(),
        signature: proposal.signature.clone(),
        certificate: certificate.der().to_vec(),
    }))
}

/// Keeps two proposals as evidence, if one leader signed both for one term and height.
///
/// # Errors
/// The store cannot be read or written.
pub fn check_proposals(node: &Node, one: &SignedProposal, other: &SignedProposal) -> Result<(), StoreError> {
    match (signed_proposal(node, one)?, signed_proposal(node, other)?) {
        (Some(one), Some(other)) => convict(node, &Evidence::Proposals(one, other)),
        _ => Ok(()),
    }
}

/// Keeps evidence that another peer passes on, if it holds.
///
/// # Errors
/// The store cannot be written.
pub fn receive(node: &Node, pieces: &[Bytes]) -> Result<(), StoreError> {
    let pieces = pieces.iter().take(MAX_PASSED_ON);
    // Peers repeat all their evidence after each start.
    let new = pieces.filter(|piece| !node.evidence.has(piece));
    let mut decoded = new.filter_map(|piece| Evidence::decode(piece).ok());
    decoded.try_for_each(|evidence| convict(node, &evidence))
}

/// The certificates of the two statements in evidence against a peer.
fn peer_signers(evidence: &Evidence) -> impl Iterator<Item = Certificate> {
    let certificates = match evidence {
        Evidence::Votes(one, other) => Some([&one.certificate, &other.certificate]),
        Evidence::Proposals(one, other) => Some([&one.certificate, &other.certificate]),
        Evidence::Batches(..) => None,
    };
    certificates
        .into_iter()
        .flatten()
        .filter_map(|der| Certificate::parse(der).ok())
}

/// Keeps evidence that anybody can verify with the genesis, unless a peer's retired key has signed it.
///
/// # Errors
/// The store cannot be written.
pub fn convict(node: &Node, evidence: &Evidence) -> Result<(), StoreError> {
    let Some(piece) = Piece::of(evidence, &node.anchor) else {
        return Ok(());
    };
    // Nobody guards a retired key, so it must not convict its former holder.
    if peer_signers(evidence).any(|signer| is_retired(node, &signer)) {
        return Ok(());
    }
    let actor = piece.guilty.actor.clone();
    let keep = |piece: &Piece| node.store.save_evidence(&piece.name, &piece.bytes);
    if node.evidence.admit(piece, keep)? {
        let what = node.evidence.against(&actor);
        node.alarms.raise(
            Cause::Evidence(actor),
            format!("{what}: `e2l evidence` shows the proof"),
        );
    }
    Ok(())
}
