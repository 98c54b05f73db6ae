//! Contradictions of others: found, verified as any third party would, kept, and passed on to the other peers.

use crate::chain::leader_certificate;
use crate::evidence_book::Piece;
use crate::node::Node;
use crate::obsolete_votes::discard_obsolete;
use crate::retired_keys::{is_retired, is_retired_by_decision, settled_height};
use crate::votes_in::now_nano;
use bytes::Bytes;
use e2l_ledger::proof::{Evidence, Signed};
use e2l_ledger::{
    BatchHeader, Block, Canonical, Certificate, Envelope, ProposalHeader, SignedBatch, SignedProposal,
    SignedVote, Vote,
};
use e2l_store::{ActorVote, StoreError};
use std::mem::discriminant;
use std::sync::Arc;
use std::time::Duration;

/// Different statements of one actor of one kind about one height that are kept: two are the evidence.
const MAX_STATEMENTS: usize = 2;
/// Most pieces that are taken from one message.
pub const MAX_PASSED_ON: usize = 16;

/// Compares a vote with its signer's earlier ones, stored or in `heard`, and keeps a contradiction as evidence. Returns whether the
/// vote is to be stored: it is new, and it fits this peer's chain or is among the first two of its kind.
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
    let newest = node.store.newest_vote_height(actor, &vote.vote);
    let mut stored = match newest {
        Some(newest) if newest >= vote.vote.height() => node.store.votes(vote.vote.height())?,
        _ => Vec::new(),
    };
    discard_obsolete(node, (actor, vote), &mut stored)?;
    let alike = stored.iter().chain(heard).filter(|(other_actor, other)| {
        other_actor == actor
            && other.vote.height() == vote.vote.height()
            && discriminant(&other.vote) == discriminant(&vote.vote)
    });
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

/// A vote about a height that somebody passes on is compared with what its signer told this peer. It counts only if
/// its signer speaks for itself, as `speaker`: what a liar has told another peer must not outvote this one. One that is
/// not a voting peer's, or is not signed, is nothing. One of a certificate that no longer holds counts for nothing and
/// convicts all the same. Says whether it counts.
///
/// # Errors
/// The store cannot be read or written.
pub fn hear(
    node: &Node,
    speaker: Option<&str>,
    height: u64,
    passed_on: &Signed<Vote>,
) -> Result<bool, StoreError> {
    let Ok(certificate) = Certificate::parse(&passed_on.certificate) else {
        return Ok(false);
    };
    let (signer, vote) = (certificate.member(), &passed_on.statement);
    let about = vote.height() == height && *vote.network() == node.network;
    let voter = node.config().is_voting_peer(signer) && signer != node.me.member();
    if !about || !voter || certificate.check_issued(&node.config()).is_err() || is_retired(node, &certificate)
    {
        return Ok(false);
    }
    let signed = node
        .signatures
        .verify(&vote.digest(), &passed_on.signature, &certificate);
    if signed.is_err() {
        return Ok(false);
    }
    let vote = SignedVote {
        vote: vote.clone(),
        signature: passed_on.signature.clone(),
    };
    let _keeping = node.keeping_votes.lock();
    let worth_keeping = check_vote(node, (&signer.actor, &vote), &certificate, &[])?;
    let speaks = speaker == Some(signer.actor.as_str());
    if !speaks
        || certificate.check(&node.config(), now_nano()).is_err()
        || !node.endorsers.remember(&certificate)?
    {
        return Ok(false);
    }
    if worth_keeping {
        node.store.save_votes(&[(signer.actor.clone(), vote.clone())])?;
    }
    // Kept before it counts: whoever asks for what it makes final must find it.
    node.on_vote(&signer.actor, &vote);
    Ok(true)
}

/// A vote in the form in which it is passed on.
pub fn signed_vote(vote: &SignedVote, certificate: &Certificate) -> Signed<Vote> {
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

/// Votes about a height that somebody passes on.
///
/// # Errors
/// As [`hear`].
pub fn hear_all(node: &Node, height: u64, passed_on: &[Signed<Vote>]) -> Result<(), StoreError> {
    for vote in passed_on {
        hear(node, None, height, vote)?;
    }
    node.advance();
    Ok(())
}

/// A proposal with its leader's certificate, as proof of what that leader said; `None` if the certificate is not
/// known here.
///
/// # Errors
/// The store cannot be read.
pub fn signed_proposal(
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

/// Two payloads of one place in the log: keeps both as evidence, if one leader signed both for one term and height.
///
/// # Errors
/// The store cannot be read or written.
pub fn check_proposals(node: &Node, one: &SignedProposal, other: &SignedProposal) -> Result<(), StoreError> {
    match (signed_proposal(node, one)?, signed_proposal(node, other)?) {
        (Some(one), Some(other)) => convict(node, &Evidence::Proposals(one, other)),
        _ => Ok(()),
    }
}

/// What this peer was told about a height: the proposal it executed, and the votes it heard, with the newest of each peer. Those show who is on
/// this peer's chain, whatever the height.
///
/// # Errors
/// The store cannot be read.
pub fn told(node: &Node, height: u64) -> Result<Option<Told>, StoreError> {
    let Some(statement) = node.newest().view.proposal_statement(height)? else {
        return Ok(None);
    };
    let Some(proposal) = signed_proposal(node, &statement)? else {
        return Ok(None);
    };
    let mut votes = Vec::new();
    let newest = node.store.newest_votes().into_iter();
    let newest = newest.filter(|(_, vote)| vote.vote.height() != height);
    for (_, vote) in node.store.votes(height)?.into_iter().chain(newest) {
        if let Some(certificate) = node.endorsers.get(&vote.signature.certificate)? {
            votes.push(signed_vote(&vote, &certificate));
        }
    }
    Ok(Some(Told { proposal, votes }))
}

/// What a peer was told about a height, signed by whoever told it.
pub struct Told {
    /// By the leader.
    pub proposal: Signed<ProposalHeader>,
    /// By the other peers.
    pub votes: Vec<Signed<Vote>>,
}

/// Compares what another peer was told about a height with what this one was told: keeps as evidence what one
/// member signed both ways. Only signatures speak here, so the other peer need not be trusted.
///
/// # Errors
/// The store cannot be read or written.
pub fn compare(node: &Node, height: u64, other: Told) -> Result<(), StoreError> {
    let Some(own) = told(node, height)? else {
        return Ok(());
    };
    convict(node, &Evidence::Proposals(own.proposal, other.proposal))?;
    hear_all(node, height, &other.votes)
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

/// Marks the evidence against peers as spent if the actors have retired its key. A thief may have signed it.
/// Expiry is not enough, or a liar could make room for ever more evidence by itself. Runs until the process ends.
pub async fn mark_spent(node: Arc<Node>) {
    let mut marked = None;
    loop {
        let (epochs, next) = (
            node.anchor.trust_epochs(),
            settled_height(&node).saturating_add(1),
        );
        let trust = (epochs.len(), epochs.partition_point(|epoch| epoch.from <= next));
        if marked.replace(trust) != Some(trust) {
            let node = node.clone();
            let mark = move || {
                node.evidence.mark_spent(|evidence| {
                    peer_signers(evidence).any(|signer| is_retired_by_decision(&node, &signer))
                })
            };
            // It fails only when the process ends.
            let _ = tokio::task::spawn_blocking(mark).await;
        }
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
}

/// Keeps evidence that anybody can verify with the genesis, unless a peer's retired key has signed it.
///
/// # Errors
/// The store cannot be written.
pub fn convict(node: &Node, evidence: &Evidence) -> Result<(), StoreError> {
    let Some(piece) = Piece::of(evidence, &node.anchor) else {
        return Ok(());
    };
    // A convicted peer does not count when a dispute is to end, so a leaked old key must not convict it.
    if peer_signers(evidence).any(|signer| is_retired(node, &signer)) {
        return Ok(());
    }
    let actor = piece.guilty.actor.clone();
    let keep = |piece: &Piece| node.store.save_evidence(&piece.name, &piece.bytes);
    if node.evidence.admit(piece, keep)? {
        // One alarm for each actor: nobody hides other alarms behind contradictions of his own.
        let what = node.evidence.against(&actor);
        node.alarms.keep(
            &format!("contradictions of {actor}"),
            format!("{what}: `e2l evidence` shows the proof"),
        );
    }
    Ok(())
}
