//! Signs envelopes and block proposals in place of collectors, administrators and the leader.

use crate::call::TestCall;
use crate::error::TestError;
use crate::members::Members;
use e2l_ledger::{
    BatchHeader, Call, Digest, Envelope, Member, ProposalHeader, Role, SignedBatch, SignedProposal,
    SignedRequest, Signer,
};
use std::collections::BTreeMap;

/// Number of blocks after which a request expires.
const REQUEST_LIFE: u64 = 100;

/// The position of a new block in the chain.
pub(crate) struct BlockPosition {
    pub network: Digest,
    pub height: u64,
    pub previous: Digest,
    pub time_nano: i64,
}

/// Turns calls into signed envelopes and block proposals.
pub(crate) struct Orderer {
    members: Members,
    leader: Member,
    /// Number and digest of each collector's last batch.
    batches: BTreeMap<Member, (u64, Digest)>,
    /// Number of requests signed so far, which is also the last nonce.
    requests: u128,
}

impl Orderer {
    pub fn new(members: Members, leader: Member) -> Self {
        Self {
            members,
            leader,
            batches: BTreeMap::new(),
            requests: 0,
        }
    }

    /// Returns a block proposal with one envelope for each call, and the leader's certificate.
    pub fn propose(
        &mut self,
        position: &BlockPosition,
        chaincode: &str,
        calls: &[TestCall],
    ) -> Result<(SignedProposal, e2l_ledger::Certificate), TestError> {
        let (mut envelopes, mut certificates) = (Vec::new(), Vec::new());
        for call in calls {
            let signer = self.members.identity(&call.caller)?;
            let certificate = signer.certificate().der().to_vec();
            if !certificates.contains(&certificate) {
                certificates.push(certificate);
            }
            let own = Call {
                chaincode: chaincode.to_owned(),
                function: call.function.clone(),
                argument: call.argument.clone(),
            };
            envelopes.push(self.envelope(position, own, &*signer));
        }
        let header = ProposalHeader {
            network: position.network,
            leader: self.leader.clone(),
            term: 1,
            raft_index: position.height,
            height: position.height,
            previous: position.previous,
            time_nano: position.time_nano,
            certificates_root: Digest::ZERO,
            envelopes_root: Digest::ZERO,
            envelopes: 0,
        };
        let leader = self.members.identity(&self.leader)?;
        let proposal = SignedProposal::sign(header, certificates, envelopes, &*leader);
        Ok((proposal, leader.certificate().clone()))
    }

    /// Signs a collector's call as a batch, and any other call as a request. Whether the caller's role may
    /// make the call is checked later, when the block is executed.
    fn envelope(&mut self, position: &BlockPosition, call: Call, signer: &dyn Signer) -> Envelope {
        let sender = signer.certificate().member();
        if sender.role != Role::Collector {
            self.requests += 1;
            let (nonce, expires) = (self.requests.to_be_bytes(), position.height + REQUEST_LIFE);
            return Envelope::Request(SignedRequest::sign(
                position.network,
                0,
                nonce,
                expires,
                call,
                signer,
            ));
        }
        let calls = vec![call];
        let (sequence, previous) = self.batches.get(sender).copied().unwrap_or((0, Digest::ZERO));
        let header = BatchHeader {
            network: position.network,
            sender: sender.clone(),
            incarnation: 1,
            sequence: sequence + 1,
            previous,
            created_nano: position.time_nano,
            count: 1,
            calls_root: SignedBatch::calls_root(&calls),
            component: None,
            executable: Digest::ZERO,
        };
        self.batches
            .insert(sender.clone(), (header.sequence, header.digest()));
        Envelope::Batch(SignedBatch::sign(header, calls, signer))
    }
}
