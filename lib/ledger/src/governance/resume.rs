//! Resumes: two thirds of the voters restart the ledger from an agreed base block, with new signing keys
//! (docs/spec/governance.md, "Resumes").
//!
//! An administrator of each of these voters signs a request whose argument is the [`Resume`]. These requests
//! form the block that follows the base. No leader proposes that block, and the new configuration's voters
//! endorse it.

use super::change::Change;
use crate::block::{Header, ProposalHeader, SignedProposal};
use crate::config::{ConfigError, GOVERNANCE, InForce, NewPeer, Policy, check_address, function};
use crate::encoding::{Canonical, DecodeError, Digest};
use crate::envelope::{Call, Envelope, Inspection, SignedRequest, check_envelope, check_signature};
use crate::pki::{Certificate, Signer};
use borsh::{BorshDeserialize, BorshSerialize};
use std::collections::{BTreeMap, BTreeSet};

/// The agreement to continue the ledger from a base block, in a new epoch.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Resume {
    /// The new epoch.
    pub epoch: u64,
    /// Header of the block from which the ledger continues. It also identifies the network.
    pub base: Header,
    /// Time of the resume's block, nanoseconds since the Unix epoch. Not before the base's.
    pub time_nano: i64,
    /// The voting actors that sign, by name.
    pub signers: BTreeMap<String, ResumeSigner>,
    /// The actors that are removed. They cannot be signers.
    pub dropped: BTreeSet<String>,
    /// Digests of the X.509 keys that are revoked.
    pub revoked: BTreeSet<Digest>,
}

impl Canonical for Resume {
    const WHAT: &'static str = "resume";
}

/// The entry of one signing actor in a [`Resume`].
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct ResumeSigner {
    /// Height and header digest of the newest block on the signer's peer. `None` if the peer has no block, or
    /// has lost its ledger.
    pub newest: Option<(u64, Digest)>,
    /// The signer's peer after the resume, with a new signing key.
    pub peer: NewPeer,
}

/// A resume with all its approvals: everything that a peer needs to apply it.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct ApprovedResume {
    /// The block proposal of the resume's block.
    pub proposal: SignedProposal,
    /// The last headers up to the base, in ascending order. They include every header that has no quorum
    /// certificate. Empty if the base is the genesis.
    pub headers: Vec<Header>,
}

impl Canonical for ApprovedResume {
    const WHAT: &'static str = "approved resume";
}

/// Why a resume cannot be used.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum InvalidResume {
    /// The resume cannot be decoded.
    #[error(transparent)]
    Encoding(#[from] DecodeError),
    /// The block proposal or the headers differ from the exact form that the resume determines.
    #[error("it is not made of one approval of the same resume by each signer, on top of its base")]
    Form,
    /// A signer's approval is invalid.
    #[error("the approval of `{actor}` does not hold: {why}")]
    Approval {
        /// The signer.
        actor: String,
        /// Why the approval is invalid.
        why: String,
    },
    /// Too few actors have signed.
    #[error("{found} of {voters} voting actors sign the resume, and {required} must")]
    TooFewSigners {
        /// Number of voters that have signed.
        found: usize,
        /// Number of voters that must sign.
        required: usize,
        /// Total number of voters.
        voters: usize,
    },
    /// The resume violates a rule about its epoch, signers or signing keys. The text says which.
    #[error("{0}")]
    Forbidden(String),
    /// The resulting configuration is invalid.
    #[error(transparent)]
    Config(#[from] ConfigError),
}

impl Resume {
    /// Height of the resume's own block.
    pub fn height(&self) -> u64 {
        self.base.height.saturating_add(1)
    }

    /// Signs an administrator's approval of the resume. `before` is the configuration after the base.
    pub fn sign(&self, before: &InForce, signer: &dyn Signer) -> SignedRequest {
        let (call, mut nonce) = (self.call(), [0; 16]);
        nonce.copy_from_slice(&call.digest().0[..16]);
        SignedRequest::sign(
            self.base.network,
            before.epoch,
            nonce,
            self.height(),
            call,
            signer,
        )
    }

    fn call(&self) -> Call {
        Call {
            chaincode: GOVERNANCE.to_owned(),
            function: function::RESUME.to_owned(),
            argument: self.encode(),
        }
    }

    /// Assembles the block proposal of the resume's block. Each approval comes with its DER certificate. No
    /// signature is verified.
    ///
    /// # Errors
    /// There is not exactly one approval of this resume for each signer.
    pub fn proposal(
        &self,
        mut approvals: Vec<(SignedRequest, Vec<u8>)>,
    ) -> Result<SignedProposal, InvalidResume> {
        approvals.sort_by(|(one, _), (other, _)| one.header.sender.actor.cmp(&other.header.sender.actor));
        let (requests, certificates): (Vec<_>, Vec<_>) = approvals.into_iter().unzip();
        let (actors, call) = (
            requests.iter().map(|request| &request.header.sender.actor),
            self.call(),
        );
        let fits =
            |request: &SignedRequest| request.call == call && request.header.expires_at == self.height();
        let is_whole = actors.eq(self.signers.keys()) && requests.iter().all(fits);
        let first = requests.first().filter(|_| is_whole).ok_or(InvalidResume::Form)?;
        let header = ProposalHeader {
            network: self.base.network,
            leader: first.header.sender.clone(),
            // Not term 0, which would mean that the network has never had a leader.
            term: 1,
            raft_index: self.base.raft_index.saturating_add(1),
            height: self.height(),
            previous: self.base.proposal,
            time_nano: self.time_nano,
            certificates_root: Digest::ZERO,
            envelopes_root: Digest::ZERO,
            envelopes: 0,
        };
        // Nobody signs this block proposal, so the first approval's signature serves as a placeholder.
        let signature = first.signature.clone();
        let envelopes = requests.into_iter().map(Envelope::Request);
        Ok(SignedProposal::with_roots(
            header,
            certificates,
            envelopes,
            |_| signature,
        ))
    }

    /// Extracts the resume from its block proposal. No signature is verified.
    ///
    /// # Errors
    /// The proposal is not the one that [`proposal`](Self::proposal) gives.
    pub fn of(proposal: &SignedProposal) -> Result<Self, InvalidResume> {
        let approval = |(envelope, der): (&std::sync::Arc<Envelope>, &Vec<u8>)| match &**envelope {
            Envelope::Request(request) => Some((request.clone(), der.clone())),
            Envelope::Batch(_) => None,
        };
        let approvals = Vec::from_iter(
            proposal
                .envelopes
                .iter()
                .zip(&proposal.certificates)
                .filter_map(approval),
        );
        let (first, _) = approvals.first().ok_or(InvalidResume::Form)?;
        let resume = Self::decode(&first.call.argument)?;
        let is_same = proposal.is_resume() && resume.proposal(approvals)? == *proposal;
        is_same.then_some(resume).ok_or(InvalidResume::Form)
    }

    /// Verifies a resume's block proposal and all its approvals. `before` is the configuration after the
    /// base. Returns the resume and the resulting configuration.
    ///
    /// # Errors
    /// The first rule that the resume violates.
    pub fn verify(proposal: &SignedProposal, before: &InForce) -> Result<(Self, InForce), InvalidResume> {
        let resume = Self::of(proposal)?;
        let approvals = proposal.envelopes.iter().zip(&proposal.certificates);
        for (actor, (envelope, der)) in resume.signers.keys().zip(approvals) {
            let checked = resume.check_approval(envelope, der, before);
            checked.map_err(|why| InvalidResume::Approval {
                actor: actor.clone(),
                why,
            })?;
        }
        let next = resume.apply(before)?;
        Ok((resume, next))
    }

    fn check_approval(&self, envelope: &Envelope, der: &[u8], config: &InForce) -> Result<(), String> {
        let certificate = Certificate::parse(der).map_err(|error| error.to_string())?;
        if self.revoked.contains(&certificate.key_digest()) {
            return Err("the resume revokes its key".to_owned());
        }
        let (inspection, network) = (Inspection::of(envelope), &self.base.network);
        check_envelope(
            envelope,
            &inspection,
            &certificate,
            network,
            config,
            self.time_nano,
        )
        .and_then(|()| check_signature(envelope, &certificate))
        .map_err(|refused| refused.reason)
    }

    /// Checks that the resume also has the approval of two thirds of the voters of `config`, with
    /// certificates that `config` trusts. `proposal` must be this resume's block proposal, and already
    /// [verified](Self::verify).
    pub(crate) fn check_approved_under(
        &self,
        proposal: &SignedProposal,
        config: &InForce,
    ) -> Result<(), InvalidResume> {
        let good = proposal
            .certificates
            .iter()
            .filter_map(|der| Certificate::parse(der).ok())
            .filter(|certificate| certificate.check(config, self.time_nano).is_ok());
        let actors = BTreeSet::from_iter(good.map(|certificate| certificate.member().actor.clone()));
        check_two_thirds(config, |actor| actors.contains(actor))
    }

    /// Returns the configuration after the resume. `before` is the configuration after the base. Actors that
    /// neither sign nor are dropped stay unchanged.
    ///
    /// # Errors
    /// The first rule that the resume violates.
    pub fn apply(&self, before: &InForce) -> Result<InForce, InvalidResume> {
        let forbidden = |why: String| Err(InvalidResume::Forbidden(why));
        if self.base.next_config_root != before.root() || self.time_nano < self.base.time_nano {
            return Err(InvalidResume::Form);
        }
        if self.epoch <= before.epoch {
            return forbidden(format!(
                "epoch {} cannot follow epoch {}",
                self.epoch, before.epoch
            ));
        }
        check_two_thirds(before, |actor| self.signers.contains_key(actor))?;
        let mut next = before.clone();
        next.epoch = self.epoch;
        next.revoke(&self.revoked);
        for (name, signer) in &self.signers {
            check_address(&signer.peer.address).map_err(ConfigError::from)?;
            if self.dropped.contains(name) || before.voters().all(|(actor, _)| actor.name != *name) {
                return forbidden(format!(
                    "`{name}` cannot sign: it has no vote at the base, or is dropped"
                ));
            }
            if before.voter_with(&signer.peer.signing_key).is_some() {
                return forbidden(format!("the peer of `{name}` needs a new signing key"));
            }
            let peer = next.admit_peer(&signer.peer);
            if let Some(actor) = next.actors.iter_mut().find(|actor| actor.name == *name) {
                actor.peer = Some(peer);
            }
        }
        for name in &self.dropped {
            Change::RemoveActor(name.clone()).apply(&mut next)?;
        }
        next.check()?;
        if self.signers.len() < next.quorum() {
            return forbidden(format!(
                "its {} signers could make no block final, because that takes {}: drop the voters that do not sign",
                self.signers.len(),
                next.quorum()
            ));
        }
        Ok(next)
    }
}

fn check_two_thirds(config: &InForce, signs: impl Fn(&String) -> bool) -> Result<(), InvalidResume> {
    let voters = config.voters().count();
    let found = config.voters().filter(|(actor, _)| signs(&actor.name)).count();
    let required = Policy::TwoThirds.required(voters);
    match found >= required {
        true => Ok(()),
        false => Err(InvalidResume::TooFewSigners {
            found,
            required,
            voters,
        }),
    }
}

impl ApprovedResume {
    /// Extracts the resume, and checks that the headers form a chain that ends at its base. No signature is
    /// verified.
    ///
    /// # Errors
    /// The block proposal is not that of a resume, or the headers do not lead to its base.
    pub fn resume(&self) -> Result<Resume, InvalidResume> {
        let resume = Resume::of(&self.proposal)?;
        let ends_at_base = self
            .headers
            .last()
            .map_or(resume.base.height == 0, |last| *last == resume.base);
        (ends_at_base && Header::are_chain(&self.headers))
            .then_some(resume)
            .ok_or(InvalidResume::Form)
    }
}
