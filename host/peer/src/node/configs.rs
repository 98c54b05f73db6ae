//! The configurations that a peer goes by now.

use e2l_ledger::proof::Anchor;
use e2l_ledger::{Canonical, Digest, InForce, NetworkConfig, StateKey};
use e2l_store::{StoreError, View};
use std::sync::Arc;
use tokio::sync::watch;

/// A peer executes by the one, and trusts by the other: a change can be proven to it before it comes to execute it.
pub struct Configs {
    next: watch::Sender<Arc<InForce>>,
    trusted: watch::Sender<Arc<InForce>>,
}

impl Configs {
    /// Begins with the configuration of the next height.
    pub(super) fn new(next: Arc<InForce>) -> Self {
        Self {
            trusted: watch::Sender::new(next.clone()),
            next: watch::Sender::new(next),
        }
    }

    /// The configuration of the next height.
    pub(super) fn next(&self) -> Arc<InForce> {
        self.next.borrow().clone()
    }

    /// Follows it.
    pub fn watch_next(&self) -> watch::Receiver<Arc<InForce>> {
        self.next.subscribe()
    }

    /// The next height has another configuration.
    pub(super) fn on_executed(&self, next: InForce) {
        self.next.send_replace(Arc::new(next));
    }

    /// The newest configuration that is known, executed or proven: it says who is trusted now.
    pub fn trusted(&self) -> Arc<InForce> {
        self.trusted.borrow().clone()
    }

    /// Follows it.
    pub fn watch_trusted(&self) -> watch::Receiver<Arc<InForce>> {
        self.trusted.subscribe()
    }

    /// This is the newest configuration that is known, perhaps as it was before.
    pub(super) fn on_proven(&self, newest: Arc<InForce>) {
        self.trusted.send_if_modified(|known| {
            let news = !Arc::ptr_eq(known, &newest);
            *known = newest;
            news
        });
    }
}

/// Learns the configurations that a ledger has had. They are read as they are: whether the state is the one that was
/// executed is checked right after, as a whole.
pub(crate) fn know_configs(anchor: &Anchor, view: &View) -> Result<(), StoreError> {
    let revoked = revoked_keys(view)?;
    let mut known = (*anchor.newest()).clone();
    // Read one value at a time, because all of them together can be large.
    for key in view.keys(&StateKey::config_from(0), &StateKey::configs_end())? {
        let bytes = view.get(&key)?.unwrap_or_default();
        let corrupt = |why: String| StoreError::corrupt_state(&key, why);
        let from = key
            .local()
            .try_into()
            .map_err(|_| corrupt("its key names no height".to_owned()))?;
        let config = NetworkConfig::decode(&bytes).map_err(|error| corrupt(error.to_string()))?;
        let place = |count: u64| usize::try_from(count).unwrap_or(usize::MAX);
        let since = place(known.revocations.count)..place(config.revocations.count);
        let followed = known.followed_by(config, revoked.get(since).unwrap_or_default());
        known = followed.ok_or_else(|| corrupt("the revoked keys are not those that it names".to_owned()))?;
        anchor.know(u64::from_be_bytes(from), known.clone());
    }
    Ok(())
}

/// All keys that were revoked, in order.
fn revoked_keys(view: &View) -> Result<Vec<Digest>, StoreError> {
    let mut found = Vec::new();
    for (key, number) in view.scan(&StateKey::all_revoked(), &StateKey::revoked_end(), usize::MAX)? {
        let corrupt = |what: &str| StoreError::corrupt_state(&key, format!("it has no {what}"));
        let digest = key.local().try_into().map_err(|_| corrupt("digest of a key"))?;
        let number = number.try_into().map_err(|_| corrupt("number"))?;
        found.push((u64::from_be_bytes(number), Digest(digest)));
    }
    found.sort_unstable();
    Ok(found.into_iter().map(|(_, key)| key).collect())
}
