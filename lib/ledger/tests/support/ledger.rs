use super::members::{Identity, Members, START};
use e2l_ledger::governance::{Resume, ResumeSigner};
use e2l_ledger::proof::{
    AncestryProof, Anchor, ConfigChange, FinalHeaderProof, HeaderRange, LogPageProof, PageEntry, Receipt,
    SenderHeadProof, StateValueProof, prove_range,
};
use e2l_ledger::*;
use std::collections::BTreeMap;
use std::sync::Arc;

type Change = (Digest, Option<Digest>);

/// What the collector has recorded of a container, as the events contract names it.
pub fn event_log(container: &str) -> Vec<u8> {
    let history = event::logs::Recording::Container {
        actor: "provider",
        collector: "collector",
        id: &event::made_up_id(container),
    };
    history.log()
}

/// An empty ledger, an anchor of its genesis, and the peers of the developer, the provider and the user.
pub fn new_network() -> (Ledger, Anchor, [Identity; 3]) {
    let ledger = Ledger::new();
    let anchor = Anchor::new(&ledger.members.genesis).unwrap();
    let peers = ["developer", "provider", "user"].map(|actor| ledger.members.peer(actor));
    (ledger, anchor, peers)
}

/// The change that the base of a resume makes, with the resume's quorum certificate in place of its own.
pub fn proven_by_resume(base: ConfigChange, resume: &ConfigChange) -> ConfigChange {
    let finality = FinalHeaderProof {
        header: base.finality.header,
        descendants: vec![resume.finality.header.clone()],
        signatures: resume.finality.signatures.clone(),
    };
    ConfigChange {
        finality,
        resume: resume.resume.clone(),
        ..base
    }
}

/// Blocks made by hand: every call's argument names a container, to whose log it is appended; batches advance their
/// sender's head, and every block the log of headers.
pub struct Ledger {
    pub members: Members,
    pub blocks: Vec<Block>,
    collector: Identity,
    leader: Identity,
    map: StateMap,
    logs: BTreeMap<Vec<u8>, (LogHead, Vec<PageEntry>)>,
    batch: (u64, Digest),
    head: SenderHead,
    headers: LogHead,
    config: InForce,
    values: BTreeMap<StateKey, Vec<u8>>,
}

impl Ledger {
    pub fn new() -> Self {
        Self::of(Members::new())
    }

    pub fn of(members: Members) -> Self {
        let mut map = StateMap::default();
        let leaves = members.genesis.genesis.initial_state();
        let leaves = leaves
            .iter()
            .map(|(key, value)| (key.hash(), Some(Domain::Value.hash(value))));
        map.update(leaves.collect());
        Self {
            collector: members.one("provider", Role::Collector, "collector"),
            leader: members.peer("user"),
            config: members.genesis.genesis.in_force(),
            values: BTreeMap::new(),
            members,
            blocks: Vec::new(),
            map,
            logs: BTreeMap::new(),
            batch: (0, Digest::ZERO),
            head: SenderHead::default(),
            headers: LogHead::default(),
        }
    }

    /// The next batch of the collector, one call per container.
    pub fn batch(&self, containers: &[&str]) -> SignedBatch {
        let calls: Vec<Call> = containers
            .iter()
            .map(|container| Call {
                chaincode: "eventdb".to_owned(),
                function: "createEvent".to_owned(),
                argument: container.as_bytes().to_vec(),
            })
            .collect();
        let header = BatchHeader {
            network: self.members.network(),
            sender: self.collector.certificate().member().clone(),
            incarnation: 1,
            sequence: self.batch.0 + 1,
            previous: self.batch.1,
            created_nano: START,
            count: calls.len() as u32,
            calls_root: SignedBatch::calls_root(&calls),
            component: None,
            executable: Digest::ZERO,
        };
        SignedBatch::sign(header, calls, &self.collector)
    }

    /// Adds a block of batches.
    pub fn add(&mut self, batches: &[&[&str]]) {
        let envelopes: Vec<Envelope> = batches
            .iter()
            .map(|containers| {
                let batch = self.batch(containers);
                self.batch = (batch.header.sequence, batch.header.digest());
                Envelope::Batch(batch)
            })
            .collect();
        let proposal = self.proposal(envelopes);
        let (results, changes) = self.execute(&proposal);
        self.push(proposal, results, changes);
    }

    /// Adds a block of one request.
    pub fn add_request(&mut self, request: SignedRequest) {
        let proposal = self.proposal(vec![Envelope::Request(request)]);
        let (results, changes) = self.execute(&proposal);
        self.push(proposal, results, changes);
    }

    /// Adds a block of requests that come to nothing but these values of the state and, from the next height on, this
    /// configuration.
    pub fn add_governed(
        &mut self,
        requests: Vec<(SignedRequest, ValidationCode)>,
        values: Vec<(StateKey, Vec<u8>)>,
        next: InForce,
    ) {
        let results = requests.iter().map(|(request, code)| TransactionResult {
            code: *code,
            ..valid(request.header.transaction_id())
        });
        let results = results.collect();
        let envelopes = requests
            .into_iter()
            .map(|(request, _)| Envelope::Request(request));
        let proposal = self.proposal(envelopes.collect());
        let changes = values
            .iter()
            .map(|(key, value)| (key.hash(), Some(Domain::Value.hash(value))));
        let changes = changes.collect();
        self.values.extend(values);
        self.push_with(proposal, results, changes, next);
    }

    /// Adds a block of a batch, and of another envelope that was refused as a whole.
    pub fn add_beside_refused(&mut self, containers: &[&str], refused: Envelope, code: ValidationCode) {
        let batch = self.batch(containers);
        self.batch = (batch.header.sequence, batch.header.digest());
        let result = TransactionResult {
            id: refused.digest(),
            code,
            fuel: 0,
            output: b"refused".to_vec(),
        };
        let proposal = self.proposal(vec![Envelope::Batch(batch), refused]);
        let mut executed = proposal.clone();
        executed.envelopes.truncate(1);
        let (mut results, changes) = self.execute(&executed);
        results.push(result);
        self.push(proposal, results, changes);
    }

    /// Adds a block of nothing but another configuration from the next height on.
    pub fn add_change(&mut self, next: &InForce) {
        self.add_governed(Vec::new(), Vec::new(), next.clone());
    }

    /// What is in force at the next height.
    pub fn in_force(&self) -> &InForce {
        &self.config
    }

    /// Adds a block of one envelope that was refused as a whole.
    pub fn add_refused(&mut self, envelope: Envelope, code: ValidationCode, why: &str) {
        let result = TransactionResult {
            id: envelope.digest(),
            code,
            fuel: 0,
            output: why.as_bytes().to_vec(),
        };
        let proposal = self.proposal(vec![envelope]);
        self.push(proposal, vec![result], Vec::new());
    }

    /// Digests of the headers from the genesis on.
    fn header_digests(&self) -> Vec<Digest> {
        let genesis = self.members.genesis.genesis.header().digest();
        let blocks = self.blocks.iter().map(|block| block.header.digest());
        [genesis].into_iter().chain(blocks).collect()
    }

    fn push(&mut self, proposal: SignedProposal, results: Vec<TransactionResult>, changes: Vec<Change>) {
        self.push_with(proposal, results, changes, self.config.clone());
    }

    fn push_with(
        &mut self,
        proposal: SignedProposal,
        results: Vec<TransactionResult>,
        mut changes: Vec<Change>,
        next: InForce,
    ) {
        let previous = self.header_digests()[self.blocks.len()];
        self.headers.append(previous);
        let head = Domain::Value.hash(&self.headers.encode());
        changes.push((StateKey::headers().hash(), Some(head)));
        let header = Header {
            network: self.members.network(),
            height: proposal.header.height,
            previous,
            proposal: proposal.header.digest(),
            transactions_root: transactions_root(&proposal.envelopes, &results),
            transactions: results.len() as u32,
            state_root: self.map.update(changes),
            config_root: self.config.root(),
            next_config_root: next.root(),
            time_nano: proposal.header.time_nano,
            raft_index: proposal.header.raft_index,
        };
        let block = Block {
            header,
            proposal,
            results,
        };
        assert!(block.is_consistent());
        self.blocks.push(block);
        self.config = next;
    }

    fn proposal(&self, envelopes: Vec<Envelope>) -> SignedProposal {
        let height = self.blocks.len() as u64 + 1;
        let header = ProposalHeader {
            network: self.members.network(),
            leader: self.leader.certificate().member().clone(),
            term: 1,
            raft_index: height,
            height,
            previous: match self.blocks.last() {
                Some(block) => block.header.proposal,
                None => self.members.network(),
            },
            time_nano: START + height as i64 * 1_000_000_000,
            certificates_root: Digest::ZERO,
            envelopes_root: Digest::ZERO,
            envelopes: 0,
        };
        let mut certificates = Vec::new();
        if self.blocks.is_empty() {
            certificates = [&self.leader, &self.collector]
                .map(|one| one.certificate().der().to_vec())
                .into();
        }
        SignedProposal::sign(header, certificates, envelopes, &self.leader)
    }

    fn execute(&mut self, proposal: &SignedProposal) -> (Vec<TransactionResult>, Vec<Change>) {
        let (mut results, mut changes) = (Vec::new(), Vec::new());
        for envelope in &proposal.envelopes {
            if let Envelope::Batch(batch) = &**envelope {
                self.head = self.head.next(&batch.header, 0);
                let key = StateKey::sender(&batch.header.sender).hash();
                changes.push((key, Some(Domain::Value.hash(&self.head.encode()))));
            }
            for (call, id) in calls(envelope) {
                let entry = PageEntry {
                    provenance: Provenance {
                        transaction: id,
                        sender: Arc::new(envelope.sender().clone()),
                        height: proposal.header.height,
                        index: results.len() as u32,
                        block_time_nano: proposal.header.time_nano,
                    },
                    value: call.argument.clone(),
                };
                let log = event_log(std::str::from_utf8(&call.argument).unwrap());
                let (head, entries) = self.logs.entry(log.clone()).or_default();
                head.append(digest(&entry));
                entries.push(entry);
                let key = StateKey::log("eventdb", &log).hash();
                changes.push((key, Some(Domain::Value.hash(&head.encode()))));
                results.push(valid(id));
            }
        }
        (results, changes)
    }

    /// Signs a block's proposal again, after an edit, so that all its hashes hold.
    pub fn sign_again(&self, block: &mut Block) {
        let proposal = &block.proposal;
        block.proposal = SignedProposal::sign(
            proposal.header.clone(),
            proposal.certificates.clone(),
            proposal.envelopes.clone(),
            &self.leader,
        );
        let header = &mut block.header;
        header.proposal = block.proposal.header.digest();
        header.transactions_root = transactions_root(&block.proposal.envelopes, &block.results);
        header.transactions = block.results.len() as u32;
    }

    /// Proof that a block is final, by endorsements of the newest.
    pub fn finality(&self, height: u64, endorsers: &[&Identity]) -> FinalHeaderProof {
        self.finality_by(height, self.blocks.len() as u64, endorsers)
    }

    /// Proof that a block is final, by endorsements of that of another height.
    pub fn finality_by(&self, height: u64, endorsed: u64, endorsers: &[&Identity]) -> FinalHeaderProof {
        let blocks = &self.blocks[height as usize - 1..endorsed as usize];
        let headers: Vec<Header> = blocks.iter().map(|block| block.header.clone()).collect();
        let (header, descendants) = headers.split_first().unwrap();
        let newest = descendants.last().unwrap_or(header);
        let sign = |endorser: &&Identity| {
            let actor = endorser.certificate().member().actor.clone();
            (actor, endorser.vote(newest).signature)
        };
        FinalHeaderProof {
            header: header.clone(),
            descendants: descendants.to_vec(),
            signatures: endorsers.iter().map(sign).collect(),
        }
    }

    /// Adds a block that edits the configuration. Returns the change, certified by these endorsers.
    pub fn change(&mut self, endorsers: &[&Identity], edit: impl FnOnce(&mut InForce)) -> ConfigChange {
        let (before, mut next) = (self.config.clone(), self.config.clone());
        edit(&mut next);
        self.add_change(&next);
        ConfigChange::new(&before, &next, self.finality(self.blocks.len() as u64, endorsers))
    }

    /// A resume from the newest block into the next epoch, which gives these actors their [next keys](Identity::in_epoch).
    pub fn resume(&self, signers: &[&str]) -> Resume {
        let newest = self.blocks.last().map(|block| block.header.clone());
        let base = newest.unwrap_or_else(|| self.members.genesis.genesis.header());
        let epoch = self.config.epoch + 1;
        let signer = |actor: &&str| {
            let peer = NewPeer {
                name: "peer".to_owned(),
                address: format!("{actor}:7051"),
                signing_key: self
                    .members
                    .peer(actor)
                    .in_epoch(epoch)
                    .signing_key()
                    .public_key(),
            };
            let newest = Some((base.height, base.digest()));
            (actor.to_string(), ResumeSigner { newest, peer })
        };
        Resume {
            epoch,
            time_nano: base.time_nano + 1_000_000_000,
            signers: signers.iter().map(signer).collect(),
            dropped: Default::default(),
            revoked: Default::default(),
            base,
        }
    }

    /// Adds the block of a resume that its signers' administrators approve. Returns the change, certified by their new keys.
    pub fn add_resume(&mut self, resume: &Resume) -> ConfigChange {
        let admin = |actor: &String| self.members.one(actor, Role::Admin, "admin");
        let admins = Vec::from_iter(resume.signers.keys().map(admin));
        self.add_resume_by(resume, &admins, resume.apply(&self.config).unwrap())
    }

    /// The same with any approvals and any next configuration.
    pub fn add_resume_by(&mut self, resume: &Resume, admins: &[Identity], next: InForce) -> ConfigChange {
        let before = self.config.clone();
        let approve = |admin: &Identity| (resume.sign(&before, admin), admin.certificate().der().to_vec());
        let approvals = Vec::from_iter(admins.iter().map(approve));
        let ids = approvals
            .iter()
            .map(|(request, _)| request.header.transaction_id());
        let results = ids.map(valid).collect();
        let proposal = resume.proposal(approvals).unwrap();
        self.push_with(proposal.clone(), results, Vec::new(), next.clone());
        let peer = |actor: &String| self.members.peer(actor).in_epoch(resume.epoch);
        let peers = Vec::from_iter(resume.signers.keys().map(peer));
        let finality = self.finality(resume.height(), &Vec::from_iter(&peers));
        ConfigChange {
            resume: Some(proposal),
            ..ConfigChange::new(&before, &next, finality)
        }
    }

    /// The receipt of a request that is alone in its block, or the first of it, with the block's own quorum certificate.
    pub fn receipt(&self, height: u64, sender: &Identity, endorsers: &[&Identity]) -> Receipt {
        let certificate = sender.certificate().der().to_vec();
        let block = &self.blocks[height as usize - 1];
        Receipt::new(block, 0, certificate, self.finality_by(height, height, endorsers)).unwrap()
    }

    /// What the state holds under a key as of the newest block.
    pub fn value(&self, key: &StateKey, endorsers: &[&Identity]) -> StateValueProof {
        StateValueProof {
            key: key.as_bytes().to_vec(),
            value: self.values.get(key).cloned(),
            value_proof: self.map.prove(&key.hash()).unwrap(),
            finality: self.finality(self.blocks.len() as u64, endorsers),
        }
    }

    /// Proof that a log of any chaincode's name is empty.
    pub fn nothing_in(&self, chaincode: &str, log: Vec<u8>, endorsers: &[&Identity]) -> LogPageProof {
        LogPageProof {
            head_proof: self.map.prove(&StateKey::log(chaincode, &log).hash()).unwrap(),
            chaincode: chaincode.to_owned(),
            log,
            ..self.page("absent", 0, 0, endorsers)
        }
    }

    /// A page of a container's log as of the newest block.
    pub fn page(&self, container: &str, from: u64, limit: u64, endorsers: &[&Identity]) -> LogPageProof {
        let log = event_log(container);
        let key = StateKey::log("eventdb", &log).hash();
        let (head, entries) = self.logs.get(&log).cloned().unwrap_or_default();
        let digests: Vec<Digest> = entries.iter().map(digest).collect();
        let end = head.length.min(from + limit);
        LogPageProof {
            chaincode: "eventdb".to_owned(),
            log,
            head,
            head_proof: self.map.prove(&key).unwrap(),
            from,
            entries: entries[from as usize..end as usize].to_vec(),
            beside: prove_range(&digests, from..end),
            finality: self.finality(self.blocks.len() as u64, endorsers),
        }
    }

    /// Headers below the newest block.
    pub fn ancestry(&self, ranges: &[std::ops::Range<u64>], endorsers: &[&Identity]) -> AncestryProof {
        let below = &self.header_digests()[..self.blocks.len()];
        let ranges = ranges.iter().map(|range| HeaderRange {
            from: range.start,
            headers: below[range.start as usize..range.end as usize].to_vec(),
            beside: prove_range(below, range.clone()),
        });
        AncestryProof {
            head: self.headers.clone(),
            head_proof: self.map.prove(&StateKey::headers().hash()).unwrap(),
            ranges: ranges.collect(),
            finality: self.finality(self.blocks.len() as u64, endorsers),
        }
    }

    /// Where a sender stands as of the newest block.
    pub fn sender_head(&self, sender: &Member, endorsers: &[&Identity]) -> SenderHeadProof {
        let stands = sender == self.collector.certificate().member();
        SenderHeadProof {
            sender: sender.clone(),
            head: if stands {
                self.head.clone()
            } else {
                SenderHead::default()
            },
            head_proof: self.map.prove(&StateKey::sender(sender).hash()).unwrap(),
            finality: self.finality(self.blocks.len() as u64, endorsers),
        }
    }
}

fn valid(id: Digest) -> TransactionResult {
    TransactionResult {
        id,
        code: ValidationCode::Valid,
        fuel: 7,
        output: Vec::new(),
    }
}

fn digest(entry: &PageEntry) -> Digest {
    LogEntry::digest(&entry.provenance, &Domain::Value.hash(&entry.value))
}

/// An envelope's calls, with the ids of their transactions.
fn calls(envelope: &Envelope) -> Vec<(Call, Digest)> {
    match envelope {
        Envelope::Batch(batch) => {
            let ids = (0..).map(|index| batch.header.transaction_id(index));
            batch.calls.iter().cloned().zip(ids).collect()
        }
        Envelope::Request(request) => vec![(request.call.clone(), request.header.transaction_id())],
    }
}
