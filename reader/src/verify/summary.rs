//! Reads a log once, and later only what was appended since.

use super::source::Source;
use super::unproven::Unproven;
use super::verifier::{LogRead, Verifier};
use borsh::BorshDeserialize;
use e2l_ledger::proof::{FinalHeader, PageEntry};
use e2l_ledger::{Domain, LogEntry, LogHead};

/// A cache for what was verified. Its content is trusted, and may be gone the next time.
pub trait Shelf: Sync {
    /// What was kept under a name, unchanged.
    fn get(&self, name: &str) -> Option<Vec<u8>>;
    /// Keeps it.
    fn put(&self, name: &str, content: &[u8]);
}

/// What a reader keeps of a log.
pub(crate) trait Summary: Default {
    /// Name and version on the shelf. Raise the version when the encoding or the meaning changes.
    const NAME: &str;
    /// Logs with fewer entries are not kept.
    const SHORTEST: u64 = 1;

    /// Takes the next entries of the log.
    fn push(&mut self, entries: Vec<PageEntry>) -> Result<(), Unproven>;
    /// Reads what [`write`](Self::write) has written; `None` for something else.
    fn read(bytes: &[u8]) -> Option<Self>;
    /// Appends its encoding.
    fn write(&self, out: &mut Vec<u8>) -> std::io::Result<()>;
}

/// A summary of all entries of a log as of a block, and the head that these entries make.
type Summarised<T> = (T, LogHead, FinalHeader);

impl<S: Source> Verifier<S> {
    /// As [`log`](Self::log), but asks only for the entries that the shelf lacks. The result has no `proofs`.
    ///
    /// # Errors
    /// There is no answer, or it is not proven.
    pub async fn cached_log(
        &self,
        chaincode: &str,
        log: &[u8],
        shelf: Option<&dyn Shelf>,
    ) -> Result<LogRead, S::Error> {
        let (Entries(entries), _, block) = self.summary(chaincode, log, None, shelf).await?;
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

    /// Brings the shelf's summary of a log up to date. The last page proves that the log still begins with the kept entries.
    ///
    /// `sent_by` names an actor, or a member as `actor/name`. Entries of other senders are then verified and dropped, so they take no memory.
    pub(crate) async fn summary<T: Summary>(
        &self,
        chaincode: &str,
        log: &[u8],
        sent_by: Option<&str>,
        shelf: Option<&dyn Shelf>,
    ) -> Result<Summarised<T>, S::Error> {
        let subject = match sent_by {
            None => log.to_vec(),
            Some(sender) => [log, b"\0", sender.as_bytes()].concat(),
        };
        let name = format!("{}-{}", T::NAME, Domain::Value.hash(&subject));
        let kept = shelf.and_then(|shelf| decode::<T>(&shelf.get(&name)?));
        let kept_head = kept.as_ref().map(|(_, head)| head.clone());
        // The peer may be behind what was kept. Reading from the start tells that from a lie.
        let continued = match kept {
            Some(kept) => self.read_on(chaincode, log, sent_by, kept).await.ok(),
            None => None,
        };
        let (summary, head, block) = match continued {
            Some(read) => read,
            None => self.read_on(chaincode, log, sent_by, Default::default()).await?,
        };
        if let Some(shelf) = shelf.filter(|_| head.length >= T::SHORTEST && kept_head.as_ref() != Some(&head))
        {
            let mut bytes = Vec::new();
            if borsh::to_writer(&mut bytes, &head).is_ok() && summary.write(&mut bytes).is_ok() {
                shelf.put(&name, &bytes);
            }
        }
        Ok((summary, head, block))
    }

    async fn read_on<T: Summary>(
        &self,
        chaincode: &str,
        log: &[u8],
        sent_by: Option<&str>,
        (mut summary, head): (T, LogHead),
    ) -> Result<Summarised<T>, S::Error> {
        let (mut pages, mut block) = (self.log_pages(chaincode, log).after(head), None);
        while let Some(page) = pages.next().await? {
            summary.push(only_sent_by(sent_by, page.proof.entries))?;
            block = Some(page.block);
        }
        let block = block.ok_or_else(|| Unproven::OtherSubject("no page of the list".to_owned()))?;
        Ok((summary, pages.head().clone(), block))
    }
}

/// The entries of the actor or member that is `wanted`; all of them if none is.
pub(crate) fn only_sent_by(wanted: Option<&str>, mut entries: Vec<PageEntry>) -> Vec<PageEntry> {
    entries.retain(|entry| {
        let sender = &entry.provenance.sender;
        wanted.is_none_or(|wanted| is_sender(wanted, &sender.actor, &sender.name))
    });
    entries
}

/// Whether `wanted` names this member as `actor/name`, or its actor.
pub(crate) fn is_sender(wanted: &str, actor: &str, name: &str) -> bool {
    wanted == actor || wanted.split_once('/') == Some((actor, name))
}

fn decode<T: Summary>(mut bytes: &[u8]) -> Option<(T, LogHead)> {
    let head = LogHead::deserialize(&mut bytes).ok()?;
    Some((T::read(bytes)?, head))
}

/// The whole log.
#[derive(Default)]
struct Entries(Vec<PageEntry>);

impl Summary for Entries {
    const NAME: &str = "entries-1";
    // A short log comes with the one page that is needed in any case.
    const SHORTEST: u64 = 64;

    fn push(&mut self, entries: Vec<PageEntry>) -> Result<(), Unproven> {
        self.0.extend(entries);
        Ok(())
    }

    fn read(bytes: &[u8]) -> Option<Self> {
        borsh::from_slice(bytes).ok().map(Self)
    }

    fn write(&self, out: &mut Vec<u8>) -> std::io::Result<()> {
        borsh::to_writer(out, &self.0)
    }
}
