//! Votes of other peers: checked one by one, then counted and kept.

use crate::evidence;
use crate::node::Node;
use bytes::Bytes;
use e2l_ledger::{
    Canonical, Certificate, CertificateError, DecodeError, Digest, Domain, SignatureError, SignedVote,
};
use std::cell::LazyCell;
use std::time::{SystemTime, UNIX_EPOCH};

/// Most votes in one message.
pub const MAX_VOTES: usize = 1024;
/// Most votes that are stored under one hold of [`Node::keeping_votes`].
const AT_ONCE: usize = 32;

/// How far above the newest executed height votes are counted. A peer that is further behind hears the newest vote again,
/// because answers to its announcements repeat it.
pub const AHEAD: u64 = 1024;

/// Why votes are not acceptable. None of the message's further votes is counted.
#[derive(Debug, thiserror::Error)]
pub enum VotesError {
    /// The certificate beside them.
    #[error("their certificate: {0}")]
    Certificate(#[from] CertificateError),
    /// Someone else's.
    #[error("they are signed by {found}, not by a voting peer of {expected}")]
    OtherSigner {
        /// Member of the certificate.
        found: String,
        /// Actor that sent them.
        expected: String,
    },
    /// A vote's bytes.
    #[error(transparent)]
    Encoding(#[from] DecodeError),
    /// A vote's signature.
    #[error("height {height}: {source}")]
    Signature {
        /// Height of the vote.
        height: u64,
        /// What is wrong.
        source: SignatureError,
    },
    /// A vote for another network.
    #[error("a vote is for network {0}")]
    OtherNetwork(Digest),
    /// Too many at once.
    #[error("{0} votes in one message, at most {MAX_VOTES} are accepted")]
    TooMany(usize),
    /// Its actor has used too many certificates.
    #[error(
        "{0}'s peer has used too many certificates since this peer was started: restart this peer to accept more"
    )]
    TooManyCertificates(String),
    /// They cannot be kept.
    #[error(transparent)]
    Store(#[from] e2l_store::StoreError),
}

/// Now, in nanoseconds since the Unix epoch.
pub fn now_nano() -> i64 {
    let since = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
    i64::try_from(since.as_nanos()).unwrap_or(i64::MAX)
}

/// Checks that the signer is the actor's voting peer at a height. The newest configuration judges the certificate, because a peer signs
/// its last votes again when it has a new one. The exceptions are removed actors and [outgoing](Node::outgoing_config) voters.
fn check_signer(node: &Node, actor: &str, certificate: &Certificate, height: u64) -> Result<(), VotesError> {
    let (signer, config) = (certificate.member(), node.anchor.config_at(height));
    if signer.actor != actor || !config.is_voting_peer(signer) {
        return Err(VotesError::OtherSigner {
            found: signer.to_string(),
            expected: actor.to_owned(),
        });
    }
    match certificate.check(&node.configs.trusted(), now_nano()) {
        Err(CertificateError::UnknownActor(_)) => Ok(certificate.check(&config, now_nano())?),
        Err(_) if node.outgoing_config(certificate).is_some() => Ok(()),
        checked => Ok(checked?),
    }
}

/// Takes the votes that the peer of `actor` sent.
///
/// # Errors
/// The first vote that is not acceptable. Some of those before it may count.
pub fn take_votes(node: &Node, actor: &str, certificate: &Bytes, votes: &[Bytes]) -> Result<(), VotesError> {
    if votes.len() > MAX_VOTES {
        return Err(VotesError::TooMany(votes.len()));
    }
    if votes.is_empty() {
        return Ok(());
    }
    let certificate = match node.endorsers.in_memory(&Domain::Certificate.hash(certificate)) {
        Some(known) => known,
        None => Certificate::parse(certificate)?,
    };
    // It is computed after the first vote was verified. A made-up certificate would be compared with every configuration.
    let horizon = LazyCell::new(|| horizon(node, &certificate));
    let mut highest = None;
    for some in votes.chunks(AT_ONCE) {
        let mut verified = Vec::with_capacity(some.len());
        for bytes in some {
            let vote = verify(node, actor, &certificate, bytes)?;
            if vote.vote.height() <= *horizon {
                want_proof_if_needed(node, &certificate, vote.vote.height());
                highest = highest.max(Some(vote.vote.height()));
                verified.push(vote);
            }
        }
        count(node, actor, &certificate, verified)?;
    }
    if let Some(highest) = highest {
        node.missed_proofs.heard(actor, highest);
    }
    node.advance();
    Ok(())
}

/// The highest height at which a vote with this certificate is counted. Higher votes are ignored.
fn horizon(node: &Node, certificate: &Certificate) -> u64 {
    let ahead = node.newest().header.height.saturating_add(AHEAD);
    if certificate.check_trusted(&node.configs.trusted()).is_ok() {
        return ahead;
    }
    // It may still endorse the block that has ended its trust.
    let newest_first = node.anchor.trust_epochs().into_iter().rev();
    let distrusting = newest_first.take_while(|epoch| certificate.check_trusted(&epoch.config).is_err());
    distrusting
        .last()
        .map_or(0, |epoch| ahead.min(epoch.from.saturating_sub(1)))
}

/// Decodes a vote, and checks that the peer of `actor` has signed it with this certificate.
fn verify(
    node: &Node,
    actor: &str,
    certificate: &Certificate,
    bytes: &[u8],
) -> Result<SignedVote, VotesError> {
    let vote = SignedVote::decode(bytes)?;
    if *vote.vote.network() != node.network {
        return Err(VotesError::OtherNetwork(*vote.vote.network()));
    }
    let height = vote.vote.height();
    check_signer(node, actor, certificate, height)?;
    node.signatures
        .verify(&vote.vote.digest(), &vote.signature, certificate)
        .map_err(|source| VotesError::Signature { height, source })?;
    Ok(vote)
}

/// A vote counts even if its certificate was not trusted at its height. But it proves nothing, so the proof must come from another peer.
fn want_proof_if_needed(node: &Node, certificate: &Certificate, height: u64) {
    if certificate
        .check(&node.anchor.config_at(height), now_nano())
        .is_err()
    {
        let first = node.with_finality(|finality| finality.final_height()) + 1;
        node.missed_proofs.want(first, height);
    }
}

/// Stores and counts verified votes.
fn count(
    node: &Node,
    actor: &str,
    certificate: &Certificate,
    votes: Vec<SignedVote>,
) -> Result<(), VotesError> {
    if votes.is_empty() {
        return Ok(());
    }
    if !node.endorsers.remember(certificate)? {
        return Err(VotesError::TooManyCertificates(actor.to_owned()));
    }
    let mut kept: Vec<(String, SignedVote)> = Vec::with_capacity(votes.len());
    let _keeping = node.keeping_votes.lock();

    for vote in &votes {
        if evidence::check_vote(node, (actor, vote), certificate, &kept)? {
            kept.push((actor.to_owned(), vote.clone()));
        }
    }
    // Kept before they count: whoever asks for what they make final must find them.
    node.store.save_votes(&kept)?;
    for vote in votes {
        node.on_vote(actor, &vote);
    }
    Ok(())
}
