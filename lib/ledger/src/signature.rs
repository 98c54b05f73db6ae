//! Signatures. The algorithm is that of the certificate's key: Ed25519 by default, ECDSA P-256 where a
//! SPIFFE server issues it.

use crate::certificate::Certificate;
use crate::hash::Digest;
use borsh::{BorshDeserialize, BorshSerialize};
use p256::ecdsa::signature::Verifier;

/// A signature algorithm.
#[derive(
    Debug, Clone, Copy, PartialEq, Eq, BorshSerialize, BorshDeserialize, serde::Serialize, serde::Deserialize,
)]
#[serde(rename_all = "kebab-case")]
pub enum Algorithm {
    /// Ed25519 (RFC 8032), with strict verification.
    Ed25519,
    /// ECDSA P-256 with SHA-256 (FIPS 186-5), encoded as `r || s`. Only low `s` is accepted.
    EcdsaP256,
}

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
    /// The signature names another certificate than the given one.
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

pub(crate) fn verify_ed25519(key: &[u8], digest: &Digest, bytes: &[u8; 64]) -> bool {
    let Ok(key) = <[u8; 32]>::try_from(key) else {
        return false;
    };
    ed25519_dalek::VerifyingKey::from_bytes(&key).is_ok_and(|key| {
        key.verify_strict(digest.as_bytes(), &ed25519_dalek::Signature::from_bytes(bytes))
            .is_ok()
    })
}

fn verify_p256(key: &[u8], digest: &Digest, bytes: &[u8; 64]) -> bool {
    let Ok(key) = p256::ecdsa::VerifyingKey::from_sec1_bytes(key) else {
        return false;
    };
    // High-S signatures are refused: a malleable signature would give one envelope two digests.
    p256::ecdsa::Signature::from_slice(bytes)
        .is_ok_and(|s| s.normalize_s().is_none() && key.verify(digest.as_bytes(), &s).is_ok())
}

/// Signs digests in the name of one certificate. Keys live with the implementation, outside this crate.
pub trait Signer: Send + Sync {
    /// The certificate whose key signs.
    fn certificate(&self) -> &Certificate;

    /// Signs a digest.
    fn sign(&self, digest: &Digest) -> Signature;
}
