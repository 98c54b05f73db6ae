//! Chooses the certificates that go into a proposal. A certificate that is already on the ledger counts against the leader's quota.

use crate::chain::Chain;
use crate::intake::Pooled;
use e2l_ledger::{Certificate, Digest, StateKey};
use std::collections::{BTreeMap, HashMap};

/// The certificates that proposals under way bring, each with the height of its proposal.
#[derive(Default)]
pub(super) struct PendingCertificates(HashMap<Digest, u64>);

impl PendingCertificates {
    /// DER bytes of the certificates that the ledger will lack at this height. If one of them is this peer's, `mine` comes first: the
    /// others demand that.
    pub fn certificates(
        &mut self,
        chain: &Chain,
        height: u64,
        mine: &Certificate,
        pooled: &[Pooled],
    ) -> Vec<Vec<u8>> {
        // Read the height first. A certificate whose block is executed meanwhile is then found in this map or on the ledger.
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
        // The ledger notes whose key it is only when this peer brings the certificate, and another leader may have brought it first.
        let holder = StateKey::holder(&mine.key_digest(), &mine.member().actor);
        let is_noted = matches!(newest.view.get(&holder), Ok(Some(_)));
        let has_own = !is_noted
            || missing
                .values()
                .any(|certificate| certificate.member() == mine.member());
        // This peer's own is brought until it is on the ledger: followers need it to judge each proposal.
        missing.remove(&mine.digest());
        self.0.extend(missing.keys().map(|digest| (*digest, height)));
        let ordered = has_own.then_some(mine).into_iter().chain(missing.into_values());
        ordered.map(|certificate| certificate.der().to_vec()).collect()
    }
}
