//! The signature algorithms: Ed25519 by default, and ECDSA P-256 where a SPIFFE server issues the key.

use crate::encoding::Digest;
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

pub(crate) fn verify_ed25519(key: &[u8], digest: &Digest, bytes: &[u8; 64]) -> bool {
    let Ok(key) = <[u8; 32]>::try_from(key) else {
        return false;
    };
    ed25519_dalek::VerifyingKey::from_bytes(&key).is_ok_and(|key| {
        key.verify_strict(digest.as_bytes(), &ed25519_dalek::Signature::from_bytes(bytes))
            .is_ok()
    })
}

pub(crate) fn verify_p256(key: &[u8], digest: &Digest, bytes: &[u8; 64]) -> bool {
    let Ok(key) = p256::ecdsa::VerifyingKey::from_sec1_bytes(key) else {
        return false;
    };
    // High-S signatures are refused: a malleable signature would give one envelope two digests.
    p256::ecdsa::Signature::from_slice(bytes)
        .is_ok_and(|s| s.normalize_s() == s && key.verify(digest.as_bytes(), &s).is_ok())
}
