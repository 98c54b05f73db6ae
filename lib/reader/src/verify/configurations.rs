//! Follows the changes of the network's configuration. Each change is verified under the previous
//! configuration.

use super::source::Source;
use crate::unproven::Unproven;
use bytes::Bytes;
use e2l_ledger::Canonical;
use e2l_ledger::proof::{Anchor, ConfigChange, ProofError};
use std::collections::BTreeSet;

/// Returns the names of all current and former actors in the configurations that `anchor` knows.
pub fn actors_of(anchor: &Anchor) -> BTreeSet<String> {
    let versions = anchor.versions();
    let actors = versions.iter().flat_map(|version| &version.config.actors);
    actors.map(|actor| actor.name.clone()).collect()
}

/// Fetches and verifies the configuration changes that `anchor` does not know yet, and adds them to it.
/// Returns whether there were any.
///
/// # Errors
/// The source does not answer, or its proof is invalid.
pub async fn learn_changes<S: Source>(source: &S, anchor: &Anchor) -> Result<bool, S::Error> {
    learn_changes_from(anchor, |after, epoch| source.config_changes(after, epoch)).await
}

/// Runs `verify`. If it fails in a way that an unknown configuration change could explain, learns the
/// source's changes and tries once more.
pub(super) async fn proven<S: Source, T>(
    source: &S,
    anchor: &Anchor,
    verify: impl Fn(&Anchor) -> Result<T, ProofError>,
) -> Result<T, S::Error> {
    match verify(anchor) {
        Err(error) if error.may_be_outdated() => {
            learn_changes(source, anchor).await?;
            Ok(verify(anchor).map_err(Unproven::from)?)
        }
        verified => Ok(verified.map_err(Unproven::from)?),
    }
}

/// Like [`learn_changes`], but without a [`Source`]. `ask` takes the arguments of [`Source::config_changes`].
///
/// # Errors
/// `ask` fails, or a change that it returns is invalid.
pub async fn learn_changes_from<F, E>(anchor: &Anchor, ask: impl Fn(u64, u64) -> F) -> Result<bool, E>
where
    F: Future<Output = Result<Vec<Bytes>, E>>,
    E: From<Unproven>,
{
    let before = anchor.count();
    loop {
        let (known, newest) = (anchor.count(), anchor.version_at(u64::MAX));
        learn_answer(anchor, ask(newest.from, newest.config.epoch).await?)?;
        if anchor.count() == known {
            return Ok(known != before);
        }
    }
}

fn learn_answer(anchor: &Anchor, answer: Vec<Bytes>) -> Result<(), Unproven> {
    for bytes in answer {
        let change = ConfigChange::decode(&bytes)?;
        let newest = anchor.version_at(u64::MAX);
        // Skip known changes: a malicious peer could repeat one thousands of times. A resume can be new even
        // if its height is below the newest known change, so also compare epochs.
        if change.finality.header.height >= newest.from || change.config.epoch > newest.config.epoch {
            anchor.learn(&change)?;
        }
    }
    Ok(())
}
