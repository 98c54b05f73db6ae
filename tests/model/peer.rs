//! An honest peer: the real core, with a ledger and a disk in memory.

use super::rules::{Action, BlockId, Chain, FinalityProof, Header, Key, Replica, SignerFile, Source, Stored};
use super::world::{Block, Blocks, Ledger, World, number};

/// An input to a peer. A set of signers has one bit for each actor.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Input {
    /// Raft says that this block is committed.
    Order(Block),
    /// These signers' signatures of a block arrive.
    Signatures(Block, u8),
    /// These signers' signatures arrive as a claimed quorum certificate. The block and its ancestors are
    /// offered too.
    Proof(Block, u8),
}

#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Peer {
    pub key: Key,
    pub replica: Replica,
    pub ledger: Ledger,
    pub disk: Stored,
}

/// The core's steps during one input, recorded so that a crash can be injected after any of them.
#[derive(Default)]
pub struct Trace {
    /// The signatures that have left the peer.
    pub signed: Vec<BlockId>,
    /// The peer after each action, and how many signatures had left by then.
    steps: Vec<(Peer, usize)>,
}

/// A state in which a peer can be after an input.
pub struct Outcome {
    pub peer: Peer,
    /// The blocks that the peer has signed during the input.
    pub signed: Blocks,
    pub has_crashed: bool,
}

impl Peer {
    /// Creates a peer that has only the genesis.
    pub fn new(key: Key, genesis: &Header) -> Self {
        let disk = Stored {
            signer_file: SignerFile::default(),
            last_final: genesis.clone(),
            sealed_height: 0,
            group: None,
        };
        Self::start(key, Ledger(vec![genesis.clone()]), disk, &mut Trace::default())
    }

    pub fn start(key: Key, ledger: Ledger, disk: Stored, trace: &mut Trace) -> Self {
        let mut peer = Self {
            key,
            replica: Replica::start(key, disk.clone()),
            ledger,
            disk,
        };
        peer.act(trace);
        peer
    }

    /// Performs every action that the core requests.
    pub fn act(&mut self, trace: &mut Trace) {
        while let Some(action) = self.replica.next_action(&self.ledger) {
            match &action {
                Action::SyncSignerFile(file) => self.disk.signer_file = *file,
                Action::Sign(block) => trace.signed.push(*block),
                Action::StoreCertificate(certificate) => self.disk.last_final = certificate.header.clone(),
                Action::CreateGroup(group) => self.disk.group = Some(*group),
            }
            self.replica.complete(&self.ledger, action);
            trace.steps.push((self.clone(), trace.signed.len()));
        }
    }

    /// Executes a block if it follows the tip and the core allows it. Returns whether it was executed.
    pub fn execute(&mut self, header: &Header, source: Source, trace: &mut Trace) -> bool {
        if header.parent() != Some(self.ledger.tip().id)
            || self.replica.may_execute(&self.ledger, source).is_err()
        {
            return false;
        }
        self.ledger.0.push(header.clone());
        self.replica.on_executed(&self.ledger);
        self.act(trace);
        true
    }

    /// Passes a proof to the core, and executes its blocks as far as the core allows.
    pub fn fetch(&mut self, proof: &FinalityProof, trace: &mut Trace) {
        // The core must also refuse the blocks of an invalid proof.
        let _ = self.replica.on_proof(&self.ledger, proof.clone());
        self.act(trace);
        for header in proof.headers() {
            self.execute(header, Source::Fetched(header.id.digest), trace);
        }
    }

    pub fn hear(&mut self, key: Key, block: BlockId, trace: &mut Trace) {
        self.replica.on_signature(&self.ledger, key, block);
        self.act(trace);
    }

    fn receive(&mut self, world: &World, input: Input, trace: &mut Trace) {
        match input {
            Input::Order(block) => drop(self.execute(
                &world.blocks[block],
                Source::Raft(world.blocks[block].group),
                trace,
            )),
            Input::Signatures(block, signers) => {
                world
                    .keys(signers)
                    .into_iter()
                    .for_each(|key| self.hear(key, world.blocks[block].id, trace));
            }
            Input::Proof(block, signers) => {
                self.fetch(&world.ledger(block).proof(world.keys(signers)), trace)
            }
        }
    }

    /// Starts again after a crash. The signer file and the Raft groups are intact. The ledger is an older
    /// copy that ends at `height`.
    fn restart(&self, height: usize, trace: &mut Trace) -> Self {
        let (ledger, mut disk) = (Ledger(self.ledger.0[..=height].to_vec()), self.disk.clone());
        if !ledger.contains(disk.last_final.id) {
            disk.last_final = ledger.header(ledger.tip().group.opened_by.height).unwrap();
        }
        Self::start(self.key, ledger, disk, trace)
    }

    /// Returns every possible outcome of `input`: without a crash, and with a crash after any step.
    pub fn outcomes(&self, world: &World, input: Input) -> Vec<Outcome> {
        let set = |signed: &[BlockId]| signed.iter().fold(0, |set, block| set | 1 << number(*block));
        let (mut peer, mut trace) = (self.clone(), Trace::default());
        peer.receive(world, input, &mut trace);
        let mut outcomes = vec![Outcome {
            peer,
            signed: set(&trace.signed),
            has_crashed: false,
        }];
        for (crashed, sent) in trace.steps.iter().chain([&(self.clone(), 0)]) {
            for height in 0..crashed.ledger.0.len() {
                let mut again = Trace::default();
                let peer = crashed.restart(height, &mut again);
                outcomes.push(Outcome {
                    peer,
                    signed: set(&trace.signed[..*sent]) | set(&again.signed),
                    has_crashed: true,
                });
            }
        }
        outcomes
    }
}
