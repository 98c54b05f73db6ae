//! Logs of the events contract as a whole, proven or on a peer's word.

use crate::error::{CliError, CliResult};
use crate::session::Session;
use e2l_client::Verifier;
use e2l_ledger::LogEntry;
use e2l_ledger::event::logs::Recording;
use e2l_ledger::proof::{FinalHeader, LogPageProof};
use e2l_reader::{EventRecord, LogRead};

/// Reads what one chaincode keeps.
#[derive(Clone)]
pub struct Reader<'a> {
    session: &'a Session,
    chaincode: String,
    verify: bool,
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
    /// One for each page.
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
        }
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
        Ok(self.whole(self.verifier()?.log(&self.chaincode, log).await?))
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
            height: read.block.header.height,
            time_nano: read.block.header.time_nano,
            proof: self.verify.then_some(LogProof {
                block: read.block,
                pages: read.proofs,
            }),
        }
    }

    fn verifier(&self) -> CliResult<Verifier> {
        match self.verify {
            true => self.session.verifier(),
            false => Ok(self.session.believer()),
        }
    }

    /// A log of events.
    ///
    /// # Errors
    /// As for [`Reader::log`]; it holds something else than events.
    pub async fn history(&self, log: &[u8]) -> CliResult<History> {
        let read = self.verifier()?.log(&self.chaincode, log).await?;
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
