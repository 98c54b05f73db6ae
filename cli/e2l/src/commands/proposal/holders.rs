//! Finds the holder of a key. Any actor can issue a certificate for another actor's public key, so only a
//! signature shows who holds the key.

use crate::error::CliResult;
use crate::session::Session;
use e2l_client::PeerAddress;
use e2l_ledger::{Certificate, Digest, Member, StateKey};
use futures::future::join_all;
use std::time::Duration;
use tokio::time::timeout;

/// Longest wait for a peer's TLS handshake. It is short, because a revocation is urgent.
const TIMEOUT: Duration = Duration::from_secs(3);

/// Looks up the holders of keys.
pub(super) struct Holders<'a> {
    session: &'a Session,
    /// The certificates from the peers' TLS handshakes. The ledger knows only keys that have sent an envelope
    /// or proposed a block, so it may lack the key of a peer that has never been the leader.
    presented: Vec<Certificate>,
}

impl<'a> Holders<'a> {
    /// Gets the certificate of each peer in the session's configuration. A peer that does not answer is
    /// skipped.
    pub(super) async fn read(session: &'a Session) -> Self {
        let config = session.config();
        let handshakes = config.actors.iter().map(async |actor| {
            let peer = PeerAddress::of(actor, actor.peer.as_ref()?);
            let certificate = timeout(TIMEOUT, session.client().certificate_of(&peer));
            certificate.await.ok()?
        });
        let presented = join_all(handshakes).await.into_iter().flatten().collect();
        Self { session, presented }
    }

    /// Returns the certificates under which a key has provably signed something, at most one for each actor.
    ///
    /// # Errors
    /// No peer answers, or an answer is not proven.
    pub(super) async fn of(&self, key: &Digest) -> CliResult<Vec<Certificate>> {
        let mut found = Vec::new();
        for actor in self.session.actors() {
            let is_meant = |known: &&Certificate| known.key_digest() == *key && known.member().actor == actor;
            found.extend(match self.presented.iter().find(is_meant) {
                Some(presented) => Some(presented.clone()),
                None => self.in_state(key, &actor).await?,
            });
        }
        Ok(found)
    }

    /// Returns a warning if a running peer uses this key.
    pub(super) fn warning(&self, key: &Digest) -> Option<String> {
        let peer = self
            .presented
            .iter()
            .find(|known| known.key_digest() == *key)?
            .member();
        Some(format!(
            "{peer} is running with this key. Unless it gets a new one first (`e2l network cert renew`), the revocation cuts it off"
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

/// Returns one of a key's `holders` who does not belong to `named`, the actor in the key's certificate.
///
/// Such a holder is returned even if `named` holds the key too: a revocation cuts off both, so it must be
/// deliberate. The exception is a key that the caller's `own` actor holds under its own name. The caller may
/// always revoke that key, because any other holder is a thief.
pub(super) fn other_holder<'a>(holders: &[&'a Member], named: &str, own: &str) -> Option<&'a Member> {
    if named == own && holders.iter().any(|holder| holder.actor == own) {
        return None;
    }
    holders.iter().copied().find(|holder| holder.actor != named)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_second_holder_neither_gets_a_key_revoked_nor_protects_a_stolen_one() {
        let (liar, honest) = (Member::peer("liar", "peer"), Member::peer("honest", "peer"));
        assert_eq!(other_holder(&[&liar, &honest], "liar", "third"), Some(&honest));
        assert_eq!(other_holder(&[&liar, &honest], "liar", "honest"), Some(&honest));
        assert_eq!(other_holder(&[&liar, &honest], "honest", "honest"), None);
        assert_eq!(other_holder(&[&honest], "third", "third"), Some(&honest));
        assert_eq!(other_holder(&[&honest], "honest", "third"), None);
    }
}
