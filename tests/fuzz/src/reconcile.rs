//! Includes the collector's recorded state of containers and services, which the spool's records contain.
#![allow(dead_code)]

#[path = "../../../collector/src/reconcile/clock_step.rs"]
mod clock_step;
#[path = "../../../collector/src/reconcile/inventory.rs"]
mod inventory;
#[path = "../../../collector/src/reconcile/known.rs"]
mod known;

use clock_step::ClockStep;
pub use inventory::{Inventory, Phase};
pub use known::{Known, Limits};
