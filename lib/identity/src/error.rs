//! The crate's error type.

use e2l_ledger::{CertificateError, ConfigError, InvalidName};
use std::io;
use std::path::PathBuf;

/// Why an identity cannot be created, read or used.
#[derive(Debug, thiserror::Error)]
pub enum IdentityError {
    /// A file cannot be read.
    #[error("cannot read {path}: {source}; check the path, and who may read the file")]
    Read {
        /// The file.
        path: PathBuf,
        /// The underlying I/O error.
        source: io::Error,
    },
    /// A file cannot be written.
    #[error("cannot write {path}: {source}")]
    Write {
        /// The file.
        path: PathBuf,
        /// The underlying I/O error.
        source: io::Error,
    },
    /// The genesis cannot be read, or is not approved.
    #[error("cannot use the genesis {path}: {why}; copy genesis.json from your actor's network directory")]
    Genesis {
        /// The file.
        path: PathBuf,
        /// The error message.
        why: String,
    },
    /// A genesis and a certificate do not belong together.
    #[error(
        "{path} is not the genesis of {member}'s network ({why}): copy genesis.json from your actor's network directory"
    )]
    OtherGenesis {
        /// The genesis file.
        path: PathBuf,
        /// The member named in the certificate.
        member: String,
        /// The mismatch that was found.
        why: String,
    },
    /// A private key file is accessible to other users.
    #[error(
        "the key {path} can be read by others (mode {mode:o}): run `chmod 600 {path}`, or mount it with mode 0440"
    )]
    KeyIsPublic {
        /// The file.
        path: PathBuf,
        /// The file's permission bits.
        mode: u32,
    },
    /// A file does not contain the expected PEM object.
    #[error("{path} is not {what} in PEM")]
    NotPem {
        /// The file.
        path: PathBuf,
        /// The expected kind of object, such as "a certificate".
        what: &'static str,
    },
    /// Key and certificate do not belong together.
    #[error(
        "the key {key} does not belong to the certificate {certificate}: use the pair that was issued together, \
         or renew it with `e2l network cert renew` if a renewal was interrupted"
    )]
    KeyMismatch {
        /// Key file.
        key: PathBuf,
        /// Certificate file.
        certificate: PathBuf,
    },
    /// The private key is not a PKCS #8 key of the certificate's algorithm.
    #[error("the private key of {member} is not a PKCS #8 key of the algorithm that its certificate names")]
    KeyKind {
        /// The member named in the certificate.
        member: String,
    },
    /// The private key does not match the certificate's public key.
    #[error("the private key of {member} does not belong to its certificate")]
    OtherKey {
        /// The member named in the certificate.
        member: String,
    },
    /// A certificate is not acceptable.
    #[error("certificate {path}: {source}")]
    Certificate {
        /// The file.
        path: PathBuf,
        /// Why the certificate is refused.
        source: CertificateError,
    },
    /// A certificate or key cannot be generated.
    #[error("cannot make a certificate for {subject}: {why}")]
    Issue {
        /// The member or authority that the certificate was for.
        subject: String,
        /// The underlying error's message.
        why: String,
    },
    /// The name of a network, actor or member is invalid.
    #[error(transparent)]
    Name(#[from] InvalidName),
    /// The configuration of a new network is invalid.
    #[error(transparent)]
    Config(#[from] ConfigError),
    /// The directory for a new network is not empty.
    #[error("{0} is not empty: give a new directory, or remove it first")]
    NotEmpty(PathBuf),
    /// The SPIFFE agent provides no usable identity.
    #[error("the SPIFFE Workload API gives no identity: {why}")]
    Workload {
        /// The agent's error, or the defect in its certificate.
        why: String,
    },
    /// The handler for SIGHUP cannot be installed.
    #[error("SIGHUP cannot be caught: {0}")]
    Signal(io::Error),
    /// rustls refuses the identity.
    #[error("TLS cannot use this identity: {0}")]
    Tls(#[from] rustls::Error),
}
