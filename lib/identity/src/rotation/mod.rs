//! Replacing a process's identity while it runs.
//!
//! An [`IdentitySource`] watches files or a SPIFFE agent for a new identity. [`CurrentIdentity`] validates
//! that identity, and then publishes it to all signers and handshakes. [`watch_expiry`] warns when renewal
//! is due.

mod current;
mod expiry;
mod identity_files;
mod source;
mod workload;

pub use current::{CurrentIdentity, RotationError, ValidatedIdentity};
pub use expiry::{EndsIn, Expiry, unix_now, watch_expiry};
pub use identity_files::IdentityFiles;
pub use source::{IdentityOrigin, IdentitySource};
pub use workload::{Wanted, WorkloadApi, WorkloadOptions};
