//! Governance proposals, and the arguments of the calls that vote on them.

use super::change::{Change, NewActor, ProposedChange};
use crate::config::{
    COLLECTOR, ChaincodeDefinition, ConfigError, GOVERNANCE, InForce, NetworkConfig, PROPOSAL_MAX_BYTES,
    function,
};
use crate::encoding::{Canonical, Digest, Domain};
use crate::envelope::Call;
use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

/// Maximum number of changes in one governance proposal.
const MAX_CHANGES: usize = 64;
/// Maximum number of contracts that one governance proposal deploys.
const MAX_CONTRACTS: usize = 4;
/// Maximum length of [`GovernanceProposal::note`], in bytes.
pub const MAX_NOTE: usize = 1024;

/// A list of configuration changes that take effect atomically.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct GovernanceProposal {
    /// The changes, applied in this order: 1 to 64.
    pub changes: Vec<ProposedChange>,
    /// Last height at which the proposal can be approved.
    pub expires_at: u64,
    /// A human-readable justification of at most 1,024 bytes.
    pub note: String,
}

impl Canonical for GovernanceProposal {
    const WHAT: &'static str = "governance proposal";
}

/// Why a governance proposal's changes cannot be applied.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CannotApply {
    /// The change with this description is outdated: since it was proposed, something else has changed the
    /// part of the configuration that it replaces.
    #[error(
        "it is superseded: {0}, but what that replaces has changed since it was proposed: propose it anew"
    )]
    Superseded(String),
    /// The resulting configuration would be invalid.
    #[error("the configuration would not be usable: {0}")]
    Config(#[from] ConfigError),
    /// The configuration already has all that is proposed.
    #[error("nothing would change: the configuration already has what is proposed")]
    NothingChanges,
}

impl GovernanceProposal {
    /// Returns the proposal's id: its digest, by which approvals and rejections refer to it.
    pub fn id(&self) -> Digest {
        self.digest_as(Domain::GovernanceProposal)
    }

    /// Checks the proposal's size limits.
    ///
    /// # Errors
    /// It has no changes, too many changes or contracts, too many bytes, or too long a note.
    pub fn check_form(&self) -> Result<(), String> {
        if self.changes.is_empty() {
            return Err("the proposal changes nothing".to_owned());
        }
        if self.changes.len() > MAX_CHANGES {
            return Err(format!(
                "the proposal has {} changes, at most {MAX_CHANGES} are allowed",
                self.changes.len()
            ));
        }
        // Limited because every peer must read and validate each component.
        let contracts = self.definitions().count();
        if contracts > MAX_CONTRACTS {
            return Err(format!(
                "the proposal deploys {contracts} contracts, at most {MAX_CONTRACTS} are allowed at a time"
            ));
        }
        let bytes = self.encode().len() as u64;
        if bytes > PROPOSAL_MAX_BYTES {
            return Err(format!(
                "the proposal has {bytes} bytes besides its components, at most {PROPOSAL_MAX_BYTES} are allowed"
            ));
        }
        if self.note.len() > MAX_NOTE {
            return Err(format!(
                "the proposal's note has {} bytes, at most {MAX_NOTE} are allowed",
                self.note.len()
            ));
        }
        Ok(())
    }

    /// Returns the configuration that results from applying all changes to `before`.
    ///
    /// # Errors
    /// A change is superseded or cannot be applied, or the result is invalid or equal to `before`.
    pub fn apply(&self, before: &InForce) -> Result<InForce, CannotApply> {
        let mut changed = before.clone();
        for proposed @ ProposedChange { change, .. } in &self.changes {
            if proposed.is_superseded_in(before) {
                return Err(CannotApply::Superseded(change.to_string()));
            }
            // An existing name is refused even if this proposal first removes that actor. Otherwise the new
            // actor could sign in the old actor's name.
            if let Change::AddActor(NewActor { name, .. }) = change
                && before.actor(name).is_some()
            {
                return Err(ConfigError::Twice {
                    what: "actor",
                    name: name.clone(),
                }
                .into());
            }
            change.apply(&mut changed)?;
        }
        changed.check()?;
        if changed == *before {
            return Err(CannotApply::NothingChanges);
        }
        Ok(changed)
    }

    /// If the proposal only removes actors, returns those actors, who cannot veto it. Otherwise returns an
    /// empty list.
    ///
    /// A final change that revokes keys is allowed too, so that a stolen key cannot reject the removal. This
    /// grants no extra power: the same approvers could revoke the keys one block later.
    pub fn removed_alone(&self) -> Vec<&str> {
        let removals = match self.changes.split_last() {
            Some((last, earlier)) if matches!(last.change, Change::Revoke(_)) => earlier,
            _ => &self.changes,
        };
        let removed = removals.iter().map(|proposed| match &proposed.change {
            Change::RemoveActor(actor) => Some(actor.as_str()),
            _ => None,
        });
        removed.collect::<Option<_>>().unwrap_or_default()
    }

    /// Whether the proposal only replaces this actor's authorities.
    pub fn only_sets_authorities_of(&self, actor: &str) -> bool {
        self.changes.len() == 1 && self.needs_consent_of(actor)
    }

    /// Returns the actors whose authorities the proposal replaces. Each of them must approve, even a
    /// non-voter.
    pub fn consenting(&self) -> impl Iterator<Item = &str> + Clone {
        self.changes.iter().filter_map(|proposed| match &proposed.change {
            Change::Authorities { actor, .. } => Some(actor.as_str()),
            _ => None,
        })
    }

    /// Whether this actor must approve the proposal, regardless of the lifecycle policy.
    pub fn needs_consent_of(&self, actor: &str) -> bool {
        self.consenting().any(|other| other == actor)
    }

    /// Whether the proposal revokes the key with this digest.
    pub fn revokes(&self, key: &Digest) -> bool {
        let mut changes = self.changes.iter();
        changes.any(|proposed| matches!(&proposed.change, Change::Revoke(keys) if keys.contains(key)))
    }

    /// Returns the actors that the proposal admits.
    pub fn newcomers(&self) -> impl Iterator<Item = &NewActor> {
        self.changes.iter().filter_map(|proposed| match &proposed.change {
            Change::AddActor(actor) => Some(actor),
            _ => None,
        })
    }

    /// If the proposal only replaces or moves one actor's peer, returns that actor. It needs nobody else's
    /// approval.
    pub fn owner(&self) -> Option<&str> {
        let mut owners = self.changes.iter().map(|proposed| match &proposed.change {
            Change::ReplacePeer { actor, .. } | Change::MovePeer { actor, .. } => Some(actor.as_str()),
            _ => None,
        });
        let first = owners.next()??;
        owners.all(|owner| owner == Some(first)).then_some(first)
    }

    /// Returns the proposal's effect on the collector component: `None` if there is none, `Some(None)` if it
    /// removes the component, and otherwise the new component's digest.
    pub fn collector(&self) -> Option<Option<Digest>> {
        self.collector_changes()
            .next_back()
            .map(|(_, component)| component)
    }

    /// Whether the proposal changes the collector component, and was made against the component that `config`
    /// has.
    pub fn replaces_collector_of(&self, config: &NetworkConfig) -> bool {
        let first = self.collector_changes().next();
        first.is_some_and(|(proposed, _)| !proposed.is_superseded_in(config))
    }

    fn collector_changes(&self) -> impl DoubleEndedIterator<Item = (&ProposedChange, Option<Digest>)> {
        self.changes.iter().filter_map(|proposed| match &proposed.change {
            Change::Chaincode(definition) if definition.name == COLLECTOR => {
                Some((proposed, Some(definition.digest)))
            }
            Change::RemoveChaincode(name) if name == COLLECTOR => Some((proposed, None)),
            _ => None,
        })
    }

    /// Returns the contracts that the proposal deploys.
    pub fn definitions(&self) -> impl Iterator<Item = &ChaincodeDefinition> {
        self.changes.iter().filter_map(|proposed| match &proposed.change {
            Change::Chaincode(definition) => Some(definition),
            _ => None,
        })
    }
}

/// Argument of [`PROPOSE`](super::function::PROPOSE).
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Proposing {
    /// The governance proposal.
    pub proposal: GovernanceProposal,
    /// The components to deploy that are not on the ledger yet. The ledger stores them, so that every peer
    /// has them.
    pub components: Vec<Vec<u8>>,
}

impl Canonical for Proposing {
    const WHAT: &'static str = "argument of `propose`";

    fn size_hint(&self) -> usize {
        self.components.iter().map(|bytes| bytes.len() + 4).sum::<usize>() + 4096
    }
}

/// If a call votes on a governance proposal, returns the proposal's id and whether the call approves.
/// Submitting a proposal counts as approving it.
pub fn decided_by(call: &Call) -> Option<(Digest, bool)> {
    if call.chaincode != GOVERNANCE {
        return None;
    }
    let decision = || {
        Decision::decode(&call.argument)
            .ok()
            .map(|decision| decision.proposal)
    };
    match call.function.as_str() {
        function::APPROVE => Some((decision()?, true)),
        function::REJECT => Some((decision()?, false)),
        function::PROPOSE => {
            let proposing = Proposing::decode(&call.argument).ok()?;
            Some((proposing.proposal.id(), true))
        }
        _ => None,
    }
}

/// Argument of [`APPROVE`](super::function::APPROVE) and [`REJECT`](super::function::REJECT).
#[derive(Debug, Clone, Copy, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Decision {
    /// Id of the governance proposal. It is a digest of the proposal's whole content.
    pub proposal: Digest,
}

impl Canonical for Decision {
    const WHAT: &'static str = "argument of `approve` or `reject`";
}
