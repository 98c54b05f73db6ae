//! X.509 certificates of members: parsed once, checked against the authorities that the configuration of a
//! height names, at the time of that height's block.

use crate::hash::{Digest, Domain};
use crate::in_force::InForce;
use crate::member::{InvalidName, Member, Role};
use crate::signature::Algorithm;
use crate::x509::X509;
use std::cell::RefCell;
use std::collections::HashMap;
use std::sync::{Arc, LazyLock, Mutex, OnceLock, PoisonError};

/// Why a certificate is not acceptable.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum CertificateError {
    /// Not a certificate, or not in the form that a member's has.
    #[error("not a member's X.509 certificate in DER: {0}")]
    Malformed(String),
    /// Not exactly one URI among its names.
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
    /// Neither Ed25519 nor P-256.
    #[error("the certificate's key is neither Ed25519 nor ECDSA P-256")]
    KeyType,
    /// For another network.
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
    /// No authority of the actor vouches for it at that time.
    #[error("no certificate authority of actor `{actor}` vouches for {member}: {why}")]
    NotTrusted {
        /// The actor.
        actor: String,
        /// Who it claims to be.
        member: String,
        /// Whether none has issued it, or it does not hold at that time.
        why: &'static str,
    },
    /// Its key was revoked, and with it every certificate of that key.
    #[error("the key of {member} is revoked: get a certificate with a new key from actor `{actor}`")]
    Revoked {
        /// The actor.
        actor: String,
        /// Who it was.
        member: String,
    },
}

/// A member's certificate, parsed. Cheap to clone. Being one says nothing about trust: see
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
    /// Digest of the authority that was found to have issued it. It saves a lookup in the shared cache, which strangers can flush.
    issuer: OnceLock<Digest>,
}

impl Certificate {
    /// Parses DER bytes.
    ///
    /// # Errors
    /// Malformed, more or fewer than one URI name, not a SPIFFE id of ours, an unknown kind of key.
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

    /// DER bytes.
    pub fn der(&self) -> &[u8] {
        &self.0.der
    }

    /// Digest that names it on the ledger.
    pub fn digest(&self) -> Digest {
        self.0.digest
    }

    /// Digest that names its key: what is revoked. Certificates of one key are as good as each other for who has it.
    pub fn key_digest(&self) -> Digest {
        self.0.key_digest
    }

    /// Whose it is.
    pub fn member(&self) -> &Member {
        &self.0.member
    }

    /// Network (SPIFFE trust domain) it is for.
    pub fn network(&self) -> &str {
        &self.0.network
    }

    /// Algorithm of its key.
    pub fn algorithm(&self) -> Algorithm {
        self.0.algorithm
    }

    /// The public key: 32 bytes for Ed25519, a SEC1 point for P-256.
    pub fn key(&self) -> &[u8] {
        &self.0.key
    }

    /// First second of its validity, since the Unix epoch.
    pub fn not_before(&self) -> i64 {
        self.0.not_before
    }

    /// Last second of its validity, since the Unix epoch.
    pub fn not_after(&self) -> i64 {
        self.0.not_after
    }

    /// Checks that it is good at `time_nano` (nanoseconds since the Unix epoch) by what is in force: right network, a key
    /// that is not revoked, a known actor, issued by one of its authorities, within validity.
    ///
    /// # Errors
    /// Says which of these does not hold.
    pub fn check(&self, in_force: &InForce, time_nano: i64) -> Result<(), CertificateError> {
        self.check_trusted(in_force)?;
        let seconds = time_nano.div_euclid(1_000_000_000);
        if seconds < self.not_before() {
            return Err(self.not_trusted("it is not valid yet"));
        }
        if seconds > self.not_after() {
            return Err(self.not_trusted("it has expired"));
        }
        Ok(())
    }

    /// Checks that it is good at `time_nano` or later: for what was signed about that time, perhaps afterwards.
    ///
    /// # Errors
    /// As [`Certificate::check`].
    pub fn check_since(&self, in_force: &InForce, time_nano: i64) -> Result<(), CertificateError> {
        let begins = self.not_before().saturating_mul(1_000_000_000);
        self.check(in_force, time_nano.max(begins))
    }

    /// Checks all that [`check`](Self::check) does but the time: for what was signed while it was valid, and is to count now.
    ///
    /// # Errors
    /// As [`Certificate::check`], except expiry.
    pub fn check_trusted(&self, in_force: &InForce) -> Result<(), CertificateError> {
        self.check_network(in_force)?;
        let member = self.member();
        if in_force.revokes(self) {
            return Err(CertificateError::Revoked {
                actor: member.actor.clone(),
                member: member.to_string(),
            });
        }
        self.check_issuer(in_force)
    }

    /// Checks that an authority of its actor issued it, whether or not it still holds: for what was signed
    /// with it once.
    ///
    /// # Errors
    /// As [`Certificate::check`], except revocation and expiry.
    pub fn check_issued(&self, in_force: &InForce) -> Result<(), CertificateError> {
        self.check_network(in_force)?;
        self.check_issuer(in_force)
    }

    /// Whether this authority has issued it. `authority` is the DER of its certificate. This does not say that the network trusts it.
    pub fn is_issued_by(&self, authority: &[u8]) -> bool {
        is_issued(self, &[authority.to_vec()])
    }

    fn check_network(&self, in_force: &InForce) -> Result<(), CertificateError> {
        if self.network() == in_force.network {
            return Ok(());
        }
        Err(CertificateError::OtherNetwork {
            found: self.network().to_owned(),
            expected: in_force.network.clone(),
        })
    }

    fn check_issuer(&self, in_force: &InForce) -> Result<(), CertificateError> {
        let actor = &self.member().actor;
        let known = in_force.actor(actor);
        let known = known.ok_or_else(|| CertificateError::UnknownActor(actor.clone()))?;
        if is_issued(self, &known.authorities) {
            return Ok(());
        }
        Err(self.not_trusted("none of them has issued this certificate"))
    }

    fn not_trusted(&self, why: &'static str) -> CertificateError {
        let member = self.member();
        CertificateError::NotTrusted {
            actor: member.actor.clone(),
            member: member.to_string(),
            why,
        }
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

/// Checks that the bytes are those of a certificate that an actor can have as its authority.
///
/// # Errors
/// Why it is none, in words.
pub(crate) fn check_authority(der: &[u8]) -> Result<(), &'static str> {
    X509::parse(der)?.check_authority()
}

/// Whether this authority (DER) can issue only collectors' certificates. Its subject says so: `OU=collectors only`.
pub fn is_enrolment_authority(der: &[u8]) -> bool {
    X509::parse(der).is_ok_and(|authority| authority.is_enrolment_authority())
}

/// Certificates that are remembered, per thread.
const REMEMBERED: usize = 256;

thread_local! {
    /// Certificates by digest, of those that an authority issued: the same few come again and again, and strangers fill
    /// no memory. Forgetting costs time only.
    static PARSED: RefCell<HashMap<Digest, Certificate>> = RefCell::default();
}

/// Most verdicts that are cached. They take about 1 MB.
const MAX_VERDICTS: usize = 16_384;

/// Whether an authority has issued a certificate, by the hash of both digests. All threads share it, because a peer checks a new
/// certificate on several of them. Forgetting costs time only.
static VERDICTS: LazyLock<Mutex<HashMap<Digest, bool>>> = LazyLock::new(Mutex::default);

/// Whether one of the authorities has issued a certificate.
fn is_issued(certificate: &Certificate, authorities: &[Vec<u8>]) -> bool {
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

/// Whether the authority with this digest and DER has issued a certificate. The signature is checked unless the verdict is cached.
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
