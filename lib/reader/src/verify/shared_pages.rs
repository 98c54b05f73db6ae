//! Fetches the proofs that many reads have in common only once.

use super::source::{Heights, Source};
use bytes::Bytes;
use e2l_ledger::proof::LogPageProof;
use e2l_ledger::{Canonical, Digest, StateKey};
use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};

/// A request: a log's contract, name, first position and limit, or a key of the state alone.
type Request = (String, Vec<u8>, u64, u32);

/// A larger answer is not kept.
const MAX_KEPT_BYTES: usize = 128 << 10;

/// A [`Source`] that keeps the state's values and the small pages of some logs. They stay as old as their first answer, so use it
/// only for reads as of a height that the source had reached before. Clones share what is kept.
#[derive(Clone)]
pub struct SharedPages<S> {
    source: S,
    is_shared: fn(&[u8]) -> bool,
    kept: Arc<Mutex<BTreeMap<Request, Bytes>>>,
}

impl<S: Source> SharedPages<S> {
    /// Wraps a source. `is_shared` says by a log's name whether its pages are kept.
    pub fn new(source: S, is_shared: fn(&[u8]) -> bool) -> Self {
        Self {
            source,
            is_shared,
            kept: Arc::default(),
        }
    }

    fn kept(&self) -> MutexGuard<'_, BTreeMap<Request, Bytes>> {
        self.kept.lock().unwrap_or_else(PoisonError::into_inner)
    }

    async fn once(
        &self,
        request: Request,
        fetch: impl Future<Output = Result<Bytes, S::Error>>,
    ) -> Result<Bytes, S::Error> {
        if let Some(known) = self.kept().get(&request) {
            return Ok(known.clone());
        }
        let answer = fetch.await?;
        if answer.len() > MAX_KEPT_BYTES {
            return Ok(answer);
        }
        Ok(self.kept().entry(request).or_insert(answer).clone())
    }
}

impl<S: Source> Source for SharedPages<S> {
    type Error = S::Error;

    async fn log_page(&self, chaincode: &str, log: &[u8], from: u64, limit: u32) -> Result<Bytes, S::Error> {
        let fetch = self.source.log_page(chaincode, log, from, limit);
        if !(self.is_shared)(log) {
            return fetch.await;
        }
        let request = |limit| (chaincode.to_owned(), log.to_vec(), from, limit);
        // A search has often fetched the log's last entry already.
        let probe = self.kept().get(&request(1)).cloned();
        let is_last = |page: &Bytes| {
            LogPageProof::decode(page).is_ok_and(|page| page.positions().end >= page.head.length)
        };
        match probe.filter(|page| limit > 1 && is_last(page)) {
            Some(page) => Ok(page),
            None => self.once(request(limit), fetch).await,
        }
    }

    async fn state_value(&self, key: &StateKey) -> Result<Bytes, S::Error> {
        let request = (String::new(), key.as_bytes().to_vec(), 0, 0);
        self.once(request, self.source.state_value(key)).await
    }

    async fn config_changes(&self, after: u64, epoch: u64) -> Result<Vec<Bytes>, S::Error> {
        self.source.config_changes(after, epoch).await
    }

    async fn receipt(&self, id: &Digest) -> Result<Bytes, S::Error> {
        self.source.receipt(id).await
    }

    async fn ancestry(&self, heights: &[Heights]) -> Result<Bytes, S::Error> {
        self.source.ancestry(heights).await
    }

    async fn pause(&self) {
        self.source.pause().await;
    }
}
