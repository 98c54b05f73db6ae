//! Explanations of TLS failures, and detection of certificates that lose their trust while a connection is
//! open.

pub(crate) mod reason;
pub(crate) mod revocation;
