//! Carries out the action that [`decide`] chooses when spool and ledger disagree. A *rewind* restores batches
//! that a resume has dropped. A *renewal* copies the events that are not on the ledger into a new
//! incarnation. The spool may also just enter a new epoch.

use super::{Pipeline, Signing};
use crate::base::clock::now_nano;
use crate::base::stats::SharedStats;
use crate::events::LabelFilter;
use crate::events::gap;
use crate::recording::{Recorded, Recorder, strip};
use crate::spool::{Action, Cause, LedgerView, Reopening, Rewound, Situation, Spool, SpoolError, decide};
use crate::submit::Reply;
use e2l_ledger::SenderHead;
use e2l_ledger::event::Event;
use std::time::Duration;
use tokio::sync::mpsc;
use tokio::task::block_in_place;
use tokio::time::Instant;

/// Interval between two attempts to write to a full disk.
const RETRY: Duration = Duration::from_millis(500);
/// Least pause after the disk had no room for a copy of the spool.
const COPY_RETRY: Duration = Duration::from_secs(10);
/// The alarm while the disk has no room for a copy of the spool.
const NO_ROOM: &str = "events wait in the spool until there is room for a copy of it";

/// A pending change to a new incarnation, into which all events that are not on the ledger are copied.
#[derive(Debug, Clone)]
pub struct Renewal {
    /// The collector's last batch on the ledger.
    head: SenderHead,
    cause: Cause,
    /// When the disagreement was found, in nanoseconds since the Unix epoch. If `cause` means that events
    /// were lost, the new spool infers no events before this time.
    found_nano: i64,
    /// The earliest time of the next attempt.
    due: Instant,
    /// What the gap will report. The first attempt saves it here, because after a failed attempt the spool no
    /// longer has these values.
    loss: Option<Loss>,
}

/// What the gap of a renewal reports.
#[derive(Debug, Clone, Copy)]
struct Loss {
    /// Events that the ledger has refused, in batches that the spool is about to forget.
    refused: u64,
    /// How far the spool had read its source, in nanoseconds since the Unix epoch.
    read_nano: i64,
}

impl Renewal {
    /// Plans a new incarnation after `head`, the collector's proven last batch on the ledger.
    pub fn after(head: SenderHead, cause: Cause, found_nano: i64) -> Self {
        Self {
            head,
            cause,
            found_nano,
            due: Instant::now(),
            loss: None,
        }
    }

    /// Begins a new incarnation with all events that are not on the ledger, and records a gap. The recording
    /// rules are applied to each event again, and the event is reduced to at most `most` bytes.
    ///
    /// # Errors
    /// As for [`Spool::reopen`]. The old spool then remains.
    pub fn renew(
        &mut self,
        spool: &mut Spool,
        (recorder, labels, most): (&mut Recorder, &LabelFilter, usize),
        stats: &SharedStats,
    ) -> Result<(), SpoolError> {
        let (sender, old) = (spool.sender().clone(), spool.incarnation());
        let Loss { refused, read_nano } = *self.loss.get_or_insert_with(|| Loss {
            refused: self.head.failed.saturating_sub(spool.failed()),
            read_nano: spool.recorded().read_nano().unwrap_or(spool.opened_nano()),
        });
        let (forgets_before, above) = match self.cause {
            Cause::Unacceptable => (None, 0),
            Cause::OlderCopy { above } => (Some(self.found_nano), above),
            Cause::LostBatches => (Some(self.found_nano), 0),
        };
        let preface = match self.cause {
            Cause::Unacceptable => None,
            Cause::OlderCopy { .. } => Some(gap::older_copy(
                &sender,
                &self.head,
                (read_nano, now_nano()),
                (0, 0),
            )),
            Cause::LostBatches => spool
                .oldest_unfinal_nano()
                .map(|nano| gap::ledger_lost(&sender, &self.head, nano)),
        };
        let reopening = Reopening {
            preface,
            head: &self.head,
            component: recorder.component(),
            forgets_before,
            above,
        };
        let (mut asked, mut failures, mut counts) = (0_usize, 0, (0, 0));
        let anew = |event: &mut Event| {
            if asked.is_multiple_of(1024) {
                recorder.begin_round();
            }
            asked += 1;
            match recorder.record(event) {
                Recorded::Taken => {}
                Recorded::LeftOut => {
                    strip(event);
                    return false;
                }
                Recorded::Bare { .. } => failures += 1,
            }
            // The size limit may have changed too.
            labels.fit(event, most);
            true
        };
        let closing_gap = |recorded, left_out| {
            counts = (recorded, left_out);
            match self.cause {
                Cause::Unacceptable => {
                    tracing::error!(
                        alarm = true,
                        incarnation = old,
                        recorded,
                        left_out,
                        "the peers no longer accept the signed batches: their events are recorded anew in another incarnation"
                    );
                    gap::recorded_anew(&sender, old, (recorded, left_out, refused), now_nano())
                }
                Cause::LostBatches => {
                    tracing::error!(
                        alarm = true,
                        recorded,
                        "the ledger has lost batches of this collector: a gap is recorded"
                    );
                    gap::ledger_lost(&sender, &self.head, now_nano())
                }
                Cause::OlderCopy { .. } => {
                    tracing::error!(
                        alarm = true,
                        incarnation = self.head.incarnation,
                        last_batch = self.head.sequence,
                        recorded,
                        "the ledger has batches that this spool never signed: it is an older copy, or somebody else signs with \
                         this key; another incarnation is begun, and a gap recorded"
                    );
                    gap::older_copy(&sender, &self.head, (read_nano, now_nano()), (recorded, refused))
                }
            }
        };
        spool.reopen(&reopening, anew, closing_gap)?;
        let (recorded, left_out) = counts;
        stats.change(|stats| {
            stats.recorded_anew += recorded;
            stats.gaps += u64::from(forgets_before.is_some());
            stats.left_out += left_out;
            stats.component_failures += failures;
            stats.gaps += 1;
        });
        Ok(())
    }
}

impl Pipeline {
    /// Compares the spool with the ledger, and carries out the decision.
    pub(super) fn compare(&mut self, ledger: &LedgerView) -> Result<Reply, SpoolError> {
        let head = &ledger.head;
        let is_new_epoch = ledger.epoch > self.spool.epoch();
        if is_new_epoch {
            if self.renewal.is_some() || self.full_disk.is_some() {
                return Ok(Reply::Wait);
            }
            // Answers and proofs of the old epoch no longer count.
            self.signing = Signing::Waits;
            self.proven.clear();
            self.settled = 0;
        }
        let mut situation = self.spool.situation(ledger);
        loop {
            match decide(situation) {
                Action::Continue => return self.continue_after(head),
                // `Begin` is only for a collector without a spool.
                Action::Wait | Action::Begin { .. } => return Ok(Reply::Wait),
                Action::Rewind => match self.rewind(ledger)? {
                    Some(rewound) => situation = Situation::Rewound(rewound),
                    None => return Ok(Reply::Wait),
                },
                Action::EnterEpoch => return Ok(self.enter_epoch(ledger.epoch)),
                Action::Renew(cause) => {
                    self.give_up(head.clone(), cause);
                    // The spool enters the new epoch only after the new incarnation has begun. If the
                    // collector crashes before that, its next start detects the loss again.
                    return Ok(match is_new_epoch {
                        true => Reply::Wait,
                        false => Reply::GivenUp(self.spool.incarnation()),
                    });
                }
            }
        }
    }

    fn continue_after(&mut self, head: &SenderHead) -> Result<Reply, SpoolError> {
        self.retries.awaits_refused |= self.spool.has_unknown_failures(head);
        if self.signing == Signing::Waits {
            self.signing = Signing::Resends { sent: 0 };
        }
        // By the time it gets the reply, the submitter must have all batches up to the ledger's last one.
        self.settled = self.settled.max(self.spool.reached_by(head));
        self.watch_contract();
        self.resend()?;
        Ok(Reply::Continue)
    }

    /// Restores the batches that a resume has dropped from the ledger. Returns `None` if the disk is full.
    fn rewind(&mut self, ledger: &LedgerView) -> Result<Option<Rewound>, SpoolError> {
        tracing::warn!(
            epoch = ledger.epoch,
            incarnation = ledger.head.incarnation,
            last_batch = ledger.head.sequence,
            "a resume has dropped final batches of this collector: they are sent again"
        );
        match block_in_place(|| self.spool.rewind(&ledger.head)) {
            Err(error @ SpoolError::Full { .. }) => {
                self.disk_is_full(&error);
                Ok(None)
            }
            rewound => rewound.map(Some),
        }
    }

    fn enter_epoch(&mut self, epoch: u64) -> Reply {
        self.spool.enter_epoch(epoch);
        let (sender, batches) = mpsc::unbounded_channel();
        self.batches = sender;
        let failed = self.spool.failed();
        Reply::NewEpoch { batches, failed }
    }

    /// Stops signing, and schedules a new incarnation that follows `head`, the collector's last batch on the
    /// ledger.
    pub(super) fn give_up(&mut self, head: SenderHead, cause: Cause) {
        self.signing = Signing::Waits;
        self.renewal = Some(Renewal::after(head, cause, now_nano()));
    }

    /// Returns how long the pipeline may sleep while a new incarnation waits for room on the disk.
    pub(super) fn renewal_left(&self) -> Option<Duration> {
        self.renewal.as_ref().map(|_| RETRY)
    }

    /// Begins the pending new incarnation, if an attempt is due.
    pub(super) fn renew(&mut self) -> Result<(), SpoolError> {
        let Some(mut renewal) = self.renewal.take_if(|renewal| renewal.due <= Instant::now()) else {
            return Ok(());
        };
        // Batches that were just signed are not sent. The commit keeps their events in the old spool.
        self.cut.clear();
        match block_in_place(|| self.spool.commit()) {
            Ok(()) => {}
            Err(SpoolError::Full { .. }) => {
                self.renewal = Some(Renewal {
                    due: Instant::now() + RETRY,
                    ..renewal
                });
                return Ok(());
            }
            Err(error) => return Err(error),
        }
        self.unsynced = None;
        let most = self.options.limits.event_bytes;
        let began = Instant::now();
        match block_in_place(|| {
            renewal.renew(
                &mut self.spool,
                (&mut self.recorder, &self.labels, most),
                &self.stats,
            )
        }) {
            Err(error @ SpoolError::NoRoomForCopy(_)) => {
                tracing::error!(alarm = true, %error, "cannot begin a new incarnation: nothing is sent until then");
                self.stats.set_alarm_because(NO_ROOM, Some(error.to_string()));
                // An attempt blocks the spooling of events. So pause nine times as long, which limits
                // attempts to a tenth of the time.
                let due = Instant::now() + COPY_RETRY.max(9 * began.elapsed());
                self.renewal = Some(Renewal { due, ..renewal });
                return Ok(());
            }
            renewed => renewed?,
        }
        self.stats.set_alarm(NO_ROOM, false);
        self.settled = 0;
        self.signing = Signing::Goes;
        Ok(())
    }
}
