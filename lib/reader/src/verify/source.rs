//! Who sends what is to be verified.

use super::unproven::Unproven;
use bytes::Bytes;
use e2l_ledger::{Digest, Member, StateKey};

/// Answers questions about the ledger with proofs, in their canonical encodings. Nothing it says is believed, so it may be anybody: a peer,
/// a file, or somebody who lies. A source must have logs and changes of the configuration. By default it has nothing else.
pub trait Source: Sync {
    /// Why there is no answer, or why it is not believed.
    type Error: From<Unproven> + Send;

    /// How many small pages a reader should ask for at the same time.
    const SMALL_PAGES_AT_ONCE: usize = 8;

    /// A final block.
    fn block(&self, height: u64) -> impl Future<Output = Result<SentBlock, Self::Error>> + Send {
        missing(format!("block {height}"))
    }

    /// The receipt of a transaction.
    fn receipt(&self, id: &Digest) -> impl Future<Output = Result<Bytes, Self::Error>> + Send {
        missing(format!("a receipt of {id}"))
    }

    /// At most `limit` entries of a chaincode's log from a position on.
    fn log_page(
        &self,
        chaincode: &str,
        log: &[u8],
        from: u64,
        limit: u32,
    ) -> impl Future<Output = Result<Bytes, Self::Error>> + Send;

    /// The first `limit` entries of each of these logs, in their order. A source may answer for the first few logs only, or for none.
    fn first_pages(
        &self,
        _chaincode: &str,
        _logs: &[Vec<u8>],
        _limit: u32,
    ) -> impl Future<Output = Result<Vec<Bytes>, Self::Error>> + Send {
        std::future::ready(Ok(Vec::new()))
    }

    /// What the state holds under a key.
    fn state_value(&self, _key: &StateKey) -> impl Future<Output = Result<Bytes, Self::Error>> + Send {
        missing("a value of the state")
    }

    /// Changes of the configuration that are in force from heights above `after`, or in epochs above `epoch`.
    fn config_changes(
        &self,
        after: u64,
        epoch: u64,
    ) -> impl Future<Output = Result<Vec<Bytes>, Self::Error>> + Send;

    /// Headers below the newest.
    fn ancestry(&self, _heights: &[Heights]) -> impl Future<Output = Result<Bytes, Self::Error>> + Send {
        missing("older blocks")
    }

    /// Where a sender of batches stands.
    fn sender_head(&self, sender: &Member) -> impl Future<Output = Result<SentHead, Self::Error>> + Send {
        missing(format!("where {sender} stands"))
    }

    /// What collectors record by. A component that is `known` may be left out.
    fn collector_code(
        &self,
        _known: Option<&Digest>,
    ) -> impl Future<Output = Result<SentCode, Self::Error>> + Send {
        missing("what collectors record by")
    }

    /// Contradictions that were found.
    fn evidence(&self) -> impl Future<Output = Result<Vec<Bytes>, Self::Error>> + Send {
        missing("evidence")
    }

    /// Lets a moment pass, so that who is behind may catch up.
    fn pause(&self) -> impl Future<Output = ()> + Send {
        async {}
    }
}

async fn missing<T, E: From<Unproven>>(what: impl Into<String>) -> Result<T, E> {
    Err(Unproven::Missing(what.into()).into())
}

/// Heights one after another.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Heights {
    /// The first.
    pub from: u64,
    /// How many.
    pub count: u32,
}

/// A block as it is sent.
#[derive(Debug, Clone)]
pub struct SentBlock {
    /// The block.
    pub block: Bytes,
    /// Proof that it is final.
    pub finality: Bytes,
}

/// Where a sender of batches stands, as it is sent.
#[derive(Debug, Clone)]
pub struct SentHead {
    /// Whether it has never sent anything, as far as the source knows.
    pub is_new: bool,
    /// Proof of its head.
    pub proof: Bytes,
    /// Its last signed batch that waits to be ordered; empty for none.
    pub waiting: Bytes,
}

/// What collectors record by, as it is sent.
#[derive(Debug, Clone)]
pub struct SentCode {
    /// Proof of what the actors have approved; empty if they never did.
    pub approval: Bytes,
    /// The component, unless it was known.
    pub component: Bytes,
}
