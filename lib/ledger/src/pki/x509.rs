//! A strict parser for the narrow X.509 profile that the ledger accepts (docs/spec/certificates.md).
//!
//! It uses no library on purpose: parsing decides which envelopes are refused, so it must not change with a
//! library's version.

use super::algorithm::Algorithm;
use super::der::{
    BIT_STRING, GENERALIZED_TIME, INTEGER, Malformed, OBJECT_IDENTIFIER, OCTET_STRING, PRINTABLE_STRING,
    SEQUENCE, SET, UTC_TIME, UTF8_STRING, Values, only,
};
use p256::ecdsa::signature::Verifier;

/// Largest certificate, in bytes.
pub(crate) const MAX_CERTIFICATE_BYTES: usize = 8 * 1024;

/// Context tag 0, explicit: the version.
const VERSION: u8 = 0xa0;
/// Context tag 3, explicit: the extensions.
const EXTENSIONS: u8 = 0xa3;
/// A GeneralName that is a URI.
const URI: u8 = 0x86;
const BOOLEAN: u8 = 0x01;

/// The contents of an AlgorithmIdentifier.
const ED25519: &[u8] = &[OBJECT_IDENTIFIER, 3, 0x2b, 0x65, 0x70];
const ECDSA_SHA256: &[u8] = &[
    OBJECT_IDENTIFIER,
    8,
    0x2a,
    0x86,
    0x48,
    0xce,
    0x3d,
    0x04,
    0x03,
    0x02,
];
/// The bytes that precede the key in the contents of a SubjectPublicKeyInfo.
const ED25519_KEY: &[u8] = &[
    SEQUENCE,
    5,
    OBJECT_IDENTIFIER,
    3,
    0x2b,
    0x65,
    0x70,
    BIT_STRING,
    33,
    0,
];
const P256_KEY: &[u8] = &[
    SEQUENCE,
    19,
    OBJECT_IDENTIFIER,
    7,
    0x2a,
    0x86,
    0x48,
    0xce,
    0x3d,
    0x02,
    0x01,
    OBJECT_IDENTIFIER,
    8,
    0x2a,
    0x86,
    0x48,
    0xce,
    0x3d,
    0x03,
    0x01,
    0x07,
    BIT_STRING,
    66,
    0,
];

/// 2.5.4.3, commonName.
const COMMON_NAME: &[u8] = &[0x55, 0x04, 0x03];
/// 2.5.4.11, organizationalUnitName, and the UTF8String that marks an enrolment authority.
const COLLECTORS_ONLY: &[u8] = b"\x06\x03\x55\x04\x0b\x0c\x0fcollectors only";
/// 2.5.29.15, keyUsage.
const KEY_USAGE: &[u8] = &[0x55, 0x1d, 0x0f];
/// 2.5.29.17, subjectAltName.
const ALTERNATIVE_NAMES: &[u8] = &[0x55, 0x1d, 0x11];
/// 2.5.29.19, basicConstraints.
const BASIC_CONSTRAINTS: &[u8] = &[0x55, 0x1d, 0x13];
/// 2.5.29.30, nameConstraints.
const NAME_CONSTRAINTS: &[u8] = &[0x55, 0x1d, 0x1e];
/// 2.5.29.37, extKeyUsage.
const EXTENDED_KEY_USAGE: &[u8] = &[0x55, 0x1d, 0x25];
/// 1.3.6.1.5.5.7.3.2, clientAuth.
const CLIENT_AUTH: &[u8] = &[0x2b, 0x06, 0x01, 0x05, 0x05, 0x07, 0x03, 0x02];
/// Extensions that a member's certificate may mark as critical.
const KNOWN: [&[u8]; 4] = [
    KEY_USAGE,
    ALTERNATIVE_NAMES,
    BASIC_CONSTRAINTS,
    EXTENDED_KEY_USAGE,
];

struct Extension<'a> {
    id: &'a [u8],
    critical: bool,
    value: &'a [u8],
}

/// A parsed certificate of a member or an authority.
pub(crate) struct X509<'a> {
    /// The signed bytes: the TBSCertificate.
    signed: &'a [u8],
    algorithm: Algorithm,
    signature: &'a [u8],
    issuer: &'a [u8],
    subject: &'a [u8],
    /// First and last second of validity, since the Unix epoch.
    pub(crate) validity: (i64, i64),
    /// Algorithm and bytes of the public key, or `None` for an unsupported key type.
    pub(crate) key: Option<(Algorithm, &'a [u8])>,
    extensions: Vec<Extension<'a>>,
}

impl<'a> X509<'a> {
    /// Parses a DER certificate.
    ///
    /// # Errors
    /// Describes the first deviation from the accepted form.
    pub(crate) fn parse(der: &'a [u8]) -> Result<Self, Malformed> {
        if der.len() > MAX_CERTIFICATE_BYTES {
            return Err("it has more than 8192 bytes");
        }
        let mut outer = only(der, SEQUENCE)?;
        let signed = outer.expect(SEQUENCE)?;
        let algorithm = outer.expect(SEQUENCE)?.contents;
        let signature = outer.bits()?;
        outer.end()?;
        let mut fields = Values::of(signed.contents);
        if fields.expect(VERSION)?.contents != [INTEGER, 1, 2] {
            return Err("it is not of version 3");
        }
        fields.expect(INTEGER)?;
        if fields.expect(SEQUENCE)?.contents != algorithm {
            return Err("it names two algorithms for one signature");
        }
        let issuer = fields.expect(SEQUENCE)?.contents;
        let validity = validity(fields.expect(SEQUENCE)?.contents)?;
        let subject = fields.expect(SEQUENCE)?.contents;
        let key = public_key(fields.expect(SEQUENCE)?.contents);
        let extensions = extensions(fields.expect(EXTENSIONS)?.contents)?;
        fields.end()?;
        Ok(Self {
            signed: signed.whole,
            algorithm: signature_algorithm(algorithm)?,
            signature,
            issuer,
            subject,
            validity,
            key,
            extensions,
        })
    }

    fn extension(&self, id: &[u8]) -> Option<&'a [u8]> {
        let found = self.extensions.iter().find(|extension| extension.id == id);
        found.map(|extension| extension.value)
    }

    /// Checks the rules for a member's certificate: it is not a CA, it has no unknown critical extension, and
    /// any extended key usage includes `clientAuth`.
    ///
    /// # Errors
    /// Describes the violated rule.
    pub(crate) fn check_member(&self) -> Result<(), Malformed> {
        let mut critical = self.extensions.iter().filter(|extension| extension.critical);
        if critical.any(|extension| !KNOWN.contains(&extension.id)) {
            return Err("it has a critical extension that is unknown here");
        }
        match self.extension(BASIC_CONSTRAINTS) {
            None | Some([SEQUENCE, 0] | [SEQUENCE, 3, BOOLEAN, 1, 0]) => {}
            Some(_) => return Err("it is that of an authority, and a member's is needed"),
        }
        let Some(usages) = self.extension(EXTENDED_KEY_USAGE) else {
            return Ok(());
        };
        let mut usages = only(usages, SEQUENCE)?;
        let mut for_clients = false;
        while !usages.is_empty() {
            for_clients |= usages.expect(OBJECT_IDENTIFIER)?.contents == CLIENT_AUTH;
        }
        for_clients
            .then_some(())
            .ok_or("its extended key usage lacks clientAuth")
    }

    /// Returns the URIs among the subject alternative names.
    ///
    /// # Errors
    /// The extension is malformed.
    pub(crate) fn uris(&self) -> Result<Vec<&'a [u8]>, Malformed> {
        let mut uris = Vec::new();
        if let Some(names) = self.extension(ALTERNATIVE_NAMES) {
            let mut names = only(names, SEQUENCE)?;
            while !names.is_empty() {
                let name = names.next()?;
                uris.extend((name.tag == URI).then_some(name.contents));
            }
        }
        Ok(uris)
    }

    /// Returns the subject's CommonName.
    ///
    /// # Errors
    /// The subject has no CommonName, has several, or has one of an unsupported string type.
    pub(crate) fn common_name(&self) -> Result<&'a [u8], Malformed> {
        let mut parts = Values::of(self.subject);
        let mut found = None;
        while !parts.is_empty() {
            let mut attributes = Values::of(parts.expect(SET)?.contents);
            while !attributes.is_empty() {
                let mut attribute = Values::of(attributes.expect(SEQUENCE)?.contents);
                let is_common_name = attribute.expect(OBJECT_IDENTIFIER)?.contents == COMMON_NAME;
                let value = attribute.next()?;
                attribute.end()?;
                if !is_common_name {
                    continue;
                }
                if !matches!(value.tag, UTF8_STRING | PRINTABLE_STRING) {
                    return Err("its CommonName is neither a UTF8String nor a PrintableString");
                }
                if found.replace(value.contents).is_some() {
                    return Err("it has more than one CommonName");
                }
            }
        }
        found.ok_or("it has no CommonName")
    }

    /// Checks the rules for an authority's certificate: it is a CA with a supported key type and no name
    /// constraints.
    ///
    /// # Errors
    /// Describes the violated rule.
    pub(crate) fn check_authority(&self) -> Result<(), Malformed> {
        if self.key.is_none() {
            return Err("its key is neither Ed25519 nor ECDSA P-256");
        }
        let constraints = self.extension(BASIC_CONSTRAINTS);
        let mut constraints = only(constraints.unwrap_or_default(), SEQUENCE)
            .map_err(|_| "it does not say that it is an authority (basicConstraints)")?;
        if !matches!(constraints.take_if(BOOLEAN)?.map(|is| is.contents), Some([0xff])) {
            return Err("it does not say that it is an authority (basicConstraints)");
        }
        if self.extension(NAME_CONSTRAINTS).is_some() {
            return Err("it has name constraints, which nobody here would heed");
        }
        Ok(())
    }

    /// Whether the subject limits this authority to issuing collectors' certificates.
    pub(crate) fn is_enrolment_authority(&self) -> bool {
        let mut windows = self.subject.windows(COLLECTORS_ONLY.len());
        windows.any(|window| window == COLLECTORS_ONLY)
    }

    /// Whether `authority` is named as this certificate's issuer, and has signed it.
    pub(crate) fn is_issued_by(&self, authority: &X509<'_>) -> bool {
        let Some((algorithm, key)) = authority.key else {
            return false;
        };
        let (signed, signature) = (self.signed, self.signature);
        self.issuer == authority.subject
            && self.algorithm == algorithm
            && match algorithm {
                Algorithm::Ed25519 => holds_ed25519(key, signed, signature),
                Algorithm::EcdsaP256 => holds_p256(key, signed, signature),
            }
    }
}

fn signature_algorithm(identifier: &[u8]) -> Result<Algorithm, Malformed> {
    match identifier {
        ED25519 => Ok(Algorithm::Ed25519),
        ECDSA_SHA256 => Ok(Algorithm::EcdsaP256),
        _ => Err("it is signed neither with Ed25519 nor with ECDSA and SHA-256"),
    }
}

fn public_key(info: &[u8]) -> Option<(Algorithm, &[u8])> {
    if let Some(key) = info.strip_prefix(ED25519_KEY) {
        return (key.len() == 32).then_some((Algorithm::Ed25519, key));
    }
    let key = info.strip_prefix(P256_KEY)?;
    let is_point = key.len() == 65 && p256::PublicKey::from_sec1_bytes(key).is_ok();
    is_point.then_some((Algorithm::EcdsaP256, key))
}

fn extensions(tagged: &[u8]) -> Result<Vec<Extension<'_>>, Malformed> {
    let mut list = only(tagged, SEQUENCE)?;
    let (mut found, mut ids) = (Vec::new(), std::collections::BTreeSet::new());
    while !list.is_empty() {
        let mut fields = Values::of(list.expect(SEQUENCE)?.contents);
        let id = fields.expect(OBJECT_IDENTIFIER)?.contents;
        let critical = match fields.take_if(BOOLEAN)?.map(|is| is.contents) {
            None => false,
            Some([0xff]) => true,
            Some(_) => return Err("an extension does not say in DER whether it is critical"),
        };
        let value = fields.expect(OCTET_STRING)?.contents;
        fields.end()?;
        if !ids.insert(id) {
            return Err("it has an extension twice");
        }
        found.push(Extension { id, critical, value });
    }
    Ok(found)
}

fn validity(contents: &[u8]) -> Result<(i64, i64), Malformed> {
    let mut times = Values::of(contents);
    let (first, last) = (seconds(&mut times)?, seconds(&mut times)?);
    times.end()?;
    (first <= last)
        .then_some((first, last))
        .ok_or("it ends before it begins")
}

/// Reads a UTCTime or GeneralizedTime as seconds since the Unix epoch.
fn seconds(times: &mut Values<'_>) -> Result<i64, Malformed> {
    const WRONG: Malformed = "a time is not written as RFC 5280 wants it";
    let time = times.next()?;
    let digits = time.contents.strip_suffix(b"Z").ok_or(WRONG)?;
    if !digits.iter().all(u8::is_ascii_digit) {
        return Err(WRONG);
    }
    let pairs: Vec<i64> = digits
        .chunks(2)
        .map(|pair| {
            pair.iter()
                .fold(0, |sum, digit| sum * 10 + i64::from(digit - b'0'))
        })
        .collect();
    let (year, rest) = match (time.tag, digits.len(), pairs.as_slice()) {
        (UTC_TIME, 12, [year @ 0..=49, rest @ ..]) => (2000 + year, rest),
        (UTC_TIME, 12, [year, rest @ ..]) => (1900 + year, rest),
        (GENERALIZED_TIME, 14, [century, year, rest @ ..]) => (century * 100 + year, rest),
        _ => return Err(WRONG),
    };
    let &[
        month @ 1..=12,
        day,
        hour @ 0..=23,
        minute @ 0..=59,
        second @ 0..=59,
    ] = rest
    else {
        return Err(WRONG);
    };
    if year < 1970 || !(1..=days_of(year, month)).contains(&day) {
        return Err(WRONG);
    }
    let days = days_before(year, month) + day - 1;
    Ok(((days * 24 + hour) * 60 + minute) * 60 + second)
}

fn is_leap(year: i64) -> bool {
    year % 4 == 0 && (year % 100 != 0 || year % 400 == 0)
}

fn days_of(year: i64, month: i64) -> i64 {
    match month {
        2 => 28 + i64::from(is_leap(year)),
        4 | 6 | 9 | 11 => 30,
        _ => 31,
    }
}

/// Counts the days from the Unix epoch to the first of a month, in the Gregorian calendar.
fn days_before(year: i64, month: i64) -> i64 {
    let past = year - 1;
    let leaps = past / 4 - past / 100 + past / 400;
    let of_year: i64 = (1..month).map(|month| days_of(year, month)).sum();
    // 719,162 days lie between the first of January of the year 1 and the epoch.
    past * 365 + leaps - 719_162 + of_year
}

fn holds_ed25519(key: &[u8], message: &[u8], signature: &[u8]) -> bool {
    let key = <[u8; 32]>::try_from(key).ok();
    let key = key.and_then(|key| ed25519_dalek::VerifyingKey::from_bytes(&key).ok());
    let signature = ed25519_dalek::Signature::from_slice(signature).ok();
    key.zip(signature)
        .is_some_and(|(key, signature)| key.verify_strict(message, &signature).is_ok())
}

/// Verifies an ECDSA signature on a certificate. Unlike for envelopes, a high `s` is accepted: nothing is
/// identified by this signature, so its malleability is harmless.
fn holds_p256(key: &[u8], message: &[u8], signature: &[u8]) -> bool {
    let key = p256::ecdsa::VerifyingKey::from_sec1_bytes(key).ok();
    let signature = p256::ecdsa::DerSignature::try_from(signature).ok();
    key.zip(signature)
        .is_some_and(|(key, signature)| key.verify(message, &signature).is_ok())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn time(tag: u8, text: &str) -> Result<i64, Malformed> {
        let bytes = [&[tag, text.len() as u8], text.as_bytes()].concat();
        seconds(&mut Values::of(&bytes))
    }

    #[test]
    fn times_are_those_of_the_calendar() {
        for (tag, text, expected) in [
            (UTC_TIME, "700101000000Z", 0),
            (UTC_TIME, "491231235959Z", 2_524_607_999),
            (UTC_TIME, "260101000000Z", 1_767_225_600),
            (UTC_TIME, "240229120000Z", 1_709_208_000),
            (GENERALIZED_TIME, "20500101000000Z", 2_524_608_000),
            (GENERALIZED_TIME, "21250101000000Z", 4_891_363_200),
            (GENERALIZED_TIME, "20000229000000Z", 951_782_400),
            (GENERALIZED_TIME, "99991231235959Z", 253_402_300_799),
        ] {
            assert_eq!(time(tag, text), Ok(expected), "{text}");
        }
        for (tag, text) in [
            (UTC_TIME, "260101000000"),
            (UTC_TIME, "691231235959Z"),
            (UTC_TIME, "2601010000Z"),
            (UTC_TIME, "260230000000Z"),
            (UTC_TIME, "261301000000Z"),
            (UTC_TIME, "260101240000Z"),
            (UTC_TIME, "260101000060Z"),
            (UTC_TIME, "26010100000+Z"),
            (UTC_TIME, "20260101000000Z"),
            (GENERALIZED_TIME, "260101000000Z"),
            (GENERALIZED_TIME, "21000229000000Z"),
            (UTF8_STRING, "260101000000Z"),
        ] {
            assert!(time(tag, text).is_err(), "{text}");
        }
    }
}
