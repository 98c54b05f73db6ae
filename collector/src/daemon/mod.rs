//! The program: enrols, opens a [`Collector`], runs its tasks, and checks an installation ([`doctor()`]).

mod collector;
mod doctor;
mod enrolment;
mod error;
mod followers;
mod metrics;
pub mod privileges;
mod process;
mod saved_changes;

pub use collector::Collector;
pub use doctor::doctor;
pub use error::CollectorError;
pub use process::collect;
