//! The interface through which a verifier fetches proofs.

use super::block_bounds::{BlockBound, search};
use crate::unproven::Unproven;
use bytes::Bytes;
use e2l_ledger::{Digest, Member, StateKey};

/// A supplier of proofs about the ledger, in their canonical encodings: a peer, a file, or an attacker. Its
/// answers are never trusted.
///
/// Only `log_page` and `config_changes` must be implemented. By default, the other methods provide nothing.
pub trait Source: Sync {
    /// The error of a failed request, or of a failed verification.
    type Error: From<Unproven> + Send;

    /// How many [`log_page`](Self::log_page) requests for few entries a reader should run concurrently.
    const SMALL_PAGES_AT_ONCE: usize = 8;

    /// Fetches the final block at `height`, with its finality proof.
    fn block(&self, height: u64) -> impl Future<Output = Result<SentBlock, Self::Error>> + Send {
        missing(format!("block {height}"))
    }

    /// Fetches the receipt of a transaction.
    fn receipt(&self, id: &Digest) -> impl Future<Output = Result<Bytes, Self::Error>> + Send {
        missing(format!("a receipt of {id}"))
    }

    /// Looks up the transaction whose id begins with these hexadecimal digits. The id comes without a proof,
    /// so verify its receipt.
    fn transaction_id(
        &self,
        _digits: &str,
    ) -> impl Future<Output = Result<Option<Digest>, Self::Error>> + Send {
        std::future::ready(Ok(None))
    }

    /// Fetches up to `limit` entries of a contract's log, starting at position `from`.
    fn log_page(
        &self,
        chaincode: &str,
        log: &[u8],
        from: u64,
        limit: u32,
    ) -> impl Future<Output = Result<Bytes, Self::Error>> + Send;

    /// Returns the position of a log's last entry within `bound`, or 0 if it has none. The answer comes without a proof.
    fn last_within(
        &self,
        chaincode: &str,
        log: &[u8],
        bound: BlockBound,
    ) -> impl Future<Output = Result<u64, Self::Error>> + Send {
        search(self, chaincode, log, bound)
    }

    /// If the source has only an excerpt of the ledger, returns where its first page of a log from `position` on begins,
    /// or else its last one. `None` for a source that must prove every entry.
    fn next_page(&self, _chaincode: &str, _log: &[u8], _position: u64) -> Option<u64> {
        None
    }

    /// Tells a source that records pages for others which entries of a log they may see. Once it is called for a log,
    /// they see no other entries of it.
    fn disclose(&self, _chaincode: &str, _log: &[u8], _positions: &[u64]) {}

    /// Fetches the first `limit` entries of each log, in the order of the logs. A source may answer only for
    /// the first few logs, or for none.
    fn first_pages(
        &self,
        _chaincode: &str,
        _logs: &[Vec<u8>],
        _limit: u32,
    ) -> impl Future<Output = Result<Vec<Bytes>, Self::Error>> + Send {
        std::future::ready(Ok(Vec::new()))
    }

    /// Fetches the proof of the state's value under a key.
    fn state_value(&self, _key: &StateKey) -> impl Future<Output = Result<Bytes, Self::Error>> + Send {
        missing("a value of the state")
    }

    /// Fetches the configuration changes that take effect above height `after`, or in epochs above `epoch`.
    fn config_changes(
        &self,
        after: u64,
        epoch: u64,
    ) -> impl Future<Output = Result<Vec<Bytes>, Self::Error>> + Send;

    /// Fetches the proof that the headers at these heights are ancestors of the newest block.
    fn ancestry(&self, _heights: &[Heights]) -> impl Future<Output = Result<Bytes, Self::Error>> + Send {
        missing("older blocks")
    }

    /// Fetches the proof of a sender's last batch on the ledger.
    fn sender_head(&self, sender: &Member) -> impl Future<Output = Result<SentHead, Self::Error>> + Send {
        missing(format!("the last batch of {sender}"))
    }

    /// Fetches the collector component and the proof of its approval. The component may be omitted if its
    /// digest is `known`.
    fn collector_code(
        &self,
        _known: Option<&Digest>,
    ) -> impl Future<Output = Result<SentCode, Self::Error>> + Send {
        missing("the collector component")
    }

    /// Fetches the evidence of contradictory signatures that the source has found.
    fn evidence(&self) -> impl Future<Output = Result<Vec<Bytes>, Self::Error>> + Send {
        missing("evidence")
    }

    /// Waits briefly before a retry, so that a lagging peer can catch up.
    fn pause(&self) -> impl Future<Output = ()> + Send {
        async {}
    }
}

async fn missing<T, E: From<Unproven>>(what: impl Into<String>) -> Result<T, E> {
    Err(Unproven::Missing(what.into()).into())
}

/// A range of consecutive block heights.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Heights {
    /// The first height.
    pub from: u64,
    /// The number of heights.
    pub count: u32,
}

/// A source's unverified answer to [`Source::block`].
#[derive(Debug, Clone)]
pub struct SentBlock {
    /// The encoded block.
    pub block: Bytes,
    /// The encoded proof that the block is final.
    pub finality: Bytes,
}

/// A source's unverified answer to [`Source::sender_head`].
#[derive(Debug, Clone)]
pub struct SentHead {
    /// Whether the source knows of no batch from the sender.
    pub is_new: bool,
    /// The encoded proof of the sender's last batch on the ledger.
    pub proof: Bytes,
    /// The signed header of the sender's last batch that the peer has accepted but not yet ordered. Empty if
    /// there is none.
    pub waiting: Bytes,
}

/// A source's unverified answer to [`Source::collector_code`].
#[derive(Debug, Clone)]
pub struct SentCode {
    /// The encoded proof of the actors' approval; empty if they have never approved a collector component.
    pub approval: Bytes,
    /// The component's code; empty if the caller already has it.
    pub component: Bytes,
}
