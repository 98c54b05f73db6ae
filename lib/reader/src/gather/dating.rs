//! Chooses the time at which a probe, or a collector's statement about itself, counts.
//!
//! The event's own time can be ahead, because its host's clock can be wrong. The block's time can be hours behind, because a leader can backdate it.

use super::day::DAY;
use e2l_ledger::event::{Event, is_probe};

/// Which time counts if such an event is dated after its block.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Dating {
    /// Its own time, up to a day after the block. Peers refuse a block that is backdated by half of that.
    ByCollector,
    /// The block's time. A leader can change usage with this rule. It is kept to verify statements of the billing rules 1 and 2.
    ByBlock,
}

impl Dating {
    /// The latest time at which an event of this block counts. Both times are nanoseconds since the Unix epoch.
    pub(super) fn latest_nano(self, block_time_nano: i64) -> i64 {
        match self {
            Self::ByCollector => block_time_nano.saturating_add(DAY),
            Self::ByBlock => block_time_nano,
        }
    }

    /// Limits the time of a probe. Other events stay as they are.
    pub(super) fn limit_probe(self, mut event: Event, block_time_nano: i64) -> Event {
        if is_probe(&event.action) {
            event.time_nano = event.time_nano.min(self.latest_nano(block_time_nano));
        }
        event
    }
}
