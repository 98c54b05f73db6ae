//! Reads the part of a log that lies between two blocks.
//!
//! Heights and block times never go back. So one entry before that part, and one after it or the log's length, prove
//! that nothing is missing. Finding the part needs no proof, and leaves nothing in a file.

use super::source::Source;
use super::verifier::Verifier;
use crate::unproven::Unproven;
use e2l_ledger::proof::{FinalHeader, LogPageProof};
use e2l_ledger::{Canonical, LogEntry, Provenance};

/// The blocks up to a height and up to a time.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct BlockBound {
    /// The last height.
    pub height: u64,
    /// The last time, in nanoseconds since the Unix epoch.
    pub time_nano: i64,
}

impl BlockBound {
    fn includes(self, origin: &Provenance) -> bool {
        origin.height <= self.height && origin.block_time_nano <= self.time_nano
    }

    /// Returns whether a page begins with an entry of these blocks.
    pub(super) fn includes_first(self, page: &LogPageProof) -> bool {
        page.entries
            .first()
            .is_some_and(|entry| self.includes(&entry.provenance))
    }
}

/// Implements [`Source::last_within`] by a binary search that tries the log's last entry first.
pub(super) async fn search<S: Source + ?Sized>(
    source: &S,
    chaincode: &str,
    log: &[u8],
    bound: BlockBound,
) -> Result<u64, S::Error> {
    let decoded = |bytes: &[u8]| LogPageProof::decode(bytes).map_err(Unproven::from);
    let first = decoded(&source.log_page(chaincode, log, 0, 1).await?)?;
    let (mut within, mut beyond) = (
        0,
        if bound.includes_first(&first) {
            first.head.length
        } else {
            0
        },
    );
    let mut next = beyond.saturating_sub(1);
    while within < next {
        match bound.includes_first(&decoded(&source.log_page(chaincode, log, next, 1).await?)?) {
            true => within = next,
            false => beyond = next,
        }
        next = within.midpoint(beyond);
    }
    Ok(within)
}

/// Whether a file may leave out entries of a log.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Holes {
    /// The part must be proven complete.
    Refused,
    /// Some entries may be another customer's. The caller sees from the positions which are missing.
    Allowed,
}

/// What surrounds the part of a log that [`Verifier::log_between`] has read.
#[derive(Debug, Clone)]
pub struct Surroundings {
    /// The last entry before the part.
    pub before: Option<LogEntry>,
    /// The position of the first entry after the part, or else the log's length.
    pub end: u64,
    /// The block that proves that end.
    pub block: FinalHeader,
}

impl<S: Source> Verifier<S> {
    /// Passes each entry of a log that is beyond `after` and within `until` to `each`, in order.
    ///
    /// # Errors
    /// The source does not answer, its proof is invalid, or `each` fails.
    pub async fn log_between(
        &self,
        (chaincode, log): (&str, &[u8]),
        [after, until]: [BlockBound; 2],
        holes: Holes,
        mut each: impl FnMut(LogEntry) -> Result<(), Unproven>,
    ) -> Result<Surroundings, S::Error> {
        let first = self.source().last_within(chaincode, log, after).await?;
        let (mut next, mut before) = (first, None);
        let wanted = if after == until { 2 } else { u64::MAX };
        loop {
            let shown = (holes == Holes::Allowed).then(|| self.source().next_page(chaincode, log, next));
            let shown = shown.flatten();
            let (proof, page) = self
                .log_page(chaincode, log, shown.unwrap_or(next), wanted)
                .await?;
            self.is_of_chain(&page.block).await?;
            let begins_late = next == first && first > 0 && !after.includes_first(&proof);
            if shown.is_none() && (begins_late || proof.entries.is_empty() && next < page.length) {
                return Err(
                    Unproven::OtherSubject("a part of a log without its beginning".to_owned()).into(),
                );
            }
            let (asked, block) = (next, page.block);
            // A single page is no long read.
            let report = |done: u64| {
                if asked > first {
                    self.progress(
                        "event",
                        done.saturating_sub(first),
                        page.length.saturating_sub(first),
                    );
                }
            };
            for entry in proof.log_entries().filter(|entry| entry.position >= asked) {
                let end = entry.position;
                match (
                    after.includes(&entry.provenance),
                    until.includes(&entry.provenance),
                ) {
                    (_, false) => {
                        report(page.length);
                        return Ok(Surroundings { before, end, block });
                    }
                    (true, true) => before = Some(entry),
                    (false, true) => each(entry)?,
                }
                next = end + 1;
            }
            let is_last = next >= page.length || next == asked;
            report(if is_last { page.length } else { next });
            if is_last {
                self.check_not_behind(block.header.height)?;
                let end = page.length;
                return Ok(Surroundings { before, end, block });
            }
        }
    }
}
