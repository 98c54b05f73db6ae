//! Caches a value that is computed from a log (a [`Summary`]), so that a later read fetches only the new
//! entries.

use super::source::Source;
use super::verifier::{LogRead, Verifier};
use crate::read_limit::ENTRY_BYTES;
use crate::unproven::Unproven;
use borsh::{BorshDeserialize, BorshSerialize};
use e2l_ledger::proof::{FinalHeader, PageEntry};
use e2l_ledger::{Domain, LogEntry, LogHead};

/// A [`Summary`] of at least this many bytes is cached, however few entries its log has.
const LARGE: u64 = 128 << 10;

/// A cache of verified data, by name. Its content is trusted without verification. It may drop any entry at
/// any time.
pub trait VerifiedCache: Sync {
    /// Returns exactly the bytes that were stored under `name`, if they are still cached.
    fn get(&self, name: &str) -> Option<Vec<u8>>;
    /// Stores `content` under `name`, replacing earlier content.
    fn put(&self, name: &str, content: &[u8]);
}

/// A value that is computed from a log entry by entry, and can be cached and continued later.
pub trait Summary: Default + BorshSerialize + BorshDeserialize {
    /// The prefix of the cache keys, with a version. Raise the version when the encoding or the meaning
    /// changes.
    const NAME: &str;
    /// Minimum number of log entries for which a summary is cached. Summaries of 128 KiB or more are always
    /// cached.
    const SHORTEST: u64 = 1;

    /// Adds the log's next entry. Returns the growth of the summary's memory, in bytes.
    fn push(&mut self, entry: PageEntry) -> Result<u64, Unproven>;
}

/// A summary of a log's first entries.
#[derive(Default, BorshSerialize, BorshDeserialize)]
struct Partial<T> {
    summary: T,
    /// The summary's estimated memory, in bytes.
    size: u64,
    /// The commitment to the summarised entries.
    head: LogHead,
}

impl<S: Source> Verifier<S> {
    /// Reads a whole log like [`log`](Self::log), but fetches only the entries that the cache lacks. The
    /// result has no `proofs`.
    ///
    /// # Errors
    /// The source does not answer, its proof is invalid, or the read limit is exceeded.
    pub async fn cached_log(
        &self,
        chaincode: &str,
        log: &[u8],
        shelf: Option<&dyn VerifiedCache>,
    ) -> Result<LogRead, S::Error> {
        let (Entries(entries), _, block) = self.summary(chaincode, log, shelf).await?;
        let entries = entries.into_iter().zip(0..);
        let entries = entries.map(|(PageEntry { provenance, value }, position)| LogEntry {
            position,
            provenance,
            value,
        });
        Ok(LogRead {
            entries: entries.collect(),
            block,
            proofs: Vec::new(),
        })
    }

    /// Brings the cached summary of a log up to date. Returns the summary, the log's [`LogHead`], and the
    /// block that proves that head. The read also proves that the log still begins with the entries that were
    /// summarised before.
    pub async fn summary<T: Summary>(
        &self,
        chaincode: &str,
        log: &[u8],
        shelf: Option<&dyn VerifiedCache>,
    ) -> Result<(T, LogHead, FinalHeader), S::Error> {
        let name = format!("{}-{}", T::NAME, Domain::Value.hash(log));
        let kept = shelf.and_then(|shelf| borsh::from_slice::<Partial<T>>(&shelf.get(&name)?).ok());
        let kept_head = kept.as_ref().map(|kept| kept.head.clone());
        // If continuing from the cache fails, the peer may be lying, or merely be behind the cache. So read
        // again from the start, which succeeds with an honest peer.
        let continued = match kept {
            Some(kept) => self.read_on(chaincode, log, kept).await.ok(),
            None => None,
        };
        let (read, block) = match continued {
            Some(read) => read,
            None => self.read_on(chaincode, log, Partial::default()).await?,
        };
        let is_worth_keeping = read.size >= LARGE || read.head.length >= T::SHORTEST;
        if let Some(shelf) = shelf.filter(|_| is_worth_keeping && kept_head.as_ref() != Some(&read.head))
            && let Ok(bytes) = borsh::to_vec(&read)
        {
            shelf.put(&name, &bytes);
        }
        Ok((read.summary, read.head, block))
    }

    async fn read_on<T: Summary>(
        &self,
        chaincode: &str,
        log: &[u8],
        mut read: Partial<T>,
    ) -> Result<(Partial<T>, FinalHeader), S::Error> {
        let (mut pages, mut block) = (self.log_pages(chaincode, log).after(read.head), None);
        let memory = self.memory();
        memory.charge(read.size)?;
        while let Some(page) = pages.next().await? {
            for entry in page.proof.entries {
                let grown = read.summary.push(entry)?;
                read.size += grown;
                memory.charge(grown)?;
            }
            block = Some(page.block);
        }
        let block = block.ok_or_else(|| Unproven::OtherSubject("no page of the list".to_owned()))?;
        read.head = pages.head().clone();
        Ok((read, block))
    }
}

/// The trivial summary, which keeps all entries of a log.
#[derive(Default, BorshSerialize, BorshDeserialize)]
struct Entries(Vec<PageEntry>);

impl Summary for Entries {
    const NAME: &str = "entries-1";
    // Caching a short log saves nothing: one request is always needed, and it returns the whole log.
    const SHORTEST: u64 = 64;

    fn push(&mut self, entry: PageEntry) -> Result<u64, Unproven> {
        let size = ENTRY_BYTES + entry.value.len() as u64;
        self.0.push(entry);
        Ok(size)
    }
}
