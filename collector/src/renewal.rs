//! A new incarnation, where what was signed before is not taken any more, or the spool is an older copy: what is not on the ledger is
//! recorded anew. And other code, which comes into force.

use crate::clock::now_nano;
use crate::error::CollectorError;
use crate::gap;
use crate::labels::LabelFilter;
use crate::pipeline::{Pipeline, Signing};
use crate::recording::{Recorded, Recorder, code_name, strip};
use crate::spool::{Reopening, Spool, SpoolError};
use crate::stats::SharedStats;
use e2l_ledger::SenderHead;
use e2l_ledger::event::Event;
use std::time::Duration;
use tokio::task::block_in_place;
use tokio::time::Instant;

/// Interval between two attempts to write to a full disk.
const RETRY: Duration = Duration::from_millis(500);
/// Least pause after the disk had no room for a copy of the spool.
const COPY_RETRY: Duration = Duration::from_secs(10);
/// The alarm while the disk has no room for that copy.
const NO_ROOM: &str = "events wait in the spool until there is room for a copy of it";

/// Why nothing that waits will be taken by the ledger.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Reason {
    /// Peers do not take what was signed: the actors have agreed on something else since.
    NotTaken,
    /// The ledger has batches that this spool never signed.
    OlderCopy {
        /// What was before this moment is not the new spool's business, nanoseconds since the Unix epoch.
        since_nano: i64,
        /// Batches of this incarnation wait at peers, and have not come on the ledger: the new one is a later one. 0 for none.
        above: u64,
    },
    /// A resume has dropped final batches that the spool has evicted.
    LostBatches {
        /// As for an older copy.
        since_nano: i64,
    },
}

impl Reason {
    /// Why a spool cannot go on after `head`, the collector's last batch on the ledger. `unsigned` is a batch that waits at a peer,
    /// and that the spool has never signed. `now_nano` is in nanoseconds since the Unix epoch.
    pub fn of(spool: &Spool, head: &SenderHead, unsigned: Option<&SenderHead>, now_nano: i64) -> Self {
        match unsigned {
            None if spool.has_given_up(head) => Self::NotTaken,
            _ => Self::OlderCopy {
                since_nano: now_nano,
                above: unsigned.map_or(0, |unsigned| unsigned.incarnation),
            },
        }
    }
}

/// A pending change to a new incarnation, in which all events that are not on the ledger are recorded anew.
#[derive(Debug, Clone)]
pub struct Renewal {
    /// The collector's last batch on the ledger.
    head: SenderHead,
    reason: Reason,
    /// The earliest time of the next attempt.
    due: Instant,
    /// The facts for the gap. The first attempt saves them, because a failed attempt erases them from the
    /// spool.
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
    pub fn after(head: SenderHead, reason: Reason) -> Self {
        Self {
            head,
            reason,
            due: Instant::now(),
            loss: None,
        }
    }

    /// Begins a new incarnation with all events that are not on the ledger, and records a gap. Each event
    /// passes the recorder again, and is fitted into `most` bytes.
    ///
    /// # Errors
    /// As for [`Spool::reopen`]. The old spool is still there then.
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
        let (forgets_before, above) = match self.reason {
            Reason::NotTaken => (None, 0),
            Reason::OlderCopy { since_nano, above } => (Some(since_nano), above),
            Reason::LostBatches { since_nano } => (Some(since_nano), 0),
        };
        let preface = match self.reason {
            Reason::NotTaken => None,
            Reason::OlderCopy { .. } => Some(gap::older_copy(
                &sender,
                &self.head,
                (read_nano, now_nano()),
                (0, 0),
            )),
            Reason::LostBatches { .. } => spool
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
        let statement = |recorded, left_out| {
            counts = (recorded, left_out);
            match self.reason {
                Reason::NotTaken => {
                    tracing::error!(
                        alarm = true,
                        incarnation = old,
                        recorded,
                        left_out,
                        "peers do not take what this collector has signed: its events are recorded anew in another incarnation"
                    );
                    gap::recorded_anew(&sender, old, (recorded, left_out, refused), now_nano())
                }
                Reason::LostBatches { .. } => {
                    tracing::error!(
                        alarm = true,
                        recorded,
                        "the ledger has lost batches of this collector: a gap is recorded"
                    );
                    gap::ledger_lost(&sender, &self.head, now_nano())
                }
                Reason::OlderCopy { .. } => {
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
        spool.reopen(&reopening, anew, statement)?;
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
    /// Switches to the newest collector component that has come into force.
    pub(crate) fn take_new_code(&mut self) {
        while let Ok(new) = self.new_code.try_recv() {
            self.recorder = Recorder::new(new.0);
            let component = self.recorder.component();
            tracing::info!(component = %code_name(component), "events are recorded by this from now on");
            self.spool.record_by(component);
            self.code.set(component);
            self.stats.change(|stats| stats.component = code_name(component));
        }
    }

    /// How long the pipeline may sleep while a renewal waits for room on the disk.
    pub(crate) fn renewal_left(&self) -> Option<Duration> {
        self.renewal.as_ref().map(|_| RETRY)
    }

    /// Begins the pending new incarnation, if an attempt is due.
    pub(crate) fn renew(&mut self) -> Result<(), CollectorError> {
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
            Err(error) => return Err(error.into()),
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
                tracing::error!(alarm = true, %error, "the collector sends nothing for now");
                self.stats.trouble_because(NO_ROOM, Some(error.to_string()));
                // No events are taken during an attempt, so attempts get at most a tenth of the time.
                let due = Instant::now() + COPY_RETRY.max(9 * began.elapsed());
                self.renewal = Some(Renewal { due, ..renewal });
                return Ok(());
            }
            renewed => renewed?,
        }
        self.stats.trouble(NO_ROOM, false);
        self.settled = 0;
        self.signing = Signing::Goes;
        Ok(())
    }
}
