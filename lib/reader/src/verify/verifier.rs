//! The [`Verifier`] type, and its reads of single blocks, receipts, state values and log pages.

use super::checkpoint::{Chain, Checkpoint};
use super::configurations::{learn_changes, proven};
use super::source::Source;
use crate::event_record::{Endorsers, EventRecord};
use crate::read_limit::MemoryUse;
use crate::unproven::Unproven;
use e2l_ledger::event::EventError;
use e2l_ledger::proof::{
    Anchor, CollectorApproval, Equivocation, Evidence, FinalHeader, FinalHeaderProof, LogPage, LogPageProof,
    ProofError, Receipt, SenderHeadProof, Signed, StateValueProof, VerifiedTransaction,
    last_collector_change,
};
use e2l_ledger::{
    BatchHeader, Block, Canonical, Certificate, Digest, Domain, LogEntry, Member, SenderHead, StateKey,
};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, PoisonError};

/// Maximum number of log entries per request. Requests end at multiples of this number, because peers store
/// the hashes that prove such aligned ranges.
const PAGE: u32 = 1024;

/// A collector's last batch on the ledger, and its last pending batch at the answering peer.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SenderPlace {
    /// The collector's last batch on the ledger.
    pub head: SenderHead,
    /// The collector's last batch that the peer has accepted but not yet ordered, if there is one.
    pub waiting: Option<SenderHead>,
}

/// The verified entries of a log.
#[derive(Debug, Clone)]
pub struct LogRead {
    /// The entries, in log order.
    pub entries: Vec<LogEntry>,
    /// The final block at which the log has no later entries.
    pub block: FinalHeader,
    /// The proofs, each for a range of entries.
    pub proofs: Vec<LogPageProof>,
}

impl LogRead {
    /// Decodes the entries as events, each with the endorsers of `block`.
    ///
    /// # Errors
    /// An entry is not an event.
    pub fn events(&self, anchor: &Anchor) -> Result<Vec<EventRecord>, EventError> {
        let endorsers = Endorsers::from(&self.block);
        let record = |entry: &LogEntry| {
            let limits = &anchor.config_at(entry.provenance.height).limits;
            EventRecord::of_entry(entry, limits, endorsers.clone())
        };
        self.entries.iter().map(record).collect()
    }
}

/// A progress callback. Its arguments are the unit, such as `day`, the number done, and the total.
pub type OnProgress = dyn Fn(&'static str, u64, u64) + Send + Sync;

/// Reads the ledger from a [`Source`], and verifies every answer. It trusts only a genesis and, optionally, a
/// checkpoint.
#[derive(Clone)]
pub struct Verifier<S> {
    source: S,
    anchor: Arc<Anchor>,
    chain: Option<Arc<Chain>>,
    /// Whether log pages are accepted without checking their proofs.
    believes: bool,
    /// Maximum memory that one read may hold, in bytes.
    read_limit: u64,
    /// The oldest block that an answer was proven against: see [`Self::oldest_answer`].
    oldest: Arc<Mutex<Option<FinalHeaderProof>>>,
    /// For each contract, the height of the newest entry that was read.
    newest_entries: Arc<Mutex<BTreeMap<String, u64>>>,
    progress: Option<Arc<OnProgress>>,
}

impl<S: Source> Verifier<S> {
    /// Creates a verifier that trusts `anchor`, without a checkpoint and without a read limit.
    pub fn new(source: S, anchor: Arc<Anchor>) -> Self {
        Self {
            source,
            anchor,
            chain: None,
            believes: false,
            read_limit: u64::MAX,
            progress: None,
            oldest: Arc::default(),
            newest_entries: Arc::default(),
        }
    }

    /// Requires all answers to belong to the checkpoint's chain, and the source's ledger to be no older than
    /// the checkpoint.
    pub fn since(self, checkpoint: Checkpoint) -> Self {
        Self {
            chain: Some(Arc::new(Chain::of(checkpoint))),
            ..self
        }
    }

    /// Turns off the verification of log entries, and the checks against the checkpoint. Logs that are read
    /// this way are not proven.
    pub fn believing(self) -> Self {
        Self {
            chain: None,
            believes: true,
            ..self
        }
    }

    /// Sets the read limit: a read fails if it holds more than `read_limit` bytes of memory. By default there
    /// is no limit.
    pub fn within(self, read_limit: u64) -> Self {
        Self { read_limit, ..self }
    }

    /// Sets who is told of the progress of long reads.
    pub fn reporting(self, progress: Arc<OnProgress>) -> Self {
        Self {
            progress: Some(progress),
            ..self
        }
    }

    /// Reports a long read's [progress](OnProgress).
    pub fn progress(&self, unit: &'static str, done: u64, all: u64) {
        if let Some(progress) = &self.progress {
            progress(unit, done, all);
        }
    }

    /// Returns a new memory counter for one read, with this verifier's read limit.
    pub fn memory(&self) -> MemoryUse {
        MemoryUse::within(self.read_limit)
    }

    /// Returns whether log pages are accepted without verification.
    pub fn believes(&self) -> bool {
        self.believes
    }

    pub(super) async fn is_of_chain(&self, block: &FinalHeader) -> Result<(), S::Error> {
        match &self.chain {
            Some(chain) => chain.check(&block.header, &self.source, &self.anchor).await,
            None => Ok(()),
        }
    }

    /// Checks that a source whose newest block has this height is not behind the checkpoint.
    ///
    /// # Errors
    /// [`Unproven::Behind`]: the checkpoint is newer.
    pub fn check_not_behind(&self, height: u64) -> Result<(), Unproven> {
        self.chain
            .as_ref()
            .map_or(Ok(()), |chain| chain.check_newest(height))
    }

    /// Returns the source of the answers.
    pub fn source(&self) -> &S {
        &self.source
    }

    /// Returns a verifier for another source, with the same anchor, checkpoint and settings.
    pub fn of<T>(&self, source: T) -> Verifier<T> {
        Verifier {
            source,
            anchor: Arc::clone(&self.anchor),
            // The new verifier gets its own cache of header digests. The cache is locked during a request, so
            // sharing it would make one source's reads wait for the other source.
            chain: self
                .chain
                .as_ref()
                .map(|chain| Arc::new(Chain::of(chain.checkpoint))),
            believes: self.believes,
            read_limit: self.read_limit,
            progress: self.progress.clone(),
            oldest: Arc::default(),
            newest_entries: Arc::default(),
        }
    }

    /// Returns the oldest block at which any log entries or state value were proven. Results are complete
    /// only up to this block, because a peer can mix old and new answers.
    pub fn oldest_answer(&self) -> Option<FinalHeaderProof> {
        self.oldest.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    /// Returns the height of the newest entry of a contract's logs that any page has had, or 0.
    pub fn newest_entry(&self, chaincode: &str) -> u64 {
        let newest = self.newest_entries.lock().unwrap_or_else(PoisonError::into_inner);
        newest.get(chaincode).copied().unwrap_or(0)
    }

    fn note_age(&self, proof: &FinalHeaderProof) {
        let mut oldest = self.oldest.lock().unwrap_or_else(PoisonError::into_inner);
        if oldest
            .as_ref()
            .is_none_or(|oldest| proof.header.height < oldest.header.height)
        {
            *oldest = Some(proof.clone());
        }
    }

    /// Returns the trust anchor: the genesis, and the configuration changes verified so far.
    pub fn anchor(&self) -> &Anchor {
        &self.anchor
    }

    /// Fetches and verifies the receipt of a transaction. Returns the receipt, and the transaction that it
    /// proves.
    ///
    /// # Errors
    /// The source has no such receipt, or its proof is invalid.
    pub async fn receipt(&self, id: &Digest) -> Result<(Receipt, VerifiedTransaction), S::Error> {
        let receipt: Receipt = decode(&self.source.receipt(id).await?)?;
        let proven = self.proven(|anchor| receipt.verify(anchor)).await?;
        if proven.result.id != *id {
            return Err(Unproven::OtherSubject(format!("transaction {}", proven.result.id)).into());
        }
        self.is_of_chain(&proven.block).await?;
        Ok((receipt, proven))
    }

    /// Returns the numbers and digest of a collector's last batch on the ledger. A default [`SenderHead`]
    /// does not prove that the collector has no batches: the peer may be behind, or have no block yet.
    ///
    /// # Errors
    /// The source does not answer, or its proof is invalid.
    pub async fn sender_head(&self, sender: &Member) -> Result<SenderHead, S::Error> {
        Ok(self.sender_head_at(sender).await?.0)
    }

    /// Like [`sender_head`](Self::sender_head), but also returns the block that proves the answer, or `None`
    /// if the peer has no block yet.
    ///
    /// # Errors
    /// The source does not answer, or its proof is invalid.
    pub async fn sender_head_at(
        &self,
        sender: &Member,
    ) -> Result<(SenderHead, Option<FinalHeader>), S::Error> {
        let (place, block) = self.sender_place_at(sender).await?;
        Ok((place.head, block))
    }

    /// Returns a collector's last batch on the ledger, and its last pending batch at the peer.
    ///
    /// # Errors
    /// The source does not answer, or its proof is invalid.
    pub async fn sender_place(&self, sender: &Member) -> Result<SenderPlace, S::Error> {
        Ok(self.sender_place_at(sender).await?.0)
    }

    /// Like [`sender_place`](Self::sender_place), but also returns the block that proves the answer, or
    /// `None` if the peer has no block yet.
    ///
    /// # Errors
    /// No peer answers, the proof is invalid, or the anchor knows a later change of the configuration.
    pub async fn sender_place_at(
        &self,
        sender: &Member,
    ) -> Result<(SenderPlace, Option<FinalHeader>), S::Error> {
        let sent = self.source.sender_head(sender).await?;
        let waiting = self.waiting_batch(sender, &sent.waiting);
        if sent.proof.is_empty() && sent.is_new {
            let head = SenderHead::default();
            return Ok((SenderPlace { head, waiting }, None));
        }
        let proof = decode::<SenderHeadProof>(&sent.proof)?;
        let block = self.proven(|anchor| proof.verify(anchor)).await?;
        if proof.sender != *sender {
            return Err(Unproven::OtherSubject(format!("the last batch of {}", proof.sender)).into());
        }
        // Refuse a proof from before the last known configuration change. Former voters still hold their old
        // keys, and could forge any proof for such a height.
        let (shown, known) = (block.header.height, self.anchor.newest_from().saturating_sub(1));
        if shown < known {
            return Err(Unproven::Outdated { shown, known }.into());
        }
        let head = proof.head;
        Ok((SenderPlace { head, waiting }, Some(block)))
    }

    /// Decodes the header of a pending batch, and returns the [`SenderHead`] after that batch. Returns `None`
    /// unless `sender` has signed the batch with a key that is still trusted.
    fn waiting_batch(&self, sender: &Member, bytes: &[u8]) -> Option<SenderHead> {
        let signed = Signed::<BatchHeader>::decode(bytes).ok()?;
        signed.verify(&self.anchor).ok()?;
        let certificate = Certificate::parse(&signed.certificate).ok()?;
        certificate.check_trusted(&self.anchor.newest()).ok()?;
        (signed.statement.sender == *sender).then(|| SenderHead::after(&signed.statement))
    }

    /// Fetches the collector component of the newest known configuration, and verifies its approval. Returns
    /// `None` if there is no component, or if its digest is `known`.
    ///
    /// # Errors
    /// The source does not answer, or its proof is invalid.
    pub async fn collector_code(&self, known: Option<&Digest>) -> Result<Option<Vec<u8>>, S::Error> {
        let sent = self.source.collector_code(known).await?;
        if sent.approval.is_empty() {
            if last_collector_change(&self.anchor.versions()).is_some() {
                return Err(Unproven::OtherSubject("no approvals".to_owned()).into());
            }
        } else {
            let approval = decode::<CollectorApproval>(&sent.approval)?;
            self.proven(|anchor| approval.verify(anchor)).await?;
        }
        let wanted = self.anchor.newest().collector_component();
        let Some(wanted) = wanted.filter(|wanted| known != Some(wanted)) else {
            return Ok(None);
        };
        if Domain::Chaincode.hash(&sent.component) != wanted {
            return Err(Unproven::OtherSubject(format!("a different component than {wanted}")).into());
        }
        Ok(Some(sent.component.to_vec()))
    }

    /// Fetches and verifies the evidence that the peer has found. Returns each piece with the member that has
    /// signed both contradictory messages.
    ///
    /// # Errors
    /// The source does not answer, or a piece of evidence is invalid: a peer must not make false accusations.
    pub async fn evidence(&self) -> Result<Vec<(Evidence, Equivocation)>, S::Error> {
        let sent = self.source.evidence().await?;
        // The signer may belong to an actor or an authority that was added after the genesis.
        if !sent.is_empty() {
            learn_changes(&self.source, &self.anchor).await?;
        }
        let mut found = Vec::with_capacity(sent.len());
        for bytes in &sent {
            let evidence: Evidence = decode(bytes)?;
            let guilt = evidence.verify(&self.anchor).map_err(Unproven::from)?;
            found.push((evidence, guilt));
        }
        Ok(found)
    }

    /// Fetches and verifies one log page from position `from`. The source may send more or fewer than
    /// `wanted` entries.
    pub(super) async fn log_page(
        &self,
        chaincode: &str,
        log: &[u8],
        from: u64,
        wanted: u64,
    ) -> Result<(LogPageProof, LogPage), S::Error> {
        let left = u64::from(PAGE) - from % u64::from(PAGE);
        let limit = u32::try_from(left.min(wanted)).unwrap_or(PAGE);
        let sent = self.source.log_page(chaincode, log, from, limit).await?;
        self.check_page(&sent, chaincode, log, from).await
    }

    /// Decodes and verifies a log page, and checks that it belongs to this log and starts at `from`.
    pub(super) async fn check_page(
        &self,
        sent: &[u8],
        chaincode: &str,
        log: &[u8],
        from: u64,
    ) -> Result<(LogPageProof, LogPage), S::Error> {
        let proof = read_page(sent)?;
        let page = if self.believes {
            let block = FinalHeader {
                header: proof.finality.header.clone(),
                endorsed_by: Vec::new(),
                voters: self.anchor.newest().voters().count(),
            };
            LogPage {
                length: proof.head.length,
                digests: proof.digests(),
                block,
            }
        } else {
            self.proven(|anchor| proof.verify(anchor)).await?
        };
        if proof.chaincode != chaincode || proof.log != log || proof.from != from {
            return Err(
                Unproven::OtherSubject(format!("entries from {} of another list", proof.from)).into(),
            );
        }
        self.note_age(&proof.finality);
        if let Some(last) = proof.entries.last() {
            let mut all = self.newest_entries.lock().unwrap_or_else(PoisonError::into_inner);
            let newest = all.entry(chaincode.to_owned()).or_default();
            *newest = last.provenance.height.max(*newest);
        }
        Ok((proof, page))
    }

    /// Reads the value under a key of the ledger's state. Returns the value if there is one, and the block
    /// that proves the answer.
    ///
    /// # Errors
    /// The source does not answer, or its proof is invalid.
    pub async fn state_value(&self, key: &StateKey) -> Result<(Option<Vec<u8>>, FinalHeader), S::Error> {
        let proof: StateValueProof = decode(&self.source.state_value(key).await?)?;
        let block = self.proven(|anchor| proof.verify(anchor)).await?;
        if proof.key != key.as_bytes() {
            return Err(Unproven::OtherSubject("another key of the state".to_owned()).into());
        }
        self.check_not_behind(block.header.height)?;
        self.is_of_chain(&block).await?;
        self.note_age(&proof.finality);
        Ok((proof.value, block))
    }

    async fn proven<T>(&self, verify: impl Fn(&Anchor) -> Result<T, ProofError>) -> Result<T, S::Error> {
        proven(&self.source, &self.anchor, verify).await
    }

    /// Fetches and verifies the final block at `height`.
    ///
    /// # Errors
    /// The source has no such block, its proof is invalid, or it sends a different block.
    pub async fn block(&self, height: u64) -> Result<(Block, FinalHeader), S::Error> {
        let sent = self.source.block(height).await?;
        let block: Block = decode(&sent.block)?;
        let finality: FinalHeaderProof = decode(&sent.finality)?;
        let proven = self.proven(|anchor| finality.verify(anchor)).await?;
        if block.header.height != height || proven.header != block.header || !block.is_complete() {
            return Err(Unproven::OtherSubject(format!(
                "block {} with other content than its header commits to",
                block.header.height
            ))
            .into());
        }
        self.is_of_chain(&proven).await?;
        Ok((block, proven))
    }
}

/// Decodes a log page. It is not generic, so that it is compiled in this crate, with optimisation.
fn read_page(bytes: &[u8]) -> Result<LogPageProof, Unproven> {
    decode(bytes)
}

fn decode<P: Canonical>(bytes: &[u8]) -> Result<P, Unproven> {
    Ok(P::decode(bytes)?)
}
