//! Members' X.509 certificates (docs/spec/certificates.md). A certificate is checked against the authorities
//! in the configuration of a given height, at the time of that height's block.

use super::algorithm::Algorithm;
use super::member::{InvalidName, Member, Role};
use super::x509::X509;
use crate::encoding::{Digest, Domain};
use std::cell::RefCell;
use std::collections::HashMap;
use std::sync::{Arc, LazyLock, Mutex, OnceLock, PoisonError};

/// Why a certificate is not acceptable.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CertificateError {
    /// The bytes are not a certificate in the form that is required of members.
    #[error("not a member's X.509 certificate in DER: {0}")]
    Malformed(String),
    /// The certificate has this many URI names, instead of exactly one.
    #[error("the certificate has {0} URI names; exactly one, a SPIFFE id, is required")]
    UriNames(usize),
    /// The URI is not a member's SPIFFE id.
    #[error("the certificate's URI name: {0}")]
    SpiffeId(#[from] InvalidName),
    /// CommonName and SPIFFE id disagree.
    #[error("the certificate's CommonName `{common_name}` is not the name in its SPIFFE id `{name}`")]
    CommonName {
        /// CommonName.
        common_name: String,
        /// Last part of the SPIFFE id.
        name: String,
    },
    /// The key is neither Ed25519 nor P-256.
    #[error("the certificate's key is neither Ed25519 nor ECDSA P-256")]
    KeyType,
    /// The certificate is for another network.
    #[error("the certificate is for network `{found}`, this is `{expected}`")]
    OtherNetwork {
        /// Network in the certificate.
        found: String,
        /// This network.
        expected: String,
    },
    /// The actor is not part of the network.
    #[error("actor `{0}` is not a member of this network")]
    UnknownActor(String),
    /// None of the actor's authorities has issued the certificate, or it is not valid at that time.
    #[error("no certificate authority of actor `{actor}` vouches for {member}: {why}")]
    NotTrusted {
        /// The actor.
        actor: String,
        /// The member named in the certificate.
        member: String,
        /// Whether the issuer is unknown, or the certificate is expired or not yet valid.
        why: &'static str,
    },
    /// The certificate's key is revoked, which invalidates every certificate of that key.
    #[error("the key of {member} is revoked: get a certificate with a new key from actor `{actor}`")]
    Revoked {
        /// The actor.
        actor: String,
        /// The member named in the certificate.
        member: String,
    },
}

/// A member's parsed certificate. Cheap to clone. Parsing does not establish trust: see
/// [`Certificate::check`].
#[derive(Debug, Clone)]
pub struct Certificate(Arc<Parsed>);

impl PartialEq for Certificate {
    fn eq(&self, other: &Self) -> bool {
        self.der() == other.der()
    }
}

impl Eq for Certificate {}

#[derive(Debug)]
struct Parsed {
    der: Vec<u8>,
    digest: Digest,
    key_digest: Digest,
    network: String,
    member: Member,
    algorithm: Algorithm,
    key: Vec<u8>,
    not_before: i64,
    not_after: i64,
    /// Digest of the issuing authority, once it is known. It saves a lookup in [`VERDICTS`], from which an
    /// attacker can evict entries.
    issuer: OnceLock<Digest>,
}

impl Certificate {
    /// Parses a DER certificate.
    ///
    /// # Errors
    /// The certificate is malformed, does not have exactly one URI name with a member's SPIFFE id, or has an
    /// unsupported key type.
    pub fn parse(der: &[u8]) -> Result<Self, CertificateError> {
        let digest = Domain::Certificate.hash(der);
        if let Some(known) = PARSED.with_borrow(|parsed| parsed.get(&digest).cloned()) {
            return Ok(known);
        }
        Self::parse_anew(der, digest)
    }

    fn parse_anew(der: &[u8], digest: Digest) -> Result<Self, CertificateError> {
        let x509 = X509::parse(der).map_err(malformed)?;
        x509.check_member().map_err(malformed)?;
        let (network, member) = spiffe_id(&x509)?;
        let common_name = x509.common_name().map_err(malformed)?;
        if common_name != member.name.as_bytes() {
            return Err(CertificateError::CommonName {
                common_name: String::from_utf8_lossy(common_name).into_owned(),
                name: member.name,
            });
        }
        let (algorithm, key) = x509.key.ok_or(CertificateError::KeyType)?;
        let (not_before, not_after) = x509.validity;
        Ok(Self(Arc::new(Parsed {
            der: der.to_vec(),
            digest,
            key_digest: Domain::PublicKey
                .hasher()
                .bytes(&[algorithm as u8])
                .bytes(key)
                .finish(),
            network,
            member,
            algorithm,
            key: key.to_vec(),
            not_before,
            not_after,
            issuer: OnceLock::new(),
        })))
    }

    /// Returns the certificate's DER encoding.
    pub fn der(&self) -> &[u8] {
        &self.0.der
    }

    /// Returns the digest by which the ledger refers to the certificate.
    pub fn digest(&self) -> Digest {
        self.0.digest
    }

    /// Returns the digest of the public key. Revocations name this digest, so that they cover every
    /// certificate of a stolen key.
    pub fn key_digest(&self) -> Digest {
        self.0.key_digest
    }

    /// Returns the member to which the certificate was issued.
    pub fn member(&self) -> &Member {
        &self.0.member
    }

    /// Returns the certificate's network: its SPIFFE trust domain.
    pub fn network(&self) -> &str {
        &self.0.network
    }

    /// Returns the algorithm of the certificate's key.
    pub fn algorithm(&self) -> Algorithm {
        self.0.algorithm
    }

    /// The public key: 32 bytes for Ed25519, a SEC1 point for P-256.
    pub fn key(&self) -> &[u8] {
        &self.0.key
    }

    /// Returns the first second of validity, since the Unix epoch.
    pub fn not_before(&self) -> i64 {
        self.0.not_before
    }

    /// Returns the last second of validity, since the Unix epoch.
    pub fn not_after(&self) -> i64 {
        self.0.not_after
    }

    /// Whether `authority`, a DER certificate, has issued this certificate. This does not imply that the
    /// network trusts either.
    pub fn is_issued_by(&self, authority: &[u8]) -> bool {
        is_issued(self, &[authority.to_vec()])
    }
}

fn malformed(why: impl Into<String>) -> CertificateError {
    CertificateError::Malformed(why.into())
}

fn spiffe_id(x509: &X509<'_>) -> Result<(String, Member), CertificateError> {
    let uris = x509.uris().map_err(malformed)?;
    let [uri] = uris.as_slice() else {
        return Err(CertificateError::UriNames(uris.len()));
    };
    let uri = std::str::from_utf8(uri).map_err(|_| malformed("its URI name is no text"))?;
    Ok(Member::from_spiffe_id(uri)?)
}

/// Checks that a DER certificate has the form that is required of an actor's authority.
///
/// # Errors
/// Returns the rule that the certificate violates.
pub(crate) fn check_authority(der: &[u8]) -> Result<(), &'static str> {
    X509::parse(der)?.check_authority()
}

/// Whether this authority (DER) can issue only collectors' certificates. Such an authority has `OU=collectors
/// only` in its subject.
pub fn is_enrolment_authority(der: &[u8]) -> bool {
    X509::parse(der).is_ok_and(|authority| authority.is_enrolment_authority())
}

/// Capacity of each thread's cache of parsed certificates.
const REMEMBERED: usize = 256;

thread_local! {
    /// Cache of parsed certificates, by digest. It holds only certificates that an authority has issued, so
    /// that an attacker cannot fill it. Eviction only costs time.
    static PARSED: RefCell<HashMap<Digest, Certificate>> = RefCell::default();
}

/// Capacity of the [`VERDICTS`] cache, which then takes about 1 MB.
const MAX_VERDICTS: usize = 16_384;

/// Cache of whether an authority has issued a certificate, keyed by the hash of both digests. It is global,
/// because a peer checks a new certificate on several threads. Eviction only costs time.
static VERDICTS: LazyLock<Mutex<HashMap<Digest, bool>>> = LazyLock::new(Mutex::default);

/// Whether one of the authorities has issued a certificate.
pub(crate) fn is_issued(certificate: &Certificate, authorities: &[Vec<u8>]) -> bool {
    let mut named = authorities.iter().map(|der| (Domain::Certificate.hash(der), der));
    if let Some(issuer) = certificate.0.issuer.get()
        && named.clone().any(|(digest, _)| digest == *issuer)
    {
        return true;
    }
    let Some((issuer, _)) = named.find(|(digest, der)| has_issued(digest, der, certificate)) else {
        return false;
    };
    certificate.0.issuer.get_or_init(|| issuer);
    PARSED.with_borrow_mut(|parsed| {
        if parsed.len() >= REMEMBERED {
            parsed.clear();
        }
        parsed.insert(certificate.digest(), certificate.clone());
    });
    true
}

/// Whether the authority with this digest and DER has issued a certificate. The signature is checked unless
/// the verdict is cached.
fn has_issued(digest: &Digest, authority: &[u8], certificate: &Certificate) -> bool {
    let lock = || VERDICTS.lock().unwrap_or_else(PoisonError::into_inner);
    let pair = Domain::Certificate.hash_pair(digest, &certificate.digest());
    if let Some(verdict) = lock().get(&pair) {
        return *verdict;
    }
    let is_collector = certificate.member().role == Role::Collector;
    let verdict = match (X509::parse(certificate.der()), X509::parse(authority)) {
        (Ok(certificate), Ok(authority)) => {
            (is_collector || !authority.is_enrolment_authority()) && certificate.is_issued_by(&authority)
        }
        _ => false,
    };
    let mut verdicts = lock();
    if verdicts.len() >= MAX_VERDICTS {
        verdicts.clear();
    }
    verdicts.insert(pair, verdict);
    verdict
}
