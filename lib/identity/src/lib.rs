//! Who is who, on disk and on the wire: actors' certificate authorities, members' keys, a new network's
//! files, and TLS that trusts exactly the members of the configuration in force.

#![cfg_attr(test, allow(clippy::unwrap_used, clippy::expect_used, clippy::panic))]

mod addresses;
mod authority;
mod current;
mod error;
mod expiry;
mod files;
mod identity;
mod identity_files;
mod log_limit;
mod network;
mod presented;
mod refusal;
mod signing_key;
mod source;
mod tls;
mod token;
mod trust;
mod workload;

pub use addresses::addresses_in;
pub use authority::{Authority, Issued, Validity, certificate_pem};
pub use current::{CurrentIdentity, Successor, Unfit};
pub use error::IdentityError;
pub use expiry::{EndsIn, Expiry, unix_now, watch_expiry};
pub use files::{replace_file, write_public, write_secret};
pub use identity::{Identity, read_certificate};
pub use identity_files::IdentityFiles;
pub use log_limit::LogLimit;
pub use network::{
    ActorPlan, ChaincodePlan, ENROLMENT_KEY_FILE, Terms, create_network, install_genesis, prepare_actor,
    read_genesis,
};
pub use presented::Presented;
pub use refusal::CertificateRefused;
pub use signing_key::{SIGNING_KEY_FILE, create_signer_file, create_signing_key, read_signing_key};
pub use source::{IdentityOrigin, IdentitySource};
pub use tls::{IntroductionConfig, client_config, introduction_config, server_config};
pub use token::{InvalidToken, Token};
pub use trust::{ExpectedPeer, StaticTrust, Trust};
pub use workload::{Wanted, WorkloadApi, WorkloadOptions};
