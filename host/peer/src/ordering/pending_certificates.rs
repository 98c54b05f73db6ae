//! Chooses the certificates that go into a block proposal. Repeating a certificate that is already on the
//! ledger counts against the leader's quota.

use crate::chain::Chain;
use crate::intake::Pooled;
use e2l_ledger::{Certificate, Digest, StateKey};
use std::collections::{BTreeMap, HashMap};

/// The certificates that the proposals in flight carry, each with the height of its proposal.
#[derive(Default)]
pub(super) struct PendingCertificates(HashMap<Digest, u64>);

impl PendingCertificates {
    /// Returns the DER certificates that the ledger will lack at `height`. If one of them is this peer's,
    /// `mine` comes first, as followers require.
    pub fn certificates(
        &mut self,
        chain: &Chain,
        height: u64,
        mine: &Certificate,
        pooled: &[Pooled],
    ) -> Vec<Vec<u8>> {
        // Read the height first. A certificate whose block is executed meanwhile is then found in this map or
        // on the ledger.
        let newest = chain.newest();
        self.0.retain(|_, at| *at > newest.header.height);
        let is_missing = |certificate: &&Certificate| {
            let digest = certificate.digest();
            !self.0.contains_key(&digest) && !matches!(chain.certificate(&digest), Ok(Some(_)))
        };
        let needed = pooled.iter().map(|pooled| &pooled.certificate).chain([mine]);
        let mut missing: BTreeMap<Digest, &Certificate> = needed
            .filter(is_missing)
            .map(|certificate| (certificate.digest(), certificate))
            .collect();
        // The ledger records this peer as the key's holder only if this peer brings the certificate itself.
        // Another leader may have brought it first.
        let holder = StateKey::holder(&mine.key_digest(), &mine.member().actor);
        let is_noted = matches!(newest.view.get(&holder), Ok(Some(_)));
        let has_own = !is_noted
            || missing
                .values()
                .any(|certificate| certificate.member() == mine.member());
        // This peer's own certificate is repeated until it is on the ledger: followers need it to check each
        // proposal.
        missing.remove(&mine.digest());
        self.0.extend(missing.keys().map(|digest| (*digest, height)));
        let ordered = has_own.then_some(mine).into_iter().chain(missing.into_values());
        ordered.map(|certificate| certificate.der().to_vec()).collect()
    }
}
