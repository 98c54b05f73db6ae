//! Executes one block: validates each envelope and runs its transactions.

use crate::block::shares::{OutputShares, WriteShares};
use crate::block::signatures::SignatureCache;
use crate::contracts::cache::ContractCache;
use crate::contracts::limits::call_limits;
use crate::error::ExecutionError;
use crate::governance::{Effect, Governance};
use crate::state::call_host::CallHost;
use crate::state::overlay::{Caches, Overlay, SharedArgument, Writes};
use e2l_ledger::governance::{CALLS_PER_BLOCK, GOVERNANCE, Written};
use e2l_ledger::limits::REQUEST_LIFETIME_BLOCKS;
use e2l_ledger::{
    Call, Canonical, Certificate, Digest, Envelope, Header, InForce, Inspection, LogHead, Member,
    ProposalHeader, Provenance, QuotaUse, Refused, Role, SenderHead, SignedProposal, StateKey,
    TransactionResult, ValidationCode, check_code, check_envelope, failures, over_quota, refused_certificate,
    refused_envelope,
};
use e2l_runtime::{CallContext, Failure, Outcome, RejectionKind, Session};
use e2l_store::{HEADER_RUN_LEVEL, LogNode};
use std::collections::HashMap;
use std::sync::Arc;

/// Most bytes in the error text of a refused governance call. The text may quote a stored proposal, so
/// without a limit a block full of refusals could be too large to send.
const MAX_REASON: usize = 1024;

/// The working state of the block that is being executed.
pub(crate) struct BlockRun<'a> {
    pub(crate) chaincodes: &'a mut ContractCache,
    signatures: &'a SignatureCache,
    pub(crate) config: &'a InForce,
    network: Digest,
    pub(crate) height: u64,
    pub(crate) time_nano: i64,
    /// The block's session with each contract, by contract name.
    sessions: HashMap<Arc<str>, Session<CallHost>>,
    /// The block's writes. `None` only while a contract call has borrowed the overlay. Boxed, because each
    /// call moves the overlay several times.
    pub(crate) overlay: Option<Box<Overlay>>,
    pub(crate) results: Vec<TransactionResult>,
    outputs: OutputShares,
    written: WriteShares,
    /// Number of writes by the current envelope's calls.
    writes: u64,
    /// The peer that has proposed the block.
    leader: Member,
    /// Bytes of refused envelopes and certificates in the block proposal, which are charged to the leader.
    refused_bytes: u64,
    /// For each actor, the number of calls that its admin and finance members have made in this block.
    admin_calls: HashMap<String, usize>,
    /// The governance proposals that this block has approved, in order.
    pub(crate) approved: Vec<Approved>,
    /// What the migrations of this block have written together.
    pub(crate) migrated: Written,
    /// Actors whose peers have declared in this block that they are ready to vote.
    pub(crate) ready: Vec<String>,
}

impl<'a> BlockRun<'a> {
    /// Begins the block that follows `previous`.
    pub(crate) fn new(
        chaincodes: &'a mut ContractCache,
        signatures: &'a SignatureCache,
        config: &'a InForce,
        previous: &Header,
        proposal: &ProposalHeader,
        overlay: Overlay,
    ) -> Self {
        Self {
            chaincodes,
            signatures,
            config,
            network: previous.network,
            height: proposal.height,
            time_nano: proposal.time_nano,
            sessions: HashMap::new(),
            overlay: Some(Box::new(overlay)),
            results: Vec::new(),
            outputs: OutputShares::new(config.actors.len()),
            written: WriteShares::new(),
            writes: 0,
            leader: proposal.leader.clone(),
            refused_bytes: 0,
            admin_calls: HashMap::new(),
            approved: Vec::new(),
            migrated: Written::default(),
            ready: Vec::new(),
        }
    }

    pub(crate) fn overlay(&mut self) -> &mut Overlay {
        self.overlay
            .get_or_insert_with(|| unreachable!("a session gives the overlay back or the block fails"))
    }

    /// Appends the previous header to the state's Merkle log of headers, so that any two headers can be
    /// proven to be on one chain.
    pub(crate) fn append_header(&mut self, previous: &Header) -> Result<(), ExecutionError> {
        let key = StateKey::headers();
        let mut head = match self.overlay().get(&key)? {
            Some(bytes) => LogHead::decode(&bytes)?,
            None => LogHead::default(),
        };
        let (position, mut nodes) = (head.length, Vec::new());
        head.append_with(previous.digest(), |level, root| {
            nodes.extend(LogNode::kept(level, position, root).filter(|_| level == HEADER_RUN_LEVEL));
        });
        self.overlay().header_nodes = nodes;
        self.overlay().put_system(key, head.encode());
        Ok(())
    }

    /// Puts new certificates on the ledger. A certificate is left out if it is not trusted, or if its actor
    /// has registered too many. Envelopes signed with such a certificate are refused.
    pub(crate) fn register_certificates(&mut self, certificates: &[Vec<u8>]) -> Result<(), ExecutionError> {
        for der in certificates {
            if !self.register_certificate(der)? {
                self.refused_bytes = self.refused_bytes.saturating_add(refused_certificate(der));
            }
        }
        Ok(())
    }

    /// Stores one certificate, if it is acceptable. Returns `false` if the certificate must be charged to the
    /// leader's quota.
    fn register_certificate(&mut self, der: &[u8]) -> Result<bool, ExecutionError> {
        let Ok(certificate) = Certificate::parse(der) else {
            return Ok(false);
        };
        let (member, quota) = (certificate.member(), self.config.limits.actor_daily_bytes);
        let key = StateKey::certificate(&certificate.digest());
        let is_trusted = certificate.check(self.config, self.time_nano).is_ok();
        if !is_trusted || self.overlay().get(&key)?.is_some() {
            return Ok(false);
        }
        let used = self.quota_use(member)?;
        if !used.may_bring_certificate(quota, self.time_nano) {
            return Ok(false);
        }
        self.overlay().put_system(key, der.to_vec());
        let used = used.after_certificate(der.len() as u64, quota, self.time_nano);
        self.overlay().put_system(StateKey::quota(member), used.encode());
        // Readers send no envelopes, so the ledger does not need their certificates. Charge the leader for
        // these, or it could fill the ledger using its readers' quota.
        Ok(!matches!(member.role, Role::Client | Role::Auditor))
    }

    /// Executes a leader's block proposal. Returns the next height's configuration if it has changed.
    pub(crate) fn proposal(
        &mut self,
        proposal: &SignedProposal,
        inspections: &[Arc<Inspection>],
    ) -> Result<Option<InForce>, ExecutionError> {
        // The proposal's digest does not cover the leader's signature, so peers may hold signatures made with
        // different certificates. They are sure to agree only if the proposal itself includes the
        // certificate.
        if proposal.brought_signer().is_some() {
            self.note_leader(&proposal.signature.certificate)?;
        }
        for (envelope, inspection) in proposal.envelopes.iter().zip(inspections) {
            self.envelope(envelope, inspection)?;
        }
        self.charge_leader()?;
        self.put_in_force()
    }

    /// Records the holder of the key that signed the block proposal. The signature was verified before
    /// execution.
    fn note_leader(&mut self, certificate: &Digest) -> Result<(), ExecutionError> {
        self.certificate(certificate)?
            .map_or(Ok(()), |certificate| self.note_holder(&certificate))
    }

    /// Records which member holds a key, once the key has signed something. A certificate alone does not
    /// prove possession: an actor can issue one for anybody's public key.
    fn note_holder(&mut self, certificate: &Certificate) -> Result<(), ExecutionError> {
        let key = StateKey::holder(&certificate.key_digest(), &certificate.member().actor);
        let digest = certificate.digest().0.to_vec();
        if self.overlay().get(&key)?.as_ref() != Some(&digest) {
            self.overlay().put_system(key, digest);
        }
        Ok(())
    }

    /// The member of `actor` that has last signed with this key.
    pub(crate) fn holder(&mut self, key: &Digest, actor: &str) -> Result<Option<Member>, ExecutionError> {
        let name = StateKey::holder(key, actor);
        let Some(Ok(digest)) = self.overlay().get(&name)?.map(<[u8; 32]>::try_from) else {
            return Ok(None);
        };
        Ok(self
            .certificate(&Digest(digest))?
            .map(|found| found.member().clone()))
    }

    fn certificate(&mut self, digest: &Digest) -> Result<Option<Certificate>, ExecutionError> {
        let der = self.overlay().get(&StateKey::certificate(digest))?;
        Ok(der.and_then(|der| Certificate::parse(&der).ok()))
    }

    /// Charges the size of the block proposal's refused envelopes and certificates to the leader's quota.
    fn charge_leader(&mut self) -> Result<(), ExecutionError> {
        if self.refused_bytes == 0 {
            return Ok(());
        }
        let (leader, quota) = (self.leader.clone(), self.config.limits.actor_daily_bytes);
        let used = self
            .quota_use(&leader)?
            .after_refused(self.refused_bytes, quota, self.time_nano);
        self.overlay().put_system(StateKey::quota(&leader), used.encode());
        Ok(())
    }

    /// Validates an envelope, and runs its transactions if it is valid.
    fn envelope(&mut self, envelope: &Arc<Envelope>, inspection: &Inspection) -> Result<(), ExecutionError> {
        if let Err(refused) = self.judge(envelope, inspection)? {
            self.refused_bytes = self.refused_bytes.saturating_add(refused_envelope(envelope));
            self.results.push(TransactionResult {
                id: envelope.digest(),
                code: refused.code,
                fuel: 0,
                output: refused.reason.into_bytes(),
            });
            return Ok(());
        }
        let mut calls = Calls::new(envelope, self.height, self.time_nano);
        let first = self.results.len();
        match &**envelope {
            Envelope::Batch(batch) => {
                let ids = batch.header.transaction_ids();
                for ((call, argument), index) in batch.calls.iter().zip(&inspection.arguments).zip(0u32..) {
                    self.transaction(&mut calls, ids.at(index), call, *argument)?;
                }
                self.note_failures(&batch.header.sender, first)?;
            }
            Envelope::Request(request) => {
                for argument in &inspection.arguments {
                    let id = request.header.transaction_id();
                    self.transaction(&mut calls, id, &request.call, *argument)?;
                }
            }
        }
        self.count_use(envelope, first)
    }

    /// Adds the number of a batch's failed calls to the sender's [`SenderHead`] record. From that record a
    /// collector can learn, with proof, that some of its events were refused. `first` is the index of the
    /// batch's first result.
    fn note_failures(&mut self, sender: &Member, first: usize) -> Result<(), ExecutionError> {
        let failed = failures(self.results.get(first..).unwrap_or_default());
        if failed > 0 {
            let mut head = self.sender_head(sender)?;
            head.failed = head.failed.saturating_add(failed);
            self.overlay().put_system(StateKey::sender(sender), head.encode());
        }
        Ok(())
    }

    fn sender_head(&mut self, sender: &Member) -> Result<SenderHead, ExecutionError> {
        let bytes = self.overlay().get(&StateKey::sender(sender))?;
        let head = bytes.map(|bytes| SenderHead::decode(&bytes)).transpose()?;
        Ok(head.unwrap_or_default())
    }

    /// Validates an envelope's signature, order and quota. A valid envelope is recorded in the state, so that
    /// it cannot be replayed.
    fn judge(
        &mut self,
        envelope: &Envelope,
        inspection: &Inspection,
    ) -> Result<Result<(), Refused>, ExecutionError> {
        let digest = envelope.signature().certificate;
        let Some(certificate) = self.certificate(&digest)? else {
            return Ok(Err(Refused {
                code: ValidationCode::BadCreatorSignature,
                reason: format!(
                    "certificate {digest} is not on the ledger and did not come with the proposal"
                ),
            }));
        };
        let (network, config, time_nano) = (&self.network, self.config, self.time_nano);
        let checked = check_envelope(envelope, inspection, &certificate, network, config, time_nano)
            .and_then(|()| {
                self.signatures
                    .verify(&envelope.signed_digest(), envelope.signature(), &certificate)
                    .map_err(|error| Refused {
                        code: ValidationCode::BadCreatorSignature,
                        reason: error.to_string(),
                    })
            });
        if checked.is_err() {
            return Ok(checked);
        }
        self.note_holder(&certificate)?;
        let quota = config.limits.actor_daily_bytes;
        let may_write = match self
            .quota_use(envelope.sender())?
            .may_be_executed(envelope, quota, time_nano)
        {
            true => Ok(()),
            false => Err(over_quota(envelope.sender(), quota)),
        };
        match envelope {
            Envelope::Batch(batch) => {
                let head = self.sender_head(&batch.header.sender)?;
                let follows = head.check_next(&batch.header);
                let judged = follows.and_then(|()| check_code(&batch.header, config, time_nano));
                if let Err(refused) = judged.and(may_write) {
                    return Ok(Err(refused));
                }
                let next = head.next(&batch.header, 0).encode();
                let key = StateKey::sender(&batch.header.sender);
                self.overlay().put_system(key, next);
            }
            Envelope::Request(request) => {
                let key = StateKey::request(&request.header.transaction_id());
                let known = self.overlay().get(&key)?.is_some();
                if let Err(refused) = self
                    .judge_request(request.header.expires_at, known)
                    .and(may_write)
                {
                    return Ok(Err(refused));
                }
                let height = self.height.to_be_bytes().to_vec();
                self.overlay().put_system(key, height);
            }
        }
        Ok(Ok(()))
    }

    fn quota_use(&mut self, sender: &Member) -> Result<QuotaUse, ExecutionError> {
        let bytes = self.overlay().get(&StateKey::quota(sender))?;
        let used = bytes.map(|bytes| QuotaUse::decode(&bytes)).transpose()?;
        Ok(used.unwrap_or_default())
    }

    /// Charges an envelope's bytes, fuel and writes to its sender's quota. `first` is the index of the
    /// envelope's first result.
    fn count_use(&mut self, envelope: &Envelope, first: usize) -> Result<(), ExecutionError> {
        let (sender, quota) = (envelope.sender(), self.config.limits.actor_daily_bytes);
        let results = self.results.get(first..).unwrap_or_default();
        let fuel = results
            .iter()
            .map(|result| result.fuel)
            .fold(0, u64::saturating_add);
        let cost = (fuel, std::mem::take(&mut self.writes));
        let used = self.quota_use(sender)?;
        let used = used.after_envelope(envelope, cost, quota, self.time_nano);
        self.overlay().put_system(StateKey::quota(sender), used.encode());
        Ok(())
    }

    fn judge_request(&self, expires_at: u64, known: bool) -> Result<(), Refused> {
        let refuse = |code, reason: String| Err(Refused { code, reason });
        if known {
            return refuse(
                ValidationCode::DuplicateTxid,
                "the request is already on the ledger".to_owned(),
            );
        }
        if expires_at < self.height {
            let reason = format!("its last height is {expires_at}, this is height {}", self.height);
            return refuse(ValidationCode::Expired, reason);
        }
        let latest = self.height.saturating_add(REQUEST_LIFETIME_BLOCKS);
        if expires_at > latest {
            let reason = format!("its last height {expires_at} is too far ahead: at most {latest}");
            return refuse(ValidationCode::BadPayload, reason);
        }
        Ok(())
    }

    fn transaction(
        &mut self,
        calls: &mut Calls,
        id: Digest,
        call: &Call,
        argument: Digest,
    ) -> Result<(), ExecutionError> {
        let index = u32::try_from(self.results.len()).unwrap_or(u32::MAX);
        let argument = calls.next(id, index, argument);
        if !self.count_call(&calls.provenance.sender) {
            let reason =
                format!("this block has {CALLS_PER_BLOCK} calls of this actor's admins already: call again");
            self.results.push(TransactionResult {
                id,
                code: ValidationCode::ContractRejected,
                fuel: 0,
                output: reason.into_bytes(),
            });
            return Ok(());
        }
        if call.chaincode == GOVERNANCE {
            return self.govern(&calls.provenance, &calls.envelope, call, argument.0);
        }
        let actor = &calls.provenance.sender.actor;
        let (code, fuel, output) = match self.run(calls, argument, call)? {
            Some(Outcome::Accepted { output, fuel }) => {
                self.writes += self.overlay().writes_of_call();
                self.overlay().keep_call(&calls.provenance);
                (ValidationCode::Valid, fuel, output)
            }
            Some(Outcome::Rejected { kind, message, fuel }) => {
                let code = match kind {
                    RejectionKind::Refused => ValidationCode::ContractRejected,
                    RejectionKind::Witness => ValidationCode::Witness,
                };
                (code, fuel, self.outputs.reason(actor, message))
            }
            Some(Outcome::Failed { kind, fuel, detail }) => {
                (code_of(kind), fuel, self.outputs.reason(actor, detail))
            }
            None => {
                // Truncate the name: the caller chooses it, and it can have megabytes.
                let reason = format!("no chaincode `{:.64}` is active", call.chaincode);
                (ValidationCode::ExpiredChaincode, 0, reason.into_bytes())
            }
        };
        self.overlay().reset_call();
        self.results.push(TransactionResult {
            id,
            code,
            fuel,
            output,
        });
        Ok(())
    }

    /// Counts a call by an admin or finance member. Returns `false` if the member's actor has now made more
    /// such calls than one block allows.
    fn count_call(&mut self, sender: &Member) -> bool {
        if !matches!(sender.role, Role::Admin | Role::Finance) {
            return true;
        }
        let calls = self.admin_calls.entry(sender.actor.clone()).or_default();
        *calls += 1;
        *calls <= CALLS_PER_BLOCK
    }

    /// Executes a call to the built-in governance contract.
    fn govern(
        &mut self,
        caller: &Provenance,
        envelope: &Envelope,
        call: &Call,
        argument: SharedArgument,
    ) -> Result<(), ExecutionError> {
        let overlay = self
            .overlay
            .get_or_insert_with(|| unreachable!("a session gives the overlay back or the block fails"));
        let mut governance = Governance {
            overlay,
            chaincodes: self.chaincodes,
            config: self.config,
            caller,
            envelope,
        };
        let (code, output) = match governance.call(call)? {
            Ok(called) => {
                self.overlay().keep_call(caller);
                (ValidationCode::Valid, self.note(called, caller, argument))
            }
            Err(mut refused) => {
                refused
                    .reason
                    .truncate(refused.reason.floor_char_boundary(MAX_REASON));
                (refused.code, refused.reason)
            }
        };
        self.overlay().reset_call();
        self.results.push(TransactionResult {
            id: caller.transaction,
            code,
            fuel: 0,
            output: output.into_bytes(),
        });
        Ok(())
    }

    /// Queues a governance call's effects for the end of the block. Returns the call's output.
    fn note(&mut self, called: Effect, caller: &Provenance, argument: SharedArgument) -> String {
        match called {
            Effect::Decided { proposal, approved } => {
                self.approved.extend(approved.then(|| Approved {
                    proposal,
                    caller: caller.clone(),
                    argument: Some(argument),
                }));
                proposal.to_string()
            }
            Effect::Ready(actor) => {
                self.ready.push(actor.clone());
                actor
            }
            Effect::CanExecute(actor) => actor,
        }
    }

    /// Runs a contract call. Returns `None` if no contract of that name is active.
    fn run(
        &mut self,
        calls: &Calls,
        argument: (SharedArgument, Digest),
        call: &Call,
    ) -> Result<Option<Outcome>, ExecutionError> {
        let name = match self.sessions.get_key_value(call.chaincode.as_str()) {
            Some((name, _)) => name.clone(),
            None => {
                let overlay = &self.overlay;
                let state = |key: &StateKey| overlay.as_ref().map_or(Ok(None), |overlay| overlay.get(key));
                let Some(admitted) = self.chaincodes.active(&call.chaincode, self.config, &state)? else {
                    return Ok(None);
                };
                let limits = call_limits(&self.config.limits);
                let session = self.chaincodes.runtime.session(&admitted, limits)?;
                let name: Arc<str> = call.chaincode.as_str().into();
                self.sessions.insert(name.clone(), session);
                name
            }
        };
        let (Some(session), Some(overlay)) = (self.sessions.get_mut(&name), self.overlay.take()) else {
            return Ok(None);
        };
        let host = CallHost::new(overlay, name, calls.provenance.clone(), argument);
        let (outcome, host) = session.invoke(host, &calls.context, &call.function, &call.argument)?;
        let overlay = self.overlay.insert(host.into_overlay());
        let Outcome::Accepted { output, fuel } = &outcome else {
            return Ok(Some(outcome));
        };
        overlay.copy_costly_references(call.size() + output.len());
        let written = overlay.bytes_of_call();
        let (actor, fuel) = (&calls.provenance.sender.actor, *fuel);
        let (kind, detail) = if let Err(detail) = self.outputs.take(actor, output.len()) {
            (Failure::OutputTooLarge, detail)
        } else if let Err(detail) = self.written.take(actor, written, call.argument.len()) {
            (Failure::WriteLimit, detail)
        } else {
            return Ok(Some(outcome));
        };
        // The call's writes are dropped, so discard the contract's memory too: it may reflect those writes.
        session.begin_anew();
        Ok(Some(Outcome::Failed { kind, fuel, detail }))
    }

    /// Returns the block's writes, the caches for the next block, and the transactions' results.
    pub(crate) fn finish(self) -> Result<(Writes, Caches, Vec<TransactionResult>), ExecutionError> {
        let overlay = self.overlay;
        let overlay =
            overlay.unwrap_or_else(|| unreachable!("a session gives the overlay back or the block fails"));
        let (writes, caches) = overlay.finish()?;
        Ok((writes, caches, self.results))
    }
}

/// A cursor over one envelope's calls, with the context that they share.
struct Calls {
    envelope: Arc<Envelope>,
    context: CallContext,
    provenance: Provenance,
    /// Index of the next call in the envelope.
    next: usize,
}

impl Calls {
    fn new(envelope: &Arc<Envelope>, height: u64, block_time_nano: i64) -> Self {
        let provenance = Provenance {
            transaction: Digest::ZERO,
            sender: Arc::new(envelope.sender().clone()),
            height,
            index: 0,
            block_time_nano,
        };
        Self {
            envelope: envelope.clone(),
            context: context(&provenance),
            provenance,
            next: 0,
        }
    }

    /// Advances to the next call, and returns its argument with the argument's digest.
    fn next(&mut self, id: Digest, index: u32, argument: Digest) -> (SharedArgument, Digest) {
        self.context.transaction_id.clear();
        self.context.transaction_id.extend_from_slice(id.as_bytes());
        (self.provenance.transaction, self.provenance.index) = (id, index);
        let shared = SharedArgument::new(self.envelope.clone(), self.next);
        self.next += 1;
        (shared, argument)
    }
}

/// Builds the context that tells a contract who calls it, and in which block.
pub(crate) fn context(caller: &Provenance) -> CallContext {
    let sender = &caller.sender;
    CallContext {
        transaction_id: caller.transaction.as_bytes().to_vec(),
        sender: sender.name.clone(),
        actor: sender.actor.clone(),
        role: sender.role.as_str().to_owned(),
        height: caller.height,
        block_time_nano: caller.block_time_nano,
    }
}

pub(crate) fn code_of(failure: Failure) -> ValidationCode {
    match failure {
        Failure::Trapped => ValidationCode::Trapped,
        Failure::OutOfFuel => ValidationCode::OutOfFuel,
        Failure::OutOfMemory => ValidationCode::OutOfMemory,
        Failure::StackOverflow => ValidationCode::StackOverflow,
        Failure::OutputTooLarge => ValidationCode::OutputTooLarge,
        Failure::WriteLimit => ValidationCode::WriteLimit,
        Failure::IllegalAccess => ValidationCode::IllegalAccess,
    }
}

/// A governance proposal that has enough approvals, and the call that gave the deciding approval.
pub(crate) struct Approved {
    pub(crate) proposal: Digest,
    pub(crate) caller: Provenance,
    /// The deciding call's argument; `None` if that call was in an earlier block.
    pub(crate) argument: Option<SharedArgument>,
}
