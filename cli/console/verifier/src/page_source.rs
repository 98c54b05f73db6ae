//! A [`Source`] that lets the page fetch the peers' answers, because the verifier has no network access.

use bytes::Bytes;
use e2l_ledger::{Digest, StateKey};
use e2l_reader::{Heights, SentBlock, Source, Unproven};
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Poll, Waker};

/// Why a request has no verified answer.
#[derive(Debug, thiserror::Error)]
pub enum Failure {
    /// The peer's answer has no valid proof.
    #[error(transparent)]
    Unproven(#[from] Unproven),
    /// The peer has not answered, or its answer is incomplete.
    #[error("{0}")]
    NoAnswer(String),
}

/// The pending requests for one question, and the responses that the page has delivered.
#[derive(Default)]
struct Mailbox {
    last: u32,
    needs: Vec<(u32, String)>,
    answers: BTreeMap<u32, Result<Vec<u8>, String>>,
    /// The waker of each pending request. Combinators such as `try_join_all` poll only the futures that were
    /// woken.
    waiting: BTreeMap<u32, Waker>,
}

/// Queues requests for the page to fetch. A request is a path on the console's local server, below
/// `/api/v1/proofs/`.
#[derive(Clone, Default)]
pub struct PageSource(Arc<Mutex<Mailbox>>);

impl PageSource {
    fn mailbox<T>(&self, change: impl FnOnce(&mut Mailbox) -> T) -> T {
        change(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Takes the requests that were queued since the last call, each with its id.
    pub fn needs(&self) -> Vec<(u32, String)> {
        self.mailbox(|mailbox| std::mem::take(&mut mailbox.needs))
    }

    /// Delivers the response to a request, and wakes the future that waits for it.
    pub fn answer(&self, id: u32, answer: Result<Vec<u8>, String>) {
        let waiting = self.mailbox(|mailbox| {
            mailbox.answers.insert(id, answer);
            mailbox.waiting.remove(&id)
        });
        if let Some(waker) = waiting {
            waker.wake();
        }
    }

    /// Queues a request and waits for the response. Returns the response's parts, each of which is prefixed
    /// by its length (u32, little-endian).
    async fn ask(&self, path: String) -> Result<Vec<Bytes>, Failure> {
        let id = self.mailbox(|mailbox| {
            mailbox.last += 1;
            mailbox.needs.push((mailbox.last, path));
            mailbox.last
        });
        let answer = poll_fn(|context| {
            self.mailbox(|mailbox| match mailbox.answers.remove(&id) {
                Some(answer) => Poll::Ready(answer),
                None => {
                    mailbox.waiting.insert(id, context.waker().clone());
                    Poll::Pending
                }
            })
        });
        let mut rest = Bytes::from(answer.await.map_err(Failure::NoAnswer)?);
        let mut parts = Vec::new();
        while let Some((length, _)) = rest.split_first_chunk::<4>() {
            let length = u32::from_le_bytes(*length) as usize;
            let end = length
                .checked_add(4)
                .filter(|end| *end <= rest.len())
                .ok_or_else(|| Failure::NoAnswer("the answer is cut off".to_owned()))?;
            parts.push(rest.split_to(end).slice(4..));
        }
        Ok(parts)
    }

    async fn one(&self, path: String) -> Result<Bytes, Failure> {
        let mut parts = self.ask(path).await?.into_iter();
        parts
            .next()
            .ok_or_else(|| Failure::NoAnswer("the answer is empty".to_owned()))
    }
}

impl Source for PageSource {
    type Error = Failure;

    // This can be high, because the browser combines many small log pages into one HTTP request.
    const SMALL_PAGES_AT_ONCE: usize = 192;

    async fn block(&self, height: u64) -> Result<SentBlock, Failure> {
        let mut parts = self.ask(format!("block?height={height}")).await?.into_iter();
        match (parts.next(), parts.next()) {
            (Some(block), Some(finality)) => Ok(SentBlock { block, finality }),
            _ => Err(Failure::NoAnswer(format!("there is no block {height}"))),
        }
    }

    async fn receipt(&self, id: &Digest) -> Result<Bytes, Failure> {
        self.one(format!("receipt?transaction={id}")).await
    }

    async fn transaction_id(&self, digits: &str) -> Result<Option<Digest>, Failure> {
        let parts = self.ask(format!("transaction?transaction={digits}")).await?;
        Ok(parts.first().and_then(|id| id.first_chunk().copied()).map(Digest))
    }

    async fn log_page(&self, chaincode: &str, log: &[u8], from: u64, limit: u32) -> Result<Bytes, Failure> {
        let (chaincode, log) = (hex::encode(chaincode), hex::encode(log));
        let path = format!("logs?pages={chaincode}.{log}.{from}.{limit}");
        self.one(path).await
    }

    async fn state_value(&self, key: &StateKey) -> Result<Bytes, Failure> {
        self.one(format!("state?key={}", hex::encode(key.as_bytes())))
            .await
    }

    async fn config_changes(&self, after: u64, epoch: u64) -> Result<Vec<Bytes>, Failure> {
        self.ask(format!("changes?after={after}&epoch={epoch}")).await
    }

    async fn ancestry(&self, heights: &[Heights]) -> Result<Bytes, Failure> {
        let ranges = heights
            .iter()
            .map(|range| format!("{}-{}", range.from, range.count));
        let ranges: Vec<String> = ranges.collect();
        self.one(format!("ancestry?ranges={}", ranges.join(","))).await
    }

    async fn evidence(&self) -> Result<Vec<Bytes>, Failure> {
        self.ask("evidence".to_owned()).await
    }

    async fn pause(&self) {
        // The page answers this request after a short delay.
        let _ = self.ask("pause".to_owned()).await;
    }
}
