//! Members' signatures, each of which names the certificate whose key made it.

use super::algorithm::{Algorithm, verify_ed25519, verify_p256};
use super::certificate::Certificate;
use crate::encoding::Digest;
use borsh::{BorshDeserialize, BorshSerialize};

/// A member's signature over a digest. It names the signer's certificate.
#[derive(Debug, Clone, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct Signature {
    /// Digest of the signer's certificate.
    pub certificate: Digest,
    /// The algorithm.
    pub algorithm: Algorithm,
    /// 64 bytes for both algorithms.
    pub bytes: [u8; 64],
}

/// Why a signature is invalid.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum SignatureError {
    /// The signature names a different certificate from the one it was checked against.
    #[error("the signature names certificate {named}, not {given}")]
    OtherCertificate {
        /// Digest of the certificate that the signature names.
        named: Digest,
        /// Digest of the certificate against which it was checked.
        given: Digest,
    },
    /// The signature's algorithm differs from that of the certificate's key.
    #[error("the signature's algorithm is not that of the certificate's key")]
    OtherAlgorithm,
    /// The cryptographic verification fails.
    #[error("the signature does not match the content: it was altered, or signed with another key")]
    Mismatch,
}

impl Signature {
    /// Verifies the signature over `digest` with the key of `certificate`. It does not check that the
    /// certificate is trusted.
    ///
    /// # Errors
    /// See [`SignatureError`].
    pub fn verify(&self, digest: &Digest, certificate: &Certificate) -> Result<(), SignatureError> {
        if self.certificate != certificate.digest() {
            return Err(SignatureError::OtherCertificate {
                named: self.certificate,
                given: certificate.digest(),
            });
        }
        if self.algorithm != certificate.algorithm() {
            return Err(SignatureError::OtherAlgorithm);
        }
        let holds = match self.algorithm {
            Algorithm::Ed25519 => verify_ed25519(certificate.key(), digest, &self.bytes),
            Algorithm::EcdsaP256 => verify_p256(certificate.key(), digest, &self.bytes),
        };
        if holds {
            Ok(())
        } else {
            Err(SignatureError::Mismatch)
        }
    }
}

/// Signs digests in the name of one certificate. Keys live with the implementation, outside this crate.
pub trait Signer: Send + Sync {
    /// The certificate whose key signs.
    fn certificate(&self) -> &Certificate;

    /// Signs a digest.
    fn sign(&self, digest: &Digest) -> Signature;
}
