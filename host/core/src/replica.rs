//! One peer's part in the agreement, as a state machine.

use crate::WINDOW;
use crate::certificate::{FinalityProof, InvalidProof, QuorumCertificate};
use crate::chain::{BlockId, Chain, Group, Header};
use crate::configuration::Key;
use crate::resume::ResumeError;
use crate::signer::SignerFile;
use crate::tally::Tally;
use e2l_ledger::Digest;

/// The durable state that a peer reads from its disk when it starts.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Stored {
    /// The signer file. A new key has the default one.
    pub signer_file: SignerFile,
    /// The header of the ledger's newest quorum certificate, or the genesis.
    pub last_final: Header,
    /// A height that is known to be sealed. The true sealed height may be higher.
    pub sealed_height: u64,
    /// The newest Raft group whose storage exists on this peer's disk.
    pub group: Option<Group>,
}

/// A side effect that the [`Replica`] asks its caller to perform.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub enum Action {
    /// Replace the signer file with this one, and sync it.
    SyncSignerFile(SignerFile),
    /// Sign this block's header. Keep sending the signature to the other peers until the block is final.
    Sign(BlockId),
    /// Store this quorum certificate with the ledger. It must be kept if its block introduces a
    /// configuration, or if there is no other certificate within [`WINDOW`] blocks.
    StoreCertificate(QuorumCertificate),
    /// Create this Raft group's storage, and sync it.
    CreateGroup(Group),
}

/// Why a peer has stopped executing, signing and voting. It still serves the blocks that it has.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash, thiserror::Error)]
pub enum Halt {
    /// A block that conflicts with this peer's chain is final.
    #[error("block {}, {}, is final and conflicts with this peer's chain", .0.height, .0.digest)]
    Conflict(BlockId),
    /// The peer may have voted in a Raft group whose storage is missing.
    #[error("the Raft log is missing")]
    LostRaftLog,
    /// This peer's key has signed a higher block than the signer file records. So the peer runs on an old
    /// copy of its files.
    #[error("this peer's key has signed block {}, so its files are an old copy", .0.height)]
    OldCopy(BlockId),
    /// The signing key must never sign again, because this peer's administrator has signed a resume.
    #[error("this peer's administrator has signed a resume")]
    Retired,
}

/// Where the next block comes from.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Source {
    /// This Raft group has committed the block's proposal.
    Raft(Group),
    /// Another peer has sent the block, whose header has this digest.
    Fetched(Digest),
    /// The block is the base of a resume, or one of the base's ancestors.
    Base,
    /// The block is a resume whose base is this peer's newest block. The caller has verified the
    /// administrators' signatures.
    Resume,
}

/// Why a block is not executed now.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Refusal {
    /// The peer has halted.
    Halted(Halt),
    /// A different Raft group orders the next block, so this group's log entry is ignored.
    OtherGroup,
    /// The newest executed block changes the configuration, and is not final yet.
    Barrier,
    /// The newest executed block is already [`WINDOW`] blocks above the newest final block.
    Window,
    /// No verified proof covers the fetched block.
    Unproven,
}

/// The outcome of comparing a finality proof with this peer's chain.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum Verdict {
    /// The proof's block will become final. The blocks that the peer lacks may be [fetched](Source::Fetched).
    Accepted,
    /// The proof shows nothing new, or is of an earlier epoch.
    Outdated,
    /// The proof is too far ahead to be verified or used. Ask for the first proof above this peer's newest
    /// final block.
    Ahead,
    /// The proof conflicts with this peer's chain, and is evidence. This peer has halted, unless its own
    /// block at the conflicting height is sealed.
    Conflict,
}

/// A peer's state in the agreement.
///
/// Pass every input to one of its methods. After each input, perform the [next action](Self::next_action) and
/// [`complete`](Self::complete) it, until no action is left. A crash at any point is safe. Every call must
/// get the same chain, which may only grow.
#[derive(Debug, Clone, PartialEq, Eq, Hash)]
pub struct Replica {
    key: Key,
    stored: Stored,
    /// The highest height that this replica has signed since it started.
    announced: u64,
    tally: Tally,
    /// A verified proof that extends this peer's chain. It is kept until its block is final here.
    target: Option<FinalityProof>,
    halt: Option<Halt>,
    /// See [`Replica::hold`].
    is_held: bool,
}

impl Replica {
    /// Creates the replica from the state on disk. It starts halted if the key is retired or the Raft log is
    /// missing.
    pub fn start(key: Key, stored: Stored) -> Self {
        let halt = if stored.signer_file.is_retired {
            Some(Halt::Retired)
        } else {
            (stored.group < stored.signer_file.group).then_some(Halt::LostRaftLog)
        };
        Self {
            key,
            stored,
            announced: 0,
            tally: Tally::default(),
            target: None,
            halt,
            is_held: false,
        }
    }

    /// Suspends (`true`) or allows (`false`) signing new blocks and voting in Raft.
    ///
    /// A peer may have been started from an [old copy](Halt::OldCopy) of its files. If it signed at once, it
    /// could pass the heights that its key signed earlier, and never notice. So hold the replica after a
    /// start, until other peers have reported what the key has signed.
    pub fn hold(&mut self, is_held: bool) {
        self.is_held = is_held;
    }

    /// The newest final block.
    pub fn last_final(&self) -> &Header {
        &self.stored.last_final
    }

    /// The height of the newest block that is known to be sealed.
    pub fn sealed_height(&self) -> u64 {
        self.stored.sealed_height
    }

    /// The signer file, as it is on the disk.
    pub fn signer_file(&self) -> SignerFile {
        self.stored.signer_file
    }

    /// Why the peer has halted, if it has.
    pub fn halt(&self) -> Option<Halt> {
        self.halt
    }

    /// The Raft group in which the peer votes now, if any. A group runs until the block that introduces the
    /// next configuration is final.
    pub fn group(&self) -> Option<Group> {
        let current = self.last_final().next_group();
        self.signer_file()
            .group
            .filter(|joined| *joined == current && self.halt.is_none() && !self.is_held)
    }

    /// Checks whether the block after the tip may be executed. Call [`on_executed`](Self::on_executed) once
    /// it is on the chain.
    ///
    /// # Errors
    /// The rule that forbids executing the block now.
    pub fn may_execute(&self, chain: &impl Chain, source: Source) -> Result<(), Refusal> {
        if let Some(halt) = self.halt {
            return Err(Refusal::Halted(halt));
        }
        let (tip, last_final) = (chain.tip(), self.last_final());
        let proven = self
            .target
            .as_ref()
            .and_then(|proof| proof.digest_at(tip.id.height.saturating_add(1)));
        match source {
            // A resume is for a ledger on which nothing becomes final, so it must not wait for finality.
            Source::Resume => Ok(()),
            Source::Raft(group) if group != tip.next_group() => Err(Refusal::OtherGroup),
            Source::Fetched(digest) if proven != Some(digest) => Err(Refusal::Unproven),
            _ if tip.next_group() != last_final.next_group() => Err(Refusal::Barrier),
            _ if tip.id.height >= last_final.id.height.saturating_add(WINDOW) => Err(Refusal::Window),
            _ => Ok(()),
        }
    }

    /// Handles a new tip of the chain. Call it after each executed block.
    pub fn on_executed(&mut self, chain: &impl Chain) {
        if let Some(proof) = self.target.take() {
            self.judge(chain, proof);
        }
    }

    /// Counts a verified signature of `key` on `block`. Returns whether the block conflicts with this peer's
    /// chain, which calls for an alarm but not a halt.
    pub fn on_signature(&mut self, chain: &impl Chain, key: Key, block: BlockId) -> bool {
        if key == self.key && block.height > self.signer_file().height() {
            self.halt.get_or_insert(Halt::OldCopy(block));
        }
        self.count(chain, key, block);
        conflicts(chain, block)
    }

    /// Verifies another peer's finality proof, and compares it with this peer's chain.
    ///
    /// # Errors
    /// The proof is invalid.
    pub fn on_proof(&mut self, chain: &impl Chain, proof: FinalityProof) -> Result<Verdict, InvalidProof> {
        let header = &proof.certificate.header;
        if header.group.epoch < chain.tip().group.epoch {
            return Ok(Verdict::Outdated);
        }
        // Do not trust the voters that the header claims. Take them from the block that introduced the
        // header's configuration. That block must be executed here, and be either final or the proven block
        // itself.
        let opener = chain.header(header.group.opened_by.height).filter(|opener| {
            opener.next_group() == header.group
                && (header.group <= self.last_final().next_group() || opener.id == header.id)
        });
        let Some(opener) = opener else {
            return Ok(Verdict::Ahead);
        };
        proof.verify(opener.next_configuration())?;
        Ok(self.judge(chain, proof))
    }

    /// Compares a verified proof with this peer's chain, and halts on a conflict above the sealed height.
    fn judge(&mut self, chain: &impl Chain, proof: FinalityProof) -> Verdict {
        let (header, final_height) = (&proof.certificate.header, self.last_final().id.height);
        if header.group.epoch < chain.tip().group.epoch {
            return Verdict::Outdated;
        }
        let conflict = proof.blocks().find(|block| conflicts(chain, *block));
        if let Some(conflict) = conflict {
            // A sealed block has every voter's signature, so a conflict with a sealed block does not halt the
            // peer. Otherwise, whoever holds the keys of a former quorum could halt the ledger.
            if conflict.height > self.sealed_height() {
                self.halt.get_or_insert(Halt::Conflict(header.id));
            }
            return Verdict::Conflict;
        }
        if header.id.height <= final_height {
            return Verdict::Outdated;
        }
        let is_linked = proof.blocks().any(|block| chain.contains(block));
        if !is_linked || header.id.height > final_height.saturating_add(WINDOW) {
            return Verdict::Ahead;
        }
        self.target = Some(proof);
        Verdict::Accepted
    }

    /// Retires the signing key, so that it never signs again. The administrator may hand out its signature on
    /// a resume only after the signer file records the retirement.
    ///
    /// # Errors
    /// `reported` is not the highest block that the key has signed. Nothing changes then.
    pub fn retire(&mut self, reported: Option<BlockId>) -> Result<(), ResumeError> {
        if reported != self.signer_file().signed {
            return Err(ResumeError::OutdatedReport);
        }
        self.halt = Some(Halt::Retired);
        Ok(())
    }

    /// Returns the action that the caller must perform next, if any.
    pub fn next_action(&self, chain: &impl Chain) -> Option<Action> {
        let file = self.signer_file();
        match self.halt {
            Some(Halt::Retired) if !file.is_retired => Some(Action::SyncSignerFile(SignerFile {
                is_retired: true,
                ..file
            })),
            Some(_) => None,
            None => self
                .sign_next(chain)
                .or_else(|| self.next_certificate(chain).map(Action::StoreCertificate))
                .or_else(|| self.join_group()),
        }
    }

    /// Records that the action returned by [`next_action`](Self::next_action) has been performed.
    pub fn complete(&mut self, chain: &impl Chain, action: Action) {
        match action {
            Action::SyncSignerFile(file) => self.stored.signer_file = file,
            Action::Sign(block) => {
                self.announced = block.height;
                self.count(chain, self.key, block);
            }
            Action::StoreCertificate(certificate) => {
                self.tally.finalize(chain, &certificate);
                self.target
                    .take_if(|proof| proof.certificate.header.id <= certificate.header.id);
                self.stored.last_final = certificate.header;
                self.seal(chain);
            }
            Action::CreateGroup(group) => self.stored.group = Some(group),
        }
    }

    fn count(&mut self, chain: &impl Chain, key: Key, block: BlockId) {
        self.tally.add(chain, self.last_final().id.height, key, block);
        self.seal(chain);
    }

    fn seal(&mut self, chain: &impl Chain) {
        let sealed = self.tally.sealed_height(chain, self.last_final());
        self.stored.sealed_height = self.sealed_height().max(sealed.unwrap_or(0));
    }

    /// Returns the next signing action. Every block from the newest final one upwards is signed, so that all
    /// voters sign the same headers. One sync of the signer file covers all executed blocks.
    fn sign_next(&self, chain: &impl Chain) -> Option<Action> {
        let file = self.signer_file();
        let heights =
            self.last_final().id.height.max(self.announced.saturating_add(1))..=chain.tip().id.height;
        let headers = heights.filter_map(|height| chain.header(height));
        let mut unsigned = headers
            .filter(|header| header.configuration.has_key(&self.key) && file.permits(chain, header.id))
            .map(|header| header.id);
        let next = unsigned.next()?;
        if next.height <= file.height() {
            return Some(Action::Sign(next));
        }
        let signed = unsigned.next_back().or(Some(next));
        (!self.is_held).then_some(Action::SyncSignerFile(SignerFile { signed, ..file }))
    }

    fn next_certificate(&self, chain: &impl Chain) -> Option<QuorumCertificate> {
        // Use this peer's own header, not the proof's. Only an executed header is sure to name the
        // configuration that the block introduces.
        let proven = self
            .target
            .as_ref()
            .and_then(|FinalityProof { certificate, .. }| {
                let (block, signers) = (certificate.header.id, &certificate.signers);
                let header = chain.header(block.height).filter(|own| own.id == block)?;
                Some(QuorumCertificate {
                    header,
                    signers: signers.clone(),
                })
            });
        proven.or_else(|| self.tally.certificate(chain))
    }

    /// Returns the next action for joining the current Raft group. This action may be performed before the
    /// other actions.
    ///
    /// A voter creates a group's storage, records the group in its signer file, and only then votes. It never
    /// joins an earlier group again.
    pub fn join_group(&self) -> Option<Action> {
        let (file, group) = (self.signer_file(), self.last_final().next_group());
        let is_voter = self.last_final().next_configuration().has_key(&self.key);
        if file.group >= Some(group) || !is_voter || self.halt.is_some() || self.is_held {
            return None;
        }
        if self.stored.group < Some(group) {
            return Some(Action::CreateGroup(group));
        }
        // If a crash interrupted joining a later group, and the ledger was restored afterwards, then the
        // storage belongs to that later group. Do not join in that case.
        let is_created = self.stored.group == Some(group);
        is_created.then_some(Action::SyncSignerFile(SignerFile {
            group: Some(group),
            ..file
        }))
    }
}

/// Returns whether the chain has a different block at `block`'s height.
fn conflicts(chain: &impl Chain, block: BlockId) -> bool {
    chain.header(block.height).is_some_and(|own| own.id != block)
}
