//! TLS failures in words, and certificates that lose their trust while a connection is open.

pub(crate) mod distrust;
pub(crate) mod reason;
