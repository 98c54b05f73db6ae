//! Resends the batches that were signed before the collector started, or before a resume. There may be
//! gigabytes of them, so they are read from the spool only as fast as the ledger accepts them. No new batch
//! is signed until all are resent.

use super::{Pipeline, Retries, Signing};
use crate::spool::SpoolError;
use tokio::task::block_in_place;
use tokio::time::Instant;

/// The progress of resending, as batch numbers: the last batch that is proven to be final, the last that a
/// peer has reported as final, and the last that was passed to the submitter.
#[derive(Debug, Clone, Copy)]
struct Cursor {
    proven: u64,
    settled: u64,
    sent: u64,
}

impl Cursor {
    /// Returns whether the next batch may be sent. A batch that is already on the ledger is never held back:
    /// the submitter needs the peer's answer to it to complete a proof.
    fn may_advance(self, window: u64, retries: &Retries, now: Instant) -> bool {
        self.sent < self.settled
            || (self.sent < self.settled + 2 * window && retries.may_send(self.sent - self.proven, now))
    }
}

impl Pipeline {
    /// Returns the number of the next batch to resend, or `None` if resending must wait. A number above the
    /// spool's last batch means that resending is done.
    pub(super) fn next_to_resend(&self) -> Option<u64> {
        let Signing::Resends { sent } = self.signing else {
            return None;
        };
        let proven = self.spool.last_batch() - self.spool.in_flight();
        let cursor = Cursor {
            proven,
            settled: self.settled.max(proven),
            sent: sent.max(proven),
        };
        let is_free = cursor.sent == self.spool.last_batch()
            || cursor.may_advance(self.options.window, &self.retries, Instant::now());
        is_free.then_some(cursor.sent + 1)
    }

    /// Passes as many signed batches to the submitter as the cursor allows.
    pub(super) fn resend(&mut self) -> Result<(), SpoolError> {
        while let Some(next) = self.next_to_resend() {
            self.signing = match block_in_place(|| self.spool.unfinal_batch(next, &*self.identity.get()))? {
                Some(batch) => {
                    self.pass_to_submitter(batch);
                    Signing::Resends { sent: next }
                }
                None => Signing::Goes,
            };
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::time::Duration;

    /// Where the cursor stops, with a window of 8.
    fn stop([proven, settled, sent]: [u64; 3], retries: &Retries, now: Instant) -> u64 {
        let mut cursor = Cursor {
            proven,
            settled,
            sent,
        };
        while cursor.may_advance(8, retries, now) {
            cursor.sent += 1;
        }
        cursor.sent
    }

    #[test]
    fn the_cursor_stays_two_windows_ahead_of_what_is_settled() {
        let (mut retries, now) = (Retries::default(), Instant::now());
        assert_eq!(stop([100, 100, 100], &retries, now), 116);
        // This holds back only new batches.
        retries.awaits_refused = true;
        assert_eq!(stop([100, 103, 116], &retries, now), 119);
    }

    #[test]
    fn without_a_contract_only_what_the_ledger_has_is_sent() {
        let (mut retries, now) = (Retries::default(), Instant::now());
        retries.lacks_contract = true;
        assert_eq!(stop([100, 100, 100], &retries, now), 100);
        assert_eq!(stop([100, 140, 100], &retries, now), 140);
    }

    #[test]
    fn after_a_pause_one_batch_is_tried() {
        let (mut retries, now) = (Retries::default(), Instant::now());
        retries.begin(0, now);
        let later = now + Duration::from_secs(1);
        assert_eq!(stop([100, 100, 100], &retries, now), 100);
        assert_eq!(stop([100, 100, 100], &retries, later), 101);
        assert_eq!(stop([100, 101, 101], &retries, later), 101, "it is not proven");
    }
}
