//! Chooses the certificates that go into a block proposal. Repeating a certificate that is already on the
//! ledger counts against the leader's quota.

use crate::chain::Chain;
use crate::intake::Pooled;
use e2l_ledger::{Certificate, Digest, StateKey};
use std::collections::{BTreeMap, HashMap};

/// The certificates in this leader's proposals that are not executed yet, each with the height of its
/// proposal.
#[derive(Default)]
pub(super) struct PendingCertificates(HashMap<Digest, u64>);

impl PendingCertificates {
    /// Returns the DER certificates that the proposal at `height` needs, and that the ledger will not have by
    /// then. If any of them belongs to this peer, `mine` comes first, as followers require.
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
        // The ledger records this peer as its key's holder only if the certificate is in one of this peer's
        // own proposals. So include it until that record exists, even if another leader has already put it on
        // the ledger.
        let holder = StateKey::holder(&mine.key_digest(), &mine.member().actor);
        let is_noted = matches!(newest.view.get(&holder), Ok(Some(_)));
        let has_own = !is_noted
            || missing
                .values()
                .any(|certificate| certificate.member() == mine.member());
        // Never mark this peer's own certificate as pending. It is repeated until it is on the ledger,
        // because followers need it to check each proposal.
        missing.remove(&mine.digest());
        self.0.extend(missing.keys().map(|digest| (*digest, height)));
        let ordered = has_own.then_some(mine).into_iter().chain(missing.into_values());
        ordered.map(|certificate| certificate.der().to_vec()).collect()
    }
}
