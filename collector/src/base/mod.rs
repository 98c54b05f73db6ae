//! Helpers that all other modules use: the clock, the statistics and alarms, and ways to ask several peers.

pub mod causes;
pub mod clock;
pub mod histogram;
pub mod peers;
pub mod pings;
pub mod stats;
