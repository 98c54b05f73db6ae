//! Lists the stretches of routine events in each history, so that readers can skip them.

use crate::CallContext;
use crate::event2ledger::ledger::{logs, state};
use e2l_event::logs::routine;
use e2l_event::{Day, EventKind, EventRef, Stretch};

/// Minimum length of a listed stretch. Fewer events are cheaper to read than to skip.
const SHORTEST: u64 = 32;
/// A stretch that is still growing is listed again after this many events at the latest.
const LISTED_EVERY: u64 = 256;

/// Extends the history's current stretch by the event at `position`, or begins a new stretch. The current
/// stretch is kept in the state, and appended to the `routine/` log from time to time.
pub fn note(context: &CallContext, event: &EventRef, history: &[u8], position: u64) {
    if position < SHORTEST || !event.is_routine() {
        return;
    }
    let is_collector = event.kind == EventKind::Collector;
    // Capped at the block time, as readers cap the time at which a subject was last known to be alive.
    let nano = event.time_nano.min(context.block_time_nano);
    // A collector's stretch ends at midnight, so that readers can see on which days it reported.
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

/// Whether a growing stretch is appended to the log at its current length.
fn is_due(stretch: &Stretch) -> bool {
    length(stretch).is_power_of_two() || length(stretch).is_multiple_of(LISTED_EVERY)
}
