//! Members, certificates and signatures.
//!
//! A [`Certificate`] binds a key to a [`Member`], who makes [`Signature`]s with it. Peers endorse headers
//! with a separate [`SigningKey`], which has no certificate. This module only parses and verifies: whether a
//! certificate is trusted depends on the configuration.

mod algorithm;
mod certificate;
mod der;
mod member;
mod signature;
mod signing_key;
mod x509;

pub use algorithm::Algorithm;
pub use certificate::{Certificate, CertificateError, is_enrolment_authority};
pub(crate) use certificate::{check_authority, is_issued};
pub(crate) use member::MAX_NAME;
pub use member::{InvalidName, Member, Role, validate_name};
pub use signature::{Signature, SignatureError, Signer};
pub use signing_key::{ParseKeyError, PublicKey, SigningKey};
pub(crate) use x509::MAX_CERTIFICATE_BYTES;
