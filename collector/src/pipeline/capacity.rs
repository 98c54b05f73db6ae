//! Handles a spool that has reached its size limit, and a disk that is full. Either condition is written to
//! disk before any event is lost, so that no loss goes unnoticed.

use super::Pipeline;
use crate::base::clock::now_nano;
use crate::events::gap;
use crate::source::{LeftOut, SourceItem};
use crate::spool::SpoolError;
use e2l_ledger::Action;
use e2l_ledger::event::Observation;
use std::time::Duration;
use tokio::time::Instant;

/// The alarm while the spool is full.
const SPOOL_FULL: &str = "the spool is full: events are lost; see spool_max_bytes and the free space";
/// The alarm while the disk is full.
const DISK_FULL: &str = "the spool's disk is full: events wait in memory";
/// Interval between two attempts to write to a full disk.
const FULL_DISK_RETRY: Duration = Duration::from_millis(500);

/// When the disk became full, and when the next write is tried.
#[derive(Debug, Clone, Copy)]
pub struct FullDisk {
    since_nano: i64,
    pub(super) retry: Instant,
}

/// The events that were dropped since the spool became full. Events are dropped only if the source cannot be
/// paused.
#[derive(Debug, Clone, Default)]
pub struct Full {
    since_nano: i64,
    events: u64,
    /// Fingerprints of the last dropped events.
    last: LeftOut,
}

impl Full {
    /// Returns whether `given` is dropped, and counts it if it is an event.
    ///
    /// Gaps and clock steps are never dropped: they are rare, and would not be reported again. A snapshot of the container
    /// engine's state is dropped, because another one will follow.
    pub(super) fn drops(&mut self, given: &SourceItem) -> bool {
        let sourced = match given {
            SourceItem::Event(sourced) => sourced,
            SourceItem::Inventory(_) => return true,
            SourceItem::LeftOut(_) => return false,
        };
        if sourced.event.observation == Observation::Gap || Action::of(&sourced.event.action) == Action::Clock
        {
            return false;
        }
        self.events += 1;
        if let Some(print) = sourced.print {
            self.last.add(print);
        }
        // The event may have waited in a queue since before the spool became full. The gap must then begin
        // that early.
        let happened_nano = sourced.since_nano.min(sourced.event.time_nano);
        self.since_nano = self.since_nano.min(happened_nano);
        true
    }
}

impl Pipeline {
    /// Keeps unwritten events in memory and schedules a retry. Also writes a marker into the spool's
    /// preallocated reserve file, so that the collector records a gap if it restarts.
    pub(super) fn disk_is_full(&mut self, error: &SpoolError) {
        let earlier_run = || self.spool.full_disk().map(|full| full.since_nano);
        let since_nano = self.full_disk.map(|full| full.since_nano).or_else(earlier_run);
        let since_nano = since_nano.unwrap_or_else(now_nano);
        if self.full_disk.is_none() {
            tracing::error!(
                alarm = true, %error,
                "the disk is full: events wait in memory; make room"
            );
        }
        self.stats.set_alarm(DISK_FULL, true);
        self.full_disk = Some(FullDisk {
            since_nano,
            retry: Instant::now() + FULL_DISK_RETRY,
        });
        if let Err(error) = self.spool.record_full_disk(since_nano) {
            tracing::error!(
                alarm = true, %error,
                "cannot write the reserve file: if the collector ends now, the events in memory are lost without a gap"
            );
        }
    }

    pub(super) fn retry_full_disk(&mut self, full: FullDisk) -> Result<(), SpoolError> {
        match self.spool.commit() {
            Ok(()) => {}
            Err(error @ SpoolError::Full { .. }) => {
                self.disk_is_full(&error);
                return Ok(());
            }
            Err(error) => return Err(error),
        }
        tracing::warn!("the disk has room again: a gap is recorded");
        if self.record_full_disk_gap(full.since_nano, false)? {
            self.full_disk = None;
            self.stats.set_alarm(DISK_FULL, false);
        }
        self.commit()
    }

    /// Records a gap if the previous run of the collector ended with a full disk.
    pub(super) fn record_earlier_full_disk(&mut self) -> Result<(), SpoolError> {
        let Some(full) = self.spool.full_disk() else {
            return Ok(());
        };
        tracing::error!(
            alarm = true,
            since_nano = full.since_nano,
            "the disk was full when the collector ended: events may be missing, a gap is recorded"
        );
        self.record_full_disk_gap(full.since_nano, true)?;
        Ok(())
    }

    /// Records the gap for a full disk. Returns whether the gap has reached the disk.
    pub(super) fn record_full_disk_gap(&mut self, since_nano: i64, lost: bool) -> Result<bool, SpoolError> {
        let now = now_nano();
        let mut gap = gap::disk_was_full(self.spool.sender(), (since_nano, now), lost);
        self.spool.take(&mut gap, None, now);
        self.stats.change(|stats| stats.taken += 1);
        match self.spool.commit() {
            Ok(()) => {
                self.spool.forget_full_disk()?;
                Ok(true)
            }
            Err(error @ SpoolError::Full { .. }) => {
                self.disk_is_full(&error);
                Ok(false)
            }
            Err(error) => Err(error),
        }
    }

    pub(super) fn is_over_bound(&self) -> bool {
        self.spool.bytes() >= self.options.max_bytes || self.spool.fills_disk()
    }

    /// Records one gap when the spool becomes full, and another when it has room again. The first ensures
    /// that a crash cannot hide the loss. Returns whether a gap was recorded.
    pub(super) fn watch_bound(&mut self) -> bool {
        if self.options.waits || self.is_over_bound() == self.full.is_some() {
            return false;
        }
        let now = now_nano();
        let (mut gap, full, lost) = match self.full.take() {
            None => {
                let full = Full {
                    since_nano: now,
                    ..Full::default()
                };
                (
                    gap::spool_full(self.spool.sender(), now),
                    Some(full),
                    LeftOut::default(),
                )
            }
            Some(Full {
                since_nano,
                events,
                last,
            }) => (
                gap::spool_was_full(self.spool.sender(), since_nano, now, events),
                None,
                last,
            ),
        };
        match full {
            Some(_) => tracing::error!(
                alarm = true,
                bytes = self.spool.bytes(),
                "the spool is full: events are lost until the ledger takes what is in it; see `spool_max_bytes` and the free space"
            ),
            None => tracing::warn!("the spool has room again: a gap is recorded"),
        }
        self.spool.take(&mut gap, None, now);
        lost.into_iter().for_each(|print| self.spool.leave_out(print));
        self.stats.change(|stats| stats.taken += 1);
        self.stats.set_alarm(SPOOL_FULL, full.is_some());
        self.full = full;
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::events::own_event;
    use crate::source::Sourced;

    #[test]
    fn what_finds_no_room_is_counted_and_known_and_a_gap_is_never_dropped() {
        let mut full = Full {
            since_nano: 10,
            ..Full::default()
        };
        let given = |print: u8, observation: Observation| {
            let mut event = own_event("c1", "die", crate::events::labels::Labels::new(), 7);
            event.observation = observation;
            SourceItem::Event(Sourced {
                print: Some([print; 16]),
                number: 1,
                ..Sourced::once(event, 7)
            })
        };
        assert!(full.drops(&given(1, Observation::Observed)));
        assert!(full.drops(&given(2, Observation::Observed)));
        assert!(!full.drops(&given(3, Observation::Gap)));
        assert!(
            !full.drops(&SourceItem::LeftOut(LeftOut::default())),
            "what another gap speaks of is noted all the same"
        );
        assert_eq!((full.events, full.since_nano), (2, 7));
        assert_eq!(full.last.into_iter().collect::<Vec<_>>(), [[1; 16], [2; 16]]);
    }
}
