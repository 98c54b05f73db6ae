use super::{Anchor, ProofError};
use crate::block::Header;
use crate::canonical::Canonical;
use crate::certificate::Certificate;
use crate::hash::Digest;
use crate::in_force::InForce;
use crate::policy::Policy;
use crate::quorum::Quorum;
use crate::vote::{SignedVote, Vote};
use borsh::{BorshDeserialize, BorshSerialize};
use std::collections::BTreeSet;
use std::mem::take;
use std::sync::Arc;

/// Proof that a header is final: endorsements of it, or of a header above it that descends from it.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct FinalHeaderProof {
    /// The header.
    pub header: Header,
    /// The headers above it up to the one that is endorsed; none when it is endorsed itself.
    pub descendants: Vec<Header>,
    /// Endorsements of the last of these, sorted by the endorsing actor.
    pub endorsements: Vec<SignedVote>,
    /// DER bytes of the endorsers' certificates, in the same order.
    pub certificates: Vec<Vec<u8>>,
}

impl Canonical for FinalHeaderProof {
    const WHAT: &'static str = "proof of a final header";
}

/// A header that is final, and who says so.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct FinalHeader {
    /// The header.
    pub header: Header,
    /// Actors that endorsed it, sorted.
    pub endorsed_by: Vec<String>,
    /// Number of voting actors of its configuration.
    pub voters: usize,
}

impl FinalHeader {
    /// Whether every voting actor has endorsed it.
    pub fn is_sealed(&self) -> bool {
        self.endorsed_by.len() >= self.voters
    }
}

impl FinalHeaderProof {
    /// Checks that the header is final in the network of the genesis.
    ///
    /// # Errors
    /// The first check that fails.
    pub fn verify(&self, anchor: &Anchor) -> Result<FinalHeader, ProofError> {
        anchor.verified_once(self, || self.check(anchor))
    }

    fn check(&self, anchor: &Anchor) -> Result<FinalHeader, ProofError> {
        anchor.check_network(&self.header)?;
        anchor.check_pins(self)?;
        let config = anchor.config_of(&self.header)?;
        for header in &self.descendants {
            anchor.config_of(header)?;
        }
        let endorsed = self.check_chain()?;
        let above = anchor.config_of(endorsed)?;
        let endorsed_by =
            self.check_endorsements([&config, &above], endorsed, anchor.time_floor(endorsed.height))?;
        self.check_quorum(&config, &endorsed_by, || anchor.config_after(endorsed))?;
        Ok(FinalHeader {
            header: self.header.clone(),
            endorsed_by: endorsed_by.into_iter().collect(),
            voters: config.voters().count(),
        })
    }

    /// Heights whose configurations it takes to judge it. Whether an endorsed change has taken an actor's vote is seen at the next.
    pub fn heights(&self) -> impl Iterator<Item = u64> + use<> {
        let first = self.header.height;
        let endorsed = self.endorsed_header();
        let changes = usize::from(endorsed.next_config_root != endorsed.config_root);
        first..=first.saturating_add((self.descendants.len() + changes) as u64)
    }

    /// The header that the endorsements are for.
    pub fn endorsed_header(&self) -> &Header {
        self.descendants.last().unwrap_or(&self.header)
    }

    /// Whether these actors are enough to make the header final, by what is in force at its height, and `after` the endorsed one.
    pub(super) fn check_quorum(
        &self,
        config: &InForce,
        endorsed_by: &BTreeSet<String>,
        after: impl FnOnce() -> Result<Arc<InForce>, ProofError>,
    ) -> Result<(), ProofError> {
        let quorum = Quorum::of(config);
        let has_endorsed = |actor: &str| endorsed_by.contains(actor);
        if quorum.is_met(&quorum, has_endorsed) {
            return Ok(());
        }
        // What comes after matters only where a majority is not enough.
        let voters = quorum.voters().count();
        if Policy::Majority.is_met(endorsed_by.len(), voters)
            && quorum.is_met(&Quorum::of(&*after()?), has_endorsed)
        {
            return Ok(());
        }
        Err(ProofError::TooFewEndorsements {
            height: self.header.height,
            found: endorsed_by.len(),
            required: quorum.required(),
            voters,
        })
    }

    /// Leaves out endorsements that do not count by this.
    pub(super) fn retain_counted(&mut self, in_force: &InForce) {
        let endorsed = self.endorsed_header().clone();
        let digest = endorsed.digest();
        let (votes, certificates) = (take(&mut self.endorsements), take(&mut self.certificates));
        let counted = votes.into_iter().zip(certificates).filter(|(vote, der)| {
            check_endorsement([in_force; 2], &endorsed, &digest, i64::MIN, vote, der).is_ok()
        });
        (self.endorsements, self.certificates) = counted.unzip();
    }

    /// Checks that each header follows the one before it, and returns the last.
    ///
    /// # Errors
    /// [`ProofError::Chain`].
    pub fn check_chain(&self) -> Result<&Header, ProofError> {
        let mut below = &self.header;
        for header in &self.descendants {
            let follows = header.network == below.network
                && header.previous == below.digest()
                && Some(header.height) == below.height.checked_add(1)
                && header.config_root == below.next_config_root
                && header.time_nano >= below.time_nano;
            if !follows {
                return Err(ProofError::Chain {
                    height: header.height,
                });
            }
            below = header;
        }
        Ok(below)
    }

    /// The actors that endorse the header: by an endorsement of it or of one above. They must have a vote on both, as
    /// the configuration may have changed in between. No certificate may have expired before `time_floor`.
    pub(super) fn check_endorsements(
        &self,
        in_force: [&InForce; 2],
        endorsed: &Header,
        time_floor: i64,
    ) -> Result<BTreeSet<String>, ProofError> {
        let height = endorsed.height;
        let unfit = |why: String| ProofError::Endorsement { height, why };
        if self.certificates.len() != self.endorsements.len() {
            return Err(unfit(format!(
                "{} endorsements come with {} certificates",
                self.endorsements.len(),
                self.certificates.len()
            )));
        }
        let digest = endorsed.digest();
        let mut actors = BTreeSet::new();
        for (vote, der) in self.endorsements.iter().zip(&self.certificates) {
            let actor = check_endorsement(in_force, endorsed, &digest, time_floor, vote, der)?;
            // One order, so that a proof has one form.
            if actors.last().is_some_and(|last| *last >= actor) {
                return Err(unfit(format!(
                    "that of actor `{actor}` stands twice or out of order"
                )));
            }
            actors.insert(actor);
        }
        Ok(actors)
    }
}

/// The actor whose peer endorsed a header.
fn check_endorsement(
    [config, above]: [&InForce; 2],
    header: &Header,
    digest: &Digest,
    time_floor: i64,
    vote: &SignedVote,
    der: &[u8],
) -> Result<String, ProofError> {
    let unfit = |why: String| ProofError::Endorsement {
        height: header.height,
        why,
    };
    match &vote.vote {
        Vote::Endorsement(said)
            if said.network == header.network && said.height == header.height && said.header == *digest => {}
        other => {
            return Err(unfit(format!(
                "it is a statement about height {}",
                other.height()
            )));
        }
    }
    let certificate = Certificate::parse(der)?;
    let member = certificate.member();
    if !config.is_voting_peer(member) || !above.is_voting_peer(member) {
        return Err(unfit(format!("{member} is not the peer of a voting actor")));
    }
    // A block may be endorsed long after its time, with a certificate that was issued since.
    certificate.check_since(above, header.time_nano.max(time_floor))?;
    vote.signature
        .verify(&vote.vote.digest(), &certificate)
        .map_err(|source| ProofError::signature(member, source))?;
    Ok(member.actor.clone())
}
