//! Bounds the time at which a probe, or a collector's event about itself, counts.
//!
//! The event's own time can be ahead, because its host's clock can be wrong. The block's time can be hours
//! behind, because a leader can backdate it. So the event's time counts, up to a day after its block. Peers
//! refuse a block that is backdated by half of that.

use super::day::DAY;
use e2l_ledger::event::{Event, is_probe};

/// Returns the latest time at which an event in a block may count: a day after the block. Both are
/// nanoseconds since the Unix epoch.
///
/// An event's own time can be ahead, because its host's clock can be wrong. But the block's time is no exact
/// bound either: a leader can backdate a block by up to half a day before peers refuse it.
pub(super) fn latest_nano(block_time_nano: i64) -> i64 {
    block_time_nano.saturating_add(DAY)
}

/// Caps the time of a probe at [`latest_nano`]. Other events are returned unchanged.
pub(super) fn limit_probe(mut event: Event, block_time_nano: i64) -> Event {
    if is_probe(&event.action) {
        event.time_nano = event.time_nano.min(latest_nano(block_time_nano));
    }
    event
}
