//! The crate's tests are one program: each file would link the command line for itself, which takes longer than the tests.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod command_line;
mod contracts;
mod documents;
mod events;
mod output;
mod settings;
