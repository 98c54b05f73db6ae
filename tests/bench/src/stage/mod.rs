//! The network under test. A `Stage` runs it with the load of `load_args`, the `sampler` watches it, and `accounts` checks
//! its ledger afterwards. `simulated_collector` and `signed_chain` submit events without a collector process.

pub mod accounts;
pub mod load_args;
pub mod network;
pub mod sampler;
pub mod signed_chain;
pub mod simulated_collector;
