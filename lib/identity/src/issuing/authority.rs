//! An actor's two certificate authorities. The main authority stays offline. The actor's peer keeps the
//! enrolment authority, which can issue only collectors' certificates: the ledger refuses any others.

use crate::error::IdentityError;
use crate::keys::{read_certificate, read_key, replace_file, write_public, write_secret};
use e2l_ledger::{Member, is_enrolment_authority, validate_name};
use jiff::{SignedDuration, Timestamp};
use rcgen::{
    BasicConstraints, CertificateParams, DistinguishedName, DnType, ExtendedKeyUsagePurpose, IsCa, Issuer,
    KeyPair, KeyUsagePurpose, PKCS_ED25519, PublicKeyData, SanType, SignatureAlgorithm, string::Ia5String,
};
use std::net::IpAddr;
use std::path::Path;
use zeroize::Zeroizing;

/// How far a new certificate's validity is backdated, to allow for clock skew between members.
const BACKDATE: SignedDuration = SignedDuration::from_mins(10);

/// A certificate's validity period.
#[derive(Debug, Clone, Copy)]
pub struct Validity {
    /// Start of the period (inclusive).
    pub not_before: Timestamp,
    /// End of the period (inclusive).
    pub not_after: Timestamp,
}

impl Validity {
    /// Returns a period from ten minutes before `now` until `days` days after `now`.
    pub fn days(now: Timestamp, days: i64) -> Self {
        Self {
            not_before: now - BACKDATE,
            not_after: now + SignedDuration::from_hours(24 * days),
        }
    }

    /// Sets this period in the parameters of a certificate.
    pub fn apply_to(self, params: &mut CertificateParams) {
        // rcgen has its own type for times.
        let epoch = rcgen::date_time_ymd(1970, 1, 1);
        let convert = |moment: Timestamp| match moment.as_duration() {
            before if before.is_negative() => epoch - before.unsigned_abs(),
            after => epoch + after.unsigned_abs(),
        };
        params.not_before = convert(self.not_before);
        params.not_after = convert(self.not_after);
    }
}

/// A newly issued certificate with its private key.
pub struct Issued {
    /// Certificate, PEM.
    pub certificate_pem: String,
    /// Certificate, DER.
    pub certificate_der: Vec<u8>,
    /// Key, PKCS #8 PEM. A secret.
    pub key_pem: Zeroizing<String>,
}

impl Issued {
    /// Writes `<stem>.pem` and `<stem>.key` into a directory, the key first, with mode 0600.
    ///
    /// # Errors
    /// A file exists, or cannot be written.
    pub fn write(&self, directory: &Path, stem: &str) -> Result<(), IdentityError> {
        write_secret(&directory.join(format!("{stem}.key")), self.key_pem.as_bytes())?;
        write_public(
            &directory.join(format!("{stem}.pem")),
            self.certificate_pem.as_bytes(),
        )
    }

    /// Replaces existing certificate and key files. Each file is replaced atomically, the key first. A
    /// running process reloads them once both have changed.
    ///
    /// # Errors
    /// A file cannot be written.
    pub fn replace(&self, certificate: &Path, key: &Path) -> Result<(), IdentityError> {
        replace_file(key, self.key_pem.as_bytes(), 0o600)?;
        replace_file(certificate, self.certificate_pem.as_bytes(), 0o644)
    }
}

/// An actor's authority: it issues the certificates of that actor's members.
pub struct Authority {
    actor: String,
    key: KeyPair,
    certificate_der: Vec<u8>,
}

impl Authority {
    /// Creates a main authority with a new Ed25519 key.
    ///
    /// # Errors
    /// The actor's name is invalid, or the system provides no randomness.
    pub fn create(actor: &str, validity: Validity) -> Result<Self, IdentityError> {
        Self::certified(actor, new_key(actor)?, validity, false)
    }

    /// Creates an enrolment authority with a new Ed25519 key.
    ///
    /// # Errors
    /// As for [`create`](Self::create).
    pub fn create_for_enrolment(actor: &str, validity: Validity) -> Result<Self, IdentityError> {
        Self::certified(actor, new_key(actor)?, validity, true)
    }

    /// Creates a main authority from an Ed25519 key in PKCS #8 PEM. The same key and validity give the same
    /// certificate.
    ///
    /// # Errors
    /// The actor's name or the key is invalid.
    pub fn with_key(actor: &str, key_pem: &str, validity: Validity) -> Result<Self, IdentityError> {
        let key = KeyPair::from_pem(key_pem).map_err(|error| issue_error(actor, &error))?;
        Self::certified(actor, key, validity, false)
    }

    fn certified(actor: &str, key: KeyPair, validity: Validity, enrols: bool) -> Result<Self, IdentityError> {
        validate_name(actor)?;
        let mut params = authority_params(actor, enrols);
        validity.apply_to(&mut params);
        let certificate = params
            .self_signed(&key)
            .map_err(|error| issue_error(actor, &error))?;
        Ok(Self {
            actor: actor.to_owned(),
            key,
            certificate_der: certificate.der().to_vec(),
        })
    }

    /// Reads `ca.pem` and `ca.key` from a directory.
    ///
    /// # Errors
    /// A file cannot be read, the key is readable by others, or they do not belong together.
    pub fn load(actor: &str, directory: &Path) -> Result<Self, IdentityError> {
        let (certificate, key) = (directory.join("ca.pem"), directory.join("ca.key"));
        Self::among(actor, &[read_certificate(&certificate)?], &key)?
            .ok_or(IdentityError::KeyMismatch { key, certificate })
    }

    /// Loads the authority whose key is in the file `key`, choosing its certificate from `certificates`
    /// (DER). Returns `None` if none of them matches the key.
    ///
    /// # Errors
    /// The file cannot be read, is readable by others, or holds no key.
    pub fn among(actor: &str, certificates: &[Vec<u8>], key: &Path) -> Result<Option<Self>, IdentityError> {
        validate_name(actor)?;
        let key = read_key_pair(key)?;
        // A certificate contains its raw public key, so a byte search finds the match without parsing.
        let raw = key.public_key_raw();
        let mut certificates = certificates.iter();
        let own = certificates.find(|der| der.windows(raw.len()).any(|window| window == raw));
        Ok(own.map(|der| Self {
            actor: actor.to_owned(),
            key,
            certificate_der: der.clone(),
        }))
    }

    /// Writes `ca.pem` and `ca.key` into a directory.
    ///
    /// # Errors
    /// A file exists, or cannot be written.
    pub fn save(&self, directory: &Path) -> Result<(), IdentityError> {
        self.save_as(&directory.join("ca.pem"), &directory.join("ca.key"))
    }

    /// Writes the authority's certificate, and its key with mode 0600.
    ///
    /// # Errors
    /// A file exists, or cannot be written.
    pub fn save_as(&self, certificate: &Path, key: &Path) -> Result<(), IdentityError> {
        write_secret(key, Zeroizing::new(self.key.serialize_pem()).as_bytes())?;
        write_public(certificate, certificate_pem(&self.certificate_der).as_bytes())
    }

    /// DER bytes of the authority's certificate, as the genesis holds them.
    pub fn certificate_der(&self) -> &[u8] {
        &self.certificate_der
    }

    /// Issues a certificate and a new key for a member of this actor. The certificate has one SPIFFE id, and
    /// the member's name as CommonName. It also lists `addresses` (IP or DNS), because third-party tools
    /// expect them in a server's certificate.
    ///
    /// # Errors
    /// The member belongs to another actor, or a name or an address is invalid.
    pub fn issue(
        &self,
        network: &str,
        member: &Member,
        validity: Validity,
        addresses: &[String],
    ) -> Result<Issued, IdentityError> {
        let key = new_key(&member.to_string())?;
        self.issue_for_key(
            &Zeroizing::new(key.serialize_pem()),
            network,
            member,
            validity,
            addresses,
        )
    }

    /// Like [`issue`](Self::issue), but for a given Ed25519 key in PKCS #8 PEM. The same arguments give the
    /// same certificate.
    ///
    /// # Errors
    /// As for `issue`, or the key is invalid.
    pub fn issue_for_key(
        &self,
        key_pem: &str,
        network: &str,
        member: &Member,
        validity: Validity,
        addresses: &[String],
    ) -> Result<Issued, IdentityError> {
        let key = KeyPair::from_pem(key_pem).map_err(|error| issue_error(&member.to_string(), &error))?;
        let certificate_der = self.sign(&key, network, member, validity, addresses)?;
        Ok(Issued {
            certificate_pem: certificate_pem(&certificate_der),
            certificate_der,
            key_pem: Zeroizing::new(key.serialize_pem()),
        })
    }

    /// Issues a certificate (DER) for an Ed25519 public key, whose private half stays with the member.
    ///
    /// # Errors
    /// As for [`issue`](Self::issue).
    pub fn certify(
        &self,
        key: [u8; 32],
        network: &str,
        member: &Member,
        validity: Validity,
    ) -> Result<Vec<u8>, IdentityError> {
        self.sign(&Ed25519Public(key), network, member, validity, &[])
    }

    fn sign(
        &self,
        key: &impl PublicKeyData,
        network: &str,
        member: &Member,
        validity: Validity,
        addresses: &[String],
    ) -> Result<Vec<u8>, IdentityError> {
        for name in [network, &member.actor, &member.name] {
            validate_name(name)?;
        }
        let subject = member.to_string();
        let fail = |error: &dyn std::fmt::Display| issue_error(&subject, error);
        if member.actor != self.actor {
            return Err(fail(&format!("the authority is that of actor `{}`", self.actor)));
        }
        let mut params = CertificateParams::default();
        params.distinguished_name = distinguished_name(&member.name, &member.actor);
        validity.apply_to(&mut params);
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = vec![
            ExtendedKeyUsagePurpose::ClientAuth,
            ExtendedKeyUsagePurpose::ServerAuth,
        ];
        params.use_authority_key_identifier_extension = true;
        let uri = Ia5String::try_from(member.spiffe_id(network)).map_err(|error| fail(&error))?;
        params.subject_alt_names.push(SanType::URI(uri));
        for address in addresses {
            params.subject_alt_names.push(match address.parse::<IpAddr>() {
                Ok(ip) => SanType::IpAddress(ip),
                Err(_) => {
                    SanType::DnsName(Ia5String::try_from(address.clone()).map_err(|error| fail(&error))?)
                }
            });
        }
        let enrols = is_enrolment_authority(&self.certificate_der);
        let issuer = Issuer::new(authority_params(&self.actor, enrols), &self.key);
        let certificate = params.signed_by(key, &issuer).map_err(|error| fail(&error))?;
        Ok(certificate.der().to_vec())
    }
}

struct Ed25519Public([u8; 32]);

impl PublicKeyData for Ed25519Public {
    fn der_bytes(&self) -> &[u8] {
        &self.0
    }

    fn algorithm(&self) -> &'static SignatureAlgorithm {
        &PKCS_ED25519
    }
}

/// Encodes a DER certificate as PEM.
pub fn certificate_pem(der: &[u8]) -> String {
    let config = pem::EncodeConfig::new().set_line_ending(pem::LineEnding::LF);
    pem::encode_config(&pem::Pem::new("CERTIFICATE", der), config)
}

fn new_key(subject: &str) -> Result<KeyPair, IdentityError> {
    KeyPair::generate_for(&PKCS_ED25519).map_err(|error| issue_error(subject, &error))
}

fn read_key_pair(path: &Path) -> Result<KeyPair, IdentityError> {
    KeyPair::from_pem(&read_key(path)?).map_err(|_| IdentityError::NotPem {
        path: path.to_owned(),
        what: "a PKCS #8 key",
    })
}

fn authority_params(actor: &str, enrols: bool) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.distinguished_name = distinguished_name(&format!("{actor} authority"), actor);
    if enrols {
        let subject = &mut params.distinguished_name;
        subject.push(DnType::OrganizationalUnitName, "collectors only");
    }
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    params.key_usages = vec![KeyUsagePurpose::KeyCertSign, KeyUsagePurpose::CrlSign];
    params
}

fn distinguished_name(common_name: &str, organization: &str) -> DistinguishedName {
    let mut name = DistinguishedName::new();
    name.push(DnType::OrganizationName, organization);
    name.push(DnType::CommonName, common_name);
    name
}

fn issue_error(subject: &str, why: &dyn std::fmt::Display) -> IdentityError {
    IdentityError::Issue {
        subject: subject.to_owned(),
        why: why.to_string(),
    }
}
