//! A tariff as the ledger has it, ready for computing.
//!
//! A [`Record`](record::Record) replays the messages of issuer and customer. Each agreed version is parsed
//! into [`Terms`](terms::Terms), and each of its lines has a [`Measure`](measure::Measure) that counts runs
//! in the line's unit.

pub mod label_days;
pub mod measure;
pub mod record;
pub mod terms;
