//! After the actors have resumed the ledger, the collector sends again what the new epoch lacks.

use super::{Pipeline, Signing};
use crate::clock::now_nano;
use crate::error::CollectorError;
use crate::renewal::Reason;
use crate::spool::{Rewound, SpoolError, Verdict};
use crate::submit::Placed;
use e2l_ledger::SenderHead;
use tokio::sync::mpsc;
use tokio::task::block_in_place;

impl Pipeline {
    /// Brings the spool into a higher epoch, in which `head` is the collector's last batch.
    ///
    /// The epoch is noted last, so a start after a crash finds the loss again.
    pub(super) fn enter_epoch(&mut self, head: SenderHead, epoch: u64) -> Result<Placed, CollectorError> {
        if self.renewal.is_some() || self.full_disk.is_some() {
            return Ok(Placed::Waits);
        }
        self.signing = Signing::Waits;
        self.proven.clear();
        self.settled = 0;
        if self.spool.compare(&head, epoch, true) == Verdict::Lost {
            tracing::warn!(
                epoch,
                incarnation = head.incarnation,
                last_batch = head.sequence,
                "a resume has dropped final batches of this collector: they are sent again"
            );
            let renewal = match block_in_place(|| self.spool.rewind(&head)) {
                Ok(Rewound::Whole) => None,
                Ok(Rewound::EventsOnly) => Some(Reason::NotTaken),
                Ok(Rewound::Incomplete) => Some(Reason::LostBatches {
                    since_nano: now_nano(),
                }),
                Err(error @ SpoolError::Full { .. }) => {
                    self.disk_is_full(&error);
                    return Ok(Placed::Waits);
                }
                Err(error) => return Err(error.into()),
            };
            if let Some(reason) = renewal {
                self.give_up(head, reason);
                return Ok(Placed::Waits);
            }
        }
        self.spool.enter_epoch(epoch);
        let (sender, batches) = mpsc::unbounded_channel();
        self.batches = sender;
        let failed = self.spool.failed();
        Ok(Placed::NewEpoch { batches, failed })
    }
}
