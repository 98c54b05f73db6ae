//! Certificate authorities and member identities for the test ledger. Their keys are not secret.

use crate::error::TestError;
use e2l_identity::{Authority, Identity, IdentityError, Validity};
use e2l_ledger::{Domain, Member};
use ed25519_dalek::SigningKey;
use ed25519_dalek::pkcs8::EncodePrivateKey;
use ed25519_dalek::pkcs8::spki::der::pem::LineEnding;
use jiff::Timestamp;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;

/// Lifetime of certificates. It is long because a test may advance the time by years.
const VALID_DAYS: i64 = 36_500;

/// Issues and caches the identities of the test ledger's callers and leader.
pub(crate) struct Members {
    network: String,
    validity: Validity,
    /// Directory for key files, which is removed with the ledger.
    directory: PathBuf,
    authorities: BTreeMap<String, Authority>,
    identities: BTreeMap<Member, Arc<Identity>>,
}

impl Members {
    /// Creates a certificate authority for each actor. The authority's key is derived from the actor's name,
    /// so the genesis and all transaction ids are the same in every run.
    pub fn new<'a>(
        network: &str,
        actors: impl Iterator<Item = &'a str>,
        now: Timestamp,
        directory: PathBuf,
    ) -> Result<Self, TestError> {
        let validity = Validity::days(now, VALID_DAYS);
        let authorities =
            actors.map(|actor| Ok::<_, TestError>((actor.to_owned(), authority(actor, validity)?)));
        Ok(Self {
            network: network.to_owned(),
            validity,
            directory,
            authorities: authorities.collect::<Result<_, TestError>>()?,
            identities: BTreeMap::new(),
        })
    }

    /// Lists each actor's name with its authority's certificate (DER).
    pub fn authorities(&self) -> impl Iterator<Item = (&str, &[u8])> {
        self.authorities
            .iter()
            .map(|(actor, authority)| (actor.as_str(), authority.certificate_der()))
    }

    /// Returns a member's certificate and key, and issues them on first use.
    pub fn identity(&mut self, member: &Member) -> Result<Arc<Identity>, TestError> {
        if let Some(identity) = self.identities.get(member) {
            return Ok(identity.clone());
        }
        let authority = self
            .authorities
            .get(&member.actor)
            .ok_or_else(|| TestError::Actor(member.actor.clone()))?;
        let issued = authority.issue(&self.network, member, self.validity, &[])?;
        let stem = self.identities.len().to_string();
        issued.write(&self.directory, &stem)?;
        let path = |extension| self.directory.join(&stem).with_extension(extension);
        let identity = Arc::new(Identity::load(&path("pem"), &path("key"))?);
        self.identities.insert(member.clone(), identity.clone());
        Ok(identity)
    }
}

fn authority(actor: &str, validity: Validity) -> Result<Authority, TestError> {
    let seed = Domain::Value.hash(format!("authority of {actor} in tests of contracts").as_bytes());
    let key = SigningKey::from_bytes(&seed.0).to_pkcs8_pem(LineEnding::LF);
    let key = key.map_err(|error| IdentityError::Issue {
        subject: actor.to_owned(),
        why: error.to_string(),
    })?;
    Ok(Authority::with_key(actor, &key, validity)?)
}
