//! Builds, filters and identifies single events. Sources and the pipeline share this code.
//!
//! [`own_event`] and [`gap`] build the collector's own events. [`labels`] and [`LabelFilter`] decide which
//! labels are recorded, and [`selector`] which containers. [`recent`] detects duplicates.

pub mod gap;
pub mod inheritance;
mod label_filter;
pub mod labels;
pub mod oom;
mod own;
pub mod recent;
pub mod selector;

pub use label_filter::LabelFilter;
pub use own::own_event;
