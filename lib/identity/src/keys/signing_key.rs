//! The files of a peer's signing key, with which it signs block headers.

use super::files::write_secret;
use super::identity::read_key;
use crate::error::IdentityError;
use e2l_ledger::{PublicKey, SigningKey};
use ed25519_dalek::pkcs8::DecodePrivateKey;
use rcgen::{KeyPair, PKCS_ED25519};
use rustls_pki_types::PrivatePkcs8KeyDer;
use rustls_pki_types::pem::PemObject;
use std::fs::File;
use std::io;
use std::path::Path;
use zeroize::Zeroizing;

/// File name of the signing key in a peer's directory.
pub const SIGNING_KEY_FILE: &str = "signing.key";

/// Reads a signing key: Ed25519, PKCS #8, PEM.
///
/// # Errors
/// The file cannot be read, is readable by others, or holds something else.
pub fn read_signing_key(path: &Path) -> Result<SigningKey, IdentityError> {
    parse(&read_key(path)?, path)
}

/// Generates a signing key, writes it with mode 0600, and returns its public key.
///
/// # Errors
/// The file exists, or cannot be written.
pub fn create_signing_key(path: &Path) -> Result<PublicKey, IdentityError> {
    let key = KeyPair::generate_for(&PKCS_ED25519).map_err(|error| IdentityError::Write {
        path: path.to_owned(),
        source: io::Error::other(error),
    })?;
    let pem = Zeroizing::new(key.serialize_pem());
    write_secret(path, pem.as_bytes())?;
    Ok(parse(&pem, path)?.public_key())
}

/// Creates the empty signer file of a new signing key. A peer does not start without one.
///
/// # Errors
/// The file cannot be written, or another key has already used it.
pub fn create_signer_file(data_dir: &Path) -> io::Result<()> {
    std::fs::create_dir_all(data_dir)?;
    let file = File::options()
        .create(true)
        .append(true)
        .open(data_dir.join("signer"))?;
    if file.metadata()?.len() > 0 {
        return Err(io::Error::other("it holds the signer file of another key"));
    }
    Ok(())
}

fn parse(pem: &str, path: &Path) -> Result<SigningKey, IdentityError> {
    let not_pem = || IdentityError::NotPem {
        path: path.to_owned(),
        what: "an Ed25519 key (PKCS #8)",
    };
    let pkcs8 = PrivatePkcs8KeyDer::from_pem_slice(pem.as_bytes()).map_err(|_| not_pem())?;
    let key = ed25519_dalek::SigningKey::from_pkcs8_der(pkcs8.secret_pkcs8_der()).map_err(|_| not_pem())?;
    Ok(SigningKey::from_seed(key.as_bytes()))
}
