//! A ledger for the tests of one contract.

use crate::call::{TestCall, TestOutcome};
use crate::error::TestError;
use crate::members::Members;
use crate::orderer::{BlockPosition, Orderer};
use e2l_execution::{
    ChainTip, Components, Executor, QueryCall, QueryError, QueryRunner, SignatureCache, check_chain,
    check_proposal,
};
use e2l_ledger::{
    ActorConfig, ChaincodeDefinition, Digest, Domain, EngineProfile, Genesis, InForce, InspectedProposal,
    Limits, Member, NetworkConfig, PeerConfig, Policy, PublicKey, QuotaUse, Role, StateKey, Suffrage,
    ValidationCode,
};
use e2l_runtime::{Failure, Runtime, engine_profile};
use e2l_store::{LedgerStore, StoreOptions};
use jiff::Timestamp;
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;
use tempfile::TempDir;

/// Time of the genesis, in nanoseconds since the Unix epoch: 2027-01-01. It is fixed so that tests are
/// repeatable.
const CREATED: i64 = 1_798_761_600_000_000_000;
const NETWORK: &str = "test";
/// The actor whose peer leads and executes every block.
const HOST: &str = "provider";

/// The contract under test.
#[derive(Debug, Clone)]
pub struct Contract {
    /// The name under which the contract is deployed.
    pub name: String,
    /// The contract's version.
    pub version: String,
    /// The component's WebAssembly bytes.
    pub component: Vec<u8>,
}

/// A component store that holds only the contract under test.
struct SingleComponent(Digest, Vec<u8>);

impl Components for SingleComponent {
    fn component(&self, digest: &Digest) -> std::io::Result<Option<Vec<u8>>> {
        Ok((*digest == self.0).then(|| self.1.clone()))
    }
}

/// A ledger with one contract, in a temporary directory that is removed on drop.
///
/// Create and use it inside [`on_deep_stack`](crate::on_deep_stack).
pub struct TestLedger {
    // Declared first, so that the store is closed before its directory is removed.
    store: LedgerStore,
    executor: Executor,
    queries: QueryRunner,
    signatures: Arc<SignatureCache>,
    orderer: Orderer,
    config: InForce,
    network: Digest,
    chaincode: String,
    _directory: TempDir,
}

impl TestLedger {
    /// Creates an empty ledger with this contract and the default limits. Its actors are `provider` and
    /// `actors`.
    ///
    /// # Errors
    /// Peers would refuse the contract, an actor's name is not valid, or the store cannot be created.
    pub fn new(contract: Contract, actors: &BTreeSet<String>) -> Result<Self, TestError> {
        let directory = tempfile::tempdir().map_err(TestError::Directory)?;
        let keys = directory.path().join("keys");
        std::fs::create_dir(&keys).map_err(TestError::Directory)?;
        let now = Timestamp::UNIX_EPOCH + jiff::SignedDuration::from_nanos(CREATED);
        let named = actors.iter().map(String::as_str).chain([HOST]);
        let members = Members::new(NETWORK, named, now, keys)?;
        let components = Arc::new(SingleComponent(
            Domain::Chaincode.hash(&contract.component),
            contract.component,
        ));
        let genesis = Genesis {
            created_nano: CREATED,
            config: config(&members, &contract.name, contract.version, components.0),
        };
        genesis.config.check()?;
        let store = LedgerStore::open(&directory.path().join("ledger"), &StoreOptions::default())?;
        store.initialize(&genesis)?;
        let (runtime, signatures) = (Arc::new(Runtime::new()?), Arc::new(SignatureCache::default()));
        let mut executor = Executor::new(runtime, components, signatures.clone());
        executor.prepare(&genesis.config, &store.view())?;
        Ok(Self {
            store,
            queries: executor.query_runner(),
            executor,
            signatures,
            orderer: Orderer::new(members, leader()),
            network: genesis.digest(),
            config: genesis.in_force(),
            chaincode: contract.name,
            _directory: directory,
        })
    }

    /// Returns the time of the newest block, in nanoseconds since the Unix epoch.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn time_nano(&self) -> Result<i64, TestError> {
        Ok(self.store.tip()?.header.time_nano)
    }

    /// Returns whether the contract has appended an entry to the log with this name.
    ///
    /// # Errors
    /// The store cannot be read.
    pub fn has_log(&self, log: &[u8]) -> Result<bool, TestError> {
        Ok(self
            .store
            .view()
            .get(&StateKey::log(&self.chaincode, log))?
            .is_some())
    }

    /// Executes the calls in one new block, whose time is the previous block's time plus `after`. Returns
    /// each call's outcome.
    ///
    /// # Errors
    /// The calls do not fit into a block, a caller is not valid, or the execution engine or the store fails.
    pub fn invoke(&mut self, calls: &[TestCall], after: Duration) -> Result<Vec<TestOutcome>, TestError> {
        let tip = self.store.tip()?;
        let after = i64::try_from(after.as_nanos()).unwrap_or(i64::MAX);
        let position = BlockPosition {
            network: self.network,
            height: tip.height + 1,
            previous: tip.proposal_digest,
            time_nano: tip.header.time_nano.saturating_add(after),
        };
        let (proposal, leader) = self.orderer.propose(&position, &self.chaincode, calls)?;
        check_proposal(&proposal, &leader, &self.network, &self.config, &self.signatures)?;
        let chain = ChainTip {
            height: tip.height,
            proposal: tip.proposal_digest,
            time_nano: tip.header.time_nano,
            // A test never deploys a new contract version, so no version is building its state.
            preparing: false,
            leader: QuotaUse::default(),
        };
        check_chain(&proposal, &chain, &self.config)?;
        let inspected = InspectedProposal::of(proposal);
        let view = Arc::new(self.store.view());
        let mut done = self
            .executor
            .execute(inspected, &tip.header, &self.config, view)?;
        self.store.write_block(done.take_write())?;
        if let Some(next) = done.next_config {
            self.config = next;
        }
        let outcomes = done.block.results.into_iter().map(|result| TestOutcome {
            code: result.code,
            fuel: Some(result.fuel),
            output: result.output,
        });
        Ok(outcomes.collect())
    }

    /// Runs a query on the state after the newest block.
    ///
    /// # Errors
    /// The execution engine or the store fails.
    pub fn query(&self, call: &TestCall) -> Result<TestOutcome, TestError> {
        let header = self.store.tip()?.header;
        let asked = QueryCall {
            chaincode: self.chaincode.clone(),
            function: call.function.clone(),
            argument: call.argument.clone(),
        };
        let view = Arc::new(self.store.view());
        let (answer, _) = self
            .queries
            .query(view, &header, &self.config, &call.caller, &asked);
        let (code, output) = match answer {
            Ok(output) => (ValidationCode::Valid, output),
            Err(QueryError::Rejected(message)) => (ValidationCode::ContractRejected, message.into_bytes()),
            Err(QueryError::Failed(text)) => failed(&text),
            Err(QueryError::UnknownChaincode(name)) => (ValidationCode::ExpiredChaincode, name.into_bytes()),
            Err(QueryError::Execution(error)) => return Err(error.into()),
        };
        Ok(TestOutcome {
            code,
            fuel: None,
            output,
        })
    }
}

fn leader() -> Member {
    Member {
        actor: HOST.to_owned(),
        role: Role::Peer,
        name: "peer".to_owned(),
    }
}

fn config(members: &Members, name: &str, version: String, digest: Digest) -> NetworkConfig {
    let actors = members.authorities().map(|(actor, certificate)| ActorConfig {
        name: actor.to_owned(),
        authorities: vec![certificate.to_vec()].into(),
        peer: (actor == HOST).then(|| PeerConfig {
            name: leader().name,
            raft_id: 1,
            address: "127.0.0.1:1".to_owned(),
            // No block is endorsed, so this key is never used.
            signing_key: PublicKey([0; 32]),
        }),
        suffrage: if actor == HOST {
            Suffrage::Voter
        } else {
            Suffrage::Nonvoter
        },
    });
    let engine = engine_profile();
    NetworkConfig {
        network: NETWORK.to_owned(),
        epoch: 0,
        actors: actors.collect(),
        revocations: Default::default(),
        finality: Policy::TwoThirds,
        lifecycle: Policy::All,
        limits: Limits::default(),
        chaincodes: vec![ChaincodeDefinition {
            name: name.to_owned(),
            version,
            digest,
        }],
        engine: EngineProfile {
            engine: engine.engine,
            architecture: engine.architecture,
            configuration: Digest(engine.configuration_digest),
        },
        next_raft_id: 2,
        executables: Default::default(),
        replaced_collectors: Vec::new(),
        labels: Default::default(),
    }
}

/// Splits a failed query's message, which begins with the name of a [`Failure`], into code and detail.
fn failed(text: &str) -> (ValidationCode, Vec<u8>) {
    let codes = [
        (Failure::Trapped, ValidationCode::Trapped),
        (Failure::OutOfFuel, ValidationCode::OutOfFuel),
        (Failure::OutOfMemory, ValidationCode::OutOfMemory),
        (Failure::StackOverflow, ValidationCode::StackOverflow),
        (Failure::OutputTooLarge, ValidationCode::OutputTooLarge),
        (Failure::WriteLimit, ValidationCode::WriteLimit),
        (Failure::IllegalAccess, ValidationCode::IllegalAccess),
    ];
    let found = codes.iter().find_map(|(failure, code)| {
        let detail = text.strip_prefix(&format!("{failure:?}: "))?;
        Some((*code, detail.as_bytes().to_vec()))
    });
    found.unwrap_or_else(|| (ValidationCode::InvalidOtherReason, text.as_bytes().to_vec()))
}
