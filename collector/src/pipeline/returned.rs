//! Events that the ledger has and did not execute: the contract is not in force, the limits are too low, or it rejects them. None is
//! lost silently: each is brought again, and where that does not help a gap names it.
//!
//! While nothing is executed, one event at a time is tried, more and more seldom.

use super::Pipeline;
use crate::error::CollectorError;
use crate::gap;
use crate::spool::{CHAINCODE, Returned};
use crate::submit::{Failure, Proven};
use e2l_ledger::ValidationCode;
use e2l_ledger::attributes::{REFUSED, REFUSED_AT};
use e2l_ledger::event::{Event, EventKind, Observation};
use std::collections::HashMap;
use std::time::Duration;
use tokio::time::Instant;

/// Said while it is so.
const NOT_EXECUTED: &str =
    "the ledger does not execute this collector's events: they are kept and brought again";
/// The same.
const NO_CONTRACT: &str = "no contract that keeps events is in force: they wait in the spool";
/// The same.
const GAP_REFUSED: &str = "the contract rejects what this collector says of missing events: see its log";

/// First and longest pause between two attempts.
const PAUSES: (Duration, Duration) = (Duration::from_secs(1), Duration::from_secs(60));
/// Between two looks at the configuration while there is no contract.
const LOOK: Duration = Duration::from_secs(1);
/// An event that is refused so often, while others are executed, is given up: a gap names it.
const TRIES: u32 = 3;

/// Whether the ledger executes what it is sent, and which events it has refused.
#[derive(Debug, Default)]
pub struct Standstill {
    pause: Option<Pause>,
    /// There is no contract to execute anything.
    pub(super) lacks_contract: bool,
    /// Signed batches hold refused events. Another batch would overtake those.
    pub(super) awaits_refused: bool,
    /// Events that were executed since the start.
    executed: u64,
    /// By an event's number: how often it was refused while others were executed, and how many were by then.
    refused: HashMap<u64, (u32, u64)>,
}

#[derive(Debug, Clone, Copy)]
struct Pause {
    until: Instant,
    length: Duration,
    /// First height of the configuration under which nothing was executed.
    config_from: u64,
}

impl Standstill {
    /// Something was refused under the configuration that is in force from this height on.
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

    /// So many events were executed.
    fn end(&mut self, executed: u64) -> bool {
        self.executed += executed;
        executed > 0 && self.pause.take().is_some()
    }

    /// How often the event of this number has been refused while others were executed, this time included.
    fn count(&mut self, number: u64) -> u32 {
        match self.refused.remove(&number) {
            // Nothing else was executed since: it need not be the event's fault.
            Some((times, executed)) if executed == self.executed => times,
            Some((times, _)) => times + 1,
            None => 1,
        }
    }

    /// The event has this number now.
    fn keep(&mut self, number: u64, times: u32) {
        self.refused.insert(number, (times, self.executed));
    }

    /// Events of lower numbers are final.
    fn forget_before(&mut self, number: u64) {
        if !self.refused.is_empty() {
            self.refused.retain(|refused, _| *refused >= number);
        }
    }

    /// Whether a signed batch may be sent, with so many under way.
    pub(super) fn may_send(&self, in_flight: u64, now: Instant) -> bool {
        let rests = self.pause.is_some_and(|pause| now < pause.until || in_flight > 0);
        !self.lacks_contract && !rests
    }

    /// Whether a batch may be signed, with so many under way.
    pub(super) fn may_cut(&self, in_flight: u64, now: Instant) -> bool {
        !self.awaits_refused && self.may_send(in_flight, now)
    }

    /// Until something may be tried again; `None` where nothing stands still.
    pub(super) fn left(&self, now: Instant) -> Option<Duration> {
        if self.lacks_contract {
            return Some(LOOK);
        }
        let left = self.pause?.until.saturating_duration_since(now);
        // Afterwards the answer to the one that is tried is waited for.
        (!left.is_zero()).then_some(left)
    }
}

impl Pipeline {
    /// The ledger has not executed something.
    pub(super) fn stands_still(&mut self, why: String) {
        self.standstill.begin(self.anchor.newest_from(), Instant::now());
        self.standstill.awaits_refused = true;
        self.stats.trouble_because(NOT_EXECUTED, Some(why));
    }

    /// Sends nothing that nobody would execute, and tries again at once what another configuration may execute.
    pub(super) fn watch_contract(&mut self) {
        let config = self.anchor.newest();
        let lacks_contract = config.chaincode(CHAINCODE).is_none();
        if self.standstill.lacks_contract != lacks_contract {
            self.standstill.lacks_contract = lacks_contract;
            self.stats.trouble(NO_CONTRACT, lacks_contract);
        }
        let newest_from = self.anchor.newest_from();
        if let Some(pause) = &mut self.standstill.pause {
            if pause.config_from != newest_from {
                (pause.until, pause.config_from) = (Instant::now(), newest_from);
            }
            self.options.limits.events = 1;
        }
    }

    /// Forgets what is proven to be on the ledger, and takes again what was not executed.
    pub(super) fn forget_proven(&mut self) -> Result<(), CollectorError> {
        // On a full disk nothing can be taken again: what holds it is kept.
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
            if self.standstill.end(events.saturating_sub(failures.len() as u64)) {
                self.stats.trouble(NOT_EXECUTED, false);
            }
            for failure in failures {
                self.take_back(&failure)?;
            }
            self.spool.finalize(last, head.failed);
            self.standstill.forget_before(self.spool.first_unfinal());
        }
        Ok(())
    }

    fn take_back(&mut self, failure: &Failure) -> Result<(), CollectorError> {
        let Some(Returned {
            mut event,
            since_nano,
        }) = self.spool.signed_event(failure.batch, failure.index)?
        else {
            return Ok(());
        };
        self.spool.mark_refused(failure.batch, failure.index);
        let (code, times) = (failure.code, self.standstill.count(event.sequence));
        // A contract that rejects everything rejects gaps too. They must outlast it, or the loss would leave no trace.
        let gives_up = (code == ValidationCode::ContractRejected && !is_gap(&event)) || times >= TRIES;
        tracing::error!(
            alarm = true, %code, why = failure.why, action = %event.action, id = %event.actor_id, gives_up,
            "the ledger did not execute an event: it is brought again, or named in a gap"
        );
        if gives_up && is_gap(&event) {
            self.stats.trouble_because(GAP_REFUSED, Some(failure.why.clone()));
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
            // The event is not at fault, so it keeps its turn.
            self.spool.requeue(&mut event, since_nano);
        } else {
            // The event may be at fault, so it must not hold up the others.
            self.spool.take_again(&mut event, since_nano);
            if !gives_up {
                self.standstill.keep(event.sequence, times);
            }
        }
        self.stats.change(|stats| {
            stats.brought_again += 1;
            stats.gaps += u64::from(gives_up);
        });
        Ok(())
    }

    /// Events were not executed, and no peer can say which.
    pub(super) fn say_unnamed(&mut self, events: u64) {
        tracing::error!(
            alarm = true,
            events,
            "the ledger did not execute events of which no peer can say which: a gap is recorded"
        );
        let gap = gap::refused_unnamed(self.spool.sender(), events, crate::clock::now_nano());
        self.say(gap);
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
        let mut standstill = Standstill::default();
        assert!(standstill.may_cut(7, start));
        let mut now = start;
        for length in [1, 2, 4, 8, 16, 32, 60, 60] {
            standstill.begin(0, now);
            // What was under way already changes nothing.
            standstill.begin(0, now);
            assert_eq!(standstill.left(now), Some(S(length)));
            assert!(!standstill.may_cut(0, now + S(length - 1)));
            now += S(length);
            assert!(standstill.may_cut(0, now) && !standstill.may_cut(1, now));
        }
        assert!(standstill.end(1));
        assert!(standstill.may_cut(7, now));
    }

    #[test]
    fn an_event_is_given_up_only_if_others_are_executed() {
        let mut standstill = Standstill::default();
        for number in 1..10 {
            assert_eq!(standstill.count(number), 1, "nothing is executed");
            standstill.keep(number + 1, 1);
        }
        standstill.end(1);
        assert_eq!(standstill.count(10), 2);
        standstill.keep(11, 2);
        standstill.end(1);
        assert_eq!(standstill.count(11), TRIES);
    }
}
