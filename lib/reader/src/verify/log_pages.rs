//! Reads a whole log in pages. A page is a range of consecutive entries, with its proof.

use super::source::Source;
use super::verifier::{LogRead, Verifier};
use crate::unproven::Unproven;
use e2l_ledger::proof::{FinalHeader, LogPage, LogPageProof};
use e2l_ledger::{Digest, LogHead};

/// Maximum attempts to fetch a page that is at least as new as the previous page.
const TRIES: u32 = 5;

/// Reads a log from its first entry to its last, one [`Page`] at a time. Each page has its own proof. The
/// [`LogHead`] in the last page commits to all entries.
pub struct LogPages<'a, S> {
    verifier: &'a Verifier<S>,
    chaincode: &'a str,
    log: &'a [u8],
    /// The commitment to the entries received so far.
    found: LogHead,
    /// Height of the block that the latest page was proven against.
    newest: u64,
    is_whole: bool,
}

/// A verified page of consecutive log entries.
#[derive(Debug, Clone)]
pub struct Page {
    /// The entries with their proof. There are no entries if the log is empty.
    pub proof: LogPageProof,
    /// The final block that the page is proven against.
    pub block: FinalHeader,
}

impl<'a, S: Source> LogPages<'a, S> {
    fn new(verifier: &'a Verifier<S>, chaincode: &'a str, log: &'a [u8]) -> Self {
        Self {
            verifier,
            chaincode,
            log,
            found: LogHead::default(),
            newest: 0,
            is_whole: false,
        }
    }

    /// Skips the log's first entries, which the caller already has. `head` is the commitment to those
    /// entries.
    pub fn after(self, head: LogHead) -> Self {
        Self { found: head, ..self }
    }

    /// Returns the commitment to the entries received so far.
    pub fn head(&self) -> &LogHead {
        &self.found
    }

    /// Fetches and verifies the next page; `None` after the last one. The pages are proven to form one
    /// complete log only once `None` is returned.
    ///
    /// # Errors
    /// The source does not answer, or its proof is invalid.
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
            // The pages may have been proven at different blocks. To show that they form one log, compare the
            // commitment to all received entries with the proven one in the last page.
            if self.found != *head && !self.verifier.believes() {
                let other = "pages that do not form one log".to_owned();
                return Err(Unproven::OtherSubject(other).into());
            }
            self.verifier.check_not_behind(page.block.header.height)?;
            self.verifier.is_of_chain(&page.block).await?;
            self.is_whole = true;
        }
        Ok(Some(Page {
            proof,
            block: page.block,
        }))
    }

    /// Fetches the next page, and retries while it is proven against an older block than the previous page.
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
            // The page is too old. After a failover, the new peer may still be catching up, so retry.
            if tries == TRIES {
                let newest = self.newest;
                return Err(Unproven::Older { shown, newest }.into());
            }
            tries += 1;
            self.verifier.source().pause().await;
        }
    }
}

/// Appends entry digests to a [`LogHead`]. This is a separate, non-generic function for speed: generic code
/// is compiled in the calling crate, and `e2l-cli` is less optimised.
fn append(head: &mut LogHead, entries: &[Digest]) {
    for entry in entries {
        head.append(*entry);
    }
}

impl<S: Source> Verifier<S> {
    /// Reads all entries of a contract's log, complete as of one final block.
    ///
    /// # Errors
    /// The source does not answer, or does not prove that the log is complete.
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

    /// Reads a log page by page, for logs that are too long to hold in memory.
    pub fn log_pages<'a>(&'a self, chaincode: &'a str, log: &'a [u8]) -> LogPages<'a, S> {
        LogPages::new(self, chaincode, log)
    }
}
