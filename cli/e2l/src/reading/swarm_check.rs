//! Supplies the histories with which a [`SwarmCheck`] confirms that containers are the Swarm tasks that their
//! labels claim.

use crate::error::CliError;
use crate::reading::events_contract::events_contract;
use crate::reading::history::Reader;
use crate::session::Session;
use e2l_reader::MemoryUse;
use e2l_usage::{Histories, SwarmCheck, SwarmLog};
use std::time::{Duration, Instant};

/// Reads histories from the session's peers.
pub struct OfPeers<'a> {
    session: &'a Session,
    /// The name of the events contract, once it is known.
    chaincode: Option<String>,
    verify: bool,
    began: Instant,
}

/// Creates a Swarm check. Without `verify`, the peer's answers are trusted. Without `chaincode`, the events
/// contract is looked up on first use.
pub fn swarm_check<'a>(
    session: &'a Session,
    chaincode: Option<&str>,
    verify: bool,
) -> SwarmCheck<OfPeers<'a>> {
    let histories = OfPeers {
        session,
        chaincode: chaincode.map(str::to_owned),
        verify,
        began: Instant::now(),
    };
    SwarmCheck::new(histories, MemoryUse::within(session.read_limit()))
}

impl<'a> OfPeers<'a> {
    async fn reader(&mut self) -> Result<Reader<'a>, CliError> {
        let chaincode = match &self.chaincode {
            Some(known) => known.clone(),
            None => events_contract(&self.session.current_config().await?.chaincodes)?,
        };
        Ok(Reader::new(
            self.session,
            self.chaincode.insert(chaincode),
            self.verify,
        ))
    }
}

impl Histories for OfPeers<'_> {
    type Error = CliError;

    async fn log(&mut self, log: &[u8]) -> Result<SwarmLog, CliError> {
        self.reader().await?.swarm_log(log).await
    }

    async fn short_logs(&mut self, logs: &[Vec<u8>]) -> Result<Vec<Option<SwarmLog>>, CliError> {
        // Batching gains nothing for a single log.
        if logs.len() < 2 {
            return Ok(Vec::new());
        }
        self.reader().await?.short_swarm_logs(logs).await
    }

    fn now(&self) -> Duration {
        self.began.elapsed()
    }
}
