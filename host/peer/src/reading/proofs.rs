//! Builds proofs of values, receipts, log pages and ancestry from the store and the endorsements.

use super::Reader;
use super::header_tree::digests;
use crate::chain::{
    BlockReadError, Chain, ChainError, Executed, HeadError, NoProof, decode_head, final_header, not_proven,
    verified_block,
};
use crate::integrity::Integrity;
use e2l_ledger::proof::{
    AncestryProof, FinalHeaderProof, HeaderRange, LogPageProof, PageEntry, ProofError, Receipt,
    SenderHeadProof, StateValueProof, prove_range_with,
};
use e2l_ledger::{Block, Certificate, Digest, Domain, Envelope, Member, MerkleMap, SenderHead, StateKey};
use e2l_store::{StoreError, View};
use std::ops::Range;
use std::sync::Arc;
use std::time::Duration;

/// How long a proven read waits for its block to become final. It is shorter than the clients' timeout of 10
/// s, so that they get an error with the reason.
const FINALITY_WAIT: Duration = Duration::from_secs(8);
/// A page ends when its entries have this many bytes.
const PAGE_BYTES: usize = 2 << 20;
/// Most entries of a page.
const PAGE_ENTRIES: usize = 1024;
/// Most logs in one reply.
const MAX_LOGS: usize = 64;

/// Proves the value of `key` at the newest height. Waits until that height is final.
///
/// # Errors
/// See [`NoProof`].
pub async fn prove_value(reader: &Arc<Reader>, key: StateKey) -> Result<StateValueProof, NoProof> {
    let at = newest_once_final(&reader.chain).await?;
    let owned = reader.clone();
    let made = reader.process.blocking(move || {
        let proof = StateValueProof {
            value: at.view.get(&key)?,
            key: key.as_bytes().to_vec(),
            value_proof: at.view.prove(&key.hash())?,
            finality: final_header(&owned.chain, at.header.height)?,
        };
        match proof.verify(&owned.chain.anchor) {
            Ok(_) => Ok(proof),
            Err(error) => Err(not_proven(at.header.height, &error)),
        }
    });
    made.await.map_err(|_| ChainError::Stopped)?
}

pub fn damaged_log(key: &StateKey, why: &dyn std::fmt::Display) -> NoProof {
    NoProof::DamagedLog {
        log: String::from_utf8_lossy(key.local()).into_owned(),
        key: key.clone(),
        why: why.to_string(),
    }
}

/// Returns the receipt of the final transaction `id`, or `None` if there is no such transaction.
///
/// # Errors
/// See [`NoProof`].
pub fn prove_receipt(integrity: &Integrity, id: &Digest) -> Result<Option<Receipt>, BlockReadError> {
    let chain = &integrity.chain;
    let Some(finalized) = chain.finalized() else {
        return Ok(None);
    };
    let place = chain.store.view().transaction(id);
    let place = place.map_err(|error| match error {
        // If the error names a damaged block, report that block instead of the index.
        error if error.is_damage() && error.damaged_height().is_none() => NoProof::DamagedIndex {
            id: *id,
            why: error.to_string(),
        },
        error => error.into(),
    });
    let Some((height, index)) = place? else {
        // A missing index entry proves nothing until the index is known to be complete.
        if !integrity.progress.index_is_complete() && finalized.at.header.height > 0 {
            return Err(NoProof::IndexUnchecked.into());
        }
        return Ok(None);
    };
    if height > finalized.at.header.height {
        return Ok(None);
    }
    let (block, finality) =
        verified_block(chain, height)?.ok_or_else(|| StoreError::missing_block(height))?;
    let inconsistent = NoProof::Inconsistent { height, index };
    let Some(certificate) = sender_certificate(chain, &block, index as usize)? else {
        return Err(inconsistent.into());
    };
    let receipt = Receipt::new(&block, index as usize, certificate, finality);
    receipt.map(Some).ok_or_else(|| inconsistent.into())
}

/// Returns the DER certificate of the sender of the transaction at `index`. It is empty for a refused
/// envelope whose certificate is unknown.
fn sender_certificate(chain: &Chain, block: &Block, index: usize) -> Result<Option<Vec<u8>>, StoreError> {
    let mut outcomes = block.outcomes();
    let Some(outcome) = outcomes.find(|outcome| index < outcome.first + outcome.results.len()) else {
        return Ok(None);
    };
    let known = certificate_of(chain, block, outcome.envelope)?;
    Ok(known.or_else(|| outcome.refused.then(Vec::new)))
}

fn certificate_of(chain: &Chain, block: &Block, envelope: &Envelope) -> Result<Option<Vec<u8>>, StoreError> {
    let wanted = envelope.signature().certificate;
    let brought = block.proposal.certificates.iter();
    if let Some(der) = brought
        .into_iter()
        .find(|der| Domain::Certificate.hash(der) == wanted)
    {
        return Ok(Some(der.clone()));
    }
    let known: Option<Certificate> = chain.certificate(&wanted)?;
    Ok(known.map(|certificate| certificate.der().to_vec()))
}

/// Proves up to `limit` entries of each of a contract's `logs`, starting at position `from`, at the newest
/// height. Waits until that height is final.
///
/// The whole reply stays within [`PAGE_ENTRIES`] and [`PAGE_BYTES`], so later logs may be left out. The first
/// log is always included.
///
/// # Errors
/// See [`NoProof`].
pub async fn prove_log_pages(
    reader: &Arc<Reader>,
    chaincode: String,
    logs: impl IntoIterator<Item = Vec<u8>>,
    from: u64,
    limit: usize,
) -> Result<Vec<LogPageProof>, NoProof> {
    let logs: Vec<Vec<u8>> = logs.into_iter().take(MAX_LOGS).collect();
    let limit = limit.clamp(1, PAGE_ENTRIES);
    let at = newest_once_final(&reader.chain).await?;
    let owned = reader.clone();
    let made = reader.process.blocking(move || {
        let finality = final_header(&owned.chain, at.header.height)?;
        let (mut proofs, mut entries, mut bytes) = (Vec::new(), 0, 0);
        for log in logs {
            let page = Page {
                key: StateKey::log(&chaincode, &log),
                chaincode: chaincode.clone(),
                log,
                from,
                limit,
            };
            let proof = page.prove(&owned, &at, finality.clone(), PAGE_BYTES - bytes)?;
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

/// Proves the record of `sender`'s last batch, at the newest height. Waits until that height is final.
///
/// # Errors
/// See [`NoProof`].
pub async fn prove_sender_head(reader: &Arc<Reader>, sender: Member) -> Result<SenderHeadProof, NoProof> {
    let key = StateKey::sender(&sender);
    let at = newest_once_final(&reader.chain).await?;
    let owned = reader.clone();
    let made = reader.process.blocking(move || {
        let proof = SenderHeadProof {
            sender,
            head: decode_head(at.view.get(&key)?).map_err(HeadError::from)?,
            head_proof: at.view.prove(&key.hash())?,
            finality: final_header(&owned.chain, at.header.height)?,
        };
        match proof.verify(&owned.chain.anchor) {
            Ok(_) => Ok(proof),
            Err(error) => Err(not_proven(at.header.height, &error)),
        }
    });
    made.await.map_err(|_| ChainError::Stopped)?
}

/// Returns the newest snapshot, final or not, and the value of `key` in it.
///
/// # Errors
/// See [`NoProof`].
pub async fn newest_value(reader: &Reader, key: StateKey) -> Result<(Executed, Option<Vec<u8>>), NoProof> {
    let at = reader.chain.newest();
    let read = reader
        .process
        .blocking(move || at.view.get(&key).map(|value| (at, value)));
    Ok(read.await.map_err(|_| ChainError::Stopped)??)
}

/// Returns the newest height, final or not, and the record of `sender`'s last batch at that height.
///
/// # Errors
/// See [`NoProof`].
pub async fn checked_head(reader: &Reader, sender: &Member) -> Result<(u64, SenderHead), NoProof> {
    let (at, value) = newest_value(reader, StateKey::sender(sender)).await?;
    let head = decode_head(value).map_err(HeadError::from)?;
    Ok((at.header.height, head))
}

/// Proves that the headers in `ranges` are ancestors of the newest header. Waits until that header is final.
/// Ranges are clipped to the heights below it.
///
/// # Errors
/// See [`NoProof`].
pub async fn prove_ancestry(reader: &Arc<Reader>, ranges: Vec<Range<u64>>) -> Result<AncestryProof, NoProof> {
    let at = newest_once_final(&reader.chain).await?;
    let owned = reader.clone();
    let made = reader.process.blocking(move || {
        let head = at.view.log_head(&StateKey::headers())?;
        let ranges = ranges.into_iter().map(|range| {
            let range = range.start.min(head.length)..range.end.min(head.length);
            let root = |heights| owned.headers.root(&at.view, heights);
            Ok(HeaderRange {
                from: range.start,
                headers: digests(&at.view, range.clone())?,
                beside: prove_range_with(head.length, range, root)?,
            })
        });
        let ranges = ranges.collect::<Result<_, StoreError>>()?;
        let proof = AncestryProof {
            head,
            head_proof: at.view.prove(&StateKey::headers().hash())?,
            ranges,
            finality: final_header(&owned.chain, at.header.height)?,
        };
        match proof.verify(&owned.chain.anchor) {
            Ok(_) => Ok(proof),
            Err(error) => {
                owned.headers.forget();
                Err(broken_header(&at)?.unwrap_or_else(|| not_proven(at.header.height, &error)))
            }
        }
    });
    made.await.map_err(|_| ChainError::Stopped)?
}

/// Walks down from `at`, and returns the first header whose digest differs from the parent digest in the
/// header above it.
fn broken_header(at: &Executed) -> Result<Option<NoProof>, StoreError> {
    let mut named = at.header.previous;
    for height in (1..at.header.height).rev() {
        let header = at
            .view
            .header(height)?
            .ok_or_else(|| StoreError::missing_block(height))?;
        if header.digest() != named {
            let why = "it is not the one that the header above it names".to_owned();
            return Ok(Some(NoProof::DamagedHeader { height, why }));
        }
        named = header.previous;
    }
    Ok(None)
}

/// Returns the currently newest snapshot, after waiting until its height is final.
async fn newest_once_final(chain: &Chain) -> Result<Executed, NoProof> {
    let at = chain.newest();
    let waited = tokio::time::timeout(FINALITY_WAIT, chain.until_final(at.header.height));
    waited.await.map_err(|_| NoProof::NotFinal(at.header.height))?;
    Ok(at)
}

struct Page {
    chaincode: String,
    log: Vec<u8>,
    key: StateKey,
    from: u64,
    limit: usize,
}

impl Page {
    fn prove(
        self,
        reader: &Reader,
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
            // If the error names a damaged block, report that block instead of the log.
            error if error.is_damage() && error.damaged_height().is_none() => damaged_log(&key, &error),
            error => error.into(),
        };
        let entries = self.read(&at.view, bytes).map_err(failed)?;
        let range = self.from..self.from + entries.len() as u64;
        let mut subtrees = Vec::new();
        let beside = prove_range_with(head.length, range, |positions| {
            subtrees.push(positions.clone());
            let kept = reader.log_roots.get(&key, positions.clone());
            kept.map_or_else(|| at.view.log_root(&key, positions), Ok)
        });
        let proof = LogPageProof {
            chaincode: self.chaincode,
            log: self.log,
            beside: beside.map_err(failed)?,
            head,
            head_proof: at.view.prove(&key.hash())?,
            from: self.from,
            entries,
            finality,
        };
        // The stored log entries have no checksum. To detect damage, verify the proof just as its receiver
        // will.
        match proof.verify(&reader.chain.anchor) {
            Ok(_) => {
                reader
                    .log_roots
                    .keep(&key, subtrees.into_iter().zip(proof.beside.iter().copied()));
                Ok(proof)
            }
            Err(error @ ProofError::NotIncluded { .. }) => Err(damaged_log(&key, &error)),
            Err(error) => Err(not_proven(at.header.height, &error)),
        }
    }

    /// Reads the page's entries until their values would exceed `bytes`.
    fn read(&self, view: &View, bytes: usize) -> Result<Vec<PageEntry>, StoreError> {
        let read = view.log_read_within(&self.key, self.from, self.limit, bytes)?;
        let entries = read.into_iter().map(|entry| PageEntry {
            provenance: entry.provenance,
            value: entry.value,
        });
        Ok(entries.collect())
    }
}
