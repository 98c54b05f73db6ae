//! The built-in governance contract. The peer executes it natively, under the rules of
//! [`e2l_ledger::governance`].
//!
//! Administrators propose, approve and reject; peers declare that they are ready to vote, and which engine
//! profiles they support. A [`Governance`] call only records these votes and declarations. An approved
//! proposal comes into force at the end of the block.

pub(crate) mod former_members;

use crate::contracts::cache::ContractCache;
use crate::error::ExecutionError;
use crate::governance::former_members::name_conflict;
use crate::state::overlay::Overlay;
use e2l_ledger::governance::{
    CannotApply, Decision, Engines, GovernanceProposal, GovernanceVote, OpenProposal, OwnChanges,
    ProposalIndex, ProposalRecord, ProposalStatus, Proposing, Verdict, function, may_decide,
};
use e2l_ledger::limits::{PROPOSAL_LIFETIME_BLOCKS, request_expiry};
use e2l_ledger::{
    Call, Canonical, Certificate, Digest, Domain, EngineProfile, Envelope, InForce, Member, Provenance,
    Refused, Role, StateKey, ValidationCode,
};
use e2l_runtime::StaticLimits;
use e2l_runtime::{AdmissionError, check_contract};
use std::collections::BTreeSet;

/// Most governance proposals that may be open at a time.
const MAX_OPEN: usize = 64;
/// Most open governance proposals of one actor, so that no actor can keep the others from proposing.
const MAX_OPEN_OF_ACTOR: usize = 8;
/// Most bytes of a peer's list of supported engine profiles. Every proposal to change the engine profile
/// reads these lists.
const MAX_ENGINES_BYTES: usize = 4096;

/// One call to the governance contract. Its writes stay in the [`Overlay`] until the caller keeps or drops
/// them.
pub(crate) struct Governance<'a> {
    pub(crate) overlay: &'a mut Overlay,
    pub(crate) chaincodes: &'a mut ContractCache,
    /// The configuration under which the block is executed.
    pub(crate) config: &'a InForce,
    pub(crate) caller: &'a Provenance,
    /// The signed envelope that contains the call.
    pub(crate) envelope: &'a Envelope,
}

/// The effect of a successful governance call.
pub(crate) enum Effect {
    /// A vote on a governance proposal was recorded.
    Decided {
        /// The proposal's id.
        proposal: Digest,
        /// Whether the proposal now has enough approvals. It then comes into force at the end of the block.
        approved: bool,
    },
    /// This actor's peer has caught up, and the actor becomes a voter at the next height.
    Ready(String),
    /// This actor's peer has declared which engine profiles it can execute.
    CanExecute(String),
}

type Judged<T> = Result<Result<T, Refused>, ExecutionError>;

/// Like `?` for [`Judged`]: returns early with the refusal.
macro_rules! judge {
    ($judged:expr) => {
        match $judged {
            Ok(value) => value,
            Err(refused) => return Ok(Err(refused)),
        }
    };
}

fn refused<T>(code: ValidationCode, reason: impl Into<String>) -> Judged<T> {
    Ok(Err(refuse(code, reason)))
}

pub(crate) fn refuse(code: ValidationCode, reason: impl Into<String>) -> Refused {
    Refused {
        code,
        reason: reason.into(),
    }
}

impl Governance<'_> {
    /// Executes a call.
    pub(crate) fn call(&mut self, call: &Call) -> Judged<Effect> {
        let sender = &self.caller.sender;
        match call.function.as_str() {
            function::READY => return Ok(self.ready(&call.argument)),
            function::CAN_EXECUTE => return self.can_execute(&call.argument),
            _ => {}
        }
        if sender.role != Role::Admin {
            return refused(
                ValidationCode::RoleNotAllowed,
                format!("only admins change the network; {sender} may not"),
            );
        }
        match call.function.as_str() {
            function::PROPOSE => self.propose(&call.argument),
            function::APPROVE => self.decide(&call.argument, true),
            function::REJECT => self.decide(&call.argument, false),
            other => refused(
                ValidationCode::ContractRejected,
                format!("`{other}` is not a function of the governance: call propose, approve or reject"),
            ),
        }
    }

    /// Handles the report of a *staging* actor's peer that it has caught up. A staging actor is one that is
    /// to become a voter. The request names the current configuration, so that it cannot be replayed if the
    /// actor is ever staging again.
    fn ready(&self, config_root: &[u8]) -> Result<Effect, Refused> {
        let sender = &self.caller.sender;
        if !self.config.is_staging_peer(sender) {
            return Err(refuse(
                ValidationCode::RoleNotAllowed,
                format!("{sender} is not the peer of an actor that is to vote and does not yet"),
            ));
        }
        if config_root != self.config.root().0 {
            return Err(refuse(
                ValidationCode::BadPayload,
                "it was signed under another configuration",
            ));
        }
        Ok(Effect::Ready(sender.actor.clone()))
    }

    /// Records the engine profiles of the other releases that are installed on a voting peer's machine.
    /// Replaces the peer's earlier declaration.
    fn can_execute(&mut self, argument: &[u8]) -> Judged<Effect> {
        let sender = &self.caller.sender;
        if !self.config.is_voting_peer(sender) {
            return refused(
                ValidationCode::RoleNotAllowed,
                format!("{sender} is not the peer of an actor that votes"),
            );
        }
        let bad = |why: String| refuse(ValidationCode::BadPayload, why);
        if argument.len() > MAX_ENGINES_BYTES {
            return Ok(Err(bad(format!(
                "the engines take {} bytes, at most {MAX_ENGINES_BYTES} are allowed",
                argument.len()
            ))));
        }
        let engines = judge!(Engines::decode(argument).map_err(|error| bad(error.to_string())));
        judge!(
            engines
                .check(&declared_engines(self.overlay, sender)?)
                .map_err(bad)
        );
        let (key, actor) = (StateKey::engine(sender), sender.actor.clone());
        self.put(key, argument.to_vec());
        Ok(Ok(Effect::CanExecute(actor)))
    }

    fn propose(&mut self, argument: &[u8]) -> Judged<Effect> {
        judge!(may_decide(&self.caller.sender, self.config));
        let bad = |why: String| refuse(ValidationCode::BadPayload, why);
        let Proposing { proposal, components } =
            judge!(Proposing::decode(argument).map_err(|error| bad(error.to_string())));
        judge!(proposal.check_form().map_err(bad));
        judge!(self.check_lifetime(&proposal));
        judge!(self.check_approvable(&proposal)?);
        let id = proposal.id();
        let mut index = self.index()?;
        if self.record(&id)?.is_some() {
            return refused(
                ValidationCode::DuplicateTxid,
                "the same proposal is on the ledger: approve it, or change its last height",
            );
        }
        judge!(self.check_room(&index));
        let to_compile = judge!(self.keep_components(&proposal, components)?);
        let mut record = ProposalRecord {
            proposal,
            proposer: (*self.caller.sender).clone(),
            votes: Default::default(),
            outcome: ProposalStatus::Open,
        };
        let alone = self.may_decide_alone(&record.proposal)?;
        let verdict = judge!(record.vote(self.vote(true), self.config, alone));
        // Start compiling only now that the proposal is sure to be recorded. The limit on an actor's open
        // proposals then also limits the compilations that the actor can cause.
        for (digest, bytes) in to_compile {
            self.chaincodes.compile_ahead(digest, bytes);
        }
        let open = OpenProposal {
            actor: self.caller.sender.actor.clone(),
            expires_at: record.proposal.expires_at,
        };
        index.open.insert(id, open);
        self.put(StateKey::proposals(), index.encode());
        self.store_vote(id, record, verdict)
    }

    fn decide(&mut self, argument: &[u8], approves: bool) -> Judged<Effect> {
        let decision = Decision::decode(argument).map_err(|error| error.to_string());
        let Decision { proposal: id } =
            judge!(decision.map_err(|why| refuse(ValidationCode::BadPayload, why)));
        let Some(mut record) = self.record(&id)? else {
            return refused(
                ValidationCode::UnknownProposal,
                format!("there is no proposal {id} on the ledger"),
            );
        };
        // A proposal that was approved earlier in this block has left the index, but its record says "open"
        // until the block ends.
        if record.is_open(self.caller.height) && !self.index()?.open.contains_key(&id) {
            return refused(
                ValidationCode::ProposalClosed,
                "this block has approved it already",
            );
        }
        if !approves && self.is_revoked_by(&record.proposal)? {
            return refused(
                ValidationCode::RoleNotAllowed,
                "whoever has stolen a key could keep it for ever: reject the revocation of a key with another one",
            );
        }
        self.leave_out_void_votes(&mut record)?;
        if approves && record.is_open(self.caller.height) {
            judge!(self.check_newer_than_rejection(&record));
        }
        let alone = self.may_decide_alone(&record.proposal)?;
        let verdict = judge!(record.vote(self.vote(approves), self.config, alone));
        // Refuse to approve a proposal that can no longer be applied.
        if approves {
            judge!(self.check_approvable(&record.proposal)?);
        }
        self.store_vote(id, record, verdict)
    }

    /// If the caller's actor has rejected the proposal, checks that this approval was signed after the
    /// rejection. Otherwise a leader could hold an old approval back, and order it after the rejection. The
    /// request's expiry height shows at which height the request was signed.
    fn check_newer_than_rejection(&self, record: &ProposalRecord) -> Result<(), Refused> {
        let earlier = record.votes.get(&self.caller.sender.actor);
        let (Some(rejection), Envelope::Request(request)) =
            (earlier.filter(|vote| !vote.approves), self.envelope)
        else {
            return Ok(());
        };
        if request.header.expires_at >= request_expiry(rejection.height) {
            return Ok(());
        }
        Err(refuse(
            ValidationCode::ContractRejected,
            format!(
                "{} has rejected the proposal at height {}, and this approval was signed before that: approve again to replace the rejection",
                rejection.member, rejection.height
            ),
        ))
    }

    /// Checks that a proposal can be applied now, and does not lock the caller's actor out. If that actor
    /// gets new authorities, one of those authorities must have issued the caller's certificate.
    fn check_approvable(&self, proposal: &GovernanceProposal) -> Judged<()> {
        let next = judge!(apply(self.overlay, self.config, proposal)?);
        let own = self.own_certificate()?;
        let actor = &self.caller.sender.actor;
        let issued = own.is_some_and(|own| own.check_issued(&next).is_ok());
        if issued || !proposal.needs_consent_of(actor) {
            return Ok(Ok(()));
        }
        refused(
            ValidationCode::BadConfiguration,
            format!(
                "`{actor}` would have no admin: the new authorities have not issued the certificate that this is signed with. Set the \
                 old and the new ones together, renew the actor's certificates, and then set the new ones alone"
            ),
        )
    }

    /// Drops the votes whose certificates are no longer trusted, for example because the key was revoked. A
    /// vote whose certificate has merely expired still counts.
    fn leave_out_void_votes(&self, record: &mut ProposalRecord) -> Result<(), ExecutionError> {
        for (actor, vote) in std::mem::take(&mut record.votes) {
            let certificate = self.certificate(&vote.certificate)?;
            if certificate.is_some_and(|certificate| certificate.check_trusted(self.config).is_ok()) {
                record.votes.insert(actor, vote);
            }
        }
        Ok(())
    }

    /// Whether a proposal revokes the key that this call is signed with.
    fn is_revoked_by(&self, proposal: &GovernanceProposal) -> Result<bool, ExecutionError> {
        let own = self.own_certificate()?;
        Ok(own.is_some_and(|own| proposal.revokes(&own.key_digest())))
    }

    /// The certificate that this call is signed with.
    fn own_certificate(&self) -> Result<Option<Certificate>, ExecutionError> {
        self.certificate(&self.envelope.signature().certificate)
    }

    /// A certificate that is on the ledger.
    fn certificate(&self, digest: &Digest) -> Result<Option<Certificate>, ExecutionError> {
        let der = self.overlay.get(&StateKey::certificate(digest))?;
        Ok(der.and_then(|der| Certificate::parse(&der).ok()))
    }

    /// Stores a governance proposal's record after a vote, and closes the proposal if it is decided.
    fn store_vote(&mut self, id: Digest, mut record: ProposalRecord, verdict: Verdict) -> Judged<Effect> {
        if verdict == Verdict::Rejected {
            let height = self.caller.height;
            record.outcome = ProposalStatus::Rejected { height };
            self.chaincodes.forget_proposed(&record.proposal);
        }
        if verdict == Verdict::Approved
            && let Some(owner) = record.proposal.owner()
        {
            let mut own = self.own_changes(owner)?;
            own.add(self.caller.block_time_nano);
            self.put(StateKey::own_changes(owner), own.encode());
        }
        if verdict != Verdict::Undecided {
            self.close(&id)?;
        }
        self.put(StateKey::proposal(&id), record.encode());
        Ok(Ok(Effect::Decided {
            proposal: id,
            approved: verdict == Verdict::Approved,
        }))
    }

    /// Returns whether the proposal concerns only one actor's own peer, and that actor may still decide such
    /// changes alone.
    fn may_decide_alone(&self, proposal: &GovernanceProposal) -> Result<bool, ExecutionError> {
        let Some(owner) = proposal.owner() else {
            return Ok(false);
        };
        Ok(self.own_changes(owner)?.may_decide(self.caller.block_time_nano))
    }

    fn own_changes(&self, actor: &str) -> Result<OwnChanges, ExecutionError> {
        let known = self.overlay.get(&StateKey::own_changes(actor))?;
        let known = known.map(|bytes| OwnChanges::decode(&bytes)).transpose()?;
        Ok(known.unwrap_or_default())
    }

    fn check_lifetime(&self, proposal: &GovernanceProposal) -> Result<(), Refused> {
        let height = self.caller.height;
        if proposal.expires_at < height {
            return Err(refuse(
                ValidationCode::ProposalExpired,
                format!(
                    "its last height is {}, this is height {height}",
                    proposal.expires_at
                ),
            ));
        }
        let latest = height.saturating_add(PROPOSAL_LIFETIME_BLOCKS);
        if proposal.expires_at > latest {
            return Err(refuse(
                ValidationCode::BadPayload,
                format!(
                    "its last height {} is too far ahead: at most {latest}",
                    proposal.expires_at
                ),
            ));
        }
        Ok(())
    }

    /// Checks that one more governance proposal may be open.
    fn check_room(&self, index: &ProposalIndex) -> Result<(), Refused> {
        let open = index.open.values();
        let of_actor = open.filter(|open| open.actor == self.caller.sender.actor).count();
        if index.open.len() < MAX_OPEN && of_actor < MAX_OPEN_OF_ACTOR {
            return Ok(());
        }
        Err(refuse(
            ValidationCode::TooManyProposals,
            format!(
                "{} proposals are open, {of_actor} of them of this actor: at most {MAX_OPEN}, and {MAX_OPEN_OF_ACTOR} of an \
                 actor",
                index.open.len()
            ),
        ))
    }

    /// Validates and stores the components that come with a governance proposal. Returns them with their
    /// digests.
    fn keep_components(
        &mut self,
        proposal: &GovernanceProposal,
        components: Vec<Vec<u8>>,
    ) -> Judged<Vec<(Digest, Vec<u8>)>> {
        let mut wanted: BTreeSet<Digest> = proposal
            .definitions()
            .map(|definition| definition.digest)
            .collect();
        let mut brought = Vec::new();
        for bytes in components {
            let digest = Domain::Chaincode.hash(&bytes);
            if !wanted.remove(&digest) {
                return refused(
                    ValidationCode::BadPayload,
                    format!("it brings component {digest}, which it does not deploy, or brings it twice"),
                );
            }
            if let Err(error) = check_contract(&bytes, &StaticLimits::default()) {
                return refused(code_of(&error), error.for_the_ledger());
            }
            let key = StateKey::component(&digest);
            if !self.overlay.has(&key)? {
                self.put(key, bytes.clone());
            }
            brought.push((digest, bytes));
        }
        // For a component that is already on the ledger, only check that it exists: the caller's quota is not
        // charged for reading it. It is compiled when it comes into force.
        for digest in &wanted {
            if self.overlay.has(&StateKey::component(digest))? {
                continue;
            }
            return refused(
                ValidationCode::BadPayload,
                format!("it deploys component {digest}, which neither comes with it nor is on the ledger"),
            );
        }
        Ok(Ok(brought))
    }

    fn vote(&self, approves: bool) -> GovernanceVote {
        GovernanceVote {
            member: (*self.caller.sender).clone(),
            certificate: self.envelope.signature().certificate,
            transaction: self.caller.transaction,
            height: self.caller.height,
            approves,
        }
    }

    fn record(&self, id: &Digest) -> Result<Option<ProposalRecord>, ExecutionError> {
        let bytes = self.overlay.get(&StateKey::proposal(id))?;
        Ok(bytes.map(|bytes| ProposalRecord::decode(&bytes)).transpose()?)
    }

    /// Loads the index of governance proposals, and closes those that have expired.
    fn index(&mut self) -> Result<ProposalIndex, ExecutionError> {
        let Some(bytes) = self.overlay.get(&StateKey::proposals())? else {
            return Ok(ProposalIndex::default());
        };
        let mut index = ProposalIndex::decode(&bytes)?;
        let (open, height) = (index.open.iter(), self.caller.height);
        let expired: Vec<Digest> = open
            .filter(|(_, open)| open.expires_at < height)
            .map(|(id, _)| *id)
            .collect();
        for id in expired {
            if let Some(mut record) = self.record(&id)? {
                record.outcome = ProposalStatus::Expired;
                self.chaincodes.forget_proposed(&record.proposal);
                self.put(StateKey::proposal(&id), record.encode());
            }
            index.close(&id);
        }
        Ok(index)
    }

    fn close(&mut self, id: &Digest) -> Result<(), ExecutionError> {
        let mut index = self.index()?;
        index.close(id);
        self.put(StateKey::proposals(), index.encode());
        Ok(())
    }

    fn put(&mut self, key: StateKey, value: Vec<u8>) {
        self.overlay.set(key, Some(value));
    }
}

/// Returns the configuration that results from a governance proposal, after checking the two rules that
/// depend on the state.
///
/// A new engine profile comes into force only if enough peers can execute it. New actors and peers must not
/// [reuse names or signing keys](name_conflict).
pub(crate) fn apply(overlay: &Overlay, before: &InForce, proposal: &GovernanceProposal) -> Judged<InForce> {
    let next = judge!(proposal.apply(before).map_err(cannot_apply));
    if next.engine != before.engine {
        judge!(check_engine(overlay, before, &next.engine)?);
    }
    match name_conflict(overlay, proposal, before, &next)? {
        Some(why) => refused(ValidationCode::BadConfiguration, why),
        None => Ok(Ok(next)),
    }
}

/// Checks that a quorum of the voting peers has declared support for a new engine profile. Peers without that
/// support stop when the profile comes into force. If no quorum were left, the actors could not even change
/// the profile back.
fn check_engine(overlay: &Overlay, config: &InForce, engine: &EngineProfile) -> Judged<()> {
    let (mut voters, mut able) = (0, Vec::new());
    for (actor, peer) in config.voters() {
        voters += 1;
        let declared = declared_engines(overlay, &Member::peer(&actor.name, &peer.name))?;
        if declared.profiles().contains(engine) {
            able.push(actor.name.as_str());
        }
    }
    if able.len() >= config.quorum() {
        return Ok(Ok(()));
    }
    let who = match able.is_empty() {
        true => "none".to_owned(),
        false => able.join(", "),
    };
    refused(
        ValidationCode::BadConfiguration,
        format!(
            "of {voters} voting peers {} must be able to execute with {engine}, and these are: {who}. Name the release that has it under \
             `releases` in the peers' configuration",
            config.quorum()
        ),
    )
}

/// Returns the engine profiles that a peer has last declared with `can_execute`.
fn declared_engines(overlay: &Overlay, peer: &Member) -> Result<Engines, ExecutionError> {
    let bytes = overlay.get(&StateKey::engine(peer))?;
    Ok(Engines::stored(bytes.as_deref())?)
}

pub(crate) fn cannot_apply(why: CannotApply) -> Refused {
    let code = match why {
        CannotApply::Superseded(_) => ValidationCode::ProposalSuperseded,
        CannotApply::Config(_) | CannotApply::NothingChanges => ValidationCode::BadConfiguration,
    };
    refuse(code, why.to_string())
}

fn code_of(error: &AdmissionError) -> ValidationCode {
    match error {
        AdmissionError::Size { .. } | AdmissionError::Limit { .. } => ValidationCode::ComponentLimit,
        AdmissionError::NotAComponent(_) | AdmissionError::Invalid(_) => ValidationCode::NotAComponent,
        AdmissionError::ForeignImport(_) => ValidationCode::ForeignImport,
        AdmissionError::Compile(_) | AdmissionError::Host(_) | AdmissionError::World(_) => {
            ValidationCode::NotAContract
        }
    }
}
