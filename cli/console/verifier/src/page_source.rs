//! The page as a source of what is verified: it fetches what peers send.

use bytes::Bytes;
use e2l_ledger::{Digest, StateKey};
use e2l_reader::{Heights, SentBlock, Source, Unproven};
use std::collections::BTreeMap;
use std::future::poll_fn;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Poll, Waker};

/// Why something cannot be shown as verified.
#[derive(Debug, thiserror::Error)]
pub enum Failure {
    /// There is an answer, and it does not prove what it should.
    #[error(transparent)]
    Unproven(#[from] Unproven),
    /// The ledger is proven, and gives another statement than its issuer has signed.
    #[error("{0}")]
    FalseStatement(String),
    /// There is no answer.
    #[error("{0}")]
    NoAnswer(String),
}

/// What one reading needs, and what has come.
#[derive(Default)]
struct Mailbox {
    last: u32,
    needs: Vec<(u32, String)>,
    answers: BTreeMap<u32, Result<Vec<u8>, String>>,
    /// Who waits for an answer. What reads several things at once looks only at those that were woken.
    waiting: BTreeMap<u32, Waker>,
}

/// Asks the page. A need is the path of a request to the console's local server, under `/api/v1/proofs/`.
#[derive(Clone, Default)]
pub struct PageSource(Arc<Mutex<Mailbox>>);

impl PageSource {
    fn mailbox<T>(&self, change: impl FnOnce(&mut Mailbox) -> T) -> T {
        change(&mut self.0.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// What is to be fetched since the last call.
    pub fn needs(&self) -> Vec<(u32, String)> {
        self.mailbox(|mailbox| std::mem::take(&mut mailbox.needs))
    }

    /// Takes an answer.
    pub fn answer(&self, id: u32, answer: Result<Vec<u8>, String>) {
        let waiting = self.mailbox(|mailbox| {
            mailbox.answers.insert(id, answer);
            mailbox.waiting.remove(&id)
        });
        if let Some(waker) = waiting {
            waker.wake();
        }
    }

    /// Asks for something and waits until the page has it. An answer has parts, each after its length (u32, little-endian).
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

    /// The transaction whose id begins with these hexadecimal digits, by the peer's word.
    pub async fn transaction(&self, digits: &str) -> Result<Option<Digest>, Failure> {
        let parts = self.ask(format!("transaction?transaction={digits}")).await?;
        Ok(parts.first().and_then(|id| id.first_chunk().copied()).map(Digest))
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

    // The page fetches many of them with one request.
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
        // The page waits a moment before it answers.
        let _ = self.ask("pause".to_owned()).await;
    }
}
