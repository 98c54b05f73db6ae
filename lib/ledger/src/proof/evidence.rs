//! Evidence of equivocation: one member has signed two contradictory messages.

use super::anchor::Anchor;
use super::error::ProofError;
use super::final_header::{FinalHeaderProof, WINDOW};
use crate::block::{Header, ProposalHeader, SignedVote};
use crate::config::NetworkConfig;
use crate::encoding::{Canonical, Digest};
use crate::envelope::BatchHeader;
use crate::pki::{Certificate, Member, PublicKey, Role, Signature, SignatureError};
use borsh::{BorshDeserialize, BorshSerialize};

/// A signed header with its signer's certificate, as evidence contains it.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Signed<T> {
    /// The signed header.
    pub statement: T,
    /// The signature on the header's digest.
    pub signature: Signature,
    /// DER bytes of the signer's certificate.
    pub certificate: Vec<u8>,
}

impl Canonical for Signed<ProposalHeader> {
    const WHAT: &'static str = "signed proposal header";
}

impl Canonical for Signed<BatchHeader> {
    const WHAT: &'static str = "signed batch header";
}

impl Signed<BatchHeader> {
    /// Verifies the sender's signature. The certificate may have been issued under any known configuration.
    ///
    /// # Errors
    /// The first check that fails.
    pub fn verify(&self, anchor: &Anchor) -> Result<(), ProofError> {
        let header = &self.statement;
        if header.network != *anchor.network() {
            return Err(ProofError::OtherNetwork {
                found: header.network,
                expected: *anchor.network(),
            });
        }
        let certificate = Certificate::parse(&self.certificate)?;
        check_issued_ever(&certificate, anchor)?;
        let member = certificate.member();
        if *member != header.sender {
            return Err(innocent(format!("{member} signed what names another sender")));
        }
        let signed = self.signature.verify(&header.digest(), &certificate);
        signed.map_err(|source| ProofError::signature(member, source))
    }
}

/// Proof that one member has signed two conflicting messages for the same block height or batch number
/// (docs/spec/proofs.md, "Evidence").
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub enum Evidence {
    /// A peer's signing key has endorsed two different chains.
    Votes {
        /// The endorsement on the first chain.
        lower: SignedVote,
        /// The endorsement on the second chain, at the same or a greater height.
        upper: SignedVote,
        /// The headers that link `upper` down to the height of `lower`: those of the second chain above that
        /// height, in ascending order. At most [`WINDOW`].
        headers: Vec<Header>,
    },
    /// A leader has signed two block proposals for the same term, height and parent.
    Proposals(Signed<ProposalHeader>, Signed<ProposalHeader>),
    /// A collector signed two batches with one incarnation and sequence number.
    Batches(Signed<BatchHeader>, Signed<BatchHeader>),
}

impl Canonical for Evidence {
    const WHAT: &'static str = "evidence";
}

/// The result of verifying [`Evidence`]: who has equivocated, and how.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Equivocation {
    /// The member that signed both messages.
    pub member: Member,
    /// A description, such as "endorsed two headers at height 7".
    pub what: String,
    /// Digests of the two messages.
    pub statements: (Digest, Digest),
}

impl Evidence {
    /// Verifies that one member of the network has signed both messages, and that they conflict.
    ///
    /// Evidence stays valid after its key has expired, or was revoked or replaced.
    ///
    /// # Errors
    /// The first check that fails.
    pub fn verify(&self, anchor: &Anchor) -> Result<Equivocation, ProofError> {
        match self {
            Self::Votes {
                lower,
                upper,
                headers,
            } => check_votes(anchor, lower, upper, headers),
            Self::Proposals(first, second) => check_proposals(anchor, first, second),
            Self::Batches(first, second) => check_batches(anchor, first, second),
        }
    }

    /// Returns the height up to which a verifier must know the configurations to verify the evidence.
    pub fn height(&self, anchor: &Anchor) -> u64 {
        let certificates = match self {
            Self::Votes { lower, .. } => return holder(anchor, &lower.key).map_or(0, |(from, _)| from),
            Self::Proposals(one, other) => [&one.certificate, &other.certificate],
            Self::Batches(one, other) => [&one.certificate, &other.certificate],
        };
        let issued = |der: &Vec<u8>| issued_from(&Certificate::parse(der).ok()?, anchor);
        certificates.into_iter().filter_map(issued).max().unwrap_or(0)
    }

    /// Extracts evidence from a fork, that is, from two valid finality proofs for different headers at one
    /// height. `config` is that height's configuration.
    ///
    /// Returns one piece of evidence for each key that has signed both proofs. With `n` voters and a quorum
    /// of `q`, there are at least `2q − n` such keys.
    pub fn of_conflict(
        one: &FinalHeaderProof,
        other: &FinalHeaderProof,
        config: &NetworkConfig,
    ) -> Vec<Self> {
        let (low, high) = match one.descendants.len() <= other.descendants.len() {
            true => (one, other),
            false => (other, one),
        };
        let (headers, uppers) = (&high.descendants[low.descendants.len()..], high.votes(config));
        let pieces = low.votes(config).into_iter().filter_map(|(_, lower)| {
            let (_, upper) = uppers.iter().find(|(_, upper)| upper.key == lower.key)?;
            Some(Self::Votes {
                lower,
                upper: upper.clone(),
                headers: headers.to_vec(),
            })
        });
        pieces.collect()
    }
}

fn innocent(why: impl Into<String>) -> ProofError {
    ProofError::NoContradiction(why.into())
}

/// Verifies the signatures on two different messages, and returns the one member that made both.
fn signer<T>(
    anchor: &Anchor,
    role: Role,
    statements: [(&Signed<T>, &Digest, &Digest); 2],
) -> Result<Member, ProofError> {
    let mut found: Option<Member> = None;
    for (signed, network, digest) in statements {
        if network != anchor.network() {
            return Err(ProofError::OtherNetwork {
                found: *network,
                expected: *anchor.network(),
            });
        }
        let certificate = Certificate::parse(&signed.certificate)?;
        check_issued_ever(&certificate, anchor)?;
        let member = certificate.member();
        if member.role != role {
            return Err(innocent(format!("{member} is no {role}")));
        }
        signed
            .signature
            .verify(digest, &certificate)
            .map_err(|source| ProofError::signature(member, source))?;
        match &found {
            Some(other) if other != member => {
                return Err(innocent(format!("one is signed by {other}, one by {member}")));
            }
            _ => found = Some(member.clone()),
        }
    }
    if statements[0].2 == statements[1].2 {
        return Err(innocent("they are the same"));
    }
    found.ok_or_else(|| innocent("there is none"))
}

/// Checks that an authority of any known configuration has issued the certificate.
fn check_issued_ever(certificate: &Certificate, anchor: &Anchor) -> Result<(), ProofError> {
    if issued_from(certificate, anchor).is_some() {
        return Ok(());
    }
    Ok(certificate.check_issued(&anchor.newest())?)
}

/// Returns the first height of the earliest known configuration whose authorities have issued the
/// certificate.
fn issued_from(certificate: &Certificate, anchor: &Anchor) -> Option<u64> {
    let versions = anchor.trust_versions();
    let mut issued = versions
        .iter()
        .filter(|version| certificate.check_issued(&version.config).is_ok());
    issued.next().map(|version| version.from)
}

/// Returns the first height at which a voter's peer has this signing key, and that peer.
fn holder(anchor: &Anchor, key: &PublicKey) -> Option<(u64, Member)> {
    anchor.versions().iter().find_map(|version| {
        let (actor, peer) = version
            .config
            .voters()
            .find(|(_, peer)| peer.signing_key == *key)?;
        Some((version.from, Member::peer(&actor.name, &peer.name)))
    })
}

fn check_votes(
    anchor: &Anchor,
    lower: &SignedVote,
    upper: &SignedVote,
    headers: &[Header],
) -> Result<Equivocation, ProofError> {
    if lower.key != upper.key {
        return Err(innocent("two keys have signed them"));
    }
    let (_, member) = holder(anchor, &lower.key).ok_or_else(|| innocent("no voter has had their key"))?;
    let (height, between) = (lower.vote.height, headers.len() as u64);
    if between > WINDOW || height.checked_add(between) != Some(upper.vote.height) {
        return Err(innocent(format!(
            "they are about heights {height} and {}, and come with {between} headers",
            upper.vote.height
        )));
    }
    let mut ancestor = upper.vote.header;
    for (header, above) in headers.iter().rev().zip((1..=between).rev()) {
        if header.digest() != ancestor || header.height != height + above {
            return Err(ProofError::Chain {
                height: header.height,
            });
        }
        ancestor = header.previous;
    }
    if ancestor == lower.vote.header {
        return Err(innocent("they are about one chain"));
    }
    for signed in [lower, upper] {
        if signed.vote.network != *anchor.network() {
            return Err(ProofError::OtherNetwork {
                found: signed.vote.network,
                expected: *anchor.network(),
            });
        }
        if !signed.is_authentic() {
            return Err(ProofError::signature(&member, SignatureError::Mismatch));
        }
    }
    Ok(Equivocation {
        member,
        what: format!("endorsed two headers at height {height}"),
        statements: (lower.vote.digest(), upper.vote.digest()),
    })
}

fn check_proposals(
    anchor: &Anchor,
    first: &Signed<ProposalHeader>,
    second: &Signed<ProposalHeader>,
) -> Result<Equivocation, ProofError> {
    let (a, b) = (&first.statement, &second.statement);
    if (a.term, a.height) != (b.term, b.height) {
        return Err(innocent(format!(
            "they are for term {} height {}, and term {} height {}",
            a.term, a.height, b.term, b.height
        )));
    }
    // Raft terms restart after a resume, so equal term and height alone are no contradiction.
    if a.previous != b.previous {
        return Err(innocent("they continue different proposals"));
    }
    let digests = (a.digest(), b.digest());
    let statements = [(first, &a.network, &digests.0), (second, &b.network, &digests.1)];
    let member = signer(anchor, Role::Peer, statements)?;
    if a.leader != member || b.leader != member {
        return Err(innocent(format!("{member} signed what names another leader")));
    }
    Ok(Equivocation {
        member,
        what: format!("proposed two blocks at height {} in term {}", a.height, a.term),
        statements: digests,
    })
}

fn check_batches(
    anchor: &Anchor,
    first: &Signed<BatchHeader>,
    second: &Signed<BatchHeader>,
) -> Result<Equivocation, ProofError> {
    let (a, b) = (&first.statement, &second.statement);
    if (a.incarnation, a.sequence) != (b.incarnation, b.sequence) {
        return Err(innocent(format!(
            "they are batch {} of incarnation {}, and batch {} of incarnation {}",
            a.sequence, a.incarnation, b.sequence, b.incarnation
        )));
    }
    let digests = (a.digest(), b.digest());
    let statements = [(first, &a.network, &digests.0), (second, &b.network, &digests.1)];
    let member = signer(anchor, Role::Collector, statements)?;
    if a.sender != member || b.sender != member {
        return Err(innocent(format!("{member} signed what names another sender")));
    }
    Ok(Equivocation {
        member,
        what: format!(
            "signed two batches with number {} in incarnation {}",
            a.sequence, a.incarnation
        ),
        statements: digests,
    })
}
