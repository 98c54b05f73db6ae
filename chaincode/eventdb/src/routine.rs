//! Lists each history's [`Stretch`]es: series of consecutive routine events, such as health checks or
//! heartbeats. Readers can skip these events.

use crate::CallContext;
use crate::event2ledger::ledger::{logs, state};
use e2l_event::logs::routine;
use e2l_event::{Day, EventKind, EventRef, Stretch};

/// Minimum number of events in a [`Stretch`] that is appended to the log. Fewer events are cheaper to read
/// than to skip.
const SHORTEST: u64 = 32;
/// A [`Stretch`] that is still growing is appended to the log again after at most this many events.
const LISTED_EVERY: u64 = 256;

/// If the event at `position` is routine, such as a health check or a heartbeat, adds it to the history's
/// current [`Stretch`] or begins a new one. The current stretch is kept in the state, and appended to the
/// `routine/` log from time to time.
pub fn note(context: &CallContext, event: &EventRef, history: &[u8], position: u64) {
    if position < SHORTEST || !event.is_routine() {
        return;
    }
    let is_collector = event.kind == EventKind::Collector;
    // Readers take an event as proof that its subject was alive, but only up to the block's time. Apply the
    // same cap here.
    let nano = event.time_nano.min(context.block_time_nano);
    // In a collector's own history, a series of routine events is split at midnight, so that readers can see
    // on which days the collector reported.
    let goes_on = |open: &Stretch| {
        open.last + 1 == position
            && open.last_nano <= nano
            && (!is_collector || Day::of(open.last_nano) == Day::of(nano))
    };
    let name = routine(history);
    let mut current = Stretch {
        first: position,
        last: position,
        first_nano: nano,
        last_nano: nano,
    };
    let to_list = match state::get(&name).and_then(|bytes| Stretch::decode(&bytes)) {
        Some(open) if goes_on(&open) => {
            (current.first, current.first_nano) = (open.first, open.first_nano);
            Some(current).filter(is_due)
        }
        ended => ended.filter(|ended| !is_due(ended)),
    };
    if let Some(stretch) = to_list.filter(|stretch| length(stretch) >= SHORTEST) {
        logs::append(&name, &stretch.encode());
    }
    state::put(&name, &current.encode());
}

fn length(stretch: &Stretch) -> u64 {
    stretch.last - stretch.first + 1
}

/// Whether a growing [`Stretch`] has reached a length at which it is appended to the log.
fn is_due(stretch: &Stretch) -> bool {
    length(stretch).is_power_of_two() || length(stretch).is_multiple_of(LISTED_EVERY)
}
