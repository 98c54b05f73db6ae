//! A collector's reports about itself.
//!
//! Each collector has its own history of heartbeats, inventories, host reports and gaps. A
//! [`Watch`](watch::Watch) accumulates that history. It says up to when the collector has reported, when it
//! may have missed events, and how large its host was. All containers of the collector share it.

pub mod fast_clock;
pub mod gaps;
pub mod host;
pub mod recorder;
pub mod step_function;
pub mod watch;
