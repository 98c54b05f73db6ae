//! Keeps gaps short on a quiet host.
//!
//! A gap begins at the last event, which may be weeks old. Bills would then be in doubt for those weeks. But
//! each comparison shows that nothing was missed before it, so no later gap reaches back beyond the last
//! comparison.

use super::Known;
use e2l_ledger::event::Event;
use e2l_ledger::event::report::Gap;

/// Most nanoseconds of a gap after the clock was set back: ten minutes. Its true length is unknown. Without a
/// limit, one boot with a slow clock would put all earlier bills in doubt.
const ASSUMED_LENGTH: i64 = 600_000_000_000;

/// Narrows the gaps of known containers. The last comparison did not cover other containers.
pub(super) fn narrow_gaps(known: &Known, events: &mut [Event], now_nano: i64) {
    let of_known = events
        .iter_mut()
        .filter(|event| known.container(&event.actor_id).is_some());
    of_known.for_each(|event| narrow_gap(known, event, now_nano));
}

/// Moves the start of a gap up to the last comparison. Other events stay as they are. `now_nano` is by the
/// collector's clock.
pub fn narrow_gap(known: &Known, event: &mut Event, now_nano: i64) {
    let Some(time) = Gap::of(event).and_then(|gap| gap.time()) else {
        return;
    };
    let watched = known.watched_nano();
    let was_set_back = watched.max(known.read_nano()) > Some(time.end.max(now_nano));
    let assumed = was_set_back.then(|| time.end.saturating_sub(ASSUMED_LENGTH));
    if let Some(from) = watched
        .into_iter()
        .chain(assumed)
        .find(|from| time.contains(from))
    {
        let narrowed = Gap {
            from: Some(from),
            ..Gap::default()
        };
        event.attributes.extend(narrowed.attributes());
    }
}
