//! The gRPC layer that clients and servers share: messages, codec, statuses, errors and callers' quotas.

pub(crate) mod codec;
pub(crate) mod error;
pub(crate) mod framing;
pub(crate) mod quota;
pub(crate) mod record;
pub(crate) mod status;
#[allow(
    missing_docs,
    clippy::all,
    clippy::unwrap_used,
    clippy::expect_used,
    clippy::panic
)]
pub mod wire;
