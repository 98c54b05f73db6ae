//! Installing, monitoring and measuring.

mod bench;
mod daemons;
mod demo;
mod deploy;
mod metrics;
mod release;
mod settings_reference;
mod storage;
