//! The [`Pipeline`]: the one task that owns the spool. It spools events, signs batches, passes them to the
//! submitter, and marks them as final when they are proven.
//!
//! ```text
//! source ──► selection ──► intake ──► throttling ──► spool ──► pace ──► submitter
//!                          reports ────────────────►   ▲                    │
//!                                                      └─ refused, recovery ┘
//! ```
//!
//! Events and the batches that hold them are made durable together, with one write and one sync. No batch is
//! sent before it is durable. [`reports`] adds the collector's own events, [`capacity`] handles a full spool
//! or disk, [`refused`] the events that the ledger did not execute, and [`recovery`] a spool that disagrees
//! with the ledger.

mod capacity;
mod heartbeat;
mod intake;
mod inventory;
mod pace;
mod quota;
mod recovery;
mod refused;
mod reports;
mod resending;
mod selection;
mod throttle;
mod throttling;

pub use heartbeat::Heartbeats;
pub use inventory::Inventories;
pub use pace::Pace;
pub use quota::QuotaWatch;
pub use recovery::Renewal;
pub use refused::Retries;
pub use reports::Clocks;
pub use throttling::Throttling;

use crate::base::clock::now_nano;
use crate::base::stats::SharedStats;
use crate::events::LabelFilter;
use crate::events::selector::Selector;
use crate::reconcile::{Pods, Uninspected};
use crate::recording::{CurrentCode, NewCode, Recorder, code_name};
use crate::source::SourceItem;
use crate::spool::{BatchLimits, Position, Prepared, Spool, SpoolError};
use crate::submit::{Progress, Proven};
use capacity::{Full, FullDisk};
use e2l_identity::CurrentIdentity;
use e2l_ledger::event::Event;
use e2l_ledger::proof::Anchor;
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::task::block_in_place;
use tokio::time::{Instant, sleep};

/// Most events that one iteration of the pipeline's loop, a *round*, takes from the source.
const ROUND: usize = 1024;

/// Fewer events than this are written to a fast disk without `block_in_place`, whose thread switches would
/// cost more than the write.
const SMALL: u64 = 64;

/// A disk counts as fast if its last small write took at most this long.
const QUICK: Duration = Duration::from_millis(5);

/// After a round with fewer events than this, the pipeline sleeps until the next batch is due. Waking for
/// each event costs more than processing it.
const FEW: usize = 16;

/// Whether the pipeline may sign and send batches. It must first compare the spool with the ledger.
/// Otherwise, a spool that was restored from a backup would sign new batches under numbers that are already
/// used.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Signing {
    /// Nothing is signed: the spool is not compared with the ledger yet, or must begin a new incarnation.
    Waits,
    /// The spool agrees with the ledger. Batches that were signed earlier are being sent again.
    Resends {
        /// The last batch that was passed to the submitter; 0 for none.
        sent: u64,
    },
    /// New batches are signed and sent.
    Goes,
}

/// Settings of a pipeline.
pub struct PipelineOptions {
    /// Size limits of a batch.
    pub limits: BatchLimits,
    /// Most batches that are sent and not final yet.
    pub window: u64,
    /// Name of the source.
    pub source: String,
    /// The containers that are recorded.
    pub selector: Selector,
    /// Whether the source can deliver an event twice.
    pub repeats: bool,
    /// Whether the source can be paused until the ledger catches up.
    pub waits: bool,
    /// Whether the source reads on a thread of its own, so that a blocking write does not delay it.
    pub is_read_apart: bool,
    /// Size at which the spool counts as full, in bytes.
    pub max_bytes: u64,
}

/// The task that moves events from the source into the spool, and batches from the spool to the submitter. It
/// needs a multi-threaded Tokio runtime, because it blocks while it writes.
pub struct Pipeline {
    pub(crate) spool: Spool,
    pub(crate) identity: Arc<CurrentIdentity>,
    pub(crate) options: PipelineOptions,
    pub(crate) events: mpsc::Receiver<SourceItem>,
    pub(crate) batches: mpsc::UnboundedSender<Prepared>,
    pub(crate) progress: mpsc::UnboundedReceiver<Progress>,
    /// Number of the last batch that a peer has reported as final, with or without proof.
    pub(crate) settled: u64,
    pub(crate) stats: SharedStats,
    pub(crate) pace: Pace,
    /// When the oldest change that is not synced to disk was made.
    pub(crate) unsynced: Option<Instant>,
    /// Set while the spool is full and events are dropped.
    pub(crate) full: Option<Full>,
    /// Set while the disk is full and events wait in memory.
    pub(crate) full_disk: Option<FullDisk>,
    /// Whether the last small write was so slow that the next one must use `block_in_place`.
    pub(crate) disk_is_slow: bool,
    /// Batches that are signed, but not synced to disk yet.
    pub(crate) cut: Vec<Prepared>,
    pub(crate) clocks: Clocks,
    /// The last report on the container engine since the collector started.
    pub(crate) engine_report: Option<Event>,
    pub(crate) pods: Pods,
    pub(crate) uninspected: Uninspected,
    /// How many containers changed during the current comparison with the container engine.
    pub(crate) unsettled: usize,
    /// How many runs the last heartbeat or inventory reported as unconfirmed, meaning that their end may have
    /// been missed.
    pub(crate) reported_unconfirmed: usize,
    /// The network's verified configurations.
    pub(crate) anchor: Arc<Anchor>,
    /// The schedule of inventories; `None` if the source is not a container engine.
    pub(crate) inventories: Option<Inventories>,
    /// The schedule of heartbeats; `None` if the source is not a container engine.
    pub(crate) heartbeat: Option<Heartbeats>,
    /// The throttle on noisy containers; `None` if the source is not a container engine.
    pub(crate) throttling: Option<Throttling>,
    /// Which labels are recorded.
    pub(crate) labels: LabelFilter,
    /// Asks the source to inspect containers again; `None` until the source has sent its first snapshot.
    pub(crate) inspect_again: Option<mpsc::UnboundedSender<Vec<String>>>,
    /// Applies the collector component, or the built-in rules, to each event.
    pub(crate) recorder: Recorder,
    /// Delivers each collector component that comes into force.
    pub(crate) new_code: mpsc::UnboundedReceiver<NewCode>,
    pub(crate) code: Arc<CurrentCode>,
    /// A pending change to a new incarnation, because the ledger accepts no more batches of the current one.
    pub(crate) renewal: Option<Renewal>,
    pub(crate) signing: Signing,
    /// Proofs of batches that the spool has not marked as final yet.
    pub(crate) proven: VecDeque<Proven>,
    /// Slows sending down while the ledger does not execute events.
    pub(crate) retries: Retries,
}

/// Why a pipeline ended.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Drained {
    /// The source has ended and everything is final.
    Done,
    /// The submitter has ended. Its own result has the reason.
    Abandoned,
}

impl Pipeline {
    /// Runs until the source has ended and all events are final. Dropping the future loses no event that it
    /// has taken.
    ///
    /// # Errors
    /// The spool cannot be written.
    pub async fn run(mut self) -> Result<Drained, SpoolError> {
        block_in_place(|| self.record_earlier_full_disk())?;
        let mut taken = Vec::with_capacity(ROUND);
        let mut open = true;
        loop {
            let few = taken.len() < FEW;
            self.round(&mut taken)?;
            if !open && self.spool.unfinal() == 0 && self.spool.epoch() >= self.anchor.newest().epoch {
                // Save which batches are final, for the next start.
                block_in_place(|| self.commit())?;
                return Ok(Drained::Done);
            }
            let waits = [
                self.batch_left(),
                self.renewal_left(),
                self.sync_left(),
                self.heartbeat_left(),
                self.retries.left(Instant::now()),
                // A pause in sending may have ended since the round. If a batch can be resent now, do not
                // sleep.
                self.next_to_resend().map(|_| Duration::ZERO),
            ];
            let waiting = match self.full_disk {
                Some(full) => Some(full.retry.saturating_duration_since(Instant::now())),
                None => waits.into_iter().flatten().min(),
            };
            let gathers = few && self.full_disk.is_none() && self.gathers();
            // While the disk is full, events stay in the source's queue.
            let takes = open && self.full_disk.is_none() && !gathers && !self.holds_source_back();
            tokio::select! {
                count = self.events.recv_many(&mut taken, ROUND), if takes => open = count > 0,
                progress = self.progress.recv() => match progress {
                    Some(progress) => self.note(progress)?,
                    None => {
                        block_in_place(|| self.commit())?;
                        return Ok(Drained::Abandoned);
                    }
                },
                () = sleep(waiting.unwrap_or_default()), if waiting.is_some() => {}
                // A change of alarms may need a heartbeat.
                () = self.stats.alarms_changed() => {}
            }
            while let Ok(progress) = self.progress.try_recv() {
                self.note(progress)?;
            }
        }
    }

    /// Returns whether backpressure applies: the source can be paused, and either the spool is full or too
    /// many events wait for a batch.
    fn holds_source_back(&self) -> bool {
        self.options.waits && (self.backlog_is_full() || self.is_over_bound())
    }

    /// Adds to `taken` the events that arrived while the pipeline slept, so that they join the batch or sync
    /// that is now due.
    fn take_what_waits(&mut self, taken: &mut Vec<SourceItem>) {
        if self.pace.gather.is_zero() || self.gathers() || self.holds_source_back() {
            return;
        }
        while taken.len() < ROUND
            && let Ok(given) = self.events.try_recv()
        {
            taken.push(given);
        }
    }

    fn note(&mut self, progress: Progress) -> Result<(), SpoolError> {
        match progress {
            Progress::Settled(last) => self.settled = self.settled.max(last),
            Progress::Proven(proven) => self.proven.push_back(proven),
            Progress::Sealed(head, epoch) => self.spool.seal(&head, epoch),
            Progress::NotExecuted(why) => self.pause_after_refusal(why),
            Progress::Unnamed(events) => self.record_unnamed(events),
            // This only wakes the loop. The next round reads the new configuration.
            Progress::Configured => {}
            Progress::Clock(ahead) => self.peers_ahead(ahead),
            Progress::GivenUp(head, cause) => self.give_up(head, cause),
            Progress::Compare(ledger, answer) => {
                let reply = self.compare(&ledger)?;
                // This fails only when the collector stops.
                let _ = answer.send(reply);
            }
        }
        Ok(())
    }

    /// Switches to the newest collector component that has come into force.
    fn take_new_code(&mut self) {
        while let Ok(new) = self.new_code.try_recv() {
            self.recorder = Recorder::new(new.0);
            let component = self.recorder.component();
            tracing::info!(component = %code_name(component), "events are now recorded by this component");
            self.spool.record_by(component);
            self.code.set(component);
            self.stats.change(|stats| stats.component = code_name(component));
        }
    }

    /// Runs one round: spools events, signs batches, syncs both to disk, and only then passes the batches to
    /// the submitter.
    fn round(&mut self, taken: &mut Vec<SourceItem>) -> Result<(), SpoolError> {
        // Do this on a full disk too, because final batches free space.
        self.forget_proven()?;
        self.watch_contract();
        self.resend()?;
        if let Some(full) = self.full_disk {
            return if full.retry <= Instant::now() {
                block_in_place(|| self.retry_full_disk(full))
            } else {
                Ok(())
            };
        }
        self.take_what_waits(taken);
        self.take_new_code();
        self.follow_labels();
        self.renew()?;
        self.retries.awaits_refused &= self.spool.in_flight() > 0;
        self.watch_pressure(self.anchor.newest().limits.actor_daily_bytes);
        let gap = self.watch_bound();
        if !taken.is_empty() {
            self.watch_clock();
        }
        match self.recorder.component() {
            // The collector component may be slow, and must not hold up the task that reads the source.
            Some(_) if !taken.is_empty() => block_in_place(|| self.take_all(taken)),
            _ => self.take_all(taken),
        }
        self.beat();
        self.note_waiting();
        if self.spool.wants_commit() {
            self.unsynced.get_or_insert_with(Instant::now);
        }
        let is_due = gap || self.sync_left().is_some_and(|left| left.is_zero());
        if is_due || self.is_time_to_cut() {
            self.write()?;
        }
        let (spooled, oldest_nano) = (self.spool.unfinal(), self.spool.oldest_unfinal_nano());
        self.stats.change(|stats| {
            stats.spooled = spooled;
            stats.oldest_unfinal_nano = oldest_nano.unwrap_or_default();
        });
        Ok(())
    }

    /// Signs the batches that are due, and syncs the spool. A small write to a fast disk blocks this thread
    /// without `block_in_place`, provided that the source reads on another thread.
    fn write(&mut self) -> Result<(), SpoolError> {
        let is_small = self.spool.unbatched() < SMALL && self.options.is_read_apart;
        let began = Instant::now();
        let written = match is_small && !self.disk_is_slow {
            true => self.cut_and_commit(),
            false => block_in_place(|| self.cut_and_commit()),
        };
        if is_small {
            self.disk_is_slow = began.elapsed() > QUICK;
        }
        written
    }

    fn cut_and_commit(&mut self) -> Result<(), SpoolError> {
        while self.is_time_to_cut() {
            let signer = self.identity.get();
            match self.spool.cut(&self.options.limits, &*signer, now_nano())? {
                Some(batch) => {
                    self.cut.push(batch);
                    self.pace.cut = Some(Instant::now());
                    // The remaining events start their wait for a batch now.
                    self.pace.waiting = None;
                    self.note_waiting();
                }
                None => break,
            }
        }
        match self.spool.wants_commit() {
            true => self.commit(),
            false => Ok(()),
        }
    }

    fn take_all(&mut self, taken: &mut Vec<SourceItem>) {
        let (mut line, quota) = (0, self.anchor.newest().limits.actor_daily_bytes);
        self.recorder.begin_round();
        for given in taken.drain(..) {
            let given = self.select(given);
            // One round of large events can fill the disk.
            self.watch_bound();
            self.watch_pressure(quota);
            if let Some(full) = &mut self.full
                && full.drops(&given)
            {
                continue;
            }
            match given {
                SourceItem::Event(sourced) => {
                    line = line.max(sourced.line);
                    self.take(sourced);
                }
                SourceItem::Inventory(asked) => self.reconcile(*asked),
                SourceItem::LeftOut(prints) => {
                    prints.into_iter().for_each(|print| self.spool.leave_out(print))
                }
            }
        }
        if line > 0 {
            self.spool.set_position(Position {
                source: self.options.source.clone(),
                lines: line,
            });
        }
    }

    /// Syncs the spool, and then passes the new batches to the submitter.
    fn commit(&mut self) -> Result<(), SpoolError> {
        match self.spool.commit() {
            Ok(()) => {
                self.unsynced = None;
                let cut = std::mem::take(&mut self.cut);
                cut.into_iter().for_each(|batch| self.pass_to_submitter(batch));
                Ok(())
            }
            Err(error @ SpoolError::Full { .. }) => {
                self.disk_is_full(&error);
                Ok(())
            }
            Err(error) => Err(error),
        }
    }

    fn pass_to_submitter(&self, batch: Prepared) {
        // The submitter is gone only when the collector stops; the batch is in the spool.
        let _ = self.batches.send(batch);
    }
}

impl Drop for Pipeline {
    /// Syncs the events that are not on disk yet.
    fn drop(&mut self) {
        if self.unsynced.is_some()
            && let Err(error) = self.spool.commit()
        {
            tracing::error!(%error, "the newest events could not be written to the spool: they are asked for again");
        }
    }
}
