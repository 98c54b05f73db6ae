//! Keeps gaps short on a quiet host.
//!
//! A gap begins at the last event, which may be weeks old. Bills would then be uncertain for those weeks. But
//! each comparison with the container engine's state shows that nothing was missed up to that time. So a
//! later gap need not begin before the last comparison.

use super::Known;
use super::known::LOGGED_WITHIN;
use e2l_ledger::event::Event;
use e2l_ledger::event::report::Gap;

/// If the clock was set back, a gap's true length is unknown, and is assumed to be at most ten minutes (in
/// nanoseconds). Without a limit, one boot with a clock in the past would make all earlier bills uncertain.
const ASSUMED_LENGTH: i64 = 600_000_000_000;

/// Narrows the gaps of known containers only, because the last comparison did not cover unknown ones.
pub(super) fn narrow_gaps(known: &Known, events: &mut [Event], now_nano: i64) {
    let of_known = events
        .iter_mut()
        .filter(|event| known.container(&event.actor_id).is_some());
    of_known.for_each(|event| narrow_gap(known, event, now_nano));
}

/// If `event` is a gap, moves its start forward to the last comparison with the container engine, or to the start
/// of the recorded run. `now_nano` is by the collector's clock.
pub fn narrow_gap(known: &Known, event: &mut Event, now_nano: i64) {
    let Some(time) = Gap::of(event).and_then(|gap| gap.time()) else {
        return;
    };
    let watched = known.watched_nano();
    let was_set_back = watched.max(known.read_nano()) > Some(time.end.max(now_nano));
    let assumed = was_set_back.then(|| time.end.saturating_sub(ASSUMED_LENGTH));
    let compared = watched
        .into_iter()
        .chain(assumed)
        .find(|from| time.contains(from));
    // Kubernetes dates a run just after its `start` event. A gap from that event on would put the whole run in doubt.
    let started = known
        .container(&event.actor_id)
        .filter(|entry| entry.phase.is_alive() && entry.last_nano <= time.start)
        .and_then(|entry| entry.started)
        .map(|moment| moment.nano)
        .filter(|nano| time.contains(nano) && nano.abs_diff(time.start) <= LOGGED_WITHIN.unsigned_abs());
    if let Some(from) = compared.max(started) {
        let narrowed = Gap {
            from: Some(from),
            ..Gap::default()
        };
        event.attributes.extend(narrowed.attributes());
    }
}
