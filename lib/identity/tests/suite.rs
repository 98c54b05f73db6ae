//! The crate's tests are one program: each file would link TLS for itself, which takes longer than the tests.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod handshakes;
mod new_network;
mod rotation;
mod support;
