//! What this peer can prove to others, from its store and the others' endorsements.

use crate::chain::ChainError;
use crate::chain_thread::ChainThread;
use crate::header_tree::digests;
use crate::node::{Executed, HeadError, Node, missing};
use crate::soundness::{Unsound, sound_block};
use e2l_client::blocking;
use e2l_core::WINDOW;
use e2l_execution::ExecutionError;
use e2l_ledger::proof::{
    AncestryProof, Anchor, FinalHeaderProof, HeaderRange, LogPageProof, MapProof, PageEntry, ProofError,
    Receipt, SenderHeadProof, StateValueProof, prove_range_with,
};
use e2l_ledger::{
    Block, Certificate, Digest, Domain, Envelope, Header, Member, SenderHead, SignedVote, StateKey,
};
use e2l_store::{LedgerStore, StoreError, View};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

/// How long a proven read waits for its block to become final. Clients give up after 10 s, so this is shorter: they then get the reason.
const FINALITY_WAIT: Duration = Duration::from_secs(8);
/// A page ends when its entries have this many bytes.
const PAGE_BYTES: usize = 2 << 20;
/// Most entries of a page.
const PAGE_ENTRIES: usize = 1024;
/// Most logs of one answer.
const MAX_LOGS: usize = 64;

/// Why there is no proof.
#[derive(Debug, thiserror::Error)]
pub enum NoProof {
    /// The store.
    #[error(transparent)]
    Store(#[from] StoreError),
    /// The execution thread.
    #[error(transparent)]
    Chain(ChainError),
    /// Nothing is found, and nothing says yet that the index is whole.
    #[error(
        "no transaction of that id is found, but since its start this peer has not checked yet that its index lacks \
         none"
    )]
    IndexUnchecked,
    /// Too few endorsements are known here.
    #[error("this peer does not know enough endorsements of height {0} yet")]
    NotEndorsed(u64),
    /// The height does not become final.
    #[error("height {0} is not final yet")]
    NotFinal(u64),
    /// A list of entries is not what the state commits to.
    #[error("the list `{log}` in this peer's database is damaged: {why}")]
    DamagedLog {
        /// Name of the log.
        log: String,
        /// State key of its head.
        key: StateKey,
        /// What does not hold.
        why: String,
    },
    /// A value of the state is not what was executed.
    #[error("this peer's database is damaged, and the peer must restore it: {0}")]
    DamagedState(String),
    /// A header is not the one that the header above it names.
    #[error("the header of block {height} in this peer's database is damaged: {why}")]
    DamagedHeader {
        /// Its height.
        height: u64,
        /// What does not hold.
        why: String,
    },
    /// Where a transaction stands is not where the index says.
    #[error("this peer's index is damaged where it should say where transaction {id} stands: {why}")]
    DamagedIndex {
        /// The transaction.
        id: Digest,
        /// What does not hold.
        why: String,
    },
    /// The state as of that height cannot be looked at any more.
    #[error(transparent)]
    Forgotten(ExecutionError),
    /// Nothing stands there.
    #[error("the list has {length} entries: there is none from {from} on to ask for")]
    BeyondEnd {
        /// What was asked for.
        from: u64,
        /// Number of entries.
        length: u64,
    },
    /// All records are sound, and the proof does not hold.
    #[error("this peer cannot prove height {height}: {why}")]
    NotProven {
        /// The height.
        height: u64,
        /// What does not hold.
        why: String,
    },
    /// The record cannot be read.
    #[error(transparent)]
    Head(#[from] HeadError),
    /// The record does not fit its block.
    #[error("the record at height {height} index {index} does not fit its block")]
    Inconsistent {
        /// Height of the block.
        height: u64,
        /// Index of the transaction.
        index: u32,
    },
}

impl From<ChainError> for NoProof {
    fn from(error: ChainError) -> Self {
        match error {
            ChainError::Execution(error @ ExecutionError::StateForgotten { .. }) => Self::Forgotten(error),
            ChainError::Execution(error) if error.is_damage() => Self::DamagedState(error.to_string()),
            error => Self::Chain(error),
        }
    }
}

/// Why a proof does not hold that was made of records that are sound.
fn not_proven(height: u64, error: &ProofError) -> NoProof {
    NoProof::NotProven {
        height,
        why: error.to_string(),
    }
}

/// The verified proof that a height is final.
///
/// # Errors
/// See [`NoProof`].
pub fn final_header(node: &Node, height: u64) -> Result<FinalHeaderProof, NoProof> {
    let view = node.newest().view;
    let find = |counts| stored_proof(&node.store, &view, &node.anchor, height, counts);
    let proof = find(|_| true)?.ok_or(NoProof::NotEndorsed(height))?;
    if proof.verify(&node.anchor).is_ok() {
        return Ok(proof);
    }
    // Each signature was verified when it came, but the disk may have changed since.
    let proof = find(SignedVote::is_authentic)?.ok_or(NoProof::NotEndorsed(height))?;
    proof
        .verify(&node.anchor)
        .map_err(|error| not_proven(height, &error))?;
    Ok(proof)
}

/// The shortest proof of a height that the stored votes make, unverified.
///
/// # Errors
/// The store cannot be read.
pub(crate) fn stored_proof(
    store: &LedgerStore,
    view: &View,
    anchor: &Anchor,
    height: u64,
    counts: fn(&SignedVote) -> bool,
) -> Result<Option<FinalHeaderProof>, StoreError> {
    let read = |height| view.header(height)?.ok_or_else(|| missing(height));
    let (mut header, mut descendants) = (read(height)?, Vec::new());
    for certified in height..=view.height().min(height.saturating_add(WINDOW)) {
        if certified > height {
            // Only a resume can prove a block beyond the window, or a change of the configuration.
            let below: &Header = descendants.last().unwrap_or(&header);
            let is_in_reach = certified - height < WINDOW && below.next_config_root == below.config_root;
            if !is_in_reach && !anchor.resumes_at(certified) {
                break;
            }
            descendants.push(read(certified)?);
        }
        let votes = store.votes(certified)?.into_iter().map(|(_, vote)| vote);
        let config = anchor.signers_at(certified);
        let proof = FinalHeaderProof::new(header, descendants, &config, votes.filter(counts));
        if proof.signatures.len() >= config.quorum() {
            return Ok(Some(proof));
        }
        (header, descendants) = (proof.header, proof.descendants);
    }
    Ok(None)
}

/// What the state holds under a key, proven as of the newest height, once that is final.
///
/// # Errors
/// See [`NoProof`].
pub async fn state_value(
    node: &Arc<Node>,
    chain: &ChainThread,
    key: StateKey,
) -> Result<StateValueProof, NoProof> {
    let (at, value_proof) = final_state(node, chain, key.clone()).await?;
    let node = node.clone();
    let made = blocking(move || {
        let proof = StateValueProof {
            value: at.view.get(&key)?,
            key: key.as_bytes().to_vec(),
            value_proof,
            finality: final_header(&node, at.header.height)?,
        };
        match proof.verify(&node.anchor) {
            Ok(_) => Ok(proof),
            Err(error) => Err(not_proven(at.header.height, &error)),
        }
    });
    made.await.map_err(|_| ChainError::Stopped)?
}

pub(crate) fn damaged_log(key: &StateKey, why: &dyn std::fmt::Display) -> NoProof {
    NoProof::DamagedLog {
        log: String::from_utf8_lossy(key.local()).into_owned(),
        key: key.clone(),
        why: why.to_string(),
    }
}

/// The receipt of a transaction that is final; `None` if there is none of that id.
///
/// # Errors
/// See [`NoProof`].
pub fn receipt(node: &Node, id: &Digest) -> Result<Option<Receipt>, Unsound> {
    let Some(finalized) = node.finalized() else {
        return Ok(None);
    };
    let place = node.store.view().transaction(id);
    let place = place.map_err(|error| match error {
        // A block's damage is its own.
        error if error.is_damage() && error.damaged_height().is_none() => NoProof::DamagedIndex {
            id: *id,
            why: error.to_string(),
        },
        error => error.into(),
    });
    let Some((height, index)) = place? else {
        // An index that lacks an entry says the same as one of a ledger that lacks the transaction.
        if !node.scrub.index_is_whole() && finalized.at.header.height > 0 {
            return Err(NoProof::IndexUnchecked.into());
        }
        return Ok(None);
    };
    if height > finalized.at.header.height {
        return Ok(None);
    }
    let (block, finality) = sound_block(node, height)?.ok_or_else(|| missing(height))?;
    let inconsistent = NoProof::Inconsistent { height, index };
    let Some(certificate) = sender_certificate(node, &block, index as usize)? else {
        return Err(inconsistent.into());
    };
    let receipt = Receipt::new(&block, index as usize, certificate, finality);
    receipt.map(Some).ok_or_else(|| inconsistent.into())
}

/// The certificate of the sender of a block's transaction. A refused envelope may have none that is known.
fn sender_certificate(node: &Node, block: &Block, index: usize) -> Result<Option<Vec<u8>>, StoreError> {
    let mut outcomes = block.outcomes();
    let Some(outcome) = outcomes.find(|outcome| index < outcome.first + outcome.results.len()) else {
        return Ok(None);
    };
    let known = certificate_of(node, block, outcome.envelope)?;
    Ok(known.or_else(|| outcome.refused.then(Vec::new)))
}

fn certificate_of(node: &Node, block: &Block, envelope: &Envelope) -> Result<Option<Vec<u8>>, StoreError> {
    let wanted = envelope.signature().certificate;
    let brought = block.proposal.certificates.iter();
    if let Some(der) = brought
        .into_iter()
        .find(|der| Domain::Certificate.hash(der) == wanted)
    {
        return Ok(Some(der.clone()));
    }
    let known: Option<Certificate> = node.certificate(&wanted)?;
    Ok(known.map(|certificate| certificate.der().to_vec()))
}

/// At most `limit` entries of each of a chaincode's logs from a position on, proven as of the newest height, once that is final. All pages
/// together are no larger than one may be, so later logs may be left out. The first never is.
///
/// # Errors
/// See [`NoProof`].
pub async fn log_pages(
    node: &Arc<Node>,
    chain: &ChainThread,
    chaincode: String,
    logs: impl IntoIterator<Item = Vec<u8>>,
    from: u64,
    limit: usize,
) -> Result<Vec<LogPageProof>, NoProof> {
    let logs: Vec<Vec<u8>> = logs.into_iter().take(MAX_LOGS).collect();
    let limit = limit.clamp(1, PAGE_ENTRIES);
    let heads = chain.ask(move |chain| {
        let page = |log: Vec<u8>| {
            let (key, chaincode) = (StateKey::log(&chaincode, &log), chaincode.clone());
            let (at, head_proof) = chain.prove(&key)?;
            Ok((
                at,
                Page {
                    chaincode,
                    log,
                    key,
                    head_proof,
                    from,
                    limit,
                },
            ))
        };
        logs.into_iter().map(page).collect::<Result<Vec<_>, ChainError>>()
    });
    let heads = heads.await?;
    // No block is executed in between, so all heads are of one height.
    let height = heads.first().map_or(0, |(at, _)| at.header.height);
    until_final(node, height).await?;
    let node = node.clone();
    let made = blocking(move || {
        let finality = final_header(&node, height)?;
        let (mut proofs, mut entries, mut bytes) = (Vec::new(), 0, 0);
        for (at, page) in heads {
            let proof = page.prove(&node, &at, finality.clone(), PAGE_BYTES - bytes)?;
            entries += proof.entries.len();
            bytes += proof.entries.iter().map(|entry| entry.value.len()).sum::<usize>();
            proofs.push(proof);
            if entries + limit > PAGE_ENTRIES || bytes >= PAGE_BYTES / 2 {
                break;
            }
        }
        Ok(proofs)
    });
    made.await.map_err(|_| ChainError::Stopped)?
}

/// Where a sender of batches stands, proven as of the newest height, once that is final.
///
/// # Errors
/// See [`NoProof`].
pub async fn sender_head(
    node: &Arc<Node>,
    chain: &ChainThread,
    sender: Member,
) -> Result<SenderHeadProof, NoProof> {
    let key = StateKey::sender(&sender);
    let (at, head_proof) = final_state(node, chain, key.clone()).await?;
    let node = node.clone();
    let made = blocking(move || {
        let proof = SenderHeadProof {
            sender,
            head: crate::pool::decode_head(at.view.get(&key)?).map_err(HeadError::from)?,
            head_proof,
            finality: final_header(&node, at.header.height)?,
        };
        match proof.verify(&node.anchor) {
            Ok(_) => Ok(proof),
            Err(error) => Err(not_proven(at.header.height, &error)),
        }
    });
    made.await.map_err(|_| ChainError::Stopped)?
}

/// Where a sender of batches stands at the newest height, final or not, and that height.
///
/// # Errors
/// See [`NoProof`].
pub async fn checked_head(chain: &ChainThread, sender: &Member) -> Result<(u64, SenderHead), NoProof> {
    let key = StateKey::sender(sender);
    let (at, value) = chain.ask(move |chain| chain.value(&key)).await?;
    let head = crate::pool::decode_head(value).map_err(HeadError::from)?;
    Ok((at.header.height, head))
}

/// Headers of these heights, as many as lie below the newest, proven to do so once that is final.
///
/// # Errors
/// See [`NoProof`].
pub async fn ancestry(
    node: &Arc<Node>,
    chain: &ChainThread,
    ranges: Vec<Range<u64>>,
) -> Result<AncestryProof, NoProof> {
    let (at, head_proof) = final_state(node, chain, StateKey::headers()).await?;
    let node = node.clone();
    let made = blocking(move || {
        let head = at.view.log_head(&StateKey::headers())?;
        let ranges = ranges.into_iter().map(|range| {
            let range = range.start.min(head.length)..range.end.min(head.length);
            let root = |heights| node.headers.root(&at.view, heights);
            Ok(HeaderRange {
                from: range.start,
                headers: digests(&at.view, range.clone())?,
                beside: prove_range_with(head.length, range, root)?,
            })
        });
        let ranges = ranges.collect::<Result<_, StoreError>>()?;
        let proof = AncestryProof {
            head,
            head_proof,
            ranges,
            finality: final_header(&node, at.header.height)?,
        };
        match proof.verify(&node.anchor) {
            Ok(_) => Ok(proof),
            Err(error) => {
                node.headers.forget();
                Err(broken_header(&at)?.unwrap_or_else(|| not_proven(at.header.height, &error)))
            }
        }
    });
    made.await.map_err(|_| ChainError::Stopped)?
}

/// The first header below an executed one that is not what the one above it names.
fn broken_header(at: &Executed) -> Result<Option<NoProof>, StoreError> {
    let mut named = at.header.previous;
    for height in (1..at.header.height).rev() {
        let header = at.view.header(height)?.ok_or_else(|| missing(height))?;
        if header.digest() != named {
            let why = "it is not the one that the header above it names".to_owned();
            return Ok(Some(NoProof::DamagedHeader { height, why }));
        }
        named = header.previous;
    }
    Ok(None)
}

/// What the state holds under a key at the newest height, with its proof, once that height is final.
async fn final_state(
    node: &Node,
    chain: &ChainThread,
    key: StateKey,
) -> Result<(Executed, MapProof), NoProof> {
    let (at, proof) = chain.ask(move |chain| chain.prove(&key)).await?;
    until_final(node, at.header.height).await?;
    Ok((at, proof))
}

async fn until_final(node: &Node, height: u64) -> Result<(), NoProof> {
    let waited = tokio::time::timeout(FINALITY_WAIT, node.until_final(height));
    waited.await.map_err(|_| NoProof::NotFinal(height))
}

struct Page {
    chaincode: String,
    log: Vec<u8>,
    key: StateKey,
    head_proof: MapProof,
    from: u64,
    limit: usize,
}

impl Page {
    fn prove(
        self,
        node: &Node,
        at: &Executed,
        finality: FinalHeaderProof,
        bytes: usize,
    ) -> Result<LogPageProof, NoProof> {
        let head = at.view.log_head(&self.key)?;
        if self.from > head.length {
            return Err(NoProof::BeyondEnd {
                from: self.from,
                length: head.length,
            });
        }
        let key = self.key.clone();
        let failed = |error: StoreError| match error {
            // A block that is damaged is repaired as such.
            error if error.is_damage() && error.damaged_height().is_none() => damaged_log(&key, &error),
            error => error.into(),
        };
        let entries = self.read(&at.view, bytes).map_err(failed)?;
        let range = self.from..self.from + entries.len() as u64;
        let mut subtrees = Vec::new();
        let beside = prove_range_with(head.length, range, |positions| {
            subtrees.push(positions.clone());
            let kept = node.log_roots.get(&key, positions.clone());
            kept.map_or_else(|| at.view.log_root(&key, positions), Ok)
        });
        let proof = LogPageProof {
            chaincode: self.chaincode,
            log: self.log,
            beside: beside.map_err(failed)?,
            head,
            head_proof: self.head_proof,
            from: self.from,
            entries,
            finality,
        };
        // References are under no checksum: what is sent is checked as its receiver will.
        match proof.verify(&node.anchor) {
            Ok(_) => {
                node.log_roots
                    .keep(&key, subtrees.into_iter().zip(proof.beside.iter().copied()));
                Ok(proof)
            }
            Err(error @ ProofError::NotIncluded { .. }) => Err(damaged_log(&key, &error)),
            Err(error) => Err(not_proven(at.header.height, &error)),
        }
    }

    /// The entries of the page, as far as their values fit into so many bytes.
    fn read(&self, view: &View, bytes: usize) -> Result<Vec<PageEntry>, StoreError> {
        let read = view.log_read_within(&self.key, self.from, self.limit, bytes)?;
        let entries = read.into_iter().map(|entry| PageEntry {
            provenance: entry.provenance,
            value: entry.value,
        });
        Ok(entries.collect())
    }
}
