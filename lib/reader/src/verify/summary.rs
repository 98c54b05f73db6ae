//! Reads a log once, and later only what was appended since.

use super::source::Source;
use super::unproven::Unproven;
use super::verifier::{LogRead, Verifier};
use crate::budget::{Budget, Costs, ENTRY, ReadLimit};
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
pub(crate) trait Summary: Default + BorshSerialize + BorshDeserialize {
    /// Name and version on the shelf. Raise the version when the encoding or the meaning changes.
    const NAME: &str;
    /// Logs with fewer entries are kept only if they are [`LARGE`].
    const SHORTEST: u64 = 1;

    /// Takes the log's entry at a position. Returns by how many bytes of memory the summary has grown.
    fn push(&mut self, position: u64, entry: PageEntry) -> Result<u64, Unproven>;
    /// Drops what was kept of an actor's entries.
    fn forget(&mut self, actor: &str);
}

/// Whose entries a summary takes.
#[derive(Clone, Copy)]
pub(crate) struct Selection<'a> {
    /// An actor, or a member as `actor/name`. Entries of other senders are verified and dropped.
    pub sent_by: Option<&'a str>,
    /// An actor that reaches its limit is dropped from the summary.
    pub limit: &'a ReadLimit,
}

/// A summary with what each actor's entries take in it.
#[derive(Default, BorshSerialize, BorshDeserialize)]
pub(crate) struct Bounded<T> {
    pub summary: T,
    /// An actor whose costs have reached its limit is no longer in the summary.
    pub costs: Costs,
    /// Whether the limit has dropped any entry.
    is_cut: bool,
}

impl<T: Summary> Bounded<T> {
    /// Takes the entries of a page that begins at position `from`.
    pub fn push(&mut self, from: u64, entries: Vec<PageEntry>, of: Selection<'_>) -> Result<(), Unproven> {
        for (entry, position) in entries.into_iter().zip(from..) {
            let sender = entry.provenance.sender.clone();
            let (actor, limit) = (&sender.actor, of.limit.of(&sender.actor));
            let is_wanted = of
                .sent_by
                .is_none_or(|wanted| is_sender(wanted, actor, &sender.name));
            if !is_wanted {
                continue;
            }
            if self.costs.of(actor) >= limit {
                self.is_cut = true;
                continue;
            }
            let grown = self.summary.push(position, entry)?;
            if self.costs.add(actor, grown) >= limit {
                self.summary.forget(actor);
                self.is_cut = true;
            }
        }
        Ok(())
    }

    /// Drops the actors that have reached a limit. That may be lower than the limit that the summary was made with.
    fn cut_to(mut self, limit: &ReadLimit) -> Self {
        for (actor, _) in self
            .costs
            .iter()
            .filter(|(actor, bytes)| *bytes >= limit.of(actor))
        {
            self.summary.forget(actor);
            self.is_cut = true;
        }
        self
    }

    /// Tells the budget who has reached the limit here, and drops every actor that the budget leaves out.
    pub fn fit_into(&mut self, budget: &Budget) {
        for (actor, bytes) in self.costs.iter() {
            if budget.check(actor, bytes).is_err() || !budget.admits(actor) {
                self.summary.forget(actor);
            }
        }
    }
}

/// A summary of all entries of a log as of a block, and the head that these entries make.
type Summarised<T> = (Bounded<T>, LogHead, FinalHeader);

impl<S: Source> Verifier<S> {
    /// As [`log`](Self::log), but asks only for the entries that the shelf lacks. The result has no `proofs`.
    ///
    /// Also returns whether the result has all entries. It lacks those of actors that the budget leaves out. An actor whose entries in this log reach its limit becomes one of
    /// them. Nothing is charged: that is for the caller who keeps the entries.
    ///
    /// # Errors
    /// There is no answer, or it is not proven.
    pub async fn cached_log(
        &self,
        chaincode: &str,
        log: &[u8],
        budget: &Budget,
        shelf: Option<&dyn Shelf>,
    ) -> Result<(LogRead, bool), S::Error> {
        let of = Selection {
            sent_by: None,
            limit: budget.limit(),
        };
        let (mut read, head, block) = self.summary::<Entries>(chaincode, log, of, shelf).await?;
        read.fit_into(budget);
        let is_whole = read.summary.0.len() as u64 >= head.length;
        let entries = read.summary.0.into_iter();
        let entries = entries.map(|(position, PageEntry { provenance, value })| LogEntry {
            position,
            provenance,
            value,
        });
        let read = LogRead {
            entries: entries.collect(),
            block,
            proofs: Vec::new(),
        };
        Ok((read, is_whole))
    }

    /// Brings the shelf's summary of a log up to date. The last page proves that the log still begins with the kept entries.
    pub(crate) async fn summary<T: Summary>(
        &self,
        chaincode: &str,
        log: &[u8],
        of: Selection<'_>,
        shelf: Option<&dyn Shelf>,
    ) -> Result<Summarised<T>, S::Error> {
        // A complete summary is cached under one name for all limits. If an actor was left out, the name includes the limit.
        let name = |is_cut: bool| {
            let subject = format!(
                "{}\n{:?}\n{:?}",
                log.escape_ascii(),
                of.sent_by,
                is_cut.then_some(of.limit)
            );
            format!("{}-{}", T::NAME, Domain::Value.hash(subject.as_bytes()))
        };
        let load = |is_cut| borsh::from_slice::<(Bounded<T>, LogHead)>(&shelf?.get(&name(is_cut))?).ok();
        let kept = load(true).or_else(|| load(false));
        let kept_as = kept.as_ref().map(|(kept, head)| (kept.is_cut, head.clone()));
        let kept = kept.map(|(kept, head)| (kept.cut_to(of.limit), head));
        // The peer may be behind what was kept. Reading from the start tells that from a lie.
        let continued = match kept {
            Some(kept) => self.read_on(chaincode, log, of, kept).await.ok(),
            None => None,
        };
        let (summary, head, block) = match continued {
            Some(read) => read,
            None => self.read_on(chaincode, log, of, Default::default()).await?,
        };
        let is_new = kept_as != Some((summary.is_cut, head.clone()));
        let is_large = summary.costs.iter().any(|(_, bytes)| bytes >= LARGE);
        if let Some(shelf) = shelf.filter(|_| is_new && (is_large || head.length >= T::SHORTEST))
            && let Ok(bytes) = borsh::to_vec(&(&summary, &head))
        {
            shelf.put(&name(summary.is_cut), &bytes);
        }
        Ok((summary, head, block))
    }

    async fn read_on<T: Summary>(
        &self,
        chaincode: &str,
        log: &[u8],
        of: Selection<'_>,
        (mut summary, head): (Bounded<T>, LogHead),
    ) -> Result<Summarised<T>, S::Error> {
        let (mut pages, mut block) = (self.log_pages(chaincode, log).after(head), None);
        while let Some(page) = pages.next().await? {
            summary.push(page.proof.from, page.proof.entries, of)?;
            block = Some(page.block);
        }
        let block = block.ok_or_else(|| Unproven::OtherSubject("no page of the list".to_owned()))?;
        Ok((summary, pages.head().clone(), block))
    }
}

/// Whether `wanted` names this member as `actor/name`, or its actor.
pub(crate) fn is_sender(wanted: &str, actor: &str, name: &str) -> bool {
    wanted == actor || wanted.split_once('/') == Some((actor, name))
}

/// All entries of a log, each with its position.
#[derive(Default, BorshSerialize, BorshDeserialize)]
struct Entries(Vec<(u64, PageEntry)>);

impl Summary for Entries {
    const NAME: &str = "entries-1";
    // A short log comes with the one page that is needed in any case.
    const SHORTEST: u64 = 64;

    fn push(&mut self, position: u64, entry: PageEntry) -> Result<u64, Unproven> {
        let size = ENTRY + entry.value.len() as u64;
        self.0.push((position, entry));
        Ok(size)
    }

    fn forget(&mut self, actor: &str) {
        self.0.retain(|(_, entry)| entry.provenance.sender.actor != actor);
    }
}
