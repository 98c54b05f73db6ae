//! The messages to and from an authority (RFC 3161, section 2.4).

use crate::Error;
use der::asn1::AnyRef;
use der::{Decode, Encode, EncodingRules};
use sha2::{Digest, Sha256};

/// A `TimeStampReq` of version 1 up to its SHA-256 hash, and after it: the wish for the authority's certificates.
const REQUEST: (&[u8], &[u8]) = (
    b"\x30\x39\x02\x01\x01\x30\x31\x30\x0d\x06\x09\x60\x86\x48\x01\x65\x03\x04\x02\x01\x05\x00\x04\x20",
    b"\x01\x01\xff",
);

/// Returns the request to stamp a message. It has no nonce, so the message must be new.
pub fn request(message: &[u8]) -> Vec<u8> {
    [REQUEST.0, &Sha256::digest(message), REQUEST.1].concat()
}

/// Returns the unverified token of an authority's response.
///
/// # Errors
/// It is no response, or a refusal.
pub fn token_of(response: &[u8]) -> Result<Vec<u8>, Error> {
    match &Vec::<der::Any>::from_ber(response)?[..] {
        [_, token] => Ok(token.to_der()?),
        [status] => {
            let [status] = first_fields(status.into())?;
            Err(Error::Refused(status.decode_as()?))
        }
        _ => Err(Error::Malformed("it is no response".to_owned())),
    }
}

/// Returns the first fields of a sequence. Authorities are least careful with the optional ones, so those stay unread.
pub(crate) fn first_fields<const COUNT: usize>(sequence: AnyRef<'_>) -> Result<[AnyRef<'_>; COUNT], Error> {
    let fields: Vec<AnyRef<'_>> = sequence.decode_as_encoding(EncodingRules::Ber)?;
    let first = fields.first_chunk().copied();
    first.ok_or_else(|| Error::Malformed("a field is missing".to_owned()))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_has_its_status_even_with_spare_bytes_in_its_reason() {
        let refusal = b"\x30\x0c\x30\x0a\x02\x01\x02\x03\x05\x00\x80\x00\x00\x00";
        assert_eq!(token_of(refusal), Err(Error::Refused(2)));
    }
}
