//! The configurations that a peer currently uses, and their loading at a start.

use e2l_identity::Trust;
use e2l_ledger::proof::Anchor;
use e2l_ledger::{Canonical, Digest, InForce, NetworkConfig, StateKey};
use e2l_store::{StoreError, View};
use std::sync::Arc;
use tokio::sync::watch;

/// The configuration in force, and the trusted configuration: the newest one that is known to be final.
///
/// The two differ if this peer lags, and has received the proof of a change that it has not executed yet. The
/// peer then orders blocks under the older configuration, and authenticates members under the newer one.
pub struct Configs {
    anchor: Arc<Anchor>,
    next: watch::Sender<Arc<InForce>>,
    trusted: watch::Sender<Arc<InForce>>,
}

impl Configs {
    /// Starts from the newest configuration in `anchor`, which has all changes up to the final block.
    pub(super) fn new(anchor: Arc<Anchor>) -> Self {
        Self {
            trusted: watch::Sender::new(anchor.newest()),
            next: watch::Sender::new(anchor.newest()),
            anchor,
        }
    }

    /// Returns the genesis and every change that is known to be final.
    pub fn anchor(&self) -> &Anchor {
        &self.anchor
    }

    /// Returns the configuration in force, which applies to the block after the newest final one.
    pub(super) fn next(&self) -> Arc<InForce> {
        self.next.borrow().clone()
    }

    /// Subscribes to the configuration in force.
    pub fn watch_next(&self) -> watch::Receiver<Arc<InForce>> {
        self.next.subscribe()
    }

    /// Puts `config` in force, because the block that introduces it is final here or is a resume. `from` is
    /// the height after that block.
    pub fn enter(&self, from: u64, config: &Arc<InForce>) {
        // If a resume's base introduces a configuration, the base may become final only after the resume's
        // own configuration is in force. Do not go back to the earlier epoch then.
        if config.epoch < self.next().epoch {
            return;
        }
        tracing::info!(from, root = %config.root(), "the network's configuration changes");
        self.anchor.know(from, InForce::clone(config));
        self.next.send_replace(config.clone());
        self.on_proven();
    }

    /// Returns the newest configuration that is known to be final. It decides which members are trusted.
    pub fn trusted(&self) -> Arc<InForce> {
        self.trusted.borrow().clone()
    }

    /// Subscribes to the trusted configuration.
    pub fn watch_trusted(&self) -> watch::Receiver<Arc<InForce>> {
        self.trusted.subscribe()
    }

    /// Updates the trusted configuration. Call it after adding a change to the [`Anchor`].
    pub fn on_proven(&self) {
        self.trusted.send_if_modified(|known| {
            let newest = self.anchor.newest();
            let news = !Arc::ptr_eq(known, &newest);
            *known = newest;
            news
        });
    }
}

/// A peer that lags trusts the newest proven configuration. Otherwise it could not connect to the other peers
/// to catch up.
impl Trust for Configs {
    fn config(&self) -> Arc<InForce> {
        self.trusted()
    }
}

/// Adds to `anchor` every configuration that the state in `view` records.
///
/// # Errors
/// The store cannot be read. A configuration or a revoked key is altered or missing.
pub fn load_configs(anchor: &Anchor, view: &View) -> Result<(), StoreError> {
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
        let from = u64::from_be_bytes(from);
        // Skip this check if the header is damaged. The header is repaired later, like any block.
        if let Ok(Some(header)) = view.header(from.saturating_sub(1))
            && header.config_root != known.root()
        {
            return Err(corrupt("the configuration before it is missing".to_owned()));
        }
        let config = NetworkConfig::decode(&bytes).map_err(|error| corrupt(error.to_string()))?;
        let place = |count: u64| usize::try_from(count).unwrap_or(usize::MAX);
        let since = place(known.revocations.count)..place(config.revocations.count);
        let followed = known.followed_by(config, revoked.get(since).unwrap_or_default());
        known = followed.ok_or_else(|| corrupt("the revoked keys are not those that it names".to_owned()))?;
        anchor.know(from, known.clone());
    }
    if view
        .get(&StateKey::config())?
        .is_some_and(|newest| newest != known.config().encode())
    {
        let why = "the record of the height from which it is in force is missing".to_owned();
        return Err(StoreError::corrupt_state(&StateKey::config(), why));
    }
    Ok(())
}

/// Returns the digests of all revoked keys, in the order of their revocation.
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
