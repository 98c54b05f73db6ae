//! Logs of the events contract as a whole, proven or on a peer's word.

use crate::error::{CliError, CliResult};
use crate::files::shelf::CacheShelf;
use crate::reading::progress;
use crate::session::Session;
use e2l_client::{LedgerClient, Verifier, VerifyError};
use e2l_ledger::LogEntry;
use e2l_ledger::event::logs::Recording;
use e2l_ledger::proof::{FinalHeader, LogPageProof};
use e2l_reader::{EventRecord, LogRead, MemoryUse, Shelf, decoded_size};
use e2l_usage::{Gatherer, SwarmLog};
use std::sync::Arc;

/// Reads what one chaincode keeps.
#[derive(Clone)]
pub struct Reader<'a> {
    session: &'a Session,
    chaincode: String,
    verify: bool,
    shelf: Option<CacheShelf>,
    /// What the histories that it has returned take together.
    memory: Arc<MemoryUse>,
    keeps_proofs: bool,
}

/// All entries of a log.
pub struct WholeLog {
    /// The entries, in order.
    pub entries: Vec<LogEntry>,
    /// As of which height.
    pub height: u64,
    /// Time of that block, nanoseconds since the Unix epoch.
    pub time_nano: i64,
    /// `None` when the caller did without.
    pub proof: Option<LogProof>,
}

/// That these are all.
pub struct LogProof {
    /// The block as of which they are.
    pub block: FinalHeader,
    /// One for each page; empty unless [`Reader::with_all_proofs`] was asked for.
    pub pages: Vec<LogPageProof>,
}

/// What was recorded of one container, service or collector, by those who speak for it alone.
pub struct History {
    /// Name of its log.
    pub log: Vec<u8>,
    /// Its events, in order.
    pub events: Vec<EventRecord>,
    /// As of which height.
    pub height: u64,
    /// Time of that block, nanoseconds since the Unix epoch.
    pub time_nano: i64,
    /// `None` when the caller did without.
    pub proof: Option<LogProof>,
}

impl History {
    /// Who has recorded it.
    pub fn recorder(&self) -> String {
        Recording::of_log(&self.log).map_or_else(String::new, Recording::recorder)
    }
}

impl<'a> Reader<'a> {
    /// With `verify` everything is read with its proof, else on the peer's word.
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

    /// Lends out a gatherer that uses the cache and shows its progress.
    ///
    /// # Errors
    /// Those of `read`; the checkpoint cannot be read.
    pub async fn gather<T>(
        &self,
        read: impl AsyncFnOnce(Gatherer<'_, LedgerClient>) -> Result<T, VerifyError>,
    ) -> CliResult<T> {
        let (verifier, progress) = (self.verifier()?, progress::reading());
        Ok(read(self.gatherer(&verifier, &progress)).await?)
    }

    /// A gatherer that uses this reader's cache.
    pub fn gatherer<'g>(
        &'g self,
        verifier: &'g Verifier,
        progress: &'g (dyn Fn(&'static str, u64, u64) + Sync),
    ) -> Gatherer<'g, LedgerClient> {
        Gatherer::new(verifier, &self.chaincode, self.shelf(), progress)
    }

    fn shelf(&self) -> Option<&dyn Shelf> {
        self.shelf.as_ref().map(|shelf| shelf as &dyn Shelf)
    }

    async fn read(&self, log: &[u8]) -> CliResult<LogRead> {
        let verifier = self.verifier()?;
        let read = verifier.cached_log(&self.chaincode, log, self.shelf()).await?;
        if !self.keeps_proofs {
            return Ok(read);
        }
        // The first reading has shown that the log is within the read limit.
        drop(read);
        Ok(verifier.log(&self.chaincode, log).await?)
    }

    /// On whose behalf.
    pub fn session(&self) -> &'a Session {
        self.session
    }

    /// Whether it asks for proofs.
    pub fn verifies(&self) -> bool {
        self.verify
    }

    /// A log with all its entries.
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

    /// Checks answers against the genesis, unless this reader takes the peer's word.
    ///
    /// # Errors
    /// The checkpoint cannot be read.
    pub fn verifier(&self) -> CliResult<Verifier> {
        match self.verify {
            true => self.session.verifier(),
            false => Ok(self.session.believer()),
        }
    }

    /// Reads the short ones among these logs for a Swarm check, with few requests. The result has `None` for each long log.
    ///
    /// # Errors
    /// As for [`Reader::log`].
    pub async fn short_swarm_logs(&self, logs: &[Vec<u8>]) -> CliResult<Vec<Option<SwarmLog>>> {
        let read = self.verifier()?.short_logs(&self.chaincode, logs).await?;
        Ok(read.into_iter().map(|read| SwarmLog::of(read?)).collect())
    }

    /// What a Swarm check needs of a log.
    ///
    /// # Errors
    /// As for [`Reader::history`].
    pub async fn swarm_log(&self, log: &[u8]) -> CliResult<SwarmLog> {
        Ok(SwarmLog::read(&self.verifier()?, &self.chaincode, log, self.shelf()).await?)
    }

    /// A log of events. All histories that one reader returns share the read limit.
    ///
    /// # Errors
    /// As for [`Reader::log`]; it holds something else than events.
    pub async fn history(&self, log: &[u8]) -> CliResult<History> {
        let read = self.read(log).await?;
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
