//! Votes on governance proposals, and their tally.

use super::proposal::GovernanceProposal;
use crate::config::{NetworkConfig, Policy};
use crate::encoding::{Canonical, Digest};
use crate::envelope::{Refused, ValidationCode};
use crate::pki::Member;
use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};
use std::collections::{BTreeMap, BTreeSet};

/// An actor's approval or rejection of a governance proposal.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
pub struct Vote {
    /// The administrator that signed the vote.
    pub member: Member,
    /// Digest of the signer's certificate. The vote counts only while that certificate is trusted.
    pub certificate: Digest,
    /// Id of the vote's transaction, whose receipt holds the signature.
    pub transaction: Digest,
    /// Height of the vote's block.
    pub height: u64,
    /// True for an approval, false for a rejection.
    pub approves: bool,
}

/// The status of a governance proposal.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(rename_all = "snake_case", tag = "status")]
pub enum ProposalStatus {
    /// Voting is open. The proposal may in fact have expired, since the status is updated lazily.
    Open,
    /// The changes were applied.
    Active {
        /// First height at which the changes apply.
        from_height: u64,
    },
    /// The proposal was withdrawn, or rejected by so many actors that it cannot be approved.
    Rejected {
        /// Height of the last rejection.
        height: u64,
    },
    /// The proposal was approved, but its changes could not be applied.
    Failed {
        /// Height of the failed attempt.
        height: u64,
        /// The failure's validation code.
        code: ValidationCode,
        /// The failure's description.
        why: String,
    },
    /// The proposal's last allowed height has passed.
    Expired,
    /// The proposal is approved, and takes effect once its contracts are prepared.
    Preparing {
        /// Height of the approval.
        since: u64,
        /// Calls of `prepare` so far.
        steps: u64,
    },
}

/// The result of tallying a governance proposal's votes under the lifecycle policy.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    /// The policy is not met yet, but still can be.
    Undecided,
    /// The policy is met.
    Approved,
    /// The policy can no longer be met.
    Rejected,
}

/// A governance proposal with its votes and status, as stored in the state.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
pub struct ProposalRecord {
    /// The governance proposal.
    pub proposal: GovernanceProposal,
    /// The administrator that submitted the proposal.
    pub proposer: Member,
    /// The votes by actor name, including the proposer's.
    pub votes: BTreeMap<String, Vote>,
    /// The proposal's status.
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

    /// Records an actor's vote, replacing its earlier one, and returns the new verdict. The caller must first
    /// remove votes whose certificates are no longer trusted. For `alone` see [`verdict`](Self::verdict).
    ///
    /// An actor may reject repeatedly. Each rejection invalidates the approvals that the actor has signed
    /// before it, but not yet submitted.
    ///
    /// # Errors
    /// The proposal is closed or has expired, the actor may not vote on it, or the actor repeats its approval
    /// without deciding the proposal.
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
            // A rejection by the proposer's actor withdraws the proposal. Otherwise a thief with a stolen key
            // could fill that actor's limit of open proposals.
            _ if undecided && !approves && actor == self.proposer.actor => Verdict::Rejected,
            // If voters have left, the earlier approvals may now meet the policy. Even so, a rejection must
            // never activate a proposal.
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

    /// Tallies the votes under the lifecycle policy. Only current voters count. There are three special
    /// cases:
    ///
    /// - A proposal that only removes actors must meet the policy among the remaining voters. It also needs a
    ///   majority of all voters, so that one half cannot expel the other.
    /// - A voter needs nobody else's approval to move or replace its own peer. If it has done so [too
    ///   often](super::OwnChanges), the caller passes false for `alone`, and the policy decides.
    /// - Replacing an actor's authorities needs that actor's approval, because whoever holds the new
    ///   authorities can sign in the actor's name.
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

    /// Returns whether an actor has approved, or `None` if it has not voted.
    ///
    /// If the proposal only replaces this actor's authorities, the actor's rejection is ignored. Otherwise
    /// the thief of an authority's key could reject every replacement.
    fn said(&self, actor: &str) -> Option<bool> {
        let approves = self.votes.get(actor)?.approves;
        (approves || !self.proposal.only_sets_authorities_of(actor)).then_some(approves)
    }

    /// Returns the actors whose vote is still outstanding.
    pub fn undecided<'a>(&'a self, config: &'a NetworkConfig) -> impl Iterator<Item = &'a str> {
        let voters = config.voters().map(|(actor, _)| actor.name.as_str());
        let asked: BTreeSet<&str> = voters.chain(self.proposal.consenting()).collect();
        asked.into_iter().filter(|actor| self.said(actor).is_none())
    }

    /// Describes the proposal's status at a height in a few words, such as `open` or `expired`.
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

/// Checks that a member's actor is a voter, and so may vote on governance proposals. The member's role is
/// checked with the envelope.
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

/// Number of closed governance proposals that the index keeps.
const CLOSED: usize = 64;

/// The fields of an open governance proposal that are needed whenever a new one is submitted.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
pub struct OpenProposal {
    /// The proposer's actor.
    pub actor: String,
    /// Last height at which the proposal can be approved.
    pub expires_at: u64,
}

/// The ids of the open and of the recently closed governance proposals.
#[derive(Debug, Clone, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct ProposalIndex {
    /// The open proposals. Expired ones stay here until the next proposal is submitted.
    pub open: BTreeMap<Digest, OpenProposal>,
    /// The last 64 closed proposals, the newest last.
    pub closed: Vec<Digest>,
}

impl Canonical for ProposalIndex {
    const WHAT: &'static str = "index of proposals";
}

impl ProposalIndex {
    /// Moves a proposal from `open` to `closed`. Does nothing if it is not open.
    pub fn close(&mut self, id: &Digest) {
        if self.open.remove(id).is_some() {
            self.closed.push(*id);
            let surplus = self.closed.len().saturating_sub(CLOSED);
            self.closed.drain(..surplus);
        }
    }
}
