//! Finds the holder of a key. Any actor can issue a certificate for another actor's public key, so only a signature shows who holds it.

use crate::error::CliResult;
use crate::session::Session;
use e2l_ledger::proof::FinalHeaderProof;
use e2l_ledger::{Canonical, Certificate, Digest, Member, StateKey};
use std::collections::BTreeSet;

/// Looks up the holders of keys.
pub(super) struct Holders<'a> {
    session: &'a Session,
    /// The ledger's state names only those who have sent or ordered something. A follower's key is known from its endorsements.
    endorsers: Vec<Certificate>,
}

impl<'a> Holders<'a> {
    /// Reads the endorsers of the newest final block and of the newest sealed block. A block without a valid proof is skipped.
    pub(super) async fn read(session: &'a Session) -> Self {
        let mut endorsers = Vec::new();
        if let Ok(status) = session.status().await {
            // Usually both heights are the same. Nobody endorses the genesis.
            let heights = BTreeSet::from([status.final_height, status.sealed_height]);
            for &height in heights.range(1..) {
                endorsers.extend(endorsers_of(session, height).await.unwrap_or_default());
            }
        }
        Self { session, endorsers }
    }

    /// The certificates under which a key has signed something, at most one for each actor; proven.
    ///
    /// # Errors
    /// No peer answers, or what it says is not proven.
    pub(super) async fn of(&self, key: &Digest) -> CliResult<Vec<Certificate>> {
        let mut found = Vec::new();
        for actor in self.session.actors() {
            let is_meant = |known: &&Certificate| known.key_digest() == *key && known.member().actor == actor;
            found.extend(match self.endorsers.iter().find(is_meant) {
                Some(endorser) => Some(endorser.clone()),
                None => self.in_state(key, &actor).await?,
            });
        }
        Ok(found)
    }

    /// A warning if a peer seems to use this key.
    pub(super) fn warning(&self, key: &Digest) -> Option<String> {
        let peer = self
            .endorsers
            .iter()
            .find(|known| known.key_digest() == *key)?
            .member();
        Some(format!(
            "{peer} has endorsed a recent block with this key. Unless it has a new key by now (`e2l cert renew`), the revocation cuts it off"
        ))
    }

    async fn in_state(&self, key: &Digest, actor: &str) -> CliResult<Option<Certificate>> {
        let verifier = self.session.verifier()?;
        let (named, _) = verifier.state_value(&StateKey::holder(key, actor)).await?;
        let Some(digest) = named.and_then(|digest| <[u8; 32]>::try_from(digest).ok()) else {
            return Ok(None);
        };
        let (der, _) = verifier
            .state_value(&StateKey::certificate(&Digest(digest)))
            .await?;
        Ok(der.and_then(|der| Certificate::parse(&der).ok()))
    }
}

/// A holder of a key who does not belong to the actor that a certificate names.
///
/// It does not help that the named actor is a holder too. An endorsement does not name its signer, so a liar can repeat an honest
/// peer's endorsement under a certificate of its own. The caller's `own` actor is trusted not to do that.
pub(super) fn other_holder<'a>(holders: &[&'a Member], named: &str, own: &str) -> Option<&'a Member> {
    if named == own && holders.iter().any(|holder| holder.actor == own) {
        return None;
    }
    holders.iter().copied().find(|holder| holder.actor != named)
}

/// The certificates in a block's proof of finality; `None` without a valid proof.
async fn endorsers_of(session: &Session, height: u64) -> Option<Vec<Certificate>> {
    let reply = session.client().block(height).await.ok()?;
    let proof = FinalHeaderProof::decode(&reply.finality).ok()?;
    proof.verify(session.anchor()).ok()?;
    let certificates = proof.certificates.iter();
    certificates.map(|der| Certificate::parse(der).ok()).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_repeated_endorsement_neither_gets_a_key_revoked_nor_protects_a_stolen_one() {
        let (liar, honest) = (Member::peer("liar", "peer"), Member::peer("honest", "peer"));
        assert_eq!(other_holder(&[&liar, &honest], "liar", "third"), Some(&honest));
        assert_eq!(other_holder(&[&liar, &honest], "liar", "honest"), Some(&honest));
        assert_eq!(other_holder(&[&liar, &honest], "honest", "honest"), None);
        assert_eq!(other_holder(&[&honest], "third", "third"), Some(&honest));
        assert_eq!(other_holder(&[&honest], "honest", "third"), None);
    }
}
