//! Reads many short logs with few requests.

use super::source::Source;
use super::verifier::{LogRead, Verifier};

/// Maximum number of entries in a log that counts as short.
const SHORT_LOG: u32 = 16;
/// No further logs are requested once the answers have reached this many bytes.
const MOST_BYTES: usize = 8 << 20;
/// Maximum number of logs in one request for short logs. A peer does not answer for more.
pub const SHORT_LOGS_AT_ONCE: usize = 64;

impl<S: Source> Verifier<S> {
    /// Reads those of `logs` that have at most 16 entries, with few requests. The result has `None` for a
    /// longer log, for a log that the source has omitted, and for all logs after the first 8 MiB. Read those
    /// one by one.
    ///
    /// # Errors
    /// The source does not answer, or its proof is invalid.
    pub async fn short_logs(
        &self,
        chaincode: &str,
        logs: &[Vec<u8>],
    ) -> Result<Vec<Option<LogRead>>, S::Error> {
        let (mut found, mut bytes) = (Vec::with_capacity(logs.len()), 0);
        while let Some(rest) = logs
            .get(found.len()..)
            .filter(|rest| !rest.is_empty() && bytes < MOST_BYTES)
        {
            let asked = &rest[..rest.len().min(SHORT_LOGS_AT_ONCE)];
            let sent = self.source().first_pages(chaincode, asked, SHORT_LOG).await?;
            if sent.is_empty() {
                break;
            }
            for (log, page) in asked.iter().zip(sent) {
                bytes += page.len();
                found.push(self.whole_log(&page, chaincode, log).await?);
            }
        }
        found.resize(logs.len(), None);
        Ok(found)
    }

    /// Verifies the first page of a log. Returns the log if the page has all its entries.
    async fn whole_log(&self, sent: &[u8], chaincode: &str, log: &[u8]) -> Result<Option<LogRead>, S::Error> {
        let (proof, page) = self.check_page(sent, chaincode, log, 0).await?;
        if page.digests.len() as u64 != page.length {
            return Ok(None);
        }
        self.may_be_newest(page.block.header.height)?;
        self.is_of_chain(&page.block).await?;
        Ok(Some(LogRead {
            entries: proof.log_entries().collect(),
            block: page.block,
            proofs: vec![proof],
        }))
    }
}
