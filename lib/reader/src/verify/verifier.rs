//! Reads that are proven against a genesis: what a peer says of itself counts for nothing.

use super::checkpoint::{Chain, Checkpoint};
use super::configurations::{learn_changes, proven};
use super::log_pages::LogPages;
use super::source::Source;
use super::unproven::Unproven;
use crate::read_limit::MemoryUse;
use crate::record::{Endorsers, EventRecord};
use e2l_ledger::event::EventError;
use e2l_ledger::proof::{
    Anchor, CollectorApproval, Evidence, FinalHeader, FinalHeaderProof, Guilt, LogPage, LogPageProof,
    ProofError, Receipt, SenderHeadProof, Signed, StateValueProof, VerifiedTransaction,
    last_collector_change,
};
use e2l_ledger::{
    BatchHeader, Block, Canonical, Certificate, Digest, Domain, LogEntry, Member, SenderHead, StateKey,
};
use std::sync::{Arc, Mutex, PoisonError};

/// Most entries asked for at a time. Pages begin at its multiples, where peers keep the hashes of what is beside them.
const PAGE: u32 = 1024;

/// Where a sender of batches stands.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct SenderPlace {
    /// On the ledger.
    pub head: SenderHead,
    /// After the last batch that it has signed and that waits at the peer, if one does.
    pub waiting: Option<SenderHead>,
}

/// All entries of a log.
#[derive(Debug, Clone)]
pub struct LogRead {
    /// The entries, in order, from the first to the last.
    pub entries: Vec<LogEntry>,
    /// The block as of which these are all: that of the last page.
    pub block: FinalHeader,
    /// The proofs, one per page.
    pub proofs: Vec<LogPageProof>,
}

impl LogRead {
    /// The entries as events, with who has endorsed them.
    ///
    /// # Errors
    /// One is no event.
    pub fn events(&self, anchor: &Anchor) -> Result<Vec<EventRecord>, EventError> {
        let endorsers = Endorsers::from(&self.block);
        let record = |entry: &LogEntry| {
            let limits = &anchor.config_at(entry.provenance.height).limits;
            EventRecord::of_entry(entry, limits, endorsers.clone())
        };
        self.entries.iter().map(record).collect()
    }
}

/// A reader that trusts only a genesis and, if it has one, its last checkpoint.
#[derive(Clone)]
pub struct Verifier<S> {
    source: S,
    anchor: Arc<Anchor>,
    chain: Option<Arc<Chain>>,
    /// Whether logs are taken on the source's word.
    believes: bool,
    /// Bytes of memory that one reading may keep.
    read_limit: u64,
    /// See [`Self::oldest_answer`].
    oldest: Arc<Mutex<Option<FinalHeaderProof>>>,
}

impl<S: Source> Verifier<S> {
    /// Verifies what a source sends.
    pub fn new(source: S, anchor: Arc<Anchor>) -> Self {
        Self {
            source,
            anchor,
            chain: None,
            believes: false,
            read_limit: u64::MAX,
            oldest: Arc::default(),
        }
    }

    /// The same, and what is read must be of the checkpoint's chain, and as of no older height.
    pub fn since(self, checkpoint: Checkpoint) -> Self {
        Self {
            chain: Some(Arc::new(Chain::of(checkpoint))),
            ..self
        }
    }

    /// The same, and takes the source's word for what logs hold: nothing of them is proven then.
    pub fn believing(self) -> Self {
        Self {
            chain: None,
            believes: true,
            ..self
        }
    }

    /// The same, and a reading fails if it keeps more than `read_limit` bytes of memory. Without this there is no limit.
    pub fn within(self, read_limit: u64) -> Self {
        Self { read_limit, ..self }
    }

    /// A counter for the memory of one reading, with this verifier's read limit.
    pub fn memory(&self) -> MemoryUse {
        MemoryUse::within(self.read_limit)
    }

    /// Whether it takes the source's word for what logs hold.
    pub fn believes(&self) -> bool {
        self.believes
    }

    pub(super) async fn is_of_chain(&self, block: &FinalHeader) -> Result<(), S::Error> {
        match &self.chain {
            Some(chain) => chain.check(&block.header, &self.source, &self.anchor).await,
            None => Ok(()),
        }
    }

    /// Whether a ledger that ends there may be the newest.
    ///
    /// # Errors
    /// The checkpoint is newer.
    pub fn may_be_newest(&self, height: u64) -> Result<(), Unproven> {
        self.chain
            .as_ref()
            .map_or(Ok(()), |chain| chain.check_newest(height))
    }

    /// Who sends what it verifies.
    pub fn source(&self) -> &S {
        &self.source
    }

    /// The same for another source.
    pub fn of<T>(&self, source: T) -> Verifier<T> {
        Verifier {
            source,
            anchor: Arc::clone(&self.anchor),
            // Not shared: a reading must not wait for what another source is asked.
            chain: self
                .chain
                .as_ref()
                .map(|chain| Arc::new(Chain::of(chain.checkpoint))),
            believes: self.believes,
            read_limit: self.read_limit,
            oldest: Arc::default(),
        }
    }

    /// Each answer about a log or a value is proven against a block. This returns the oldest of those blocks. Results are complete only up
    /// to it, because a peer can mix old and new answers.
    pub fn oldest_answer(&self) -> Option<FinalHeaderProof> {
        self.oldest.lock().unwrap_or_else(PoisonError::into_inner).clone()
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

    /// What it trusts.
    pub fn anchor(&self) -> &Anchor {
        &self.anchor
    }

    /// The receipt of a transaction, and what it proves.
    ///
    /// # Errors
    /// No peer has it, or what it sends does not prove it.
    pub async fn receipt(&self, id: &Digest) -> Result<(Receipt, VerifiedTransaction), S::Error> {
        let receipt: Receipt = decode(&self.source.receipt(id).await?)?;
        let proven = self.proven(|anchor| receipt.verify(anchor)).await?;
        if proven.result.id != *id {
            return Err(Unproven::OtherSubject(format!("transaction {}", proven.result.id)).into());
        }
        self.is_of_chain(&proven.block).await?;
        Ok((receipt, proven))
    }

    /// Where a sender of batches stands. What a peer calls nothing is no proof that there is nothing: it may be
    /// behind, or its ledger empty.
    ///
    /// # Errors
    /// No peer answers, or what it sends does not prove it.
    pub async fn sender_head(&self, sender: &Member) -> Result<SenderHead, S::Error> {
        Ok(self.sender_head_at(sender).await?.0)
    }

    /// The same, and the block as of which it is so; `None` where a peer has no block that could show it.
    ///
    /// # Errors
    /// No peer answers, or what it sends does not prove it.
    pub async fn sender_head_at(
        &self,
        sender: &Member,
    ) -> Result<(SenderHead, Option<FinalHeader>), S::Error> {
        let (place, block) = self.sender_place_at(sender).await?;
        Ok((place.head, block))
    }

    /// The same, and the last batch that the sender has signed and that waits at the peer.
    ///
    /// # Errors
    /// No peer answers, or what it sends does not prove it.
    pub async fn sender_place(&self, sender: &Member) -> Result<SenderPlace, S::Error> {
        Ok(self.sender_place_at(sender).await?.0)
    }

    /// Like [`sender_place`](Self::sender_place), but also returns the block that proves the answer. That is `None` if the peer has no block yet.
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
            return Err(Unproven::OtherSubject(format!("where {} stands", proof.sender)).into());
        }
        // The keys of former peers can still prove anything about old heights.
        let (shown, known) = (block.header.height, self.anchor.newest_from().saturating_sub(1));
        if shown < known {
            return Err(Unproven::Outdated { shown, known }.into());
        }
        let head = proof.head;
        Ok((SenderPlace { head, waiting }, Some(block)))
    }

    /// The place after a batch that waits. It counts only if the sender has signed it with a key that is still trusted.
    fn waiting_batch(&self, sender: &Member, bytes: &[u8]) -> Option<SenderHead> {
        let signed = Signed::<BatchHeader>::decode(bytes).ok()?;
        signed.verify(&self.anchor).ok()?;
        let certificate = Certificate::parse(&signed.certificate).ok()?;
        certificate.check_trusted(&self.anchor.newest()).ok()?;
        (signed.statement.sender == *sender).then(|| SenderHead::after(&signed.statement))
    }

    /// Checks that the actors have approved the component that collectors record by under the newest configuration that is
    /// known, or that there is none. Returns that component, if there is one that is not `known`.
    ///
    /// # Errors
    /// No peer answers, or what it sends does not prove it.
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
            return Err(Unproven::OtherSubject(format!("something else than component {wanted}")).into());
        }
        Ok(Some(sent.component.to_vec()))
    }

    /// Contradictions that the answering peer has found, and whom each convicts. What convicts nobody is an
    /// error: a peer must not accuse the innocent.
    ///
    /// # Errors
    /// No peer answers, or a piece does not hold.
    pub async fn evidence(&self) -> Result<Vec<(Evidence, Guilt)>, S::Error> {
        let sent = self.source.evidence().await?;
        // The signer may be of an actor or an authority that came after the genesis.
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

    /// All entries of a chaincode's log as of one final block.
    ///
    /// # Errors
    /// There is no answer, or what it says is not proven to be all.
    pub async fn log(&self, chaincode: &str, log: &[u8]) -> Result<LogRead, S::Error> {
        let mut pages = self.log_pages(chaincode, log);
        let (mut entries, mut proofs, mut block) = (Vec::new(), Vec::new(), None);
        while let Some(page) = pages.next().await? {
            entries.extend(page.proof.log_entries());
            proofs.push(page.proof);
            block = Some(page.block);
        }
        let nothing = || Unproven::OtherSubject("no page of the list".to_owned());
        Ok(LogRead {
            entries,
            proofs,
            block: block.ok_or_else(nothing)?,
        })
    }

    /// A log page after page, for lists that are longer than memory should hold.
    pub fn log_pages<'a>(&'a self, chaincode: &'a str, log: &'a [u8]) -> LogPages<'a, S> {
        LogPages::new(self, chaincode, log)
    }

    /// Entries of a log from a position on, with their proof. The source may send more or fewer than are `wanted`.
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

    /// Checks that a source has sent entries of this log from this position on.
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
        Ok((proof, page))
    }

    /// What the ledger's own part of the state holds under a key, and the block as of which it does.
    ///
    /// # Errors
    /// No peer answers, or what it sends does not prove it.
    pub async fn state_value(&self, key: &StateKey) -> Result<(Option<Vec<u8>>, FinalHeader), S::Error> {
        let proof: StateValueProof = decode(&self.source.state_value(key).await?)?;
        let block = self.proven(|anchor| proof.verify(anchor)).await?;
        if proof.key != key.as_bytes() {
            return Err(Unproven::OtherSubject("another key of the state".to_owned()).into());
        }
        self.may_be_newest(block.header.height)?;
        self.is_of_chain(&block).await?;
        self.note_age(&proof.finality);
        Ok((proof.value, block))
    }

    async fn proven<T>(&self, verify: impl Fn(&Anchor) -> Result<T, ProofError>) -> Result<T, S::Error> {
        proven(&self.source, &self.anchor, verify).await
    }

    /// A final block.
    ///
    /// # Errors
    /// No peer has it, or what it sends is not that block.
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

/// Not generic, as [`super::log_pages`] explains.
fn read_page(bytes: &[u8]) -> Result<LogPageProof, Unproven> {
    decode(bytes)
}

fn decode<P: Canonical>(bytes: &[u8]) -> Result<P, Unproven> {
    Ok(P::decode(bytes)?)
}
