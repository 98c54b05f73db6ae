//! Follows the network's configuration: each change is proven under the one before it.

use super::source::Source;
use super::unproven::Unproven;
use bytes::Bytes;
use e2l_ledger::Canonical;
use e2l_ledger::proof::{Anchor, ConfigChange};
use std::collections::BTreeSet;

/// Names of all actors that there are or were, as far as the configurations are known.
pub fn actors_of(anchor: &Anchor) -> BTreeSet<String> {
    let epochs = anchor.epochs();
    let actors = epochs.iter().flat_map(|epoch| &epoch.config.actors);
    actors.map(|actor| actor.name.clone()).collect()
}

/// Learns the changes of the configuration that a source can prove and `anchor` does not know. Says whether there were any.
///
/// # Errors
/// There is no answer, or what it says does not hold.
pub async fn learn_changes<S: Source>(source: &S, anchor: &Anchor) -> Result<bool, S::Error> {
    learn_changes_from(anchor, |after| source.config_changes(after)).await
}

/// The same from whoever answers nothing else: `ask` brings the proofs of all changes after a height.
///
/// # Errors
/// `ask` fails, or what it brings does not hold.
pub async fn learn_changes_from<F, E>(anchor: &Anchor, ask: impl Fn(u64) -> F) -> Result<bool, E>
where
    F: Future<Output = Result<Vec<Bytes>, E>>,
    E: From<Unproven>,
{
    let before = anchor.count();
    loop {
        // The source may have sent the newest change alone. So the question is for all after the first that is missing.
        let known = anchor.known_from();
        for bytes in ask(known).await? {
            let change = ConfigChange::decode(&bytes).map_err(Unproven::from)?;
            // Every change below `known` is known. Somebody who once was a quorum alone could sign another one there.
            // Known changes are skipped too. Verifying one takes a millisecond, and a liar could send it thousands of times.
            let height = change.finality.header.height;
            if height >= known && !anchor.begins(height.saturating_add(1)) {
                anchor
                    .learn(&change.without_known_keys(anchor))
                    .map_err(Unproven::from)?;
            }
        }
        if anchor.known_from() == known {
            return Ok(anchor.count() != before);
        }
    }
}
