//! Reads ranges of a log. Logs only grow, so an entry that is proven against one final block is the same in
//! every later block.

use super::log_pages::Page;
use super::source::Source;
use super::unproven::Unproven;
use super::verifier::{LogRead, Verifier};
use crate::read_limit::decoded_size;
use e2l_ledger::LogEntry;
use std::collections::VecDeque;
use std::ops::Range;

/// Maximum memory of the decoded entries that `newest_of_log` returns, in bytes. That is about 8,000 typical
/// events.
const NEWEST_BYTES: u64 = 32 << 20;
/// The number of entries per step when a log is read backwards. One step of the largest events takes about
/// [`NEWEST_BYTES`].
const STEP: u64 = 128;

impl<S: Source> Verifier<S> {
    /// Reads the first page of a log, with about `wanted` entries. The page also proves the log's length.
    ///
    /// # Errors
    /// The source does not answer, or its proof is invalid.
    pub async fn first_of_log(&self, chaincode: &str, log: &[u8], wanted: u64) -> Result<Page, S::Error> {
        let (proof, page) = self.log_page(chaincode, log, 0, wanted).await?;
        let block = page.block;
        self.may_be_newest(block.header.height)?;
        self.is_of_chain(&block).await?;
        Ok(Page { proof, block })
    }

    /// Reads the first entries of a range of positions: as many as one answer holds, and at least one. The
    /// range must not be empty.
    ///
    /// # Errors
    /// The source does not answer, its proof is invalid, or it returns no entry.
    pub async fn start_of_range(
        &self,
        chaincode: &str,
        log: &[u8],
        range: Range<u64>,
    ) -> Result<Vec<LogEntry>, S::Error> {
        let left = range.end - range.start;
        let (proof, page) = self.log_page(chaincode, log, range.start, left).await?;
        if proof.entries.is_empty() {
            return Err(Unproven::OtherSubject(format!("nothing, with {left} entries still to come")).into());
        }
        self.is_of_chain(&page.block).await?;
        let entries = proof.log_entries().take_while(|entry| entry.position < range.end);
        Ok(entries.collect())
    }

    /// Reads a range of positions, and keeps the last entries that fit into `room` bytes of memory. Returns
    /// them with their size.
    async fn end_of_range(
        &self,
        chaincode: &str,
        log: &[u8],
        mut range: Range<u64>,
        room: u64,
    ) -> Result<(VecDeque<LogEntry>, u64), S::Error> {
        let (mut entries, mut size) = (VecDeque::new(), 0);
        while !range.is_empty() {
            for entry in self.start_of_range(chaincode, log, range.clone()).await? {
                range.start += 1;
                size += decoded_size(&entry.value);
                entries.push_back(entry);
            }
            while size > room
                && let Some(oldest) = entries.pop_front()
            {
                size -= decoded_size(&oldest.value);
            }
        }
        Ok((entries, size))
    }

    /// Reads the newest `count` entries of a log, or all if it has fewer. Older entries are dropped once the
    /// result takes 32 MiB. The result has no `proofs`.
    ///
    /// # Errors
    /// The source does not answer, or its proof is invalid.
    pub async fn newest_of_log(&self, chaincode: &str, log: &[u8], count: u64) -> Result<LogRead, S::Error> {
        let Page { proof, block } = self.first_of_log(chaincode, log, 1).await?;
        let length = proof.head.length;
        let (mut entries, mut room) = (VecDeque::new(), NEWEST_BYTES);
        let (first, mut end) = (length.saturating_sub(count), length);
        while end > first {
            let start = end.saturating_sub(STEP).max(first);
            let (step, size) = self.end_of_range(chaincode, log, start..end, room).await?;
            let is_whole = step.len() as u64 == end - start;
            step.into_iter().rev().for_each(|entry| entries.push_front(entry));
            if !is_whole {
                break;
            }
            (end, room) = (start, room - size);
        }
        Ok(LogRead {
            entries: entries.into(),
            block,
            proofs: Vec::new(),
        })
    }
}
