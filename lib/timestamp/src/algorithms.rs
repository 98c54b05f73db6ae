//! The hashes and signatures that authorities use. `ring` would need a C compiler for browsers.

use der::asn1::ObjectIdentifier;
use der::oid::AssociatedOid;
use p256::ecdsa::signature::hazmat::PrehashVerifier;
use rsa::pkcs1::DecodeRsaPublicKey;
use rsa::traits::PublicKeyParts;
use rustls_pki_types::{AlgorithmIdentifier, InvalidSignature, SignatureVerificationAlgorithm, alg_id};
use sha2::digest::FixedOutputReset;
use sha2::{Digest, Sha256, Sha384, Sha512};

/// The size of the smallest RSA key that counts, in bytes.
const MIN_RSA_BYTES: usize = 256;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Hash {
    Sha256,
    Sha384,
    Sha512,
}

impl Hash {
    pub fn of(oid: ObjectIdentifier) -> Option<Self> {
        let all = [
            (Sha256::OID, Self::Sha256),
            (Sha384::OID, Self::Sha384),
            (Sha512::OID, Self::Sha512),
        ];
        all.into_iter().find(|(own, _)| *own == oid).map(|(_, hash)| hash)
    }

    pub fn digest(self, message: &[u8]) -> Vec<u8> {
        match self {
            Self::Sha256 => Sha256::digest(message).to_vec(),
            Self::Sha384 => Sha384::digest(message).to_vec(),
            Self::Sha512 => Sha512::digest(message).to_vec(),
        }
    }
}

#[derive(Debug, Clone, Copy)]
enum Scheme {
    RsaPkcs1,
    RsaPss,
    P256,
    P384,
}

/// A signature scheme with a hash.
#[derive(Debug, Clone, Copy)]
pub struct Algorithm(Scheme, Hash);

impl Algorithm {
    /// Returns each scheme with each of these hashes.
    pub fn with(hashes: &[Hash]) -> Vec<Self> {
        let schemes = [Scheme::RsaPkcs1, Scheme::RsaPss, Scheme::P256, Scheme::P384];
        let each = hashes
            .iter()
            .flat_map(|hash| schemes.map(|scheme| Self(scheme, *hash)));
        each.collect()
    }

    fn verify<D: Digest + AssociatedOid + FixedOutputReset>(
        self,
        key: &[u8],
        message: &[u8],
        signature: &[u8],
    ) -> Option<()> {
        let hash = D::digest(message);
        let rsa = || {
            rsa::PublicKey::from_pkcs1_der(key)
                .ok()
                .filter(|key| key.size() >= MIN_RSA_BYTES)
        };
        match self.0 {
            Scheme::RsaPkcs1 => rsa()?.pkcs1v15_verify_prehash::<D>(&hash, signature).ok(),
            Scheme::RsaPss => rsa()?.pss_verify_prehash::<D>(&hash, signature).ok(),
            Scheme::P256 => {
                let key = p256::ecdsa::VerifyingKey::from_sec1_bytes(key).ok()?;
                key.verify_prehash(&hash, &p256::ecdsa::Signature::from_der(signature).ok()?)
                    .ok()
            }
            Scheme::P384 => {
                let key = p384::ecdsa::VerifyingKey::from_sec1_bytes(key).ok()?;
                key.verify_prehash(&hash, &p384::ecdsa::Signature::from_der(signature).ok()?)
                    .ok()
            }
        }
    }
}

impl SignatureVerificationAlgorithm for Algorithm {
    fn verify_signature(&self, key: &[u8], message: &[u8], signature: &[u8]) -> Result<(), InvalidSignature> {
        let verified = match self.1 {
            Hash::Sha256 => self.verify::<Sha256>(key, message, signature),
            Hash::Sha384 => self.verify::<Sha384>(key, message, signature),
            Hash::Sha512 => self.verify::<Sha512>(key, message, signature),
        };
        verified.ok_or(InvalidSignature)
    }

    fn public_key_alg_id(&self) -> AlgorithmIdentifier {
        match self.0 {
            Scheme::RsaPkcs1 | Scheme::RsaPss => alg_id::RSA_ENCRYPTION,
            Scheme::P256 => alg_id::ECDSA_P256,
            Scheme::P384 => alg_id::ECDSA_P384,
        }
    }

    fn signature_alg_id(&self) -> AlgorithmIdentifier {
        let by_hash = match self.0 {
            Scheme::RsaPkcs1 => [
                alg_id::RSA_PKCS1_SHA256,
                alg_id::RSA_PKCS1_SHA384,
                alg_id::RSA_PKCS1_SHA512,
            ],
            Scheme::RsaPss => [
                alg_id::RSA_PSS_SHA256,
                alg_id::RSA_PSS_SHA384,
                alg_id::RSA_PSS_SHA512,
            ],
            Scheme::P256 | Scheme::P384 => [alg_id::ECDSA_SHA256, alg_id::ECDSA_SHA384, alg_id::ECDSA_SHA512],
        };
        by_hash[self.1 as usize]
    }
}
