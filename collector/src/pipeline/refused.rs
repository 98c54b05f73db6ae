//! Handles refused events: those that are on the ledger but were not executed, because no contract is in
//! force, a limit is too low, or the contract rejects them.
//!
//! No event is lost silently: each is sent again, or named in a gap. While nothing is executed, the collector
//! tries one event at a time, with growing pauses.

use super::Pipeline;
use crate::events::gap;
use crate::spool::{CHAINCODE, RefusedEvent, SpoolError};
use crate::submit::{Failure, Proven};
use e2l_ledger::ValidationCode;
use e2l_ledger::attributes::{REFUSED, REFUSED_AT};
use e2l_ledger::event::{Event, EventKind, Observation};
use std::collections::HashMap;
use std::time::Duration;
use tokio::time::Instant;

/// The alarm while the ledger refuses events.
const NOT_EXECUTED: &str =
    "the ledger does not execute this collector's events: they are kept and brought again";
/// The alarm while the configuration has no events contract.
const NO_CONTRACT: &str = "no contract that keeps events is in force: they wait in the spool";
/// The alarm after the contract has repeatedly refused a gap.
const GAP_REFUSED: &str = "the contract rejects what this collector says of missing events: see its log";

/// First and longest pause between two attempts.
const PAUSES: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(60));
/// Interval between two checks of the configuration while there is no events contract.
const LOOK: Duration = Duration::from_secs(1);
/// An event is replaced by a gap after this many refusals. A further refusal counts only if the ledger has
/// executed other events since the previous one.
const TRIES: u32 = 3;

/// The retry state for refused events: the pause between attempts, and how often each event was refused.
#[derive(Debug, Default)]
pub struct Retries {
    pause: Option<Pause>,
    /// Whether the configuration has no events contract.
    pub(super) lacks_contract: bool,
    /// Whether batches in flight hold refused events. No new batch is signed then, because its events would
    /// reach the ledger before the refused ones are resent.
    pub(super) awaits_refused: bool,
    /// Number of events that were executed since the collector started.
    executed: u64,
    /// For each sequence number of a refused event: how often it was refused, and the value of `executed` at
    /// that time.
    refused: HashMap<u64, (u32, u64)>,
}

#[derive(Debug, Clone, Copy)]
struct Pause {
    until: Instant,
    length: Duration,
    /// The height at which the configuration of this pause came into force. A newer configuration ends the
    /// pause.
    config_from: u64,
}

impl Retries {
    /// Begins a pause after a refusal, or doubles the last pause. `config_from` is the first height of the
    /// current configuration.
    pub(super) fn begin(&mut self, config_from: u64, now: Instant) {
        let length = match self.pause {
            Some(pause) if now < pause.until => return,
            Some(pause) => (pause.length * 2).min(PAUSES.1),
            None => PAUSES.0,
        };
        self.pause = Some(Pause {
            until: now + length,
            length,
            config_from,
        });
    }

    /// Counts executed events. Returns whether that ends a pause.
    fn end(&mut self, executed: u64) -> bool {
        self.executed += executed;
        executed > 0 && self.pause.take().is_some()
    }

    /// Counts a refusal of the event with this sequence number, and returns the event's count of refusals.
    /// See [`TRIES`].
    fn count(&mut self, number: u64) -> u32 {
        match self.refused.remove(&number) {
            // No other event was executed since the previous refusal, so this event may not be at fault.
            Some((times, executed)) if executed == self.executed => times,
            Some((times, _)) => times + 1,
            None => 1,
        }
    }

    /// Stores an event's count of refusals under its new sequence number.
    fn keep(&mut self, number: u64, times: u32) {
        self.refused.insert(number, (times, self.executed));
    }

    /// Forgets the counts of events below this sequence number, which are final.
    fn forget_before(&mut self, number: u64) {
        if !self.refused.is_empty() {
            self.refused.retain(|refused, _| *refused >= number);
        }
    }

    /// Returns whether a signed batch may be sent while `in_flight` others are not final.
    pub(super) fn may_send(&self, in_flight: u64, now: Instant) -> bool {
        let rests = self.pause.is_some_and(|pause| now < pause.until || in_flight > 0);
        !self.lacks_contract && !rests
    }

    /// Returns whether a new batch may be signed while `in_flight` others are not final.
    pub(super) fn may_cut(&self, in_flight: u64, now: Instant) -> bool {
        !self.awaits_refused && self.may_send(in_flight, now)
    }

    /// Returns the time until the next attempt, or `None` if there is no pause.
    pub(super) fn left(&self, now: Instant) -> Option<Duration> {
        if self.lacks_contract {
            return Some(LOOK);
        }
        let left = self.pause?.until.saturating_duration_since(now);
        // After the pause no timer is needed: the peer's answer wakes the pipeline.
        (!left.is_zero()).then_some(left)
    }
}

impl Pipeline {
    /// Pauses sending and raises an alarm, because the ledger has refused an event.
    pub(super) fn pause_after_refusal(&mut self, why: String) {
        self.retries.begin(self.anchor.newest_from(), Instant::now());
        self.retries.awaits_refused = true;
        self.stats.set_alarm_because(NOT_EXECUTED, Some(why));
    }

    /// Holds batches back while there is no events contract, and ends a pause at once when the configuration
    /// changes.
    pub(super) fn watch_contract(&mut self) {
        let config = self.anchor.newest();
        let lacks_contract = config.chaincode(CHAINCODE).is_none();
        if self.retries.lacks_contract != lacks_contract {
            self.retries.lacks_contract = lacks_contract;
            self.stats.set_alarm(NO_CONTRACT, lacks_contract);
        }
        let newest_from = self.anchor.newest_from();
        if let Some(pause) = &mut self.retries.pause {
            if pause.config_from != newest_from {
                (pause.until, pause.config_from) = (Instant::now(), newest_from);
            }
            self.options.limits.events = 1;
        }
    }

    /// Marks proven batches as final in the spool, and spools their refused events again.
    pub(super) fn forget_proven(&mut self) -> Result<(), SpoolError> {
        // A full disk has no room to spool refused events again, so their batches must stay.
        let has_room = self.full_disk.is_none();
        while let Some(proven) = self
            .proven
            .pop_front_if(|proven| has_room || proven.failures.is_empty())
        {
            let Proven {
                last,
                events,
                failures,
                head,
            } = proven;
            if self.retries.end(events.saturating_sub(failures.len() as u64)) {
                self.stats.set_alarm(NOT_EXECUTED, false);
            }
            for failure in failures {
                self.take_back(&failure)?;
            }
            self.spool.finalize(last, head.failed);
            self.retries.forget_before(self.spool.first_unfinal());
        }
        Ok(())
    }

    fn take_back(&mut self, failure: &Failure) -> Result<(), SpoolError> {
        let Some(RefusedEvent {
            mut event,
            since_nano,
        }) = self.spool.signed_event(failure.batch, failure.index)?
        else {
            return Ok(());
        };
        self.spool.mark_refused(failure.batch, failure.index);
        let (code, times) = (failure.code, self.retries.count(event.sequence));
        // A rejected event is replaced by a gap at once, but a rejected gap is retried. A faulty contract may
        // reject everything, and if the gaps were dropped too, the loss would leave no trace.
        let gives_up = (code == ValidationCode::ContractRejected && !is_gap(&event)) || times >= TRIES;
        tracing::error!(
            alarm = true, %code, why = failure.why, action = %event.action, id = %event.actor_id, gives_up,
            "the ledger did not execute an event: it is brought again, or named in a gap"
        );
        if gives_up && is_gap(&event) {
            self.stats
                .set_alarm_because(GAP_REFUSED, Some(failure.why.clone()));
            return Ok(());
        }
        let (height, index) = failure.place;
        let refused_at = event
            .attributes
            .remove(REFUSED_AT)
            .unwrap_or_else(|| format!("{height}:{index}"));
        if gives_up {
            event = gap::refused(&event, code, &failure.why);
        } else {
            event.attributes.insert(REFUSED.to_owned(), code.to_string());
        }
        event.attributes.insert(REFUSED_AT.to_owned(), refused_at);
        self.labels.fit(&mut event, self.options.limits.event_bytes);
        if code == ValidationCode::ExpiredChaincode {
            // The event is not at fault, so it goes to the front of the queue.
            self.spool.requeue(&mut event, since_nano);
        } else {
            // The event may be at fault, so it goes to the back of the queue, where it holds up no others.
            self.spool.take_again(&mut event, since_nano);
            if !gives_up {
                self.retries.keep(event.sequence, times);
            }
        }
        self.stats.change(|stats| {
            stats.brought_again += 1;
            stats.gaps += u64::from(gives_up);
        });
        Ok(())
    }

    /// Records a gap for refused events that no peer can identify.
    pub(super) fn record_unnamed(&mut self, events: u64) {
        tracing::error!(
            alarm = true,
            events,
            "the ledger did not execute events of which no peer can say which: a gap is recorded"
        );
        let gap = gap::refused_unnamed(self.spool.sender(), events, crate::base::clock::now_nano());
        self.record_report(gap);
    }
}

fn is_gap(event: &Event) -> bool {
    event.kind == EventKind::Collector && event.observation == Observation::Gap
}

#[cfg(test)]
mod tests {
    use super::*;

    const S: fn(u64) -> Duration = Duration::from_secs;

    #[test]
    fn while_nothing_is_executed_one_event_at_a_time_is_tried_more_and_more_seldom() {
        let start = Instant::now();
        let mut retries = Retries::default();
        assert!(retries.may_cut(7, start));
        let mut now = start;
        for length in [1, 2, 4, 8, 16, 32, 60, 60] {
            retries.begin(0, now);
            // What was under way already changes nothing.
            retries.begin(0, now);
            assert_eq!(retries.left(now), Some(S(length)));
            assert!(!retries.may_cut(0, now + S(length - 1)));
            now += S(length);
            assert!(retries.may_cut(0, now) && !retries.may_cut(1, now));
        }
        assert!(retries.end(1));
        assert!(retries.may_cut(7, now));
    }

    #[test]
    fn an_event_is_given_up_only_if_others_are_executed() {
        let mut retries = Retries::default();
        for number in 1..10 {
            assert_eq!(retries.count(number), 1, "nothing is executed");
            retries.keep(number + 1, 1);
        }
        retries.end(1);
        assert_eq!(retries.count(10), 2);
        retries.keep(11, 2);
        retries.end(1);
        assert_eq!(retries.count(11), TRIES);
    }
}
