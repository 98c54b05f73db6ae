//! Turns a container's runs and limits into quantities: run time, and each [`Meter`](crate::Meter)'s amount
//! multiplied by time.
//!
//! Every quantity is a [`Range`](used::Range) from its lowest to its highest possible value. An
//! [`Integrator`](integrator::Integrator) reads one container's usage in any interval,
//! [`Measured`](measure::Measured) is the total of a period, and [`Usage`](usage::Usage) adds up many
//! containers by group.

pub mod bounds;
pub mod integrator;
pub mod measure;
pub mod usage;
pub mod used;
