//! Tests of whole networks, grouped by feature. Each module of a feature is a suite, and `scripts/suites.sh` runs two
//! suites at a time. They are one program, because linking takes longer than many of them run.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod administration;
mod billing;
mod collecting;
mod consensus;
mod integrity;
mod operating;
mod reading;
mod security;
