//! Decides when batches go onto a stream, so that a backlog also drains over a slow line.
//!
//! A request for a proof waits behind the batches that are being uploaded. If it times out, they are all sent again, and that could repeat for ever.
//! So after a failure each large batch is proven before the next one is sent.

use super::{Ended, SILENCE, Submitter, send};
use e2l_client::SubmitStream;
use std::time::Duration;
use tokio::time::Instant;

/// The slowest line that a batch is given time for, in bytes a second.
const SLOWEST: usize = 16 << 10;
/// After a failure, nothing more is sent while this many bytes are unproven.
const CAUTIOUS_BYTES: usize = 64 << 10;
/// A proof that comes this soon after its batch was sent ends the caution.
const QUICK: Duration = Duration::from_secs(2);

/// What was sent on the present stream.
pub(super) struct Upload {
    /// Whether a stream has failed, and no proof has come quickly since.
    pub(super) is_cautious: bool,
    /// Bytes that were sent since the last proof.
    unproven_bytes: usize,
    /// When the peer last settled a batch, or was sent one while it had none.
    pub(super) heard: Instant,
}

impl Upload {
    pub(super) fn new() -> Self {
        Self {
            is_cautious: false,
            unproven_bytes: 0,
            heard: Instant::now(),
        }
    }

    /// A proof has come, after batches had waited this long.
    pub(super) fn proven(&mut self, waited: Duration) {
        self.is_cautious &= waited > QUICK;
        self.unproven_bytes = 0;
    }
}

impl Submitter {
    /// Prepares a new stream, on which every unsettled batch is sent again.
    pub(super) fn begin_upload(&mut self) {
        self.unfinal.iter_mut().for_each(|unfinal| unfinal.sent = false);
        self.upload.heard = Instant::now();
        // The peer may owe a proof from the stream before.
        self.upload.unproven_bytes = if self.proving.is_empty() {
            0
        } else {
            CAUTIOUS_BYTES
        };
    }

    /// Sends the batches that may be sent now, oldest first.
    pub(super) async fn upload(&mut self, stream: &SubmitStream) -> Result<(), Ended> {
        let upload = &mut self.upload;
        let waiting = self.unfinal.iter_mut().enumerate();
        for (place, unfinal) in waiting.filter(|(_, unfinal)| !unfinal.sent && !unfinal.settled) {
            if upload.is_cautious && upload.unproven_bytes >= CAUTIOUS_BYTES {
                break;
            }
            if place == 0 {
                upload.heard = Instant::now();
            }
            upload.unproven_bytes += unfinal.batch.packed.len();
            unfinal.sent = true;
            send(stream, &unfinal.batch, &self.stats).await?;
        }
        Ok(())
    }

    /// When the peer must have answered the oldest batch. `None` if there is none.
    pub(super) fn answer_due(&self) -> Option<Instant> {
        let seconds = self.unfinal.front()?.batch.packed.len() / SLOWEST;
        Some(self.upload.heard + SILENCE + Duration::from_secs(seconds as u64))
    }
}
