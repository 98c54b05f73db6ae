//! An enrolment token: with it a collector finds its actor's peer, recognises the network, and gets its first
//! certificate.
//!
//! ```text
//!   e2l1.NETWORK.ACTOR.PIN.SECRET@HOST:PORT
//! ```
//!
//! `SECRET` is the seed of an Ed25519 key. The collector proves in the TLS handshake that it holds this key,
//! so the secret is never sent, and the peer stores only the public key's digest. `PIN` is a hash of the
//! genesis and the enrolment authority, against which the collector checks the peer's answer.

use super::authority::{Authority, Validity};
use crate::error::IdentityError;
use crate::keys::Identity;
use e2l_ledger::{Certificate, Digest, Domain, Member, Role, Signer, check_address, validate_name};
use jiff::Timestamp;
use std::fmt;
use std::str::FromStr;
use zeroize::Zeroizing;

/// DER prefix of the seed in an Ed25519 key of PKCS #8 (RFC 8410, section 7).
const PKCS8_PREFIX: &[u8] = b"\x30\x2e\x02\x01\x00\x30\x05\x06\x03\x2b\x65\x70\x04\x22\x04\x20";
/// The prefix of a token's text, which identifies its format.
const VERSION: &str = "e2l1";

/// An enrolment token, with which a collector gets its first certificate. It is a secret.
pub struct Token {
    /// The network's name.
    pub network: String,
    /// The actor whose collectors the token enrols.
    pub actor: String,
    /// `host:port` of that actor's peer.
    pub address: String,
    /// The hash by which the collector recognises the right network and enrolment authority. See
    /// [`Token::pin_of`].
    pub pin: Digest,
    /// The random seed of the token's Ed25519 key.
    pub secret: Zeroizing<[u8; 32]>,
}

/// A text is not a valid token. The error does not quote the text, which may contain most of the secret.
#[derive(Debug, thiserror::Error)]
#[error("it is not a token: copy the whole line that `e2l network token create` has printed")]
pub struct InvalidToken;

impl Token {
    /// Computes a token's pin: a hash of the genesis hash and of the enrolment authority's certificate (DER).
    pub fn pin_of(genesis: &Digest, authority: &[u8]) -> Digest {
        Domain::ConfigPart.hash_pair(genesis, &Domain::Certificate.hash(authority))
    }

    /// Returns the digest of the token's public key, by which a peer identifies the token.
    ///
    /// # Errors
    /// As for [`identity`](Self::identity).
    pub fn id(&self) -> Result<Digest, IdentityError> {
        Ok(self.identity("any")?.certificate().key_digest())
    }

    /// Returns the TLS client identity for enrolling under `name`: the token's key, in a certificate from a
    /// throwaway CA.
    ///
    /// # Errors
    /// The name is invalid, or the system provides no randomness.
    pub fn identity(&self, name: &str) -> Result<Identity, IdentityError> {
        let member = Member {
            actor: self.actor.clone(),
            role: Role::Collector,
            name: name.to_owned(),
        };
        let validity = Validity::days(Timestamp::now(), 1);
        let public = ed25519_dalek::SigningKey::from_bytes(&self.secret).verifying_key();
        let der = Authority::create(&self.actor, validity)?.certify(
            public.to_bytes(),
            &self.network,
            &member,
            validity,
        )?;
        let certificate = Certificate::parse(&der).map_err(|error| IdentityError::Issue {
            subject: member.to_string(),
            why: error.to_string(),
        })?;
        Identity::new(
            certificate,
            &Zeroizing::new([PKCS8_PREFIX, &*self.secret].concat()),
        )
    }
}

impl fmt::Display for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let secret = Zeroizing::new(hex::encode(*self.secret));
        let Self {
            network,
            actor,
            address,
            pin,
            ..
        } = self;
        write!(f, "{VERSION}.{network}.{actor}.{pin}.{}@{address}", *secret)
    }
}

impl FromStr for Token {
    type Err = InvalidToken;

    fn from_str(text: &str) -> Result<Self, InvalidToken> {
        let (parts, address) = text.trim().split_once('@').ok_or(InvalidToken)?;
        let [VERSION, network, actor, pin, digits] = Vec::from_iter(parts.split('.'))[..] else {
            return Err(InvalidToken);
        };
        let mut secret = Zeroizing::new([0; 32]);
        hex::decode_to_slice(digits, &mut *secret).map_err(|_| InvalidToken)?;
        if validate_name(network).and(validate_name(actor)).is_err() || check_address(address).is_err() {
            return Err(InvalidToken);
        }
        Ok(Self {
            network: network.to_owned(),
            actor: actor.to_owned(),
            address: address.to_owned(),
            pin: pin.parse().map_err(|_| InvalidToken)?,
            secret,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_token_is_read_again_and_no_part_of_one_is() {
        let text = format!(
            "e2l1.acme.provider.{}.{}@[::1]:7051",
            "1".repeat(64),
            "2".repeat(64)
        );
        let token: Token = format!("{text}\n").parse().unwrap();
        assert_eq!(token.to_string(), text);
        let shown = token.identity("node-1").unwrap();
        assert_eq!(
            shown.certificate().member().to_string(),
            "provider/collector/node-1"
        );
        assert_eq!(shown.certificate().key_digest(), token.id().unwrap());
        for cut in 1..text.rfind(':').unwrap() {
            assert!(text[..cut].parse::<Token>().is_err() && text[cut..].parse::<Token>().is_err());
        }
    }
}
