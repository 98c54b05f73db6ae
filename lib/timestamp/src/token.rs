//! Verifies a token: a CMS `SignedData` around a `TSTInfo`.

use crate::algorithms::{Algorithm, Hash};
use crate::protocol::first_fields;
use crate::{Error, Roots};
use cms::cert::CertificateChoices;
use cms::content_info::ContentInfo;
use cms::signed_data::{SignedData, SignerInfo};
use der::asn1::{AnyRef, GeneralizedTime, ObjectIdentifier};
use der::oid::db::rfc5280::ID_KP_TIME_STAMPING;
use der::oid::db::rfc5911::{ID_CONTENT_TYPE, ID_MESSAGE_DIGEST};
use der::{Decode, Encode, EncodingRules, Tag};
use rustls_pki_types::{CertificateDer, SignatureVerificationAlgorithm, UnixTime};
use std::time::Duration;
use webpki::{EndEntityCert, KeyUsage};
use x509_cert::Certificate;
use x509_cert::ext::pkix::ExtendedKeyUsage;

const TST_INFO: ObjectIdentifier = ObjectIdentifier::new_unwrap("1.2.840.113549.1.9.16.1.4");
/// The key usage `id-kp-timeStamping`, as encoded.
const TIME_STAMPING: &[u8] = &[0x2b, 6, 1, 5, 5, 7, 3, 8];
/// The most certificates of a token that are tried. Authorities send up to four.
const MAX_CERTIFICATES: usize = 16;

/// A token whose signature and digest hold. Anybody can make one: only [`Token::check_chain`] shows who has.
#[derive(Debug, Clone)]
pub struct Token {
    /// The common name in the signer's certificate.
    pub authority: String,
    /// Its time in whole seconds.
    time: Duration,
    signer: CertificateDer<'static>,
    certificates: Vec<CertificateDer<'static>>,
}

impl Token {
    /// Verifies that a token stamps `message`, and is signed by a certificate that is only for time stamps.
    ///
    /// # Errors
    /// It is not.
    pub fn verify(token: &[u8], message: &[u8]) -> Result<Self, Error> {
        // As BER, sets keep their order, and with it their signatures.
        let content = ContentInfo::from_ber(token)?.content;
        let signed: SignedData = content.decode_as_encoding(EncodingRules::Ber)?;
        let content = &signed.encap_content_info;
        let info = content
            .econtent
            .as_ref()
            .filter(|_| content.econtent_type == TST_INFO);
        let (Some(info), [signer]) = (info, signed.signer_infos.0.as_slice()) else {
            return Err(Error::Malformed("it is no time stamp".to_owned()));
        };
        let time = time_of(info.value(), message)?;
        let (hash, attributes) = signed_attributes(signer, info.value()).ok_or(Error::Unsigned)?;
        let (mut certificates, mut found) = (Vec::new(), None);
        let choices = signed.certificates.iter().flat_map(|set| set.0.iter());
        for choice in choices.take(MAX_CERTIFICATES) {
            let CertificateChoices::Certificate(certificate) = choice else {
                continue;
            };
            let der = CertificateDer::from(certificate.to_der()?);
            let verifies = |algorithm: &Algorithm| {
                let signature = signer.signature.as_bytes();
                EndEntityCert::try_from(&der)
                    .is_ok_and(|key| key.verify_signature(algorithm, &attributes, signature).is_ok())
            };
            if is_for_time_stamps(certificate) && Algorithm::with(&[hash]).iter().any(verifies) {
                found = Some((name_of(certificate), der.clone()));
            }
            certificates.push(der);
        }
        let (authority, signer) = found.ok_or(Error::Unsigned)?;
        Ok(Self {
            authority,
            time,
            signer,
            certificates,
        })
    }

    /// Returns its time in nanoseconds since the Unix epoch, without fractions of a second.
    pub fn time_nano(&self) -> i64 {
        self.time.as_nanos().try_into().unwrap_or(i64::MAX)
    }

    /// Checks that the token's certificates lead from its signer to a root, at its own time.
    ///
    /// # Errors
    /// They do not.
    pub fn check_chain(&self, roots: &Roots) -> Result<(), Error> {
        let all = Algorithm::with(&[Hash::Sha256, Hash::Sha384, Hash::Sha512]);
        let all = Vec::from_iter(all.iter().map(|one| one as &dyn SignatureVerificationAlgorithm));
        let (time, usage) = (
            UnixTime::since_unix_epoch(self.time),
            KeyUsage::required_if_present(TIME_STAMPING),
        );
        let checked = EndEntityCert::try_from(&self.signer).and_then(|signer| {
            let path = signer.verify_for_usage(&all, &roots.0, &self.certificates, time, usage, None, None);
            path.map(drop)
        });
        checked.map_err(|_| Error::Untrusted(self.authority.clone()))
    }
}

/// Returns the time of a `TSTInfo` that has the hash of `message`.
fn time_of(info: &[u8], message: &[u8]) -> Result<Duration, Error> {
    let [_version, _policy, imprint, _serial, time] = first_fields(AnyRef::from_ber(info)?)?;
    let [algorithm, digest] = first_fields(imprint)?;
    let [algorithm] = first_fields(algorithm)?;
    if Hash::of(algorithm.decode_as()?).is_none_or(|hash| hash.digest(message) != digest.value()) {
        return Err(Error::OtherMessage);
    }
    // Unlike a certificate's time, it may have a fraction after its 14 digits.
    let whole = [time.value().get(..14).unwrap_or_default(), b"Z"].concat();
    let time: GeneralizedTime = AnyRef::new(Tag::GeneralizedTime, &whole)?.decode_as()?;
    Ok(time.to_unix_duration())
}

/// Returns the signer's hash and the bytes that it has signed; `None` unless they commit to this `TSTInfo`.
fn signed_attributes(signer: &SignerInfo, info: &[u8]) -> Option<(Hash, Vec<u8>)> {
    let (hash, attributes) = (Hash::of(signer.digest_alg.oid)?, signer.signed_attrs.as_ref()?);
    let value = |oid| {
        Some(
            attributes
                .iter()
                .find(|one| one.oid == oid)?
                .values
                .iter()
                .next()?
                .value(),
        )
    };
    let is_bound =
        value(ID_CONTENT_TYPE)? == TST_INFO.as_bytes() && value(ID_MESSAGE_DIGEST)? == hash.digest(info);
    Some((hash, attributes.to_der().ok().filter(|_| is_bound)?))
}

fn is_for_time_stamps(certificate: &Certificate) -> bool {
    let usage = certificate.tbs_certificate().get_extension::<ExtendedKeyUsage>();
    matches!(usage, Ok(Some((true, usage))) if usage.0 == [ID_KP_TIME_STAMPING])
}

fn name_of(certificate: &Certificate) -> String {
    let subject = certificate.tbs_certificate().subject();
    let name = subject.common_name().ok().flatten();
    name.map_or_else(|| subject.to_string(), String::from)
}
