//! Shares this peer's bandwidth among large downloads from other peers.
//!
//! Several peers may send the same large block at once. If each download had to reach a minimum speed on its
//! own, all would time out on a slow link. So the speed of all downloads together counts. Each further
//! download also slows the others down, so on a busy link only two peers are asked at first.

use e2l_transport::Target;
use parking_lot::Mutex;
use std::collections::BTreeMap;
use std::sync::{Arc, Weak};
use std::time::Duration;
use tokio::time::Instant;

/// Least bytes per second, from all peers together, for a download to count as making progress.
const MIN_BYTES_PER_SECOND: u64 = 4 << 10;
/// A download whose reply has begun fails after this many waiting periods without data. On a saturated link,
/// TCP can starve one connection for seconds.
const SILENT_PERIODS: u32 = 3;
/// How long two peers may send blocks over a busy link before a third is asked. A third is needed eventually,
/// because both may be liars.
const HEAD_START: Duration = Duration::from_secs(120);

/// Tracks the large downloads from all other peers.
#[derive(Default)]
pub struct Downloads {
    /// The connections for large messages, by actor.
    connections: Mutex<BTreeMap<String, Target>>,
    answers: Mutex<Vec<Weak<Download>>>,
}

/// A download in progress from one actor's peer.
pub struct Download {
    actor: String,
    since: Instant,
}

impl Downloads {
    /// Counts the bytes from `target` from now on, in place of `actor`'s earlier connection.
    pub fn add(&self, actor: &str, target: &Target) {
        self.connections.lock().insert(actor.to_owned(), target.clone());
    }

    /// Returns the bytes received from all peers.
    pub fn received(&self) -> u64 {
        self.connections.lock().values().map(Target::received).sum()
    }

    /// Registers a download from `actor`'s peer, until the result is dropped.
    pub fn begin(&self, actor: &str) -> Arc<Download> {
        let awaited = Arc::new(Download {
            actor: actor.to_owned(),
            since: Instant::now(),
        });
        let mut answers = self.answers.lock();
        answers.retain(|answer| answer.strong_count() > 0);
        answers.push(Arc::downgrade(&awaited));
        awaited
    }

    /// Waits for one `period`. Keeps waiting while the link is so busy that asking yet another peer for the
    /// block would only slow down the running downloads.
    pub async fn pause_before_another_copy(&self, period: Duration) {
        loop {
            let before = self.received();
            tokio::time::sleep(period).await;
            if !is_busy(self.received().saturating_sub(before), period) || !self.is_crowded(Instant::now()) {
                return;
            }
        }
    }

    /// Returns whether downloads from several actors are running, and one of them is younger than
    /// [`HEAD_START`].
    fn is_crowded(&self, now: Instant) -> bool {
        let answers = Vec::from_iter(self.answers.lock().iter().filter_map(Weak::upgrade));
        answers.iter().any(|answer| answer.actor != answers[0].actor)
            && answers.iter().any(|answer| now < answer.since + HEAD_START)
    }
}

fn is_busy(bytes: u64, period: Duration) -> bool {
    bytes >= period.as_secs() * MIN_BYTES_PER_SECOND
}

/// Decides whether one download is still making progress.
#[derive(Default)]
pub struct DownloadProgress {
    /// For how many more waiting periods the connection may deliver no data.
    may_pause: u32,
}

impl DownloadProgress {
    /// Returns whether to wait for another `period`. During the last period, `own` bytes arrived on this
    /// connection, and `all` bytes on all connections.
    pub fn is_progressing(&mut self, own: u64, all: u64, period: Duration) -> bool {
        self.may_pause = match own {
            0 => self.may_pause.saturating_sub(1),
            _ => SILENT_PERIODS,
        };
        self.may_pause > 0 && is_busy(all.max(own), period)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PERIOD: Duration = Duration::from_secs(5);

    #[test]
    fn a_small_share_of_a_busy_line_is_enough_and_silence_is_not() {
        let busy = 100_000;
        assert!(!DownloadProgress::default().is_progressing(0, busy, PERIOD));
        assert!(!DownloadProgress::default().is_progressing(1000, 1000, PERIOD));
        let mut arrival = DownloadProgress::default();
        let waits = [1000, 0, 1000, 0, 0, 0].map(|own| arrival.is_progressing(own, busy, PERIOD));
        assert_eq!(waits, [true, true, true, true, true, false]);
    }

    #[test]
    fn one_actor_cannot_keep_others_from_being_asked_and_two_only_for_a_while() {
        let downloads = Downloads::default();
        let _twice = ["liar", "liar"].map(|actor| downloads.begin(actor));
        assert!(!downloads.is_crowded(Instant::now()));
        let second = downloads.begin("second");
        assert!(downloads.is_crowded(Instant::now()));
        assert!(!downloads.is_crowded(Instant::now() + HEAD_START));
        drop(second);
        assert!(!downloads.is_crowded(Instant::now()));
    }
}
