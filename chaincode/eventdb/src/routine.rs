//! Lists the stretches of routine events in each history, so that readers can skip them.

use crate::CallContext;
use crate::event2ledger::ledger::{logs, state};
use e2l_event::logs::routine;
use e2l_event::{Day, EventKind, Glance, Stretch};

/// Fewer events than this are cheaper to read than to skip.
const SHORTEST: u64 = 32;
/// A stretch that is still growing is listed again after this many events at the latest.
const LISTED_EVERY: u64 = 256;

/// Adds an event at `position` of `history` to the current stretch, or begins a new stretch. The state keeps the current one.
pub fn note(context: &CallContext, event: &Glance, history: &[u8], position: u64) {
    if position < SHORTEST || !event.is_routine() {
        return;
    }
    let is_collector = event.kind == EventKind::Collector;
    // Readers date a sign of life no later than its block.
    let nano = event.time_nano.min(context.block_time_nano);
    // Readers must see on which days a collector spoke.
    let goes_on = |open: &Stretch| {
        open.last + 1 == position && open.last_nano <= nano && (!is_collector || Day::of(open.last_nano) == Day::of(nano))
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

/// Whether a growing stretch is listed at this length.
fn is_due(stretch: &Stretch) -> bool {
    length(stretch).is_power_of_two() || length(stretch).is_multiple_of(LISTED_EVERY)
}
