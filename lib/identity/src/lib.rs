//! Members' identities: certificate authorities, key files, rotation, and mutual TLS.
//!
//! `e2l-ledger` decides which certificates are valid. This crate creates them, keeps their private keys, and
//! uses them on connections.
//!
//! ```text
//! Authority ─issues─► files ─────────┐
//!                     SPIFFE agent ──┴─► Identity ─► CurrentIdentity ─► signatures, TLS
//! ```
//!
//! Each module uses only those above it in this table.
//!
//! | module | main items |
//! |---|---|
//! | `keys` | [`Identity`], [`read_signing_key`], [`write_secret`] |
//! | `issuing` | [`Authority`], [`Token`], [`create_network`] |
//! | `rotation` | [`CurrentIdentity`], [`IdentitySource`], [`Expiry`] |
//! | `tls` | [`server_config`], [`client_config`], [`Trust`] |
//!
//! # Example
//!
//! Derive a collector's identity from an enrolment token, and sign with it:
//!
//! ```
//! use e2l_identity::Token;
//! use e2l_ledger::{Domain, Signer};
//!
//! let (pin, secret) = ("11".repeat(32), "22".repeat(32));
//! let token: Token = format!("e2l1.demo.provider.{pin}.{secret}@peer.example:7051").parse()?;
//! let identity = token.identity("host-1")?;
//! assert_eq!(identity.certificate().member().to_string(), "provider/collector/host-1");
//!
//! let digest = Domain::Value.hash(b"hello");
//! identity.sign(&digest).verify(&digest, identity.certificate())?;
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

#![cfg_attr(test, allow(clippy::unwrap_used, clippy::expect_used, clippy::panic))]

mod error;
mod issuing;
mod keys;
mod rotation;
mod tls;

pub use error::IdentityError;
pub use issuing::{
    ActorPlan, Authority, ChaincodePlan, ENROLMENT_KEY_FILE, InvalidToken, Issued, Terms, Token, Validity,
    addresses_in, certificate_pem, create_network, install_genesis, prepare_actor, read_genesis,
};
pub use keys::{
    Identity, SIGNING_KEY_FILE, create_signer_file, create_signing_key, read_certificate, read_signing_key,
    replace_file, write_public, write_secret,
};
pub use rotation::{
    CurrentIdentity, EndsIn, Expiry, IdentityFiles, IdentityOrigin, IdentitySource, RotationError,
    ValidatedIdentity, Wanted, WorkloadApi, WorkloadOptions, unix_now, watch_expiry,
};
pub use tls::{
    CertificateRefused, ExpectedPeer, IntroductionConfig, LogLimit, Presented, StaticTrust, Trust,
    client_config, crypto_provider, introduction_config, server_config,
};
