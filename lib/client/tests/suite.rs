//! Combines all tests except `descriptors` into one program. Linking TLS, gRPC and Tokio for each file would
//! take longer than the tests.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)]

mod callers;
mod failover;
mod flow_control;
mod hostile;
mod record;
mod submit;
mod support;
