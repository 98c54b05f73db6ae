//! A log, page after page.

use super::source::Source;
use super::unproven::Unproven;
use super::verifier::Verifier;
use e2l_ledger::proof::{FinalHeader, LogPage, LogPageProof};
use e2l_ledger::{Digest, LogHead};

/// How often a page is asked for again when it comes as of an older height than the one before.
const TRIES: u32 = 5;

/// Reads a log from its first entry to its last. Each page is proven by itself, and the last one commits to all of them together.
pub struct LogPages<'a, S> {
    verifier: &'a Verifier<S>,
    chaincode: &'a str,
    log: &'a [u8],
    /// Of the entries that have come.
    found: LogHead,
    /// Height as of which the newest page came.
    newest: u64,
    is_whole: bool,
}

/// Entries that follow each other.
#[derive(Debug, Clone)]
pub struct Page {
    /// The entries with their proof; none where the log is empty.
    pub proof: LogPageProof,
    /// The block as of which they are these.
    pub block: FinalHeader,
}

impl<'a, S: Source> LogPages<'a, S> {
    pub(super) fn new(verifier: &'a Verifier<S>, chaincode: &'a str, log: &'a [u8]) -> Self {
        Self {
            verifier,
            chaincode,
            log,
            found: LogHead::default(),
            newest: 0,
            is_whole: false,
        }
    }

    /// Begins after the entries that the caller has already. `head` is the head of the log that they make.
    pub fn after(self, head: LogHead) -> Self {
        Self { found: head, ..self }
    }

    /// What has come so far.
    pub fn head(&self) -> &LogHead {
        &self.found
    }

    /// The next page; `None` after the last. Only then are the pages proven to be all that there is, and one list.
    ///
    /// # Errors
    /// There is no answer, or what it says is not proven.
    pub async fn next(&mut self) -> Result<Option<Page>, S::Error> {
        if self.is_whole {
            return Ok(None);
        }
        let (proof, page) = self.page().await?;
        let (length, head) = (proof.head.length, &proof.head);
        if page.digests.is_empty() && self.found.length < length {
            let left = length - self.found.length;
            let other = format!("nothing, with {left} of {length} entries still to come");
            return Err(Unproven::OtherSubject(other).into());
        }
        append(&mut self.found, &page.digests);
        if self.found.length >= length {
            // Earlier pages were proven as of their own blocks: this one's commits to all entries together.
            if self.found != *head && !self.verifier.believes() {
                let other = "parts of lists that are not one list".to_owned();
                return Err(Unproven::OtherSubject(other).into());
            }
            self.verifier.may_be_newest(page.block.header.height)?;
            self.verifier.is_of_chain(&page.block).await?;
            self.is_whole = true;
        }
        Ok(Some(Page {
            proof,
            block: page.block,
        }))
    }

    /// The page that follows, as of no older height than the one before.
    async fn page(&mut self) -> Result<(LogPageProof, LogPage), S::Error> {
        let mut tries = 1;
        loop {
            let (proof, page) = self
                .verifier
                .log_page(self.chaincode, self.log, self.found.length, u64::MAX)
                .await?;
            let shown = page.block.header.height;
            if shown >= self.newest && proof.head.length >= self.found.length {
                self.newest = shown;
                return Ok((proof, page));
            }
            // The peer that goes on may be another one, and behind.
            if tries == TRIES {
                let newest = self.newest;
                return Err(Unproven::Older { shown, newest }.into());
            }
            tries += 1;
            self.verifier.source().pause().await;
        }
    }
}

/// Not generic on purpose. Generic functions are compiled in the crate that calls them, and `e2l-cli` is compiled without optimisation.
fn append(head: &mut LogHead, entries: &[Digest]) {
    for entry in entries {
        head.append(*entry);
    }
}
