use super::GovernanceProposal;
use crate::admission::Refused;
use crate::canonical::Canonical;
use crate::code::ValidationCode;
use crate::config::NetworkConfig;
use crate::hash::Digest;
use crate::member::Member;
use crate::policy::Policy;
use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// An actor's decision about a proposal.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
pub struct Vote {
    /// The admin that signed it.
    pub member: Member,
    /// Digest of the certificate that it was signed with: the vote counts as long as that is trusted.
    pub certificate: Digest,
    /// The transaction: its receipt holds the signature.
    pub transaction: Digest,
    /// Height of its block.
    pub height: u64,
    /// Whether it approves.
    pub approves: bool,
}

/// What became of a proposal.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", tag = "status")]
pub enum ProposalStatus {
    /// The actors decide; it may have expired, if nothing was decided since.
    Open,
    /// Its changes were made.
    Active {
        /// First height that they are in force at.
        from_height: u64,
    },
    /// So many have rejected it that its policy cannot be met.
    Rejected {
        /// Height of the last rejection.
        height: u64,
    },
    /// It was approved, and could not be put in force.
    Failed {
        /// Height at which that was tried.
        height: u64,
        /// Kind of failure.
        code: ValidationCode,
        /// What went wrong.
        why: String,
    },
    /// Its last height passed.
    Expired,
    /// It is approved, and comes into force when its contracts are prepared.
    Preparing {
        /// Height at which it was approved.
        since: u64,
        /// Calls of `prepare` so far.
        steps: u64,
    },
}

/// What the policy says of the decisions so far.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    /// It is not met, and can be.
    Undecided,
    /// It is met.
    Approved,
    /// It cannot be met any more.
    Rejected,
}

/// A proposal on the ledger.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
pub struct ProposalRecord {
    /// What is proposed.
    pub proposal: GovernanceProposal,
    /// Who proposed it.
    pub proposer: Member,
    /// The actors' decisions, by actor; the proposer's among them.
    pub votes: BTreeMap<String, Vote>,
    /// What became of it.
    pub outcome: ProposalStatus,
}

impl Canonical for ProposalRecord {
    const WHAT: &'static str = "proposal record";
}

impl ProposalRecord {
    /// Whether the actors can still decide at this height.
    pub fn is_open(&self, height: u64) -> bool {
        self.outcome == ProposalStatus::Open && height <= self.proposal.expires_at
    }

    /// Takes an actor's decision, in place of the one that it has made before, and returns what the policy says then. Votes
    /// whose certificates are not trusted any more must be taken out first. For `alone` see [`verdict`](Self::verdict).
    ///
    /// # Errors
    /// It is closed or has expired, the actor has no say, or has approved it before and nothing comes of it. A rejection may be
    /// repeated: its new height takes back the approvals that were signed since the first one.
    pub fn vote(&mut self, vote: Vote, config: &NetworkConfig, alone: bool) -> Result<Verdict, Refused> {
        let undecided = matches!(self.outcome, ProposalStatus::Open | ProposalStatus::Expired);
        // A preparation can take hours. Until it is done, the actors can still reject its proposal.
        let stops_preparation = !vote.approves && matches!(self.outcome, ProposalStatus::Preparing { .. });
        if !undecided && !stops_preparation {
            return Err(Refused {
                code: ValidationCode::ProposalClosed,
                reason: format!("the proposal is decided: {}", self.status_at(vote.height)),
            });
        }
        if undecided && vote.height > self.proposal.expires_at {
            return Err(Refused {
                code: ValidationCode::ProposalExpired,
                reason: format!(
                    "the proposal could be decided up to height {}, this is height {}: propose it anew",
                    self.proposal.expires_at, vote.height
                ),
            });
        }
        let (actor, approves) = (vote.member.actor.clone(), vote.approves);
        if !self.proposal.needs_consent_of(&actor) {
            may_decide(&vote.member, config)?;
        }
        let earlier = self.votes.insert(actor.clone(), vote);
        let verdict = match self.verdict(config, alone) {
            // The actor withdraws its proposal. Otherwise those of a stolen key could keep it from proposing anything.
            _ if undecided && !approves && actor == self.proposer.actor => Verdict::Rejected,
            // Fewer may vote than did before. But nothing comes into force by a rejection.
            Verdict::Approved if !approves => Verdict::Undecided,
            verdict => verdict,
        };
        match earlier {
            Some(earlier) if earlier.approves && approves && verdict == Verdict::Undecided => Err(Refused {
                code: ValidationCode::AlreadyDecided,
                reason: format!(
                    "{} has approved the proposal for `{actor}` at height {}",
                    earlier.member, earlier.height
                ),
            }),
            _ => Ok(verdict),
        }
    }

    /// What the lifecycle policy says of it. Only actors that vote now count.
    ///
    /// An actor's removal cannot wait for that actor: if a proposal does nothing but remove actors, the policy is met by the
    /// others, but never by fewer than a majority of all, or half of the actors could throw the others out. An actor alone
    /// decides about its own peer: where that is found, and that one with an empty disk takes its place. With `alone`
    /// false it has done so [too often](super::OwnChanges), and the policy decides.
    /// Without its own approval nobody gives an actor other authorities: whoever has those can sign in its name.
    pub fn verdict(&self, config: &NetworkConfig, alone: bool) -> Verdict {
        let voters: Vec<&str> = config.voters().map(|(actor, _)| actor.name.as_str()).collect();
        if alone
            && let Some(owner) = self.proposal.owner()
            && self.said(owner) == Some(true)
            && voters.contains(&owner)
        {
            return Verdict::Approved;
        }
        let mut consents = self.proposal.consenting().map(|actor| self.said(actor));
        let by_policy = self.by_policy(config, &voters);
        if consents.clone().any(|said| said == Some(false)) {
            return Verdict::Rejected;
        }
        match by_policy {
            Verdict::Approved if !consents.all(|said| said == Some(true)) => Verdict::Undecided,
            verdict => verdict,
        }
    }

    fn by_policy(&self, config: &NetworkConfig, voters: &[&str]) -> Verdict {
        let leaving = self.proposal.removed_alone();
        let others: Vec<&str> = voters
            .iter()
            .copied()
            .filter(|actor| !leaving.contains(actor))
            .collect();
        let of_others = config.lifecycle.required(others.len());
        let (of_others, of_all) = match leaving.is_empty() {
            true => (of_others, 0),
            false => (
                of_others.min(others.len()),
                Policy::Majority.required(voters.len()),
            ),
        };
        let count = |actors: &[&str], approves| {
            let said = actors.iter().filter(|actor| self.said(actor) == Some(approves));
            said.count()
        };
        if count(&others, true) >= of_others && count(voters, true) >= of_all {
            Verdict::Approved
        } else if others.len() < of_others + count(&others, false)
            || voters.len() < of_all + count(voters, false)
        {
            Verdict::Rejected
        } else {
            Verdict::Undecided
        }
    }

    /// What an actor has decided. Its rejection of its own new authorities only withholds its consent, and closes nothing.
    /// The thief of an authority could otherwise reject every replacement.
    fn said(&self, actor: &str) -> Option<bool> {
        let approves = self.votes.get(actor)?.approves;
        (approves || !self.proposal.only_sets_authorities_of(actor)).then_some(approves)
    }

    /// Actors whose decision is still open.
    pub fn undecided<'a>(&'a self, config: &'a NetworkConfig) -> impl Iterator<Item = &'a str> {
        let voters = config.voters().map(|(actor, _)| actor.name.as_str());
        let asked: BTreeSet<&str> = voters.chain(self.proposal.consenting()).collect();
        asked.into_iter().filter(|actor| self.said(actor).is_none())
    }

    /// What became of it, as of a height: one or a few words.
    pub fn status_at(&self, height: u64) -> String {
        match &self.outcome {
            ProposalStatus::Open if height <= self.proposal.expires_at => "open".to_owned(),
            ProposalStatus::Open | ProposalStatus::Expired => "expired".to_owned(),
            ProposalStatus::Active { from_height } => format!("active from height {from_height}"),
            ProposalStatus::Rejected { .. } => "rejected".to_owned(),
            ProposalStatus::Failed {
                code: ValidationCode::ProposalSuperseded,
                ..
            } => "superseded".to_owned(),
            ProposalStatus::Failed { .. } => "failed".to_owned(),
            ProposalStatus::Preparing { since, steps } => {
                let unit = if *steps == 1 { "step" } else { "steps" };
                format!("preparing since height {since}, {steps} {unit} done")
            }
        }
    }
}

/// Whether a member's actor has a say in the network's changes; its role was judged with its envelope.
///
/// # Errors
/// `ROLE_NOT_ALLOWED`.
pub fn may_decide(member: &Member, config: &NetworkConfig) -> Result<(), Refused> {
    if config.voters().any(|(actor, _)| actor.name == member.actor) {
        return Ok(());
    }
    Err(Refused {
        code: ValidationCode::RoleNotAllowed,
        reason: format!(
            "actor `{}` does not vote, so it has no say in changes",
            member.actor
        ),
    })
}

/// Closed proposals that the index names.
const CLOSED: usize = 64;

/// What has to be known of each open proposal whenever another one is made.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
pub struct OpenProposal {
    /// The proposer's actor.
    pub actor: String,
    /// Last height at which it can be approved.
    pub expires_at: u64,
}

/// Which proposals there are, by id.
#[derive(Debug, Clone, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct ProposalIndex {
    /// Those that are open; some may have expired, if nothing was proposed since.
    pub open: BTreeMap<Digest, OpenProposal>,
    /// The last 64 that were closed, the newest last.
    pub closed: Vec<Digest>,
}

impl Canonical for ProposalIndex {
    const WHAT: &'static str = "index of proposals";
}

impl ProposalIndex {
    /// A proposal is closed.
    pub fn close(&mut self, id: &Digest) {
        if self.open.remove(id).is_some() {
            self.closed.push(*id);
            let surplus = self.closed.len().saturating_sub(CLOSED);
            self.closed.drain(..surplus);
        }
    }
}
