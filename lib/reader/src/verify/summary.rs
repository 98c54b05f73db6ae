//! Reads a log once, and later only what was appended since.

use super::source::Source;
use super::unproven::Unproven;
use super::verifier::{LogRead, Verifier};
use crate::read_limit::ENTRY_BYTES;
use borsh::{BorshDeserialize, BorshSerialize};
use e2l_ledger::proof::{FinalHeader, PageEntry};
use e2l_ledger::{Domain, LogEntry, LogHead};

/// A summary of so many bytes is kept, however few entries its log has.
const LARGE: u64 = 128 << 10;

/// A cache for what was verified. Its content is trusted, and may be gone the next time.
pub trait Shelf: Sync {
    /// What was kept under a name, unchanged.
    fn get(&self, name: &str) -> Option<Vec<u8>>;
    /// Keeps it.
    fn put(&self, name: &str, content: &[u8]);
}

/// What a reader keeps of a log.
pub trait Summary: Default + BorshSerialize + BorshDeserialize {
    /// Name and version on the shelf. Raise the version when the encoding or the meaning changes.
    const NAME: &str;
    /// Logs with fewer entries are kept only if they are [`LARGE`].
    const SHORTEST: u64 = 1;

    /// Takes the log's next entry. Returns by how many bytes of memory the summary has grown.
    fn push(&mut self, entry: PageEntry) -> Result<u64, Unproven>;
}

/// A summary of a log's first entries.
#[derive(Default, BorshSerialize, BorshDeserialize)]
struct Partial<T> {
    summary: T,
    /// Bytes of memory that it takes.
    size: u64,
    /// The head that those entries make.
    head: LogHead,
}

impl<S: Source> Verifier<S> {
    /// As [`log`](Self::log), but asks only for the entries that the shelf lacks. The result has no `proofs`.
    ///
    /// # Errors
    /// There is no answer, it is not proven, or it exceeds the read limit.
    pub async fn cached_log(
        &self,
        chaincode: &str,
        log: &[u8],
        shelf: Option<&dyn Shelf>,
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

    /// Brings the shelf's summary of a log up to date, and returns it with the log's head as of a block. The last page proves that the
    /// log still begins with the kept entries.
    pub async fn summary<T: Summary>(
        &self,
        chaincode: &str,
        log: &[u8],
        shelf: Option<&dyn Shelf>,
    ) -> Result<(T, LogHead, FinalHeader), S::Error> {
        let name = format!("{}-{}", T::NAME, Domain::Value.hash(log));
        let kept = shelf.and_then(|shelf| borsh::from_slice::<Partial<T>>(&shelf.get(&name)?).ok());
        let kept_head = kept.as_ref().map(|kept| kept.head.clone());
        // The peer may be behind what was kept. Reading from the start tells that from a lie.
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

/// Whether `wanted` names this member as `actor/name`, or its actor.
pub fn is_sender(wanted: &str, actor: &str, name: &str) -> bool {
    wanted == actor || wanted.split_once('/') == Some((actor, name))
}

/// All entries of a log.
#[derive(Default, BorshSerialize, BorshDeserialize)]
struct Entries(Vec<PageEntry>);

impl Summary for Entries {
    const NAME: &str = "entries-1";
    // A short log comes with the one page that is needed in any case.
    const SHORTEST: u64 = 64;

    fn push(&mut self, entry: PageEntry) -> Result<u64, Unproven> {
        let size = ENTRY_BYTES + entry.value.len() as u64;
        self.0.push(entry);
        Ok(size)
    }
}
