//! Raw measurements: from `/proc`, from data directories, and from the daemons' own metrics and files.

pub mod collector_stats;
pub mod disk;
pub mod histogram;
pub mod metrics;
pub mod process;
pub mod threads;
pub mod timeline;
