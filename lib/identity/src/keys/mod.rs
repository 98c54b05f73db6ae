//! Private keys, and their files.
//!
//! An [`Identity`] is a member's certificate with its private key. A peer also has a signing key for headers
//! ([`read_signing_key`]). Files are written atomically, and secrets with mode 0600.

mod files;
mod identity;
mod signing_key;

pub use files::{replace_file, write_public, write_secret};
pub(crate) use identity::read_key;
pub use identity::{Identity, read_certificate};
pub use signing_key::{SIGNING_KEY_FILE, create_signer_file, create_signing_key, read_signing_key};
