//! Keeps gaps short on a quiet host.
//!
//! A gap begins at the last event, which may be weeks old. Bills would then be in doubt for those weeks. But each comparison
//! shows that nothing was missed before it, so no later gap reaches back beyond the last comparison.

use super::Known;
use crate::gap;
use e2l_ledger::event::Event;

/// Narrows the gaps of known containers. The last comparison did not cover other containers.
pub(super) fn narrow_gaps(known: &Known, events: &mut [Event]) {
    let of_known = events
        .iter_mut()
        .filter(|event| known.container(&event.actor_id).is_some());
    of_known.for_each(|event| narrow_gap(known, event));
}

/// Moves the start of a gap up to the last comparison. Other events stay as they are.
pub fn narrow_gap(known: &Known, event: &mut Event) {
    // If the comparison seems to lie after the gap, the clock was set back.
    if let (Some(time), Some(watched)) = (gap::time_of(event), known.watched_nano())
        && time.contains(&watched)
    {
        event.attributes.insert("from".to_owned(), watched.to_string());
    }
}
