//! Reads whole logs of the events contract, with or without verification.

use crate::error::{CliError, CliResult};
use crate::files::shelf::CacheShelf;
use crate::session::Session;
use e2l_client::{LedgerClient, Verifier, VerifyError};
use e2l_ledger::LogEntry;
use e2l_ledger::event::logs::Recording;
use e2l_ledger::proof::{FinalHeader, LogPageProof};
use e2l_reader::{EventRecord, LogRead, MemoryUse, SHORT_LOGS_AT_ONCE, VerifiedCache, decoded_size};
use e2l_usage::{Gatherer, SwarmLog};
use std::sync::Arc;

/// A reader of one contract's logs, with a cache and a read limit.
#[derive(Clone)]
pub struct Reader<'a> {
    session: &'a Session,
    chaincode: String,
    verify: bool,
    shelf: Option<CacheShelf>,
    /// The total memory of the histories returned so far.
    memory: Arc<MemoryUse>,
    keeps_proofs: bool,
}

/// All entries of a log.
pub struct WholeLog {
    /// The entries, in order.
    pub entries: Vec<LogEntry>,
    /// The height as of which the entries are complete.
    pub height: u64,
    /// Time of that block, nanoseconds since the Unix epoch.
    pub time_nano: i64,
    /// The proof of completeness; `None` without verification.
    pub proof: Option<LogProof>,
}

/// The proof that a log's entries are complete.
pub struct LogProof {
    /// The final block as of which the entries are complete.
    pub block: FinalHeader,
    /// The proof of each page. Empty unless [`Reader::with_all_proofs`] was called.
    pub pages: Vec<LogPageProof>,
}

/// The events of one container, service or collector, as one collector or actor has recorded them.
pub struct History {
    /// The name of the history's log.
    pub log: Vec<u8>,
    /// The events, in order.
    pub events: Vec<EventRecord>,
    /// The height as of which the events are complete.
    pub height: u64,
    /// Time of that block, nanoseconds since the Unix epoch.
    pub time_nano: i64,
    /// The proof of completeness; `None` without verification.
    pub proof: Option<LogProof>,
}

impl History {
    /// Returns the actor or collector that recorded this history.
    pub fn recorder(&self) -> String {
        Recording::of_log(&self.log).map_or_else(String::new, Recording::recorder)
    }
}

impl<'a> Reader<'a> {
    /// Creates a reader. Without `verify`, the peer's answers are trusted and not cached.
    pub fn new(session: &'a Session, chaincode: &str, verify: bool) -> Self {
        Self {
            session,
            chaincode: chaincode.to_owned(),
            verify,
            shelf: verify.then(|| CacheShelf::new(&session.network(), chaincode)),
            memory: Arc::new(MemoryUse::within(session.read_limit())),
            keeps_proofs: false,
        }
    }

    /// Reads whole logs from the peer and not from the cache, so that the results have the proofs of all pages.
    pub fn with_all_proofs(self) -> Self {
        Self {
            shelf: None,
            keeps_proofs: true,
            ..self
        }
    }

    /// Calls `read` with a [`Gatherer`] that uses the cache.
    ///
    /// # Errors
    /// `read` fails, or the checkpoint cannot be read.
    pub async fn gather<T>(
        &self,
        read: impl AsyncFnOnce(Gatherer<'_, LedgerClient>) -> Result<T, VerifyError>,
    ) -> CliResult<T> {
        let verifier = self.verifier()?;
        Ok(read(Gatherer::new(&verifier, &self.chaincode, self.shelf())).await?)
    }

    /// Returns the cache of verified data, if this reader uses one.
    pub fn shelf(&self) -> Option<&dyn VerifiedCache> {
        self.shelf.as_ref().map(|shelf| shelf as &dyn VerifiedCache)
    }

    async fn read(&self, log: &[u8]) -> CliResult<LogRead> {
        let verifier = self.verifier()?;
        let read = verifier.cached_log(&self.chaincode, log, self.shelf()).await?;
        if !self.keeps_proofs {
            return Ok(read);
        }
        // The first read has shown that the log fits the read limit. Read the log again, this time keeping
        // all proofs.
        drop(read);
        Ok(verifier.log(&self.chaincode, log).await?)
    }

    /// Returns the session through which the reader reads.
    pub fn session(&self) -> &'a Session {
        self.session
    }

    /// Whether the reader verifies the peer's answers.
    pub fn verifies(&self) -> bool {
        self.verify
    }

    /// Reads all entries of a log.
    ///
    /// # Errors
    /// No peer answers; what it answers is incomplete, or not proven.
    pub async fn log(&self, log: &[u8]) -> CliResult<WholeLog> {
        Ok(self.whole(self.read(log).await?))
    }

    fn whole(&self, read: LogRead) -> WholeLog {
        WholeLog {
            entries: read.entries,
            height: read.block.header.height,
            time_nano: read.block.header.time_nano,
            proof: self.verify.then_some(LogProof {
                block: read.block,
                pages: read.proofs,
            }),
        }
    }

    /// Returns the session's verifier, or one that trusts the peer if this reader does not verify.
    ///
    /// # Errors
    /// The checkpoint cannot be read.
    pub fn verifier(&self) -> CliResult<Verifier> {
        match self.verify {
            true => self.session.verifier(),
            false => Ok(self.session.believer()),
        }
    }

    /// Reads these logs in batches, for checking containers' claims to be Swarm tasks. Only short logs are
    /// read; the result has `None` for each long one.
    ///
    /// # Errors
    /// As for [`Reader::log`].
    pub async fn short_swarm_logs(&self, logs: &[Vec<u8>]) -> CliResult<Vec<Option<SwarmLog>>> {
        let read = self.verifier()?.short_logs(&self.chaincode, logs).await?;
        Ok(read.into_iter().map(|read| SwarmLog::of(read?)).collect())
    }

    /// Reads the part of a log that is needed to check containers' claims to be Swarm tasks.
    ///
    /// # Errors
    /// As for [`Reader::history`].
    pub async fn swarm_log(&self, log: &[u8]) -> CliResult<SwarmLog> {
        Ok(SwarmLog::read(&self.verifier()?, &self.chaincode, log, self.shelf()).await?)
    }

    /// Reads a log and decodes its events. All histories that one reader returns share the read limit.
    ///
    /// # Errors
    /// As for [`Reader::log`], or an entry is not an event.
    pub async fn history(&self, log: &[u8]) -> CliResult<History> {
        self.decoded(log, self.read(log).await?)
    }

    /// Reads many logs like [`Reader::history`], the short ones with few requests, and passes each to `each`.
    ///
    /// # Errors
    /// As for [`Reader::history`].
    pub async fn histories(&self, logs: &[Vec<u8>], mut each: impl FnMut(History)) -> CliResult<()> {
        let (verifier, mut done) = (self.verifier()?, 0);
        for some in logs.chunks(SHORT_LOGS_AT_ONCE) {
            for (log, short) in some.iter().zip(verifier.short_logs(&self.chaincode, some).await?) {
                each(match short {
                    Some(read) => self.decoded(log, read)?,
                    None => self.history(log).await?,
                });
                done += 1;
                verifier.progress("container", done, logs.len() as u64);
            }
        }
        Ok(())
    }

    fn decoded(&self, log: &[u8], read: LogRead) -> CliResult<History> {
        let sizes = read
            .entries
            .iter()
            .map(|entry| entry.value.len() as u64 + decoded_size(&entry.value));
        self.memory.charge(sizes.sum())?;
        let events = read.events(self.session.anchor());
        let whole = self.whole(read);
        Ok(History {
            log: log.to_vec(),
            events: events.map_err(|why| {
                CliError::usage(
                    format!("{} holds an entry that is not an event: {why}", name(log)),
                    "name the events contract with --chaincode",
                )
            })?,
            height: whole.height,
            time_nano: whole.time_nano,
            proof: whole.proof,
        })
    }
}

fn name(log: &[u8]) -> String {
    crate::output::sanitise(&String::from_utf8_lossy(log)).into_owned()
}
