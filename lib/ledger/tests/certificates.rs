//! Which X.509 certificates are taken: those of docs/spec/certificates.md, and none that a library for the web's refuses.

use crate::support::{Members, START};
use e2l_ledger::*;
use ed25519_dalek::pkcs8::EncodePrivateKey;
use p256::ecdsa::signature::Signer as _;
use rcgen::{
    BasicConstraints, CertificateParams, CustomExtension, DnType, ExtendedKeyUsagePurpose, GeneralSubtree,
    IsCa, Issuer, KeyPair, KeyUsagePurpose, NameConstraints, SanType,
};
use rustls_pki_types::{CertificateDer, UnixTime};
use std::time::Duration;

const URI: &str = "spiffe://proofs/user/client/client";

/// An authority whose key is known, so that what it would never sign can be signed.
enum Key {
    Ed25519(ed25519_dalek::SigningKey),
    P256(p256::ecdsa::SigningKey),
}

struct Authority {
    key: Key,
    pair: KeyPair,
    params: CertificateParams,
    der: Vec<u8>,
}

fn authority(algorithm: Algorithm, change: impl FnOnce(&mut CertificateParams)) -> Authority {
    let (key, pair) = match algorithm {
        Algorithm::Ed25519 => {
            let key = ed25519_dalek::SigningKey::from_bytes(&[5; 32]);
            let der = key.to_pkcs8_der().unwrap();
            let pair = KeyPair::from_pkcs8_der_and_sign_algo(&der.as_bytes().into(), &rcgen::PKCS_ED25519);
            (Key::Ed25519(key), pair.unwrap())
        }
        Algorithm::EcdsaP256 => {
            let key = p256::SecretKey::from_slice(&[6; 32]).unwrap();
            let der = key.to_pkcs8_der().unwrap();
            let algorithm = &rcgen::PKCS_ECDSA_P256_SHA256;
            let pair = KeyPair::from_pkcs8_der_and_sign_algo(&der.as_bytes().into(), algorithm);
            (Key::P256(key.into()), pair.unwrap())
        }
    };
    let mut params = params("the user's authority");
    params.is_ca = IsCa::Ca(BasicConstraints::Constrained(0));
    change(&mut params);
    let der = params.self_signed(&pair).unwrap().der().to_vec();
    Authority {
        key,
        pair,
        params,
        der,
    }
}

fn params(common_name: &str) -> CertificateParams {
    let mut params = CertificateParams::default();
    params.distinguished_name = rcgen::DistinguishedName::new();
    params.distinguished_name.push(DnType::CommonName, common_name);
    params.not_before = rcgen::date_time_ymd(2025, 1, 1);
    params.not_after = rcgen::date_time_ymd(2060, 1, 1);
    params
}

fn uri(text: &str) -> SanType {
    SanType::URI(text.try_into().unwrap())
}

impl Authority {
    /// A certificate of the user's client.
    fn issue(&self, change: impl FnOnce(&mut CertificateParams)) -> Vec<u8> {
        let mut params = params("client");
        params.subject_alt_names = vec![uri(URI)];
        params.key_usages = vec![KeyUsagePurpose::DigitalSignature];
        params.extended_key_usages = vec![
            ExtendedKeyUsagePurpose::ServerAuth,
            ExtendedKeyUsagePurpose::ClientAuth,
        ];
        change(&mut params);
        let issuer = Issuer::from_params(&self.params, &self.pair);
        let key = KeyPair::generate_for(&rcgen::PKCS_ED25519).unwrap();
        params.signed_by(&key, &issuer).unwrap().der().to_vec()
    }

    fn sign(&self, message: &[u8]) -> Vec<u8> {
        match &self.key {
            Key::Ed25519(key) => ed25519_dalek::Signer::sign(key, message).to_bytes().to_vec(),
            Key::P256(key) => {
                let signature: p256::ecdsa::Signature = key.sign(message);
                signature.to_der().as_bytes().to_vec()
            }
        }
    }

    /// What is in force where this is the user's authority.
    fn in_force(&self) -> InForce {
        let mut in_force = Members::new().genesis.genesis.in_force();
        let user = in_force.actors.iter_mut().find(|actor| actor.name == "user");
        user.unwrap().authorities = vec![self.der.clone()].into();
        in_force
    }
}

/// The first value of DER bytes, and what follows it.
fn split(der: &[u8]) -> (&[u8], &[u8]) {
    let header = match der[1] {
        0x82 => 4,
        0x81 => 3,
        _ => 2,
    };
    let length = match header {
        4 => usize::from(u16::from_be_bytes([der[2], der[3]])),
        3 => usize::from(der[2]),
        _ => usize::from(der[1]),
    };
    der.split_at(header + length)
}

fn value(tag: u8, contents: &[u8]) -> Vec<u8> {
    let length = u16::try_from(contents.len()).unwrap().to_be_bytes();
    let header = match length {
        [0, short @ 0..=0x7f] => vec![tag, short],
        [0, long] => vec![tag, 0x81, long],
        [high, low] => vec![tag, 0x82, high, low],
    };
    [header, contents.to_vec()].concat()
}

/// What is signed, its algorithm, and the signature.
fn parts(certificate: &[u8]) -> (&[u8], &[u8], &[u8]) {
    let header = certificate.len() - usize::from(u16::from_be_bytes([certificate[2], certificate[3]]));
    let (signed, rest) = split(&certificate[header..]);
    let (algorithm, signature) = split(rest);
    // Tag, length and the number of unused bits.
    (signed, algorithm, &signature[3..])
}

fn assemble(signed: &[u8], algorithm: &[u8], signature: &[u8]) -> Vec<u8> {
    let signature = value(3, &[&[0], signature].concat());
    value(0x30, &[signed, algorithm, &signature].concat())
}

fn is_good(der: &[u8], in_force: &InForce) -> Result<(), CertificateError> {
    Certificate::parse(der)?.check(in_force, START)
}

/// The same as a library for the web's certificates sees it.
fn is_good_elsewhere(der: &[u8], authority: &[u8]) -> bool {
    let (der, authority) = (CertificateDer::from(der), CertificateDer::from(authority));
    let anchor = webpki::anchor_from_trusted_cert(&authority).unwrap();
    let Ok(leaf) = webpki::EndEntityCert::try_from(&der) else {
        return false;
    };
    let time = UnixTime::since_unix_epoch(Duration::from_nanos(START as u64));
    let usage = webpki::KeyUsage::client_auth();
    leaf.verify_for_usage(
        &[webpki::ring::ED25519, webpki::ring::ECDSA_P256_SHA256],
        &[anchor],
        &[],
        time,
        usage,
        None,
        None,
    )
    .is_ok()
}

/// What a certificate has of its own.
type Change<'a> = &'a dyn Fn(&mut CertificateParams);

const BOTH: [Algorithm; 2] = [Algorithm::Ed25519, Algorithm::EcdsaP256];

#[test]
fn what_certificates_may_have_and_may_not_have() {
    for authority in BOTH.map(|algorithm| authority(algorithm, |_| ())) {
        let in_force = authority.in_force();
        in_force.check().unwrap();
        let good: [(&str, Change<'_>); 5] = [
            ("all that is usual", &|_| ()),
            ("no usages", &|params| {
                params.key_usages.clear();
                params.extended_key_usages.clear();
            }),
            ("names of hosts", &|params| {
                let host = SanType::DnsName("localhost".try_into().unwrap());
                params
                    .subject_alt_names
                    .extend([host, SanType::IpAddress([127, 0, 0, 1].into())]);
            }),
            ("more in its subject", &|params| {
                params.distinguished_name.push(DnType::OrganizationName, "user");
            }),
            ("something unknown that is not critical", &|params| {
                params.custom_extensions = vec![unknown(false)];
            }),
        ];
        for (what, change) in good {
            let der = authority.issue(change);
            is_good(&der, &in_force).unwrap_or_else(|error| panic!("{what}: {error}"));
            assert!(is_good_elsewhere(&der, &authority.der), "{what}");
        }
        let bad: [(&str, Change<'_>); 8] = [
            ("critical extension", &|params| {
                params.custom_extensions = vec![unknown(true)];
            }),
            ("that of an authority", &|params| {
                params.is_ca = IsCa::Ca(BasicConstraints::Unconstrained);
            }),
            ("clientAuth", &|params| {
                params.extended_key_usages = vec![ExtendedKeyUsagePurpose::ServerAuth];
            }),
            ("0 URI names", &|params| params.subject_alt_names.clear()),
            ("2 URI names", &|params| {
                params
                    .subject_alt_names
                    .push(uri("spiffe://proofs/user/client/other"));
            }),
            ("URI name", &|params| {
                params.subject_alt_names = vec![uri("spiffe://proofs/user/client")];
            }),
            ("CommonName", &|params| {
                params.distinguished_name = rcgen::DistinguishedName::new();
                params.distinguished_name.push(DnType::CommonName, "another");
            }),
            ("has expired", &|params| {
                params.not_after = rcgen::date_time_ymd(2025, 6, 1);
            }),
        ];
        for (why, change) in bad {
            let refused = is_good(&authority.issue(change), &in_force)
                .unwrap_err()
                .to_string();
            assert!(refused.contains(why), "`{refused}` does not say `{why}`");
        }
    }
}

fn unknown(critical: bool) -> CustomExtension {
    let mut extension = CustomExtension::from_oid_content(&[1, 2, 3, 4], vec![4, 0]);
    extension.set_criticality(critical);
    extension
}

#[test]
fn what_an_authority_must_be() {
    let usual = authority(Algorithm::Ed25519, |_| ());
    let constrained = authority(Algorithm::Ed25519, |params| {
        params.name_constraints = Some(NameConstraints {
            permitted_subtrees: vec![GeneralSubtree::DnsName("example.com".to_owned())],
            excluded_subtrees: Vec::new(),
        });
    });
    let cases = [
        (usual.issue(|_| ()), "it does not say that it is an authority"),
        (constrained.der, "name constraints"),
        (vec![1], "ends too early"),
        (Vec::new(), "ends too early"),
        ([usual.der.as_slice(), &[0]].concat(), "something behind"),
    ];
    for (der, why) in cases {
        let mut in_force = usual.in_force();
        in_force.check().unwrap();
        in_force.actors[0].authorities.push(der);
        let refused = in_force.check().unwrap_err().to_string();
        assert!(refused.contains(why), "`{refused}` does not say `{why}`");
        assert!(refused.contains("authority 2 of actor `developer`"), "{refused}");
    }
}

#[test]
fn nothing_is_taken_that_others_refuse() {
    for authority in BOTH.map(|algorithm| authority(algorithm, |_| ())) {
        let in_force = authority.in_force();
        let der = authority.issue(|params| params.custom_extensions = vec![unknown(false)]);
        let (signed, algorithm, _) = parts(&der);
        assert_eq!(assemble(signed, algorithm, parts(&der).2), der);
        let mut taken = 0;
        for at in 0..signed.len() {
            for flip in [1, 2, 4, 0x20, 0x80, 0xff] {
                let mut signed = signed.to_vec();
                signed[at] ^= flip;
                // The authority itself signs the nonsense.
                let signature = authority.sign(&signed);
                let mutant = assemble(&signed, algorithm, &signature);
                if is_good(&mutant, &in_force).is_ok() {
                    taken += 1;
                    assert!(
                        is_good_elsewhere(&mutant, &authority.der),
                        "{}",
                        hex::encode(mutant)
                    );
                }
            }
        }
        // Other serial numbers, keys, times and contents of what nobody looks at.
        assert!(taken > 100, "{taken}");
    }
}

#[test]
fn the_second_form_of_a_signature_brings_no_revoked_key_back() {
    let authority = authority(Algorithm::EcdsaP256, |_| ());
    let mut in_force = authority.in_force();
    let der = authority.issue(|_| ());
    let (signed, algorithm, signature) = parts(&der);
    let signature = p256::ecdsa::Signature::from_der(signature).unwrap();
    let (r, s) = signature.split_scalars();
    let other = p256::ecdsa::Signature::from_scalars(r.to_bytes(), (-*s).to_bytes()).unwrap();
    let twin = assemble(signed, algorithm, other.to_der().as_bytes());
    let [first, second] = [&der, &twin].map(|der| Certificate::parse(der).unwrap());
    assert_ne!(first.digest(), second.digest());
    for certificate in [&first, &second] {
        certificate.check(&in_force, START).unwrap();
    }
    in_force.revoke(&[first.key_digest()].into());
    for certificate in [&first, &second] {
        let refused = certificate.check(&in_force, START);
        assert!(
            matches!(refused, Err(CertificateError::Revoked { .. })),
            "{refused:?}"
        );
    }
}

/// A cached certificate is shared, so the address of its bytes shows whether it is still cached.
#[test]
fn an_actor_cannot_fill_the_memory_with_valid_certificates() {
    let members = Members::new();
    let config = members.genesis.genesis.in_force();
    let checked = |number: usize| {
        let member = members.one("user", Role::Client, &format!("client-{number}"));
        member.certificate().check(&config, START).unwrap();
        member.certificate().clone()
    };
    let first = checked(0);
    let is_cached = || std::ptr::eq(Certificate::parse(first.der()).unwrap().der(), first.der());
    assert!(is_cached());
    (1..=300).for_each(|number| drop(checked(number)));
    assert!(!is_cached());
}
