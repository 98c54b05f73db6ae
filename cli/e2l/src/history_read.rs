//! Logs of the events contract as a whole, proven or on a peer's word.

use crate::error::{CliError, CliResult};
use crate::progress;
use crate::session::Session;
use crate::shelf::CacheShelf;
use e2l_client::{LedgerClient, Verifier, VerifyError};
use e2l_ledger::LogEntry;
use e2l_ledger::event::logs::Recording;
use e2l_ledger::proof::{FinalHeader, LogPageProof};
use e2l_reader::{Budget, EventRecord, Gatherer, LogRead, ReadLimit, Shelf, SwarmLog, decoded_size};
use std::sync::Arc;

/// Reads what one chaincode keeps.
#[derive(Clone)]
pub struct Reader<'a> {
    session: &'a Session,
    chaincode: String,
    verify: bool,
    shelf: Option<CacheShelf>,
    budget: Arc<Budget>,
    keeps_proofs: bool,
}

/// All entries of a log, except those of actors that the read limit leaves out.
pub struct WholeLog {
    /// The entries, in order.
    pub entries: Vec<LogEntry>,
    /// Whether the read limit has left any out.
    pub is_cut: bool,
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
    /// The actor that has recorded it.
    pub fn actor(&self) -> &str {
        Recording::of_log(&self.log).map_or("", Recording::actor)
    }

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
            budget: session.budget(None),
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

    /// Reads within another budget than the session's usual one.
    pub fn within(self, budget: Arc<Budget>) -> Self {
        Self { budget, ..self }
    }

    /// Lifts the read limit of an actor, which is given as `ACTOR` or `ACTOR/NAME`. The budget begins anew.
    pub fn trusting(self, member: &str) -> Self {
        let limit = self.session.read_limit().trusting(member);
        self.within(Arc::new(Budget::new(limit)))
    }

    /// This reader's budget. It names the actors that were left out.
    pub fn budget(&self) -> &Budget {
        &self.budget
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

    /// A gatherer that uses this reader's cache and budget.
    pub fn gatherer<'g>(
        &'g self,
        verifier: &'g Verifier,
        progress: &'g (dyn Fn(&'static str, u64, u64) + Sync),
    ) -> Gatherer<'g, LedgerClient> {
        Gatherer::new(verifier, &self.chaincode, self.shelf(), progress).within(Arc::clone(&self.budget))
    }

    fn shelf(&self) -> Option<&dyn Shelf> {
        self.shelf.as_ref().map(|shelf| shelf as &dyn Shelf)
    }

    /// A log, and whether it has all entries.
    async fn read(&self, log: &[u8]) -> CliResult<(LogRead, bool)> {
        let verifier = self.verifier()?;
        let (read, is_whole) = verifier
            .cached_log(&self.chaincode, log, &self.budget, self.shelf())
            .await?;
        if !(self.keeps_proofs && is_whole) {
            return Ok((read, is_whole));
        }
        // The first reading has shown that the log fits into memory.
        drop(read);
        Ok((verifier.log(&self.chaincode, log).await?, true))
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
        let (read, is_whole) = self.read(log).await?;
        Ok(WholeLog {
            is_cut: !is_whole,
            ..self.whole(read)
        })
    }

    /// The newest entries of a list, so many at least if there are; what is before them is left out.
    ///
    /// # Errors
    /// As for [`Reader::log`].
    pub async fn newest(&self, log: &[u8], least: u64) -> CliResult<WholeLog> {
        let verifier = self.verifier()?;
        Ok(self.whole(verifier.newest_of_log(&self.chaincode, log, least).await?))
    }

    fn whole(&self, read: LogRead) -> WholeLog {
        WholeLog {
            entries: read.entries,
            is_cut: false,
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
    pub async fn swarm_log(&self, log: &[u8], limit: &ReadLimit) -> CliResult<SwarmLog> {
        Ok(self
            .verifier()?
            .swarm_log(&self.chaincode, log, limit, self.shelf())
            .await?)
    }

    /// A log of events; `None` if the read limit leaves its actor out. All histories that one reader returns share the limit.
    ///
    /// # Errors
    /// As for [`Reader::log`]; it holds something else than events.
    pub async fn history(&self, log: &[u8]) -> CliResult<Option<History>> {
        let actor = Recording::of_log(log).map_or("", Recording::actor);
        if !self.budget.admits(actor) {
            return Ok(None);
        }
        let (read, is_whole) = self.read(log).await?;
        let sizes = read
            .entries
            .iter()
            .map(|entry| entry.value.len() as u64 + decoded_size(&entry.value));
        if !is_whole || self.budget.charge(actor, sizes.sum()).is_err() {
            return Ok(None);
        }
        let events = read.events(self.session.anchor());
        let whole = self.whole(read);
        Ok(Some(History {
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
        }))
    }
}

fn name(log: &[u8]) -> String {
    crate::output::sanitise(&String::from_utf8_lossy(log)).into_owned()
}
