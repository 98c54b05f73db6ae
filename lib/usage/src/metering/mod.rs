//! Turns a container's runs and limits into quantities: run time, and CPU and memory limits multiplied by
//! time.
//!
//! Every quantity is a [`Range`](used::Range) from its lowest to its highest possible value. A
//! [`Meter`](meter::Meter) reads one container's usage in any interval, [`Measured`](measure::Measured) is
//! the total of a period, and [`Usage`](usage::Usage) adds up many containers by group.

pub mod bounds;
pub mod measure;
pub mod meter;
pub mod usage;
pub mod used;
