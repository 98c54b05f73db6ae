//! Evidence against other members: pairs of signed messages that contradict each other.
//!
//! ```text
//!   two votes, block proposals or batches ─┐
//!   evidence that a peer relays ───────────┴─► verify ─► store ─► alarm ─► announce to all peers
//! ```
//!
//! The [`EvidencePool`] keeps only what a third party can verify with the genesis, and its [`EvidenceBook`]
//! bounds the amount. Evidence never halts a peer or removes a member: the actors decide that.

mod book;

use crate::base::{Cause, Process};
use crate::chain::{Chain, leader_certificate};
use book::{EvidenceBook, Piece};
use bytes::Bytes;
use e2l_ledger::proof::{Evidence, Signed};
use e2l_ledger::{
    BatchHeader, Block, Canonical, Certificate, Envelope, Member, ProposalHeader, SignedBatch,
    SignedProposal, Vote,
};
use e2l_store::{ActorVote, StoreError};
use std::sync::Arc;

/// Most different votes of one key at one height that are stored. Two are enough as evidence.
const MAX_STATEMENTS: usize = 2;
/// Most pieces of evidence that are accepted from one message.
pub const MAX_PASSED_ON: usize = 16;

/// The evidence that this peer has.
pub struct EvidencePool {
    process: Arc<Process>,
    chain: Arc<Chain>,
    /// The verified pieces.
    pub book: EvidenceBook,
}

impl EvidencePool {
    /// Loads the evidence from the chain's store.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn load(chain: Arc<Chain>) -> Result<Arc<Self>, StoreError> {
        let book = EvidenceBook::load(&chain.store, &chain.anchor)?;
        Ok(Arc::new(Self {
            process: chain.process.clone(),
            chain,
            book,
        }))
    }
}

/// Compares a vote with its signer's earlier votes, in the store or in `heard`, and keeps a contradiction as
/// evidence. No other vote may be stored between this call and storing this vote.
///
/// Returns whether to store the vote. A vote is stored if it is new, and either matches this peer's chain or
/// is one of the first two that its key has signed at that height.
///
/// # Errors
/// The store cannot be read or written.
pub fn check_vote(
    evidence_pool: &EvidencePool,
    (actor, vote): &ActorVote,
    heard: &[ActorVote],
) -> Result<bool, StoreError> {
    let chain = &evidence_pool.chain;
    let Vote { height, header, .. } = vote.vote;
    // An honest peer votes in ascending order of height, so there is usually no earlier vote to read from the
    // store.
    let stored = match chain.store.newest_vote_height(actor) {
        Some(newest) if newest >= height => chain.store.votes(height)?,
        _ => Vec::new(),
    };
    let known = stored.iter().chain(heard).map(|(_, other)| other);
    let rivals = Vec::from_iter(known.filter(|other| other.key == vote.key && other.vote.height == height));
    if rivals.iter().any(|other| other.vote == vote.vote) {
        return Ok(false);
    }
    // If the key was stolen, the earlier votes may be the thief's. So a vote that matches this peer's chain
    // is stored even beyond the limit.
    if rivals.len() >= MAX_STATEMENTS {
        return Ok(chain.header_at(height) == Some(header));
    }
    // Verifying evidence is costly, so it is skipped where the evidence would not be kept.
    let config = chain.anchor.signers_at(height);
    let peer = config.actor(actor).and_then(|known| known.peer.as_ref());
    if let Some(rival) = rivals.first()
        && peer.is_some_and(|peer| evidence_pool.book.has_room(&Member::peer(actor, &peer.name)))
    {
        let evidence = Evidence::Votes {
            lower: (*rival).clone(),
            upper: vote.clone(),
            headers: Vec::new(),
        };
        convict(evidence_pool, &evidence)?;
    }
    Ok(true)
}

/// Keeps two different batches with the same collector and number as evidence.
///
/// # Errors
/// The store cannot be written.
pub fn check_batches(
    evidence_pool: &EvidencePool,
    one: (&SignedBatch, &Certificate),
    other: (&SignedBatch, &Certificate),
) -> Result<(), StoreError> {
    convict(
        evidence_pool,
        &Evidence::Batches(signed_batch(one), signed_batch(other)),
    )
}

/// Returns a batch's header with its signature and certificate, so that a third party can verify it.
pub fn signed_batch((batch, certificate): (&SignedBatch, &Certificate)) -> Signed<BatchHeader> {
    Signed {
        statement: batch.header.clone(),
        signature: batch.signature.clone(),
        certificate: certificate.der().to_vec(),
    }
}

/// Keeps two conflicting batches as evidence: `batch`, and the batch with the same number that `block` has
/// executed.
///
/// # Errors
/// The store cannot be read or written.
pub fn check_ledger_batch(
    evidence_pool: &EvidencePool,
    block: &Block,
    batch: &SignedBatch,
    certificate: &Certificate,
) -> Result<(), StoreError> {
    if evidence_pool.book.has_room(certificate.member())
        && let Some(stored) = executed_batch(block, &batch.header)
        && let Some(known) = evidence_pool.chain.certificate(&stored.signature.certificate)?
    {
        check_batches(evidence_pool, (stored, &known), (batch, certificate))?;
    }
    Ok(())
}

/// Returns the batch with `header`'s sender and number that `block` has executed.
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

/// Returns a block proposal's header with its leader's signature and certificate, or `None` if the
/// certificate is unknown.
///
/// # Errors
/// The store cannot be read.
fn signed_proposal(
    chain: &Chain,
    proposal: &SignedProposal,
) -> Result<Option<Signed<ProposalHeader>>, StoreError> {
    let certificate = leader_certificate(chain, proposal)?;
    Ok(certificate.map(|certificate| Signed {
        statement: proposal.header.clone(),
        signature: proposal.signature.clone(),
        certificate: certificate.der().to_vec(),
    }))
}

/// Keeps two block proposals as evidence, if one leader signed both for the same term and height.
///
/// # Errors
/// The store cannot be read or written.
pub fn check_proposals(
    evidence_pool: &EvidencePool,
    one: &SignedProposal,
    other: &SignedProposal,
) -> Result<(), StoreError> {
    match (
        signed_proposal(&evidence_pool.chain, one)?,
        signed_proposal(&evidence_pool.chain, other)?,
    ) {
        (Some(one), Some(other)) => convict(evidence_pool, &Evidence::Proposals(one, other)),
        _ => Ok(()),
    }
}

/// Verifies and keeps evidence that another peer has relayed.
///
/// # Errors
/// The store cannot be written.
pub fn receive(evidence_pool: &EvidencePool, pieces: &[Bytes]) -> Result<(), StoreError> {
    let pieces = pieces.iter().take(MAX_PASSED_ON);
    // A peer resends all its evidence after each start, so skip known pieces without verifying them.
    let new = pieces.filter(|piece| !evidence_pool.book.has(piece));
    let mut decoded = new.filter_map(|piece| Evidence::decode(piece).ok());
    decoded.try_for_each(|evidence| convict(evidence_pool, &evidence))
}

/// Returns whether `evidence` against a peer uses a key that was no longer in use at the newest sealed block.
/// Nobody guards such a retired key, so its signatures must not count against its former holder.
fn has_retired_key(chain: &Chain, evidence: &Evidence, guilty: &Member) -> bool {
    let settled = chain.agreement.sealed_height();
    let mut configs = chain.anchor.versions();
    configs.drain(..configs.partition_point(|version| version.from <= settled + 1) - 1);
    // If the actor has left the network, the evidence still counts. Otherwise it could escape blame by
    // leaving.
    if configs
        .first()
        .is_some_and(|first| first.config.actor(&guilty.actor).is_none())
    {
        return false;
    }
    match evidence {
        Evidence::Votes { lower, .. } => configs.iter().all(|version| {
            let peer = version.config.peer_of(guilty);
            peer.is_none_or(|(_, peer)| peer.signing_key != lower.key)
        }),
        Evidence::Proposals(one, other) => {
            // Check expiry against the sealed block's time, so that a wrong local clock cannot suppress
            // evidence.
            let header = chain.newest().view.header(settled).ok().flatten();
            let time_nano = header.map_or(i64::MIN, |header| header.time_nano);
            let mut signers = [one, other]
                .into_iter()
                .flat_map(|signed| Certificate::parse(&signed.certificate));
            signers.any(|signer| {
                configs
                    .iter()
                    .all(|version| signer.check_since(&version.config, time_nano).is_err())
            })
        }
        Evidence::Batches(..) => false,
    }
}

/// Verifies `evidence` against the genesis, stores it and raises an alarm. Ignores evidence that is invalid,
/// or signed with a peer's retired key.
///
/// # Errors
/// The store cannot be written.
pub fn convict(evidence_pool: &EvidencePool, evidence: &Evidence) -> Result<(), StoreError> {
    let chain = &evidence_pool.chain;
    let Some(piece) = Piece::of(evidence, &chain.anchor) else {
        return Ok(());
    };
    if has_retired_key(chain, evidence, &piece.guilty) {
        return Ok(());
    }
    let actor = piece.guilty.actor.clone();
    let keep = |piece: &Piece| chain.store.save_evidence(&piece.name, &piece.bytes);
    if evidence_pool.book.admit(piece, keep)? {
        let what = evidence_pool.book.against(&actor);
        evidence_pool.process.alarms.raise(
            Cause::Evidence(actor),
            format!("{what}: `e2l status evidence` shows the proof"),
        );
    }
    Ok(())
}
